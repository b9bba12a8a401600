/* Leadership changes hands on purpose: the acceptor's side, which lets go of a lease (the leader's
 * and the successor's: test_handover.c). */
#include "smr/keeper/keeper.h"
#include "smr/round.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"

static void setup(void)
{
    stand = stand_acceptor(5);
}

static void heartbeat(uint64_t round, wire_replica leader)
{
    stand_feed(stand, FROM(PROPOSER, leader, HEARTBEAT,
                           .heartbeat = {.ballot = BALLOT(round, leader), .round = 1}));
}

static void release(uint64_t round, wire_replica leader)
{
    stand_feed(stand,
               FROM(PROPOSER, leader, RELEASE, .release = {.ballot = BALLOT(round, leader)}));
}

static size_t promises(uint64_t round, wire_replica candidate)
{
    stand_forget(stand);
    stand_feed(stand, FROM(PROPOSER, candidate, PREPARE,
                           .prepare = {.ballot = BALLOT(round, candidate), .from = 1}));
    return stand_count(stand, WIRE_MESSAGE_PROMISE);
}

static enum wire_verdict verdict(uint64_t round, wire_replica candidate)
{
    stand_forget(stand);
    stand_feed(stand, FROM(PROPOSER, candidate, ASK, .ask = {.ballot = BALLOT(round, candidate)}));
    return (enum wire_verdict)stand_find(stand, WIRE_MESSAGE_ASKED)->asked.verdict;
}

TEST_CASE("release", "acceptor", .setup = setup, .teardown = teardown_stand);

TEST(test_acceptor_lets_go_of_the_lease_and_helps_at_once)
{
    heartbeat(3, 1);
    ck_assert(stand_find(stand, WIRE_MESSAGE_HEARTBEAT_ACK)->heartbeat_ack.ready);
    ck_assert_int_eq(verdict(4, 2), WIRE_VERDICT_LEADER_LIVES);
    ck_assert_uint_eq(promises(4, 2), 0);
    stand_forget(stand);
    release(3, 1);
    assert_ballot(stand_sent(stand, WIRE_MESSAGE_RELEASED, WIRE_ROLE_PROPOSER, 1)->released.ballot,
                  3, 1);
    heartbeat(3, 1); /* it was sent before, and comes late */
    ck_assert_int_eq(verdict(4, 2), WIRE_VERDICT_YES);
    ck_assert_uint_eq(promises(4, 2), 1);
    ck_assert_uint_eq(smr_keeper_counters(stand->role)->leases_released, 1);
    stand_forget(stand);
    release(3, 1);
    stand_sent(stand, WIRE_MESSAGE_NACK, WIRE_ROLE_PROPOSER, 1);
}

/* The acceptor's own setting must not shorten the lease: the leader relies on all of it. */
TEST(test_acceptor_grants_the_lease_that_the_leader_wants)
{
    wire_time wanted = 2 * stand->config.timing.lease;
    ck_assert_int_le(wanted, SMR_LEASE_MAX);
    stand_feed(stand, FROM(PROPOSER, 1, HEARTBEAT,
                           .heartbeat = {.ballot = BALLOT(3, 1), .round = smr_round(1, wanted)}));
    stand->now += smr_lease_granted(wanted) - 1;
    ck_assert_uint_eq(promises(4, 2), 0);
    stand->now++;
    ck_assert_uint_eq(promises(4, 2), 1);
}

TEST(test_acceptor_keeps_the_lease_of_another_ballot)
{
    heartbeat(3, 1);
    heartbeat(5, 2);
    release(3, 1);
    ck_assert_int_eq(verdict(6, 3), WIRE_VERDICT_LEADER_LIVES);
    ck_assert_uint_eq(promises(6, 3), 0);
    heartbeat(3, 1); /* a deposed leader that does not know: it gets no lease */
    ck_assert_uint_eq(promises(6, 1), 0);
}

TEST(test_acceptor_that_just_started_is_not_freed_by_a_release)
{
    stand_restart_acceptor(stand, true);
    stand->now -= smr_lease_granted(SMR_LEASE_MAX);
    stand_forget(stand);
    heartbeat(3, 1);
    ck_assert(!stand_find(stand, WIRE_MESSAGE_HEARTBEAT_ACK)->heartbeat_ack.ready);
    stand_forget(stand);
    release(3, 1);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_RELEASED), 0);
    ck_assert_uint_eq(promises(4, 2), 0);
    stand->now += smr_lease_granted(SMR_LEASE_MAX);
    release(3, 1);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_RELEASED), 1);
}

TEST(test_acceptor_says_when_its_disk_is_full)
{
    stand->role.ops->room(stand->role.self, stand->now, SMR_ROOM_LITTLE, &stand->out);
    ck_assert(stand_sent(stand, WIRE_MESSAGE_HEARD, WIRE_ROLE_PROPOSER, 0)->heard.full);
    heartbeat(3, 1);
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_HEARTBEAT_ACK);
    ck_assert(m->heartbeat_ack.full && !m->heartbeat_ack.ready);
    stand->role.ops->room(stand->role.self, stand->now, SMR_ROOM_ENOUGH, &stand->out);
    ck_assert(!stand_find(stand, WIRE_MESSAGE_HEARD)->heard.full);
    heartbeat(3, 1);
    m = stand_find(stand, WIRE_MESSAGE_HEARTBEAT_ACK);
    ck_assert(!m->heartbeat_ack.full && m->heartbeat_ack.ready);
}

TEST(test_acceptor_tells_its_proposer_to_succeed_unless_it_is_late)
{
    heartbeat(3, 1);
    stand_forget(stand);
    stand_feed(stand, FROM(PROPOSER, 1, SUCCEED, .succeed = {.ballot = BALLOT(3, 1)}));
    assert_ballot(stand_sent(stand, WIRE_MESSAGE_SUCCEED, WIRE_ROLE_PROPOSER, 0)->succeed.ballot, 3,
                  1);
    stand_feed(stand, FROM(PROPOSER, 2, SUCCEED, .succeed = {.ballot = BALLOT(3, 1)}));
    stand_nothing(stand); /* it does not speak for that leader */
    heartbeat(4, 2);
    stand_forget(stand);
    stand_feed(stand, FROM(PROPOSER, 1, SUCCEED, .succeed = {.ballot = BALLOT(3, 1)}));
    stand_nothing(stand);
}
