/* A large state, whose checkpoints are runs (actors/storage/lmdb/runs.h): where changes go, what merges
 * cost, and what damage does. state_lives_test.c draws all of that together. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "actors/os/crash.h"
#include "tests/unit/actors/small_disk.h"
#include "tests/unit/actors/state_model.h"
#include "tests/unit/support/capture.h"
#include "tests/unit/support/test.h"

#define MB ((uint64_t)1 << 20)
#define RUNS_CASE(name)                                                                            \
    TEST_CASE("runs", name, .setup = base_setup, .teardown = state_teardown, .timeout_s = 120,     \
              .tags = "disk")

enum {
    VALUE_BYTES = 1000,
    FEW = 12, /* a checkpoint of one key in so many is a run of one transaction, ... */
    MANY = 4, /* ... and this one takes two */
    STEPS = 200,
    SMALL_STEP_BYTES = 256 << 10,
};

static uint32_t count_runs(void)
{
    return runs_count(&state.tree->runs);
}

/* Gives every `every`th key of a range a new value that a run can take, or deletes it. */
static void change(unsigned from, unsigned end, unsigned every, bool deletes)
{
    struct model next = state.model;
    for (unsigned i = from; i < end; i += every)
        if (i % MODEL_LONG_EVERY != 0)
            next.versions[i] = deletes ? 0 : state_draw_version() | 1;
    ck_assert_int_eq(state_save(&next, "image"), WIRE_OK);
}

/* Large values elsewhere make the tree so large that only the number of runs begins a merge. */
static void add_cold_data(unsigned count)
{
    static const char value[1800] = "cold";
    char key[16];
    state.base->ops->begin(state.lmdb);
    for (unsigned i = 0; i < count; i++) {
        snprintf(key, sizeof key, "z%06u", i);
        state.base->ops->put(state.lmdb, span_text(key), span_of(value, sizeof value));
    }
    ck_assert_int_eq(state.base->ops->commit(state.lmdb, span_text("image")), WIRE_OK);
    state.base->ops->compaction->set_live(state.lmdb, 1000 * MB);
    state.written_bytes = state.largest_bytes = 0;
}

/* --- where changes go ------------------------------------------------------------------------- */

RUNS_CASE("placing");

TEST(test_directory_that_older_programs_open_gets_no_run)
{
    state_fill(1, VALUE_BYTES);
    state.format = WIRE_RECORD_FORMAT_RUNS - 1;
    state_checkpoint(FEW);
    ck_assert_uint_eq(state.lmdb->db.tables[RUNS], 0);
    state.format = WIRE_RECORD_FORMAT_RUNS;
    state_checkpoint(FEW);
    ck_assert_uint_eq(runs_count(&state.tree->runs), 1);
    state_assert();
}

TEST(test_ordered_load_and_hot_range_are_written_once)
{
    state = (struct state){.format = WIRE_RECORD_FORMAT_RUNS, .value_bytes = VALUE_BYTES};
    state_open();
    for (unsigned from = 0; from < MODEL_KEYS; from += 500)
        change(from, from + 500, 1, false);
    ck_assert_uint_le(state.written_bytes, 3 * MODEL_KEYS * VALUE_BYTES / 2);
    state.written_bytes = 0;
    change(1000, 1500, 1, false);
    ck_assert_uint_le(state.written_bytes, 3 * 500 * VALUE_BYTES / 2);
    ck_assert_uint_eq(count_runs(), 0);
    change(0, MODEL_KEYS, FEW, false);
    ck_assert_uint_eq(count_runs(), 1);
    state_assert();
}

/* Each second key is dense, but rewrites twice its bytes. */
TEST(test_dense_changes_beyond_their_budget_go_into_a_run)
{
    state.step_bytes = SMALL_STEP_BYTES / 4;
    state_fill(1, VALUE_BYTES);
    change(0, MODEL_KEYS, 1, false);
    state_merge_all();
    change(0, MODEL_KEYS, 2, false);
    ck_assert_uint_eq(count_runs(), 1);
    state_assert();
}

/* --- merges ----------------------------------------------------------------------------------- */

RUNS_CASE("merging");

/* The background gets no turn here. All runs have the same keys, and the cold data stay as they
 * are. */
TEST(test_checkpoints_keep_the_runs_few_by_themselves)
{
    enum { TURNS = 2 * RUNS_MAX };
    state.step_bytes = SMALL_STEP_BYTES;
    state_fill(1, 100);
    add_cold_data(20000);
    uint32_t most = 0;
    for (int i = 0; i < TURNS; i++) {
        uint64_t before = state.written_bytes;
        change(0, MODEL_KEYS, 20, false);
        most = count_runs() > most ? count_runs() : most;
        ck_assert_uint_le(state.written_bytes - before, 3 * MB / 2);
    }
    ck_assert_uint_eq(state.tree->runs.end, TURNS);
    ck_assert_uint_lt(most, 62);
    ck_assert_uint_le(state.written_bytes, TURNS * MB / 3);
}

/* As a directory of commit f13f9c0 may have them. The last run takes the first one's bit. */
TEST(test_checkpoint_merges_first_when_all_places_are_taken)
{
    state_fill(1, VALUE_BYTES);
    void *view = state.base->ops->view_open(state.lmdb);
    const struct model before = state.model;
    for (int i = 0; i < RUNS_MAX + 2; i++) {
        atomic_store(&state.tree->merge.debt, 0);
        state_checkpoint(FEW);
        ck_assert_uint_lt(count_runs(), RUNS_MAX);
    }
    ck_assert_uint_eq(state.tree->runs.end, RUNS_MAX + 2);
    state_assert_view(view, &before);
    state_assert_after_restart();
}

RUNS_CASE("merge_steps");

TEST(test_runs_are_merged_while_they_are_large_beside_the_tree)
{
    state.step_bytes = SMALL_STEP_BYTES;
    state_fill(1, VALUE_BYTES);
    for (int i = 0; i < 16; i++) {
        state_checkpoint(FEW);
        ck_assert_uint_le(state.tree->run_bytes, 2 * state.tree->tree / 5);
    }
    state.largest_bytes = 0;
    state_merge_all();
    ck_assert_uint_le(state.largest_bytes, 2 * (uint64_t)SMALL_STEP_BYTES);
    ck_assert_uint_eq(state.tree->run_bytes, 0);
    state_assert();
}

TEST(test_few_runs_are_merged_only_for_scans)
{
    state_fill(1, VALUE_BYTES);
    state_checkpoint(FEW);
    state_checkpoint(FEW);
    for (int i = 0; i < STEPS; i++)
        state_step();
    ck_assert_uint_eq(count_runs(), 2);
    for (unsigned i = 0; i < MODEL_KEYS; i++)
        state_assert_scan(i, false, 2);
    for (int i = 0; i < STEPS; i++)
        state_step();
    ck_assert_uint_eq(count_runs(), 0);
    state_assert();
}

/* Each of the keys is in twenty runs. */
TEST(test_deletes_from_many_runs_take_small_transactions)
{
    state.step_bytes = SMALL_STEP_BYTES;
    state_fill(1, VALUE_BYTES);
    add_cold_data(10000);
    for (int i = 0; i < 20; i++)
        change(0, MODEL_KEYS, FEW, false);
    ck_assert_uint_eq(count_runs(), 20);
    state.largest_bytes = 0;
    change(0, MODEL_KEYS, 4 * FEW, true);
    ck_assert_uint_le(state.largest_bytes, 3 * MB / 2);
    ck_assert_msg(state.tree->run_seeks > 8000, "that cost brings no merge nearer");
}

RUNS_CASE("interruptions");

TEST(test_snapshot_replaces_the_runs_only_when_it_is_installed)
{
    const struct model snapshot = {.versions = {[1] = 1, [MODEL_KEYS - 1] = 2}};
    state_fill(1, VALUE_BYTES);
    state_checkpoint(MANY);
    state.base->ops->stage(state.base->self, true);
    state_put_differences(&(struct model){0}, &snapshot);
    ck_assert_int_eq(state.base->ops->stage_commit(state.base->self, span_text("mark")), WIRE_OK);
    state_checkpoint(FEW);
    state_assert_after_restart();
    ck_assert_int_eq(state.base->ops->install(state.base->self, span_text("snapshot")), WIRE_OK);
    state.model = snapshot;
    state_assert();
    state_checkpoint(1);
    state_checkpoint(FEW);
    ck_assert_uint_eq(runs_count(&state.tree->runs), 1);
    state_assert();
    state_assert_after_restart();
}

static void work_and_die(void *place)
{
    setenv("MADKV_CRASH_AT", place, 1);
    crash_arm();
    state_open();
    if (strncmp(place, "checkpoint", strlen("checkpoint")) == 0)
        change(0, MODEL_KEYS, MANY, false);
    state_merge_all();
}

TEST_LOOP(test_runs_survive_a_crash_amid_a_checkpoint_or_a_merge, 0, 6)
{
    static char places[][20] = {"checkpoint.part", "checkpoint.before", "merge.step:2"};
    state.step_bytes = SMALL_STEP_BYTES;
    state_fill(1, VALUE_BYTES);
    while (count_runs() < (unsigned)_i % 2 + (_i / 2 == 2))
        state_checkpoint(FEW);
    base_close(&state.lmdb);
    ck_assert_int_eq(capture_run(work_and_die, places[_i / 2]).status, MODEL_KILLED);
    state.dice.state++;
    state_open();
    state_assert();
    if (_i % 2 == 1)
        state_merge_all();
    state_checkpoint(_i % 2 == 0 ? FEW : 100);
    state_assert();
    state_checkpoint(FEW);
    state_assert_after_restart();
}

/* --- small disks ------------------------------------------------------------------------------ */

RUNS_CASE("space");

static struct model all_new(unsigned every)
{
    struct model next = state.model;
    for (unsigned i = 0; i < MODEL_KEYS; i += every)
        next.versions[i] = state_draw_version();
    return next;
}

static void fill_small_disk(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 64 * MB);
    state_fill(1, VALUE_BYTES);
    state_checkpoint(FEW);
    const struct model next = all_new(MANY);
    state_leave_free(5 * MB / 2);
    ck_assert_int_eq(state_save(&next, "lost"), WIRE_FULL);
    state_assert();
    state_leave_free(64 * MB);
    state_checkpoint(FEW);
    ck_assert_uint_eq(state.tree->runs.end, 2);
    state_assert_after_restart();
    base_close(&state.lmdb);
}

TEST(test_run_that_finds_the_disk_full_leaves_nothing)
{
    small_disk_run(fill_small_disk, NULL);
}

static void save_in_reserved_space(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 84 * MB);
    state_fill(1, VALUE_BYTES);
    const struct model next = all_new(MANY);
    uint64_t reserved = state.base->ops->compaction->reserve(state.lmdb, state_weigh(&next));
    ck_assert_uint_ge(reserved, 2 * state_weigh(&next));
    ck_assert_uint_lt(state.base->ops->compaction->reserve(state.lmdb, 64 * MB), 44 * MB);
    ck_assert_uint_ge(tree_free_bytes(state.tree), 2 * STORE_LOW_BYTES - MB);
    state_leave_free(0);
    ck_assert_int_eq(state_save(&next, "image"), WIRE_OK);
    for (int i = 0; i < STEPS; i++)
        state_step();
    ck_assert_msg(state.tree->merge.moved_bytes == 0, "a merge has used the checkpoint's space");
    state.base->ops->compaction->reserve(state.lmdb, 0);
    state_merge_all();
    state_assert();
    base_close(&state.lmdb);
}

/* A reservation leaves the logs their space. */
TEST(test_checkpoint_and_merge_use_reserved_space_after_another_program_fills_the_disk)
{
    small_disk_run(save_in_reserved_space, NULL);
}

static void delete_on_a_small_disk(void *context)
{
    uint64_t spare;
    (void)context;
    small_disk_mount(base_directory, 256 * MB);
    state_fill(1, VALUE_BYTES);
    add_cold_data(10000);
    for (int i = 0; i < 20; i++)
        change(0, MODEL_KEYS, FEW, false);
    state_leave_free(
        state.base->ops->need(state.lmdb, MODEL_KEYS / FEW / 4 * state.tree->page_bytes, &spare));
    change(0, MODEL_KEYS, 4 * FEW, true);
    base_close(&state.lmdb);
}

/* Else the log could never be cut, and deletes would free nothing. */
TEST(test_space_that_is_kept_for_a_checkpoint_suffices_for_deletes_from_all_runs)
{
    small_disk_run(delete_on_a_small_disk, NULL);
}

static void merge_on_a_small_disk(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 64 * MB);
    state_fill(1, VALUE_BYTES);
    for (int i = 0; i < 5; i++)
        change((unsigned)i, MODEL_KEYS, FEW, false);
    uint64_t before = state.tree->run_bytes;
    state_leave_free(STORE_RESERVE_BYTES + 2 * MB);
    for (int i = 0; i < STEPS; i++)
        state_step();
    ck_assert_uint_lt(state.tree->run_bytes, 2 * before / 3);
    state_assert();
    base_close(&state.lmdb);
}

/* Beside the space of the logs, the merge needs far less than the state has. */
TEST(test_runs_shrink_on_a_disk_that_fills_up)
{
    small_disk_run(merge_on_a_small_disk, NULL);
}

/* --- readers ---------------------------------------------------------------------------------- */

static void *read_until_told(void *context)
{
    char room[WIRE_KEY_BYTES_MAX];
    while (!atomic_load((atomic_bool *)context)) {
        struct buf *value = state.base->ops->get(state.lmdb, state_key(1, room));
        if (value == NULL || value->size != VALUE_BYTES)
            abort();
        buf_unref(&value);
    }
    return NULL;
}

TEST(test_runs_are_read_while_they_are_written_and_merged)
{
    pthread_t reader;
    atomic_bool is_done = false;
    state_fill(1, VALUE_BYTES);
    change(1, 2, 1, true);
    change(1, MODEL_KEYS, FEW, false);
    ck_assert_uint_eq(count_runs(), 1);
    ck_assert_int_eq(pthread_create(&reader, NULL, read_until_told, &is_done), 0);
    while (state.tree->runs.first == 0) {
        change(0, MODEL_KEYS, MANY, false);
        state_step();
    }
    atomic_store(&is_done, true);
    pthread_join(reader, NULL);
}

/* --- damage ----------------------------------------------------------------------------------- */

RUNS_CASE("damaged_runs");

static void open_and_read(void *context)
{
    (void)context;
    if (base_open(base_directory, &state.lmdb, base_problem) != WIRE_OK)
        _exit(WIRE_EXIT_STORAGE);
    state.base = base_interface(state.lmdb);
    state_assert();
}

/* Flips a bit of the first record of a table from that key on, or deletes the record. */
static void damage(enum table table, struct span from, bool deletes)
{
    MDB_txn *txn;
    MDB_cursor *cursor;
    MDB_val key = database_val(from);
    MDB_val record;
    ck_assert_int_eq(mdb_txn_begin(state.lmdb->db.env, NULL, 0, &txn), 0);
    ck_assert_int_eq(mdb_cursor_open(txn, state.lmdb->db.tables[table], &cursor), 0);
    ck_assert_int_eq(mdb_cursor_get(cursor, &key, &record, MDB_SET_RANGE), 0);
    uint8_t *bytes = wire_alloc(record.mv_size);
    memcpy(bytes, record.mv_data, record.mv_size);
    bytes[sizeof(uint64_t)] ^= 1;
    record.mv_data = bytes;
    ck_assert_int_eq(deletes ? mdb_cursor_del(cursor, 0)
                             : mdb_cursor_put(cursor, &key, &record, MDB_CURRENT),
                     0);
    ck_assert_int_eq(mdb_txn_commit(txn), 0);
    free(bytes);
}

TEST_LOOP(test_damaged_record_of_a_run_ends_the_process, 0, 3)
{
    uint8_t room[WIRE_KEY_BYTES_MAX];
    state_fill(1, VALUE_BYTES);
    state_checkpoint(FEW);
    if (_i < 2)
        damage(RUNS, runs_key(0, span_text(_i == 1 ? "k" : ""), room), _i == 0);
    else
        damage(META, span_text(RUNS_NAME), false);
    base_close(&state.lmdb);
    ck_assert_int_eq(capture_run(open_and_read, NULL).status, WIRE_EXIT_STORAGE);
}

TEST(test_run_with_a_damaged_list_of_keys_is_read_and_merged)
{
    uint8_t room[WIRE_KEY_BYTES_MAX];
    state_fill(1, VALUE_BYTES);
    state_checkpoint(FEW);
    damage(RUNS, runs_key(0, span_text(""), room), false);
    state_assert_after_restart();
    state_merge_all();
    state_assert();
}

static bool skip(void *context, struct span key, struct span value)
{
    (void)context;
    (void)key;
    (void)value;
    return true;
}

static void open_and_scan(void *context)
{
    (void)context;
    state_open();
    state.base->ops->scan(state.base->self, span_text(""), false, skip, NULL);
}

static bool is_any(void *context, struct span key)
{
    (void)context;
    (void)key;
    return true;
}

static void open_and_skip(void *context)
{
    (void)context;
    state_open();
    state.base->ops->scan_except(state.lmdb, span_text(""), false, is_any, skip, NULL);
}

static void open_and_merge(void *context)
{
    (void)context;
    state_open();
    state_merge_all();
}

/* Else a scan would go on with older values in place of the rest of the run, and a merge would put
 * the value under another key. The bits are in the run's number, and in the key. */
TEST_LOOP(test_scan_or_merge_that_meets_a_damaged_key_ends_the_process, 0, 9)
{
    void (*const ways[])(void *) = {open_and_scan, open_and_skip, open_and_merge};
    static const struct {
        size_t at;
        uint8_t bits;
    } flips[] = {{RUNS_NUMBER_BYTES - 1, 1}, {RUNS_NUMBER_BYTES - 1, 2}, {RUNS_NUMBER_BYTES, 1}};
    char key[WIRE_KEY_BYTES_MAX];
    uint8_t room[WIRE_KEY_BYTES_MAX];
    state_fill(1, VALUE_BYTES);
    change(0, MODEL_KEYS, FEW, false);
    base_close(&state.lmdb);
    ck_assert_int_eq(capture_run(open_and_scan, NULL).status, 0);
    state_flip(runs_key(0, state_key(MODEL_KEYS / 2, key), room), flips[_i / 3].at,
               flips[_i / 3].bits);
    ck_assert_int_eq(capture_run(ways[_i % 3], NULL).status, WIRE_EXIT_STORAGE);
}

static void open_and_get(void *number)
{
    char key[WIRE_KEY_BYTES_MAX];
    state_open();
    struct buf *value = state.base->ops->get(state.lmdb, state_key(*(unsigned *)number, key));
    buf_unref(&value);
}

/* Else the read would find the older value in the tree. The key becomes lower or higher, and is in
 * the middle or at the end of the run. In the last case the run's number is damaged. */
TEST_LOOP(test_read_of_a_key_that_is_damaged_in_a_run_ends_the_process, 0, 5)
{
    char key[WIRE_KEY_BYTES_MAX];
    uint8_t room[WIRE_KEY_BYTES_MAX];
    unsigned number = _i < 2 ? MODEL_KEYS / 2 : MODEL_KEYS - FEW;
    state_fill(1, VALUE_BYTES);
    change(0, MODEL_KEYS, FEW, false);
    base_close(&state.lmdb);
    ck_assert_int_eq(capture_run(open_and_get, &number).status, 0);
    state_flip(runs_key(0, state_key(number, key), room), RUNS_NUMBER_BYTES - (_i == 4),
               _i % 2 == 1 || _i == 4 ? 4 : 1);
    ck_assert_int_eq(capture_run(open_and_get, &number).status, WIRE_EXIT_STORAGE);
}

/* The second run has a newer value of the key. */
TEST(test_merge_verifies_the_records_that_it_only_deletes)
{
    char value[MODEL_LARGE_BYTES];
    state_fill(1, VALUE_BYTES);
    change(0, MODEL_KEYS, FEW, false);
    struct span older = state_value(state.model.versions[MODEL_KEYS / 2], value);
    change(0, MODEL_KEYS, FEW, false);
    base_close(&state.lmdb);
    state_flip(older, 0, 1);
    ck_assert_int_eq(capture_run(open_and_merge, NULL).status, WIRE_EXIT_STORAGE);
}

RUNS_CASE("leftovers");

/* The view keeps the finished copy from replacing the old file. */
TEST(test_compacted_copy_follows_runs_merges_and_an_unfinished_run)
{
    state_fill(1, VALUE_BYTES);
    for (int i = 0; i < 3; i++)
        state_checkpoint(1);
    state_merge_all();
    state_checkpoint(FEW);
    base_close(&state.lmdb);
    ck_assert_int_eq(capture_run(work_and_die, (char[]){"checkpoint.part"}).status, MODEL_KILLED);
    state.dice.state++;
    state_open();
    void *view = state.base->ops->view_open(state.lmdb);
    state.base->ops->compaction->set_live(state.lmdb, 0);
    for (int i = 0; i < STEPS; i++)
        state_step();
    ck_assert(state.lmdb->db.compaction.large[COMPACTION_RUNS].has_begun);
    state_checkpoint(FEW);
    ck_assert(tree_merge_step(state.tree));
    state_checkpoint(FEW);
    state.base->ops->view_close(view);
    uint64_t before = state.tree->extent;
    state_step();
    ck_assert_uint_lt(state.tree->extent, before);
    state_assert_after_restart();
}

/* Runs take the filter's bits in turn. Old keys under a reused bit would slow reads down. */
TEST(test_new_run_clears_its_own_bit_in_the_filter_and_no_other)
{
    const uint64_t hash = 1;
    state_fill(1, VALUE_BYTES);
    run_filter_add(state.tree->filter, 0, hash);
    run_filter_add(state.tree->filter, 1, hash);
    state_checkpoint(FEW);
    ck_assert_uint_eq(run_filter_find(state.tree->filter, hash), runs_bit(1));
}
