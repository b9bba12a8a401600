/* A file of LMDB's, by documented calls only: what the log (actors/storage/log/store.h) and the state
 * (actors/storage/base.h) have in common.
 *
 * LMDB maps its file into memory and believes what the file says. A page that the disk cannot give
 * is a SIGBUS in the middle of a read, and a page that makes no sense may end the process in any
 * way. So a file that is in doubt is read by a child process first (database_check): whatever
 * becomes of the child, this process knows afterwards.
 *
 * Thread: `main` checks, before other threads begin; the rest: any. */
#ifndef MADKV_ACTORS_DATABASE_H
#define MADKV_ACTORS_DATABASE_H

#include <limits.h>
#include <lmdb.h>
#include <stddef.h>
#include <stdint.h>

#include "wire/base/error.h"
#include "wire/base/span.h"

#define DATABASE_PROBLEM_BYTES 256
#define DATABASE_TABLES_MAX 8 /* of a file of ours, and some more */
#define DATABASE_NAME_BYTES 64

static inline MDB_val database_val(struct span bytes)
{
    return (MDB_val){.mv_size = bytes.size, .mv_data = (void *)(uintptr_t)bytes.data};
}

static inline struct span database_span(MDB_val val)
{
    return span_of(val.mv_data, val.mv_size);
}

/* Opens `env`, which has its map size and tables set, on <directory>/data.mdb, with these flags of
 * LMDB's and MDB_NOMETASYNC (see database_commit). Makes the file where there is none; it gets its
 * name once it is durable, so a file that is there was whole once. WIRE_DAMAGED, WIRE_FULL,
 * WIRE_FAILED: `problem` says why, without a path. */
enum wire_error database_open(MDB_env *env, const char *directory, unsigned flags, char *problem,
                              size_t room);

/* Likewise, for a file that database_take_place has just put there. It flushes nothing. */
enum wire_error database_reopen(MDB_env *env, const char *directory, unsigned flags, char *problem,
                                size_t room);

/* Gives up the transaction, and then closes the environment. Either may be NULL. */
void database_close(MDB_env *env, MDB_txn *txn);

/* Whether the directory has a data.mdb that holds something, sound or not; also if that cannot be
 * told, since a new file would take its place. */
bool database_is_there(const char *directory);

/* Has a child process read all of <directory>/data.mdb, if there is one: `closely`, or if the file
 * is shorter than it says. Nobody may have the file open. WIRE_DAMAGED: the child died of it, or a
 * table does not hold as many records as it says, in order. WIRE_FAILED: the child could not be
 * started, or may not read the file. *miscounted: all tables are whole, and LMDB's list of free
 * pages is wrong, so nothing may be written to the file (actors/storage/lmdb/renew.h). */
enum wire_error database_check(const char *directory, bool closely, bool *miscounted, char *problem,
                               size_t room);

/* All tables of a file of ours. */
struct database_tables {
    size_t count;
    char names[DATABASE_TABLES_MAX][DATABASE_NAME_BYTES];
    MDB_dbi tables[DATABASE_TABLES_MAX];
};
/* The environment has room for so many. 0 or a code of LMDB. */
int database_open_tables(MDB_txn *txn, struct database_tables *all);

/* A new file takes the place of an old one in two steps. clear_making gives an empty directory to
 * make it in, as <making>/data.mdb, to be complete when its environment is closed; take_place makes
 * it durable and renames it over <directory>/data.mdb. 0 or an errno. */
int database_clear_making(const char *directory, char making[PATH_MAX]);
/* clear_making, and then opens a new file there that can grow to `map_bytes`. 0 or a code of LMDB;
 * the caller closes *env in either case, if it was set. */
int database_open_making(const char *directory, size_t map_bytes, MDB_env **env);
/* Whether such a file is there, and so has not replaced the old one. */
bool database_is_making(const char *directory);
/* Gives back the space that such a file has reserved and not used. It must be closed. */
void database_trim_making(const char *directory);
/* Removes what a process left there that died in between. */
void database_drop_making(const char *directory);
int database_take_place(const char *directory);

/* One value, read by a child process from a file that may end it. Returns its size; 0: it cannot be
 * had. */
size_t database_get_apart(const char *directory, const char *table, const char *key, uint8_t *bytes,
                          size_t room);

/* From now on a page of a mapped file that cannot be read ends this process with status
 * WIRE_EXIT_STORAGE and one line about the directory `path`, which must outlive that; and the next
 * process on it is in doubt (actors/storage/lmdb/lock.h). */
void database_watch(const char *path);

/* Begins a transaction that writes. Another process that died while it read the file, as `mdb_stat`
 * may, is forgotten: else no page that was freed since would be used again. 0 or a code of LMDB. */
int database_begin(MDB_env *env, MDB_txn **txn);

/* Makes what the transaction did durable, by two flushes. LMDB can flush its meta page by itself,
 * through a descriptor opened with O_DSYNC; but a write that fails there may have reached the disk,
 * and this process would not know. 0 or a code of LMDB. EIO: a flush failed after LMDB counted the
 * transaction as done; this cannot be tried again. A transaction that finds no room gives back the
 * space that it has taken. */
int database_commit(MDB_env *env, MDB_txn *txn);

/* Allocates disk space for so many bytes behind the last page, so that the file can grow by that
 * much on a full disk. It allocates less if the disk would else have under `left_bytes` free, and
 * nothing on a file system that cannot, or beyond the map. Returns false if the file system has
 * refused space that it calls free, as it does at a quota. */
bool database_reserve(MDB_env *env, uint64_t bytes, uint64_t left_bytes);
/* Gives the disk so many of the bytes that <directory>/data.mdb has allocated behind its end, if it
 * has that many. Nobody may have the file open. Returns true if it has. */
bool database_give_back(const char *directory, uint64_t bytes);
/* Gives those bytes of an open file back, all but `kept_bytes`. No transaction may write meanwhile. */
void database_unreserve(MDB_env *env, uint64_t kept_bytes);
/* Returns how many bytes are allocated behind the last page. */
uint64_t database_reserved(MDB_env *env);

/* LMDB takes the system's page size when it makes a file. */
size_t database_page_bytes(MDB_env *env);
/* Bytes that the file can grow to. */
size_t database_map_bytes(MDB_env *env);
/* Bytes up to the end of the last page that was ever in use. */
uint64_t database_extent(MDB_env *env);
/* Of them, those that none of these tables takes, which are all that the file has: free, or free
 * once no reader needs them. txn: any, of a thread that may use it. */
uint64_t database_unused(MDB_txn *txn, const MDB_dbi *tables, size_t count);
/* Those that a table takes ... */
uint64_t database_table_bytes(MDB_txn *txn, MDB_dbi table);
/* ... and without its large values, which have pages of their own. */
uint64_t database_tree(MDB_txn *txn, MDB_dbi table);

/* An error of LMDB's that says that what is in the file makes no sense. */
bool database_is_damage(int code);

#endif
