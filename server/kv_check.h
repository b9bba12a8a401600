/* Runs a CHECK, or a LOOK, on a partition's pairs (wire/check.h). One thread, the applier's. */
#ifndef MADKV_SERVER_KV_CHECK_H
#define MADKV_SERVER_KV_CHECK_H

#include "server/kv_store.h"
#include "server/kv_value.h"
#include "wire/check.h"

#define KV_NUMBER_BYTES 24 /* of a number of 64 bits in decimal */

/* What an effect comes to, once all of them are known to happen. */
struct kv_plan {
    struct kv_found found;      /* the pair before; its value is not good any more */
    bool writes;                /* the pair is to be there afterwards, with this head */
    struct kv_head head;        /* likewise */
    int64_t sum;                /* of ADD */
    char text[KV_NUMBER_BYTES]; /* the same in decimal, once it was asked for */
};

/* Room that is used again. */
struct kv_check_room {
    struct wire_writer items;   /* the answer's, as long as they may still come to nothing */
    struct wire_writer stored;  /* a value with its head */
    struct wire_writer checked; /* of deals: the answer as long as likewise */
    struct kv_plan plans[WIRE_CHECK_KEYS_MAX]; /* by effect */
};

/* version: of what it writes. Appends the answer. All guards, effects and sums are looked at before
 * anything is changed. */
void kv_check_run(struct kv_store *store, const struct wire_check *check, uint64_t version,
                  struct kv_check_room *room, struct wire_writer *answer);
void kv_check_room_free(struct kv_check_room *room);

/* --- its steps, for deals (server/kv_deal.h) -------------------------------------------------- */

/* The first guard that does not hold, or how many there are. */
size_t kv_check_broken(struct kv_store *store, const struct wire_check *check);
/* Appends an item for each guard; that of the broken one has the value. */
void kv_check_add_guards(struct kv_store *store, const struct wire_check *check, size_t broken,
                         struct wire_writer *items);
/* Fills in room->plans, and appends an item for each effect to room->items. Not HELD: effect *which
 * is why nothing may happen. */
enum wire_check_outcome kv_check_plan(struct kv_store *store, const struct wire_check *check,
                                      uint64_t version, struct kv_check_room *room, size_t *which);
/* The value that an effect leaves; good until the next question to the store. */
struct span kv_check_value(struct kv_store *store, const struct wire_effect *effect,
                           struct kv_plan *plan);
/* Does what was planned; the store has not changed since. */
void kv_check_change(struct kv_store *store, const struct wire_check *check,
                     struct kv_check_room *room);

#endif
