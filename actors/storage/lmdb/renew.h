/* Rewrites a data.mdb at start-up, record by record, in two cases:
 *
 *   - A flush of it failed. The page cache may then show data that are not on the disk, and no
 *     later flush writes them.
 *   - LMDB's list of free pages is wrong, and all tables are whole. There is no way to tell which
 *     pages are listed wrongly. A page that the list lacks only wastes space. But a listed page
 *     that is in use may have been overwritten. So each record must fit its checksum, or the file
 *     is damaged.
 *
 * The copy replaces the file as the last step. A note in LOCK makes the next process repeat the
 * rewrite if this one dies, or finds no space for the copy.
 *
 * Thread: `main`, before others begin. */
#ifndef MADKV_ACTORS_RENEW_H
#define MADKV_ACTORS_RENEW_H

#include <stddef.h>

#include "actors/storage/lmdb/lock.h"
#include "wire/base/error.h"
#include "wire/base/span.h"

struct renewal {
    const char *directory; /* where data.mdb is, if it exists; it must not be open */
    bool in_doubt;         /* the file may be damaged */
    bool is_due;           /* it has to be written anew: LOCK has the note */
    enum lock_note note;   /* the note in LOCK that stands for this file */
    /* Whether a record fits its checksum, or has none. */
    bool (*is_sound)(const char *table, struct span key, struct span value);
    bool miscounted; /* result: the list of free pages was wrong */
};

/* Reads the file if it is in doubt, and writes it anew if it has to be. WIRE_OK: it can be used.
 * WIRE_DAMAGED, WIRE_FULL, WIRE_FAILED: `problem` says why, without a path. */
enum wire_error renew_file(struct renewal *self, char *problem, size_t room);

#endif
