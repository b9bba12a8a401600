/* The older store of the state: its pairs are in the tree of data.mdb, and in runs above it.
 *
 * tree.c has its table of operations. tree_read.c reads, tree_write.c makes checkpoints and takes
 * snapshots, tree_runs.c writes a checkpoint as a run, tree_merge.c merges runs, tree_compact.c and
 * tree_space.c measure and reserve disk space, and expiry_write.c keeps the expiry index. */
#ifndef MADKV_ACTORS_TREE_H
#define MADKV_ACTORS_TREE_H

#include "actors/storage/db/state_db.h"
#include "actors/storage/tree/base_room.h"
#include "actors/storage/tree/expiry_runs.h"
#include "actors/storage/tree/run_filter.h"

/* The checkpoint under way, as far as runs are concerned. */
struct tree_run {
    bool is_open;               /* it was announced, and may write a run */
    uint64_t pairs;             /* as announced */
    struct wire_writer changes; /* so far; tree_runs.c has their type */
};

struct tree_merge {
    uint8_t key[WIRE_KEY_BYTES_MAX]; /* the next step begins behind it */
    size_t key_size;                 /* 0: it begins a pass */
    uint64_t step_bytes;             /* BASE_STEP_BYTES, but in tests */
    uint32_t until;                  /* runs below this number are to be merged soon */
    _Atomic uint64_t debt;           /* bytes of runs to merge before the next checkpoint */
    _Atomic uint64_t moved_bytes;    /* of keys and values, since the start */
};

/* The expiry index after the last transaction. */
struct tree_expiry {
    bool has_list;           /* else there is no index, though its blocks may be left */
    struct expiry_list list; /* empty if there is none */
    _Atomic uint64_t bytes;  /* of its table */
    const struct smr_expiry_changes
        *changes; /* of the checkpoint under way; NULL: it drops the index */
    uint64_t (*_Atomic time_of)(struct span head); /* as last announced, or NULL */
    atomic_bool is_lost; /* it is damaged, so the next step begins another one */
};

struct tree {
    struct state_db *db;
    struct common *common;
    size_t page_bytes;             /* LMDB's, when the file was opened */
    struct runs reader_runs;       /* where the pairs were in the transaction db->reader_id */
    enum table current;            /* the table of pairs that is the state */
    enum table target;             /* the table of pairs that the open transaction changes */
    struct base_room room;         /* the disk space that this transaction needs */
    bool has_staged;               /* the staging table is not empty */
    atomic_uint run_count;         /* of `runs`, for other threads */
    _Atomic uint64_t tree, unused; /* as base_room_need asks for them */
    _Atomic uint64_t unpinned;     /* of `unused`, what an open view does not keep from use */
    _Atomic uint64_t extent;       /* bytes of the file after the last transaction */
    _Atomic uint64_t pairs;        /* bytes of the state's pairs in the file */
    _Atomic uint64_t beside;       /* bytes of the file's other tables */
    _Atomic uint64_t added;        /* bytes of new pages that the last checkpoint may have needed */
    _Atomic uint64_t live;         /* bytes of live data in that checkpoint, as the applier said */
    _Atomic uint64_t reserved;     /* bytes that the file has allocated behind its last page */
    uint64_t map_bytes; /* that the file can grow to; the map is smaller while gaps are measured */
    _Atomic uint64_t gap_bytes, gap_value_bytes; /* as in struct smr_base_space */
    size_t gaps_id;             /* the last transaction that those two take into account */
    struct runs runs;           /* `current` and the runs above it, after the last transaction */
    _Atomic uint64_t run_bytes; /* of the runs, which `tree` and `pairs` include */
    uint64_t run_records;       /* in the runs */
    _Atomic uint64_t run_seeks; /* that the runs have cost since the last merge for that reason */
    struct run_filter *filter;  /* of the runs' keys */
    struct tree_run run;
    struct tree_merge merge;
    struct tree_expiry expiry;
};

/* Returns the store, whose operations take their locks as actors/storage/switch.c says. It removes
 * what a crash has left in the staging table. */
struct smr_base tree_open(struct tree *self, struct state_db *db);
/* A tree that is all zeroes may be closed, too. */
void tree_close(struct tree *self);

/* Returns true if a change can go into a run. Each other change rewrites a page: a delete, a value
 * that needs pages of its own, and a key that is too long to get a run's number in front. */
static inline bool tree_can_append(struct span key, struct span value)
{
    return value.size > 0 && key.size + value.size <= 1900 && key.size <= RUNS_KEY_BYTES_MAX;
}

/* For a conversion: the checkpointer's thread, between transactions. The walk is as a view's scan. */
uint64_t tree_count_pairs(const struct tree *self);
void tree_walk(struct tree *self, struct span after, smr_base_visit *visit, void *context);

#endif
