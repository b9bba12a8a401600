/* What a partition remembers of deals (wire/deal.h), one CHECK over several partitions:
 *
 *     reign   that of its leader, who decides the deals of which this partition is the home
 *     open    deals that were decided with yes here and that not all partitions have ended
 *     kept    parts of deals: their keys, and what is to be written
 *     line    commands that wait for kept keys (server/kv_line.h)
 *
 * It is part of the state: in the image of a checkpoint and in the digest, once a leader has begun
 * a reign or something is kept. The rules:
 *
 *   - A part is kept from its TRY to its END. Nobody else gives it up: only the home knows whether
 *     the deal was decided, and no time-out may guess.
 *   - A key that a deal changes is kept alone: no other call reads or changes it before END. A key
 *     that it only reads may be read, and kept by several. If the pair has an expiry it is kept
 *     alone, too: else a reader might miss it before the deal, which found it, takes effect.
 *   - What is written at END is settled at TRY: values, sums and versions. Only a life begins anew.
 *   - A deal leaves `open` when all partitions have ended it, never before: a keeper that asks for
 *     its fate would take it for one that was not decided.
 *
 * One thread, the applier's. */
#ifndef MADKV_SERVER_KV_DEALS_H
#define MADKV_SERVER_KV_DEALS_H

#include <bsd/sys/tree.h>
#include <sys/queue.h>
#include "server/kv_line.h"
#include "server/kv_value.h"
#include "wire/deal.h"

/* What a deal does to a key. */
enum kv_use {
    KV_USE_READS,   /* it is read; others may do so, too */
    KV_USE_HOLDS,   /* it is read, and kept alone */
    KV_USE_REMOVES, /* kept alone; END removes the pair */
    KV_USE_WRITES,  /* kept alone; END writes the pair */
    KV_USES
};

struct kv_kept_key {
    enum kv_use use;     /* what is done */
    struct span key;     /* to which key */
    struct span value;   /* of WRITES */
    struct kv_head head; /* of WRITES; an expiry that does not depend on when END comes */
    uint64_t life;       /* of WRITES: milliseconds from END on; 0: the expiry counts */
};

/* The part of a deal. */
struct kv_kept {
    TAILQ_ENTRY(kv_kept) link; /* in the order in which they came */
    struct wire_deal deal;     /* whose it is */
    uint64_t since_ms;         /* log time of TRY */
    struct span keys;          /* kv_kept_next; points into bytes */
    uint8_t bytes[];           /* the keys */
};

/* A deal that is not ended everywhere. */
struct kv_open {
    TAILQ_ENTRY(kv_open) link;         /* likewise */
    struct wire_deal deal;             /* its home is this partition */
    struct wire_partitions partitions; /* that keep parts */
};

struct kv_kept_use;
RB_HEAD(kv_kept_uses, kv_kept_use);

/* Begins with kv_deals_init. */
struct kv_deals {
    uint64_t reign;             /* 0: no leader has begun one */
    TAILQ_HEAD(, kv_open) open; /* see above */
    size_t open_count;          /* how many */
    TAILQ_HEAD(, kv_kept) kept; /* likewise */
    size_t kept_count;          /* how many */
    size_t kept_bytes;          /* of their keys and values */
    struct kv_kept_uses uses;   /* which keys they use, by key */
    struct kv_line line;        /* see above */
    uint64_t turns;             /* as in smr/machine.h; not part of the state */
};

/* Nothing is known. */
void kv_deals_init(struct kv_deals *self);
/* Forgets all but `turns`. */
void kv_deals_clear(struct kv_deals *self);

/* Whether a call has to wait for a deal. changes: it changes the key, else it reads it. */
bool kv_deals_is_kept(const struct kv_deals *self, struct span key, bool changes);
static inline bool kv_deals_keep(const struct kv_deals *self, struct span key, bool changes)
{
    return self->kept_count != 0 && kv_deals_is_kept(self, key, changes);
}
/* The first key from `from` on (behind it, if `after`) that may not be read; false: there is none
 * up to `to`. */
bool kv_deals_seek(const struct kv_deals *self, struct span from, bool after, struct span to,
                   struct span *key);

/* --- kept parts ------------------------------------------------------------------------------- */

/* Appends one to the keys of a part. */
void kv_kept_add(const struct kv_kept_key *key, struct wire_writer *keys);
/* The next one; false at the end or when the list is bad. */
bool kv_kept_next(struct wire_reader *keys, struct kv_kept_key *key);
/* There is room for a part of that size. */
bool kv_deals_have_room(const struct kv_deals *self, size_t size);
/* Copies the keys. None of them is kept by another deal, unless both read it. */
void kv_deals_put(struct kv_deals *self, const struct wire_deal *deal, uint64_t now_ms,
                  struct span keys);
/* NULL: this deal keeps nothing here. */
struct kv_kept *kv_deals_find(const struct kv_deals *self, const struct wire_deal *deal);
/* Its keys are free, and it is gone. */
void kv_deals_end(struct kv_deals *self, struct kv_kept *kept);

/* --- open deals ------------------------------------------------------------------------------- */

void kv_deals_open(struct kv_deals *self, const struct wire_deal *deal,
                   const struct wire_partitions *partitions);
bool kv_deals_is_open(const struct kv_deals *self, uint64_t reign, uint64_t number);
/* Was it open. */
bool kv_deals_forget(struct kv_deals *self, uint64_t reign, uint64_t number);

/* Appends the figures deals.* of the state. now_ms: log time. */
void kv_deals_figures(const struct kv_deals *self, uint64_t now_ms, struct wire_writer *out);

/* --- in a checkpoint -------------------------------------------------------------------------- */

/* There is nothing to be saved. */
static inline bool kv_deals_are_unused(const struct kv_deals *self)
{
    return self->reign == 0 && self->kept_count == 0 && self->open_count == 0 &&
           self->line.count == 0;
}
void kv_deals_encode(const struct kv_deals *self, struct wire_writer *out);
/* A hash of all that is encoded and of `digest`. */
uint64_t kv_deals_digest(const struct kv_deals *self, uint64_t digest);
/* Takes over what encode wrote; no bytes: nothing. False: it is malformed. */
bool kv_deals_decode(struct kv_deals *self, struct span bytes);

#endif
