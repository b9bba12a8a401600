/* Removes expired pairs. No read finds them any more, but they take up space.
 *
 * A pair expires by log time, which passes only with commands. So while pairs have a TTL, the
 * leader regularly orders a SWEEP that names the keys that are due. Applying it removes those that
 * have expired by then, and spares a key whose TTL was extended meanwhile. A SWEEP without keys
 * advances log time for readers that wait for an expiry (kv_query in kv_machine.c). One thread, the
 * applier's. */
#ifndef MADKV_SERVER_KV_SWEEP_H
#define MADKV_SERVER_KV_SWEEP_H

#include "server/store/kv_store.h"
#include "smr/machine.h"

/* A refill adds the keys that the index in memory lacks (server/store/kv_due.h). */
enum kv_refill {
    KV_REFILL_DUE,        /* none has begun since the store was restored */
    KV_REFILL_FROM_INDEX, /* it reads the base's expiry index, as far as memory holds it */
    KV_REFILL_FROM_PAIRS, /* it reads all pairs, because the base has no such index */
    KV_REFILL_DONE,       /* the index lacks only the keys that it has dropped */
};

/* Zero-initialised: nothing is known yet. */
struct kv_sweep {
    enum kv_refill refill;
    struct wire_writer walked; /* the last key that the refill has read ... */
    uint64_t walked_ms;        /* ... and its expiry, if it came from the base's index */
    struct wire_writer keys;   /* scratch */
    bool is_full; /* the last SWEEP had as many keys as one may have: there may be more */
};

void kv_sweep_free(struct kv_sweep *self);
/* Call after the store was restored from a checkpoint. */
void kv_sweep_restart(struct kv_sweep *self);
/* Returns how soon a SWEEP is needed. */
enum smr_urge kv_sweep_urge(const struct kv_sweep *self, const struct kv_store *store);
/* Returns true if the index of expiries lacks pairs from before a restart, or due ones that it
 * has dropped. */
bool kv_sweep_lacks_pairs(const struct kv_sweep *self, const struct kv_store *store);
/* Returns a log time: that index has all keys that expire before it. */
uint64_t kv_sweep_indexed_until(const struct kv_sweep *self, const struct kv_store *store);
/* Adds some of those pairs to that index. */
void kv_sweep_index(struct kv_sweep *self, struct kv_store *store);
/* Appends a SWEEP of the keys that the index lists as due. */
void kv_sweep_chore(struct kv_sweep *self, struct kv_store *store, struct wire_writer *command);
/* Applies a SWEEP, but skips keys that are locked or that a move spares. Returns true if it removed
 * a pair. */
bool kv_sweep_run(struct kv_sweep *self, struct kv_store *store, struct span keys);

#endif
