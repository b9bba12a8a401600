/* A data.mdb that cannot be used as it is: at a start it is written anew, record by record, if
 *
 *   - a flush of it failed: what the page cache shows need not be on the disk, and never gets there
 *     by another flush;
 *   - LMDB's list of its free pages is wrong, and all tables are whole. Nobody can tell which pages
 *     are listed wrongly. One that is missing in the list is lost room. One that is listed and in
 *     use may hold a record, which a later write destroys, or has destroyed: so each record has to
 *     fit its checksum, else the file is damaged.
 *
 * The copy takes the place of the file as the last step. A note in LOCK has the next process write
 * the file anew if this one dies before, or finds no room for the copy.
 *
 * Thread: `main`, before others begin. */
#ifndef MADKV_ACTORS_RENEW_H
#define MADKV_ACTORS_RENEW_H

#include <stdbool.h>
#include <stddef.h>

#include "actors/lock.h"
#include "wire/error.h"
#include "wire/span.h"

struct renewal {
    const char *directory; /* where data.mdb is, if there is one; nobody has it open */
    bool in_doubt;         /* the file may be damaged */
    bool is_due;           /* it has to be written anew: LOCK has the note */
    enum lock_note note;   /* that says so of this file */
    /* Whether a record fits its checksum, or has none. */
    bool (*is_sound)(const char *table, struct span key, struct span value);
    bool miscounted; /* result: the list of free pages was wrong */
};

/* Reads the file if it is in doubt, and writes it anew if it has to be. WIRE_OK: it can be used.
 * WIRE_DAMAGED, WIRE_FULL, WIRE_FAILED: `problem` says why, without a path. */
enum wire_error renew_file(struct renewal *self, char *problem, size_t room);

#endif
