/* A write that no client waits for holds back later writes of its keys: pure.
 *
 * Its client has closed the connection, or has got INDOUBT. That client may send the command again,
 * get OK, and write the key once more. The first write must not take effect after these.
 *
 * A command waits only for the holds that are older than itself, so a stream of them cannot starve it.
 * The hold of a write in doubt counts as older than all. A command whose own client has left waits only
 * for those: so no two commands wait for each other, and a crowd of them still shares commits. */
#ifndef MADKV_CLIENT_REDIS_HOLDS_H
#define MADKV_CLIENT_REDIS_HOLDS_H

#include <bsd/sys/tree.h>

#include "client/redis/commands/execution.h"

struct hold;

/* Zero-initialised, it has none. */
struct holds {
    RB_HEAD(held_keys, held_key) keys; /* of all holds, by hash and age */
    uint64_t newest;                   /* the number of the last one; a new command notes it */
    bool has_dropped;                  /* one has ended since the owner cleared this */
};

/* Holds all keys of an execution whose client has left. Returns NULL if it writes none. */
struct hold *holds_add(struct holds *self, const struct execution *execution);
/* Holds the keys that a call which ended UNKNOWN may write. */
struct hold *holds_add_in_doubt(struct holds *self, const struct part *part);
/* Ends a hold; *hold becomes NULL, and NULL is ignored. */
void holds_drop(struct holds *self, struct hold **hold);
/* Ends all of them. */
void holds_clear(struct holds *self);

static inline bool holds_are_empty(const struct holds *self)
{
    return RB_EMPTY(&self->keys);
}
/* Returns true if the execution writes, and one of its keys has a hold with a number up to `newest`.
 */
bool holds_cover(struct holds *self, const struct execution *execution, uint64_t newest);

#endif
