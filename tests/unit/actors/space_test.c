/* The space that the files of a replica can count on: gaps, maps, quotas, and what they have
 * allocated in advance. */
#include <stdio.h>
#include <sys/resource.h>

#include "actors/os/disk.h"
#include "actors/storage/lmdb/database.h"
#include "tests/unit/actors/base_stand.h"
#include "tests/unit/actors/small_disk.h"
#include "tests/unit/actors/state_model.h"
#include "tests/unit/support/test.h"

#define MB ((uint64_t)1 << 20)

enum { VALUE_BYTES = 20000, VALUES = 1000, TEXT_BYTES = 128 };

static bool is_at_quota; /* the file system allocates nothing while it is set */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
bool __real_disk_allocate(int file, uint64_t offset, uint64_t bytes);
bool __wrap_disk_allocate(int file, uint64_t offset, uint64_t bytes);

bool __wrap_disk_allocate(int file, uint64_t offset, uint64_t bytes)
{
    return !is_at_quota && __real_disk_allocate(file, offset, bytes);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* A checkpoint that puts each step-th of so many values, or deletes them if they have no bytes. */
static enum wire_error save(const struct smr_base *base, unsigned count, unsigned step, size_t size)
{
    static const uint8_t value[MB] = {1};
    base->ops->begin(base->self);
    for (unsigned i = 0; i < count; i += step) {
        char key[TEXT_BYTES];
        snprintf(key, sizeof key, "k%06u", i);
        base->ops->put(base->self, span_text(key), span_of(value, size));
    }
    return base->ops->commit(base->self, span_text("image"));
}

static struct smr_base_space space_of(const struct smr_base *base)
{
    return base->ops->compaction->space(base->self, 0);
}

static struct store *open_log(void)
{
    struct store *store = NULL;
    struct store_config config = {
        .path = base_directory, .self = {.replica_count = 1}, .allocates = true};
    ck_assert_msg(store_open(&config, &store, base_problem) == WIRE_OK, "%s", base_problem);
    return store;
}

TEST_CASE("space", "space", .setup = base_setup, .teardown = base_teardown, .timeout_s = 120,
          .tags = "disk");

static void measure_gaps(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 50 * MB);
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    ck_assert_int_eq(save(base, VALUES, 1, VALUE_BYTES), WIRE_OK);
    ck_assert_int_eq(save(base, VALUES, 2, 0), WIRE_OK);
    struct smr_base_space space = space_of(base);
    ck_assert_uint_ge(space.gap_bytes, VALUES * VALUE_BYTES / 5);
    ck_assert_uint_ge(space.gap_value_bytes, VALUE_BYTES);
    ck_assert_uint_lt(space.gap_value_bytes, 2 * (uint64_t)VALUE_BYTES);
    void *view = base->ops->view_open(base->self);
    ck_assert_int_eq(save(base, VALUES, 1, 0), WIRE_OK);
    ck_assert_uint_eq(space_of(base).gap_bytes, 0);
    ck_assert_uint_le(space_of(base).reusable_bytes, space.reusable_bytes);
    ck_assert_uint_eq(base->ops->view_pairs(view), VALUES / 2);
    base->ops->view_close(view);
    base->ops->compaction->step(base->self, 0);
    ck_assert_uint_ge(space_of(base).gap_value_bytes, MB);
    ck_assert_int_eq(save(base, 30, 1, MB), WIRE_OK); /* the map has its size again */
    base_close(&lmdb);
}

TEST(test_base_measures_which_values_its_gaps_take)
{
    small_disk_run(measure_gaps, NULL);
}

static void fail_to_save(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 50 * MB);
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    ck_assert_int_eq(save(base, 2 * VALUES, 1, VALUE_BYTES), WIRE_OK);
    ck_assert_int_eq(save(base, 2 * VALUES, 2, 0), WIRE_OK);
    state_leave_free(5 * MB);
    ck_assert_uint_ge(base->ops->compaction->reserve(base->self, 0), 3 * MB);
    ck_assert_int_eq(save(base, 8, 1, MB), WIRE_FULL);
    ck_assert_uint_ge(disk_free_bytes(base_directory), STORE_START_BYTES / 2);
    ck_assert_uint_ge(space_of(base).fresh_bytes, 4 * MB);
    base_close(&lmdb);
}

/* The free pages would hold the values if they were adjacent, so LMDB tries. */
TEST(test_checkpoint_without_room_leaves_the_disk_as_it_was)
{
    small_disk_run(fail_to_save, NULL);
}

static void delete_all_at_once(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 100 * MB);
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    ck_assert_int_eq(save(base, 10 * VALUES, 1, VALUE_BYTES / 20), WIRE_OK);
    state_leave_free(3 * MB);
    ck_assert_int_eq(save(base, 10 * VALUES, 1, 0), WIRE_FULL);
    ck_assert_int_eq(save(base, 10 * VALUES, 1, 0), WIRE_OK);
    base_close(&lmdb);
}

/* A replica goes on applying while its checkpoint fails, so one checkpoint gets all the deletes. */
TEST(test_checkpoint_of_many_deletes_succeeds_though_the_estimate_is_too_large)
{
    small_disk_run(delete_all_at_once, NULL);
}

static void view_on_full_disk(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 50 * MB);
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    ck_assert_uint_ge(base->ops->compaction->reserve(base->self, 0), 4 * MB);
    void *view = base->ops->view_open(base->self);
    ck_assert_int_eq(save(base, 1, 1, VALUE_BYTES), WIRE_OK);
    state_leave_free(20 * MB);
    ck_assert(!base->ops->view_is_dear(view));
    ck_assert_int_eq(save(base, 5, 1, MB), WIRE_OK);
    ck_assert(base->ops->view_is_dear(view));
    base->ops->view_close(view);
    base_close(&lmdb);
}

TEST(test_view_on_a_short_disk_is_dear_only_if_the_file_grows_much)
{
    small_disk_run(view_on_full_disk, NULL);
}

static void limit_files(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 500 * MB);
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &(struct rlimit){32 * MB, 32 * MB}), 0);
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    ck_assert_int_eq(save(base, 20, 1, MB), WIRE_OK);
    uint64_t reserved = base->ops->compaction->reserve(base->self, 50 * MB);
    ck_assert_uint_lt(base->ops->room(base->self) + reserved, 12 * MB);
    ck_assert_uint_lt(space_of(base).fresh_bytes, 11 * MB);
    ck_assert_uint_gt(space_of(base).fresh_bytes, 10 * MB);
    base_close(&lmdb);
}

TEST(test_base_counts_only_the_space_that_it_can_map)
{
    small_disk_run(limit_files, NULL);
}

static void meet_quota(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 500 * MB);
    is_at_quota = true;
    struct store *store = open_log();
    struct smr_log log = store_log(store);
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    base->ops->compaction->reserve(base->self, 0);
    ck_assert(log.ops->is_low(log.self));
    ck_assert_uint_eq(space_of(base).fresh_bytes, 0);
    is_at_quota = false;
    base->ops->compaction->reserve(base->self, 0);
    ck_assert_uint_gt(space_of(base).fresh_bytes, 400 * MB);
    base_close(&lmdb);
    store_close(&store);
}

TEST(test_free_bytes_do_not_count_while_a_quota_refuses_them)
{
    small_disk_run(meet_quota, NULL);
}

static void start_on_full_disk(void *context)
{
    (void)context;
    small_disk_mount(base_directory, 30 * MB);
    for (int start = 0; start < 4; start++) {
        struct store *store = open_log();
        state_leave_free(0);
        store_close(&store);
    }
}

TEST(test_start_on_a_full_disk_takes_what_the_log_has_allocated)
{
    small_disk_run(start_on_full_disk, NULL);
}
