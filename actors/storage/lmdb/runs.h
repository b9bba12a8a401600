/* Sorted runs above the state's tree, as in a log-structured merge tree (O'Neil et al., 1996).
 *
 * LMDB writes a whole page, at a random place, for each pair that changes in a large tree. So a
 * checkpoint appends scattered changes to another table instead, as a *run*. A later merge moves the
 * changes of many runs into the tree, so that they share its pages.
 *
 *     runs   [run u32, big-endian]        -> [hash u64][u64 hash of each key of the run]
 *            [run u32, big-endian][key]   -> the pair's record, as the tree would hold it
 *     meta   "runs"                       -> [hash u64][end u32][number of all pairs u64]
 *
 * A key's record in the newest run counts, and the tree's only if no run has one. Runs from `end`
 * on are unfinished and do not count. There are no tombstones, which scans would have to skip: a
 * delete removes its key from the tree and from every run.
 *
 * This file only reads. actors/storage/tree/ writes runs and merges them. Thread: any. */
#ifndef MADKV_ACTORS_RUNS_H
#define MADKV_ACTORS_RUNS_H

#include <lmdb.h>

#include "actors/storage/records/read_ahead.h"
#include "wire/base/limits.h"
#include "wire/base/span.h"

#define RUNS_NAME "runs" /* of the table, and of its record in `meta` */
#define RUNS_ANY UINT64_MAX

enum {
    RUNS_MAX = 64,                                               /* one bit each in a set of runs */
    RUNS_NUMBER_BYTES = 4,                                       /* in front of each key */
    RUNS_NOTE_BYTES = 12,                                        /* of the value in `meta` */
    RUNS_KEY_BYTES_MAX = WIRE_KEY_BYTES_MAX - RUNS_NUMBER_BYTES, /* longer keys are in the tree */
};

/* A tree and the runs above it. With only `tree` set it stands for any plain table. */
struct runs {
    MDB_dbi tree;   /* 0: only the runs count */
    MDB_dbi table;  /* of the runs, if there are any */
    uint32_t first; /* number of the oldest run */
    uint32_t end;   /* one more than that of the newest */
    uint64_t pairs; /* keys in all of them and the tree, if there are runs */
};

static inline uint32_t runs_count(const struct runs *self)
{
    return self->end - self->first;
}

/* Returns the bit of a run in a set of runs. */
static inline uint64_t runs_bit(uint32_t run)
{
    return (uint64_t)1 << run % RUNS_MAX;
}

/* Finds the runs that a transaction sees. table: the handle of RUNS_NAME, or 0 if there is no such
 * table; it is read only if `meta` speaks of runs. Returns 0 or a code of LMDB. */
int runs_load(struct runs *self, MDB_txn *txn, MDB_dbi tree, MDB_dbi meta, const MDB_dbi *table);
/* Likewise, for a tool that has not opened that table. */
int runs_open(struct runs *self, MDB_txn *txn, MDB_dbi tree, MDB_dbi meta);
/* Encodes the value in `meta`. */
struct span runs_note(const struct runs *self, uint8_t room[RUNS_NOTE_BYTES]);

/* Returns the table's key for a key in a run. The empty key gives that of the run's hashes. */
struct span runs_key(uint32_t run, struct span key, uint8_t room[WIRE_KEY_BYTES_MAX]);
/* Returns the run that a key of the table belongs to; UINT32_MAX if the key is too short. */
uint32_t runs_number_of(struct span stored_key);
/* Returns the key that the checksum of a record in the table covers. */
struct span runs_hashed_key(struct span stored_key);

/* Finds a key's record, as mdb_get does. candidates: the set of runs that may have the key.
 * MDB_CORRUPTED: damage may hide it in one of them. */
int runs_get(const struct runs *self, MDB_txn *txn, uint64_t candidates, struct span key,
             MDB_val *record);

/* A position in the tree or in one run. */
struct runs_source {
    MDB_cursor *cursor;
    uint64_t rank;      /* 0: the tree; else the run's number plus one */
    MDB_val stored_key; /* as its table has it */
    struct span key;    /* without the run's number */
    MDB_val record;
};

/* Visits each key once, in order, with the record that counts. */
struct runs_cursor {
    struct runs_source heap[RUNS_MAX + 1]; /* heap[0] is the current pair */
    size_t count;                          /* sources that have not ended */
    bool reverse;                          /* the keys descend */
    struct read_ahead ahead;               /* for all sources */
};

/* Moves to the first key from `from` on, or behind it if `after`. Both functions return 0,
 * MDB_NOTFOUND at the end, or another code of LMDB. Close the cursor in any case. */
int runs_cursor_open(struct runs_cursor *self, const struct runs *runs, MDB_txn *txn,
                     struct span from, bool after);
int runs_cursor_next(struct runs_cursor *self);
/* As runs_cursor_open, for descending keys. */
int runs_cursor_open_reverse(struct runs_cursor *self, const struct runs *runs, MDB_txn *txn,
                             struct span from, bool after);
void runs_cursor_close(struct runs_cursor *self);

#endif
