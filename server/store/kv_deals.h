/* A partition's state for two-phase commit (wire/kv/deal.h). A *deal* is a transaction over several
 * partitions; its *home* is the partition that coordinates it.
 *
 *     reign    the coordinator's epoch: its leader decides the transactions whose home this is
 *     open     transactions that were committed here, and that some participant has not ended
 *     kept     prepared parts: their locked keys, and the writes to apply at commit
 *     fences   incarnations of coordinators whose parts it refuses (wire/kv/lifecycle.h)
 *
 * It also has the lock queue: commands that wait for locked keys (server/store/kv_lock_queue.h).
 *
 * All this is replicated state. It is in a checkpoint's image and in the digest once any of it is
 * in use. The rules:
 *
 *   - A part stays prepared from its TRY to its END. If it can commit, no timeout releases it:
 *     only the home knows the decision.
 *   - A key that a transaction changes is locked exclusively: no other call reads or changes it
 *     before END. A key that it only reads gets a shared lock. If the pair expires meanwhile, that
 *     lock becomes exclusive, or a reader might find the pair gone before the commit of a
 *     transaction that found it present. Without the feature HOT_KEYS it is exclusive from the
 *     start. A renewal passes such a lock while the pair is there.
 *   - A range that a transaction reads gets a shared lock, which also covers the keys that do not
 *     exist. Its pairs with an expiry get the lock of the rule above.
 *   - A reserved key is locked against all but the reservation's members. Their parts see each
 *     other's writes, and take effect, in the order of `kept`.
 *   - TRY fixes what END writes: values, sums and versions. Only a TTL counts from END.
 *   - A transaction leaves `open` only when all participants have ended it. A participant that
 *     asked for the decision after that would take it for aborted.
 *
 * One thread, the applier's. */
#ifndef MADKV_SERVER_KV_DEALS_H
#define MADKV_SERVER_KV_DEALS_H

#include <bsd/sys/tree.h>
#include <sys/queue.h>
#include "server/store/kv_lock_queue.h"
#include "server/store/kv_value.h"
#include "wire/kv/deal.h"
#include "wire/kv/lifecycle.h"

/* How a transaction locks a key, and what its commit does to the pair. */
enum kv_use {
    KV_USE_READS,    /* shared lock; only read */
    KV_USE_HOLDS,    /* only read; the pair has an expiry, and then the lock is exclusive */
    KV_USE_REMOVES,  /* exclusive lock; the commit removes the pair */
    KV_USE_WRITES,   /* exclusive lock; the commit writes the pair */
    KV_USE_RESERVES, /* exclusive lock, which the members of this reservation pass */
    KV_USES
};

struct kv_prepared_key {
    enum kv_use use;     /* the lock, and the change */
    struct span key;     /* the locked key */
    struct span value;   /* of WRITES; of READS, if it has bytes: the lock extends to this key */
    struct kv_head head; /* of WRITES: the version, and an expiry that is fixed already */
    uint64_t life;       /* of WRITES: TTL in milliseconds, from END on; 0: head.expiry counts */
};

static inline bool kv_prepared_changes(const struct kv_prepared_key *key)
{
    return key->use == KV_USE_REMOVES || key->use == KV_USE_WRITES;
}

static inline bool kv_prepared_is_range(const struct kv_prepared_key *key)
{
    return key->use == KV_USE_READS && key->value.size > 0;
}

/* This partition's prepared part of a transaction. */
struct kv_prepared {
    TAILQ_ENTRY(kv_prepared) link; /* in kv_deals.kept, oldest first */
    struct wire_deal deal;         /* the transaction */
    uint64_t since_ms;             /* log time of TRY */
    struct span keys;              /* read with kv_prepared_next; points into bytes */
    uint8_t bytes[];               /* the keys */
};

/* A committed transaction that some participant has not ended yet. */
struct kv_open {
    TAILQ_ENTRY(kv_open) link;         /* in kv_deals.open, oldest first */
    struct wire_deal deal;             /* its home is this partition */
    struct wire_partitions partitions; /* the participants */
};

struct kv_prepared_use;
RB_HEAD(kv_prepared_uses, kv_prepared_use);

/* Initialise with kv_deals_init. */
struct kv_deals {
    uint64_t reign;             /* coordinator's epoch; 0: no leader has begun one */
    TAILQ_HEAD(, kv_open) open; /* committed here, not ended everywhere */
    size_t open_count;          /* how many */
    TAILQ_HEAD(kv_prepared_list, kv_prepared) kept; /* prepared parts */
    size_t kept_count;                              /* how many */
    size_t kept_bytes;                              /* of their keys and values */
    struct kv_prepared_uses uses;                   /* the lock table, by key */
    struct wire_bounds *ranges; /* the locks on ranges, in no order; they point into the parts */
    size_t range_count;         /* how many */
    struct kv_lock_queue lock_queue; /* commands that wait for locks */
    struct wire_fences fences;       /* coordinators whose TRYs are refused */
    bool has_fences;                 /* some fence is not 0 */
    uint64_t turns; /* counts up when waiters may go on (smr/machine.h); not replicated */
};

/* Makes the empty state. */
void kv_deals_init(struct kv_deals *self);
/* Empties the state, but leaves `turns` as it is. */
void kv_deals_clear(struct kv_deals *self);

/* Returns true if a lock on the key may block a call; server/machine/kv_locks.h has the exceptions.
 * changes: the call writes the key; else it only reads it. */
bool kv_deals_is_kept(const struct kv_deals *self, struct span key, bool changes);
static inline bool kv_deals_keep(const struct kv_deals *self, struct span key, bool changes)
{
    return self->kept_count != 0 && kv_deals_is_kept(self, key, changes);
}
/* Returns true if a prepared part writes or removes the key. */
bool kv_deals_will_change(const struct kv_deals *self, struct span key);
/* Returns the reservation of the key, or NULL. */
const struct kv_prepared *kv_deals_reservation(const struct kv_deals *self, struct span key);
/* Returns the newest part that has a lock of its own on the key, or NULL. */
const struct kv_prepared *kv_deals_last_locker(const struct kv_deals *self, struct span key);
/* Finds the newest prepared change of the key. Returns false if there is none. */
bool kv_deals_last_change(const struct kv_deals *self, struct span key,
                          struct kv_prepared_key *change);
/* Returns an older part whose writes must precede those of `part`, and need follow no others. Returns
 * NULL if there is none. */
struct kv_prepared *kv_deals_first_to_commit(const struct kv_deals *self,
                                             const struct kv_prepared *part);
/* Returns true if the key has a lock of its own, and not just one of a range around it. */
bool kv_deals_name_key(const struct kv_deals *self, struct span key);
/* Finds the lowest key from *key on, or behind it, whose lock may block a read. Returns false if
 * there is none up to `last`. */
bool kv_deals_seek(const struct kv_deals *self, struct span *key, bool is_behind, struct span last);

/* --- prepared parts --------------------------------------------------------------------------- */

/* Appends a key to the encoded keys of a part. */
void kv_prepared_add(const struct kv_prepared_key *key, struct wire_writer *keys);
/* Reads the next key of a part. Returns false at the end, or if the list is malformed. */
bool kv_prepared_next(struct wire_reader *keys, struct kv_prepared_key *key);
/* Returns true if the limits allow one more part whose encoded keys have that size. */
bool kv_deals_have_room(const struct kv_deals *self, size_t size, uint64_t features);
/* Prepares a part: copies its keys and locks them. The caller has checked that no lock
 * conflicts. */
void kv_deals_put(struct kv_deals *self, const struct wire_deal *deal, uint64_t now_ms,
                  struct span keys);
/* Returns the transaction's prepared part, or NULL. */
struct kv_prepared *kv_deals_find(const struct kv_deals *self, const struct wire_deal *deal);
/* Releases the part's locks, and frees it. */
void kv_deals_end(struct kv_deals *self, struct kv_prepared *part);

/* --- open transactions ------------------------------------------------------------------------ */

void kv_deals_open(struct kv_deals *self, const struct wire_deal *deal,
                   const struct wire_partitions *partitions);
bool kv_deals_is_open(const struct kv_deals *self, uint64_t reign, uint64_t number);
/* Returns a bit for each member of the reservation that is in `open`. */
uint64_t kv_deals_open_members(const struct kv_deals *self, const struct wire_deal *reservation);
/* Removes a transaction from `open`. Returns true if it was there. */
bool kv_deals_forget(struct kv_deals *self, uint64_t reign, uint64_t number);

/* Appends the figures deals.* of the state. now_ms: log time. */
void kv_deals_figures(const struct kv_deals *self, uint64_t now_ms, struct wire_writer *out);

/* --- in a checkpoint -------------------------------------------------------------------------- */

/* Returns true if the state is empty, so that the image can leave it out. */
static inline bool kv_deals_are_unused(const struct kv_deals *self)
{
    return self->reign == 0 && self->kept_count == 0 && self->open_count == 0 &&
           self->lock_queue.count == 0 && !self->has_fences;
}
void kv_deals_encode(const struct kv_deals *self, struct wire_writer *out);
/* Returns a hash of the encoded state, seeded with `digest`. */
uint64_t kv_deals_digest(const struct kv_deals *self, uint64_t digest);
/* Replaces the state with what kv_deals_encode wrote; no bytes mean the empty state. Returns false
 * if the bytes are malformed. */
bool kv_deals_decode(struct kv_deals *self, struct span bytes);

#endif
