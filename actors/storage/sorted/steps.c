/* The work between checkpoints: which step comes next, and how many a checkpoint waits for.
 *
 * Each checkpoint adds a debt of bytes to be merged. Steps pay it in the background, and the next
 * checkpoint pays the rest before it begins. So merges keep pace with any writer, since slow
 * checkpoints slow the writers (smr/applier/applier_room.c). */
#include "actors/storage/sorted/sorted_private.h"

enum {
    RUNS_WAITED = 48, /* from so many runs on, a checkpoint waits for merges however long */
    PACE = 8,         /* the oldest merge reads so many times the bytes of the checkpoints */
};

void sorted_take_waste(struct sorted *self, struct sorted_waste *waste)
{
    self->waste.seeks += waste->seeks;
    if (waste->to.size > 0) {
        self->waste.from = waste->from;
        self->waste.to = waste->to;
    }
    waste->seeks = waste->to.size = 0;
}

/* --- beginning merges ------------------------------------------------------------------------- */

static bool is_at_range(const struct sorted_merges *merges)
{
    return merges->count > 0 && merges->stack[merges->count - 1].to.size > 0;
}

static bool is_at_all(const struct sorted_merges *merges)
{
    return merges->count > 0 && merges->stack->runs.oldest == 0 && merges->stack->to.size == 0;
}

/* It changes runs that the waiting merges read, so those first commit what they have. */
static void begin_range(struct sorted *self)
{
    const struct sorted_choice all = {.newest = self->list->facts.sequence};
    if (self->waste.to.size == 0 || is_at_range(&self->merges[SORTED_PAIRS]))
        return;
    if (sorted_merge_commit_all(self, SORTED_PAIRS) == WIRE_OK) {
        struct sorted_merge *merge = sorted_merge_push(self, SORTED_PAIRS, all);
        merge->next = self->waste.from;
        merge->to = self->waste.to;
    }
    self->waste.to.size = 0;
}

/* Runs that came during a long merge are merged first, so they stay few. */
static void begin_planned(struct sorted *self, enum sorted_table_name table)
{
    const struct sorted_merges *merges = &self->merges[table];
    struct sorted_choice choice;
    const struct sorted_table *runs = &self->list->tables[table];
    if (runs->count == 0 || is_at_range(merges))
        return;
    const struct sorted_demand demand = {
        .live_bytes = sorted_live_of(self, table),
        .room = sorted_room(self, SORTED_OPTIONAL),
        .seeks = table == SORTED_PAIRS ? self->waste.seeks : 0,
        .first_free = merges->count == 0 ? 0 : merges->stack[merges->count - 1].runs.newest + 1,
        .is_merged = merges->merged_at == self->checkpoints,
        .is_viewed = sorted_is_viewed(self)};
    if (!is_at_all(merges) && sorted_plan_all(runs, &demand, &self->sizes)) {
        sorted_merge_cancel(self, table);
        sorted_merge_push(self, table, (struct sorted_choice){0, self->list->facts.sequence});
    } else if (merges->count + 1 < SORTED_MERGES_MAX &&
               sorted_plan_newest(runs, &demand, &self->sizes, &choice)) {
        sorted_merge_push(self, table, choice);
    }
}

/* --- steps ------------------------------------------------------------------------------------ */

static bool has_many_runs(const struct sorted *self)
{
    return self->list->tables[SORTED_PAIRS].count >= RUNS_WAITED ||
           self->list->tables[SORTED_EXPIRIES].count >= RUNS_WAITED;
}

/* A merge frees nothing while a view keeps the files. On a short disk it would cost the view its place, and a
 * backup must end there. */
static bool must_rest(const struct sorted *self)
{
    return sorted_is_viewed(self) && !has_many_runs(self) &&
           sorted_room(self, SORTED_OPTIONAL) < self->sizes.file_bytes_max;
}

/* The expiry index comes first: it is small, and would else wait for the end of a long merge. */
static enum wire_error merge_some(struct sorted *self)
{
    static const enum sorted_table_name order[] = {SORTED_EXPIRIES, SORTED_STAGED, SORTED_PAIRS};
    enum wire_error error = WIRE_NOT_FOUND;
    const bool rests = must_rest(self);
    if (!rests)
        begin_range(self);
    for (size_t i = 0; i < SORTED_TABLES && error != WIRE_OK && !rests; i++) {
        const struct sorted_merges *merges = &self->merges[order[i]];
        if (order[i] == SORTED_EXPIRIES && sorted_has_lost_expiries(self))
            continue;
        begin_planned(self, order[i]);
        if (merges->count > 0)
            error = sorted_merge_step(self, order[i]);
    }
    if (self->list->tables[SORTED_PAIRS].count <= 1 || is_at_all(&self->merges[SORTED_PAIRS]))
        self->waste.seeks = 0;
    if (error == WIRE_NOT_FOUND)
        self->debt_bytes = 0;
    sorted_collect(self);
    return error;
}

/* Building the index adds runs, so it waits for the merges of that table. */
enum wire_error sorted_step(struct sorted *self)
{
    const enum wire_error merged = merge_some(self);
    if (self->merges[SORTED_EXPIRIES].count > 0 && !sorted_has_lost_expiries(self))
        return merged;
    const enum wire_error indexed = sorted_index_step(self);
    if (indexed != WIRE_NOT_FOUND)
        sorted_collect(self);
    return merged == WIRE_OK || indexed == WIRE_NOT_FOUND ? merged : indexed;
}

/* --- debt ------------------------------------------------------------------------------------- */

void sorted_add_debt(struct sorted *self)
{
    const struct sorted_table *table = &self->list->tables[SORTED_PAIRS];
    const bool has_run =
        table->count > 0 && table->runs[table->count - 1].slices->age == self->list->facts.sequence;
    const uint64_t bytes = has_run ? table->runs[table->count - 1].bytes : 0;
    self->debt_bytes = PACE * bytes;
}

/* Without room a checkpoint can only wait for the merges. On a short disk they commit, since only that
 * frees the space of what they have read. */
void sorted_pay_debt(struct sorted *self)
{
    while ((self->debt_bytes > 0 || has_many_runs(self) ||
            sorted_room(self, SORTED_CHECKPOINT) < self->sizes.step_bytes) &&
           merge_some(self) == WIRE_OK)
        continue;
    if (sorted_is_short(self))
        for (enum sorted_table_name table = 0; table < SORTED_TABLES; table++)
            sorted_merge_commit_all(self, table);
    sorted_collect(self);
}
