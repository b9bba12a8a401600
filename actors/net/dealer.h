/* A DEALER without libzmq: one connection to a peer's ROUTER, which may be libzmq's or a door. It
 * saves each message the way through libzmq's I/O thread.
 *
 * It behaves as libzmq's does with the options of actors/net/socket.h. It takes messages only while
 * it is connected, loses those that a broken connection had, and connects again by itself.
 *
 * But only the actor reads. So if it stalls for SOCKET_PEER_UNACKED_MS while its peer sends much, the
 * connection ends, and the roles send again. The same holds at a door for peers.
 *
 * Thread: the actor's. */
#ifndef MADKV_ACTORS_DEALER_H
#define MADKV_ACTORS_DEALER_H

#include "actors/net/channel.h"
#include "wire/auth/keys.h"
#include "wire/net/stream.h"

struct dealer;

extern const struct channel_ops dealer_channel;

/* keys: they must outlive it; NULL: wire_keys_default. Returns NULL with a line in `problem`
 * (SOCKET_PROBLEM_BYTES). dealer_channel.close destroys it. */
struct dealer *dealer_new(const struct wire_client *identity, const struct wire_keys *keys,
                          char *problem);

/* Returns the identity that dealer_new was given. */
struct wire_client dealer_identity(const struct dealer *self);

/* Ends its connection and begins one to `ends`, unless that is NULL. It introduces itself there
 * with the first `identity_bytes` of its identity. */
void dealer_connect(struct dealer *self, const struct wire_ends *ends, size_t identity_bytes);

/* Returns true from the end of a handshake until the connection is lost. */
bool dealer_is_connected(const struct dealer *self);

#endif
