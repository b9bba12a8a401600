/* What the forwarder of a new process does about disks that went back in time: its own, those of
 * other replicas, and those of the managers. */
#include "smr/chain/forwarder.h"
#include "tests/unit/smr/chain/members.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"

enum { EPOCH = 5, SINCE = 3 };

static struct wire_chain chain;   /* as the managers answer */
static struct wire_ballot ballot; /* of its epoch */

static uint8_t founders = 3; /* as the flags say; the disk knows of three */

static void hear(wire_slot chosen, uint64_t epoch)
{
    stand_feed(stand, FROM(ACCEPTOR, 0, HEARD,
                           .heard = {.fit = true,
                                     .chosen = chosen,
                                     .promised = BALLOT(epoch, 0),
                                     .known = {.number = 1, .voters = 3}}));
}

/* Replica 0 of three starts on a disk of that epoch. `members` are the digits of the chain. */
static void start(const char *members, uint64_t epoch, wire_slot chosen)
{
    struct smr_config config = stand_config(founders);
    config.is_elastic = founders == 1;
    config.protocol = WIRE_PROTOCOL_CHAIN;
    chain = (struct wire_chain){.epoch = EPOCH};
    for (; *members != '\0'; members++) {
        wire_replica replica = (wire_replica)(*members - '0');
        chain.members[chain.count++] = (struct wire_chain_member){
            replica, stand_sender(WIRE_ROLE_API, replica).birth, .since = SINCE, .whole = true};
    }
    ballot = BALLOT(EPOCH, chain.members[0].replica);
    stand = stand_new(&config, members_forwarder(&config), (struct smr_log){0});
    hear(chosen, epoch);
    members_view(stand, &chain);
}

static void list_part(wire_replica replica, struct wire_promise_body part, struct buf *entries)
{
    part.ballot = ballot;
    stand_feed(stand, FROM(ACCEPTOR, replica, PROMISE, .promise = part, .payload = entries));
    stand_settle(stand);
}

/* The keeper of that replica lists its whole log. */
static void list(wire_replica replica, wire_slot chosen, struct buf *entries)
{
    list_part(replica, (struct wire_promise_body){.from = 1, .last = true, .chosen = chosen},
              entries);
}

/* An empty head has adopted the epoch, and has heard its own keeper again. */
static void start_head(const char *members, uint64_t epoch)
{
    start(members, epoch, 0);
    list(0, 0, no_bytes());
    list(0, 0, no_bytes());
}

/* Time passes in which the keeper and the managers answer. Returns the flags of the last pulse. */
static uint64_t live(wire_time time)
{
    struct wire_chain_call call = {0};
    for (wire_time end = stand->now + time; stand->now < end;) {
        stand_forget(stand);
        stand_until(stand, WIRE_MESSAGE_PULSE);
        const struct wire_message *pulse = stand_find(stand, WIRE_MESSAGE_PULSE);
        ck_assert_int_eq(wire_chain_call_decode(buf_span(pulse->payload), &call), WIRE_OK);
        members_answer(stand, &chain, pulse->pulse.number);
        hear(0, EPOCH);
        stand_settle(stand);
    }
    return call.flags;
}

static bool leads(void)
{
    return smr_forwarder_is_head(stand->role);
}

static bool serves(void)
{
    return smr_forwarder_serves(stand->role, stand->now);
}

static void assert_stores(wire_slot slot, const char *text)
{
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_ACCEPT);
    ck_assert_uint_eq(m->accept.slot, slot);
    assert_batch(m->payload, text);
}

TEST_CASE("old_disks", "old_disks", .teardown = teardown_stand);

/* --- the head --------------------------------------------------------------------------------- */

TEST(test_head_waits_for_every_member_and_lets_the_managers_remove_a_silent_one)
{
    start_head("012", EPOCH);
    list(1, 0, no_bytes());
    ck_assert_uint_eq(live(5 * WIRE_SECOND), WIRE_PULSE_WHOLE);
    ck_assert(!leads() && !serves());
    list(2, 0, no_bytes());
    ck_assert(leads() && serves());
}

/* Also in a chain that has grown, before the managers' plan arrives. */
TEST_LOOP(test_head_waits_a_second_for_a_replica_that_is_no_member, 0, 2)
{
    founders = _i == 0 ? 3 : 1;
    start_head("01", EPOCH);
    founders = 3;
    list(1, 0, no_bytes());
    live(WIRE_SECOND / 2);
    ck_assert(!leads());
    live(WIRE_SECOND);
    ck_assert(leads());
}

TEST(test_head_compares_once_in_a_process)
{
    start_head("012", EPOCH);
    list(1, 0, no_bytes());
    list(2, 0, no_bytes());
    chain.count = 2;
    ballot.round = ++chain.epoch;
    live(SMR_CHAIN_PULSE);
    list(0, 0, no_bytes());
    ck_assert(leads());
}

TEST(test_head_takes_the_value_of_the_highest_epoch_up_to_the_first_gap)
{
    start_head("01", EPOCH);
    list(1, 0, ENTRIES({1, {2, 0}, false, "lost"}, {2, {4, 0}, false, "two"}));
    list(2, 0,
         ENTRIES({1, {4, 0}, false, "one"}, {2, {2, 0}, false, "lost"}, {4, {2, 0}, false, "old"}));
    assert_stores(1, "one");
    assert_stores(2, "two");
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_ACCEPT), 0);
    for (wire_slot slot = 1; slot <= 2; slot++)
        stand_feed(stand, FROM(ACCEPTOR, 0, ACCEPTED, .accepted = {ballot, .slot = slot}));
    for (wire_slot slot = 3; slot <= 4; slot++) {
        members_order(stand, slot);
        assert_stores(slot, "new");
    }
}

/* The head had stored slot 2 behind a gap when its disk was copied, and ordered it anew later. */
TEST(test_head_prefers_the_value_that_it_has_passed_on)
{
    start("012", EPOCH, 0);
    list(0, 0, ENTRIES({2, ballot, false, "old"}));
    list(1, 0, ENTRIES({1, ballot, false, "one"}, {2, ballot, false, "two"}));
    list(0, 0, ENTRIES({2, ballot, false, "old"}));
    list(2, 0, no_bytes());
    assert_stores(1, "one");
    assert_stores(2, "two");
}

TEST(test_head_reads_a_long_log_to_its_end)
{
    start_head("012", EPOCH);
    list(2, 0, no_bytes());
    stand_forget(stand);
    list_part(1, (struct wire_promise_body){.from = 1, .through = 1},
              ENTRIES({1, ballot, false, "one"}));
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_PREPARE)->prepare.from, 2);
    list_part(1, (struct wire_promise_body){.from = 3, .last = true}, no_bytes());
    ck_assert(!leads());
    list_part(1, (struct wire_promise_body){.from = 2, .through = 2, .last = true},
              ENTRIES({2, ballot, false, "two"}));
    assert_stores(1, "one");
    assert_stores(2, "two");
}

/* Replica 1 answers as this version does (0), or as a released one (1). */
static void say_acknowledged(int is_released, wire_slot chosen)
{
    if (is_released)
        stand_feed(stand, FROM(ACCEPTOR, 1, NACK, .nack = {ballot, ballot, .chosen = chosen}));
    else
        list(1, chosen, no_bytes());
    stand_settle(stand);
}

TEST_LOOP(test_old_head_learns_what_is_acknowledged_before_it_orders, 0, 2)
{
    start_head("012", EPOCH);
    list(2, 0, no_bytes());
    say_acknowledged(_i, 7);
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_CATCH_UP)->catch_up.upto, 7);
    ck_assert_uint_eq(live(2 * WIRE_SECOND), WIRE_PULSE_LOST);
    ck_assert(!leads());
    hear(7, EPOCH);
    say_acknowledged(_i, 7);
    members_order(stand, 1);
    assert_stores(8, "new");
}

TEST(test_head_takes_no_other_refusal_for_an_answer)
{
    start_head("012", EPOCH);
    list(2, 0, no_bytes());
    stand_feed(stand, FROM(ACCEPTOR, 1, NACK, .nack = {ballot, .promised = BALLOT(EPOCH - 1, 0)}));
    stand_settle(stand);
    ck_assert(!leads());
}

TEST(test_disk_from_before_it_joined_keeps_its_epoch_while_a_replica_is_down)
{
    start("10", SINCE - 1, 0);
    for (wire_replica replica = 1; replica <= 2; replica++) {
        stand_pass(stand, WIRE_SECOND);
        ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_PREPARE), 0);
        ck_assert_uint_gt(stand_count(stand, WIRE_MESSAGE_GREET), 0);
        stand_feed(stand, FROM(ACCEPTOR, replica, GREETED, .greeted = {.ballot = ballot}));
    }
    stand_until(stand, WIRE_MESSAGE_PREPARE);
}

TEST(test_head_on_a_disk_from_before_it_joined_waits_for_all_and_keeps_its_entries)
{
    start("0", SINCE - 1, 0);
    for (int i = 0; i < 2; i++)
        list(0, 0, ENTRIES({1, {SINCE - 1, 1}, false, "answered"}));
    list(1, 0, no_bytes());
    ck_assert_uint_eq(live(5 * WIRE_SECOND), WIRE_PULSE_LOST);
    ck_assert_uint_eq(stand_figure(stand, "chain.whole"), 0);
    list(2, 0, no_bytes());
    assert_stores(1, "answered");
    ck_assert_uint_eq(live(WIRE_SECOND), WIRE_PULSE_WHOLE);
}

/* --- other members ---------------------------------------------------------------------------- */

static void link_with(wire_slot last, wire_slot chosen)
{
    stand_forget(stand);
    stand_feed(stand, FROM(ACCEPTOR, 0, LINK, .link = {ballot, 1, .last = last, .chosen = chosen}));
    stand_settle(stand);
}

static void store(wire_slot slot)
{
    stand_feed(stand, FROM(ACCEPTOR, 0, STORED, .stored = {.ballot = ballot, .slot = slot},
                           .payload = batch_of("x")));
    stand_settle(stand);
}

TEST(test_middle_serves_and_links_once_it_has_what_its_predecessor_had)
{
    start("102", EPOCH, 0);
    list(0, 0, no_bytes());
    ck_assert_uint_eq(live(WIRE_SECOND), WIRE_PULSE_WHOLE);
    link_with(1, 0);
    ck_assert(!serves());
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_LINK), 0);
    store(1);
    ck_assert(serves());
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_LINK), 1);
}

TEST(test_tail_tells_nothing_before_it_has_compared)
{
    start("10", EPOCH, 0);
    list(0, 0, no_bytes());
    stand_feed(stand, FROM(ACCEPTOR, 0, TAIL_ASK, .tail_ask = {ballot, .from = 2, .round = 1}));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_TAIL_TELL), 0);
}

TEST(test_tail_acknowledges_nothing_before_it_has_compared)
{
    start("10", EPOCH, 0);
    list(0, 0, ENTRIES({1, ballot, false, "one"}));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_CHOOSE), 0);
    link_with(1, 0);
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_CHOOSE)->choose.chosen, 1);
}

TEST(test_member_that_lacks_an_acknowledged_slot_asks_to_be_removed)
{
    start("102", EPOCH, 0);
    list(0, 0, no_bytes());
    link_with(7, 7);
    ck_assert_uint_eq(live(WIRE_SECOND), WIRE_PULSE_LOST);
    hear(7, EPOCH);
    ck_assert_uint_eq(live(WIRE_SECOND), WIRE_PULSE_WHOLE);
}

/* Only the head can tell whether such an entry was answered, or has lost its slot. */
TEST(test_member_stores_no_entry_again_from_before_it_joined)
{
    start("102", EPOCH, 0);
    list(0, 0, ENTRIES({1, {SINCE - 1, 0}, false, "old"}));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_ACCEPT), 0);
}

TEST(test_member_that_has_not_stored_its_slots_again_is_not_old)
{
    start("102", EPOCH, 0);
    list(0, 0, ENTRIES({1, {SINCE, 1}, false, "one"}));
    link_with(1, 1);
    ck_assert_uint_eq(live(WIRE_SECOND), WIRE_PULSE_WHOLE);
}

/* --- outside ---------------------------------------------------------------------------------- */

/* The tail answers the next question, with or without a lease. */
static void tell(wire_slot chosen, bool has_lease)
{
    stand_forget(stand);
    stand_until(stand, WIRE_MESSAGE_TAIL_ASK);
    uint64_t round = has_lease ? stand_find(stand, WIRE_MESSAGE_TAIL_ASK)->tail_ask.round : 0;
    stand_feed(stand,
               FROM(ACCEPTOR, 0, TAIL_TELL,
                    .tail_tell = {.ballot = ballot, .from = 2, .round = round, .chosen = chosen}));
}

TEST_LOOP(test_replica_with_more_than_its_chain_neither_learns_nor_joins, 0, 2)
{
    bool has_lease = _i == 1;
    start("12", EPOCH, 7);
    list(0, 7, no_bytes());
    tell(6, has_lease);
    ck_assert_uint_eq(live(WIRE_SECOND), 0);
    ck_assert_uint_eq(stand_figure(stand, "chain.ahead"), has_lease);
    tell(8, true);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_CATCH_UP), !has_lease);
    ck_assert_uint_eq(live(WIRE_SECOND), has_lease ? 0 : WIRE_PULSE_READY);
    live(2 * WIRE_SECOND);
    stand_forget(stand);
    stand_until(stand, WIRE_MESSAGE_ATTACH);
    ck_assert_int_eq(stand_find(stand, WIRE_MESSAGE_ATTACH)->attach.is_ahead, has_lease);
}

/* --- the managers ----------------------------------------------------------------------------- */

static void hear_of_a_newer_epoch(void)
{
    stand_feed(stand, FROM(ACCEPTOR, 2, NACK, .nack = {ballot, .promised = BALLOT(EPOCH + 2, 2)}));
}

TEST(test_head_does_not_begin_an_epoch_that_a_replica_has_left_behind)
{
    start_head("01", EPOCH);
    list(1, 0, no_bytes());
    hear_of_a_newer_epoch();
    ck_assert_uint_eq(live(2 * WIRE_SECOND), 0);
    ck_assert(!leads());
}

TEST(test_member_takes_no_lease_from_old_managers_and_reports_them)
{
    start("10", EPOCH, 0);
    list(0, 0, no_bytes());
    link_with(0, 0);
    hear_of_a_newer_epoch();
    live(2 * WIRE_SECOND);
    ck_assert(!serves());
    ck_assert_uint_eq(stand_figure(stand, "chain.old_managers"), 0);
    live(2 * WIRE_SECOND);
    ck_assert_uint_eq(stand_figure(stand, "chain.old_managers"), 1);
    chain.epoch += 2;
    live(WIRE_SECOND);
    ck_assert_uint_eq(stand_figure(stand, "chain.old_managers"), 0);
}

TEST(test_member_reports_managers_that_go_back_while_it_runs)
{
    start("10", EPOCH, 0);
    chain.epoch--;
    live(4 * WIRE_SECOND);
    ck_assert_uint_eq(stand_figure(stand, "chain.old_managers"), 1);
}
