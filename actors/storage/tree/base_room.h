/* Whether the disk has room for a transaction of the base (actors/storage/base.h). Asked before LMDB
 * writes: a checkpoint that fills the disk takes the room of the logs on it.
 *
 * How many pages a transaction will take LMDB tells only afterwards, so this is an estimate, and a
 * large one. A write that finds no room all the same fails, and changes nothing.
 *
 * Thread: that of the transaction; base_room_free and the functions that take a base_room_file: any. */
#ifndef MADKV_ACTORS_BASE_ROOM_H
#define MADKV_ACTORS_BASE_ROOM_H

#include <lmdb.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "wire/base/span.h"

/* Of the pages that one step of a merge changes. A flush of the log may wait for all of them. */
#define BASE_STEP_BYTES ((uint64_t)2 << 20)

struct base_room {
    const char *path; /* of its directory */
    const _Atomic uint64_t *log_spare; /* what the log can use without the disk; NULL: unknown */
    _Atomic uint64_t bytes_max; /* the file may take no more of the disk than this, by its map or a quota */
    size_t page_bytes; /* LMDB's */
    bool ascending;   /* keys come in order, as those of a snapshot do */
    bool is_retry;    /* the last checkpoint has found no room */
    uint64_t changes; /* since the transaction was begun */
    uint64_t touched; /* bytes of the leaves that they rewrite */
    uint64_t added;   /* bytes of new pages they may need */
    size_t id;        /* of the transaction; 0: none yet */
    uint64_t tree;    /* bytes of the table that it changes, without large values */
    uint64_t unused;  /* bytes in the file that no table took when it began ... */
    uint64_t usable;  /* ... and of them, those that it can use */
};

/* Bytes on the file system that the file may take. */
uint64_t base_room_free(const struct base_room *self);

/* Transaction number `id` begins, in a file with so many unused bytes (database_unused), and will
 * change a table with such a tree (database_tree). viewed: an older state is being read, and the
 * pages freed since cannot be used. */
void base_room_begin(struct base_room *self, bool ascending, size_t id, uint64_t tree,
                     uint64_t unused, bool viewed);
/* One change more; a value of no bytes removes the key. leaf_bytes: that it rewrites. */
void base_room_note_change(struct base_room *self, struct span key, struct span value, size_t leaf_bytes);
/* So many more leaves are rewritten. */
void base_room_note_pages(struct base_room *self, uint64_t pages);

/* Returns the bytes that this transaction may take, of the disk and of the file. */
uint64_t base_room_left(const struct base_room *self, MDB_env *env);
/* For all changes so far and an image of that size. A retry needs only the least that it may take, and LMDB decides:
 * deletes of neighbouring keys take far fewer pages than the estimate. */
bool base_room_suffices(const struct base_room *self, MDB_env *env, size_t image_bytes);
/* For a transaction that changes nothing. */
bool base_room_has_any(const struct base_room *self, MDB_env *env);

/* The file's sizes, in bytes. */
struct base_room_file {
    uint64_t page;   /* LMDB's */
    uint64_t tree;   /* of the pairs' table and the runs, without large values */
    uint64_t runs;   /* of the runs alone */
    uint64_t unused; /* that no table takes */
};

/* Returns the bytes of all pages that a checkpoint of so many bytes of changes may write. */
uint64_t base_room_pages(uint64_t bytes, const struct base_room_file *file);
/* What the next checkpoint may need of the disk, at the most, for changes of so many bytes
 * (smr/machine.h, unsaved_bytes). Where some unused bytes cannot be used yet it finds no room, and does when it is
 * tried again. *spare: what is left of the unused bytes. */
uint64_t base_room_need(uint64_t bytes, const struct base_room_file *file, uint64_t *spare);
/* What it needs unless all its changes rewrite pages that are mostly empty. */
uint64_t base_room_to_reserve(uint64_t bytes, const struct base_room_file *file);

#endif
