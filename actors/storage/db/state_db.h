/* The state's data.mdb, whose layout actors/storage/base.h draws. It has the image of each store,
 * the list of the sorted files, and the tables in which the tree keeps its pairs.
 *
 * state_db.c opens and reads it, state_db_write.c changes it, state_db_compact.c gives its disk
 * space back, and state_db_damage.c ends the process if the state is damaged. */
#ifndef MADKV_ACTORS_STATE_DB_H
#define MADKV_ACTORS_STATE_DB_H

#include "actors/storage/common/common.h"
#include "actors/storage/lmdb/compaction.h"
#include "actors/storage/lmdb/runs.h"
#include "actors/storage/records/state_record.h"
#include "smr/base.h"
#include "wire/log/record.h"

#define FILES_NAME "files" /* of the record in META that lists the sorted files */
/* Address space only; the file grows as it fills. */
#define STATE_DB_MAP_BYTES ((size_t)256 << 30)

enum {
    STATE_DB_TABLES = 5,
    STATE_DB_LIVE_FACTOR = 4, /* pages may be half empty, and a commit writes changed pages anew */
    STATE_DB_SLACK_BYTES = 8 << 20, /* the file may be larger by so much, whatever it holds */
};

/* One of KV and KV2 holds the tree's pairs, the other those of a snapshot that is being staged.
 * META holds all other records. The last two tables are made when they are first needed. */
enum table { KV, KV2, META, RUNS, EXPIRIES };

extern const char *const state_db_names[STATE_DB_TABLES];

struct state_db {
    struct common *common;
    char *path;                      /* of the state's directory */
    MDB_env *env;                    /* a compaction replaces it */
    MDB_dbi tables[STATE_DB_TABLES]; /* by enum table; 0: it is not made yet */
    MDB_txn *reader;                 /* the applier's; reset between reads */
    size_t reader_id;   /* of the transaction that the tree has read last; SIZE_MAX: none yet */
    MDB_txn *writer;    /* the open transaction that writes, or NULL */
    int code;           /* that transaction's first error */
    atomic_bool viewed; /* a view of the tree is open, so the file must stay */
    struct compaction compaction;
    atomic_bool is_compacting; /* the compaction has a copy; for other threads */
    bool has_left_tree; /* since the start, state_db_tidy has prepared to drop the tree's pairs */
    bool has_aside;     /* a damaged state was set aside, and stays until this one is whole */
    char problem[DATABASE_PROBLEM_BYTES]; /* why the state cannot be opened; may be empty */
};

/* --- state_db.c ------------------------------------------------------------------------------- */

/* Opens or makes the file in common->directory. Returns 0 or a code of LMDB; then `problem` may say
 * more. Close it in any case. */
int state_db_open(struct state_db *self, struct common *common);
void state_db_close(struct state_db *self);

/* Returns a transaction that only reads, which the caller aborts. Any thread. */
MDB_txn *state_db_read(const struct state_db *self);
/* Returns the image with one reference, or NULL. It takes read_lock. */
struct buf *state_db_image(struct state_db *self);
/* Returns true if a record fits its hash. table: its name; NULL: the key is a pair's own. */
bool state_db_is_sound(const char *table, struct span key, struct span record);
/* Checks the record's hash and returns its value. A record with a wrong hash ends the process. */
struct span state_db_open_record(const struct state_db *self, struct span key, struct span record);
/* Likewise, for the record's head. */
struct smr_weight state_db_weigh_record(const struct state_db *self, struct span key,
                                        struct span record);
/* Returns a key's value, valid until the transaction ends; .data is NULL if there is none. */
struct span state_db_find(const struct state_db *self, MDB_txn *txn, MDB_dbi table,
                          struct span key);
/* Returns a copy of a record in META, or NULL if there is none. */
struct buf *state_db_read_record(const struct state_db *self, MDB_txn *txn, const char *name);
/* Which of the two tables of pairs is the base, as this transaction sees it. */
enum table state_db_current(const struct state_db *self, MDB_txn *txn);
/* Returns how many of `tables` are there. */
static inline size_t state_db_table_count(const struct state_db *self)
{
    return (size_t)RUNS + (self->tables[RUNS] != 0) + (self->tables[EXPIRIES] != 0);
}
/* Records in a table, as the transaction that writes sees it. */
uint64_t state_db_count(const struct state_db *self, MDB_dbi table);

/* --- state_db_write.c: the checkpointer's thread; errors go to `code` ------------------------- */

/* Where a key belongs. Appending leaves full pages behind, where a split would leave them half empty. */
enum state_db_place { STATE_DB_ANYWHERE, STATE_DB_MAYBE_LAST, STATE_DB_LAST };

void state_db_begin(struct state_db *self);
/* Commits the transaction, or aborts it if `code` is an error. Returns true if the disk was full. */
bool state_db_end(struct state_db *self);
/* Makes the first table that is missing, and ends the transaction as state_db_end does. */
bool state_db_add_table(struct state_db *self);
void state_db_put(struct state_db *self, enum table table, struct span key, struct span value,
                  enum state_db_place place);
/* A key that is not there is no error. */
void state_db_delete(struct state_db *self, enum table table, struct span key);
/* Deletes the record at a cursor of RUNS, which has that key. Returns a code of LMDB, and leaves `code` alone. */
int state_db_delete_from_runs(struct state_db *self, MDB_cursor *cursor, struct span stored_key);
/* The table need not be made yet. */
void state_db_empty_table(struct state_db *self, enum table table);
/* Returns true if that error of LMDB or the system means that the disk or the map is full. */
bool state_db_is_full(int code);
/* Commits the list of sorted files, with the image if that has bytes. WIRE_OK or WIRE_FULL. */
enum wire_error state_db_put_list(struct state_db *self, struct span list, struct span image);

/* --- state_db_compact.c: the checkpointer's thread, between transactions ---------------------- */

/* The sizes are as in struct compaction_file. */
struct state_db_goal {
    enum table current; /* the table with the tree's pairs */
    bool drops_tree;    /* the copy gets neither the pairs nor their index */
    uint64_t limit_bytes, enough_bytes, copy_bytes;
    void (*reopened)(void *context); /* is called with view_lock, in the new file; may be NULL */
    void *context;
};

/* Does a step of a compaction, if the file is too large. Returns when to call it again. */
wire_time state_db_compact(struct state_db *self, const struct state_db_goal *goal, wire_time now);
/* Likewise, for a file that lists sorted files. It drops what a conversion has left of the tree. */
wire_time state_db_tidy(struct state_db *self, wire_time now);
/* Returns the bytes of the tree's pairs, runs and index. */
uint64_t state_db_tree_bytes(const struct state_db *self);

/* --- state_db_damage.c: any thread ------------------------------------------------------------ */

/* As base_on_damage. */
void state_db_on_damage(void (*start_again)(void));
/* Sets the damaged state aside and ends the process. part: what is damaged, in words. */
[[noreturn]] void state_db_damaged_in(const struct state_db *self, const char *part,
                                      const char *what);
/* Likewise, for data.mdb. */
[[noreturn]] void state_db_damaged(const struct state_db *self, const char *what);
/* The environment's handler of failed assertions. */
void state_db_on_assertion(MDB_env *env, const char *text);
/* Ends the process after an error of LMDB. what: the action that failed. code: LMDB's. */
[[noreturn]] void state_db_die(const struct state_db *self, const char *what, int code);
void state_db_say_index_is_damaged(const struct state_db *self);
/* As in smr/base.h. */
void state_db_discard(struct state_db *self, bool keeps_state);
/* Removes the damaged state that was set aside; call it once the base is whole again. */
void state_db_drop_aside(struct state_db *self);

#endif
