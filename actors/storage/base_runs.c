/* Decides whether a checkpoint is written as a run (actors/storage/runs.h), and writes it so.
 *
 * A run is written in short transactions, so that the log's flushes never wait behind much of it.
 * It counts only from the last one, which also has the image and the changes that a run does not
 * take. So the checkpoint still becomes durable at once. The checkpointer's thread. */
#include "actors/os/crash.h"
#include "actors/storage/base_private.h"
#include "wire/base/hash.h"

enum {
    PAGE_BYTES = 4096,     /* LMDB's, for estimates */
    CHANGES_MIN = 256,     /* a smaller checkpoint is quick anyway */
    CHANGES_MAX = 200000,  /* more would fill the run's filter */
    MERGED_PAGES_MAX = 2,  /* that merges may write for each change */
    PAIR_BYTES_MAX = 1900, /* a larger value has pages of its own, which merges would copy */
    STEP_BYTES = 1 << 20,  /* of one transaction */
};

/* --- when -------------------------------------------------------------------------------------- */

void base_announce(void *base, uint64_t changes, uint64_t pairs)
{
    struct base *self = base;
    self->run.changes = changes;
    self->run.pairs = pairs;
}

/* In a small tree several changes share a page. A very large tree costs more to merge than its
 * random writes do. */
static bool does_run_pay(const struct base *self)
{
    uint64_t changes = self->run.changes;
    uint64_t leaves = (atomic_load(&self->tree) - self->run_bytes) / PAGE_BYTES;
    uint64_t pages = (atomic_load(&self->pairs) - self->run_bytes) / PAGE_BYTES;
    return changes >= CHANGES_MIN && changes <= CHANGES_MAX && leaves >= changes &&
           pages <= changes * BASE_RUNS_MERGED * MERGED_PAGES_MAX;
}

bool base_has_room_for_runs(const struct base *self)
{
    return base_room_free(&self->room) >= 2 * (atomic_load(&self->pairs) + STORE_LOW_BYTES);
}

/* Older programs do not know runs, and refuse a directory only by its format. */
static bool may_write_run(const struct base *self)
{
    return self->format != NULL && atomic_load(self->format) >= WIRE_RECORD_FORMAT_RUNS &&
           runs_count(&self->runs) < RUNS_MAX && base_has_room_for_runs(self);
}

/* Other threads can use a table only after the transaction that opened it, so it gets its own. */
static void make_table(struct base *self)
{
    MDB_dbi table;
    self->code = mdb_dbi_open(self->writer, RUNS_NAME, MDB_CREATE, &table);
    base_commit_part(self);
    if (self->code != 0)
        return;
    pthread_mutex_lock(&self->view_lock);
    pthread_mutex_lock(&self->read_lock);
    self->tables[RUNS] = table;
    pthread_mutex_unlock(&self->read_lock);
    pthread_mutex_unlock(&self->view_lock);
}

/* A crash or a full disk may have left a part of a run. */
static int delete_unfinished(struct base *self)
{
    MDB_cursor *cursor;
    MDB_val key;
    MDB_val record;
    int code = mdb_cursor_open(self->writer, self->tables[RUNS], &cursor);
    if (code != 0)
        return code;
    while (code == 0 && (code = mdb_cursor_get(cursor, &key, &record, MDB_LAST)) == 0 &&
           runs_number_of(database_span(key)) >= self->runs.end) {
        compaction_note_run(&self->compaction, database_span(key));
        code = mdb_cursor_del(cursor, 0);
    }
    mdb_cursor_close(cursor);
    return code == MDB_NOTFOUND ? 0 : code;
}

/* In a transaction of its own, so that a checkpoint on a full disk can use those pages. */
static void drop_unfinished(struct base *self)
{
    uint64_t before = base_count(self, self->tables[RUNS]);
    self->code = delete_unfinished(self);
    if (self->code == 0 && base_count(self, self->tables[RUNS]) < before)
        base_commit_part(self);
}

void base_begin_run(struct base *self)
{
    self->run.is_open = may_write_run(self) && does_run_pay(self);
    self->run.changes = self->run.unflushed_bytes = 0;
    if (self->code == 0 && self->tables[RUNS] != 0)
        drop_unfinished(self);
    else if (self->code == 0 && self->run.is_open)
        make_table(self);
    if (self->run.is_open)
        run_filter_clear(self->filter, self->runs.end);
}

/* --- writing ----------------------------------------------------------------------------------- */

static int put_in_run(struct base *self, struct span key, struct span value, unsigned flags)
{
    uint8_t room[WIRE_KEY_BYTES_MAX];
    struct span stored_key = runs_key(self->runs.end, key, room);
    compaction_note_run(&self->compaction, stored_key);
    return base_put_record(self, self->tables[RUNS], stored_key, value, flags);
}

void base_put_in_run(struct base *self, struct span key, struct span value)
{
    uint8_t hash[sizeof(uint64_t)];
    if (value.size == 0 || key.size > RUNS_KEY_BYTES_MAX ||
        key.size + value.size > PAIR_BYTES_MAX) {
        wire_write_bin(&self->run.for_tree, key);
        wire_write_bin(&self->run.for_tree, value);
        return;
    }
    wire_put_u64(hash, wire_hash(key));
    wire_write_raw(&self->run.hashes, span_of(hash, sizeof hash));
    run_filter_add(self->filter, self->runs.end, wire_get_u64(hash));
    self->code = put_in_run(self, key, value, MDB_APPEND);
    self->run.unflushed_bytes += key.size + value.size;
    if (self->run.unflushed_bytes < STEP_BYTES)
        return;
    self->run.unflushed_bytes = 0;
    base_commit_part(self);
    crash_at(CRASH_CHECKPOINT_PART);
}

int base_remove_from_runs(struct base *self, struct span key)
{
    uint8_t room[WIRE_KEY_BYTES_MAX];
    if (runs_count(&self->runs) == 0 || key.size > RUNS_KEY_BYTES_MAX)
        return 0;
    uint64_t candidates = run_filter_find(self->filter, wire_hash(key));
    for (uint32_t run = self->runs.first; run < self->runs.end; run++) {
        if ((candidates & runs_bit(run)) == 0)
            continue;
        MDB_val stored_key = database_val(runs_key(run, key, room));
        compaction_note_run(&self->compaction, database_span(stored_key));
        int code = mdb_del(self->writer, self->tables[RUNS], &stored_key, NULL);
        if (code == 0)
            self->room.changes++; /* a page is written anew, and none is added */
        else if (code != MDB_NOTFOUND)
            return code;
    }
    return 0;
}

void base_end_run(struct base *self)
{
    uint8_t note[RUNS_NOTE_BYTES];
    struct runs after = self->runs;
    struct wire_reader pairs = wire_reader_of(wire_writer_span(&self->run.for_tree));
    self->run.is_open = false;
    while (wire_read_more(&pairs)) {
        struct span key = wire_read_bin(&pairs, WIRE_KEY_BYTES_MAX);
        base_put(self, key, wire_read_bin(&pairs, WIRE_STORED_BYTES_MAX));
    }
    after.pairs = self->run.pairs;
    after.end += self->run.hashes.size > 0;
    if (self->code == 0 && self->run.hashes.size > 0)
        self->code = put_in_run(self, span_of(NULL, 0), wire_writer_span(&self->run.hashes), 0);
    if (self->code == 0 && runs_count(&after) > 0)
        self->code = base_put_record(self, self->tables[META], span_text(RUNS_NAME),
                                     runs_note(&after, note), 0);
    wire_writer_free(&self->run.for_tree);
    wire_writer_free(&self->run.hashes);
}

/* --- after a start ----------------------------------------------------------------------------- */

void base_fill_filter(struct base *self, MDB_txn *txn)
{
    uint8_t room[WIRE_KEY_BYTES_MAX];
    struct runs runs = base_runs(self, txn);
    for (uint32_t run = runs.first; run < runs.end; run++) {
        struct span hashes =
            base_find(self, txn, runs.table, runs_key(run, span_of(NULL, 0), room));
        if (hashes.size == 0)
            base_damaged(self, "the list of a run's keys is gone");
        for (size_t at = 0; at + sizeof(uint64_t) <= hashes.size; at += sizeof(uint64_t))
            run_filter_add(self->filter, run, wire_get_u64(hashes.data + at));
    }
}
