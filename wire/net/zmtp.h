/* ZeroMQ's wire protocol (ZMTP 3.1, RFC 23 and 37 of rfc.zeromq.org, mechanism NULL), pure: bytes
 * in, bytes out; wire/net/zmtp_keys.h adds CURVE. A server's client port (actors/net/door.h) speaks
 * it as a ROUTER, and clients speak it as a DEALER. The other end may be libzmq.
 *
 *     greeting   ff 00 00 00 00 00 00 00 01 7f 03 01 "NULL" 0..(16) as-server 0..(31)     64 bytes
 *     frame      flags size(1) bytes   or   flags|LONG size(8) bytes
 *     command    a frame with the flag COMMAND: name_size(1) name, then what the command holds
 *     READY      name_size(1) name value_size(4) value ...          once from each side
 *     PING       ttl(2) context, to be answered with PONG context
 *
 * A message of wire/log/message.h is its head in one frame and its payload, if its type has one, in
 * a second. Greeting and READY may be sent before anything is received; messages may not: libzmq
 * closes a connection whose first message comes before it has sent its own READY. */
#ifndef MADKV_WIRE_ZMTP_H
#define MADKV_WIRE_ZMTP_H

#include "wire/log/message.h"

enum zmtp_side { ZMTP_DEALER, ZMTP_ROUTER };

enum zmtp_stage {
    ZMTP_GREETING, /* the peer's greeting is due */
    ZMTP_READY,    /* its READY */
    ZMTP_OPEN,     /* its messages and commands */
};

/* Why a handshake failed, where keys are the reason. */
enum zmtp_refusal {
    ZMTP_NOT_REFUSED,   /* it did not fail, or not because of keys */
    ZMTP_PEER_HAS_KEYS, /* the peer has keys, and this side has none */
    ZMTP_PEER_IS_PLAIN, /* the peer has no keys, and this side has */
    ZMTP_OTHER_CLUSTER, /* the door does not have the key by which the client knows the cluster */
    ZMTP_UNLISTED,      /* the door's list lacks the client's key */
};

/* The state of one side of a connection. Zero-initialised: a new DEALER. */
struct zmtp {
    enum zmtp_side side;    /* which one this is */
    enum zmtp_stage stage;  /* what the peer must send next */
    bool skips;             /* the rest of a message is to be dropped */
    size_t between;         /* bytes of commands already handled between a message's two frames */
    struct zmtp_keys *keys; /* of wire/net/zmtp_keys.h; NULL: the connection is plain */
    enum zmtp_refusal refusal; /* set with ZMTP_BAD */
    struct wire_client
        identity; /* the DEALER's, which a ROUTER has once it is open; size 0: none, or too long */
};

/* Appends the greeting and READY. */
void zmtp_write_hello(enum zmtp_side side, struct wire_writer *out);
/* Likewise, with the identity of `self`. */
void zmtp_write_hello_of(const struct zmtp *self, struct wire_writer *out);
/* Appends a message. `room` is scratch space. */
void zmtp_write_message(const struct wire_message *message, struct wire_writer *room,
                        struct wire_writer *out);

enum zmtp_event {
    ZMTP_NOTHING,   /* no whole message yet: call again with more input */
    ZMTP_MESSAGE,   /* a message was read */
    ZMTP_MALFORMED, /* a message was dropped: its frames do not decode */
    ZMTP_BAD,       /* not ZMTP, or the wrong kind of peer: close the connection */
};

/* Reads the next message, and appends answers to commands to `out`. Sets *in to the unread rest,
 * with which the next call must begin. On ZMTP_MESSAGE the caller owns *message. */
enum zmtp_event zmtp_read(struct zmtp *self, struct span *in, struct wire_writer *out,
                          struct wire_message *message);

#endif
