/* A replica's marks in its directory. */
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "actors/storage/directory/marks_file.h"
#include "tests/unit/actors/store_stand.h"
#include "tests/unit/support/test.h"

static struct store_stand stand;
static char path[PATH_MAX];

static void setup(void)
{
    stand = (struct store_stand){0};
    store_stand_begin(&stand);
    snprintf(path, sizeof path, "%s/" MARKS_FILE, stand.path);
}

static void teardown(void)
{
    store_stand_end(&stand);
}

static void put(struct wire_marks marks)
{
    ck_assert(stand.log.ops->put_marks(stand.log.self, &marks));
}

static struct wire_marks marks_of_next_start(void)
{
    store_stand_reopen(&stand);
    return stand.log.ops->marks(stand.log.self);
}

TEST_CASE("marks", "marks", .setup = setup, .teardown = teardown);

TEST(test_marks_raise_the_next_start_and_leave_the_log_whole)
{
    put((struct wire_marks){.doubt = WIRE_DOUBT_OUTDATED, .least_start = 200, .slot = 7});
    ck_assert_uint_eq(marks_of_next_start().slot, 7);
    ck_assert_uint_eq(store_identity(stand.store)->start, 201);
    put((struct wire_marks){0});
    ck_assert_int_ne(access(path, F_OK), 0);
    ck_assert_int_eq(marks_of_next_start().doubt, WIRE_DOUBT_NONE);
    ck_assert_uint_eq(store_identity(stand.store)->start, 202);
    ck_assert_ptr_null(store_damage(stand.store));
}

TEST(test_a_dispute_alone_is_worth_the_file)
{
    put((struct wire_marks){.opponents = 2});
    ck_assert_uint_eq(marks_of_next_start().opponents, 2);
}

TEST(test_damaged_marks_put_the_replica_in_doubt)
{
    put((struct wire_marks){.is_copy = true});
    ck_assert_int_eq(truncate(path, 3), 0);
    ck_assert_int_eq(marks_of_next_start().doubt, WIRE_DOUBT_OUTDATED);
}

TEST(test_disk_that_replaces_an_outdated_one_knows_it)
{
    stand.log.ops->retire(stand.log.self, WIRE_OUTDATED);
    ck_assert(marks_of_next_start().has_gone_back);
}

TEST(test_doubt_about_another_disk_does_not_count)
{
    const struct wire_marks left = {.disk = 12345, .doubt = WIRE_DOUBT_OUTDATED};
    ck_assert_int_eq(marks_file_write(stand.path, &left), 0);
    ck_assert_int_eq(marks_of_next_start().doubt, WIRE_DOUBT_NONE);
}

TEST(test_marks_go_with_the_files_that_they_are_about)
{
    put((struct wire_marks){.doubt = WIRE_DOUBT_DIVERGED});
    stand.log.ops->retire(stand.log.self, WIRE_DIVERGED);
    ck_assert_int_eq(marks_of_next_start().doubt, WIRE_DOUBT_NONE);
}
