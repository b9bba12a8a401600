/* The work between checkpoints: which step comes next, and how many a checkpoint waits for.
 *
 * Each checkpoint adds a debt of bytes to be merged. Steps pay it in the background, and the next
 * checkpoint pays the rest before it begins. So merges keep pace with any writer, since slow
 * checkpoints slow the writers (smr/applier/applier_room.c).
 *
 * Each byte of a checkpoint also adds one of credit. Merges that only spare scans some time, or
 * shorten the list, spend that credit, and do not begin without it. So no reader and no pattern of
 * deletes can make them write more than the clients do. */
#include "actors/storage/sorted/sorted_private.h"

enum {
    RUNS_WAITED = 48, /* from so many runs on, a checkpoint waits for merges however long */
    PACE = 8,         /* the oldest merge reads so many times the bytes of the checkpoints */
    SPLIT_SHARE = 4,  /* a merge of a range spends such a part of a file, beside its own bytes */
};

bool sorted_take_waste(struct sorted *self, struct sorted_waste *waste)
{
    const bool is_paid = sorted_plan_is_paid(&waste->seeks, &self->sizes);
    const bool has_range = waste->to.size > 0;
    if (is_paid) {
        self->waste.seeks = waste->seeks;
        waste->seeks.count = 0;
    }
    if (has_range) {
        self->waste.from = waste->from;
        self->waste.to = waste->to;
        self->waste.is_mostly_live = waste->is_mostly_live;
        waste->to.size = 0;
    }
    return has_range || (is_paid && self->credit_bytes > 0);
}

/* --- beginning merges ------------------------------------------------------------------------- */

static bool is_urgent(const struct sorted_merges *merges)
{
    return merges->count > 0 && merges->stack[merges->count - 1].is_urgent;
}

static bool is_at_all(const struct sorted_merges *merges)
{
    return merges->count > 0 && merges->stack->runs.oldest == 0 && merges->stack->to.size == 0;
}

/* Even a merge of one key splits a slice of each run, which a later merge has to join again.
 * It begins no new oldest run, since so small a one would make a merge of all the others due. */
static struct sorted_merge *begin_range(struct sorted *self, enum sorted_table_name table,
                                        const struct sorted_range *range)
{
    const struct sorted_choice runs = {range->oldest, self->list->facts.sequence};
    struct sorted_merge *merge = sorted_merge_push(self, table, runs);
    sorted_key_set(&merge->next, range->from);
    sorted_key_set(&merge->to, range->to);
    if (range->oldest == 0 && self->list->tables[table].count > 0)
        merge->age = self->list->tables[table].runs->slices->age;
    merge->spends_credit = true;
    if (self->credit_bytes > 0)
        self->credit_bytes -=
            (int64_t)sorted_plan_file_bytes(sorted_live_of(self, table), &self->sizes) /
            SPLIT_SHARE;
    return merge;
}

/* It changes runs that the waiting merges read, so those first commit what they have. A range that is
 * mostly dead, such as the head of a queue, costs little and needs no credit. */
static void begin_dead_range(struct sorted *self)
{
    struct sorted_waste *waste = &self->waste;
    if (waste->to.size == 0 || is_urgent(&self->merges[SORTED_PAIRS]) ||
        (waste->is_mostly_live && self->credit_bytes <= 0))
        return;
    const struct sorted_range range = {0, sorted_key_span(&waste->from),
                                       sorted_key_span(&waste->to)};
    if (sorted_merge_commit_all(self, SORTED_PAIRS) == WIRE_OK)
        begin_range(self, SORTED_PAIRS, &range)->is_urgent = true;
    waste->to.size = 0;
}

static void begin_tidying(struct sorted *self, enum sorted_table_name table,
                          const struct sorted_demand *demand)
{
    const struct sorted_table *runs = &self->list->tables[table];
    struct sorted_seeks *seeks = &self->waste.seeks;
    struct sorted_range range;
    if (self->credit_bytes <= 0 || !sorted_plan_may_tidy(demand, &self->sizes))
        return;
    if (sorted_plan_fragments(runs, demand, &self->sizes, &range)) {
        begin_range(self, table, &range);
    } else if (table == SORTED_PAIRS && seeks->count > 0) {
        if (sorted_plan_seeks(runs, seeks, &range))
            begin_range(self, table, &range);
        seeks->count = 0;
    }
}

/* Runs that came during a long merge are merged first, so they stay few. */
static void begin_planned(struct sorted *self, enum sorted_table_name table)
{
    const struct sorted_merges *merges = &self->merges[table];
    struct sorted_choice choice;
    const struct sorted_table *runs = &self->list->tables[table];
    if (runs->count == 0 || is_urgent(merges))
        return;
    const struct sorted_demand demand = {
        .live_bytes = sorted_live_of(self, table),
        .room = sorted_room(self, SORTED_OPTIONAL),
        .first_free = merges->count == 0 ? 0 : merges->stack[merges->count - 1].runs.newest + 1,
        .is_merged = merges->merged_at == self->checkpoints,
        .is_viewed = sorted_is_viewed(self)};
    if (!is_at_all(merges) && sorted_plan_all(runs, &demand, &self->sizes)) {
        sorted_merge_cancel(self, table);
        sorted_merge_push(self, table, (struct sorted_choice){0, self->list->facts.sequence});
    } else if (merges->count + 1 < SORTED_MERGES_MAX &&
               sorted_plan_newest(runs, &demand, &self->sizes, &choice)) {
        sorted_merge_push(self, table, choice);
    } else if (merges->count == 0) {
        begin_tidying(self, table, &demand);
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
        begin_dead_range(self);
    for (size_t i = 0; i < SORTED_TABLES && error != WIRE_OK && !rests; i++) {
        const struct sorted_merges *merges = &self->merges[order[i]];
        if (order[i] == SORTED_EXPIRIES && sorted_has_lost_expiries(self))
            continue;
        begin_planned(self, order[i]);
        if (merges->count > 0)
            error = sorted_merge_step(self, order[i]);
    }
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

/* --- debt and credit -------------------------------------------------------------------------- */

void sorted_add_debt(struct sorted *self)
{
    const struct sorted_table *table = &self->list->tables[SORTED_PAIRS];
    const bool has_run =
        table->count > 0 && table->runs[table->count - 1].slices->age == self->list->facts.sequence;
    const uint64_t bytes = has_run ? table->runs[table->count - 1].bytes : 0;
    self->debt_bytes = PACE * bytes;
    sorted_add_credit(self, bytes);
}

/* The credit never exceeds one merge of everything. */
void sorted_add_credit(struct sorted *self, uint64_t bytes)
{
    int64_t most = 0;
    for (size_t table = 0; table < SORTED_TABLES; table++)
        most += (int64_t)self->list->tables[table].bytes;
    self->credit_bytes += (int64_t)bytes;
    self->credit_bytes = self->credit_bytes < most ? self->credit_bytes : most;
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
