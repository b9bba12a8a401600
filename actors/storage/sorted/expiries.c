/* Keeps the expiry index equal to the pairs. It is a table whose keys are an expiry and a pair's key
 * (sorted_expiry_key), and whose values are one byte.
 *
 * A checkpoint adds a run with its changes. After a snapshot or damage, steps add the entries of all
 * pairs, one range of keys at a time. An entry that comes both ways only replaces itself. The applier can do
 * without the index, so a checkpoint drops it if the disk has no room for it. */
#include <stdlib.h>

#include "actors/storage/sorted/sorted_private.h"

enum {
    PAIR_BYTES = 256, /* a step counts so much for each pair, beside its record */
    ROOM_STEPS = 4,   /* the index is built while the disk has room for so many steps */
};

void sorted_lose_expiries(struct sorted *self)
{
    if (!atomic_exchange(&self->is_index_lost, true))
        self->disk.ops->damaged(self->disk.self, SORTED_EXPIRIES);
}

bool sorted_has_lost_expiries(const struct sorted *self)
{
    return atomic_load(&self->is_index_lost);
}

static enum wire_error add_run(struct sorted *self, struct smr_expiry_change *changes, size_t count,
                               struct sorted_draft *draft)
{
    struct sorted_key key;
    struct sorted_output output = {.table = SORTED_EXPIRIES,
                                   .need = SORTED_OPTIONAL,
                                   .age = draft->facts.sequence,
                                   .file_bytes = self->sizes.file_bytes_max};
    if (count == 0)
        return WIRE_OK;
    if (self->list->tables[SORTED_EXPIRIES].count >= SORTED_RUNS_FULL)
        return WIRE_FULL;
    qsort(changes, count, sizeof *changes, smr_expiry_compare_changes);
    for (size_t i = 0; i < count; i++)
        sorted_output_add(self, &output, sorted_expiry_key(changes[i].entry, &key),
                          span_of("+", changes[i].holds), 0);
    return sorted_output_end(self, &output, draft);
}

static void drop(struct sorted *self, struct sorted_draft *draft)
{
    sorted_merge_cancel(self, SORTED_EXPIRIES);
    sorted_draft_drop(draft, SORTED_EXPIRIES);
}

void sorted_index_changes(struct sorted *self, const struct smr_expiry_changes *changes,
                          struct sorted_draft *draft)
{
    if (changes != NULL && changes->had_none) {
        drop(self, draft);
        draft->facts.is_indexed = true;
    }
    if (changes == NULL || add_run(self, changes->entries, changes->count, draft) != WIRE_OK)
        drop(self, draft);
}

/* --- between checkpoints ---------------------------------------------------------------------- */

/* Collects the entries of the next pairs, and notes in the facts how far they go. */
static bool collect(const struct sorted *self, struct sorted_facts *facts,
                    struct wire_writer *changes)
{
    const struct sorted_table *pairs = &self->list->tables[SORTED_PAIRS];
    const struct sorted_walk walk = {.from = facts->indexed_to,
                                     .after = true,
                                     .read_ahead = self->disk.ops->read_ahead,
                                     .context = self->disk.self};
    const struct sorted_record *record;
    struct sorted_cursor cursor;
    sorted_cursor_open(&cursor, pairs->runs, pairs->count, &walk);
    for (uint64_t bytes = 0; (record = sorted_cursor_record(&cursor)) != NULL &&
                             bytes < ROOM_STEPS * self->sizes.step_bytes;
         sorted_cursor_next(&cursor)) {
        const struct smr_weight weight = smr_weight_of(record->value, record->hash);
        const struct smr_expiry_change change = {
            {weight.bytes == 0 ? 0 : self->time_of(smr_weight_head(&weight)), record->key}, true};
        if (change.entry.time_ms != 0)
            wire_write_raw(changes, span_of(&change, sizeof change));
        facts->indexed_to = record->key;
        bytes += PAIR_BYTES + record->end - record->offset;
    }
    facts->is_indexed = record == NULL;
    return !cursor.is_damaged;
}

static enum wire_error extend(struct sorted *self)
{
    struct sorted_draft draft = sorted_draft_of(self->list);
    struct wire_writer changes = {0};
    enum wire_error error = WIRE_DAMAGED;
    if (collect(self, &draft.facts, &changes))
        error = add_run(self, (void *)changes.data, changes.size / sizeof(struct smr_expiry_change),
                        &draft);
    else
        self->disk.ops->damaged(self->disk.self, SORTED_PAIRS);
    if (error == WIRE_OK)
        error = sorted_publish(self, &draft, span_of(NULL, 0));
    wire_writer_free(&draft.slices);
    wire_writer_free(&changes);
    self->merges[SORTED_EXPIRIES].merged_at = 0;
    return error;
}

enum wire_error sorted_index_step(struct sorted *self)
{
    if (sorted_has_lost_expiries(self)) {
        struct sorted_draft draft = sorted_draft_of(self->list);
        drop(self, &draft);
        const enum wire_error error = sorted_publish(self, &draft, span_of(NULL, 0));
        atomic_store(&self->is_index_lost, error != WIRE_OK);
        return error;
    }
    if (self->list->facts.is_indexed || self->time_of == NULL ||
        sorted_room(self, SORTED_OPTIONAL) < ROOM_STEPS * self->sizes.step_bytes)
        return WIRE_NOT_FOUND;
    return extend(self);
}
