#include "actors/storage/log/slots.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "wire/base/buf.h"

enum { BLOCK_SLOTS = 256 };

struct slot_block {
    uint64_t number;                     /* slot / BLOCK_SLOTS of all in it */
    size_t count;                        /* notes that are not empty */
    struct slot_note notes[BLOCK_SLOTS]; /* by slot % BLOCK_SLOTS */
};

void slots_free(struct slots *self)
{
    for (size_t i = 0; i < self->block_count; i++)
        free(self->blocks[i]);
    free(self->blocks);
    *self = (struct slots){0};
}

/* The first block whose number is not lower. The last one is asked for most. */
static size_t find_block(const struct slots *self, uint64_t number)
{
    size_t low = 0, high = self->block_count;
    if (high > 0 && self->blocks[high - 1]->number <= number)
        return self->blocks[high - 1]->number == number ? high - 1 : high;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (self->blocks[middle]->number < number)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool is_empty(const struct slot_note *note)
{
    return note->bytes == 0;
}

struct slot_note *slots_find(const struct slots *self, wire_slot slot)
{
    size_t at = find_block(self, slot / BLOCK_SLOTS);
    if (at == self->block_count || self->blocks[at]->number != slot / BLOCK_SLOTS)
        return NULL;
    struct slot_note *note = &self->blocks[at]->notes[slot % BLOCK_SLOTS];
    return is_empty(note) ? NULL : note;
}

static void insert_block(struct slots *self, size_t at, uint64_t number)
{
    if (self->block_count == self->block_capacity) {
        self->block_capacity = self->block_capacity == 0 ? 16 : 2 * self->block_capacity;
        self->blocks =
            wire_realloc(self->blocks, self->block_capacity * sizeof(struct slot_block *));
    }
    memmove(self->blocks + at + 1, self->blocks + at,
            (self->block_count - at) * sizeof(struct slot_block *));
    self->blocks[at] = wire_calloc(1, sizeof(struct slot_block));
    self->blocks[at]->number = number;
    self->block_count++;
}

struct slot_note *slots_add(struct slots *self, wire_slot slot)
{
    size_t at = find_block(self, slot / BLOCK_SLOTS);
    if (at == self->block_count || self->blocks[at]->number != slot / BLOCK_SLOTS)
        insert_block(self, at, slot / BLOCK_SLOTS);
    struct slot_note *note = &self->blocks[at]->notes[slot % BLOCK_SLOTS];
    self->blocks[at]->count += is_empty(note);
    return note;
}

void slots_drop(struct slots *self, wire_slot slot)
{
    struct slot_note *note = slots_find(self, slot);
    size_t at = find_block(self, slot / BLOCK_SLOTS);
    assert(note != NULL);
    *note = (struct slot_note){0};
    if (--self->blocks[at]->count > 0)
        return;
    free(self->blocks[at]);
    self->block_count--;
    memmove(self->blocks + at, self->blocks + at + 1,
            (self->block_count - at) * sizeof(struct slot_block *));
}

wire_slot slots_next(const struct slots *self, wire_slot after)
{
    size_t first = (after + 1) % BLOCK_SLOTS;
    for (size_t at = find_block(self, (after + 1) / BLOCK_SLOTS); at < self->block_count; at++) {
        const struct slot_block *block = self->blocks[at];
        if (block->number != (after + 1) / BLOCK_SLOTS)
            first = 0;
        for (size_t i = first; i < BLOCK_SLOTS; i++)
            if (!is_empty(&block->notes[i]))
                return block->number * BLOCK_SLOTS + i;
    }
    return 0;
}

wire_slot slots_highest(const struct slots *self)
{
    if (self->block_count == 0)
        return 0;
    const struct slot_block *block = self->blocks[self->block_count - 1];
    size_t i = BLOCK_SLOTS - 1;
    while (is_empty(&block->notes[i]))
        i--;
    return block->number * BLOCK_SLOTS + i;
}
