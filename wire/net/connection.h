/* One TCP connection (stream.h) that carries messages of wire/log/message.h in ZMTP.
 *
 * With keys, one opening after the other tries the cluster's new key and its old one. Only a node
 * whose keys are optional ever goes on without them, to a peer that says it has none. */
#ifndef MADKV_WIRE_CONNECTION_H
#define MADKV_WIRE_CONNECTION_H

#include "wire/auth/keys.h"
#include "wire/net/stream.h"
#include "wire/net/zmtp.h"

struct wire_connection {
    struct wire_stream stream; /* flush and fill it */
    struct zmtp zmtp;          /* how far the peer is */
    const struct wire_keys *keys; /* the owner's, which outlive it; NULL: wire_keys_default */
    struct wire_client identity;  /* by which a ROUTER is to know it; size 0: none */
    size_t way;                /* of those keys; their count: plain. Closed and not 0: open it again at once */
    enum zmtp_refusal refusal; /* while it is closed: why the peer took none of the ways */
};

/* The keys that it speaks with; NULL: none. */
const struct wire_keys *wire_connection_keys(const struct wire_connection *self);

/* As wire_stream_open and _close. */
bool wire_connection_open(struct wire_connection *self, int epoll, void *owner,
                          const struct wire_ends *ends);
void wire_connection_close(struct wire_connection *self);

static inline bool wire_connection_is_open(const struct wire_connection *self)
{
    return wire_stream_is_open(&self->stream);
}

/* Appends a message to what is to be sent, once the handshake is over. `room` is scratch space. */
void wire_connection_send(struct wire_connection *self, const struct wire_message *message,
                          struct wire_writer *room);
/* The next message among what was received; see zmtp_read. */
enum zmtp_event wire_connection_next(struct wire_connection *self, struct wire_message *message);

#endif
