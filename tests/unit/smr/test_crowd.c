/* When many clients count as a crowd. */
#include "smr/crowd.h"
#include "tests/unit/support/test.h"

static struct smr_crowd crowd;
static wire_time now;
static size_t open; /* calls, whenever another one comes */

static void setup(void)
{
    crowd = (struct smr_crowd){0};
    now = 7 * WIRE_SECOND;
    open = 0;
}

/* Each of `clients` calls `calls` times in a period; one call in `share` writes, 0: none does. */
static void let_call(unsigned clients, unsigned calls, unsigned share)
{
    for (unsigned i = 0; i < clients * calls; i++) {
        struct wire_client client = {.size = 5, .bytes = {0, (uint8_t)(i % clients), 7}};
        smr_crowd_hear(&crowd, now + SMR_CROWD_PERIOD * i / (clients * calls), &client,
                       share > 0 && i / clients % share == 0, open);
    }
    now += SMR_CROWD_PERIOD;
}

TEST_CASE("crowd", "crowd", .setup = setup);

TEST(test_crowd_is_seen_a_period_later_and_for_as_long_as_it_lasts)
{
    let_call(100, 4, 2);
    ck_assert_int_ne(crowd.load, SMR_LOAD_CROWD);
    for (int period = 0; period < 5; period++) {
        let_call(100, 4, 2);
        ck_assert_int_eq(crowd.load, SMR_LOAD_CROWD);
    }
    let_call(1, 40, 1);
    let_call(1, 40, 1);
    ck_assert_int_ne(crowd.load, SMR_LOAD_CROWD);
}

/* However often they call. */
TEST_LOOP(test_crowd_is_not_a_few_clients, 0, 4)
{
    static const unsigned few[] = {1, 10, 30, 40};
    for (int period = 0; period < 4; period++) {
        let_call(few[_i], 2000 / few[_i], 1);
        ck_assert_int_ne(crowd.load, SMR_LOAD_CROWD);
    }
}

TEST(test_crowd_that_only_reads_is_none)
{
    for (int period = 0; period < 3; period++)
        let_call(100, 20, 0);
    ck_assert_int_ne(crowd.load, SMR_LOAD_CROWD);
    for (int period = 0; period < 3; period++)
        let_call(100, 20, 20); /* one in twenty */
    ck_assert_int_ne(crowd.load, SMR_LOAD_CROWD);
    for (int period = 0; period < 3; period++)
        let_call(100, 20, 5);
    ck_assert_int_eq(crowd.load, SMR_LOAD_CROWD);
}

TEST(test_crowd_that_went_away_is_forgotten)
{
    let_call(100, 4, 1);
    let_call(100, 4, 1);
    ck_assert_int_eq(crowd.load, SMR_LOAD_CROWD);
    now += WIRE_SECOND;
    let_call(1, 1, 1);
    ck_assert_int_ne(crowd.load, SMR_LOAD_CROWD);
}

TEST(test_crowd_of_one_is_a_lone_client)
{
    let_call(1, 20, 0);
    let_call(1, 20, 2);
    ck_assert_int_eq(crowd.load, SMR_LOAD_LONE);
    let_call(1, 3, 1);
    ck_assert_int_eq(crowd.load, SMR_LOAD_LONE);
    let_call(2, 20, 1);
    ck_assert_int_eq(crowd.load, SMR_LOAD_ANY); /* three calls are not work */
    let_call(1, 20, 1);
    ck_assert_int_eq(crowd.load, SMR_LOAD_ANY); /* two are not alone */
    let_call(1, 20, 1);
    ck_assert_int_eq(crowd.load, SMR_LOAD_LONE);
}

/* Whoever spins for it takes the processors from those who work on its other calls. */
TEST(test_crowd_of_one_with_calls_in_flight_is_no_lone_client)
{
    open = 1;
    let_call(1, 20, 1);
    let_call(1, 20, 1);
    ck_assert_int_eq(crowd.load, SMR_LOAD_ANY);
    open = 0;
    let_call(1, 20, 1);
    let_call(1, 20, 1);
    ck_assert_int_eq(crowd.load, SMR_LOAD_LONE);
}
