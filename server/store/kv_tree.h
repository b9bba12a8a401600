/* An ordered map from keys to values in memory: what a partition holds.
 *
 * A red-black tree (the BSD macros, bsd/sys/tree.h) of records, each one allocation: the node, then
 * the key's bytes, then the value's. The map keeps its own hash up to date on every change, so that
 * replicas can be compared at any time at no cost: the sum of one hash per record, which does not
 * depend on the order the records came in.
 *
 * One thread, the owner's. Not thread-safe, no clock, no randomness: the same changes make the same
 * map on every replica. */
#ifndef MADKV_SERVER_KV_TREE_H
#define MADKV_SERVER_KV_TREE_H

#include <bsd/sys/tree.h>
#include "server/store/kv_room.h"
#include "wire/base/span.h"

struct kv_record {
    RB_ENTRY(kv_record) link; /* its place in the tree */
    struct kv_record *chain;  /* the next one in its bucket */
    uint64_t hash;            /* of key and value: this record's share of the map's hash */
    uint64_t old_expiry;      /* the owner's note: the key's expiry before this map changed it */
    struct span key;          /* points into bytes */
    struct span value;        /* points into bytes, behind the key */
    uint8_t bytes[];          /* key, value */
};

RB_HEAD(kv_tree_root, kv_record);

/* Zero-initialised is empty, and made to last. */
struct kv_tree {
    struct kv_tree_root root; /* the records by key */
    bool is_brief;            /* it is cleared before long: records are in `room`, and those replaced stay there */
    struct kv_room room;      /* its memory then */
    struct kv_record **buckets; /* of a brief map with many records: a hash index, which saves most cache misses; or NULL */
    uint64_t count;           /* records */
    uint64_t paged_count;     /* of them, those that cost a checkpoint a page each (smr/base.h) */
    uint64_t paged_bytes;     /* of their values, which a checkpoint copies into pages of their own */
    uint64_t bytes;           /* of keys and values together */
    uint64_t hash_sum;        /* of the records' hashes, modulo 2^64 */
};

/* Frees every record; the map is empty then, and as brief as it was. */
void kv_tree_clear(struct kv_tree *self);

/* Records stay good until the next change. NULL: there is none. */
const struct kv_record *kv_tree_find(const struct kv_tree *self, struct span key);
/* The first record with a key >= key; with `after`, > key. */
const struct kv_record *kv_tree_seek(const struct kv_tree *self, struct span key, bool after);
/* The record behind this one. */
const struct kv_record *kv_tree_next(const struct kv_record *record);
/* The same two for descending keys. */
const struct kv_record *kv_tree_seek_back(const struct kv_tree *self, struct span key, bool after);
const struct kv_record *kv_tree_previous(const struct kv_record *record);

/* Copies both spans, which must not point into this map. */
void kv_tree_set(struct kv_tree *self, struct span key, struct span value);
/* The same where what kv_tree_find says of the key is known: no second search. Returns the record. */
struct kv_record *kv_tree_put(struct kv_tree *self, const struct kv_record *found, struct span key, struct span value);
/* Was there one. */
bool kv_tree_remove(struct kv_tree *self, struct span key);

/* The hash of all records: equal for maps with the same content. */
uint64_t kv_tree_digest(const struct kv_tree *self);

#endif
