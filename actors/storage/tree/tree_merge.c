/* Merges the runs (actors/storage/lmdb/runs.h) into the tree, within the same file.
 *
 * A step moves some keys: it puts the newest record of each into the tree, and deletes the key from
 * all runs. So no step changes what a reader sees, a crash loses only the step under way, and a
 * merge needs no space for a copy. The steps go through the keys in order and then begin again.
 * A run is empty after one such pass, in which each page of the tree was written at most once.
 *
 * Each new run adds a debt of bytes to be merged. Steps pay it in the background, and the next
 * checkpoint pays the rest before it begins. So merges keep pace with any writer, since slow
 * checkpoints slow the writers (smr/applier/applier_room.c). The checkpointer's thread. */
#include <errno.h>

#include "actors/os/crash.h"
#include "actors/storage/tree/tree_private.h"
#include "actors/storage/tree/page_meter.h"
#include "wire/base/hash.h"

enum {
    /* Merging begins with this many runs, and speeds up so that there are never more than the
     * second number. A steady writer keeps about two thirds of that. */
    RUNS_UNMERGED = 28,
    RUNS_WANTED_MAX = 62,
    DISK_SHARE = 4,           /* runs may take one such part of the free disk space */
    STEP_BYTES_MIN = 1 << 17, /* a merge needs room for a few steps of this size */
    BYTES_A_SEEK = 1024,      /* a merge writes so many bytes in the time of one seek */
};

static uint64_t smaller(uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

/* --- one key ---------------------------------------------------------------------------------- */

uint64_t tree_runs_with(const struct tree *self, struct span key)
{
    uint64_t alive = 0;
    if (runs_count(&self->runs) == 0 || key.size > RUNS_KEY_BYTES_MAX)
        return 0;
    for (uint32_t run = self->runs.first; run < self->runs.end; run++)
        alive |= runs_bit(run);
    return alive & run_filter_find(self->filter, wire_hash(key));
}

/* It verifies a pair: a damaged key would else vanish with the pair that it seems to be. A run's
 * list of keys may be damaged. */
static int remove_copy(struct tree *self, MDB_cursor *cursor, struct span stored_key)
{
    MDB_val key = database_val(stored_key);
    MDB_val record;
    int code = mdb_cursor_get(cursor, &key, &record, MDB_SET);
    if (code != 0)
        return code;
    if (stored_key.size > RUNS_NUMBER_BYTES)
        state_db_open_record(self->db, runs_hashed_key(stored_key), database_span(record));
    return state_db_delete_from_runs(self->db, cursor, stored_key);
}

unsigned tree_remove_from_runs(struct tree *self, struct span key)
{
    uint8_t room[WIRE_KEY_BYTES_MAX];
    MDB_cursor *cursor;
    unsigned copies = 0;
    uint64_t candidates = self->db->code == 0 ? tree_runs_with(self, key) : 0;
    if (candidates == 0 ||
        (self->db->code = mdb_cursor_open(self->db->writer, self->db->tables[RUNS], &cursor)) != 0)
        return 0;
    for (uint32_t run = self->runs.first; run < self->runs.end && self->db->code == 0; run++) {
        if ((candidates & runs_bit(run)) == 0)
            continue;
        int code = remove_copy(self, cursor, runs_key(run, key, room));
        copies += code == 0;
        self->db->code = code == MDB_NOTFOUND ? 0 : code;
    }
    mdb_cursor_close(cursor);
    return copies;
}

/* Returns the number of the key's copies in the runs. record: the newest of them; it must not point
 * into the transaction that writes. */
static unsigned move(struct tree *self, struct span key, struct span record)
{
    struct span value = state_db_open_record(self->db, key, record);
    state_db_put(self->db, self->current, key, value, STATE_DB_ANYWHERE);
    unsigned copies = tree_remove_from_runs(self, key);
    if (self->db->code == 0 && copies == 0)
        state_db_damaged(self->db, "its index does not lead to a record of a run");
    atomic_fetch_add(&self->merge.moved_bytes, key.size + value.size);
    return copies;
}

unsigned tree_move_to_tree(struct tree *self, struct span key)
{
    MDB_val record;
    struct runs above = self->runs;
    above.tree = 0;
    int code = runs_get(&above, self->db->writer, tree_runs_with(self, key), key, &record);
    if (code != 0) {
        self->db->code = code == MDB_NOTFOUND ? 0 : code;
        return 0;
    }
    struct buf *copy = buf_copy(database_span(record));
    unsigned copies = move(self, key, buf_span(copy));
    buf_unref(&copy);
    return copies;
}

/* --- one step --------------------------------------------------------------------------------- */

/* Moves the keys behind the merge's position until that has cost about so many bytes. */
static void move_some(struct tree *self, MDB_txn *reader, uint64_t bytes_max)
{
    struct tree_merge *merge = &self->merge;
    struct runs_cursor cursor;
    struct page_meter meter;
    struct runs above = self->runs;
    above.tree = 0;
    self->db->code = page_meter_open(&meter, reader, self->runs.tree);
    int code =
        runs_cursor_open(&cursor, &above, reader, span_of(merge->key, merge->key_size), true);
    for (uint64_t bytes = 0; code == 0 && self->db->code == 0 && bytes < bytes_max;) {
        struct span key = cursor.heap[0].key;
        struct span record = database_span(cursor.heap[0].record);
        bytes += (move(self, key, record) + 1) * (key.size + record.size);
        bytes += page_meter_advance(&meter, key);
        merge->key_size = smaller(key.size, sizeof merge->key);
        memcpy(merge->key, key.data, merge->key_size);
        code = runs_cursor_next(&cursor);
    }
    runs_cursor_close(&cursor);
    if (code == MDB_NOTFOUND)
        merge->key_size = 0;
    int metered = page_meter_close(&meter);
    if (self->db->code == 0)
        self->db->code = code == MDB_NOTFOUND || code == 0 ? metered : code;
}

/* Returns MDB_NOTFOUND unless the oldest run was empty. Only its list of keys is left then, and the
 * next run's list follows. */
static int drop_if_empty(struct tree *self, MDB_cursor *cursor, uint32_t run)
{
    uint8_t room[WIRE_KEY_BYTES_MAX];
    MDB_val key;
    MDB_val record;
    int code = mdb_cursor_get(cursor, &key, &record, MDB_FIRST);
    if (code == 0)
        code = mdb_cursor_get(cursor, &key, &record, MDB_NEXT);
    if (code == 0 && runs_number_of(database_span(key)) == run)
        return MDB_NOTFOUND;
    if (code != 0 && code != MDB_NOTFOUND)
        return code;
    bool is_last = run + 1 == self->runs.end;
    if (is_last != (code == MDB_NOTFOUND) ||
        (!is_last && !span_equal(database_span(key), runs_key(run + 1, span_of(NULL, 0), room))))
        return MDB_CORRUPTED;
    code = remove_copy(self, cursor, runs_key(run, span_of(NULL, 0), room));
    return code == MDB_NOTFOUND ? MDB_CORRUPTED : code;
}

static void drop_empty_runs(struct tree *self)
{
    MDB_cursor *cursor;
    if (self->db->code != 0 ||
        (self->db->code = mdb_cursor_open(self->db->writer, self->db->tables[RUNS], &cursor)) != 0)
        return;
    int code = 0;
    for (uint32_t run = self->runs.first; code == 0 && run < self->runs.end; run++)
        code = drop_if_empty(self, cursor, run);
    mdb_cursor_close(cursor);
    self->db->code = code == MDB_NOTFOUND ? 0 : code;
}

/* A step is smaller where space is short. New keys split pages, so a merge may take more than it
 * frees, and must leave the next checkpoint and the logs their space. */
static void write_step(struct tree *self)
{
    MDB_txn *reader;
    uint64_t left = base_room_left(&self->room, self->db->env);
    uint64_t kept = atomic_load(&self->common->kept_bytes) + STORE_RESERVE_BYTES;
    uint64_t bytes_max = (left - smaller(left, kept)) / 4;
    if (self->db->code == 0 && bytes_max < STEP_BYTES_MIN)
        self->db->code = ENOSPC;
    if (self->db->code != 0 ||
        (self->db->code = mdb_txn_begin(self->db->env, NULL, MDB_RDONLY, &reader)) != 0)
        return;
    move_some(self, reader, smaller(bytes_max, self->merge.step_bytes));
    mdb_txn_abort(reader);
    drop_empty_runs(self);
}

bool tree_merge_step(struct tree *self)
{
    struct tree_merge *merge = &self->merge;
    uint64_t before = atomic_load(&self->run_bytes);
    tree_begin_writing(self, false);
    tree_drop_unfinished(self);
    write_step(self);
    bool is_done = !state_db_end(self->db);
    crash_at(CRASH_MERGE_STEP);
    atomic_store(&self->unused, self->room.unused);
    tree_measure(self);
    uint64_t after = atomic_load(&self->run_bytes);
    uint64_t debt = runs_count(&self->runs) == 0 ? 0 : atomic_load(&merge->debt);
    atomic_store(&merge->debt, debt - smaller(debt, before - smaller(before, after)));
    return is_done;
}

/* --- when ------------------------------------------------------------------------------------- */

/* Returns by how many bytes the runs are too large for the tree or for the disk. Each replica on a
 * disk takes a share of what is still free, so together they never fill it. While a view is open a
 * merge frees nothing. */
static uint64_t excess_of(const struct tree *self)
{
    uint64_t run_bytes = atomic_load(&self->run_bytes);
    uint64_t free_bytes = base_room_free(&self->room);
    uint64_t for_disk = (free_bytes - smaller(free_bytes, 2 * STORE_LOW_BYTES)) / DISK_SHARE +
                        atomic_load(&self->unused);
    uint64_t allowed = smaller((atomic_load(&self->tree) - run_bytes) / 2, for_disk);
    return atomic_load(&self->db->viewed) ? 0 : run_bytes - smaller(run_bytes, allowed);
}

/* The oldest run must be empty before the others have taken all places. Of an excess, a checkpoint
 * pays only in proportion to its own size, and the background does the rest. */
void tree_merge_note_run(struct tree *self, uint64_t bytes)
{
    uint32_t count = runs_count(&self->runs);
    uint32_t places = count < RUNS_WANTED_MAX ? RUNS_WANTED_MAX - count : 1;
    uint64_t for_count = count < RUNS_UNMERGED ? 0 : atomic_load(&self->run_bytes) / places;
    uint64_t for_size = smaller(excess_of(self), 2 * bytes);
    atomic_store(&self->merge.debt, for_count > for_size ? for_count : for_size);
}

void tree_merge_pay_debt(struct tree *self)
{
    while (runs_count(&self->runs) > 0 &&
           (atomic_load(&self->merge.debt) > 0 || runs_count(&self->runs) >= RUNS_WANTED_MAX) &&
           tree_merge_step(self))
        continue;
}

/* Each run costs every scan a seek, and a delete may cost a page in each. Once that has taken as
 * long as a merge of all runs will, the runs that are there are merged. */
bool tree_merge_is_due(struct tree *self)
{
    if (runs_count(&self->runs) == 0)
        return false;
    uint64_t run_bytes = atomic_load(&self->run_bytes);
    uint64_t merge_bytes =
        run_bytes + smaller(atomic_load(&self->tree), self->run_records * self->room.page_bytes);
    if (atomic_load(&self->run_seeks) >= merge_bytes / BYTES_A_SEEK) {
        atomic_store(&self->run_seeks, 0);
        self->merge.until = self->runs.end;
    }
    return atomic_load(&self->merge.debt) > 0 || excess_of(self) > 0 ||
           (self->runs.first < self->merge.until && !atomic_load(&self->db->viewed));
}

void tree_merge_note_copies(struct tree *self, unsigned copies)
{
    atomic_fetch_add(&self->run_seeks, copies * self->room.page_bytes / BYTES_A_SEEK);
}
