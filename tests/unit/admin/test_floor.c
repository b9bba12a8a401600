/* The version at which a restored cluster begins. */
#include "tests/unit/support/test.h"
#include "tools/admin/backup/floor.h"

#define SECOND UINT64_C(1000000000)
#define MADE_S UINT64_C(1800000000)
#define MADE (MADE_S * SECOND)

static struct floor choose(uint64_t highest, uint64_t now_ns)
{
    static struct archive archive = {.time_s = MADE_S, .partition_count = 2};
    archive.parts[1].version = highest;
    return floor_choose(&archive, now_ns);
}

TEST_CASE("floor", "floor");

TEST(test_floor_depends_on_the_clock_and_not_on_the_backup)
{
    struct floor newer = choose(MADE - SECOND, MADE + SECOND);
    struct floor older = choose(5, MADE + 2 * SECOND);
    ck_assert_uint_gt(newer.version, MADE);
    ck_assert_uint_eq(older.version, newer.version + SECOND);
    ck_assert(!newer.is_doubtful && !older.is_doubtful);
}

TEST(test_floor_is_above_a_backup_whose_versions_are_ahead_of_the_clock)
{
    struct floor first = choose(2 * MADE, MADE + SECOND);
    struct floor second = choose(2 * MADE, MADE + 2 * SECOND);
    ck_assert_uint_gt(first.version, 2 * MADE);
    ck_assert_uint_eq(second.version, first.version + SECOND);
    ck_assert(first.is_doubtful);
}

TEST(test_clock_that_is_far_behind_the_backup_is_reported)
{
    ck_assert(!choose(5, MADE - SECOND).is_doubtful);
    ck_assert(choose(5, MADE / 2).is_doubtful);
    ck_assert_uint_gt(choose(MADE, MADE / 2).version, MADE);
}
