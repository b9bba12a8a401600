/* Replaces data.mdb by its compacted copy, while other threads read it. */
#include "actors/storage/db/state_db.h"

enum { STEP_BYTES = 4 << 20 }; /* of a compaction; a checkpoint may have to wait for one step */

static void reopen(struct state_db *self, const struct compaction_file *file)
{
    pthread_mutex_lock(&self->common->read_lock);
    database_close(NULL, self->reader);
    self->reader = NULL;
    self->reader_id = SIZE_MAX;
    compaction_reopen(&self->compaction, file);
    pthread_mutex_unlock(&self->common->read_lock);
    compaction_wait_for_space(&self->compaction, file);
}

/* Damage to what is derived from the pairs costs no state: its reader finds it, and does without. */
static bool may_copy(const char *table, struct span key, struct span record)
{
    bool is_derived = strcmp(table, EXPIRY_NAME) == 0 ||
                      (strcmp(table, RUNS_NAME) == 0 && key.size == RUNS_NUMBER_BYTES);
    return is_derived || state_db_is_sound(table, key, record);
}

/* A view goes on reading the old file, so the copy is kept up to date until the view is closed. */
wire_time state_db_compact(struct state_db *self, const struct state_db_goal *goal, wire_time now)
{
    const struct compaction_file file = {.directory = self->path,
                                         .env = &self->env,
                                         .tables = self->tables,
                                         .names = state_db_names,
                                         .count = state_db_table_count(self),
                                         .large = {goal->current, RUNS, EXPIRIES},
                                         .large_count = 1 + state_db_table_count(self) - RUNS,
                                         .drops_large = goal->drops_tree,
                                         .is_sound = may_copy,
                                         .failed = state_db_on_assertion,
                                         .step_bytes = STEP_BYTES,
                                         .limit_bytes = goal->limit_bytes,
                                         .enough_bytes = goal->enough_bytes,
                                         .copy_bytes = goal->copy_bytes};
    if (compaction_step(&self->compaction, &file, now)) {
        pthread_mutex_lock(&self->common->view_lock);
        if (!atomic_load(&self->viewed) && compaction_replace(&self->compaction, &file, now)) {
            reopen(self, &file);
            if (goal->reopened != NULL)
                goal->reopened(goal->context);
        }
        pthread_mutex_unlock(&self->common->view_lock);
    }
    atomic_store(&self->is_compacting, self->compaction.copy != NULL);
    return self->compaction.next_at;
}

/* --- beside sorted files ---------------------------------------------------------------------- */

static uint64_t tree_bytes(const struct state_db *self, MDB_txn *txn, enum table current)
{
    uint64_t bytes = database_table_bytes(txn, self->tables[current]);
    for (size_t table = RUNS; table < state_db_table_count(self); table++)
        bytes += database_table_bytes(txn, self->tables[table]);
    return bytes;
}

uint64_t state_db_tree_bytes(const struct state_db *self)
{
    MDB_txn *txn = state_db_read(self);
    const uint64_t bytes = tree_bytes(self, txn, state_db_current(self, txn));
    mdb_txn_abort(txn);
    return bytes;
}

/* The copy will have no runs, so their record has to go. The file's allocated space goes first, so
 * that a full disk has room for that transaction. Returns false if it had none. */
static bool leave_tree(struct state_db *self)
{
    database_unreserve(self->env, 0);
    state_db_begin(self);
    state_db_delete(self, META, span_text(RUNS_NAME));
    return !state_db_end(self);
}

/* A compaction drops the tree's pairs, since to delete them would read each of their pages. */
wire_time state_db_tidy(struct state_db *self, wire_time now)
{
    self->has_left_tree = self->has_left_tree || leave_tree(self);
    if (!self->has_left_tree)
        return now + WIRE_SECOND;
    MDB_txn *txn = state_db_read(self);
    struct state_db_goal goal = {.current = state_db_current(self, txn),
                                 .copy_bytes = database_table_bytes(txn, self->tables[META])};
    goal.drops_tree = tree_bytes(self, txn, goal.current) > 0;
    mdb_txn_abort(txn);
    if (!goal.drops_tree) {
        goal.limit_bytes = STATE_DB_LIVE_FACTOR * goal.copy_bytes + STATE_DB_SLACK_BYTES;
        goal.enough_bytes = 2 * STORE_LOW_BYTES;
    }
    return state_db_compact(self, &goal, now);
}
