/* The leader's process has ended, and its machine says so. */
#include "smr/api/api.h"
#include "smr/paxos/proposer.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/smr/paxos/campaign.h"
#include "tests/unit/support/test.h"

#define LEADER 3 /* of five; replica 4 stands before replica 0, which is tested */

static wire_time beat;      /* when the own acceptor heard the leader last */
static wire_time lease_end; /* when the lease ends that it granted then */

/* --- a proposer ------------------------------------------------------------------------------- */

static void line(wire_replica replica, bool up)
{
    stand->role.ops->line(stand->role.self, stand->now, replica, up, &stand->out);
}

/* The own acceptor says whom it heard, and when. */
static void tell(void)
{
    wire_time left = lease_end > stand->now ? lease_end - stand->now : 0;
    stand_feed(stand, FROM(ACCEPTOR, 0, HEARD,
                           .heard = {.leader = BALLOT(2, LEADER),
                                     .promised = BALLOT(2, LEADER),
                                     .heard_ago = (uint64_t)(stand->now - beat),
                                     .leased = (uint64_t)left,
                                     .fit = true}));
}

static void hear_heartbeat(void)
{
    beat = stand->now;
    lease_end = beat + smr_lease_granted(stand->config.timing.lease);
}

static void setup_follower(void)
{
    stand = stand_proposer(5);
    hear_heartbeat();
    tell();
    stand_forget(stand);
    stand_pass(stand, 50 * WIRE_MS);
}

/* The own acceptor answers until the others are asked; how long that is after the last heartbeat.
 */
static wire_time asks_after(void)
{
    while (stand_count(stand, WIRE_MESSAGE_ASK) == 0) {
        stand_pass(stand, WIRE_MS);
        if (stand_count(stand, WIRE_MESSAGE_ATTACH) == 0)
            continue;
        stand_forget(stand);
        tell();
    }
    return stand->now - beat;
}

static bool is_just_after(wire_time time, wire_time due)
{
    return time >= due && time <= due + 10 * WIRE_MS;
}

TEST_CASE("evidence", "follower", .setup = setup_follower, .teardown = teardown_stand);

TEST(test_follower_asks_for_votes_when_the_lease_of_a_dead_leader_is_over)
{
    wire_time lease = lease_end - beat;
    line(4, false); /* else that one stands first */
    stand_nothing(stand);
    line(LEADER, false);
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_LEADERSHIP, WIRE_ROLE_API, 0);
    ck_assert(m->leadership.vacant);
    ck_assert(ballot_is_none(m->leadership.ballot));
    stand_sent(stand, WIRE_MESSAGE_ATTACH, WIRE_ROLE_ACCEPTOR, 0);
    stand_nothing(stand);
    tell();
    ck_assert(is_just_after(asks_after(), lease));
    ck_assert_uint_eq(smr_proposer_counters(stand->role)->dead_leaders, 1);
}

TEST(test_followers_of_a_dead_leader_ask_one_after_the_other)
{
    wire_time lease = lease_end - beat;
    line(LEADER, false);
    tell();
    stand_forget(stand);
    ck_assert(is_just_after(asks_after(), lease + stand->config.timing.step));
}

/* It is up again so soon that there was no other leader: as one that follows. */
TEST(test_dead_leader_that_is_back_is_a_dead_leader)
{
    line(LEADER, false);
    line(LEADER, true);
    tell();
    stand_forget(stand);
    ck_assert(asks_after() < stand->config.timing.silence_min);
}

TEST(test_leader_that_is_heard_again_is_not_dead)
{
    line(LEADER, false);
    tell();
    stand_forget(stand);
    stand_pass(stand, stand->config.timing.turn);
    hear_heartbeat();
    stand_until(stand, WIRE_MESSAGE_ATTACH);
    stand_forget(stand);
    tell();
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_LEADERSHIP, WIRE_ROLE_API, 0);
    ck_assert(!m->leadership.vacant);
    assert_ballot(m->leadership.ballot, 2, LEADER);
    ck_assert(asks_after() >= stand->config.timing.silence_min);
}

TEST(test_winner_lets_no_call_wait_any_longer)
{
    line(LEADER, false);
    tell();
    stand_forget(stand);
    asks_after();
    struct wire_ballot ballot = stand_find(stand, WIRE_MESSAGE_ASK)->ask.ballot;
    for (wire_replica i = 0; i < 3; i++)
        campaign_asked(stand, i, ballot, WIRE_VERDICT_YES);
    for (wire_replica i = 0; i < 3; i++)
        campaign_promise(stand, i, ballot, 1, 0, true, NULL);
    ck_assert(smr_proposer_leads(stand->role));
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_LEADERSHIP);
    ck_assert(m->leadership.leading && !m->leadership.vacant);
}

/* An acceptor whose lease ends later says no: it is asked again soon, and not after a pause. */
TEST(test_candidate_that_came_too_early_asks_again_soon)
{
    line(LEADER, false);
    tell();
    stand_forget(stand);
    asks_after();
    struct wire_ballot ballot = stand_find(stand, WIRE_MESSAGE_ASK)->ask.ballot;
    stand_forget(stand);
    wire_time asked = stand->now;
    campaign_asked(stand, 0, ballot, WIRE_VERDICT_YES);
    campaign_asked(stand, 1, ballot, WIRE_VERDICT_LEADER_LIVES);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_ATTACH), 0);
    campaign_asked(stand, 2, ballot,
                   WIRE_VERDICT_LEADER_LIVES); /* the leader is one, and this is three of five */
    asks_after();
    ck_assert(stand->now - asked <= 2 * stand->config.timing.step);
}

/* Its connection can be refused for another reason, by a firewall: then others hear the leader. */
TEST(test_evidence_that_leads_to_nothing_is_dropped)
{
    line(LEADER, false);
    tell();
    stand_forget(stand);
    unsigned asks = 0;
    for (wire_time end = stand->now + 10 * WIRE_SECOND; stand->now < end; asks++) {
        asks_after();
        struct wire_ballot ballot = stand_find(stand, WIRE_MESSAGE_ASK)->ask.ballot;
        stand_forget(stand);
        for (wire_replica i = 1; i < 5; i++)
            campaign_asked(stand, i, ballot, WIRE_VERDICT_LEADER_LIVES);
    }
    ck_assert_uint_lt(asks, 50);
    tell();
    stand_forget(stand);
    stand_pass(stand, WIRE_SECOND);
    tell();
    ck_assert(!stand_find(stand, WIRE_MESSAGE_LEADERSHIP)->leadership.vacant);
}

/* --- an API ----------------------------------------------------------------------------------- */

static const struct smr_machine_ops machine = {.describe = counting_machine_describe};

static void leadership(bool leading, struct wire_ballot leader, bool vacant)
{
    stand_feed(stand, FROM(PROPOSER, 0, LEADERSHIP,
                           .leadership = {.leading = leading, .ballot = leader, .vacant = vacant}));
}

static void setup_api(void)
{
    struct smr_config config = stand_config(3);
    stand = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    leadership(false, BALLOT(2, 1), false);
    leadership(false, BALLOT(0, 0), true);
}

static void ask_with(uint64_t tag, struct buf *query)
{
    stand_feed(stand, FROM_CLIENT(query, .tag = tag, .kind = WIRE_CALL_READ));
}

static void ask(uint64_t tag)
{
    ask_with(tag, text_buf("q"));
}

static void assert_refused(uint64_t tag, wire_replica leader)
{
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_REPLY, WIRE_ROLE_CLIENT, 0);
    ck_assert_uint_eq(m->reply.tag, tag);
    ck_assert_uint_eq(m->reply.status, WIRE_STATUS_NOT_LEADER);
    ck_assert_uint_eq(m->reply.leader, leader);
}

TEST_CASE("evidence", "api", .setup = setup_api, .teardown = teardown_stand);

TEST(test_calls_wait_for_the_next_leader_and_hear_its_name)
{
    ask(1);
    ask(2);
    stand_nothing(stand);
    leadership(false, BALLOT(3, 2), false);
    assert_refused(1, 2);
    assert_refused(2, 2);
    ask(3);
    assert_refused(3, 2);
    stand_nothing(stand);
}

TEST(test_calls_that_wait_are_taken_by_the_replica_that_wins)
{
    ask(1);
    leadership(true, BALLOT(3, 0), false);
    stand_sent(stand, WIRE_MESSAGE_READ, WIRE_ROLE_PROPOSER, 0);
    stand_nothing(stand);
    ck_assert_uint_eq(smr_api_counters(stand->role)->requests, 1);
}

TEST(test_calls_wait_for_less_than_a_client_does)
{
    ask(1);
    stand_pass(stand, 100 * WIRE_MS);
    ask(2);
    stand_nothing(stand);
    stand_pass(stand, 650 * WIRE_MS);
    assert_refused(1, WIRE_NO_REPLICA);
    stand_nothing(stand);
    stand_pass(stand, 100 * WIRE_MS);
    assert_refused(2, WIRE_NO_REPLICA);
}

TEST(test_calls_that_no_leader_would_take_do_not_wait)
{
    stand_feed(stand,
               (struct wire_message){.type = WIRE_MESSAGE_REQUEST,
                                     .sender = {.cluster = 7, .group = 5, .role = WIRE_ROLE_CLIENT},
                                     .client = {.size = 1, .bytes = "c"},
                                     .request = {.tag = 1, .kind = WIRE_CALL_READ},
                                     .payload = text_buf("q")});
    ck_assert_uint_eq(stand_sent(stand, WIRE_MESSAGE_REPLY, WIRE_ROLE_CLIENT, 0)->reply.status,
                      WIRE_STATUS_WRONG_GROUP);
}

TEST(test_calls_that_wait_are_bounded_by_number)
{
    for (int round = 0; round < 2; round++) {
        for (uint64_t i = 0; i < WIRE_API_WAITING_MAX; i++)
            ask(i);
        stand_nothing(stand);
        ask(5000);
        assert_refused(5000, WIRE_NO_REPLICA);
        leadership(false, BALLOT(3, 2), false);
        for (uint64_t i = 0; i < WIRE_API_WAITING_MAX; i++)
            assert_refused(i, 2);
        leadership(false, BALLOT(0, 0), true);
    }
}

TEST(test_calls_that_wait_are_bounded_by_bytes)
{
    uint8_t *fill;
    struct buf *large = buf_new((size_t)WIRE_VALUE_BYTES_MAX, &fill);
    memset(fill, 'q', large->size);
    for (uint64_t i = 0; i < (uint64_t)WIRE_API_BYTES_MAX / large->size; i++)
        ask_with(i, buf_ref(large));
    stand_nothing(stand);
    ask(5000);
    assert_refused(5000, WIRE_NO_REPLICA);
    buf_unref(&large);
}

TEST(test_calls_do_not_wait_at_a_process_that_is_ending)
{
    ask(1);
    stand->role.ops->leave(stand->role.self, stand->now, &stand->out);
    assert_refused(1, WIRE_NO_REPLICA);
    ask(2);
    assert_refused(2, WIRE_NO_REPLICA);
}

/* Who leads, but for the leader of that ballot? */
static void ask_who_leads(uint64_t tag, struct wire_ballot known)
{
    stand_feed(stand, FROM_CLIENT(text_buf(""), .tag = tag, .kind = WIRE_CALL_LEADER,
                                  .known_round = known.round, .known_replica = known.replica));
}

TEST(test_question_who_leads_waits_for_a_newer_leader)
{
    leadership(false, BALLOT(3, 1), false); /* alive, as far as anybody knows */
    ask_who_leads(1, BALLOT(3, 1));
    ask_who_leads(2, BALLOT(4, 2));
    ask_who_leads(3, BALLOT(2, 0));
    assert_refused(3, 1);
    stand_nothing(stand);
    leadership(false, BALLOT(3, 1), false);
    leadership(false, BALLOT(0, 0), true);
    stand_nothing(stand);
    leadership(false, BALLOT(4, 2), false);
    assert_refused(1, 2);
    stand_nothing(stand);
    leadership(true, BALLOT(5, 0), false);
    assert_refused(2, 0);
    ask_who_leads(4, BALLOT(0, 0)); /* a leader tells, too */
    assert_refused(4, 0);
    stand_nothing(stand);
}

TEST(test_question_who_leads_waits_for_as_long_as_a_call)
{
    leadership(false, BALLOT(3, 1), false);
    ask_who_leads(1, BALLOT(3, 1));
    stand_pass(stand, 100 * WIRE_MS);
    ask_who_leads(2, BALLOT(3, 1));
    leadership(false, BALLOT(3, 1), false); /* both are still in order */
    stand_pass(stand, 650 * WIRE_MS);
    assert_refused(1, 1);
    stand_nothing(stand);
    stand->role.ops->leave(stand->role.self, stand->now, &stand->out);
    assert_refused(2, 1);
    ask_who_leads(3, BALLOT(3, 1));
    assert_refused(3, 1);
}
