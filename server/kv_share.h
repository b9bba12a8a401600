/* The hash slots that a partition owns, and what it remembers of its last move (wire/move.h).
 *
 * This is part of the replicated state. It is in the image and in the digest from the first move
 * on; until then the partition has the share that it was founded with. server/kv_move.h changes it,
 * and the store tells it of every change of a pair while a move or a purge is under way.
 *
 * One thread, the applier's. */
#ifndef MADKV_SERVER_KV_SHARE_H
#define MADKV_SERVER_KV_SHARE_H

#include "server/kv_tree.h"
#include "wire/move.h"

/* How a partition began. */
struct kv_founding {
    uint32_t partition;  /* which one it is */
    uint32_t partitions; /* founded together; if it is not one of them, it began without slots */
    bool tags;           /* the cluster was founded with tags */
};

/* Begins with kv_share_init. */
struct kv_share {
    struct wire_share now;   /* see there */
    uint64_t version_offset; /* added to places in the log, so that versions never fall */
    uint64_t foreign_hash; /* the part of the store's hash_sum that changes of foreign pairs made */

    struct kv_tree open;   /* OFFERS: keys that have changed since the last closed round */
    struct kv_tree closed; /* OFFERS: the keys of that round */
    uint64_t
        held_until_ms; /* OFFERS: writes to the slots wait until this log time; 0: they go on */

    uint64_t
        soonest_ms; /* TAKES: the lowest expiry that a copy had at the source; 0: none had one */
    int64_t lag_ms; /* TAKES: no copy's expiry exceeds the one at the source by more */

    bool is_purging;           /* there are foreign pairs that no move needs ... */
    struct wire_cursor purged; /* ... behind this key */

    /* No part of the state. */
    struct kv_founding founding; /* see there */
    bool owns_all;               /* now.owned has every slot */
    bool owns_none;              /* it has none */
    bool is_as_founded;          /* now.owned is the share of a founded partition */
    uint64_t hash;               /* wire_slots_hash of now.owned */
    uint64_t revision;           /* counts kv_share_revise */
};

void kv_share_init(struct kv_share *self, const struct kv_founding *founding);
/* Frees the noted keys. */
void kv_share_forget_notes(struct kv_share *self);
/* To be called after now.owned, now.tags or now.phase has changed. */
void kv_share_revise(struct kv_share *self);

static inline bool kv_share_owns(const struct kv_share *self, struct span key)
{
    return self->owns_all || wire_slots_has(&self->now.owned, wire_key_slot(key, self->now.tags));
}

/* Whether the key is in a slot of the last move. */
static inline bool kv_share_moves(const struct kv_share *self, struct span key)
{
    return wire_slots_has(&self->now.moving, wire_key_slot(key, self->now.tags));
}

/* Whether a change of that key has to wait for the hand-over. */
static inline bool kv_share_holds(const struct kv_share *self, struct span key)
{
    return self->held_until_ms != 0 && kv_share_moves(self, key);
}

/* Whether the pair under that key is one that no client may see. */
static inline bool kv_share_hides(const struct kv_share *self, struct span key)
{
    return (self->is_purging || self->now.phase == WIRE_PHASE_TAKES) && !kv_share_owns(self, key);
}

/* Whether the pair stays although it has expired: a copy goes only when its original does, so that
 * the copies count the source's pairs exactly. */
static inline bool kv_share_spares(const struct kv_share *self, struct span key)
{
    return (self->now.phase == WIRE_PHASE_TAKES || self->held_until_ms != 0) &&
           kv_share_moves(self, key);
}

/* Whether only programs that know moves can have this partition's state. */
static inline bool kv_share_is_special(const struct kv_share *self)
{
    return self->now.id != 0 || self->founding.tags ||
           self->founding.partition >= self->founding.partitions;
}

/* Whether a client that names this share (wire/move.h) is right. */
bool kv_share_is_expected(const struct kv_share *self, uint64_t share);

/* An own pair changes, and gets a stored value of so many bytes. */
void kv_share_note(struct kv_share *self, struct span key, size_t bytes);
/* A foreign pair that counted as `before` counts as `after`. */
void kv_share_recount(struct kv_share *self, const struct wire_tally *before,
                      const struct wire_tally *after);

/* Appends one value. */
void kv_share_encode(const struct kv_share *self, struct wire_writer *out);
/* Takes over what encode wrote; no bytes: the founded share. False: it is malformed. */
bool kv_share_decode(struct kv_share *self, struct span bytes);
/* A hash of all that is encoded and of `digest`. */
uint64_t kv_share_digest(const struct kv_share *self, uint64_t digest);

/* Appends the figures kv.slots, kv.foreign_records and move.*. */
void kv_share_figures(const struct kv_share *self, struct wire_writer *out);

#endif
