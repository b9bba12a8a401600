/* Electorates, one role at a time: whom a candidate needs, when a leader takes each step of a
 * change, and which ballots an acceptor answers. */
#include "smr/group.h"
#include "smr/keeper/keeper.h"
#include "smr/memory/memory_log.h"
#include "smr/paxos/proposer.h"
#include "smr/proposer/proposer.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"

#define ROUND(number, n) ((number) * WIRE_ELECTORATE_ROUNDS + (n))

static const struct wire_electorate three = {.voters = 3};
static const struct wire_electorate five = {.voters = 5};
static const struct wire_electorate growing = {1, 5, 3, {1, 1, 1, 1, 1}};
static const struct wire_electorate grown = {1, 5, 0, {1, 1, 1, 1, 1}};
static const struct wire_electorate shrinking = {1, 3, 5, {1, 1, 1, 1, 1}};
static const struct wire_electorate shrunk = {1, 3, 0, {1, 1, 1, 1, 1}};

static uint32_t stamp;            /* that the others sign with */
static uint32_t group;            /* of the next acceptor */
static uint32_t first_disk;       /* the generation that replica 0 signs with; 0: the stand's */
static struct wire_ballot ballot; /* of the proposer's last campaign */

static void feed(struct wire_message message)
{
    if (message.sender.replica == 0 && first_disk != 0)
        message.sender.birth.generation = first_disk;
    message.sender.stamp = stamp;
    message.sender.group = stand->config.self.group;
    stand_feed(stand, message);
}

/* --- a proposer ------------------------------------------------------------------------------- */

/* Its own acceptor has that electorate on its disk, and so have the others. */
static void know(const struct wire_electorate *electorate)
{
    stamp = wire_electorate_stamp(electorate);
    feed(FROM(ACCEPTOR, stand->config.self.replica, HEARD,
              .heard = {.heard_ago = (uint64_t)stand->now, .fit = true, .known = *electorate}));
    stand_forget(stand);
}

static void begin_reading(enum smr_reads reads, wire_replica replica,
                          const struct wire_electorate *electorate)
{
    struct smr_config config = stand_config(5);
    config.self.replica = replica;
    config.is_elastic = true;
    config.reads = reads;
    stand = stand_new(&config, smr_paxos_proposer_new(&config), (struct smr_log){0});
    know(electorate);
}

static void begin_proposer(wire_replica replica, const struct wire_electorate *electorate)
{
    begin_reading(SMR_READS_LEASE, replica, electorate);
}

static void await_ask(void)
{
    stand_forget(stand);
    stand_until(stand, WIRE_MESSAGE_ASK);
    ballot = stand_find(stand, WIRE_MESSAGE_ASK)->ask.ballot;
    stand_forget(stand);
}

/* All say that they would promise, and the own acceptor does. */
static void campaign(void)
{
    await_ask();
    for (wire_replica i = 0; i < 5; i++)
        feed(FROM(ACCEPTOR, i, ASKED, .asked = {.ballot = ballot}));
    ballot = stand_find(stand, WIRE_MESSAGE_PREPARE)->prepare.ballot;
    feed(FROM(ACCEPTOR, stand->config.self.replica, PROMISE,
              .promise = {.ballot = ballot, .from = 1, .last = true}, .payload = no_bytes()));
}

/* Whether the proposer leads afterwards. */
static bool promise(wire_replica from)
{
    feed(FROM(ACCEPTOR, from, PROMISE, .promise = {.ballot = ballot, .from = 1, .last = true},
              .payload = no_bytes()));
    return smr_proposer_leads(stand->role);
}

static void accepted(wire_replica from, wire_slot slot, wire_slot chosen)
{
    feed(FROM(ACCEPTOR, from, ACCEPTED,
              .accepted = {.ballot = ballot, .slot = slot, .chosen = chosen}));
}

static void win(void)
{
    campaign();
    for (wire_replica i = 1; !promise(i); i++)
        ck_assert_uint_lt(i, 4);
}

/* Replica 0 leads, and its opening batch is chosen in slot 1. */
static void lead(const struct wire_electorate *electorate)
{
    begin_proposer(0, electorate);
    win();
    for (wire_replica i = 0; i < 3; i++)
        accepted(i, 1, 0);
    stand_settle(stand);
    stand_forget(stand);
}

static void plan(const struct wire_electorate *newest, uint8_t wish, uint8_t seats)
{
    stand_feed(stand, FROM(COURIER, 0, PLAN, .plan = {*newest, wish, seats, 3, 0}));
}

/* These seats answer the next heartbeat, ready and with all that is chosen. */
static void acknowledge(unsigned seats)
{
    stand_forget(stand);
    stand_until(stand, WIRE_MESSAGE_HEARTBEAT);
    struct wire_heartbeat_body beat = stand_find(stand, WIRE_MESSAGE_HEARTBEAT)->heartbeat;
    for (wire_replica i = 0; i < 5; i++) {
        if ((seats >> i & 1) != 0)
            feed(FROM(
                ACCEPTOR, i, HEARTBEAT_ACK,
                .heartbeat_ack = {
                    .ballot = ballot, .round = beat.round, .chosen = beat.chosen, .ready = true}));
    }
}

static void tell(unsigned seats, const struct wire_electorate *electorate)
{
    for (wire_replica i = 0; i < 5; i++) {
        if ((seats >> i & 1) != 0)
            feed(FROM(ACCEPTOR, i, ELECTORATE, .electorate = {.known = *electorate}));
    }
}

static struct wire_consult_body next_call(void)
{
    stand_forget(stand);
    stand_until(stand, WIRE_MESSAGE_CONSULT);
    return stand_find(stand, WIRE_MESSAGE_CONSULT)->consult;
}

TEST_CASE("electorate", "electorate", .teardown = teardown_stand);

TEST(test_first_leader_needs_a_majority_of_the_voters_before_too)
{
    begin_proposer(0, &growing);
    campaign();
    ck_assert_uint_eq(ballot.round, ROUND(1, 1));
    ck_assert(!promise(3) && !promise(4));
    ck_assert(promise(1));
}

TEST(test_first_leader_needs_a_majority_of_the_new_voters)
{
    begin_proposer(0, &shrinking);
    campaign();
    ck_assert(!promise(3) && !promise(4));
    ck_assert(promise(2));
}

static void hear_of_new_disk(void)
{
    feed(FROM(ACCEPTOR, 2, HEARTBEAT_ACK, .heartbeat_ack = {.births.of = {2}}));
}

TEST(test_only_voters_new_disk_deposes_the_leader_and_adds_nothing_to_a_majority)
{
    begin_proposer(1, &(struct wire_electorate){1, 5, 1, {1, 1, 1, 1, 1}});
    campaign();
    ck_assert(!promise(0) && promise(2));
    hear_of_new_disk();
    ck_assert(!smr_proposer_leads(stand->role));
    first_disk = 2;
    campaign();
    ck_assert(!promise(0) && !promise(2));
    ck_assert(promise(3));
    first_disk = 0;
}

TEST(test_candidate_of_a_settled_electorate_needs_its_voters_alone)
{
    begin_proposer(0, &grown);
    campaign();
    ck_assert(!promise(3));
    ck_assert(promise(4));
}

/* These promises may be older than the history that their seats got since. */
TEST(test_candidate_keeps_the_old_majority_if_it_hears_of_the_settlement_amid_its_campaign)
{
    begin_proposer(0, &growing);
    campaign();
    ck_assert(!promise(3));
    know(&grown);
    ck_assert(!promise(4));
    ck_assert(promise(1));
}

TEST(test_promise_of_a_released_program_does_not_count)
{
    begin_proposer(0, &shrunk);
    campaign();
    stamp = 0;
    ck_assert(!promise(1));
    stamp = wire_electorate_stamp(&shrunk);
    ck_assert(promise(2));
}

TEST(test_promise_of_an_older_disk_than_the_electorate_names_does_not_count)
{
    struct wire_electorate named = shrunk;
    named.disks[1] = 2;
    begin_proposer(0, &named);
    campaign();
    ck_assert(!promise(1));
    ck_assert(promise(2));
}

TEST(test_candidate_tries_the_electorate_before_every_other_time)
{
    begin_proposer(0, &growing);
    for (int i = 0; i < 4; i++) {
        await_ask();
        ck_assert_uint_eq(ballot.round, ROUND(1 - i % 2, 1));
    }
}

TEST_LOOP(test_seat_without_a_vote_asks_the_managers_and_never_stands, 0, 2)
{
    begin_proposer(4, _i == 0 ? &three : &shrunk);
    stand_pass(stand, 10 * WIRE_SECOND);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_ASK), 0);
    ck_assert_uint_ge(stand_count(stand, WIRE_MESSAGE_CONSULT), 9);
}

TEST(test_seat_that_is_to_go_stands_until_the_change_is_settled)
{
    begin_proposer(4, &shrinking);
    campaign();
    ck_assert(!promise(0) && !promise(3));
    ck_assert(promise(1));
}

TEST(test_seats_without_a_vote_choose_nothing_and_give_no_lease)
{
    begin_proposer(0, &three);
    plan(&three, 5, 5);
    win();
    static const wire_replica order[] = {0, 3, 4, 1};
    for (size_t i = 0; i < sizeof order; i++) {
        ck_assert_uint_eq(stand_figure(stand, "proposer.chosen_slot"), 0);
        accepted(order[i], 1, 0);
    }
    ck_assert_uint_eq(stand_figure(stand, "proposer.chosen_slot"), 1);
    acknowledge(031);
    ck_assert(!smr_proposer_holds_lease(stand->role, stand->now));
    stand_settle(stand);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_LEASE), 0);
    for (int i = 0; i < 7; i++)
        acknowledge(031);
    stand_pass(stand, WIRE_SECOND / 2);
    ck_assert(!smr_proposer_leads(stand->role));
}

/* After a restart the only voter leads again at once, so it could not wait for what it lent. */
TEST_LOOP(test_only_voter_lends_no_lease_to_seats_without_a_vote, 0, 2)
{
    const struct wire_electorate electorate = {.voters = _i == 0 ? 1 : 3};
    begin_reading(SMR_READS_SPREAD, 0, &electorate);
    plan(&electorate, 5, 5);
    campaign();
    ck_assert(smr_proposer_leads(stand->role) || promise(1));
    accepted(0, 1, 0);
    accepted(1, 1, 0);
    acknowledge(03);
    feed(FROM(ACCEPTOR, 4, INDEX_ASK, .index_ask = {.ballot = ballot, .round = 9}));
    stand_settle(stand);
    uint64_t lent = stand_find(stand, WIRE_MESSAGE_INDEX_TELL)->index_tell.lent;
    ck_assert_int_eq(lent > 0, electorate.voters > 1);
}

TEST_LOOP(test_change_begins_once_each_new_voter_has_caught_up_and_knows_electorates, 0, 2)
{
    lead(&three);
    plan(&three, 5, 5);
    acknowledge(_i == 0 ? 017 : 037);
    tell(_i == 0 ? 037 : 035, &three);
    ck_assert_uint_eq(next_call().op, WIRE_ELECTORATE_ASK);
    acknowledge(037);
    tell(037, &three);
    struct wire_consult_body call = next_call();
    ck_assert_uint_eq(call.op, WIRE_ELECTORATE_BEGIN);
    ck_assert_mem_eq(call.about.disks, growing.disks, sizeof growing.disks);
    ck_assert(call.about.number == 1 && call.about.voters == 5);
}

TEST(test_change_is_settled_once_a_majority_holds_the_opening_batch)
{
    lead(&shrinking);
    plan(&shrinking, 3, 5);
    for (wire_replica i = 2; i < 5; i++)
        accepted(i, 1, 1);
    ck_assert_uint_eq(next_call().op, WIRE_ELECTORATE_ASK);
    accepted(1, 1, 1);
    ck_assert_uint_eq(next_call().op, WIRE_ELECTORATE_SETTLE);
}

/* Acceptors report what they hold only with a vote, so an idle group would never settle. */
TEST(test_idle_leader_orders_an_empty_batch_to_settle_a_change)
{
    lead(&shrinking);
    plan(&shrinking, 3, 5);
    acknowledge(037);
    stand_settle(stand);
    const struct wire_message *accept = stand_find(stand, WIRE_MESSAGE_ACCEPT);
    ck_assert_uint_eq(accept->accept.slot, 2);
    assert_batch(accept->payload, NULL);
    for (wire_replica i = 0; i < 3; i++)
        accepted(i, 2, 1);
    ck_assert_uint_eq(next_call().op, WIRE_ELECTORATE_SETTLE);
}

/* The seats that are to go retire only once a voter leads. */
TEST(test_leader_without_a_vote_hands_over_once_the_change_is_settled)
{
    begin_proposer(4, &shrinking);
    win();
    for (wire_replica i = 0; i < 3; i++)
        accepted(i, 1, 0);
    know(&shrunk);
    tell(037, &shrunk);
    for (int i = 0; i < 3 && smr_proposer_leads(stand->role); i++) {
        acknowledge(037);
        stand_settle(stand);
    }
    ck_assert(!smr_proposer_leads(stand->role));
    stand_find(stand, WIRE_MESSAGE_LEASE_OVER);
}

TEST(test_leader_of_the_electorate_before_settles_nothing)
{
    lead(&five);
    know(&shrinking);
    plan(&shrinking, 3, 5);
    for (wire_replica i = 0; i < 5; i++)
        accepted(i, 1, 1);
    ck_assert_uint_eq(next_call().op, WIRE_ELECTORATE_ASK);
}

TEST(test_seats_retire_once_a_majority_of_the_voters_has_the_settled_electorate)
{
    lead(&shrunk);
    plan(&shrunk, 3, 5);
    tell(031, &shrunk);
    tell(006, &shrinking);
    ck_assert_uint_eq(next_call().op, WIRE_ELECTORATE_ASK);
    tell(002, &shrunk);
    ck_assert_uint_eq(next_call().op, WIRE_ELECTORATE_RETIRE);
}

TEST(test_late_plan_changes_nothing)
{
    lead(&shrunk);
    plan(&shrunk, 3, 3);
    plan(&five, 5, 5);
    ck_assert_uint_eq(stand_figure(stand, "proposer.replica_count"), 3);
    stand_nothing(stand);
}

/* --- an acceptor ------------------------------------------------------------------------------ */

/* generation: above 1, it is a new disk that may not vote yet. */
static void begin_acceptor(const struct wire_electorate *electorate, uint32_t generation)
{
    struct smr_config config = stand_config(3);
    struct smr_log log = smr_memory_log_new();
    const struct wire_hard_state state = {.admitted = generation == 1, .electorate = *electorate};
    config.is_elastic = true;
    config.self.birth.generation = generation;
    config.self.group = group;
    group = 0;
    log.ops->put_state(log.self, &state);
    log.ops->commit(log.self);
    stand = stand_new(&config, smr_group_keeper(&config, log), log);
    stand_forget(stand);
    stamp = wire_electorate_stamp(electorate);
}

static bool is_promised(uint64_t round)
{
    stand_forget(stand);
    feed(FROM(PROPOSER, 1, PREPARE, .prepare = {.ballot = BALLOT(round, 1), .from = 1}));
    return stand_count(stand, WIRE_MESSAGE_PROMISE) == 1;
}

TEST(test_acceptor_votes_in_an_electorate_once_that_is_on_its_disk)
{
    begin_acceptor(&three, 1);
    stamp = wire_electorate_stamp(&growing);
    ck_assert(!is_promised(ROUND(1, 1)));
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_ELECTORATE)->electorate.known.number, 0);
    feed(FROM(PROPOSER, 1, ELECTORATE, .electorate = {.known = growing}));
    ck_assert_uint_eq(stand_put_state(stand)->electorate.voters, 5);
    stand_sent_durable(stand, WIRE_MESSAGE_ELECTORATE, WIRE_ROLE_PROPOSER, 1);
    ck_assert(!is_promised(ROUND(1, 1)));
    stand_commit(stand);
    ck_assert(is_promised(ROUND(1, 1)));
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_PROMISE)->sender.stamp, stamp);
    stand_pass(stand, WIRE_SECOND);
    ck_assert_uint_eq(stand_figure(stand, "acceptor.seats_age_ms"), 1000);
    stand_restart_acceptor(stand, true);
    ck_assert_uint_eq(stand_figure(stand, "acceptor.voters"), 5);
}

/* After a change to one replica, a seat that no longer votes may still lead on the voter's lease. */
TEST_LOOP(test_only_voter_waits_after_a_restart_if_another_seat_led, 0, 2)
{
    const struct wire_electorate one = {2, 1, 0, {1, 1, 1}};
    wire_replica leader = _i == 0 ? 0 : 2;
    begin_acceptor(&one, 1);
    feed(FROM(PROPOSER, leader, PREPARE, .prepare = {BALLOT(ROUND(2, 2), leader), .from = 1}));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_PROMISE), 1);
    stand_commit(stand);
    stand_restart_acceptor(stand, true);
    stand->now -= smr_lease_granted(SMR_LEASE_MAX); /* back to the moment of the restart */
    ck_assert_int_eq(is_promised(ROUND(2, 3)), leader == 0);
    stand->now += smr_lease_granted(SMR_LEASE_MAX);
    ck_assert(is_promised(ROUND(2, 4)));
}

/* The log is cut behind slot 5, and the state was lost. */
TEST(test_last_member_of_a_chain_takes_itself_for_alone_only_once_it_has_a_state)
{
    const struct wire_hard_state state = {
        .admitted = true, .chosen = 5, .cut = 5, .electorate = {2, 1, 3, {1, 1, 1}}};
    const struct wire_electorate one = {2, 1, 0, {1, 1, 1}};
    struct smr_config config = stand_config(3);
    struct smr_log log = smr_memory_log_new();
    config.is_elastic = true;
    config.protocol = WIRE_PROTOCOL_CHAIN;
    log.ops->put_state(log.self, &state);
    log.ops->commit(log.self);
    stand = stand_new(&config, smr_group_keeper(&config, log), log);
    for (int step = 0; step < 3; step++) {
        const wire_slot applied = step == 2 ? 5 : 0;
        if (step > 0)
            feed(FROM(APPLIER, 0, APPLIED, .applied = {.slot = applied, .saved = applied}));
        feed(FROM(PROPOSER, 0, ELECTORATE, .electorate = {.known = one}));
        stand_commit(stand);
        ck_assert_uint_eq(stand_figure(stand, "acceptor.voters_before"), step == 2 ? 0 : 3);
    }
}

/* It takes the next round above what it has seen, and would count two of three. */
TEST(test_released_program_gets_no_promise_in_a_later_electorate)
{
    begin_acceptor(&grown, 1);
    stamp = 0;
    ck_assert(!is_promised(ROUND(1, 7)));
}

TEST_LOOP(test_electorate_before_gets_promises_until_the_change_is_settled, 0, 2)
{
    begin_acceptor(_i == 0 ? &growing : &grown, 1);
    stamp = 0;
    ck_assert_int_eq(is_promised(7), _i == 0);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_ELECTORATE), 1);
}

/* The leader's ballot is from before the change, so the acceptor answers it. The leader must
 * still learn that this seat lacks the record. */
TEST(test_acceptor_that_missed_a_change_shows_its_record_to_the_leader)
{
    begin_acceptor(&three, 1);
    stamp = wire_electorate_stamp(&growing);
    feed(FROM(PROPOSER, 1, HEARTBEAT, .heartbeat = {.ballot = BALLOT(7, 1), .round = 1}));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_HEARTBEAT_ACK), 1);
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_ELECTORATE)->electorate.known.number, 0);
}

TEST(test_new_disk_that_knows_an_older_electorate_is_told_and_not_answered)
{
    begin_acceptor(&grown, 1);
    stamp = 0;
    feed(FROM(LEARNER, 1, BIRTH, .birth = {.admitted = false}));
    stand_sent(stand, WIRE_MESSAGE_ELECTORATE, WIRE_ROLE_LEARNER, 1);
    stand_nothing(stand);
}

/* Whether the new disk has enough answers afterwards. */
static bool witness(wire_replica from)
{
    feed(FROM(ACCEPTOR, from, BIRTH_KNOWN,
              .birth_known = {.nonce = stand->config.self.birth.nonce,
                              .recorded = true,
                              .generation = 2,
                              .votes = true,
                              .highest = 9}));
    stand_settle(stand);
    return stand_figure(stand, "acceptor.wanted_slot") == 9;
}

TEST(test_new_disk_counts_the_answers_of_voters_alone)
{
    begin_acceptor(&shrunk, 2);
    ck_assert(!witness(3) && !witness(4) && !witness(1));
    ck_assert(witness(2));
}

TEST(test_new_disk_that_a_change_does_not_name_waits_for_its_end_and_asks_the_new_voters)
{
    begin_acceptor(&growing, 2);
    ck_assert(!witness(1) && !witness(2));
    feed(FROM(PROPOSER, 1, ELECTORATE, .electorate = {.known = grown}));
    stand_commit(stand);
    ck_assert(!witness(1) && !witness(2));
    ck_assert(witness(4));
}

/* The new voters may not know the generation that this manager's last disk took. */
TEST(test_new_disk_of_a_manager_takes_a_generation_of_the_settled_electorate)
{
    group = WIRE_GROUP_MANAGERS;
    begin_acceptor(&growing, 2);
    feed(FROM(PROPOSER, 1, HEARTBEAT, .heartbeat = {.ballot = BALLOT(ROUND(1, 1), 1)}));
    ck_assert(!witness(1) && !witness(2) && !witness(4));
    ck_assert_uint_eq(stand_figure(stand, "acceptor.generation"), 2);
    feed(FROM(PROPOSER, 1, ELECTORATE, .electorate = {.known = grown}));
    stand_commit(stand);
    ck_assert(!witness(1) && !witness(2) && !witness(4));
    ck_assert_uint_eq(stand_figure(stand, "acceptor.generation"), 1001);
}

/* It has its answers, and waits to be sought. The leader ignores a disk that has no birth yet. */
TEST(test_new_disk_of_a_manager_that_missed_a_change_asks_again)
{
    group = WIRE_GROUP_MANAGERS;
    begin_acceptor(&shrunk, 2);
    ck_assert(!witness(1) && !witness(2));
    stand_forget(stand);
    stand_pass(stand, WIRE_SECOND);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_BIRTH), 0);
    stamp = wire_electorate_stamp(&(struct wire_electorate){2, 5, 0, {1, 1, 1, 1, 1}});
    feed(FROM(PROPOSER, 1, HEARTBEAT, .heartbeat = {.ballot = BALLOT(ROUND(2, 1), 1)}));
    stand_pass(stand, WIRE_SECOND);
    stand_commit(stand);
    ck_assert_uint_gt(stand_count(stand, WIRE_MESSAGE_BIRTH), 0);
}

TEST(test_new_disk_of_a_manager_is_told_that_the_change_is_settled)
{
    group = WIRE_GROUP_MANAGERS;
    begin_acceptor(&grown, 1);
    stamp = wire_electorate_stamp(&growing);
    feed(FROM(LEARNER, 1, BIRTH, .birth = {.admitted = false}));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_ELECTORATE), 1);
}

TEST(test_disk_ends_that_an_electorate_puts_out_of_date)
{
    struct wire_electorate named = grown;
    struct smr_out out = {0};
    named.disks[0] = 2;
    begin_acceptor(&three, 1);
    feed(FROM(PROPOSER, 1, ELECTORATE, .electorate = {.known = named}));
    stand->role.ops->durable(stand->role.self, stand->now, &out);
    ck_assert_int_eq(out.fatal, WIRE_IDENTITY);
    smr_out_free(&out);
}

/* A manager's new disk learns its generation from its peers. Until then a higher one names the disk
 * that it replaces. If it ended there, the manager could never return. */
TEST(test_new_disk_of_a_manager_outlives_an_electorate_that_names_its_predecessor)
{
    struct wire_electorate named = grown;
    named.disks[0] = 3;
    group = WIRE_GROUP_MANAGERS;
    begin_acceptor(&three, 2);
    feed(FROM(PROPOSER, 1, ELECTORATE, .electorate = {.known = named}));
    stand_commit(stand);
    ck_assert_int_eq(stand->out.fatal, WIRE_OK);
    ck_assert_uint_eq(stand_figure(stand, "acceptor.voters"), 5);
}
