/* Measures the tree's file, and times the steps of its merges and compactions. */
#include "actors/storage/tree/tree_private.h"
#include "wire/base/figures.h"

#define MERGE_EVERY (5 * WIRE_MS)

static uint64_t smaller(uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

void tree_measure(struct tree *self)
{
    MDB_txn *txn = state_db_read(self->db);
    self->current = state_db_current(self->db, txn);
    MDB_dbi pairs = self->db->tables[self->current];
    uint64_t staged = database_table_bytes(txn, self->db->tables[self->current == KV ? KV2 : KV]);
    self->has_staged =
        staged > 0 ||
        state_db_find(self->db, txn, self->db->tables[META], span_text("mark")).data != NULL;
    atomic_store(&self->extent, database_extent(self->db->env));
    self->runs = tree_runs(self, txn);
    atomic_store(&self->run_count, runs_count(&self->runs));
    MDB_stat runs = {0};
    uint64_t run_bytes = 0;
    if (self->db->tables[RUNS] != 0 && mdb_stat(txn, self->db->tables[RUNS], &runs) == 0)
        run_bytes = database_table_bytes(txn, self->db->tables[RUNS]);
    self->run_records = runs.ms_entries;
    atomic_store(&self->run_bytes, run_bytes);
    atomic_store(&self->tree, database_tree(txn, pairs) + run_bytes);
    atomic_store(&self->pairs, database_table_bytes(txn, pairs) + run_bytes);
    tree_expiry_measure(self, txn);
    atomic_store(&self->beside, staged + atomic_load(&self->expiry.bytes) +
                                    database_table_bytes(txn, self->db->tables[META]));
    mdb_txn_abort(txn);
    tree_note_allocated(self);
}

/* The limit leaves space for checkpoints like the last one: else a busy replica would compact its
 * file only to fill it again. A copy has full pages, so deletes that left the pages of the tree
 * half empty make it smaller, too; in the worst case a third of each page stays empty. */
struct smr_base_size tree_size(void *tree, uint64_t live_bytes)
{
    const struct tree *self = tree;
    uint64_t pairs = atomic_load(&self->pairs);
    uint64_t small = smaller(atomic_load(&self->tree), pairs);
    uint64_t runs = smaller(atomic_load(&self->run_bytes), small);
    uint64_t beside = atomic_load(&self->beside);
    uint64_t for_data = STATE_DB_LIVE_FACTOR * (live_bytes + beside);
    return (struct smr_base_size){
        .file_bytes = atomic_load(&self->extent),
        .limit_bytes =
            for_data + smaller(atomic_load(&self->added), for_data) + STATE_DB_SLACK_BYTES,
        .data_bytes = pairs - small + smaller(small, live_bytes + live_bytes / 2 + runs) + beside,
    };
}

static void forget_old_file(void *tree)
{
    struct tree *self = tree;
    self->room.id = self->room.unused = self->room.usable = 0;
    self->room.page_bytes = database_page_bytes(self->db->env);
    atomic_store(&self->unused, 0);
    atomic_store(&self->gap_bytes, 0);
    self->gaps_id = 0;
    tree_measure(self);
}

/* Free pages let a replica take writes on a disk that would otherwise count as full, so the file is
 * not compacted if the disk would still be nearly full afterwards. */
static wire_time compact(struct tree *self, wire_time now)
{
    const struct smr_base_size size = tree_size(self, atomic_load(&self->live));
    const struct state_db_goal goal = {.current = self->current,
                                       .limit_bytes = size.limit_bytes,
                                       .enough_bytes = 2 * STORE_LOW_BYTES,
                                       .copy_bytes = size.data_bytes,
                                       .reopened = forget_old_file,
                                       .context = self};
    return state_db_compact(self->db, &goal, now);
}

/* A snapshot that is being staged will replace all pairs, so they are not copied meanwhile. */
wire_time tree_step(void *tree, wire_time now)
{
    struct tree *self = tree;
    atomic_store(&self->db->is_compacting, self->db->compaction.copy != NULL);
    if (self->db->writer != NULL || self->has_staged)
        return now + WIRE_SECOND;
    bool merges = tree_merge_is_due(self) && tree_merge_step(self);
    merges |= tree_expiry_step(self);
    if (!merges)
        tree_measure_gaps(self);
    wire_time compact_at = compact(self, now);
    return merges ? now + MERGE_EVERY : compact_at;
}

void tree_figures(const void *tree, struct wire_writer *out)
{
    const struct tree *self = tree;
    wire_figure_number(out, "state.runs", atomic_load(&self->run_count));
    wire_figure_number(out, "state.run_bytes", atomic_load(&self->run_bytes));
    wire_figure_number(out, "state.merged_bytes", atomic_load(&self->merge.moved_bytes));
    wire_figure_number(out, "state.merge_debt_bytes", atomic_load(&self->merge.debt));
    wire_figure_number(out, "state.expiry_index_bytes", atomic_load(&self->expiry.bytes));
}
