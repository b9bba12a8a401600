/* Whether the disk has room for a transaction of the base (actors/storage/base.h). Asked before LMDB
 * writes: a checkpoint that fills the disk takes the room of the logs on it.
 *
 * How many pages a transaction will take LMDB tells only afterwards, so this is an estimate, and a
 * large one. A write that finds no room all the same fails, and changes nothing.
 *
 * Thread: that of the transaction; base_room_free and base_room_need: any. */
#ifndef MADKV_ACTORS_BASE_ROOM_H
#define MADKV_ACTORS_BASE_ROOM_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "wire/base/span.h"

struct base_room {
    const char *path; /* of its directory */
    const _Atomic uint64_t *log_spare; /* what the log can use without the disk; NULL: unknown */
    bool ascending;   /* keys come in order, as those of a snapshot do */
    uint64_t changes; /* since the transaction was begun */
    uint64_t added;   /* bytes of new pages they may need */
    size_t id;        /* of the transaction; 0: none yet */
    uint64_t tree;    /* bytes of the table that it changes, without large values */
    uint64_t unused;  /* bytes in the file that no table took when it began ... */
    uint64_t usable;  /* ... and of them, those that it can use */
};

/* Bytes on the file system; UINT64_MAX: it does not say. */
uint64_t base_room_free(const struct base_room *self);

/* Transaction number `id` begins, in a file with so many unused bytes (database_unused), and will
 * change a table with such a tree (database_tree). viewed: an older state is being read, and the
 * pages freed since cannot be used. */
void base_room_begin(struct base_room *self, bool ascending, size_t id, uint64_t tree,
                     uint64_t unused, bool viewed);
/* One change more; a value of no bytes removes the key. */
void base_room_note_change(struct base_room *self, struct span key, struct span value);

/* For all changes so far and an image of that size. */
bool base_room_suffices(const struct base_room *self, size_t image_bytes);
/* For a transaction that changes nothing. */
bool base_room_has_any(const struct base_room *self);
/* What the next checkpoint may need of the disk, at the most, for changes of so many bytes
 * (smr/machine.h, unsaved_bytes) in a table with such a tree and so many runs, and a file with so many unused bytes.
 * Where some of those cannot be used yet it finds no room, and does when it is tried again. *spare: what is left of the
 * unused bytes. */
uint64_t base_room_need(uint64_t bytes, uint64_t tree, unsigned runs, uint64_t unused, uint64_t *spare);

#endif
