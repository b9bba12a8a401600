/* What the keeper answers to a PING (smr/keeper/pings.c). test_lag.c has the judgement. */
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"

enum { REPLICAS = 3 };
#define SLOW (50 * WIRE_MS)

static void setup_acceptor(void)
{
    stand = stand_acceptor(REPLICAS);
}

static const struct wire_pong_body *pinged_by(wire_replica from)
{
    stand_forget(stand);
    stand_feed(stand, FROM(PROPOSER, from, PING, .ping = {.at = (uint64_t)stand->now, .disk = 7}));
    return &stand_find(stand, WIRE_MESSAGE_PONG)->pong;
}

TEST_CASE("pings", "keeper", .setup = setup_acceptor, .teardown = teardown_stand);

TEST_LOOP(test_commit_is_timed_and_its_size_is_excused, 0, 2)
{
    size_t bytes = _i == 0 ? 1 : 1000000;
    stand_feed(stand, FROM(PROPOSER, 1, ACCEPT, .accept = {BALLOT(1, 1), .slot = 1},
                           .payload = batch_of_size(bytes)));
    stand_settle(stand);
    stand->now += SLOW;
    stand_commit(stand);
    ck_assert_uint_eq((pinged_by(0)->commit + WIRE_MS / 2) / WIRE_MS, _i == 0 ? 50 : 30);
    ck_assert_uint_eq(pinged_by(0)->commit, 0);
}

/* Else a slow disk would pass for slow threads, and a large commit would not be excused. */
TEST(test_ping_that_waits_behind_a_commit_reports_no_pause_of_the_thread)
{
    stand_feed(stand, FROM(PROPOSER, 1, ACCEPT, .accept = {BALLOT(1, 1), .slot = 1},
                           .payload = batch_of("x")));
    stand_settle(stand);
    const struct wire_message ping = FROM(PROPOSER, 0, PING, .ping = {.at = (uint64_t)stand->now});
    stand->now += SLOW;
    stand_commit(stand);
    stand_feed(stand, ping);
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_PONG)->pong.waited, 0);
    stand->now += SLOW; /* without a commit */
    stand_feed(stand, ping);
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_PONG)->pong.waited, SLOW);
}

TEST(test_peers_hear_what_the_proposer_has_measured_or_that_it_is_stuck)
{
    ck_assert_uint_eq(pinged_by(0)->pingable, 0); /* their programs may not know PING */
    ck_assert_uint_eq(pinged_by(1)->disk, 7);
    ck_assert_uint_eq(pinged_by(1)->threads, 0);
    stand->now += WIRE_SECOND;
    ck_assert_uint_eq(pinged_by(1)->threads, WIRE_SECOND);
}

TEST(test_peers_hear_how_long_a_checkpoint_takes)
{
    pinged_by(0);
    stand_feed(stand, FROM(APPLIER, 0, APPLIED, .applied = {.checkpoint_time = SLOW}));
    ck_assert_uint_eq(pinged_by(1)->commit, SLOW);
}
