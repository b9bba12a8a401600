/* Which slots a log has (actors/storage/log/store.h): a note for each, in memory. So a slot that LMDB does not
 * find although there is a note of it is damaged, and never taken for one that was not voted on.
 *
 * Slots mostly lie close together, so notes are kept in blocks of neighbours; a lone slot far away
 * costs a block.
 *
 * Thread: one, the log's. */
#ifndef MADKV_ACTORS_SLOTS_H
#define MADKV_ACTORS_SLOTS_H

#include <stddef.h>
#include <stdint.h>

#include "wire/base/types.h"

struct slot_note {
    uint64_t checksum; /* of its record in the tables, as that says itself; 0: they have none */
    uint32_t bytes; /* that its newest record takes; never 0: so a note that is all zero is none */
    uint32_t
        waiting; /* number of that record among those that wait for the tables; 0: it is in them */
};

struct slot_block;

/* Zero-initialised is empty. */
struct slots {
    struct slot_block **blocks; /* in order */
    size_t block_count;         /* how many */
    size_t block_capacity;      /* room at blocks */
};

void slots_free(struct slots *self);

/* The note of a slot, or NULL; good until another one is added or dropped. */
struct slot_note *slots_find(const struct slots *self, wire_slot slot);
/* Likewise; an empty one is added if there is none, and is to be filled at once. */
struct slot_note *slots_add(struct slots *self, wire_slot slot);
void slots_drop(struct slots *self, wire_slot slot);

/* The next slot above `after` that has a note; 0: there is none. */
wire_slot slots_next(const struct slots *self, wire_slot after);
/* The highest one; 0: there is none. */
wire_slot slots_highest(const struct slots *self);

#endif
