/* What a partition holds, on two levels: recent changes in memory over a durable base.
 *
 *     active   changes since the last freeze                     an ordered map
 *     frozen   changes that a checkpoint is writing down         the map before, immutable
 *     base     the state after the last checkpoint               smr/base.h; may be absent
 *
 * A scan merges the three; a removed key stands in the maps as a value of no bytes, which no real value
 * has. A lookup asks one hash table of the changed and recently written keys (server/store/kv_known.h),
 * and then the base. So a restart loads nothing, and data may exceed memory. The
 * count, bytes and hash of all pairs are kept up to date on every change and are part of a
 * checkpoint's image.
 *
 * A pair whose expiry has come by log time is not there, for every call but kv_store_walk, and yet takes room
 * until it is removed (server/machine/kv_sweep.h). So log time belongs to the state while there are pairs with an expiry,
 * and is in the image then, with their number. What a restore leaves behind (wire/kv/fill.h) is in the image, too, once there was
 * one, and so are deals (server/store/kv_deals.h) and the share (server/store/kv_share.h).
 *
 * Foreign pairs, of slots that the partition does not own, count in the totals like all others. kv_store_scan and the
 * history leave them out.
 *
 * The applier's thread, but for kv_store_save: the checkpointer's, while something is frozen. */
#ifndef MADKV_SERVER_KV_STORE_H
#define MADKV_SERVER_KV_STORE_H

#include "server/store/kv_deals.h"
#include "server/store/kv_due.h"
#include "server/store/kv_history.h"
#include "server/store/kv_known.h"
#include "server/store/kv_share.h"
#include "server/store/kv_tree.h"
#include "server/store/kv_undo.h"
#include "smr/machine.h"
#include "wire/kv/fill.h"

enum {
    KV_PAIR_WEIGHT = 1024,           /* to find and hash a pair takes as long as to read so many bytes */
    KV_PAGE_READ_BYTES = 4096 * 1024, /* of scanned_bytes; then a page with any pair ends, however small it is */
};

struct kv_store {
    const struct smr_base *base; /* NULL: memory only, nothing is ever frozen */
    struct kv_tree active;       /* changes since the last freeze; without a base: everything */
    struct kv_tree frozen;       /* changes being written down */
    struct kv_known known;       /* with a base: finds the keys of both, and more; no part of the state */
    bool is_frozen;              /* there are some */
    uint64_t frozen_records;     /* `records` when they were frozen */
    uint64_t frozen_bytes;       /* `bytes` at that time */
    uint64_t frozen_expiring;    /* `expiring` at that time */
    uint64_t skipped;            /* deletes in memory that scans have passed since then */
    uint64_t scanned_bytes;      /* as in struct smr_machine */
    uint64_t records;            /* pairs in all */
    uint64_t bytes;              /* of their keys and values */
    uint64_t hash_sum;           /* of their hashes, modulo 2^64 */
    uint64_t features;           /* in use at the last command; the machine sets it; no part of the state */
    uint64_t now_ms;             /* log time of the last command; the machine sets it */
    uint64_t asked_ms;           /* see kv_store_ask; at least now_ms; no part of the state */
    bool meets_end;              /* the call has met a pair that expires between the two; likewise */
    uint64_t expiring;           /* of the records, those with an expiry */
    uint64_t era;                /* of versions (wire/kv/fill.h) */
    uint64_t fill_id;            /* of the restore that filled it; 0: none did */
    bool fill_is_over;           /* and it was completed */
    struct kv_due due;           /* of those, all that are known in this life */
    struct kv_deals deals;       /* that concern other partitions, too */
    struct kv_share share;       /* the hash slots that it owns */
    struct kv_history history;   /* the latest changes; no part of the state */
    struct kv_undo undo;         /* old values for snapshots; likewise */
    struct kv_view *view;        /* through which the call at hand reads (server/store/kv_view.h), or NULL */
    struct buf *lent;            /* last value read from the base */
};

/* Empty, and the owner of all slots. With a base it draws a random secret for `known`. */
void kv_store_init(struct kv_store *self, const struct smr_base *base);
void kv_store_clear(struct kv_store *self);

/* The call at hand came at that log time by the replica's clock. */
static inline void kv_store_ask(struct kv_store *self, uint64_t time_ms)
{
    self->asked_ms = time_ms > self->now_ms ? time_ms : self->now_ms;
    self->meets_end = false;
}

/* The version of the pairs that the command at that place in the log writes. */
static inline uint64_t kv_store_version(const struct kv_store *self, uint64_t place)
{
    return wire_era_begin(self->era) + self->share.version_offset + place;
}

/* The command at that place, and all later ones, write at least that version. */
void kv_store_raise_versions(struct kv_store *self, uint64_t place, uint64_t version);

/* The hash of the pairs as watchers know it: changes of foreign pairs leave it as it is. Each incarnation
 * counts its log positions anew, so the hash includes the incarnation: a watcher from an earlier one gets a reset. */
static inline uint64_t kv_store_watched_hash(const struct kv_store *self)
{
    return self->hash_sum - self->share.foreign_hash + self->share.founding.incarnation;
}

/* What is under a key that is to be changed; good until the next change of that key, and the value until the next call, too. */
struct kv_found {
    bool is_there;                  /* there is a pair, and it has not expired */
    struct span value;              /* its value, if it was asked for */
    size_t bytes;                   /* of the value that is stored, also of a pair that has expired; 0: none is */
    uint64_t hash;                  /* of that pair, as of smr_pair_hash */
    uint64_t expiry;                /* likewise; 0: none */
    uint64_t version;               /* likewise */
    const struct kv_record *active; /* its change in the active map; NULL: none is there */
    struct kv_fingerprint fingerprint; /* of the key, if the store has a base */
};

/* These lookups will follow soon, at most SMR_PREFETCH_MAX. */
void kv_store_prefetch(const struct kv_store *self, const struct smr_lookup *lookups, size_t count);
/* reads: the value is wanted, and not just whether there is one. */
struct kv_found kv_store_find(struct kv_store *self, struct span key, bool reads);
/* Changes what was just found: a change that answers with what was there searches once. Copies both. A
 * value of no bytes removes the key. */
void kv_store_replace(struct kv_store *self, const struct kv_found *found, struct span key,
                      struct span value);
/* Likewise, if only the expiry of an own pair changes. Watchers do not hear of it. */
void kv_store_renew(struct kv_store *self, const struct kv_found *found, struct span key, struct span value);
/* False: there is none. The value is good until the next call. */
bool kv_store_get(struct kv_store *self, struct span key, struct span *value);
/* Likewise, but also of a pair that has expired. No bytes: there is none. */
struct span kv_store_stored(struct kv_store *self, struct span key);
/* Copies both. A value of no bytes removes the key. */
void kv_store_set(struct kv_store *self, struct span key, struct span value);
/* Visits the pairs within the bounds until visit says false. In ascending order, a `to` without bytes means the end. */
void kv_store_scan(struct kv_store *self, const struct wire_bounds *bounds, smr_base_visit *visit, void *context);
/* Likewise, but once it has visited a pair, it ends after reading KV_PAGE_READ_BYTES. Returns true if it ended so. */
bool kv_store_scan_page(struct kv_store *self, const struct wire_bounds *bounds, smr_base_visit *visit, void *context);
/* As kv_store_scan, but with the pairs that have expired, and foreign ones. */
void kv_store_scan_all(struct kv_store *self, const struct wire_bounds *bounds, smr_base_visit *visit, void *context);
/* The same in ascending order. */
void kv_store_walk(struct kv_store *self, struct span from, bool after, struct span to,
                   smr_base_visit *visit, void *context);
/* Returns true if a change in memory replaces what the base has under the key. */
bool kv_store_is_unsaved(const struct kv_store *self, struct span key);
/* Equal for stores with the same pairs and deals and, if some pairs have an expiry, the same log time. */
uint64_t kv_store_digest(const struct kv_store *self);

/* As in struct smr_machine_ops. */
size_t kv_store_unsaved_bytes(const struct kv_store *self);
bool kv_store_wants_checkpoint(const struct kv_store *self);
void kv_store_freeze(struct kv_store *self, struct wire_writer *part);
enum wire_error kv_store_save(const struct kv_store *self, struct span image);
void kv_store_thaw(struct kv_store *self);
bool kv_store_unfreeze(struct kv_store *self);
bool kv_store_restore(struct kv_store *self, struct span part);
/* The share in `part`, which is one of a checkpoint. False: the partition has the share that it was founded with, and no
 * foreign pairs; or `part` is malformed. */
bool kv_store_share(struct span part, struct wire_share *share);
bool kv_store_fits(struct span part, const struct smr_totals *totals);
/* Appends the part as programs of commit 3015e02 can read it, with all that a backup needs. */
void kv_store_for_backups(struct span part, struct wire_writer *out);

#endif
