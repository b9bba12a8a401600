/* Merges some adjacent runs into the oldest of them, in the order of the keys (README.md).
 *
 * Each commit cuts a range of keys out of all these runs, and puts their newest records into the
 * oldest run. So no commit changes what a reader sees, and a crash loses only the work since the last
 * one. Nothing of a merge is stored: the next start plans another one, which finds less to do. */
#include <assert.h>

#include "actors/storage/sorted/sorted_private.h"

enum {
    ROOM_SHARE = 2, /* a merge's file takes at most one such part of the room */
    READ_FILES = 4, /* it commits after reading so many times its file's size, at the latest */
};

uint64_t sorted_live_of(const struct sorted *self, enum sorted_table_name table)
{
    const struct sorted_facts *facts = &self->list->facts;
    const struct sorted_contents *contents = table == SORTED_PAIRS ? &facts->state : &facts->staged;
    return table == SORTED_EXPIRIES ? sorted_plan_live_bytes(&self->list->tables[table])
                                    : sorted_live_bytes(contents->pairs, contents->bytes);
}

struct sorted_merge *sorted_merge_push(struct sorted *self, enum sorted_table_name table,
                                       struct sorted_choice runs)
{
    struct sorted_merges *merges = &self->merges[table];
    assert(merges->count < SORTED_MERGES_MAX);
    struct sorted_merge *merge = &merges->stack[merges->count++];
    *merge =
        (struct sorted_merge){.runs = runs, .age = runs.oldest, .checkpoints = self->checkpoints};
    return merge;
}

static void pop(struct sorted *self, enum sorted_table_name table)
{
    struct sorted_merges *merges = &self->merges[table];
    sorted_output_end(self, &merges->stack[--merges->count].output, NULL);
}

void sorted_merge_cancel(struct sorted *self, enum sorted_table_name table)
{
    while (self->merges[table].count > 0)
        pop(self, table);
}

void sorted_merge_forget(struct sorted *self, const struct sorted_area *area)
{
    struct sorted_merges *merges = &self->merges[area->table];
    for (struct sorted_merge *merge = merges->stack; merge < merges->stack + merges->count;
         merge++) {
        if (merge->first.size == 0 || span_compare(sorted_key_span(&merge->first), area->to) > 0 ||
            span_compare(sorted_key_span(&merge->next), area->from) < 0)
            continue;
        sorted_output_end(self, &merge->output, NULL);
        merge->next = merge->first;
        merge->has_passed = false;
        merge->first.size = merge->read_bytes = 0;
    }
}

static enum wire_error report_damage(struct sorted *self, enum sorted_table_name table)
{
    if (table == SORTED_EXPIRIES)
        sorted_lose_expiries(self);
    else
        self->disk.ops->damaged(self->disk.self, table);
    return WIRE_DAMAGED;
}

/* --- commits ---------------------------------------------------------------------------------- */

/* moved: the slice that follows the records read, and goes into the oldest run as it is; or NULL. */
static enum wire_error commit(struct sorted *self, enum sorted_table_name table,
                              struct sorted_merge *merge, const struct sorted_slice *moved)
{
    struct sorted_area area = {table, merge->runs.oldest, merge->runs.newest,
                               sorted_key_span(&merge->first), sorted_key_span(&merge->next)};
    if (area.from.size == 0 && (moved == NULL || moved->age == merge->age))
        return WIRE_OK;
    if (area.from.size == 0)
        area.from = moved->first_key;
    struct sorted_draft draft = sorted_draft_of(self->list);
    enum wire_error error = sorted_draft_cut(&draft, &area)
                                ? sorted_output_end(self, &merge->output, &draft)
                                : report_damage(self, table);
    merge->first.size = merge->read_bytes = 0;
    if (error != WIRE_OK) {
        wire_writer_free(&draft.slices);
        return error;
    }
    if (moved != NULL) {
        struct sorted_slice slice = *moved;
        slice.age = merge->age;
        sorted_draft_add(&draft, &slice);
    }
    return sorted_publish(self, &draft, span_of(NULL, 0));
}

enum wire_error sorted_merge_commit_all(struct sorted *self, enum sorted_table_name table)
{
    struct sorted_merges *merges = &self->merges[table];
    enum wire_error error = WIRE_OK;
    for (size_t i = 0; i < merges->count && error == WIRE_OK; i++)
        error = commit(self, table, &merges->stack[i], NULL);
    if (error != WIRE_OK)
        sorted_merge_cancel(self, table);
    return error;
}

/* --- steps ------------------------------------------------------------------------------------ */

/* One step. */
struct step {
    enum sorted_table_name table;
    struct sorted_merge *merge;
    uint64_t file_bytes; /* of the table's files */
    bool is_short;       /* it is to free space, and the disk has no room for one of those */
    uint64_t bytes;      /* that it has read */
    struct sorted_cursor cursor;
};

static void open_cursor(const struct sorted *self, struct step *step)
{
    const struct sorted_table *table = &self->list->tables[step->table];
    const struct sorted_merge *merge = step->merge;
    const struct sorted_walk walk = {.from = sorted_key_span(&merge->next),
                                     .after = merge->has_passed,
                                     .read_ahead = self->disk.ops->read_ahead,
                                     .context = self->disk.self};
    size_t first = 0;
    size_t end = table->count;
    while (first < end && table->runs[first].slices->age < merge->runs.oldest)
        first++;
    while (end > first && table->runs[end - 1].slices->age > merge->runs.newest)
        end--;
    sorted_cursor_open(&step->cursor, table->runs + first, end - first, &walk);
}

static bool is_within(const struct sorted_merge *merge, struct span key)
{
    return merge->to.size == 0 || span_compare(key, sorted_key_span(&merge->to)) <= 0;
}

static bool has_more(const struct step *step)
{
    const struct sorted_record *record = sorted_cursor_record(&step->cursor);
    return record != NULL && is_within(step->merge, record->key);
}

/* Returns the slice at the cursor if the merge need not copy it, or NULL. On a short disk it hurries to the
 * dead records, and leaves small files as they are. */
static const struct sorted_slice *movable(const struct step *step)
{
    const struct sorted_slice *slice = sorted_cursor_lone_slice(&step->cursor);
    return slice != NULL && sorted_plan_is_good(slice, step->is_short ? 0 : step->file_bytes) &&
                   is_within(step->merge, slice->last_key) &&
                   (step->merge->runs.oldest > 0 || slice->file->footer.tombstones == 0)
               ? slice
               : NULL;
}

static void begin_output(const struct sorted *self, const struct step *step, struct span key)
{
    const struct sorted_facts *facts = &self->list->facts;
    const uint64_t share = sorted_room(self, SORTED_MERGE) / ROOM_SHARE;
    const uint64_t origins[SORTED_TABLES] = {[SORTED_PAIRS] = facts->state.origin,
                                             [SORTED_STAGED] = facts->staged.origin};
    struct sorted_merge *merge = step->merge;
    sorted_key_set(&merge->first, key);
    merge->output =
        (struct sorted_output){.table = step->table,
                               .need = SORTED_MERGE,
                               .age = merge->age,
                               .newest = merge->runs.newest,
                               .origin = origins[step->table],
                               .file_bytes = share < step->file_bytes ? share : step->file_bytes};
}

/* Copies the cursor's record, and passes it. Returns its key. */
static struct span copy(struct sorted *self, struct step *step)
{
    struct sorted_merge *merge = step->merge;
    const struct sorted_record record = *sorted_cursor_record(&step->cursor);
    const uint64_t replaced_bytes = step->cursor.replaced_bytes;
    if (!sorted_cursor_check_value(&step->cursor))
        return record.key;
    if (merge->first.size == 0)
        begin_output(self, step, record.key);
    if (record.value.size > 0 || merge->runs.oldest > 0) {
        sorted_output_add(self, &merge->output, record.key, record.value, record.hash);
        self->merged_bytes += record.end - record.offset;
        self->credit_bytes -= merge->spends_credit ? record.end - record.offset : 0;
    }
    sorted_cursor_next(&step->cursor);
    const uint64_t bytes =
        record.end - record.offset + step->cursor.replaced_bytes - replaced_bytes;
    merge->read_bytes += bytes;
    step->bytes += bytes;
    return record.key;
}

static bool is_commit_due(const struct sorted_merge *merge)
{
    const struct sorted_output *output = &merge->output;
    return output->files.size > 0 || output->error != WIRE_OK ||
           merge->read_bytes > READ_FILES * output->file_bytes;
}

static enum wire_error go_on(struct sorted *self, struct step *step)
{
    struct sorted_merge *merge = step->merge;
    const struct sorted_slice *moved = NULL;
    struct span passed = {0};
    while (has_more(step) && step->bytes < self->sizes.step_bytes && !is_commit_due(merge) &&
           (moved = movable(step)) == NULL)
        passed = copy(self, step);
    if (step->cursor.is_damaged)
        return report_damage(self, step->table);
    if (moved != NULL)
        passed = moved->last_key;
    if (passed.size > 0) {
        sorted_key_set(&merge->next, passed);
        merge->has_passed = true;
    }
    return moved != NULL || !has_more(step) || is_commit_due(merge)
               ? commit(self, step->table, merge, moved)
               : WIRE_OK;
}

enum wire_error sorted_merge_step(struct sorted *self, enum sorted_table_name table)
{
    struct sorted_merges *merges = &self->merges[table];
    struct step step = {.table = table,
                        .merge = &merges->stack[merges->count - 1],
                        .file_bytes =
                            sorted_plan_file_bytes(sorted_live_of(self, table), &self->sizes)};
    step.is_short = step.merge->runs.oldest == 0 && table == SORTED_PAIRS &&
                    sorted_room(self, SORTED_OPTIONAL) < step.file_bytes;
    open_cursor(self, &step);
    const enum wire_error error = go_on(self, &step);
    const bool has_ended = error == WIRE_OK && !has_more(&step);
    const uint64_t bytes =
        step.bytes > self->sizes.small_bytes ? step.bytes : self->sizes.small_bytes;
    const uint64_t paid =
        merges->count == 1 ? bytes : bytes / 2; /* so the waiting ones get a turn */
    self->debt_bytes -= paid < self->debt_bytes ? paid : self->debt_bytes;
    if (has_ended && step.merge->runs.oldest == 0 && step.merge->to.size == 0)
        merges->merged_at = step.merge->checkpoints;
    if (has_ended || error != WIRE_OK)
        pop(self, table);
    return error;
}
