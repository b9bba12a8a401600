/* The state's file on its disk: when it is too large, and how its compacted copy replaces it while
 * others read. The steps of a merge are timed here, too. */
#include "actors/storage/base_private.h"
#include "wire/base/figures.h"

#define MERGE_EVERY (5 * WIRE_MS)

enum {
    LIVE_FACTOR = 4,       /* pages may be half empty, and a checkpoint writes changed pages anew */
    SLACK_BYTES = 8 << 20, /* a file may be larger by so much, whatever it holds */
    STEP_BYTES = 4 << 20,  /* of a compaction; a checkpoint may have to wait for one step */
};

static uint64_t smaller(uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

void base_measure(struct base *self)
{
    MDB_txn *txn;
    int code = mdb_txn_begin(self->env, NULL, MDB_RDONLY, &txn);
    if (code != 0)
        base_die(self, "cannot read", code);
    self->current = base_current(self, txn);
    MDB_dbi pairs = self->tables[self->current];
    uint64_t staged = database_table_bytes(txn, self->tables[self->current == KV ? KV2 : KV]);
    self->has_staged =
        staged > 0 || base_find(self, txn, self->tables[META], span_text("mark")).data != NULL;
    atomic_store(&self->extent, database_extent(self->env));
    self->runs = base_runs(self, txn);
    atomic_store(&self->run_count, runs_count(&self->runs));
    MDB_stat runs = {0};
    uint64_t run_bytes = 0;
    if (self->tables[RUNS] != 0 && mdb_stat(txn, self->tables[RUNS], &runs) == 0)
        run_bytes = database_table_bytes(txn, self->tables[RUNS]);
    self->run_records = runs.ms_entries;
    atomic_store(&self->run_bytes, run_bytes);
    atomic_store(&self->tree, database_tree(txn, pairs) + run_bytes);
    atomic_store(&self->pairs, database_table_bytes(txn, pairs) + run_bytes);
    base_expiry_measure(self, txn);
    atomic_store(&self->beside, staged + atomic_load(&self->expiry.bytes) +
                                    database_table_bytes(txn, self->tables[META]));
    mdb_txn_abort(txn);
    base_note_allocated(self);
}

/* The limit leaves space for checkpoints like the last one: else a busy replica would compact its
 * file only to fill it again. A copy has full pages, so deletes that left the pages of the tree
 * half empty make it smaller, too; in the worst case a third of each page stays empty. */
struct smr_base_size base_size(void *base, uint64_t live_bytes)
{
    const struct base *self = base;
    uint64_t pairs = atomic_load(&self->pairs);
    uint64_t tree = smaller(atomic_load(&self->tree), pairs);
    uint64_t runs = smaller(atomic_load(&self->run_bytes), tree);
    uint64_t beside = atomic_load(&self->beside);
    uint64_t for_data = LIVE_FACTOR * (live_bytes + beside);
    return (struct smr_base_size){
        .file_bytes = atomic_load(&self->extent),
        .limit_bytes = for_data + smaller(atomic_load(&self->added), for_data) + SLACK_BYTES,
        .data_bytes = pairs - tree + smaller(tree, live_bytes + live_bytes / 2 + runs) + beside,
    };
}

static void reopen(struct base *self, const struct compaction_file *file)
{
    pthread_mutex_lock(&self->read_lock);
    database_close(NULL, self->reader);
    self->reader = NULL;
    self->reader_runs.tree = 0;
    compaction_reopen(&self->compaction, file);
    pthread_mutex_unlock(&self->read_lock);
    compaction_wait_for_space(&self->compaction, file);
    self->room.id = self->room.unused = self->room.usable = 0;
    self->room.page_bytes = database_page_bytes(self->env);
    atomic_store(&self->unused, 0);
    atomic_store(&self->gap_bytes, 0);
    self->gaps_id = 0;
    base_measure(self);
}

/* A view goes on reading the old file, so the copy is kept up to date until the view is closed. */
static void replace(struct base *self, const struct compaction_file *file, wire_time now)
{
    pthread_mutex_lock(&self->view_lock);
    if (!atomic_load(&self->viewed) && compaction_replace(&self->compaction, file, now))
        reopen(self, file);
    pthread_mutex_unlock(&self->view_lock);
}

/* Damage to what is derived from the pairs costs no state: its reader finds it, and does without. */
static bool may_copy(const char *table, struct span key, struct span record)
{
    bool is_derived = strcmp(table, EXPIRY_NAME) == 0 ||
                      (strcmp(table, RUNS_NAME) == 0 && key.size == RUNS_NUMBER_BYTES);
    return is_derived || base_is_sound(table, key, record);
}

/* Free pages let a replica take writes on a disk that would otherwise count as full, so the file is
 * not compacted if the disk would still be nearly full afterwards. */
wire_time base_compact(struct base *self, uint64_t live_bytes, wire_time now)
{
    struct smr_base_size size = base_size(self, live_bytes);
    struct compaction_file file = {.directory = self->path,
                                   .env = &self->env,
                                   .tables = self->tables,
                                   .names = base_names,
                                   .count = base_table_count(self),
                                   .large = {self->current, RUNS, EXPIRIES},
                                   .large_count = 1 + base_table_count(self) - RUNS,
                                   .is_sound = may_copy,
                                   .failed = base_on_assertion,
                                   .step_bytes = STEP_BYTES,
                                   .limit_bytes = size.limit_bytes,
                                   .enough_bytes = 2 * STORE_LOW_BYTES,
                                   .copy_bytes = size.data_bytes};
    if (self->is_sorted && atomic_load(&self->pairs) + atomic_load(&self->expiry.bytes) > 0) {
        file.drops_large = true; /* to delete those pairs would read each of their pages */
        file.limit_bytes = file.enough_bytes = 0;
        file.copy_bytes = atomic_load(&self->beside) - atomic_load(&self->expiry.bytes);
    }
    if (compaction_step(&self->compaction, &file, now))
        replace(self, &file, now);
    atomic_store(&self->is_compacting, self->compaction.copy != NULL);
    return self->compaction.next_at;
}

/* A snapshot that is being staged will replace all pairs, so they are not copied meanwhile. */
wire_time base_step(void *base, wire_time now)
{
    struct base *self = base;
    atomic_store(&self->is_compacting, self->compaction.copy != NULL);
    if (self->writer != NULL || self->has_staged)
        return now + WIRE_SECOND;
    bool merges = base_merge_is_due(self) && base_merge_step(self);
    merges |= base_expiry_step(self);
    if (!merges)
        base_measure_gaps(self);
    wire_time compact_at = base_compact(self, atomic_load(&self->live), now);
    return merges ? now + MERGE_EVERY : compact_at;
}

void base_figures(const void *base, struct wire_writer *out)
{
    const struct base *self = base;
    wire_figure_number(out, "state.runs", atomic_load(&self->run_count));
    wire_figure_number(out, "state.run_bytes", atomic_load(&self->run_bytes));
    wire_figure_number(out, "state.merged_bytes", atomic_load(&self->merge.moved_bytes));
    wire_figure_number(out, "state.merge_debt_bytes", atomic_load(&self->merge.debt));
    wire_figure_number(out, "state.expiry_index_bytes", atomic_load(&self->expiry.bytes));
}
