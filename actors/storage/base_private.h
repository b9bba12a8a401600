/* What the files of the base, the checkpointed state (actors/storage/base.h), share. base.c opens it and
 * knows its records, tree/base_txn.c writes them, base_compact.c gives their disk space back, and
 * cache/warm.c brings the state into memory. files/files.h has the pairs in sorted files.
 *
 * The others serve a state whose pairs are in LMDB's tree: base_read.c reads it, base_write.c makes
 * checkpoints and takes snapshots, base_runs.c writes a checkpoint as a run, base_merge.c merges runs,
 * base_space.c reserves and measures disk space, and expiry/expiry_write.c keeps the expiry index. */
#ifndef MADKV_ACTORS_BASE_PRIVATE_H
#define MADKV_ACTORS_BASE_PRIVATE_H

#include <lmdb.h>
#include <stdatomic.h>

#include "actors/storage/base.h"
#include "actors/storage/tree/base_room.h"
#include "actors/storage/cache/page_cache.h"
#include "actors/storage/cache/workers.h"
#include "actors/storage/lmdb/compaction.h"
#include "actors/storage/lmdb/database.h"
#include "actors/storage/tree/expiry_runs.h"
#include "actors/storage/files/files.h"
#include "actors/storage/tree/run_filter.h"
#include "actors/storage/lmdb/runs.h"

enum {
    BASE_TABLES = 5,
    BASE_TOUCHED_BYTES_MAX = 64 * 1024, /* a prefetch leaves a larger value to the lookup itself */
};

/* The LMDB tables. One of KV and KV2 holds the base's pairs, the other those of a snapshot that is
 * being staged. META holds all other records. The last two are made when they are first needed. */
enum table { KV, KV2, META, RUNS, EXPIRIES };

extern const char *const base_names[BASE_TABLES];

/* The checkpoint under way, as far as runs are concerned. */
struct base_run {
    bool is_open;               /* it was announced, and may write a run */
    uint64_t pairs;             /* as announced */
    struct wire_writer changes; /* so far; base_runs.c has their type */
};

struct base_merge {
    uint8_t key[WIRE_KEY_BYTES_MAX]; /* the next step begins behind it */
    size_t key_size;                 /* 0: it begins a pass */
    uint64_t step_bytes;             /* BASE_STEP_BYTES, but in tests */
    uint32_t until;                  /* runs below this number are to be merged soon */
    _Atomic uint64_t debt;           /* bytes of runs to merge before the next checkpoint */
    _Atomic uint64_t moved_bytes;    /* of keys and values, since the start */
};

/* The expiry index after the last transaction. */
struct base_expiry {
    bool has_list;           /* else there is no index, though its blocks may be left */
    struct expiry_list list; /* empty if there is none */
    _Atomic uint64_t bytes;  /* of its table */
    const struct smr_expiry_changes
        *changes; /* of the checkpoint under way; NULL: it drops the index */
    uint64_t (*_Atomic time_of)(struct span head); /* as last announced, or NULL */
    atomic_bool is_lost; /* it is damaged, so the next step begins another one */
};

/* How far base_warm has come. */
struct base_warming {
    struct wire_writer ids; /* of the sorted files, as uint64_t */
    size_t file;            /* that it reads; 0: data.mdb */
    uint64_t offset;        /* in that file */
    uint64_t bytes;         /* in all */
};

struct base {
    struct smr_base interface;   /* the public operations */
    char *directory;             /* the replica's directory */
    char *path;                  /* the state's directory inside it */
    MDB_env *env;                /* the environment */
    MDB_dbi tables[BASE_TABLES]; /* by enum table; 0: it is not made yet */
    MDB_txn *reader;             /* the applier's; reset between reads */
    size_t reader_id;            /* id of the transaction that it saw last ... */
    struct runs reader_runs;     /* ... and where the pairs were then; tree 0: unknown */
    struct page_cache cache;     /* how its reads fare */
    struct workers *workers;     /* that prefetch for it, or NULL */
    struct base_warming warming; /* see there */
    MDB_txn *writer;             /* of the checkpoint or stage under way, or NULL */
    enum table target;           /* the table of pairs it changes */
    int code;                    /* that transaction's first error */
    struct base_room room;       /* the disk space that it needs */
    _Atomic uint64_t kept_bytes; /* that the next checkpoint is expected to write */
    atomic_bool full;            /* the last one failed for lack of space */
    atomic_bool is_at_quota; /* the file system has refused to allocate space that it calls free */
    atomic_uint run_count;   /* of `runs`, for other threads */
    atomic_uint fillings;    /* how often `full` became true */
    atomic_bool viewed;      /* a view is open */
    _Atomic uint64_t tree, unused; /* as base_room_need asks for them */
    _Atomic uint64_t unpinned;     /* of `unused`, what an open view does not keep from use */
    _Atomic uint64_t extent;       /* bytes of the file after the last transaction; of them ... */
    _Atomic uint64_t pairs;        /* ... those of the base's pairs, ... */
    _Atomic uint64_t beside;       /* ... and those of the other tables */
    _Atomic uint64_t added;        /* bytes of new pages that the last checkpoint may have needed */
    _Atomic uint64_t live;         /* bytes of live data in it, as the applier said */
    _Atomic uint64_t reserved;     /* bytes that the file has allocated behind its last page */
    uint64_t map_bytes; /* that the file can grow to; the map is smaller while gaps are measured */
    _Atomic uint64_t gap_bytes, gap_value_bytes; /* as in struct smr_base_space */
    size_t gaps_id;             /* the last transaction that they take into account */
    struct runs runs;           /* that table and the runs above it, after the last transaction */
    _Atomic uint64_t run_bytes; /* of the runs, which `tree` and `pairs` include */
    uint64_t run_records;       /* in them */
    _Atomic uint64_t run_seeks; /* that they have cost since the last merge for that reason */
    struct run_filter *filter;  /* of the runs' keys */
    struct base_run run;        /* see there */
    struct base_merge merge;    /* likewise */
    struct base_expiry expiry;  /* likewise */
    const _Atomic uint8_t *format; /* of the directory; NULL: unknown */
    enum table current;            /* the table of pairs that is the base */
    bool has_staged;               /* the staging table is not empty */
    bool has_aside; /* a damaged state was set aside and is kept until this one is whole */
    atomic_bool is_compacting;               /* it has a copy, for other threads */
    struct compaction compaction;            /* of the file */
    atomic_bool is_sorted;                   /* the pairs are in `files`, and not in LMDB */
    struct files files;                      /* see there */
    uint64_t (*expiry_of)(struct span head); /* or NULL */
    /* A compaction holds both locks, in this order, while it replaces `env` and `tables`, and so does a
     * conversion while it sets `is_sorted`. */
    pthread_mutex_t view_lock;            /* held while a view is being opened */
    pthread_mutex_t read_lock;            /* held while the applier reads */
    char problem[DATABASE_PROBLEM_BYTES]; /* why its file cannot be opened, if that is known; else
                                             empty */
};

/* --- base.c ----------------------------------------------------------------------------------- */

/* Sets the damaged state aside and ends the process. part: what is damaged, in words. */
_Noreturn void base_damaged_in(const struct base *self, const char *part, const char *what);
/* Likewise, for data.mdb. */
_Noreturn void base_damaged(const struct base *self, const char *what);
/* The environment's handler of failed assertions. */
void base_on_assertion(MDB_env *env, const char *text);
/* Ends the process after an error of LMDB. what: the action that failed. code: LMDB's. */
_Noreturn void base_die(const struct base *self, const char *what, int code);
void base_say_index_is_damaged(const struct base *self);
/* As in smr/base.h. */
void base_discard(void *base, bool keeps_state);
/* Removes the damaged state that was set aside; call it once the base is whole again. */
void base_drop_aside(struct base *self);

/* Checks the record's hash and returns its value. A record with a wrong hash ends the process. */
struct span base_open_record(const struct base *self, struct span key, struct span record);
/* Likewise, for the record's head. */
struct smr_weight base_weigh_record(const struct base *self, struct span key, struct span record);
/* Returns a key's value, valid until the transaction ends; .data is NULL if there is none. */
struct span base_find(const struct base *self, MDB_txn *txn, MDB_dbi table, struct span key);
/* Returns a copy of a record in META, or NULL if there is none. */
struct buf *base_read_record(const struct base *self, MDB_txn *txn, const char *name);
/* Which of the two tables of pairs is the base, as this transaction sees it. */
enum table base_current(const struct base *self, MDB_txn *txn);
/* That table and the runs above it. */
struct runs base_runs(const struct base *self, MDB_txn *txn);
/* Returns how many of `tables` are there. */
static inline size_t base_table_count(const struct base *self)
{
    return (size_t)RUNS + (self->tables[RUNS] != 0) + (self->tables[EXPIRIES] != 0);
}
/* Older programs refuse a directory only by its format, so the file may hold nothing that is newer. */
static inline bool base_has_format(const struct base *self, uint8_t format)
{
    return self->format != NULL && atomic_load(self->format) >= format;
}
/* Records in a table, as the transaction that writes sees it. */
uint64_t base_count(const struct base *self, MDB_dbi table);

/* --- tree/base_txn.c: errors go to `code` ----------------------------------------------------- */

/* Where a key belongs. Appending leaves full pages behind, where a split would leave them half empty. */
enum base_place { BASE_ANYWHERE, BASE_MAYBE_LAST, BASE_LAST };

/* Begins a transaction. staged: it changes the table that is not the base. */
void base_begin_writing(struct base *self, bool staged);
/* Commits it, or aborts it if `code` is an error. Returns true if the disk was full. */
bool base_end_transaction(struct base *self);
/* Commits the open transaction and begins the next one, unless `code` is an error then. */
void base_commit_part(struct base *self);
/* Makes the tables up to `last` that are missing. That commits the transaction, and begins the next. */
void base_make_tables(struct base *self, enum table last);
void base_put_record(struct base *self, enum table table, struct span key, struct span value,
                     enum base_place place);
/* A key that is not there is no error. */
void base_delete_record(struct base *self, enum table table, struct span key);
/* Deletes the record at a cursor of RUNS, which has that key. Returns a code of LMDB, and leaves `code` alone. */
int base_delete_from_runs(struct base *self, MDB_cursor *cursor, struct span stored_key);
/* The table need not be made yet. */
void base_empty_table(struct base *self, enum table table);
/* Returns true if that error of LMDB or the system means that the disk or the map is full. */
bool base_is_full(int code);

/* --- base_read.c: as smr/base.h says; the applier's calls but base_image hold read_lock -------- */

struct buf *base_get(void *base, struct span key);
struct smr_weight base_weigh(void *base, struct span key);
/* Waits for the disk as a lookup would. Any thread, while the applier holds read_lock. */
void base_touch(struct base *self, struct smr_lookup lookup);
bool base_scan_expiries(void *base, struct smr_expiry after, smr_expiry_visit *visit,
                        void *context);
struct buf *base_image(void *base);
void base_scan_reverse(void *base, struct span from, bool after, smr_base_skip *skip,
                       smr_base_visit *visit, void *context);
void base_scan_except(void *base, struct span from, bool after, smr_base_skip *skip,
                      smr_base_visit *visit, void *context);
/* NULL: the pairs are in sorted files. */
void *base_view_open(void *base);
struct buf *base_view_image(void *self);
uint64_t base_view_pairs(void *self);
uint64_t base_view_bytes(void *self);
void base_view_scan(void *self, struct span from, bool after, smr_base_visit *visit, void *context);
enum wire_error base_view_scan_expiries(void *self, struct smr_expiry after,
                                        smr_expiry_visit *visit, void *context);
bool base_view_is_dear(void *self);
bool base_view_starves(void *self);
void base_view_close(void *self);

/* The checkpointer's thread, between transactions. The walk is as base_view_scan. */
uint64_t base_count_pairs(const struct base *self);
void base_walk(struct base *self, struct span after, smr_base_visit *visit, void *context);

/* --- base_write.c: likewise ------------------------------------------------------------------- */

uint64_t base_need(void *base, size_t bytes, uint64_t *spare);
uint64_t base_free_bytes(void *base);
void base_begin(void *base);
void base_put(void *base, struct span key, struct span value);
enum wire_error base_commit(void *base, struct span image);
void base_stage(void *base, bool afresh);
enum wire_error base_stage_commit(void *base, struct span mark);
struct buf *base_staged(void *base);
void base_unstage(void *base);
enum wire_error base_install(void *base, struct span image);

/* leaf_bytes: as of base_room_note_change. */
void base_put_in_tree(struct base *self, struct span key, struct span value, size_t leaf_bytes);
/* Returns the sizes that base_room_need asks for. Any thread. */
struct base_room_file base_sizes(const struct base *self);
/* Empties the staging table if a crash left pairs of an install or a refused snapshot in it. */
void base_sweep(struct base *self);
/* Tells views whether the last checkpoint or snapshot found no room. */
void base_note_full(struct base *self, bool full);
/* Commits the list of sorted files, with the image if that has bytes. WIRE_OK or WIRE_FULL. */
enum wire_error base_put_list(struct base *self, struct span list, struct span image);
/* Prepares the compaction that drops the pairs which a conversion has left in LMDB. Returns false if the disk had no
 * room for that. */
bool base_leave_tree(struct base *self);

/* --- base_runs.c ------------------------------------------------------------------------------ */

void base_announce(void *base, uint64_t pairs);
/* Fills the filter from the file. */
void base_fill_filter(struct base *self, MDB_txn *txn);

/* Call these within a transaction. Errors go to `code`. */

/* Deletes what a crash or a full disk has left of a run. */
void base_drop_unfinished(struct base *self);
/* Takes a change while run.is_open. */
void base_collect(struct base *self, struct span key, struct span value);
/* Writes those changes; the image has to follow. Returns about how many bytes went into the run. */
uint64_t base_write_collected(struct base *self);

/* --- base_merge.c ------------------------------------------------------------------------------ */

/* Returns the set of runs that may have the key. */
uint64_t base_runs_with(const struct base *self, struct span key);
/* Call these within a transaction. They return how many records they have deleted from the runs.
 * The first is for each key that changes in the tree. The second changes nothing for readers. */
unsigned base_remove_from_runs(struct base *self, struct span key);
unsigned base_move_to_tree(struct base *self, struct span key);
/* A checkpoint had to delete so many records from the runs. */
void base_merge_note_copies(struct base *self, unsigned copies);

/* Call these between transactions. */

/* A checkpoint has added a run of so many bytes. */
void base_merge_note_run(struct base *self, uint64_t bytes);
void base_merge_pay_debt(struct base *self);
bool base_merge_is_due(struct base *self);
/* There must be a run. Returns false if the disk had no room. */
bool base_merge_step(struct base *self);

/* --- expiry/expiry_write.c --------------------------------------------------------------------- */

void base_announce_expiries(void *base, const struct smr_expiry_changes *changes);
/* time_of may be NULL. */
void base_lose_expiries(void *base, uint64_t (*time_of)(struct span head));
/* Call it in the transaction that writes the image. Without announced changes it drops the index. */
void base_expiry_write(struct base *self);
/* Call it between transactions. Returns false if no step was due, or the disk had no room. */
bool base_expiry_step(struct base *self);
/* Sets `expiry` from the file. */
void base_expiry_measure(struct base *self, MDB_txn *txn);

/* --- base_compact.c ---------------------------------------------------------------------------- */

/* These three are as in struct smr_compaction_ops. */
struct smr_base_size base_size(void *base, uint64_t live_bytes);
wire_time base_step(void *base, wire_time now);
void base_figures(const void *base, struct wire_writer *out);
/* Does a step of a compaction, if the file is too large for so much live data. Returns when to call it again. */
wire_time base_compact(struct base *self, uint64_t live_bytes, wire_time now);
/* Notes how large the file and its tables are now. Call it after each transaction that writes. */
void base_measure(struct base *self);

/* --- base_space.c ------------------------------------------------------------------------------ */

/* These two are as in struct smr_compaction_ops; the first needs read_lock. */
uint64_t base_reserve(void *base, uint64_t bytes);
struct smr_base_space base_space(void *base, uint64_t bytes);
/* Notes how much of the disk the file has allocated, and may still take. */
void base_note_allocated(struct base *self);
/* Returns true if the file can grow so little that its free pages matter. */
bool base_is_short(const struct base *self);
/* Measures which values fit into the file's free pages, if the disk is short and they have changed.
 * Call it between transactions. */
void base_measure_gaps(struct base *self);

#endif
