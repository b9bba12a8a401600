/* The measurements by which a replica finds itself slow. test_lag.c has the judgement. */
#include "smr/lag/lag.h"
#include "tests/unit/support/test.h"

#define QUICK WIRE_MS
#define SLOW (50 * WIRE_MS)

TEST_CASE("lag", "waits");

TEST(test_one_slow_commit_among_many_hardly_counts_but_a_stall_does)
{
    struct smr_mean mean = {0};
    for (int i = 0; i < 400; i++)
        smr_mean_add(&mean, WIRE_MS);
    smr_mean_add(&mean, 30 * WIRE_MS);
    ck_assert_int_eq(smr_mean_value(&mean) / WIRE_MS, 3);
    smr_mean_add(&mean, 200 * WIRE_MS);
    ck_assert_int_eq(smr_mean_value(&mean) / WIRE_MS, 65);
}

TEST(test_thread_that_works_off_a_long_queue_has_not_stood_still)
{
    struct smr_steps steps = {0};
    for (wire_time now = WIRE_SECOND; now <= 2 * WIRE_SECOND; now += QUICK)
        smr_steps_note(&steps, now);
    ck_assert_int_eq(smr_steps_waited(&steps, WIRE_SECOND), 0);
    smr_steps_note(&steps, 2 * WIRE_SECOND + SLOW);
    ck_assert_int_eq(smr_steps_waited(&steps, WIRE_SECOND), SLOW);
    ck_assert_int_eq(smr_steps_waited(&steps, 2 * WIRE_SECOND + QUICK), SLOW - QUICK);
}
