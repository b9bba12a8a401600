/* Runs a CHECK, or a LOOK, on a partition's pairs (wire/kv/check.h). One thread, the applier's. */
#ifndef MADKV_SERVER_KV_CHECK_H
#define MADKV_SERVER_KV_CHECK_H

#include "server/store/kv_store.h"
#include "server/store/kv_value.h"
#include "wire/kv/check.h"

/* The planned write of an effect. It is applied once all effects are known to succeed. */
struct kv_plan {
    struct kv_found found; /* the pair before; its value is no longer valid */
    bool writes;           /* the pair exists afterwards */
    struct kv_head head;   /* its version and expiry then */
    uint64_t life;     /* the TTL from which that expiry follows, if it is not fixed yet; else 0 */
    size_t size;       /* of its value then */
    uint8_t value[24]; /* that value if it fits, as a sum does; a longer one is computed again */
};

/* Scratch buffers. */
struct kv_check_room {
    struct wire_writer items;                  /* the answer's items, until the outcome is known */
    struct wire_writer stored;                 /* a value with its head, or a page */
    struct wire_writer made;                   /* of wire_effect_apply */
    struct wire_writer checked;                /* the answer to TRY or DECIDE, likewise */
    struct kv_plan plans[WIRE_CHECK_KEYS_MAX]; /* by effect */
};

/* Runs the call, and appends the answer. It evaluates all guards and effects before it changes
 * anything. version: of the pairs that it writes. */
void kv_check_run(struct kv_store *store, const struct wire_check *check, uint64_t version,
                  struct kv_check_room *room, struct wire_writer *answer);
/* Returns true if the check is a renewal that needs no write: the group uses that feature, and the
 * pair is there and has a TTL. kv_check_run then keeps the pair's version. */
bool kv_check_renews(struct kv_store *store, const struct wire_check *check);
void kv_check_room_free(struct kv_check_room *room);

/* --- its steps, for transactions (server/machine/kv_deal.h) ----------------------------------- */

/* Returns true if the pair is there, and has an expiry. */
bool kv_check_has_expiry(struct kv_store *store, struct span key);
/* Returns the index of the first guard that fails, or the number of guards. */
size_t kv_check_broken(struct kv_store *store, const struct wire_check *check);
/* Appends an item for each guard; that of the broken one has the value. */
void kv_check_add_guards(struct kv_store *store, const struct wire_check *check, size_t broken,
                         struct wire_writer *items);
/* Fills in room->plans, and appends an item for each effect to room->items. Unless it returns HELD,
 * effect *which has failed. */
enum wire_check_outcome kv_check_plan(struct kv_store *store, const struct wire_check *check,
                                      uint64_t version, struct kv_check_room *room, size_t *which);
/* Returns true if the part can commit. Fills in room->checked with its answer, and room->plans. */
bool kv_check_vote(struct kv_store *store, const struct wire_check *part, uint64_t version,
                   struct kv_check_room *room);
/* Returns the value that an effect writes. It is valid until the next use of store or room. */
struct span kv_check_value(struct kv_store *store, const struct wire_effect *effect,
                           const struct kv_plan *plan, struct kv_check_room *room);
/* Applies room->plans. The store must not have changed since they were made. */
void kv_check_change(struct kv_store *store, const struct wire_check *check,
                     struct kv_check_room *room);

#endif
