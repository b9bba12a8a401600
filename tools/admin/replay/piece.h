/* A file of records, which only grows:
 *
 *     per record   its size (4 bytes), a checksum (8 bytes), and its bytes
 *
 * A checksum also covers the file's owner and name, and the record's offset. An empty record, the
 * seal, ends a complete file, so a reader notices a file that was cut between two records.
 *
 * A function that returns an int returns an exit status, and has said why unless that is 0. */
#ifndef MADKV_TOOLS_ADMIN_PIECE_H
#define MADKV_TOOLS_ADMIN_PIECE_H

#include <limits.h>
#include <stdio.h>

#include "wire/base/pack.h"

enum piece_state {
    PIECE_GOES_ON,
    PIECE_SEALED,
    PIECE_CUT, /* it ends without a seal, as it does while it is written */
    PIECE_DAMAGED,
    PIECE_UNREADABLE, /* `error` says why */
};

enum piece_fate {
    PIECE_INTACT,
    PIECE_UNLINKED, /* its name has gone, or leads to another file */
    PIECE_RESIZED,  /* it has another size than its writer has given it */
};

/* Zero-initialised is closed. */
struct piece {
    char path[PATH_MAX];
    FILE *file;
    uint64_t seed;           /* of its checksums */
    uint64_t size;           /* of the records that were written, or read and found sound */
    size_t record_bytes_max; /* a longer one is damage; a reader may lower it */
    enum piece_state state;  /* of reading */
    int error;               /* an errno */
    uint8_t *room;           /* holds the last record that was read */
};

/* Makes an empty file, and its name durable. owner: the id of a cluster or backup. */
int piece_create(struct piece *self, const char *directory, const char *name, uint64_t owner);
/* The record has from 1 to WIRE_FRAME_BYTES_MAX bytes. */
int piece_append(struct piece *self, struct span record);
int piece_sync(struct piece *self);
/* Finds out what another program has done to the file. No write has failed. */
enum piece_fate piece_find_fate(const struct piece *self);
/* Completes the file durably, and closes it. */
int piece_seal(struct piece *self);

/* A failure shows in the state. */
void piece_open(struct piece *self, const char *directory, const char *name, uint64_t owner);
/* Makes the record at that offset the next one. */
void piece_seek(struct piece *self, uint64_t offset);
/* Returns false if no sound record follows, and then the state says why. *record is valid until the
 * next call. */
bool piece_next(struct piece *self, struct span *record);
/* Looks only at the file's end, and closes it. The state is then SEALED, CUT or UNREADABLE. Returns
 * the file's size. */
uint64_t piece_look_at_end(struct piece *self);
/* Says why reading has ended before a seal. */
void piece_blame(const struct piece *self);
/* After reading: drops all behind the sound records, and seals the file. */
int piece_mend(struct piece *self);

void piece_close(struct piece *self);

#endif
