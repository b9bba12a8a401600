/* ZMTP with the mechanism CURVE (wire/net/curve.h): a connection of wire/net/zmtp.h that begins
 * here is encrypted, and both sides have proved their keys once it is open. zmtp_read reads it,
 * too.
 *
 * A door (a node's client port) with optional keys sends only the first 12 bytes of its greeting,
 * and then follows the client's mechanism. Other doors and all clients name their mechanism at
 * once, so that the other side can tell why it is refused. At a door, zmtp_read returns early, with
 * input left for the next call, when the client chooses NULL and when the handshake ends. A door
 * refuses a key with an ERROR: "400", as libzmq does, for a client that is not listed, and "other
 * cluster" for a HELLO that none of its keys opens. */
#ifndef MADKV_WIRE_ZMTP_KEYS_H
#define MADKV_WIRE_ZMTP_KEYS_H

#include "wire/auth/keys.h"
#include "wire/net/zmtp.h"

/* Whether the client with that public key may come in. */
typedef bool zmtp_admit_fn(void *context, const struct wire_key *client);

/* Call one of these instead of zmtp_write_hello, on a `self` that is zero but for its side and
 * identity. `keys` must outlive it. */
void zmtp_keys_connect(struct zmtp *self, const struct wire_keys *keys, size_t way,
                       struct wire_writer *out);
void zmtp_keys_accept(struct zmtp *self, const struct wire_keys *keys, zmtp_admit_fn *admit,
                      void *context, struct wire_writer *out);
/* Frees what those two allocated. Does nothing for a plain connection. */
void zmtp_keys_end(struct zmtp *self);

/* Appends a message for an open connection, plain or not. `room` is scratch space. */
void zmtp_send(struct zmtp *self, const struct wire_message *message, struct wire_writer *room,
               struct wire_writer *out);
/* Like zmtp_send, for frames that are encoded already. The fuzzer seals malformed messages with
 * it. */
void zmtp_send_written(struct zmtp *self, struct span frames, struct wire_writer *out);

/* For an open connection with keys at a door: return the client's public key, and whether the
 * client used the cluster's old key. */
const struct wire_key *zmtp_keys_client(const struct zmtp *self);
bool zmtp_keys_are_old(const struct zmtp *self);

#endif
