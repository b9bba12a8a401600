/* Which slots the log has, and the records that wait for the tables. */
#include <assert.h>
#include <string.h>

#include "actors/storage/log/store_private.h"

/* Returns a record's size in the tables: small records share a page, large ones take whole
 * pages. */
uint32_t store_cost_of(const struct store *self, size_t record_bytes)
{
    size_t bytes = record_bytes + 32;
    size_t page = self->tables.page_bytes;
    return (uint32_t)(bytes <= page / 2 ? bytes : (bytes + page - 1) / page * page);
}

/* Returns the number by which notes refer to the i-th queued record. It is never 0, and wraps at
 * 2^32. */
static uint32_t number_of(const struct store *self, size_t i)
{
    return (uint32_t)((self->queue_first + i) % UINT32_MAX) + 1;
}

/* The newest record of a slot, if it waits for the tables; else NULL. */
const struct store_entry *store_find_held(const struct store *self, const struct slot_note *note)
{
    if (note->waiting == 0)
        return NULL;
    size_t at = (size_t)((note->waiting - (uint64_t)number_of(self, 0) + UINT32_MAX) % UINT32_MAX);
    assert(at < self->queue_count);
    return &self->queue[at];
}

void store_note_slot(struct store *self, wire_slot slot, struct span record)
{
    struct slot_note *note = slots_add(&self->slots, slot);
    *note = (struct slot_note){.checksum = tables_checksum(record.data),
                               .bytes = store_cost_of(self, record.size)};
    self->tables_highest = slot;
    self->mark.slots++;
    self->mark.sum += note->checksum;
    if (slot > self->cut)
        self->log_bytes += note->bytes;
}

/* Of several records of a slot the last one counts. */
void store_note_queued(struct store *self, size_t i)
{
    struct store_entry *queued = &self->queue[i];
    if (queued->entry.slot <= self->cut)
        return;
    struct slot_note *note = slots_add(&self->slots, queued->entry.slot);
    queued->before = *note;
    note->bytes = store_cost_of(self, WIRE_SLOT_RECORD_PREFIX + queued->entry.batch->size);
    note->waiting = number_of(self, i);
    self->log_bytes += (uint64_t)note->bytes - queued->before.bytes;
}

struct slot_note *store_note_of(const struct store *self, size_t i)
{
    struct slot_note *note = slots_find(&self->slots, self->queue[i].entry.slot);
    return note != NULL && note->waiting == number_of(self, i) ? note : NULL;
}

/* Undoes store_note_queued for the records from index `from` on. */
void store_forget_queued(struct store *self, size_t from)
{
    for (size_t i = self->queue_count; i > from; i--) {
        const struct store_entry *queued = &self->queue[i - 1];
        struct slot_note *note = store_note_of(self, i - 1);
        if (note == NULL)
            continue;
        self->log_bytes -= (uint64_t)note->bytes - queued->before.bytes;
        if (queued->before.bytes == 0)
            slots_drop(&self->slots, queued->entry.slot);
        else
            *note = queued->before;
    }
}

/* A cut slot that is in the tables keeps its note until a transaction deletes it. */
void store_note_cut(struct store *self, wire_slot cut)
{
    wire_slot slot = self->cut;
    while ((slot = slots_next(&self->slots, slot)) != 0 && slot <= cut) {
        const struct slot_note *note = slots_find(&self->slots, slot);
        self->log_bytes -= note->bytes;
        if (note->checksum == 0)
            slots_drop(&self->slots, slot);
    }
    if (cut > self->cut)
        self->cut = cut;
}

wire_slot store_highest(const struct store *self)
{
    wire_slot highest = slots_highest(&self->slots);
    return highest > self->cut ? highest : 0;
}

/* Drops the first `count` queued records, which are in the tables or no longer needed. */
void store_drop_first(struct store *self, size_t count)
{
    if (count == 0)
        return;
    for (size_t i = 0; i < count; i++) {
        struct store_entry *queued = &self->queue[i];
        struct slot_note *note = store_note_of(self, i);
        if (note != NULL)
            note->waiting = 0;
        *(i < self->held_count ? &self->held_bytes : &self->queued_bytes) -=
            queued->entry.batch->size;
        buf_unref(&queued->entry.batch);
    }
    self->queue_count -= count;
    self->held_count -= count < self->held_count ? count : self->held_count;
    self->queue_first += count;
    memmove(self->queue, self->queue + count, self->queue_count * sizeof *self->queue);
}
