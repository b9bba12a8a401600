/* ZMTP with the mechanism CURVE (wire/curve.h): a connection of wire/zmtp.h that begins here is
 * encrypted, and both sides have proved their keys once it is open. zmtp_read reads it, too.
 *
 * A door whose keys are optional sends the first 12 bytes of its greeting, and then names the
 * mechanism that the client names; zmtp_read stops there if that is NULL, and also when a door's
 * handshake ends, with bytes left for the next call. Other doors, and all clients, name theirs at
 * once, so that the other side can tell why it is refused. A door refuses a key with an ERROR:
 * "400", as libzmq does, for a client that is not listed, and "other cluster" for a HELLO that none
 * of its keys opens. */
#ifndef MADKV_WIRE_ZMTP_KEYS_H
#define MADKV_WIRE_ZMTP_KEYS_H

#include "wire/keys.h"
#include "wire/zmtp.h"

/* Whether the client with that public key may come in. */
typedef bool zmtp_admit_fn(void *context, const struct wire_key *client);

/* In place of zmtp_write_hello, on a `self` that is zero but for its side. `keys` outlive it. */
void zmtp_keys_connect(struct zmtp *self, const struct wire_keys *keys, size_t way,
                       struct wire_writer *out);
void zmtp_keys_accept(struct zmtp *self, const struct wire_keys *keys, zmtp_admit_fn *admit,
                      void *context, struct wire_writer *out);
/* Frees what those two allocated. Of a plain connection: nothing. */
void zmtp_keys_end(struct zmtp *self);

/* Appends a message for an open connection, plain or not. `room` is scratch space. */
void zmtp_send(struct zmtp *self, const struct wire_message *message, struct wire_writer *room,
               struct wire_writer *out);
/* Likewise, frames as they are: the fuzzer seals frames that are no message. */
void zmtp_send_written(struct zmtp *self, struct span frames, struct wire_writer *out);

/* Of an open connection with keys at a door: the client's public key, and whether the client knows
 * the cluster by its old key. */
const struct wire_key *zmtp_keys_client(const struct zmtp *self);
bool zmtp_keys_are_old(const struct zmtp *self);

#endif
