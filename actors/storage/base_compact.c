/* When the state's file is too large or has too many runs, and how its compacted copy replaces it while others read. */
#include "actors/storage/base_private.h"

enum {
    LIVE_FACTOR = 4,       /* pages may be half empty, and a checkpoint writes changed pages anew */
    SLACK_BYTES = 8 << 20, /* a file may be larger by so much, whatever it holds */
    STEP_BYTES = 4 << 20,  /* of a compaction; a checkpoint may have to wait for one step */
    MERGE_STEP_BYTES = 1 << 20, /* of one that is due only for its runs, at first */
    MERGE_BYTES_A_SEEK = 1024,  /* that a merge writes in the time of a seek */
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
    self->has_staged = staged > 0;
    atomic_store(&self->extent, database_extent(self->env));
    self->runs = base_runs(self, txn);
    atomic_store(&self->run_count, runs_count(&self->runs));
    self->run_bytes = self->tables[RUNS] == 0 ? 0 : database_table_bytes(txn, self->tables[RUNS]);
    atomic_store(&self->tree, database_tree(txn, pairs) + self->run_bytes);
    atomic_store(&self->pairs, database_table_bytes(txn, pairs) + self->run_bytes);
    atomic_store(&self->beside, staged + database_table_bytes(txn, self->tables[META]));
    mdb_txn_abort(txn);
}

static void set_live(void *base, uint64_t live_bytes)
{
    atomic_store(&((struct base *)base)->live, live_bytes);
}

/* The limit leaves space for checkpoints like the last one: else a busy replica would compact its
 * file only to fill it again. A copy has full pages, so deletes that left the pages of the tree
 * half empty make it smaller, too; in the worst case a third of each page stays empty. */
static struct smr_base_size size_for(void *base, uint64_t live_bytes)
{
    const struct base *self = base;
    uint64_t pairs = atomic_load(&self->pairs);
    uint64_t tree = smaller(atomic_load(&self->tree), pairs);
    uint64_t beside = atomic_load(&self->beside);
    uint64_t for_data = LIVE_FACTOR * (live_bytes + beside);
    return (struct smr_base_size){
        .file_bytes = atomic_load(&self->extent),
        .limit_bytes = for_data + smaller(atomic_load(&self->added), for_data) + SLACK_BYTES,
        .data_bytes = pairs - tree + smaller(tree, live_bytes + live_bytes / 2) + beside,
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
    self->room = (struct base_room){.path = self->path, .log_spare = self->room.log_spare};
    atomic_store(&self->unused, 0);
    atomic_store(&self->run_seeks, 0);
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

/* Each run costs every scan a seek. Returns true once those seeks have taken about as long as a merge will. */
static bool do_scans_suffer(const struct base *self)
{
    return runs_count(&self->runs) > 0 &&
           atomic_load(&self->run_seeks) >= atomic_load(&self->pairs) / MERGE_BYTES_A_SEEK;
}

/* Runs that are as large as the tree double the file. A disk that fills up is rid of them while the copy fits. */
static bool is_merge_due(const struct base *self)
{
    return runs_count(&self->runs) > 0 &&
           (runs_count(&self->runs) >= BASE_RUNS_MERGED || do_scans_suffer(self) ||
            2 * self->run_bytes >= atomic_load(&self->pairs) || !base_has_room_for_runs(self));
}

/* A merge is routine, so it begins slowly and leaves the disk to the log. It speeds up with each new run, and for
 * scans. */
static size_t step_bytes(const struct base *self)
{
    if (!is_merge_due(self))
        return STEP_BYTES;
    uint32_t new_runs =
        self->compaction.copy == NULL ? 0 : self->runs.end - self->compaction.merged_end;
    return (size_t)MERGE_STEP_BYTES * (1 + new_runs / 4) + (do_scans_suffer(self) ? STEP_BYTES : 0);
}

/* A snapshot that is being staged will replace all pairs, so they are not copied meanwhile. */
static wire_time step(void *base, wire_time now)
{
    struct base *self = base;
    if (self->writer != NULL || self->has_staged)
        return now + WIRE_SECOND;
    struct smr_base_size size = size_for(self, atomic_load(&self->live));
    struct compaction_file file = {.directory = self->path,
                                   .env = &self->env,
                                   .tables = self->tables,
                                   .names = base_names,
                                   .count = base_table_count(self),
                                   .large = self->current,
                                   .runs = self->tables[RUNS] == 0 ? NULL : &self->runs,
                                   .is_merge_due = is_merge_due(self),
                                   .failed = base_on_assertion,
                                   .step_bytes = step_bytes(self),
                                   .limit_bytes = size.limit_bytes,
                                   .copy_bytes = size.data_bytes};
    if (compaction_step(&self->compaction, &file, now))
        replace(self, &file, now);
    return self->compaction.next_at;
}

const struct smr_compaction_ops base_compaction_ops = {
    .set_live = set_live,
    .size = size_for,
    .step = step,
};
