/* A partition's *share*: the hash slots that it owns, and the state of its last move
 * (wire/kv/move.h). A *foreign* pair is one in a slot that it does not own.
 *
 * This is replicated state. It is in the image and in the digest from the first move or restore on;
 * until then the partition owns the slots that it was founded with. server/machine/kv_move.h
 * changes it. During a move or a purge the store reports each change of a pair to it.
 *
 * One thread, the applier's. */
#ifndef MADKV_SERVER_KV_SHARE_H
#define MADKV_SERVER_KV_SHARE_H

#include "server/store/kv_tree.h"
#include "wire/kv/move.h"

/* How a partition began. */
struct kv_founding {
    uint32_t partition;  /* which one it is */
    uint32_t partitions; /* how many were founded; if partition >= this, it began without slots */
    bool tags;           /* the cluster was founded with tags */
    wire_incarnation incarnation; /* of the partition (wire/kv/lifecycle.h) */
};

/* Initialise with kv_share_init. */
struct kv_share {
    struct wire_share now;   /* the part that the query SHARE answers with */
    uint64_t version_offset; /* added to log positions, modulo 2^64, so that versions never fall */
    uint64_t foreign_hash;   /* the part of the store's hash_sum that is due to foreign pairs */

    struct kv_tree open;    /* OFFERS: keys that have changed since the last closed round */
    struct kv_tree closed;  /* OFFERS: the keys of that round */
    uint64_t held_until_ms; /* OFFERS: writes to the slots wait until this log time; 0: no hold */

    uint64_t
        soonest_ms; /* TAKES: the lowest expiry that a copy had at the source; 0: none had one */
    int64_t lag_ms; /* TAKES: no copy's expiry exceeds the one at the source by more */
    int64_t renewed_lag_ms; /* TAKES, during a renewal: the same, for copies since RENEW */

    bool is_purging;           /* foreign pairs that no move needs are being removed */
    struct wire_cursor purged; /* the purge has reached this key */

    /* Derived, or local to this replica: not replicated. */
    struct kv_founding founding; /* how the partition began */
    bool owns_all;               /* now.owned has every slot */
    bool owns_none;              /* it has none */
    bool is_as_founded;          /* now.owned is what the partition was founded with */
    uint64_t hash;               /* wire_slots_hash of now.owned */
    uint64_t revision;           /* counts kv_share_revise */
};

void kv_share_init(struct kv_share *self, const struct kv_founding *founding);
/* Frees `open` and `closed`, the keys that changed during a move. */
void kv_share_forget_notes(struct kv_share *self);
/* Updates the derived fields. Call it after now.owned, now.tags or now.phase has changed. */
void kv_share_revise(struct kv_share *self);

static inline bool kv_share_owns(const struct kv_share *self, struct span key)
{
    return self->owns_all || wire_slots_has(&self->now.owned, wire_key_slot(key, self->now.tags));
}

/* Returns true if the key is in a slot of the last move. */
static inline bool kv_share_moves(const struct kv_share *self, struct span key)
{
    return wire_slots_has(&self->now.moving, wire_key_slot(key, self->now.tags));
}

/* Returns true if a write to the key must wait for the hand-over. */
static inline bool kv_share_holds(const struct kv_share *self, struct span key)
{
    return self->held_until_ms != 0 && kv_share_moves(self, key);
}

/* Returns true if the key is foreign and its pair, if any, must be hidden from clients. */
static inline bool kv_share_hides(const struct kv_share *self, struct span key)
{
    return (self->is_purging || self->now.phase == WIRE_PHASE_TAKES) && !kv_share_owns(self, key);
}

/* Returns true if the key's pair must not be swept, even if it has expired. A copy is removed only
 * when its original is, so that the target counts the source's pairs exactly. */
static inline bool kv_share_spares(const struct kv_share *self, struct span key)
{
    return (self->now.phase == WIRE_PHASE_TAKES || self->held_until_ms != 0) &&
           kv_share_moves(self, key);
}

/* Returns true after a move or a restore: the image must then include the share. */
static inline bool kv_share_has_changed(const struct kv_share *self)
{
    return self->now.id != 0 || self->version_offset != 0;
}

/* Returns true if only programs that know moves can use this partition's state. */
static inline bool kv_share_is_special(const struct kv_share *self)
{
    return self->now.id != 0 || self->founding.tags ||
           self->founding.partition >= self->founding.partitions;
}

/* Returns true if the share that a client's call names (wire/kv/move.h) fits this partition. */
bool kv_share_is_expected(const struct kv_share *self, uint64_t share);

/* Notes that an own pair changes during OFFERS, so that the target copies it again if it moves.
 * bytes: of its new stored value. */
void kv_share_note(struct kv_share *self, struct span key, size_t bytes);
/* Updates the tally of foreign pairs: one pair counted as `before`, and now counts as `after`. */
void kv_share_recount(struct kv_share *self, const struct wire_tally *before,
                      const struct wire_tally *after);

/* Appends one value. */
void kv_share_encode(const struct kv_share *self, struct wire_writer *out);
/* Replaces the share with what kv_share_encode wrote; no bytes mean the founded share. Returns
 * false if the bytes are malformed. */
bool kv_share_decode(struct kv_share *self, struct span bytes);
/* Returns a hash of all that is encoded, seeded with `digest`. */
uint64_t kv_share_digest(const struct kv_share *self, uint64_t digest);

/* Appends the figures kv.slots, kv.foreign_records and move.*. */
void kv_share_figures(const struct kv_share *self, struct wire_writer *out);

#endif
