/* A large state, whose checkpoints are runs (actors/storage/runs.h), against a model in memory. */
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "actors/os/crash.h"
#include "actors/os/disk.h"
#include "actors/storage/base_private.h"
#include "tests/unit/actors/base_stand.h"
#include "tests/unit/actors/small_disk.h"
#include "tests/unit/support/capture.h"
#include "tests/unit/support/sample.h"
#include "tests/unit/support/test.h"
#include "wire/base/random.h"

enum {
    KEYS = 6000,
    VALUE_BYTES = 1000,
    LARGE_BYTES = 3000, /* too large for a run */
    LONG_EVERY = 97,    /* of the keys, those that are too long for a run, or just short enough */
    FEW = 12,           /* a checkpoint of one key in so many is a run of one transaction, ... */
    MANY = 4,           /* ... and this one takes two */
    STEPS_MAX = 200,
    KILLED = -1,
};

/* A key's value, made from this number; 0: it has none. */
struct model {
    uint32_t versions[KEYS];
};

static struct model model;
static struct base *lmdb;
static const struct smr_base *base;
static _Atomic uint8_t format;
static struct wire_random dice;
static wire_time now;

static struct span key_of(unsigned number, char room[WIRE_KEY_BYTES_MAX])
{
    memset(room, '-', WIRE_KEY_BYTES_MAX);
    size_t size = (size_t)snprintf(room, WIRE_KEY_BYTES_MAX, "k%05u", number);
    return span_of(room, number % LONG_EVERY == 0 ? RUNS_KEY_BYTES_MAX + number % 3 : size);
}

static struct span value_of(uint32_t version, char room[LARGE_BYTES])
{
    memset(room, ' ', LARGE_BYTES);
    snprintf(room, LARGE_BYTES, "version %u.", version);
    return span_of(room, version == 0 ? 0 : version % 50 == 0 ? LARGE_BYTES : VALUE_BYTES);
}

static uint64_t count_pairs(const struct model *of)
{
    uint64_t count = 0;
    for (unsigned i = 0; i < KEYS; i++)
        count += of->versions[i] != 0;
    return count;
}

static void open_state(void)
{
    lmdb = base_open_good();
    base = base_interface(lmdb);
    base_set_format(lmdb, &format);
    base->ops->compaction->set_live(base->self, (uint64_t)KEYS * VALUE_BYTES);
}

static void put_differences(const struct model *from, const struct model *to)
{
    char key[WIRE_KEY_BYTES_MAX];
    char value[LARGE_BYTES];
    for (unsigned i = 0; i < KEYS; i++)
        if (from->versions[i] != to->versions[i])
            base->ops->put(base->self, key_of(i, key), value_of(to->versions[i], value));
}

/* Changes about one key in `every`, and deletes a tenth of those. */
static enum wire_error try_checkpoint(unsigned every)
{
    struct model next = model;
    uint64_t changes = 0;
    for (unsigned i = 0; i < KEYS; i++) {
        if (wire_random_below(&dice, every) == 0)
            next.versions[i] = wire_random_below(&dice, 10) == 0
                                   ? 0
                                   : 1 + (uint32_t)wire_random_below(&dice, INT_MAX);
        changes += next.versions[i] != model.versions[i];
    }
    base->ops->announce(base->self, changes, count_pairs(&next));
    base->ops->begin(base->self);
    put_differences(&model, &next);
    enum wire_error error = base->ops->commit(base->self, span_text("image"));
    if (error == WIRE_OK)
        model = next;
    return error;
}

static void checkpoint(unsigned every)
{
    ck_assert_int_eq(try_checkpoint(every), WIRE_OK);
}

static void fill(uint64_t seed)
{
    dice.state = seed;
    model = (struct model){0};
    format = WIRE_RECORD_FORMAT_RUNS;
    open_state();
    checkpoint(1);
}

static void step(void)
{
    now = base->ops->compaction->step(base->self, now);
}

static void step_until_merged(void)
{
    for (int i = 0; runs_count(&lmdb->runs) > 0; i++) {
        ck_assert_int_lt(i, STEPS_MAX);
        step();
    }
}

/* --- comparing with the model ------------------------------------------------------------------ */

/* Check's assertions cost a system call each, so the loops here only fail through it. */
struct walk {
    const struct model *model;
    unsigned next; /* no key below it may come */
    unsigned left; /* pairs that are wanted */
};

static void skip_absent(struct walk *walk)
{
    while (walk->next < KEYS && walk->model->versions[walk->next] == 0)
        walk->next++;
}

static bool visit(void *context, struct span key, struct span value)
{
    struct walk *walk = context;
    char key_room[WIRE_KEY_BYTES_MAX];
    char value_room[LARGE_BYTES];
    skip_absent(walk);
    if (walk->next == KEYS || !span_equal(key, key_of(walk->next, key_room)) ||
        !span_equal(value, value_of(walk->model->versions[walk->next], value_room)))
        ck_abort_msg("expected key %u, found '%.6s'", walk->next, (const char *)key.data);
    walk->next++;
    return --walk->left > 0;
}

static void assert_scan(unsigned from, bool after, unsigned count)
{
    char key[WIRE_KEY_BYTES_MAX];
    struct walk walk = {.model = &model, .next = from + after, .left = count};
    base->ops->scan(base->self, key_of(from, key), after, visit, &walk);
    skip_absent(&walk);
    if (walk.left > 0 && walk.next < KEYS)
        ck_abort_msg("the scan ended before key %u", walk.next);
}

static void assert_view(void *view, const struct model *then)
{
    struct walk walk = {.model = then, .left = UINT_MAX};
    base->ops->view_scan(view, span_text(""), false, visit, &walk);
    ck_assert_uint_eq(UINT_MAX - walk.left, count_pairs(then));
    ck_assert_uint_eq(base->ops->view_pairs(view), count_pairs(then));
    base->ops->view_close(view);
}

static void assert_state(void)
{
    char key[WIRE_KEY_BYTES_MAX];
    char value[LARGE_BYTES];
    for (unsigned i = 0; i < KEYS; i += sample_step()) {
        struct buf *found = base->ops->get(base->self, key_of(i, key));
        if (!span_equal(buf_span(found), value_of(model.versions[i], value)))
            ck_abort_msg("key %u has a wrong value", i);
        buf_unref(&found);
    }
    for (unsigned i = 0; i < KEYS; i += 5 * LONG_EVERY) {
        assert_scan(i, i % 2 == 0, 3);
        assert_scan(i + 1, i % 2 == 0, 3);
    }
    assert_view(base->ops->view_open(base->self), &model);
}

static void assert_state_after_restart(void)
{
    base_close(&lmdb);
    open_state();
    assert_state();
}

static void teardown(void)
{
    base_close(&lmdb);
    base_teardown();
}

TEST_CASE("runs", "runs", .setup = base_setup, .teardown = teardown, .timeout_s = 120,
          .tags = "disk");

/* Checkpoints of each kind, restarts and views come at every stage of a merge. */
TEST_LOOP(test_state_with_runs_is_the_model, 0, is_sample() ? 1 : 3)
{
    unsigned merges = 0;
    unsigned runs_meanwhile = 0; /* checkpoints while a merge copied the later runs */
    fill((uint64_t)_i);
    while (merges < 3 || runs_meanwhile < 3) {
        struct model before = model;
        uint32_t first = lmdb->runs.first;
        void *view = base->ops->view_open(base->self);
        checkpoint((unsigned[]){FEW, FEW, MANY, 100}[wire_random_below(&dice, 4)]);
        runs_meanwhile += lmdb->compaction.copy != NULL && lmdb->compaction.later.has_begun;
        step();
        assert_view(view, &before);
        for (uint64_t steps = wire_random_below(&dice, 2); steps > 0; steps--)
            step();
        merges += lmdb->runs.first > first;
        if (wire_random_below(&dice, 12) == 0)
            assert_state_after_restart();
        else
            assert_state();
    }
}

TEST(test_directory_that_older_programs_open_gets_no_run)
{
    fill(1);
    format = WIRE_RECORD_FORMAT_RUNS - 1;
    checkpoint(FEW);
    ck_assert_uint_eq(lmdb->tables[RUNS], 0);
    format = WIRE_RECORD_FORMAT_RUNS;
    checkpoint(FEW);
    ck_assert_uint_eq(runs_count(&lmdb->runs), 1);
    assert_state();
}

/* A long view keeps the merged file from replacing the old one. */
TEST(test_checkpoints_go_into_the_tree_when_there_are_too_many_runs)
{
    fill(1);
    struct model before = model;
    void *view = base->ops->view_open(base->self);
    for (int i = 0; i < RUNS_MAX + 2; i++) {
        checkpoint(FEW);
        step();
    }
    ck_assert_uint_eq(runs_count(&lmdb->runs), RUNS_MAX);
    assert_view(view, &before);
    assert_state();
    step_until_merged();
    checkpoint(FEW); /* its bit in the filter was the first run's */
    ck_assert_uint_eq(lmdb->runs.end, RUNS_MAX + 1);
    assert_state();
    assert_state_after_restart();
}

TEST(test_few_runs_are_merged_only_for_scans)
{
    fill(1);
    checkpoint(FEW);
    checkpoint(FEW);
    for (int i = 0; i < STEPS_MAX; i++)
        step();
    ck_assert_uint_eq(runs_count(&lmdb->runs), 2);
    for (unsigned i = 0; i < 2 * KEYS; i++)
        assert_scan(i % KEYS, false, 2);
    step_until_merged();
    assert_state();
}

TEST(test_snapshot_replaces_the_runs_only_when_it_is_installed)
{
    const struct model snapshot = {.versions = {[1] = 1, [KEYS - 1] = 2}};
    fill(1);
    checkpoint(MANY);
    base->ops->stage(base->self, true);
    put_differences(&(struct model){0}, &snapshot);
    ck_assert_int_eq(base->ops->stage_commit(base->self, span_text("mark")), WIRE_OK);
    checkpoint(FEW);
    assert_state_after_restart();
    ck_assert_int_eq(base->ops->install(base->self, span_text("snapshot")), WIRE_OK);
    model = snapshot;
    assert_state();
    checkpoint(1);
    checkpoint(FEW);
    ck_assert_uint_eq(runs_count(&lmdb->runs), 1);
    assert_state();
    assert_state_after_restart();
}

static void work_and_die(void *place)
{
    setenv("MADKV_CRASH_AT", place, 1);
    crash_arm();
    open_state();
    if (strncmp(place, "checkpoint", strlen("checkpoint")) == 0)
        checkpoint(MANY);
    step_until_merged();
}

TEST_LOOP(test_runs_survive_a_crash_amid_a_checkpoint_or_a_merge, 0, is_sample() ? 5 : 10)
{
    static char places[][20] = {"checkpoint.part", "checkpoint.before", "compact.step:2",
                                "compact.copied", "compact.placed"};
    fill(1);
    while (_i / 2 >= 2 ? 2 * lmdb->run_bytes < lmdb->pairs : lmdb->runs.end < (unsigned)_i % 2)
        checkpoint(MANY);
    base_close(&lmdb);
    ck_assert_int_eq(capture_run(work_and_die, places[_i / 2]).status, KILLED);
    dice.state++;
    open_state();
    assert_state();
    checkpoint(_i % 2 == 0 ? FEW : 100);
    assert_state();
    checkpoint(FEW);
    assert_state_after_restart();
}

/* Another program takes all of the small disk but so many bytes. */
static void leave_free(uint64_t bytes)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/filler", base_directory);
    int filler = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    off_t taken = (off_t)(disk_free_bytes(base_directory) - bytes);
    ck_assert_int_eq(posix_fallocate(filler, 0, taken), 0);
    close(filler);
}

static void fill_small_disk(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 256 << 20);
    fill(1);
    checkpoint(FEW);
    base->ops->announce(base->self, KEYS / MANY, KEYS);
    base->ops->begin(base->self);
    ck_assert(lmdb->run.is_open);
    leave_free(3 << 20);
    put_differences(&(struct model){0}, &model);
    ck_assert_int_eq(base->ops->commit(base->self, span_text("lost")), WIRE_FULL);
    assert_state();
    leave_free(200 << 20);
    checkpoint(MANY);
    ck_assert_uint_eq(runs_count(&lmdb->runs), 2);
    assert_state_after_restart();
    base_close(&lmdb);
}

TEST(test_run_that_finds_the_disk_full_leaves_nothing)
{
    small_disk_run(fill_small_disk, NULL);
}

static void delete_on_a_small_disk(void *context)
{
    uint64_t spare;
    (void)context;
    small_disk_mount(base_directory, 512 << 20);
    fill(1);
    for (int i = 0; i < BASE_RUNS_MERGED; i++)
        checkpoint(MANY);
    struct model fewer = model;
    for (unsigned i = 0; i < KEYS; i += FEW)
        fewer.versions[i] = 0;
    leave_free(base->ops->need(base->self, (size_t)KEYS / FEW * 1536, &spare));
    base->ops->announce(base->self, KEYS / FEW, count_pairs(&fewer));
    base->ops->begin(base->self);
    put_differences(&model, &fewer);
    ck_assert_int_eq(base->ops->commit(base->self, span_text("fewer")), WIRE_OK);
    model = fewer;
    assert_state();
    base_close(&lmdb);
}

/* Else the log could never be cut, and deletes would free nothing. */
TEST(test_space_that_is_kept_for_a_checkpoint_suffices_for_deletes_from_all_runs)
{
    small_disk_run(delete_on_a_small_disk, NULL);
}

static void merge_on_a_small_disk(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 256 << 20);
    fill(1);
    checkpoint(FEW);
    leave_free(2 * STORE_LOW_BYTES + lmdb->pairs);
    step_until_merged();
    assert_state_after_restart(); /* by which the old file's space is free */
    leave_free(2 * STORE_LOW_BYTES + lmdb->pairs);
    checkpoint(FEW);
    ck_assert_uint_eq(runs_count(&lmdb->runs), 0);
    assert_state();
    base_close(&lmdb);
}

TEST(test_disk_that_fills_up_is_rid_of_runs)
{
    small_disk_run(merge_on_a_small_disk, NULL);
}

static void *read_until_told(void *context)
{
    while (!atomic_load((atomic_bool *)context)) {
        struct buf *value = base->ops->get(base->self, span_text("z"));
        if (!span_equal(buf_span(value), span_text("new")))
            abort();
        buf_unref(&value);
    }
    return NULL;
}

TEST(test_runs_are_read_while_they_are_written_and_merged)
{
    pthread_t reader;
    atomic_bool is_done = false;
    fill(1);
    base->ops->announce(base->self, KEYS / FEW, 0);
    base->ops->begin(base->self);
    base_put_text(base, "z", "new");
    base_commit_whole(base);
    ck_assert_uint_eq(runs_count(&lmdb->runs), 1);
    ck_assert_int_eq(pthread_create(&reader, NULL, read_until_told, &is_done), 0);
    while (lmdb->runs.first == 0) {
        checkpoint(MANY);
        step();
    }
    atomic_store(&is_done, true);
    pthread_join(reader, NULL);
}

static void open_and_read(void *context)
{
    (void)context;
    if (base_open(base_directory, &lmdb, base_problem) != WIRE_OK)
        _exit(WIRE_EXIT_STORAGE);
    base = base_interface(lmdb);
    assert_state();
}

/* Flips a bit of the first record of a table from that key on, or deletes the record. */
static void damage(enum table table, struct span from, bool deletes)
{
    MDB_txn *txn;
    MDB_cursor *cursor;
    MDB_val key = database_val(from);
    MDB_val record;
    ck_assert_int_eq(mdb_txn_begin(lmdb->env, NULL, 0, &txn), 0);
    ck_assert_int_eq(mdb_cursor_open(txn, lmdb->tables[table], &cursor), 0);
    ck_assert_int_eq(mdb_cursor_get(cursor, &key, &record, MDB_SET_RANGE), 0);
    uint8_t *bytes = wire_alloc(record.mv_size);
    memcpy(bytes, record.mv_data, record.mv_size);
    bytes[BASE_HASH_BYTES] ^= 1;
    record.mv_data = bytes;
    ck_assert_int_eq(deletes ? mdb_cursor_del(cursor, 0)
                             : mdb_cursor_put(cursor, &key, &record, MDB_CURRENT),
                     0);
    ck_assert_int_eq(mdb_txn_commit(txn), 0);
    free(bytes);
}

TEST_LOOP(test_damaged_record_of_a_run_ends_the_process, 0, 4)
{
    uint8_t room[WIRE_KEY_BYTES_MAX];
    fill(1);
    checkpoint(FEW);
    if (_i < 3)
        damage(RUNS, runs_key(0, span_text(_i == 2 ? "k" : ""), room), _i == 0);
    else
        damage(META, span_text(RUNS_NAME), false);
    base_close(&lmdb);
    ck_assert_int_eq(capture_run(open_and_read, NULL).status, WIRE_EXIT_STORAGE);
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
    open_state();
    base->ops->scan(base->self, span_text(""), false, skip, NULL);
}

/* Flips bits in the run's number wherever the closed file has that key. */
static void damage_number(struct span stored_key, int bits)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/state/data.mdb", base_directory);
    int file = open(path, O_RDWR | O_CLOEXEC);
    size_t size = (size_t)lseek(file, 0, SEEK_END);
    uint8_t *bytes = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    ck_assert_ptr_ne(bytes, MAP_FAILED);
    for (uint8_t *at = bytes;
         (at = memmem(at, size - (size_t)(at - bytes), stored_key.data, stored_key.size)) != NULL;)
        at[RUNS_NUMBER_BYTES - 1] ^= (uint8_t)bits;
    munmap(bytes, size);
    close(file);
}

/* Else the scan would go on with older values in place of the rest of the run. */
TEST_LOOP(test_scan_that_meets_a_damaged_run_number_ends_the_process, 1, 3)
{
    char key[WIRE_KEY_BYTES_MAX];
    uint8_t room[WIRE_KEY_BYTES_MAX];
    unsigned number = KEYS / 2;
    fill(1);
    struct model before = model;
    checkpoint(FEW);
    base_close(&lmdb);
    while (model.versions[number] == before.versions[number] || model.versions[number] % 50 == 0)
        number++;
    ck_assert_int_eq(capture_run(open_and_scan, NULL).status, 0);
    damage_number(runs_key(0, key_of(number, key), room), _i);
    ck_assert_int_eq(capture_run(open_and_scan, NULL).status, WIRE_EXIT_STORAGE);
}

TEST_CASE("runs", "leftovers", .setup = base_setup, .teardown = teardown, .timeout_s = 120,
          .tags = "disk");

/* The view keeps the finished copy from replacing the old file. */
TEST(test_unfinished_run_leaves_the_copy_of_a_merge_too)
{
    fill(1);
    checkpoint(FEW);
    base_close(&lmdb);
    ck_assert_int_eq(capture_run(work_and_die, (char[]){"checkpoint.part"}).status, KILLED);
    dice.state++;
    open_state();
    void *view = base->ops->view_open(base->self);
    atomic_store(&lmdb->run_seeks, UINT32_MAX); /* so a merge is due */
    while (!lmdb->compaction.later.has_begun)
        step();
    checkpoint(FEW);
    base->ops->view_close(view);
    while (lmdb->runs.first == 0)
        step();
    assert_state();
}

/* Runs take the filter's bits in turn. Old keys under a reused bit would slow reads down. */
TEST(test_new_run_clears_its_own_bit_in_the_filter_and_no_other)
{
    const uint64_t hash = 1;
    fill(1);
    run_filter_add(lmdb->filter, 0, hash);
    run_filter_add(lmdb->filter, 1, hash);
    checkpoint(FEW);
    ck_assert_uint_eq(run_filter_find(lmdb->filter, hash), runs_bit(1));
}
