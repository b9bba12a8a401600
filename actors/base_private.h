/* What the files of the base share (actors/base.h): base.c opens it and knows its records,
 * base_read.c reads it, base_write.c makes checkpoints and takes snapshots. */
#ifndef MADKV_ACTORS_BASE_PRIVATE_H
#define MADKV_ACTORS_BASE_PRIVATE_H

#include <lmdb.h>
#include <stdatomic.h>

#include "actors/base.h"
#include "actors/base_room.h"
#include "actors/database.h"

enum { BASE_TABLES = 3, BASE_HASH_BYTES = 8 /* in front of each value */ };

/* Of the environment. KV and KV2 hold pairs: one those of the base, the other those of a snapshot
 * that is being staged. META holds all other records. */
enum table { KV, KV2, META };

extern const char *const base_names[BASE_TABLES];

struct base {
    struct smr_base interface;     /* what others see */
    char *directory;               /* the replica's */
    char *path;                    /* the state's, in it */
    MDB_env *env;                  /* the environment */
    MDB_dbi tables[BASE_TABLES];   /* by enum table */
    MDB_txn *reader;               /* the applier's; reset between reads */
    size_t reader_id;              /* the state it saw last ... */
    MDB_dbi reader_table;          /* ... and which table was the base then */
    MDB_txn *writer;               /* of the checkpoint or stage in the making, or NULL */
    enum table target;             /* the table of pairs it changes */
    int code;                      /* first error of it */
    struct base_room room;         /* that it needs */
    atomic_bool full;              /* there was no room for the last one */
    atomic_uint fillings;          /* how often that began */
    atomic_bool viewed;            /* a view is open */
    _Atomic uint64_t tree, unused; /* as base_room_need asks for them */
    bool has_aside; /* a damaged state was set aside and is kept until this one is whole */
    char problem[DATABASE_PROBLEM_BYTES]; /* why its file cannot be opened, if that is known; else
                                             empty */
};

/* --- base.c ----------------------------------------------------------------------------------- */

/* Sets the damaged state aside and ends this life of the process. */
_Noreturn void base_damaged(const struct base *self, const char *what);
/* LMDB cannot go on. `what` was not possible; code: its own. */
_Noreturn void base_die(const struct base *self, const char *what, int code);
/* Removes the damaged state that was set aside; call it once the base is whole again. */
void base_drop_aside(struct base *self);

static inline MDB_val base_val(struct span bytes)
{
    return (MDB_val){.mv_size = bytes.size, .mv_data = (void *)(uintptr_t)bytes.data};
}

static inline struct span base_span(MDB_val val)
{
    return span_of(val.mv_data, val.mv_size);
}

/* Checks the record's hash and returns its value. A record with a wrong hash ends the process. */
struct span base_open_record(const struct base *self, struct span key, struct span record);
/* The value of a key, good while the transaction is; .data NULL: there is none. */
struct span base_find(const struct base *self, MDB_txn *txn, MDB_dbi table, struct span key);
/* A record that is not the user's, copied, or NULL: there is none. */
struct buf *base_read_record(const struct base *self, MDB_txn *txn, const char *name);
/* flags: MDB_APPEND for a key above all others, so that pages are filled whole. */
int base_put_record(const struct base *self, MDB_dbi table, struct span key, struct span value,
                    unsigned flags);
/* Which of the two tables of pairs is the base, as this transaction sees it. */
enum table base_current(const struct base *self, MDB_txn *txn);
/* Records in a table, as the transaction that writes sees it. */
uint64_t base_count(const struct base *self, MDB_dbi table);

/* --- base_read.c: as smr/base.h says ---------------------------------------------------------- */

struct buf *base_get(void *base, struct span key);
size_t base_weigh(void *base, struct span key, uint64_t *hash);
struct buf *base_image(void *base);
void base_scan(void *base, struct span from, bool after, smr_base_visit *visit, void *context);
void *base_view_open(void *base);
struct buf *base_view_image(void *self);
uint64_t base_view_pairs(void *self);
uint64_t base_view_bytes(void *self);
void base_view_scan(void *self, struct span from, bool after, smr_base_visit *visit, void *context);
bool base_view_is_dear(void *self);
bool base_view_starves(void *self);
void base_view_close(void *self);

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

/* An error of LMDB or the system: there was no room. */
bool base_is_full(int code);
/* Empties what an install or a refused snapshot left behind when the process ended before it could.
 */
void base_sweep(struct base *self);

#endif
