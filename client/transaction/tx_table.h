/* The lists that a transaction keeps of keys and ranges, in the order of their arrival. They have
 * about a thousand entries at most, so a search just compares hashes. */
#ifndef MADKV_CLIENT_TX_TABLE_H
#define MADKV_CLIENT_TX_TABLE_H

#include "wire/base/buf.h"

/* struct tx says which fields a table uses. The entry owns its bufs. */
struct tx_entry {
    uint64_t hash;     /* of the name */
    struct buf *name;  /* a key, or an encoded range */
    bool is_range;     /* which of the two */
    struct buf *value; /* NULL: none */
    struct buf *key;   /* by which a range takes turns */
    int kind;          /* of its guard or effect */
    bool is_absent;    /* of a write with TX_IF_NEW: as far as is known */
    uint64_t version, life;
    int64_t amount;
};

/* Zero-initialised, it is empty. */
struct tx_table {
    struct tx_entry *entries; /* they move when one is added */
    size_t count, capacity;
};

#define TX_EACH(entry, table)                                                                      \
    for (struct tx_entry * (entry) = (table)->entries;                                             \
         (entry) != NULL && (entry) < (table)->entries + (table)->count; (entry)++)

/* Returns NULL if there is no such entry. */
struct tx_entry *tx_table_find(const struct tx_table *self, struct span name, bool is_range);
/* Adds an entry at the end. */
struct tx_entry *tx_table_append(struct tx_table *self, struct span name, bool is_range);
/* Likewise, unless there is one with that name. */
struct tx_entry *tx_table_add(struct tx_table *self, struct span name, bool is_range);
/* Keeps at most the first `count` entries. */
void tx_table_cut(struct tx_table *self, size_t count);
void tx_table_free(struct tx_table *self);
/* Replaces the entry's value with a copy of those bytes. */
void tx_entry_set(struct tx_entry *entry, struct span value);

#endif
