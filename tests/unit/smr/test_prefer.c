/* A preferred leader (smr/proposer/prefer.c): when the leader hands over, how the log has the
 * preference, and which orders the API takes. */
#include "smr/api/api.h"
#include "smr/applier/applier.h"
#include "smr/applier/image.h"
#include "smr/memory/memory_base.h"
#include "smr/paxos/proposer.h"
#include "smr/api/quest.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/smr/paxos/campaign.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"
#include "wire/log/feature.h"

enum { REPLICAS = 3, PREFERRED = 1, CHOSEN = 1000 };

#define SECONDS(n) ((n) * WIRE_SECOND)

/* --- the leader --------------------------------------------------------------------------------
 */

static struct wire_ballot ballot; /* of the leader on the stand */

static void prefer(wire_replica replica)
{
    stand_feed(stand, FROM(APPLIER, 0, PREFERRED, .preferred = {.replica = replica}));
}

/* round: the highest that was promised before it stands for election. */
static void begin_to_lead(uint64_t round)
{
    ballot = campaign_open(stand, round, CHOSEN - 1);
    prefer(PREFERRED);
}

static void setup_proposer(void)
{
    struct smr_config config = stand_config(REPLICAS);
    stand = stand_new(&config, smr_paxos_proposer_new(&config), (struct smr_log){0});
    stand_forget(stand);
}

/* How the preferred replica answers heartbeats. */
struct condition {
    bool silent;
    bool ready;
    wire_slot chosen;
};
static const struct condition fine = {.ready = true, .chosen = CHOSEN};

static void answer(wire_replica from, struct condition condition)
{
    if (condition.silent)
        return;
    uint64_t round = stand_figure(stand, "proposer.heartbeat_number");
    stand_feed(stand, FROM(ACCEPTOR, from, HEARTBEAT_ACK,
                           .heartbeat_ack = {.ballot = ballot,
                                             .round = round,
                                             .chosen = condition.chosen,
                                             .ready = condition.ready}));
}

/* The others are there, and not ready: so a hand-over that begins comes to nothing. */
static void live(wire_time time, struct condition condition)
{
    for (wire_time end = stand->now + time; stand->now < end; stand_forget(stand)) {
        stand_pass(stand, stand->config.timing.heartbeat);
        answer(0, (struct condition){.chosen = CHOSEN});
        answer(PREFERRED, condition);
        answer(2, (struct condition){.chosen = CHOSEN});
        stand_settle(stand);
    }
    ck_assert(smr_proposer_leads(stand->role));
}

static uint64_t attempts(void)
{
    return smr_proposer_counters(stand->role)->preferred;
}

TEST_CASE("prefer", "proposer", .setup = setup_proposer, .teardown = teardown_stand);

TEST(test_leader_hands_over_once_the_preferred_replica_was_ready_for_half_a_minute)
{
    begin_to_lead(0);
    live(SECONDS(30), fine);
    ck_assert_uint_eq(attempts(), 0);
    stand_pass(stand, 2 * stand->config.timing.heartbeat);
    ck_assert_uint_eq(attempts(), 1);
    for (int i = 0; i < REPLICAS; i++)
        answer(i, fine);
    stand_settle(stand);
    stand_find(stand, WIRE_MESSAGE_LEASE_OVER);
    stand_feed(stand, FROM(API, 0, LEASE_OVER, .lease_over = {.ballot = ballot}));
    for (wire_replica i = REPLICAS; i-- > 0;)
        stand_feed(stand,
                   FROM(ACCEPTOR, i, RELEASED, .released = {.ballot = ballot, .chosen = CHOSEN}));
    stand_forget(stand);
    stand_until(stand, WIRE_MESSAGE_SUCCEED);
    stand_sent(stand, WIRE_MESSAGE_SUCCEED, WIRE_ROLE_ACCEPTOR, PREFERRED);
}

TEST(test_leader_tries_to_hand_over_once_a_minute_at_most)
{
    begin_to_lead(0);
    live(SECONDS(31), fine);
    ck_assert_uint_eq(attempts(), 1);
    live(SECONDS(59), fine);
    ck_assert_uint_eq(attempts(), 1);
    live(SECONDS(2), fine);
    ck_assert_uint_eq(attempts(), 2);
}

static const struct condition unfit[] = {
    {.silent = true},
    {.ready = false, .chosen = CHOSEN}, /* starting, damaged, or its disk is full */
    {.ready = true, .chosen = CHOSEN - WIRE_WINDOW_SLOTS - 1},
};

/* Only what comes without a break counts. */
TEST_EACH(test_leader_hands_over_to_no_replica_that_comes_and_goes, unfit)
{
    begin_to_lead(0);
    for (int i = 0; i < 5; i++) {
        live(SECONDS(29), fine);
        live(SECONDS(2), unfit[_i]);
    }
    ck_assert_uint_eq(attempts(), 0);
    live(SECONDS(31), fine);
    ck_assert_uint_eq(attempts(), 1);
}

TEST(test_leader_stays_without_a_preference_or_as_the_preferred_replica)
{
    static const wire_replica stays[] = {WIRE_NO_REPLICA, 0, REPLICAS};
    begin_to_lead(0);
    live(SECONDS(29), fine);
    for (size_t i = 0; i < sizeof stays; i++) {
        prefer(stays[i]);
        live(SECONDS(90), fine);
    }
    prefer(PREFERRED);
    live(SECONDS(29), fine); /* what was before the order does not count */
    ck_assert_uint_eq(attempts(), 0);
}

/* The preferred replica may be the one that led: then leadership went there less than a minute ago.
 */
TEST(test_minute_counts_from_the_last_leader_that_this_replica_heard)
{
    campaign_heard(stand, BALLOT(1, PREFERRED), 1);
    wire_time heard = stand->now;
    begin_to_lead(1);
    live(heard + SECONDS(59) - stand->now, fine);
    ck_assert_uint_eq(attempts(), 0);
    live(SECONDS(2), fine);
    ck_assert_uint_eq(attempts(), 1);
}

TEST(test_minute_counts_from_the_beginning_if_another_leader_may_have_been_missed)
{
    begin_to_lead(7);
    live(SECONDS(59), fine);
    ck_assert_uint_eq(attempts(), 0);
    live(SECONDS(2), fine);
    ck_assert_uint_eq(attempts(), 1);
}

/* --- the applier -------------------------------------------------------------------------------
 */

static struct smr_base base;
static wire_slot last; /* slot fed last */

static void begin_life(void)
{
    static const struct smr_checkpointing never = {
        .changed_bytes = SIZE_MAX, .log_bytes = SIZE_MAX, .slots = UINT64_MAX};
    struct smr_config config = stand_config(REPLICAS);
    config.checkpointing = never;
    stand = stand_new(&config, smr_applier_new(&config, counting_machine_new_on(&base)),
                      (struct smr_log){0});
    last = smr_applier_applied(stand->role);
}

static void setup_applier(void)
{
    base = smr_memory_base_new();
    begin_life();
}

static void teardown_applier(void)
{
    stand_free(stand);
    smr_memory_base_free(&base);
}

static enum wire_status apply(enum wire_call_kind kind, uint64_t number)
{
    struct wire_command command = {.kind = kind, .tag = 5, .number = number};
    struct wire_writer out = {0};
    wire_command_encode(&command, &out);
    struct buf *entry = wire_writer_take(&out);
    wire_writer_free(&out);
    struct wire_batch head = {.origin = 0, .origin_start = 101};
    struct wire_message m = FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = ++last});
    m.payload = wire_batch_build(&head, &entry, 1);
    buf_unref(&entry);
    stand_forget(stand);
    stand_feed(stand, m);
    enum wire_status status = stand_find(stand, WIRE_MESSAGE_RESULT)->result.status;
    stand_settle(stand);
    return status;
}

static wire_replica told(void)
{
    return stand_find(stand, WIRE_MESSAGE_PREFERRED)->preferred.replica;
}

TEST_CASE("prefer", "applier", .setup = setup_applier, .teardown = teardown_applier);

TEST(test_applier_tells_the_proposer_which_replica_is_preferred)
{
    ck_assert_int_eq(apply(WIRE_CALL_USE, WIRE_FEATURE_PREFER), WIRE_STATUS_OK);
    ck_assert_int_eq(apply(WIRE_CALL_PREFER, 2 + 1), WIRE_STATUS_OK);
    ck_assert_uint_eq(told(), 2);
    stand_forget(stand);
    stand_until(stand, WIRE_MESSAGE_PREFERRED); /* that may have been refused */
    ck_assert_uint_eq(told(), 2);
    ck_assert_int_eq(apply(WIRE_CALL_PREFER, WIRE_REPLICA_COUNT_MAX + 1), WIRE_STATUS_MALFORMED);
    ck_assert_int_eq(apply(WIRE_CALL_PREFER, 0), WIRE_STATUS_OK);
    ck_assert_uint_eq(told(), WIRE_NO_REPLICA);
}

/* Older programs read such a state, so nothing may be in it that they do not know. */
TEST(test_applier_knows_no_preference_before_the_feature_is_in_use)
{
    uint64_t digest = smr_applier_digest(stand->role);
    ck_assert_int_eq(apply(WIRE_CALL_PREFER, 1), WIRE_STATUS_MALFORMED);
    stand_pass(stand, SECONDS(3));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_PREFERRED), 0);
    stand_feed(stand, FROM(API, 0, ADMIN, .admin = {.action = WIRE_ADMIN_CHECKPOINT}));
    struct buf *image = stand_find(stand, WIRE_MESSAGE_CHECKPOINT)->payload;
    ck_assert_uint_eq(image->data[0], 0x97); /* as programs of commit d6bf024 write it */
    ck_assert_uint_eq(image->data[1], 1);
    ck_assert_uint_ne(smr_applier_digest(stand->role), digest); /* a slot more */
}

TEST(test_preference_outlives_the_process)
{
    apply(WIRE_CALL_USE, WIRE_FEATURE_PREFER);
    uint64_t without = smr_applier_digest(stand->role);
    apply(WIRE_CALL_PREFER, 2 + 1);
    uint64_t digest = smr_applier_digest(stand->role);
    ck_assert_uint_ne(digest, without);
    stand_feed(stand, FROM(API, 0, ADMIN, .admin = {.action = WIRE_ADMIN_CHECKPOINT}));
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_CHECKPOINT);
    base.ops->begin(base.self);
    base.ops->commit(base.self, buf_span(m->payload));
    stand_free(stand);
    begin_life();
    ck_assert_uint_eq(smr_applier_digest(stand->role), digest);
    stand_forget(stand);
    stand_until(stand, WIRE_MESSAGE_PREFERRED);
    ck_assert_uint_eq(told(), 2);
}

TEST(test_image_has_a_preference_beside_or_without_a_pause)
{
    for (int i = 0; i < 4; i++) {
        struct smr_image image = {.features = WIRE_FEATURE_PREFER}, read;
        image.pause.id = (i & 1) != 0 ? 9 : 0;
        image.preferred = (i & 2) != 0 ? 3 : 0;
        struct wire_writer out = {0};
        smr_image_encode(&image, &out);
        ck_assert_int_eq(smr_image_decode(wire_writer_span(&out), &read), WIRE_OK);
        ck_assert_uint_eq(read.pause.id, image.pause.id);
        ck_assert_uint_eq(read.preferred, image.preferred);
        out.data[out.size - 1] =
            0; /* of a preference: there is none, which is said by leaving it out */
        ck_assert_int_eq(smr_image_decode(wire_writer_span(&out), &read),
                         image.preferred == 0 && i != 0 ? WIRE_OK : WIRE_MALFORMED);
        wire_writer_free(&out);
    }
}

/* --- the API -----------------------------------------------------------------------------------
 */

static const struct smr_machine_ops machine = {.describe = counting_machine_describe,
                                               .features = WIRE_FEATURES_KNOWN};

static void api_leading(enum wire_protocol protocol, uint64_t round)
{
    struct smr_config config = stand_config(REPLICAS);
    config.allow_admin = true;
    config.protocol = protocol;
    stand = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    stand_feed(stand, FROM(PROPOSER, 0, LEADERSHIP,
                           .leadership = {.leading = true, .ballot = BALLOT(round, 0)}));
    stand_forget(stand);
}

static void setup_api(void)
{
    api_leading(WIRE_PROTOCOL_MULTIPAXOS, 3);
}

static void order(wire_replica replica)
{
    stand_feed(stand, FROM(CLIENT, 0, ADMIN, .client = {.size = 1, .bytes = "c"},
                           .admin = {.tag = 8, .action = WIRE_ADMIN_PREFER, .replica = replica}));
}

static void assert_done(enum wire_admin_outcome outcome)
{
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_ADMIN_DONE);
    ck_assert_uint_eq(m->admin_done.tag, 8);
    ck_assert_str_eq(wire_admin_outcome_text(m->admin_done.outcome),
                     wire_admin_outcome_text(outcome));
}

static void hear(wire_replica replica, uint64_t known, uint64_t used)
{
    stand_feed(stand, FROM(ACCEPTOR, 0, FEATURES,
                           .features = {.replica = replica, .known = known, .used = used}));
}

/* The command that the API has ordered, and its tag. */
static struct wire_command submitted(void)
{
    struct wire_command command;
    struct buf *entry = stand_find(stand, WIRE_MESSAGE_SUBMIT)->payload;
    struct buf *bytes = wire_batch_build(&(struct wire_batch){0}, &entry, 1);
    struct wire_batch batch = wire_batch_open(buf_span(bytes));
    ck_assert(wire_batch_next(&batch, &command));
    buf_unref(&bytes);
    command.body = span_of(NULL, 0);
    return command;
}

TEST_CASE("prefer", "api", .setup = setup_api, .teardown = teardown_stand);

TEST(test_order_to_prefer_is_done_once_it_is_applied)
{
    order(2);
    assert_done(WIRE_ADMIN_BUSY); /* nobody has asked for the feature before */
    for (int i = 0; i < REPLICAS; i++)
        hear(i, WIRE_FEATURES_KNOWN, 0);
    ck_assert_int_eq(submitted().kind, WIRE_CALL_USE);
    hear(0, WIRE_FEATURES_KNOWN, WIRE_FEATURE_PREFER);
    order(2);
    struct wire_command command = submitted();
    ck_assert_int_eq(command.kind, WIRE_CALL_PREFER);
    ck_assert_uint_eq(command.number, 2 + 1);
    order(2);
    assert_done(WIRE_ADMIN_BUSY);
    stand_nothing(stand);
    stand_feed(stand,
               FROM(APPLIER, 0, RESULT, .result = {.tag = command.tag}, .payload = no_bytes()));
    assert_done(WIRE_ADMIN_DONE);
    order(WIRE_NO_REPLICA);
    struct wire_command other = submitted();
    ck_assert_uint_eq(other.number, 0);
    stand_feed(stand,
               FROM(APPLIER, 0, RESULT, .result = {.tag = command.tag}, .payload = no_bytes()));
    stand_nothing(stand); /* that was about an earlier one */
    stand_feed(stand, FROM(PROPOSER, 0, REFUSED,
                           .refused = {.tag = other.tag, .status = WIRE_STATUS_NOT_LEADER}));
    assert_done(WIRE_ADMIN_NOT_LEADER);
}

TEST(test_order_to_prefer_fails_if_a_replica_does_not_know_it)
{
    order(2);
    assert_done(WIRE_ADMIN_BUSY);
    hear(0, WIRE_FEATURES_KNOWN, 0);
    hear(1, WIRE_FEATURES_KNOWN & ~(unsigned)WIRE_FEATURE_PREFER, 0);
    hear(2, WIRE_FEATURES_KNOWN, 0);
    stand->now += SMR_QUEST_PATIENCE;
    order(2);
    assert_done(WIRE_ADMIN_UNKNOWN);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), 0);
    order(REPLICAS);
    assert_done(WIRE_ADMIN_UNFIT);
    teardown_stand();
    api_leading(WIRE_PROTOCOL_CHAIN, 3);
    order(2);
    assert_done(WIRE_ADMIN_UNFIT);
}

TEST(test_order_to_prefer_does_not_wait_for_a_silent_replica)
{
    order(2);
    assert_done(WIRE_ADMIN_BUSY);
    hear(0, WIRE_FEATURES_KNOWN, 0);
    hear(2, WIRE_FEATURES_KNOWN, 0);
    stand->now += SMR_QUEST_PATIENCE;
    order(2);
    assert_done(WIRE_ADMIN_UNKNOWN);
}
