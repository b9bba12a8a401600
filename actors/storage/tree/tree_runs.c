/* Writes an announced checkpoint: each change goes into a run (actors/storage/lmdb/runs.h) or into the
 * tree, whichever writes less.
 *
 * A run is written in short transactions, so that the log's flushes never wait behind much of it.
 * It counts only from the last one, which also has the image and the changes for the tree. So the
 * checkpoint still becomes durable at once. LMDB holds the pages of a transaction in memory, so
 * the last one has a budget, too. The checkpointer's thread. */
#include <errno.h>

#include "actors/os/crash.h"
#include "actors/storage/tree/tree_private.h"
#include "actors/storage/tree/page_meter.h"
#include "wire/base/hash.h"

enum {
    CHANGES_MIN = 256,    /* a smaller checkpoint is quick anyway */
    CHANGES_MAX = 200000, /* more would fill the run's filter */
    BLOCK_CHANGES = 64,   /* neighbours go the same way, since they may share pages */
    RECORD_BYTES = 128,   /* a record in a run costs as much time as writing so many bytes more */
    SLACK_PAGES = 2,      /* that a block may cost beyond its bytes: the first and the last */
    DENSE_STEPS = 4,      /* dense blocks may cost the bytes of all changes and of so many steps */
    PART_BYTES = 1 << 19, /* of a run, in one transaction */
};

struct change {
    struct span key;
    struct span value;
    size_t page_bytes; /* of the tree's pages, that it rewrites there */
    bool is_for_run;
};

static struct change *changes_of(const struct tree *self, size_t *count)
{
    *count = self->run.changes.size / sizeof(struct change);
    return (struct change *)(void *)self->run.changes.data;
}

/* --- collecting ------------------------------------------------------------------------------- */

void tree_announce(void *tree, uint64_t pairs, uint64_t bytes)
{
    struct tree *self = tree;
    (void)bytes;
    self->run.is_open = common_has_format(self->common, WIRE_RECORD_FORMAT_RUNS);
    self->run.pairs = pairs;
}

void tree_collect(struct tree *self, struct span key, struct span value)
{
    struct change change = {.key = key, .value = value, .page_bytes = self->room.page_bytes};
    wire_write_raw(&self->run.changes, span_of(&change, sizeof change));
}

/* --- planning --------------------------------------------------------------------------------- */

static size_t bytes_of(const struct change *change)
{
    return change->key.size + change->value.size;
}

/* Returns the bytes that the block would write in the tree, or UINT64_MAX if a run and its merge
 * write less. Hot ranges and ordered loads are dense enough. */
static uint64_t cost_in_tree(struct page_meter *meter, struct change *block, size_t count)
{
    uint64_t pages = 0;
    uint64_t own = 0;
    for (size_t i = 0; i < count; i++) {
        block[i].page_bytes = page_meter_advance(meter, block[i].key);
        pages += block[i].page_bytes;
        own += tree_can_append(block[i].key, block[i].value) ? bytes_of(&block[i]) : 0;
        if (pages > 2 * (own + (i + 1) * RECORD_BYTES) + SLACK_PAGES * meter->page_bytes)
            return UINT64_MAX;
    }
    return pages > own ? pages : own;
}

static void plan(struct tree *self, struct change *changes, size_t count)
{
    struct page_meter meter;
    uint64_t budget = DENSE_STEPS * self->merge.step_bytes;
    size_t places = count >= CHANGES_MIN && runs_count(&self->runs) < RUNS_MAX ? CHANGES_MAX : 0;
    for (size_t i = 0; i < count; i++)
        budget += bytes_of(&changes[i]);
    int code = page_meter_open(&meter, self->db->writer, self->runs.tree);
    for (size_t first = 0; code == 0 && first < count; first += BLOCK_CHANGES) {
        size_t end = count - first < BLOCK_CHANGES ? count : first + BLOCK_CHANGES;
        uint64_t cost = cost_in_tree(&meter, changes + first, end - first);
        if (cost <= budget) {
            budget -= cost;
            continue;
        }
        for (struct change *change = changes + first; change < changes + end; change++) {
            change->is_for_run = places > 0 && tree_can_append(change->key, change->value);
            change->page_bytes = self->room.page_bytes;
            places -= change->is_for_run;
        }
    }
    self->db->code = page_meter_close(&meter);
}

/* --- preparing -------------------------------------------------------------------------------- */

/* A crash or a full disk may have left a part of a run. */
static int delete_unfinished(struct tree *self)
{
    MDB_cursor *cursor;
    MDB_val key;
    MDB_val record;
    int code = mdb_cursor_open(self->db->writer, self->db->tables[RUNS], &cursor);
    if (code != 0)
        return code;
    while (code == 0 && (code = mdb_cursor_get(cursor, &key, &record, MDB_LAST)) == 0 &&
           runs_number_of(database_span(key)) >= self->runs.end)
        code = state_db_delete_from_runs(self->db, cursor, database_span(key));
    mdb_cursor_close(cursor);
    return code == MDB_NOTFOUND ? 0 : code;
}

/* In a transaction of its own, so that a checkpoint on a full disk can use those pages. */
void tree_drop_unfinished(struct tree *self)
{
    if (self->db->code != 0 || self->db->tables[RUNS] == 0)
        return;
    uint64_t before = state_db_count(self->db, self->db->tables[RUNS]);
    self->db->code = delete_unfinished(self);
    if (self->db->code == 0 && state_db_count(self->db, self->db->tables[RUNS]) < before)
        tree_commit_part(self);
}

/* --- writing ---------------------------------------------------------------------------------- */

static void put_in_run(struct tree *self, struct span key, struct span value,
                       enum state_db_place place)
{
    uint8_t room[WIRE_KEY_BYTES_MAX];
    state_db_put(self->db, RUNS, runs_key(self->runs.end, key, room), value, place);
}

static void end_part(struct tree *self)
{
    if (self->db->code == 0 && !base_room_suffices(&self->room, self->db->env, 0))
        self->db->code = ENOSPC;
    tree_commit_part(self);
    crash_at(CRASH_CHECKPOINT_PART);
}

static void append(struct tree *self, const struct change *change, struct wire_writer *hashes)
{
    uint8_t hash[sizeof(uint64_t)];
    if (hashes->size == 0)
        run_filter_clear(self->filter, self->runs.end);
    tree_make_tables(self, RUNS);
    wire_put_u64(hash, wire_hash(change->key));
    wire_write_raw(hashes, span_of(hash, sizeof hash));
    run_filter_add(self->filter, self->runs.end, wire_get_u64(hash));
    base_room_note_change(&self->room, change->key, change->value, 0);
    put_in_run(self, change->key, change->value, STATE_DB_LAST);
    if (self->room.added >= 2 * (uint64_t)PART_BYTES) /* it counts each byte twice */
        end_part(self);
}

/* A change of the tree deletes its key from each run, which may cost a page in each. Beyond the
 * budget for that, the key's present value moves to the tree first. */
static void clear_runs(struct tree *self, const struct change *changes, size_t count)
{
    uint64_t left = self->merge.step_bytes / self->room.page_bytes;
    for (size_t i = 0; i < count && self->db->code == 0; i++) {
        uint64_t runs = changes[i].is_for_run ? 0 : tree_runs_with(self, changes[i].key);
        uint64_t copies = (uint64_t)__builtin_popcountll(runs);
        if (copies <= left) {
            left -= copies;
            continue;
        }
        copies = tree_move_to_tree(self, changes[i].key);
        tree_merge_note_copies(self, (unsigned)copies);
        base_room_note_pages(&self->room, copies + (copies > 0));
        if (self->room.touched >= self->merge.step_bytes)
            end_part(self);
    }
    if (self->room.touched > 0)
        end_part(self);
}

uint64_t tree_write_collected(struct tree *self)
{
    uint8_t note[RUNS_NOTE_BYTES];
    struct wire_writer hashes = {0};
    struct runs after = self->runs;
    uint64_t run_bytes = 0;
    size_t count;
    struct change *changes = changes_of(self, &count);
    if (self->db->code == 0)
        plan(self, changes, count);
    clear_runs(self, changes, count);
    for (size_t i = 0; i < count && self->db->code == 0; i++) {
        if (changes[i].is_for_run)
            append(self, &changes[i], &hashes);
        run_bytes += changes[i].is_for_run ? bytes_of(&changes[i]) + RECORD_BYTES : 0;
    }
    for (size_t i = 0; i < count; i++)
        if (!changes[i].is_for_run)
            tree_put_in_tree(self, changes[i].key, changes[i].value, changes[i].page_bytes);
    after.pairs = self->run.pairs;
    after.end += hashes.size > 0;
    if (hashes.size > 0)
        put_in_run(self, span_of(NULL, 0), wire_writer_span(&hashes), STATE_DB_ANYWHERE);
    if (runs_count(&after) > 0)
        state_db_put(self->db, META, span_text(RUNS_NAME), runs_note(&after, note),
                     STATE_DB_ANYWHERE);
    wire_writer_free(&hashes);
    wire_writer_free(&self->run.changes);
    self->run.is_open = false;
    return run_bytes;
}

/* --- after a start ----------------------------------------------------------------------------- */

/* In place of a list that is damaged. */
static void filter_keys(struct tree *self, MDB_txn *txn, MDB_dbi table, uint32_t run)
{
    const struct runs one = {.table = table, .first = run, .end = run + 1};
    struct runs_cursor cursor;
    int code = runs_cursor_open(&cursor, &one, txn, span_of(NULL, 0), false);
    for (; code == 0; code = runs_cursor_next(&cursor)) {
        state_db_open_record(self->db, cursor.heap[0].key, database_span(cursor.heap[0].record));
        run_filter_add(self->filter, run, wire_hash(cursor.heap[0].key));
    }
    runs_cursor_close(&cursor);
    if (code != MDB_NOTFOUND)
        state_db_die(self->db, "cannot read", code);
}

void tree_fill_filter(struct tree *self, MDB_txn *txn)
{
    uint8_t room[WIRE_KEY_BYTES_MAX];
    struct runs runs = tree_runs(self, txn);
    for (uint32_t run = runs.first; run < runs.end; run++) {
        MDB_val key = database_val(runs_key(run, span_of(NULL, 0), room)), record;
        if (mdb_get(txn, runs.table, &key, &record) == 0 &&
            !state_db_is_sound(RUNS_NAME, database_span(key), database_span(record))) {
            filter_keys(self, txn, runs.table, run);
            continue;
        }
        struct span hashes = state_db_find(self->db, txn, runs.table, database_span(key));
        if (hashes.size == 0)
            state_db_damaged(self->db, "the list of a run's keys is gone");
        for (size_t at = 0; at + sizeof(uint64_t) <= hashes.size; at += sizeof(uint64_t))
            run_filter_add(self->filter, run, wire_get_u64(hashes.data + at));
    }
}
