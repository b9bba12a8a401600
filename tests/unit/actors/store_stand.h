/* A log on disk in a directory of its own, for tests of what its file goes through. */
#ifndef MADKV_TESTS_ACTORS_STORE_STAND_H
#define MADKV_TESTS_ACTORS_STORE_STAND_H

#include "actors/storage/log/store_private.h"

struct store_stand {
    char directory[64]; /* fresh, removed afterwards */
    char path[80];      /* the backer_path in it */
    size_t journal_bytes; /* of a new one; 0: as many as usual, 1: all goes into the tables at once */
    struct store *store; /* open */
    struct smr_log log;  /* its log */
};

void store_stand_begin(struct store_stand *self);
/* Closes the store, if it is open, and opens it: the next life. */
void store_stand_reopen(struct store_stand *self);
void store_stand_end(struct store_stand *self);

/* Queues a record whose command has a body of `size` bytes, all of them `fill`. */
void store_stand_put(struct store_stand *self, wire_slot slot, struct wire_ballot ballot, size_t size,
                     uint8_t fill);
void store_stand_commit(struct store_stand *self);

#endif
