/* When a client counts as alone. */
#include "smr/api/lone.h"
#include "tests/unit/support/test.h"

static struct smr_lone lone;
static wire_time now;
static size_t open_calls; /* whenever another one comes */

static void setup(void)
{
    lone = (struct smr_lone){0};
    now = 7 * WIRE_SECOND;
    open_calls = 0;
}

/* Each of `clients` calls `calls` times in a period. */
static void let_call(unsigned clients, unsigned calls)
{
    unsigned all = clients * calls;
    for (unsigned i = 0; i < all; i++) {
        struct wire_client client = {.size = 5, .bytes = {0, (uint8_t)(i % clients), 7}};
        smr_lone_hear(&lone, now + SMR_LONE_PERIOD * i / all, &client, open_calls);
    }
    now += SMR_LONE_PERIOD;
}

TEST_CASE("lone", "lone", .setup = setup);

TEST(test_lone_client_is_seen_a_period_later)
{
    let_call(1, 20);
    ck_assert(!lone.is_lone);
    let_call(1, 20);
    ck_assert(lone.is_lone);
    let_call(1, 3);
    ck_assert(lone.is_lone);
    let_call(2, 20);
    ck_assert(!lone.is_lone); /* three calls are not work */
    let_call(1, 20);
    ck_assert(!lone.is_lone); /* two are not alone */
    let_call(1, 20);
    ck_assert(lone.is_lone);
}

TEST(test_lone_client_that_went_away_is_forgotten)
{
    let_call(1, 20);
    let_call(1, 20);
    ck_assert(lone.is_lone);
    now += WIRE_SECOND;
    let_call(1, 1);
    ck_assert(!lone.is_lone);
}

/* A thread that spins for it takes the processors from those that work on its other calls. */
TEST(test_client_with_calls_in_flight_is_not_lone)
{
    open_calls = 1;
    let_call(1, 20);
    let_call(1, 20);
    ck_assert(!lone.is_lone);
    open_calls = 0;
    let_call(1, 20);
    let_call(1, 20);
    ck_assert(lone.is_lone);
}
