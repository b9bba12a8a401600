/* Removes pairs that have expired: nobody sees them any more, but they take room.
 *
 * A pair expires by log time, and log time passes only with commands. So while there are pairs with
 * an expiry the leader has a SWEEP ordered now and then, which names keys that are due. Where it is
 * applied each of them is removed if it has expired there and then, and not if its life was renewed
 * meanwhile. A SWEEP without keys passes time, too: so readers find a pair gone as soon as its life
 * is over (kv_query in kv_machine.c). One thread, the applier's. */
#ifndef MADKV_SERVER_KV_SWEEP_H
#define MADKV_SERVER_KV_SWEEP_H

#include "server/kv_store.h"
#include "smr/machine.h"

/* Zero-initialised: nothing is known yet. */
struct kv_sweep {
    struct wire_writer walked; /* the store's pairs up to this key are in its index */
    struct wire_writer keys;   /* scratch */
    bool is_full; /* the last SWEEP had as many keys as one may have: there may be more */
};

void kv_sweep_free(struct kv_sweep *self);
/* The store has another state. */
void kv_sweep_restart(struct kv_sweep *self);
/* How soon a SWEEP is wanted. */
enum smr_urge kv_sweep_urge(const struct kv_sweep *self, const struct kv_store *store);
/* Appends a SWEEP of the keys that are due, as far as the index knows; which learns of some more,
 * if it lacks any since a restart. */
void kv_sweep_chore(struct kv_sweep *self, struct kv_store *store, struct wire_writer *command);
/* Applies a SWEEP of these keys, but for those that a deal keeps or a move spares. Was a pair removed. */
bool kv_sweep_run(struct kv_sweep *self, struct kv_store *store, struct span keys);

#endif
