/* Reads at replicas that do not lead: what a follower asks, what its leader lends, and what the API
 * lets go. */
#include "smr/api/api.h"
#include "smr/paxos/proposer.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/smr/paxos/campaign.h"
#include "tests/unit/support/test.h"

static const struct smr_machine_ops machine = {.describe = counting_machine_describe};

static uint64_t start; /* of the process under test; 0: its first */

static void begin(enum smr_reads reads)
{
    struct smr_config config = stand_config(5);
    config.reads = reads;
    config.self.start += start;
    stand = stand_new(&config, smr_paxos_proposer_new(&config), (struct smr_log){0});
    stand_forget(stand);
}

/* --- a follower ------------------------------------------------------------------------------- */

/* From the own acceptor, which is in the same process. */
static void feed_own(struct wire_message message)
{
    message.sender.start += start;
    stand_feed(stand, message);
}

static void follow(void)
{
    begin(SMR_READS_SPREAD);
    feed_own(FROM(ACCEPTOR, 0, HEARD,
                  .heard = {.leader = BALLOT(3, 1), .promised = BALLOT(3, 1), .fit = true}));
    ck_assert(stand_find(stand, WIRE_MESSAGE_LEADERSHIP)->leadership.reads);
    stand_nothing(stand);
}

/* Returns the number of the question that is sent for the reads that wait. */
static uint64_t ask(void)
{
    stand_settle(stand);
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_INDEX_ASK, WIRE_ROLE_ACCEPTOR, 0);
    ck_assert(ballot_equal(m->index_ask.ballot, BALLOT(3, 1)));
    stand_nothing(stand);
    return m->index_ask.round;
}

static void tell(uint64_t round, wire_slot chosen, wire_time lent)
{
    feed_own(FROM(
        ACCEPTOR, 0, INDEX_TELL,
        .index_tell = {
            .ballot = BALLOT(3, 1), .round = round, .chosen = chosen, .lent = (uint64_t)lent}));
    stand_settle(stand);
}

static void assert_read_at(uint64_t tag, wire_slot index, wire_time until)
{
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_READ_AT, WIRE_ROLE_APPLIER, 0);
    ck_assert_uint_eq(m->read_at.tag, tag);
    ck_assert_uint_eq(m->read_at.index, index);
    ck_assert_int_eq((wire_time)m->read_at.until, until);
}

static void assert_refused(uint64_t tag)
{
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_REFUSED, WIRE_ROLE_API, 0);
    ck_assert_uint_eq(m->refused.tag, tag);
    ck_assert_int_eq(m->refused.status, WIRE_STATUS_NOT_LEADER);
}

TEST_CASE("spread", "spread", .teardown = teardown_stand);

TEST(test_follower_asks_once_for_all_reads_that_wait)
{
    follow();
    wire_time asked = stand->now;
    campaign_read(stand, 1);
    campaign_read(stand, 2);
    uint64_t round = ask();
    campaign_read(stand, 3); /* may be of a client that saw a later write */
    stand_settle(stand);
    stand_nothing(stand);
    stand->now += 5;
    stand_feed(stand, FROM(ACCEPTOR, 0, INDEX_TELL,
                           .index_tell = {
                               .ballot = BALLOT(3, 1), .round = round, .chosen = 8, .lent = 1000}));
    assert_read_at(1, 8, asked + 1000); /* counted from the question */
    assert_read_at(2, 8, asked + 1000);
    stand_nothing(stand);
    ck_assert_uint_gt(ask(), round);
}

TEST(test_follower_borrows_no_more_time_than_a_lease_has)
{
    follow();
    campaign_read(stand, 1);
    tell(ask(), 8, -stand->now);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_READ_AT), 0);
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_REFUSED)->refused.tag, 1);
}

/* The leader may have been slow to answer, and a later write is not in what it said. */
TEST(test_follower_takes_no_answer_to_its_last_process)
{
    follow();
    campaign_read(stand, 1);
    uint64_t round = ask();
    stand_free(stand);
    start++;
    follow();
    campaign_read(stand, 1);
    ask();
    tell(round, 8, 1000);
    stand_nothing(stand);
    start = 0;
}

TEST(test_follower_sends_reads_elsewhere_if_the_leader_lends_nothing)
{
    follow();
    campaign_read(stand, 1);
    tell(ask(), 8, 0);
    ck_assert(!stand_find(stand, WIRE_MESSAGE_LEADERSHIP)->leadership.reads);
    assert_refused(1);
    campaign_read(stand, 2);
    assert_refused(2);
    stand_nothing(stand);
}

/* The acceptor reports a leader once, so the API must hear of the reads with that report. */
TEST(test_follower_that_was_refused_reads_again_with_the_next_leader)
{
    follow();
    campaign_read(stand, 1);
    tell(ask(), 8, 0);
    stand_forget(stand);
    campaign_heard(stand, BALLOT(4, 2), 4);
    ck_assert(stand_find(stand, WIRE_MESSAGE_LEADERSHIP)->leadership.reads);
}

TEST(test_follower_sends_reads_elsewhere_if_the_leader_is_silent_or_another_one)
{
    follow();
    campaign_read(stand, 1);
    ask();
    campaign_heard(stand, BALLOT(4, 2), 4);
    ck_assert(stand_find(stand, WIRE_MESSAGE_LEADERSHIP)->leadership.reads);
    assert_refused(1);
    campaign_read(stand, 2);
    stand_settle(stand);
    ck_assert(
        ballot_equal(stand_find(stand, WIRE_MESSAGE_INDEX_ASK)->index_ask.ballot, BALLOT(4, 2)));
    stand_pass(stand, stand->config.timing.resend);
    ck_assert(!stand_find(stand, WIRE_MESSAGE_LEADERSHIP)->leadership.reads);
    assert_refused(2);
}

/* --- the leader ------------------------------------------------------------------------------- */

static struct wire_ballot lead(enum smr_reads reads)
{
    begin(reads);
    return campaign_open(stand, 0, 7);
}

static void acks(struct wire_ballot ballot, uint64_t round)
{
    for (wire_replica i = 0; i < 3; i++)
        campaign_ack(stand, i, ballot, round);
    stand_settle(stand);
}

static void be_asked(wire_replica from, struct wire_ballot ballot)
{
    stand_feed(stand, FROM(ACCEPTOR, from, INDEX_ASK, .index_ask = {.ballot = ballot, .round = 9}));
    stand_settle(stand);
}

static wire_time lent_to(wire_replica to)
{
    const struct wire_message *m =
        stand_sent(stand, WIRE_MESSAGE_INDEX_TELL, WIRE_ROLE_ACCEPTOR, to);
    ck_assert_uint_eq(m->index_tell.round, 9);
    ck_assert_uint_eq(m->index_tell.chosen, 8);
    return (wire_time)m->index_tell.lent;
}

TEST(test_leader_lends_what_is_left_of_its_lease_and_reads_by_its_bar)
{
    struct wire_ballot ballot = lead(SMR_READS_SPREAD);
    be_asked(3, BALLOT(ballot.round + 1, 0));
    be_asked(4, ballot);
    stand_nothing(stand); /* no lease yet */
    wire_time end = stand->now + smr_lease_held(stand->config.timing.lease);
    acks(ballot, 1);
    ck_assert_int_gt(lent_to(4), 0);
    stand_nothing(stand); /* the API is told of no lease */
    stand->now = end - 1000;
    be_asked(4, ballot);
    ck_assert_int_eq(lent_to(4), smr_lease_held(1000));
    stand_nothing(stand);
}

/* Else its successor could acknowledge a write while a follower still answers from before it. */
TEST(test_leader_that_hands_over_keeps_its_lease_until_the_time_that_it_lent_is_over)
{
    struct wire_ballot ballot = lead(SMR_READS_SPREAD);
    acks(ballot, 1);
    be_asked(4, ballot);
    wire_time lent = lent_to(4);
    stand->role.ops->leave(stand->role.self, stand->now, &stand->out);
    uint64_t round = stand_find(stand, WIRE_MESSAGE_HEARTBEAT)->heartbeat.round;
    for (wire_replica i = 0; i < 5; i++)
        stand_feed(stand, FROM(ACCEPTOR, i, HEARTBEAT_ACK,
                               .heartbeat_ack = {ballot, round, .chosen = 8, .ready = true}));
    stand_settle(stand);
    stand_pass(stand, lent - 1);
    stand_settle(stand);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_LEASE_OVER), 0);
    stand_until(stand, WIRE_MESSAGE_LEASE_OVER);
    stand_feed(stand, FROM(API, 0, LEASE_OVER, .lease_over = {.ballot = ballot}));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_RELEASE), 5);
}

TEST(test_leader_that_spreads_no_reads_says_so)
{
    struct wire_ballot ballot = lead(SMR_READS_LEASE);
    acks(ballot, 1);
    stand_forget(stand);
    be_asked(4, ballot);
    ck_assert_int_eq(lent_to(4), 0);
    stand_nothing(stand);
}

/* --- the API ---------------------------------------------------------------------------------- */

static uint64_t read_of_a_client(void)
{
    struct wire_message m = FROM_CLIENT(text_buf("q"), .kind = WIRE_CALL_READ);
    stand_feed(stand, m);
    return stand_sent(stand, WIRE_MESSAGE_READ, WIRE_ROLE_PROPOSER, 0)->read.tag;
}

static const struct wire_message *answered(uint64_t tag, wire_time until)
{
    stand_feed(stand, FROM(APPLIER, 0, RESULT, .result = {.tag = tag, .until = (uint64_t)until},
                           .payload = text_buf("answer")));
    return stand_sent(stand, WIRE_MESSAGE_REPLY, WIRE_ROLE_CLIENT, 0);
}

TEST(test_api_lets_no_answer_go_after_its_time)
{
    struct smr_config config = stand_config(5);
    config.reads = SMR_READS_SPREAD;
    stand = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    stand_feed(stand, FROM(PROPOSER, 0, LEADERSHIP,
                           .leadership = {.ballot = BALLOT(3, 1), .reads = true}));
    stand_forget(stand);
    const struct wire_message *m = answered(read_of_a_client(), stand->now + 1);
    ck_assert_int_eq(m->reply.status, WIRE_STATUS_OK);
    ck_assert(m->reply.spreads);
    m = answered(read_of_a_client(), stand->now);
    ck_assert_int_eq(m->reply.status, WIRE_STATUS_NOT_LEADER);
    ck_assert_uint_eq(m->reply.leader, 1);
    ck_assert_uint_eq(smr_api_counters(stand->role)->reads_late, 1);
}
