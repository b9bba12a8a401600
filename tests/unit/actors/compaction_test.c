/* The files of the state and of the log give disk space back, while they are read and written. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "actors/storage/lmdb/compaction.h"
#include "actors/storage/lmdb/database.h"
#include "actors/os/crash.h"
#include "actors/os/disk.h"
#include "tests/unit/actors/base_stand.h"
#include "tests/unit/actors/small_disk.h"
#include "tests/unit/actors/state_model.h"
#include "tests/unit/actors/store_stand.h"
#include "tests/unit/support/capture.h"
#include "tests/unit/support/test.h"

#define MB ((uint64_t)1 << 20)

enum {
    KEYS = 3000,
    KEPT_EVERY = 8,      /* of the keys, those that survive the deletes */
    VALUE_BYTES = 20000, /* so that they take more than one step to copy */
    STEPS_MAX = 100,     /* of any compaction here */
    KILLED = -1,
};

static wire_time now;

/* 0: there is no such file. */
static uint64_t bytes_of(const char *directory, const char *name)
{
    char path[PATH_MAX];
    struct stat status;
    snprintf(path, sizeof path, "%s/%s", directory, name);
    return stat(path, &status) == 0 ? (uint64_t)status.st_size : 0;
}

/* --- the state --------------------------------------------------------------------------------- */

static struct base *lmdb;
static const struct smr_base *base;
static uint8_t fills[KEYS]; /* the byte that each key's value consists of; 0: it has no value */

static void open_state(void)
{
    lmdb = base_open_good();
    base = base_interface(lmdb);
}

static void put(unsigned number, uint8_t fill)
{
    static uint8_t value[VALUE_BYTES];
    char key[16];
    snprintf(key, sizeof key, "k%05u", number);
    memset(value, fill, sizeof value);
    base->ops->put(base->self, span_text(key), span_of(value, fill == 0 ? 0 : sizeof value));
    fills[number] = fill;
}

static void tell_live(void)
{
    uint64_t live = 0;
    for (unsigned i = 0; i < KEYS; i++)
        live += fills[i] == 0 ? 0 : VALUE_BYTES;
    base->ops->compaction->set_live(base->self, live);
}

static void commit(const char *image)
{
    ck_assert_int_eq(base->ops->commit(base->self, span_text(image)), WIRE_OK);
    tell_live();
}

static void fill_state(void)
{
    open_state();
    base->ops->begin(base->self);
    for (unsigned i = 0; i < KEYS; i++)
        put(i, 1);
    commit("all");
}

static void delete_most(void)
{
    base->ops->begin(base->self);
    for (unsigned i = 0; i < KEYS; i++)
        if (i % KEPT_EVERY != 0)
            put(i, 0);
    commit("few");
}

static bool is_state_large(void)
{
    return bytes_of(base_directory, "state/data.mdb") >= (uint64_t)KEYS * VALUE_BYTES;
}

static bool has_state_copy(void)
{
    return bytes_of(base_directory, "state/making/data.mdb") > 0;
}

static void step_state(void)
{
    wire_time next = base->ops->compaction->step(base->self, now);
    ck_assert_uint_gt(next, now);
    now = next;
}

static void step_state_often(void)
{
    for (int i = 0; i < STEPS_MAX; i++)
        step_state();
}

static void begin_state_copy(void)
{
    for (int i = 0; i < STEPS_MAX && !has_state_copy(); i++)
        step_state();
    ck_assert(has_state_copy() && is_state_large());
}

static bool count_pair(void *context, struct span key, struct span value)
{
    char text[16] = "";
    memcpy(text, key.data + 1, key.size - 1);
    ck_assert_uint_eq(value.size, VALUE_BYTES);
    ck_assert_uint_eq(value.data[0], fills[strtoul(text, NULL, 10)]);
    ++*(unsigned *)context;
    return true;
}

static unsigned count_expected(void)
{
    unsigned count = 0;
    for (unsigned i = 0; i < KEYS; i++)
        count += fills[i] != 0;
    return count;
}

static void assert_state(const char *image)
{
    unsigned count = 0;
    base->ops->scan(base->self, span_text(""), false, count_pair, &count);
    ck_assert_uint_eq(count, count_expected());
    base_assert_image(base, image);
}

/* It is small, takes another checkpoint, and the next process finds all of that. */
static void end_compacted(const char *image)
{
    ck_assert(!is_state_large() && !has_state_copy());
    assert_state(image);
    base->ops->begin(base->self);
    put(1, 9);
    commit("later");
    base_close(&lmdb);
    open_state();
    assert_state("later");
    base_close(&lmdb);
}

TEST_CASE("compaction", "compaction", .setup = base_setup, .teardown = base_teardown,
          .timeout_s = 120, .tags = "disk");

TEST(test_state_is_compacted_once_it_has_been_oversized_for_a_while)
{
    fill_state();
    step_state_often();
    ck_assert(is_state_large() && !has_state_copy());
    delete_most();
    wire_time deleted = now;
    begin_state_copy();
    ck_assert_uint_ge(now, deleted + COMPACTION_PATIENCE);
    step_state_often();
    ck_assert_uint_lt(bytes_of(base_directory, "state/data.mdb"), 10 * MB);
    end_compacted("few");
}

/* Each checkpoint changes, adds and deletes keys on both sides of the copy's position. */
TEST(test_compacted_state_has_the_checkpoints_that_were_made_meanwhile)
{
    uint8_t round = 1;
    fill_state();
    delete_most();
    begin_state_copy();
    while (has_state_copy()) {
        ck_assert_uint_lt(++round, STEPS_MAX);
        base->ops->begin(base->self);
        for (unsigned i = round * KEPT_EVERY; i + KEPT_EVERY < KEYS; i += 10 * KEPT_EVERY) {
            put(i, round);
            put(i + 1, round);
            put(i + KEPT_EVERY, 0);
        }
        commit("changed");
        step_state();
    }
    end_compacted("changed");
}

TEST(test_view_keeps_its_file_until_it_is_closed)
{
    unsigned count = 0;
    fill_state();
    delete_most();
    begin_state_copy();
    void *view = base->ops->view_open(base->self);
    step_state_often();
    ck_assert(is_state_large());
    base->ops->view_scan(view, span_text(""), false, count_pair, &count);
    ck_assert_uint_eq(count, count_expected());
    base->ops->begin(base->self);
    put(0, 0);
    put(KEYS - 1, 2);
    commit("viewed");
    base->ops->view_close(view);
    step_state();
    end_compacted("viewed");
}

TEST(test_snapshot_ends_a_compaction_and_is_compacted_once_it_is_installed)
{
    fill_state();
    delete_most();
    begin_state_copy();
    memset(fills, 0, sizeof fills);
    base->ops->stage(base->self, true);
    put(5, 5);
    step_state_often();
    ck_assert_int_eq(base->ops->stage_commit(base->self, span_text("mark")), WIRE_OK);
    step_state_often();
    ck_assert(is_state_large() && !has_state_copy());
    ck_assert_int_eq(base->ops->install(base->self, span_text("snapshot")), WIRE_OK);
    tell_live();
    step_state_often();
    end_compacted("snapshot");
}

static void *read_until_told(void *context)
{
    while (!atomic_load((atomic_bool *)context)) {
        struct buf *value = base->ops->get(base->self, span_text("k00008"));
        if (value == NULL || value->size != VALUE_BYTES)
            abort();
        buf_unref(&value);
    }
    return NULL;
}

TEST(test_state_is_read_while_its_file_is_replaced)
{
    pthread_t reader;
    atomic_bool is_done = false;
    fill_state();
    delete_most();
    begin_state_copy();
    ck_assert_int_eq(pthread_create(&reader, NULL, read_until_told, &is_done), 0);
    step_state_often();
    atomic_store(&is_done, true);
    pthread_join(reader, NULL);
    end_compacted("few");
}

static void compact_and_die(void *place)
{
    setenv("MADKV_CRASH_AT", place, 1);
    crash_arm();
    open_state();
    tell_live();
    step_state_often();
}

TEST_LOOP(test_state_survives_a_crash_at_each_step_of_a_compaction, 0, 3)
{
    static char places[][16] = {"compact.step", "compact.copied", "compact.placed"};
    fill_state();
    delete_most();
    base_close(&lmdb);
    ck_assert_int_eq(capture_run(compact_and_die, places[_i]).status, KILLED);
    open_state();
    assert_state("few");
    tell_live();
    step_state_often();
    end_compacted("few");
}

static void compact_on_a_small_disk(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 128 * MB);
    fill_state();
    delete_most();
    state_leave_free(STORE_RESERVE_BYTES + 5 * MB);
    for (int i = 0; i < STEPS_MAX; i++) {
        step_state();
        ck_assert(is_state_large() && !has_state_copy());
    }
    state_leave_free(24 * MB);
    begin_state_copy();
    state_leave_free(STORE_RESERVE_BYTES);
    step_state();
    ck_assert(is_state_large() && !has_state_copy());
    assert_state("few");
    state_leave_free(24 * MB);
    step_state_often();
    end_compacted("few");
}

TEST(test_compaction_waits_for_disk_space_and_yields_it_to_the_log)
{
    small_disk_run(compact_on_a_small_disk, NULL);
}

static void replace_on_a_small_disk(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 128 * MB);
    fill_state();
    delete_most();
    state_leave_free(24 * MB);
    for (int i = 0; i < STEPS_MAX && is_state_large(); i++)
        step_state();
    ck_assert_uint_gt(disk_free_bytes(base_directory), 72 * MB);
    base_close(&lmdb);
}

/* The free pages of the old file counted as room. The replica refuses writes while it has neither
 * those nor their blocks. */
TEST(test_compaction_on_a_nearly_full_disk_ends_only_when_the_old_file_is_freed)
{
    small_disk_run(replace_on_a_small_disk, NULL);
}

static void copy_on_a_shared_disk(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 128 * MB);
    fill_state();
    delete_most();
    uint64_t before = disk_free_bytes(base_directory);
    begin_state_copy();
    ck_assert_uint_le(disk_free_bytes(base_directory),
                      before - (uint64_t)KEYS / KEPT_EVERY * VALUE_BYTES);
    base_close(&lmdb);
}

/* Else other replicas on the disk would begin their copies in the same space. */
TEST(test_compaction_takes_the_space_for_all_of_its_copy_at_once)
{
    small_disk_run(copy_on_a_shared_disk, NULL);
}

static void compact_damage(void *context)
{
    (void)context;
    open_state();
    tell_live();
    step_state_often();
}

TEST(test_compaction_that_meets_a_damaged_value_ends_the_process)
{
    uint8_t damaged[VALUE_BYTES];
    fill_state();
    delete_most();
    base->ops->begin(base->self);
    put(KEPT_EVERY, 7);
    commit("marked");
    base_close(&lmdb);
    memset(damaged, 7, sizeof damaged);
    state_flip(span_of(damaged, sizeof damaged), 0, 1);
    struct capture ended = capture_run(compact_damage, NULL);
    ck_assert_int_eq(ended.status, WIRE_EXIT_STORAGE);
    ck_assert_ptr_nonnull(strstr(ended.err, "is damaged"));
}

/* --- the log ----------------------------------------------------------------------------------- */

enum { SLOTS = 1500, KEPT_SLOTS = 200 };

static struct store_stand stand;

static void open_log(bool is_small)
{
    char problem[STORE_PROBLEM_BYTES];
    snprintf(stand.path, sizeof stand.path, "%s", base_directory);
    struct store_config config = {.path = stand.path,
                                  .self = {.replica_count = 3},
                                  .tail_bytes = MB,
                                  .cut_bytes = MB,
                                  .is_small = is_small,
                                  .allocates = true};
    store_close(&stand.store);
    ck_assert_msg(store_open(&config, &stand.store, problem) == WIRE_OK, "%s", problem);
    stand.log = store_log(stand.store);
}

static void put_slots(wire_slot from, wire_slot to, uint64_t round)
{
    for (wire_slot slot = from; slot <= to; slot++)
        store_stand_put(&stand, slot, (struct wire_ballot){.round = round}, VALUE_BYTES, 1);
    store_stand_commit(&stand);
}

static void cut_log(wire_slot upto)
{
    stand.log.ops->put_state(stand.log.self,
                             &(struct wire_hard_state){.cut = upto, .chosen = upto});
    stand.log.ops->cut(stand.log.self, upto);
    store_stand_commit(&stand);
}

static void assert_slots(wire_slot from, wire_slot to, uint64_t round)
{
    for (wire_slot slot = from; slot <= to; slot++) {
        struct smr_log_entry entry;
        ck_assert_int_eq(stand.log.ops->read(stand.log.self, slot, &entry), WIRE_OK);
        ck_assert_uint_eq(entry.ballot.round, round);
        buf_unref(&entry.batch);
    }
}

static void step_log_until(bool has_copy)
{
    for (int i = 0; (bytes_of(base_directory, "making/data.mdb") > 0) != has_copy; i++) {
        ck_assert_int_lt(i, STEPS_MAX);
        now = stand.log.ops->compact(stand.log.self, now);
    }
}

/* Meanwhile slots that were copied are cut or accepted again, and new ones come. */
TEST(test_log_that_was_cut_is_compacted_while_it_takes_commits)
{
    const wire_slot cut = SLOTS - KEPT_SLOTS;
    open_log(false);
    put_slots(1, SLOTS, 1);
    cut_log(cut);
    step_log_until(true);
    cut_log(cut + 10);
    put_slots(cut + 11, cut + 50, 2);
    put_slots(SLOTS + 1, SLOTS + 50, 1);
    step_log_until(false);
    ck_assert_uint_lt(bytes_of(base_directory, "data.mdb"), 8 * MB);
    put_slots(SLOTS + 51, SLOTS + 100, 1);
    for (int life = 0; life < 2; life++) {
        ck_assert_ptr_null(store_damage(stand.store));
        assert_slots(cut + 11, cut + 50, 2);
        assert_slots(cut + 51, SLOTS + 100, 1);
        open_log(false);
    }
    store_close(&stand.store);
}

static void compact_on_a_short_disk(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 80 * MB);
    open_log(false);
    stand.store->tail_bytes = 96 * MB;
    put_slots(1, SLOTS, 1);
    cut_log(SLOTS);
    state_leave_free(4 * MB);
    for (int i = 0; bytes_of(base_directory, "data.mdb") > MB; i++) {
        ck_assert_int_lt(i, STEPS_MAX);
        now = stand.log.ops->compact(stand.log.self, now);
    }
    store_close(&stand.store);
}

/* The state cannot use the free pages in the log's file. */
TEST(test_log_gives_its_free_pages_to_a_short_disk)
{
    small_disk_run(compact_on_a_short_disk, NULL);
}

/* Returns the disk's free bytes once the log has heard of that need. */
static uint64_t free_for_checkpoint(uint64_t need)
{
    stand.log.ops->leave(stand.log.self, need, 0);
    ck_assert_int_eq(store_settle(stand.store), 0);
    now = stand.log.ops->compact(stand.log.self, now);
    return disk_free_bytes(base_directory);
}

static void need_room_beside_a_long_log(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 80 * MB);
    open_log(false);
    put_slots(1, SLOTS, 1);
    ck_assert_int_eq(store_settle(stand.store), 0);
    state_leave_free(0);
    ck_assert_uint_lt(free_for_checkpoint(5 * MB), MB); /* no page is free */
    free_for_checkpoint(0);
    cut_log(SLOTS - KEPT_SLOTS); /* the rest is too much for a compaction on this disk */
    for (int i = 0; store_unused_bytes(stand.store) < 20 * MB; i++) {
        ck_assert_int_lt(i, STEPS_MAX);
        free_for_checkpoint(0);
    }
    ck_assert_uint_lt(free_for_checkpoint(MB), MB);
    ck_assert_uint_ge(free_for_checkpoint(5 * MB), 5 * MB);
    for (int i = 0; i < 5; i++) { /* another program takes each byte that the log gives */
        state_leave_free(0);
        free_for_checkpoint(5 * MB);
    }
    ck_assert_uint_ge(stand.store->allocated, (uint64_t)WIRE_SPARED_BYTES);
    for (wire_slot last = SLOTS; last < SLOTS + 1000; last += 20) {
        put_slots(last + 1, last + 20, 1);
        cut_log(last);
    }
    store_close(&stand.store);
}

TEST(test_log_with_free_pages_gives_allocated_space_to_a_checkpoint)
{
    small_disk_run(need_room_beside_a_long_log, NULL);
}

static void commit_on_a_full_disk(void *context)
{
    bool is_small = *(const int *)context == 1;
    small_disk_mount(base_directory, 80 * MB);
    open_log(is_small);
    state_leave_free(0);
    ck_assert(stand.log.ops->is_low(stand.log.self) == !is_small);
    put_slots(1, 1, 1);
    ck_assert_int_eq(store_put_identity(stand.store, store_identity(stand.store)), WIRE_OK);
    wire_slot last = 1;
    for (; !is_small && last < 2000; last += 20) { /* twice the reserved space */
        put_slots(last + 1, last + 20, 1);
        cut_log(last);
    }
    state_leave_free(2 * MB);
    open_log(is_small);
    assert_slots(last, last, 1);
    store_close(&stand.store);
}

/* A server's log refuses new writes then, and goes on with all else in the space that it has
 * reserved. */
TEST_LOOP(test_log_commits_on_a_disk_without_a_free_byte, 0, 2)
{
    small_disk_run(commit_on_a_full_disk, &_i);
}

static void fill_disk_amid_replacement(void *context)
{
    (void)context;
    MDB_env *env;
    char problem[DATABASE_PROBLEM_BYTES];
    small_disk_mount(base_directory, 4 * MB);
    ck_assert_int_eq(database_open_making(base_directory, MB, &env), 0);
    mdb_env_close(env);
    ck_assert_int_eq(database_take_place(base_directory), 0);
    state_leave_free(0);
    ck_assert_int_eq(mdb_env_create(&env), 0);
    ck_assert_int_eq(database_reopen(env, base_directory, MDB_NOTLS, problem, sizeof problem),
                     WIRE_OK);
    mdb_env_close(env);
}

/* It needs a new lock file, which LMDB maps. */
TEST(test_new_file_opens_after_another_program_has_filled_the_disk)
{
    small_disk_run(fill_disk_amid_replacement, NULL);
}
