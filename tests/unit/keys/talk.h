/* A client and a door with keys, joined by memory: the test carries their bytes, and may change
 * them. */
#ifndef MADKV_TESTS_KEYS_TALK_H
#define MADKV_TESTS_KEYS_TALK_H

#include "wire/net/zmtp_keys.h"

struct talk_side {
    struct zmtp zmtp;
    struct wire_writer in;  /* carried here and not read */
    struct wire_writer out; /* said and not carried */
    unsigned messages;      /* read so far */
    unsigned malformed;     /* likewise */
    uint64_t tag;           /* of the last message */
    size_t bytes;           /* in its payload */
    bool is_closed;         /* it said ZMTP_BAD */
};

struct talk {
    struct talk_side client, door;
    struct wire_key listed; /* the one key that the door admits */
};

/* Fresh keys of a cluster with so many pairs, and of a client that knows the cluster's pair `way`.
 */
struct wire_keys *talk_cluster_keys(size_t pairs);
struct wire_keys *talk_client_keys(const struct wire_keys *cluster, size_t way);

/* Both sides have said their first bytes. client: NULL speaks plain; else the door lists it. */
void talk_begin(struct talk *self, const struct wire_keys *cluster, const struct wire_keys *client);
void talk_end(struct talk *self);

/* The side reads these bytes. */
void talk_hear(struct talk_side *side, struct span bytes);
/* `to` reads all that `from` said. */
void talk_carry(struct talk_side *from, struct talk_side *to);
/* Carries bytes both ways until the handshake is over. True: both sides are open. */
bool talk_shake_hands(struct talk *self);
/* An open side says a REQUEST. */
void talk_say(struct talk_side *side, uint64_t tag, struct span payload);

#endif
