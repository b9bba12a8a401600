/* A real base moves from LMDB's tree into sorted files, amid checkpoints, views, crashes and full disks. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "actors/os/crash.h"
#include "actors/os/disk.h"
#include "tests/unit/actors/small_disk.h"
#include "tests/unit/actors/state_model.h"
#include "tests/unit/support/capture.h"
#include "tests/unit/support/test.h"

#define MB ((uint64_t)1 << 20)

enum { VALUE_BYTES = 1000, STEPS_MAX = 2000 };

/* A state of 6 MB with runs and an expiry index, which takes about fifty steps. */
static void fill(void)
{
    state.step_bytes = 128 << 10;
    state_fill(1, VALUE_BYTES);
    state.format = WIRE_RECORD_FORMAT_EXPIRIES;
    state_checkpoint(12);
    state_checkpoint(12);
    ck_assert_uint_gt(runs_count(&state.tree->runs), 0);
}

static void step_until_sorted(void)
{
    for (int i = 0; !state.lmdb->files.is_state; i++) {
        ck_assert_int_lt(i, STEPS_MAX);
        state_step();
    }
}

static void count_file(void *count, uint64_t id)
{
    (void)id;
    ++*(unsigned *)count;
}

static unsigned count_files(void)
{
    unsigned count = 0;
    ck_assert_int_eq(folder_list(&state.lmdb->disk.folder, count_file, &count), 0);
    return count;
}

static uint64_t bytes_of_lmdb(void)
{
    char path[PATH_MAX];
    struct stat status;
    snprintf(path, sizeof path, "%s/state/data.mdb", base_directory);
    ck_assert_int_eq(stat(path, &status), 0);
    return (uint64_t)status.st_blocks * 512;
}

TEST_CASE("base", "conversion", .setup = base_setup, .teardown = state_teardown, .timeout_s = 120,
          .tags = "disk");

TEST(test_state_stays_in_lmdb_until_the_format_keeps_older_programs_out)
{
    fill();
    for (int i = 0; i < 100; i++)
        state_step();
    ck_assert(!state.lmdb->files.is_state);
    ck_assert_uint_eq(count_files(), 0);
}

TEST(test_checkpoints_and_views_go_on_during_a_conversion)
{
    fill();
    state.format = WIRE_RECORD_FORMAT_SORTED;
    const struct model then = state.model;
    void *view = state.base->ops->view_open(state.lmdb);
    unsigned checkpoints = 0;
    for (; !state.lmdb->files.is_state; checkpoints++) {
        ck_assert_int_lt(checkpoints, STEPS_MAX);
        state_step();
        state_step();
        state_checkpoint(40);
    }
    ck_assert_uint_gt(checkpoints, 10);
    state_step();
    state_assert_view(view, &then);
    ck_assert(state_assert_expiries());
    for (int i = 0; bytes_of_lmdb() > 9 * MB; i++) {
        ck_assert_int_lt(i, STEPS_MAX);
        state_step();
    }
    state_checkpoint(10);
    state_assert();
    state_assert_after_restart();
    ck_assert(state.lmdb->files.is_state && state_assert_expiries());
}

static const char *const crash_points[] = {"sorted.step",  "sorted.step:40",    "sorted.before",
                                           "sorted.after", "checkpoint.before", "merge.step"};

static void convert_and_die(void *point)
{
    setenv("MADKV_CRASH_AT", point, 1);
    crash_arm();
    state_open();
    step_until_sorted();
    state_save(&state.model, "image");
    sorted_key_set(&state.lmdb->files.waste.from, span_text("k00001"));
    sorted_key_set(&state.lmdb->files.waste.to, span_text("k00100"));
    for (int i = 0; i < STEPS_MAX; i++)
        state_step();
}

TEST_EACH(test_crash_leaves_the_tree_or_the_files, crash_points)
{
    fill();
    base_close(&state.lmdb);
    state.format = WIRE_RECORD_FORMAT_SORTED;
    const struct capture capture =
        capture_run(convert_and_die, (void *)(uintptr_t)crash_points[_i]);
    ck_assert_int_eq(capture.status, MODEL_KILLED);
    state_open();
    ck_assert(state.lmdb->files.is_state == (_i >= 3));
    ck_assert_uint_eq(count_files(), state.lmdb->files.file_count);
    state_assert();
    step_until_sorted();
    for (int i = 0; state_db_tree_bytes(&state.lmdb->db) > 0; i++) {
        ck_assert_int_lt(i, STEPS_MAX);
        state_step();
    }
    state_assert();
}

TEST(test_snapshot_ends_a_conversion_and_is_converted_itself)
{
    fill();
    state.format = WIRE_RECORD_FORMAT_SORTED;
    state_step();
    ck_assert_uint_gt(count_files(), 0);
    for (int round = 0; round < 2; round++) { /* into the tree, and then into files */
        state.model.versions[round] = state_draw_version();
        state.base->ops->stage(state.lmdb, true);
        state_put_differences(&(struct model){0}, &state.model);
        ck_assert_int_eq(state.base->ops->stage_commit(state.lmdb, span_text("mark")), WIRE_OK);
        state_step();
        ck_assert(round == 1 || count_files() == 0);
        ck_assert_int_eq(state.base->ops->install(state.lmdb, span_text("image")), WIRE_OK);
        step_until_sorted();
        for (int i = 0; !state_assert_expiries(); i++) {
            ck_assert_int_lt(i, STEPS_MAX);
            state_step();
        }
        state_assert();
    }
}

TEST(test_snapshot_without_pairs_is_installed_where_it_was_staged)
{
    fill();
    state.base->ops->stage(state.lmdb, true);
    ck_assert_int_eq(state.base->ops->stage_commit(state.lmdb, span_text("mark")), WIRE_OK);
    state.format = WIRE_RECORD_FORMAT_SORTED;
    for (int i = 0; i < 200; i++)
        state_step();
    ck_assert_int_eq(state.base->ops->install(state.lmdb, span_text("image")), WIRE_OK);
    state.model = (struct model){0};
    step_until_sorted();
    state_assert();
}

/* As if a checkpoint had not reached the files: it has changed, added or removed the last key. */
TEST_LOOP(test_copy_that_differs_does_not_become_the_state, 0, 3)
{
    const uint32_t versions[][2] = {{1, 2}, {0, 2}, {1, 0}};
    fill();
    struct model next = state.model;
    next.versions[MODEL_KEYS - 1] = versions[_i][0];
    ck_assert_int_eq(state_save(&next, "image"), WIRE_OK);
    state.format = WIRE_RECORD_FORMAT_SORTED;
    struct conversion *conversion = &state.lmdb->conversion;
    while (conversion->phase != CONVERSION_COMPARING)
        state_step();
    conversion->phase = CONVERSION_NONE;
    conversion->retry_at = WIRE_NEVER;
    next.versions[MODEL_KEYS - 1] = versions[_i][1];
    ck_assert_int_eq(state_save(&next, "image"), WIRE_OK);
    conversion->phase = CONVERSION_COMPARING;
    while (conversion->phase == CONVERSION_COMPARING)
        state_step();
    ck_assert(!state.lmdb->files.is_state);
    ck_assert_uint_eq(count_files(), 0);
    state_assert();
}

static void wait_for_room(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 128 * MB);
    fill();
    const struct conversion *conversion = &state.lmdb->conversion;
    state.format = WIRE_RECORD_FORMAT_SORTED;
    state_leave_free(42 * MB);
    state_step();
    ck_assert(conversion->phase == CONVERSION_NO_ROOM && count_files() == 0);
    state_checkpoint(20);
    state_leave_free(42 * MB + conversion->need_bytes);
    state_step();
    ck_assert_int_eq(conversion->phase, CONVERSION_COPYING);
    state_leave_free(30 * MB);
    state_checkpoint(20);
    ck_assert(conversion->phase == CONVERSION_NO_ROOM && count_files() == 0);
    state_assert();
    state_leave_free(128 * MB);
    state.now = conversion->retry_at;
    step_until_sorted();
    state_assert();
}

TEST(test_replica_without_room_stays_as_it_is)
{
    small_disk_run(wait_for_room, NULL);
}

static void open_sorted_on_a_small_disk(void)
{
    small_disk_mount(base_directory, 128 * MB);
    state.format = WIRE_RECORD_FORMAT_SORTED;
    state.value_bytes = MODEL_LARGE_BYTES - 1;
    state_open();
    state_checkpoint(1);
    ck_assert(state.lmdb->files.is_state);
    state.base->ops->compaction->reserve(state.lmdb, 0);
}

/* Another program has taken all that was free. */
static void delete_on_a_full_disk(void *context)
{
    (void)context;
    open_sorted_on_a_small_disk();
    state_leave_free(0);
    const uint64_t before = state.lmdb->files.file_bytes;
    for (unsigned first = 0; first < 5; first++) {
        struct model next = state.model;
        for (unsigned i = first; i < MODEL_KEYS; i += 10)
            next.versions[i] = 0;
        ck_assert_int_eq(state_save(&next, "image"), WIRE_OK);
        for (int i = 0; i < 50; i++)
            state_step();
    }
    ck_assert_uint_lt(state.lmdb->files.file_bytes, before * 6 / 10);
    ck_assert_uint_gt(state.base->ops->room(state.lmdb), before * 4 / 10);
    state_assert_after_restart();
}

TEST(test_reserve_lets_deletes_free_a_full_disk)
{
    small_disk_run(delete_on_a_full_disk, NULL);
}

/* A step that frees space, by a hole or by a whole file, refills the reserve. */
static void step_and_check_reserve(void)
{
    const struct files *files = &state.lmdb->files;
    const uint64_t room = disk_free_bytes(base_directory) + state.lmdb->disk.folder.reserved;
    state_step();
    if (disk_free_bytes(base_directory) + state.lmdb->disk.folder.reserved > room)
        ck_assert_uint_ge(state.lmdb->disk.folder.reserved, files->least_reserve);
}

/* The applier has no look at the disk meanwhile. */
static void merge_on_a_short_disk(void *context)
{
    (void)context;
    open_sorted_on_a_small_disk();
    state_leave_free(20 * MB);
    for (int round = 0; state.lmdb->files.merged_bytes < 20 * MB; round++) {
        ck_assert_int_lt(round, STEPS_MAX);
        state_checkpoint(10);
        for (int i = 0; i < 50; i++)
            step_and_check_reserve();
    }
    state_leave_free(0);
    state_checkpoint(100);
    state_assert_after_restart();
}

TEST(test_merges_leave_the_reserve_for_a_disk_that_is_filled_after_them)
{
    small_disk_run(merge_on_a_short_disk, NULL);
}

/* `salvage` can still read them. */
TEST(test_sorted_files_without_their_list_are_damage_and_stay)
{
    char path[PATH_MAX];
    struct folder folder;
    unsigned count = 0;
    state.format = WIRE_RECORD_FORMAT_SORTED;
    state.value_bytes = VALUE_BYTES;
    state_open();
    state_checkpoint(10);
    base_close(&state.lmdb);
    snprintf(path, sizeof path, "%s/state/data.mdb", base_directory);
    ck_assert_int_eq(unlink(path), 0);
    for (int start = 0; start < 2; start++)
        ck_assert_int_eq(base_open(base_directory, &state.lmdb, base_problem), WIRE_DAMAGED);
    *strrchr(path, '/') = '\0';
    ck_assert(folder_open(&folder, path) == 0 && folder_list(&folder, count_file, &count) == 0);
    ck_assert_uint_gt(count, 0);
    folder_close(&folder);
}
