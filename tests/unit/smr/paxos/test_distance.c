/* Replicas that are farther from their leader than the group's times are for. */
#include "smr/paxos/proposer.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/smr/paxos/campaign.h"
#include "tests/unit/support/test.h"

#define REPLICAS 5
#define PERIOD (21 * WIRE_SECOND) /* whenever it begins, a verdict rests on it alone once */

static struct wire_ballot ballot;

static void begin(wire_time far)
{
    struct smr_config config = stand_config(REPLICAS);
    config.timing = smr_timing_far(far);
    config.timing.ping = config.timing.own_vote = 0; /* as in stand_config */
    stand = stand_new(&config, smr_paxos_proposer_new(&config), (struct smr_log){0});
    stand_forget(stand);
    ballot = campaign_open(stand, 0, 7);
}

/* Lets time pass in which all answer heartbeats at once but for one replica. That one answers so
 * many heartbeats late, but for one answer at once if `once`. Returns how many warnings there were.
 */
static unsigned warnings(unsigned late, bool once)
{
    stand_forget(stand);
    for (wire_time end = stand->now + PERIOD; stand->now < end;) {
        stand_pass(stand, stand->config.timing.heartbeat);
        uint64_t round = stand_figure(stand, "proposer.heartbeat_number");
        for (wire_replica i = 0; i < REPLICAS; i++) {
            bool waits = i == 3 && !(once && round % 32 == 0);
            campaign_ack(stand, i, ballot, waits ? round - late : round);
        }
    }
    unsigned count = 0;
    for (size_t i = 0; i < stand->out.count; i++)
        count += stand->out.effects[i].kind == SMR_SAY && stand->out.effects[i].say.warning;
    return count;
}

TEST_CASE("distance", "leader", .teardown = teardown_stand);

TEST(test_leader_warns_once_of_a_replica_that_is_farther_than_its_flag_says)
{
    begin(0);
    ck_assert_uint_eq(warnings(0, false), 0);
    ck_assert_uint_eq(warnings(1, false), 1);
    ck_assert_uint_eq(stand_figure(stand, "proposer.round_trip_us"),
                      stand->config.timing.heartbeat);
    ck_assert_uint_eq(warnings(1, false), 0);
}

TEST(test_leader_does_not_warn_of_distances_that_its_flag_allows)
{
    begin(100 * WIRE_MS);
    ck_assert_uint_eq(warnings(1, false), 0);
    ck_assert_uint_eq(warnings(2, false), 1);
}

TEST(test_leader_does_not_take_a_busy_replica_for_a_far_one)
{
    begin(0);
    ck_assert_uint_eq(warnings(3, true), 0);
}

TEST_CASE("distance", "times");

TEST(test_times_for_any_distance_are_such_that_leases_hold)
{
    struct smr_timing near = smr_timing_default();
    for (wire_time far = 0; far <= SMR_FAR_MAX; far += WIRE_MS) {
        struct smr_timing timing = smr_timing_far(far);
        ck_assert_int_le(timing.lease, SMR_LEASE_MAX);
        ck_assert_int_eq(timing.lease % WIRE_MS, 0);
        ck_assert_int_ge(10 * timing.lease, 12 * (far + 2 * timing.heartbeat));
        ck_assert(timing.silence_min == near.silence_min && timing.silence_max == near.silence_max);
    }
}
