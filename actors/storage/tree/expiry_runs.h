/* The expiry index in the state's file: the keys of all pairs with a TTL, the soonest first.
 *
 * In a B-tree each renewed TTL would rewrite a page at a random place. So the index is a stack of
 * sorted runs, as in a log-structured merge tree. An *entry* is an expiry with a key. A checkpoint
 * adds one run, with each entry that begins or ends to hold. So an entry holds if an odd number of
 * runs have it, and a merge drops equal entries in pairs.
 *
 *     expiries   [run u32][block u32] -> a record of entries: [expiry u64][key's size u32][key] ...
 *                run 0, block 0       -> a record with struct expiry_list
 *
 * Keys are big-endian, and records are as in actors/storage/records/state_record.h. The list names every
 * block, so damage cannot hide one. This file only reads; expiry_write.c writes. Its functions return
 * 0 or a code of LMDB. Thread: any. */
#ifndef MADKV_ACTORS_EXPIRY_RUNS_H
#define MADKV_ACTORS_EXPIRY_RUNS_H

#include <lmdb.h>

#include "actors/storage/records/read_ahead.h"
#include "smr/base.h"

enum {
    EXPIRY_RUNS_MAX = 48,
    EXPIRY_KEY_BYTES = 8,    /* of a key in the table */
    EXPIRY_ENTRY_BYTES = 12, /* of an entry, without its key */
};

struct expiry_run {
    uint32_t number;  /* in the keys of its blocks */
    uint32_t first;   /* its first block; a merge has taken the earlier ones ... */
    uint32_t offset;  /* ... and so many bytes of this one */
    uint32_t end;     /* one more than its last block */
    uint32_t sources; /* so many runs right below it are being merged into it */
};

struct expiry_list {
    struct expiry_run runs[EXPIRY_RUNS_MAX]; /* the oldest first */
    uint32_t count;                          /* of runs */
    bool is_whole;                           /* the index covers all pairs; else those ... */
    uint8_t key[WIRE_KEY_BYTES_MAX];         /* ... up to this key */
    size_t key_size;                         /* 0: it covers none yet */
};

struct span expiry_block_key(uint32_t run, uint32_t block, uint8_t room[EXPIRY_KEY_BYTES]);
/* Appends the entry to a block. */
void expiry_entry_encode(struct smr_expiry entry, struct wire_writer *block);
void expiry_list_encode(const struct expiry_list *self, struct wire_writer *out);
/* table: 0 if the file has none. MDB_NOTFOUND: there is no index. */
int expiry_list_load(struct expiry_list *self, MDB_txn *txn, MDB_dbi table);

/* A position in one run. */
struct expiry_source {
    struct expiry_run rest;  /* the part of the run that the cursor has not passed */
    struct span block;       /* the first block of that part ... */
    struct smr_expiry entry; /* ... and its first entry */
};

/* Visits each entry of some runs once, in order. The caller sets the first two fields. */
struct expiry_cursor {
    MDB_txn *txn;  /* it must not write meanwhile */
    MDB_dbi table; /* of the index */
    struct expiry_source sources[EXPIRY_RUNS_MAX];
    uint32_t count;          /* of sources */
    struct read_ahead ahead; /* for all of them */
};

/* Moves behind `after`, which the runs need not have. */
int expiry_cursor_open(struct expiry_cursor *self, const struct expiry_run *runs, uint32_t count,
                       struct smr_expiry after);
/* Passes the next entry. *is_odd: an odd number of the runs have it. MDB_NOTFOUND: none is left. */
int expiry_cursor_next(struct expiry_cursor *self, struct smr_expiry *entry, bool *is_odd);

#endif
