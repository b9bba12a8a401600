/* The expiry index: the keys of pairs that have an expiry, the soonest first.
 *
 * Every replica has one, as a cache of its store (server/store/kv_store.h). A key has one entry,
 * however often its TTL is renewed. The index is not replicated state: a replica that has just
 * started lacks keys, and its sweep adds them (server/machine/kv_sweep.h). A full index drops the
 * keys that expire last, and the sweep adds them again when they are due. One thread, the
 * applier's. */
#ifndef MADKV_SERVER_KV_DUE_H
#define MADKV_SERVER_KV_DUE_H

#include <bsd/sys/tree.h>
#include "wire/base/span.h"

struct kv_due_entry {
    RB_ENTRY(kv_due_entry) link; /* in kv_due.root */
    uint64_t expiry;             /* log time, in milliseconds; never 0 */
    struct span key;             /* points into bytes */
    uint8_t bytes[];             /* the key */
};

RB_HEAD(kv_due_root, kv_due_entry);

/* Zero-initialised but for bytes_max is empty. */
struct kv_due {
    struct kv_due_root root; /* the entries by expiry, then key */
    uint64_t count;          /* how many */
    size_t bytes;            /* their memory */
    size_t bytes_max;        /* it drops keys beyond it */
    uint64_t dropped;        /* it lacks keys from this expiry on; 0: none. The sweep resets it */
};

void kv_due_clear(struct kv_due *self);
/* Changes a key's expiry from `from` to `to`; 0 means no expiry. The old entry may be missing, and
 * the new one may exist already. */
void kv_due_move(struct kv_due *self, struct span key, uint64_t from, uint64_t to);
/* Return the entry that expires first, and the one after `entry`; NULL if there is none. An entry
 * is valid until the next change. */
const struct kv_due_entry *kv_due_first(const struct kv_due *self);
const struct kv_due_entry *kv_due_next(const struct kv_due_entry *entry);
/* Returns the first entry after that expiry and key, which need not be in the index; or NULL. */
const struct kv_due_entry *kv_due_behind(const struct kv_due *self, uint64_t expiry,
                                         struct span key);

#endif
