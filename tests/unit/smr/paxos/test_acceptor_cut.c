/* Lives of an acceptor after its log was cut, or beside a state from another time. */
#include "smr/memory/memory_log.h"
#include "smr/group.h"
#include "smr/keeper/keeper.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"
#include "wire/log/entry.h"

/* An acceptor whose log holds that many slots, all chosen. */
static void begin(wire_slot slots)
{
    struct smr_config config = stand_config(3);
    struct smr_log log = smr_memory_log_new();
    struct wire_hard_state state = {.admitted = true, .chosen = slots};
    for (wire_slot slot = 1; slot <= slots; slot++) {
        struct smr_log_entry entry = {.slot = slot, .ballot = BALLOT(3, 1)};
        entry.batch = batch_of("x");
        log.ops->put_slot(log.self, &entry);
        buf_unref(&entry.batch);
    }
    log.ops->put_state(log.self, &state);
    log.ops->commit(log.self);
    stand = stand_new(&config, smr_group_keeper(&config, log), log);
    stand_forget(stand);
}

static void hear_applied(wire_slot slot, wire_slot saved)
{
    stand_feed(stand, FROM(APPLIER, 0, APPLIED, .applied = {.slot = slot, .saved = saved}));
}

static const struct wire_message *hear_leader(wire_slot chosen, wire_slot safe)
{
    stand_forget(stand);
    stand_feed(
        stand,
        FROM(PROPOSER, 1, HEARTBEAT,
             .heartbeat = {.ballot = BALLOT(3, 1), .chosen = chosen, .round = 1, .safe = safe}));
    return stand_find(stand, WIRE_MESSAGE_HEARTBEAT_ACK);
}

/* Accepts a slot, so that there is something to commit, and commits it. */
static void accept_one(wire_slot slot)
{
    stand_feed(stand, FROM(PROPOSER, 1, ACCEPT,
                           .accept = {.ballot = BALLOT(3, 1), .slot = slot, .chosen = slot - 1},
                           .payload = batch_of("x")));
    stand_settle(stand);
    stand_commit(stand);
    stand_forget(stand);
}

static void assert_log_begins_with(wire_slot slot)
{
    struct wire_hard_state state;
    wire_slot highest;
    struct smr_log_entry entry;
    ck_assert_int_eq(stand->log.ops->load(stand->log.self, &state, &highest), WIRE_OK);
    ck_assert_uint_eq(state.cut, slot - 1);
    if (slot > 1)
        ck_assert_int_eq(stand->log.ops->read(stand->log.self, slot - 1, &entry), WIRE_NOT_FOUND);
    ck_assert_int_eq(stand->log.ops->read(stand->log.self, slot, &entry), WIRE_OK);
    buf_unref(&entry.batch);
    ck_assert_uint_eq(stand_figure(stand, "acceptor.cut_slot"), slot - 1);
}

TEST_CASE("acceptor_cut", "acceptor_cut", .teardown = teardown_stand);

TEST(test_acceptor_with_a_cut_log_says_so_to_candidates_and_learners)
{
    begin(50);
    hear_applied(50, 50);
    hear_leader(50, 50);
    accept_one(51);
    assert_log_begins_with(51);
    stand_restart_acceptor(stand, true);
    stand_feed(stand, FROM(LEARNER, 2, LEARN, .learn = {.from = 20}));
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_LEARNED);
    ck_assert_uint_eq(m->learned.cut, 50);
    ck_assert_uint_eq(m->payload->size, 0);
    stand_feed(stand, FROM(PROPOSER, 2, PREPARE, .prepare = {.ballot = BALLOT(4, 2), .from = 20}));
    m = stand_find(stand, WIRE_MESSAGE_PROMISE);
    ck_assert_uint_eq(m->promise.cut, 50);
}

static enum wire_verdict verdict_on(wire_slot chosen)
{
    stand_pass(stand, 5 * WIRE_SECOND); /* no lease is left */
    stand_forget(stand);
    stand_feed(stand, FROM(PROPOSER, 2, ASK, .ask = {.ballot = BALLOT(4, 2), .chosen = chosen}));
    return stand_find(stand, WIRE_MESSAGE_ASKED)->asked.verdict;
}

/* Else that candidate campaigns in vain until it has a snapshot, and no other replica may campaign meanwhile. */
TEST(test_acceptor_sends_a_candidate_that_needs_cut_slots_to_catch_up)
{
    begin(50);
    hear_applied(50, 50);
    hear_leader(50, 50);
    accept_one(51);
    assert_log_begins_with(51);
    ck_assert_int_eq(verdict_on(49), WIRE_VERDICT_BEHIND);
    ck_assert_int_eq(verdict_on(50), WIRE_VERDICT_YES);
    stand_restart_acceptor(stand, true);
    hear_applied(0, 0); /* without its state this replica can neither lead nor send a snapshot */
    ck_assert_int_eq(verdict_on(49), WIRE_VERDICT_YES);
}

/* The state was damaged and set aside, or is from another time. */
TEST(test_acceptor_wants_a_snapshot_if_the_state_is_older_than_its_cut_log)
{
    begin(50);
    hear_applied(50, 40);
    hear_leader(50, 50);
    accept_one(51);
    assert_log_begins_with(41);
    stand_restart_acceptor(stand, true);
    stand_forget(stand);
    hear_applied(40, 40);
    ck_assert_int_eq(stand->out.fatal, WIRE_OK);
    stand_restart_acceptor(stand, true);
    stand_forget(stand);
    hear_applied(0, 0);
    ck_assert_int_eq(stand->out.fatal, WIRE_OK);
    ck_assert(!stand_find(stand, WIRE_MESSAGE_HEARD)->heard.fit);
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_FETCH);
    ck_assert_uint_eq(m->fetch.from, 40); /* what the log goes on from */
    ck_assert(!m->fetch.keeps_state);
    stand_until(stand, WIRE_MESSAGE_FETCH); /* again and again */
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_CHOSEN), 0);
    stand_forget(stand);
    stand_feed(stand, FROM(PROPOSER, 1, ACCEPT, /* it votes on ... */
                           .accept = {.ballot = BALLOT(3, 1), .slot = 52, .chosen = 51},
                           .payload = batch_of("x")));
    stand_find(stand, WIRE_MESSAGE_ACCEPTED);
    stand_settle(stand);
    stand_commit(stand);
    ck_assert(!hear_leader(51, 51)->heartbeat_ack.ready); /* ... but nobody should hand over to it */
    assert_log_begins_with(41);
    stand_forget(stand);
    hear_applied(45, 45);
    stand_settle(stand);
    ck_assert(stand_find(stand, WIRE_MESSAGE_HEARD)->heard.fit);
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_CHOSEN)->chosen.slot, 46);
}

TEST_LOOP(test_acceptor_records_that_a_slot_is_chosen_before_its_checkpoint, 0, 2)
{
    begin(50);
    accept_one(51);
    stand_feed(stand, FROM(APPLIER, 0, FLUSH, .flush = {.slot = 51}));
    stand_settle(stand);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_FLUSHED), 0);
    if (_i == 0)
        hear_leader(51, 0);
    else
        stand->role.ops->room(stand->role.self, stand->now, SMR_ROOM_NONE, &stand->out);
    stand_forget(stand);
    stand_settle(stand);
    if (_i == 0) {
        ck_assert_uint_eq(stand_put_state(stand)->chosen, 51);
        stand_sent_durable(stand, WIRE_MESSAGE_FLUSHED, WIRE_ROLE_APPLIER, 0);
    } else {
        stand_sent(stand, WIRE_MESSAGE_FLUSHED, WIRE_ROLE_APPLIER, 0);
    }
}

/* A snapshot was installed, or the bar in the log is older than the state: the log may hold other values
 * than those that led there, so none of it counts any more. */
TEST(test_acceptor_takes_a_state_that_is_newer_than_its_log)
{
    begin(50);
    hear_applied(60, 60);
    hear_leader(50, 50);
    ck_assert_int_eq(stand->out.fatal, WIRE_OK);
    ck_assert_uint_eq(smr_keeper_chosen(stand->role), 60);
    for (wire_slot slot = 61; slot <= 62; slot++)
        accept_one(slot);
    assert_log_begins_with(61);
    stand_forget(stand);
    hear_leader(62, 62);
    stand_settle(stand);
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_CHOSEN);
    ck_assert_uint_eq(m->chosen.slot, 62); /* 61 went with the Accept of 62 */
}

static const struct wire_message *ask_as_backup(struct wire_log_ask_body ask)
{
    stand_forget(stand);
    stand_feed(stand, FROM(API, 0, LOG_ASK, .log_ask = ask));
    return stand_sent(stand, WIRE_MESSAGE_LOG, WIRE_ROLE_API, 0);
}

TEST(test_acceptor_keeps_its_log_for_the_slower_backup_until_that_has_gone)
{
    begin(50);
    hear_applied(50, 50);
    hear_leader(50, 50);
    ask_as_backup((struct wire_log_ask_body){.hold = 20, .backup = 1, .lag_ms = 9000});
    ask_as_backup((struct wire_log_ask_body){.hold = 40, .backup = 2, .lag_ms = 3000});
    accept_one(51);
    assert_log_begins_with(20);
    ck_assert_uint_eq(stand_figure(stand, "acceptor.followed_lag_ms"), 9000);
    ask_as_backup((struct wire_log_ask_body){.hold = 30, .backup = 1});
    accept_one(52);
    assert_log_begins_with(30);
    stand->now += 60 * WIRE_SECOND;
    ask_as_backup((struct wire_log_ask_body){.hold = 40, .backup = 2});
    accept_one(53);
    assert_log_begins_with(30);
    ck_assert_uint_ge(stand_figure(stand, "acceptor.followed_lag_ms"), 60000);
    stand->now += WIRE_SECOND * (24 * 3600 - 60);
    accept_one(54);
    assert_log_begins_with(40);
    stand->now += 60 * WIRE_SECOND;
    accept_one(55);
    assert_log_begins_with(51);
}

TEST(test_acceptor_shows_each_backup_and_forgets_the_longest_silence_first)
{
    begin(50);
    for (uint8_t i = 0; i <= WIRE_FOLLOWERS_MAX; i++) {
        stand->now += WIRE_MS;
        ask_as_backup((struct wire_log_ask_body){.hold = 9, .backup = 1});
        ask_as_backup((struct wire_log_ask_body){.hold = 9, .backup = 1 + i, .problems = i});
    }
    ck_assert_uint_eq(stand_figure(stand, "acceptor.backup_0_began_ms"), 1);
    ck_assert_uint_eq(stand_figure(stand, "acceptor.backup_1_problems"), WIRE_FOLLOWERS_MAX);
    ck_assert_uint_eq(stand_figure(stand, "acceptor.backup_2_began_ms"), 3);
    ask_as_backup((struct wire_log_ask_body){0});
    ck_assert_uint_eq(stand_figure(stand, "acceptor.followed_slot"), 0);
}

TEST(test_backup_gets_only_chosen_slots_that_continue_its_own)
{
    struct buf *batch = batch_of("x");
    const uint64_t checksum = wire_batch_checksum(buf_span(batch));
    buf_unref(&batch);
    begin(50);
    hear_applied(50, 10);
    hear_leader(50, 10);
    accept_one(51);
    const struct wire_message *m =
        ask_as_backup((struct wire_log_ask_body){.from = 50, .checksum = checksum, .hold = 1});
    struct wire_reader in = wire_reader_of(buf_span(m->payload));
    struct wire_entry entry;
    ck_assert(!m->log.lacks && wire_entry_next(&in, &entry) && entry.slot == 50);
    ck_assert(!wire_entry_next(&in, &entry));
    m = ask_as_backup((struct wire_log_ask_body){.from = 50, .checksum = checksum + 1, .hold = 1});
    ck_assert(m->log.lacks && m->payload->size == 0);
    ck_assert(ask_as_backup((struct wire_log_ask_body){.from = 10, .hold = 1})->log.lacks);
    ck_assert(!ask_as_backup((struct wire_log_ask_body){.from = 52, .checksum = 1})->log.lacks);
}
