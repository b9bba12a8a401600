/* CurveZMQ (RFC 26 of rfc.zeromq.org) over libsodium's boxes, as libzmq speaks it. Bytes in, bytes
 * out; wire/net/zmtp_keys.c puts them into frames.
 *
 * C and S are the long-term keys of client and server, C' and S' the short-term keys of one
 * connection.
 *
 *     HELLO     client   version, padding, C', count, box[zeros](C' to S)
 *     WELCOME   server   nonce, box[S', cookie](S to C')
 *     INITIATE  client   cookie, count, box[C, nonce, box[C', S](C to S'), properties](C' to S')
 *     READY     server   count, box[properties](S' to C')
 *     MESSAGE   both     count, box[flags, bytes]
 *
 * Each side numbers its boxes and accepts only a higher number than the last, so no box can be
 * replayed. The two directions have different nonce prefixes, so no box can be reflected. In the
 * RFC the cookie holds the server's state; we keep that state, and the cookie is a random
 * ticket. */
#ifndef MADKV_WIRE_CURVE_H
#define MADKV_WIRE_CURVE_H

#include "wire/auth/keys.h"

enum {
    CURVE_COOKIE_BYTES = 96,
    CURVE_COMMAND_BYTES_MAX = 1024, /* of the handshake; a longer command is refused */
    CURVE_MESSAGE_OVERHEAD = 33,    /* name, count, tag and flags */
    CURVE_FLAGS_AT = 32,            /* in a MESSAGE */
    CURVE_FLAG_MORE = 1,            /* inside a box: further frames of the message follow */
    CURVE_FLAG_COMMAND = 2,         /* inside a box: a PING or the like */
};

/* One side of one connection. Set `keys`, `is_server` and a client's `way`; the rest is zero. */
struct curve {
    const struct wire_keys *keys;     /* outlive the connection */
    bool is_server;                   /* which side this is */
    size_t way;                       /* index into keys->ways; a server learns it from the HELLO */
    struct wire_key_pair brief;       /* C' or S'; wiped once the handshake no longer needs it */
    struct wire_key peer_brief;       /* of a server: C' */
    struct wire_key client;           /* of a server, after the INITIATE: C, which is proven */
    struct wire_key shared;           /* of the boxes between C' and S' */
    struct wire_key sealing, opening; /* its subkeys for each direction's MESSAGEs */
    uint8_t cookie[CURVE_COOKIE_BYTES]; /* of a server: as it sent it */
    uint64_t sent, received;            /* counts of the last boxes */
};

/* A command of the handshake, or the properties inside one. */
struct curve_command {
    uint8_t bytes[CURVE_COMMAND_BYTES_MAX];
    size_t size; /* 0: none */
};

/* The steps of the handshake, in order. Each returns false if `in` is not the expected command, or
 * a box in it does not open. The own properties have at most 256 bytes. */
bool curve_hello(struct curve *self, struct curve_command *hello);
bool curve_take_hello(struct curve *self, struct span in, struct curve_command *welcome);
bool curve_take_welcome(struct curve *self, struct span in, struct span properties,
                        struct curve_command *initiate);
bool curve_take_initiate(struct curve *self, struct span in, struct curve_command *properties);
void curve_ready(struct curve *self, struct span properties, struct curve_command *ready);
bool curve_take_ready(struct curve *self, struct span in, struct curve_command *properties);

/* Appends a MESSAGE of CURVE_MESSAGE_OVERHEAD more bytes than it holds. */
void curve_seal(struct curve *self, uint8_t flags, struct span bytes, struct wire_writer *out);
/* Opens a MESSAGE of at least CURVE_MESSAGE_OVERHEAD bytes into `plain`, which is as long. The flags
 * and the bytes keep their places. Returns false if it is forged, replayed or of another
 * connection. */
bool curve_open(struct curve *self, struct span in, uint8_t *plain);

/* Wipes the keys of the connection. */
void curve_end(struct curve *self);

#endif
