/* Commands that older programs do not know: the API's quest, what acceptors and appliers answer,
 * and from where on such a command does something. */
#include "smr/api/api.h"
#include "smr/applier/applier.h"
#include "smr/applier/image.h"
#include "smr/api/quest.h"
#include "smr/group.h"
#include "smr/memory/memory_log.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/stand.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"
#include "wire/log/feature.h"

enum {
    NEW = WIRE_FEATURE_RENEWALS,   /* an older program lacks it */
    RELEASED = WIRE_FEATURE_DEALS, /* an older program has it */
    ALL = NEW | RELEASED,
};

/* --- the API ---------------------------------------------------------------------------------- */

static struct smr_traits describe(struct span body)
{
    struct smr_traits traits = counting_machine_describe(body);
    traits.needs = body.size > 1 && body.data[1] == 'n' ? NEW : 0;
    traits.is_optional = body.size > 2 && body.data[2] == '?';
    return traits;
}

static struct stand *api_following(uint8_t replica_count, uint64_t features, uint64_t start)
{
    static struct smr_machine_ops machine = {.describe = describe};
    struct smr_config config = stand_config(replica_count);
    machine.features = features;
    config.self.start = start;
    return stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
}

static void lead(struct stand *stand, uint64_t round, bool begins_log, uint64_t members)
{
    stand_feed(stand, FROM(PROPOSER, 0, LEADERSHIP,
                           .leadership = {.leading = true,
                                          .ballot = BALLOT(round, 0),
                                          .begins_log = begins_log,
                                          .members = members}));
}

/* It leads a group that has served before. */
static struct stand *api_new(uint8_t replica_count)
{
    struct stand *stand = api_following(replica_count, NEW, 1);
    lead(stand, 3, false, 0);
    stand_nothing(stand);
    return stand;
}

/* The features of the USE that the API has ordered; 0: it has ordered nothing. Forgets all it sent. */
static uint64_t ordered(struct stand *stand)
{
    uint64_t features = 0;
    if (stand_count(stand, WIRE_MESSAGE_SUBMIT) > 0) {
        ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), 1);
        struct buf *entry = stand_find(stand, WIRE_MESSAGE_SUBMIT)->payload;
        struct buf *bytes = wire_batch_build(&(struct wire_batch){0}, &entry, 1);
        features = wire_batch_features(buf_span(bytes));
        buf_unref(&bytes);
    }
    stand_forget(stand);
    return features;
}

static void ask(struct stand *stand, const char *body)
{
    static uint64_t number;
    stand_feed(stand, FROM_CLIENT(text_buf(body), .kind = WIRE_CALL_WRITE, .session = 1,
                                  .number = ++number));
}

static void assert_refused(struct stand *stand, enum wire_status status)
{
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_REPLY);
    ck_assert_str_eq(wire_status_text(m->reply.status), wire_status_text(status));
    stand_nothing(stand);
}

/* Its applier, or through its acceptor another replica. */
static void hear(struct stand *stand, wire_replica replica, uint64_t known, uint64_t used)
{
    stand_feed(stand, FROM(ACCEPTOR, 0, FEATURES,
                           .features = {.replica = replica, .known = known, .used = used}));
}

TEST_CASE("features", "features");

TEST(test_api_orders_a_use_once_all_replicas_know_the_feature)
{
    struct stand *stand = api_new(3);
    ask(stand, "wn");
    stand_sent(stand, WIRE_MESSAGE_FEATURES_ASK, WIRE_ROLE_APPLIER, 0);
    stand_sent(stand, WIRE_MESSAGE_FEATURES_ASK, WIRE_ROLE_ACCEPTOR, 0);
    assert_refused(stand, WIRE_STATUS_BUSY);
    hear(stand, 0, NEW, 0);
    hear(stand, 2, NEW, 0);
    hear(stand, 9, NEW, 0); /* there is none */
    stand_nothing(stand);
    hear(stand, 1, NEW, 0);
    ck_assert_uint_eq(ordered(stand), NEW);
    ask(stand, "wn"); /* ordered is not applied */
    assert_refused(stand, WIRE_STATUS_BUSY);
    hear(stand, 0, NEW, NEW);
    ask(stand, "wn");
    stand_sent(stand, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0);
    stand_nothing(stand);
    stand_free(stand);
}

TEST(test_read_waits_for_its_feature_as_a_write_does)
{
    struct stand *stand = api_new(3);
    stand_feed(stand, FROM_CLIENT(text_buf("qn"), .kind = WIRE_CALL_READ));
    assert_refused(stand, WIRE_STATUS_BUSY);
    hear(stand, 0, NEW, NEW);
    stand_feed(stand, FROM_CLIENT(text_buf("qn"), .kind = WIRE_CALL_READ));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_READ), 1);
    stand_free(stand);
}

TEST(test_api_refuses_an_optional_command_only_while_a_silent_replica_blocks_its_feature)
{
    struct stand *stand = api_new(3);
    ask(stand, "wn?");
    stand->now += SMR_QUEST_PATIENCE;
    ask(stand, "wn");
    stand_forget(stand);
    ask(stand, "wn?"); /* its applier has not answered */
    assert_refused(stand, WIRE_STATUS_BUSY);
    hear(stand, 0, ALL, RELEASED);
    hear(stand, 1, ALL, 0);
    ask(stand, "wn?");
    assert_refused(stand, WIRE_STATUS_MALFORMED);
    ask(stand, "wn");
    assert_refused(stand, WIRE_STATUS_BUSY);
    hear(stand, 2, ALL, 0);
    ck_assert_uint_eq(ordered(stand), NEW);
    ask(stand, "wn?");
    assert_refused(stand, WIRE_STATUS_BUSY);
    stand_free(stand);
}

TEST(test_api_refuses_a_new_command_while_a_replica_is_older)
{
    struct stand *stand = api_new(3);
    ask(stand, "wn");
    assert_refused(stand, WIRE_STATUS_BUSY);
    hear(stand, 0, NEW, 0);
    hear(stand, 1, 0, 0);
    hear(stand, 2, NEW, 0);
    stand_nothing(stand);
    stand->now += SMR_QUEST_PATIENCE;
    ask(stand, "wn");
    assert_refused(stand, WIRE_STATUS_MALFORMED);
    ask(stand, "w"); /* all else goes on */
    stand_sent(stand, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0);

    stand->now += 2 * SMR_QUEST_PATIENCE; /* a later call waits only for a new answer */
    ask(stand, "wn");
    assert_refused(stand, WIRE_STATUS_BUSY);
    hear(stand, 1, 0, 0);
    ask(stand, "wn");
    assert_refused(stand, WIRE_STATUS_MALFORMED);
    stand_free(stand);
}

/* Odd loop index: the replica was older when it last answered, and may be down for its upgrade. */
TEST_LOOP(test_new_command_waits_for_a_silent_replica, 0, 2)
{
    struct stand *stand = api_new(3);
    if (_i == 1)
        hear(stand, 1, 0, 0);
    for (int turn = 0; turn < 10; turn++) {
        stand->now += SMR_QUEST_PATIENCE / 2;
        ask(stand, "wn");
        assert_refused(stand, WIRE_STATUS_BUSY);
        hear(stand, 0, NEW, 0);
        hear(stand, 2, NEW, 0);
        stand_nothing(stand);
    }
    hear(stand, 1, NEW, 0);
    ck_assert_uint_eq(ordered(stand), NEW);
    stand_free(stand);
}

TEST(test_upgraded_group_uses_all_features_without_a_client)
{
    struct stand *stand = api_following(3, ALL, 2);
    stand_pass(stand, 3 * SMR_QUEST_PATIENCE);
    stand_nothing(stand); /* a follower */
    lead(stand, 3, false, 0);
    stand_pass(stand, 3 * SMR_QUEST_PATIENCE);
    ck_assert_uint_ge(stand_count(stand, WIRE_MESSAGE_FEATURES_ASK), 4); /* two actors each time */
    hear(stand, 0, ALL, 0);
    hear(stand, 1, ALL, 0);
    ck_assert_uint_eq(ordered(stand), 0);
    hear(stand, 2, ALL, 0);
    ck_assert_uint_eq(ordered(stand), ALL);
    hear(stand, 0, ALL, ALL);
    stand_pass(stand, 3 * SMR_QUEST_PATIENCE);
    stand_nothing(stand);
    stand_free(stand);
}

TEST(test_no_use_names_a_feature_of_messages)
{
    struct stand *stand = api_following(1, ALL | WIRE_FEATURES_OF_MESSAGES, 1);
    lead(stand, 1, true, 0);
    ck_assert_uint_eq(ordered(stand), ALL);
    hear(stand, 0, ALL | WIRE_FEATURES_OF_MESSAGES, ALL);
    stand_pass(stand, 3 * SMR_QUEST_PATIENCE);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_FEATURES_ASK), 0);
    ck_assert_uint_eq(ordered(stand), 0);
    stand_free(stand);
}

TEST(test_leader_orders_no_feature_that_it_withholds)
{
    static struct smr_machine_ops machine = {.describe = describe, .features = ALL};
    struct smr_config config = stand_config(3);
    config.withheld = NEW;
    struct stand *stand = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    hear(stand, 1, ALL, 0);
    lead(stand, 1, true, 0);
    ck_assert_uint_eq(ordered(stand), RELEASED);
    hear(stand, 0, RELEASED, RELEASED);
    stand_pass(stand, 3 * SMR_QUEST_PATIENCE);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_FEATURES_ASK), 0);
    ck_assert_uint_eq(ordered(stand), 0);
    stand_free(stand);
}

/* Replica 2 answered while this one was a follower, and has been down since. */
TEST(test_replica_need_only_have_answered_once)
{
    struct stand *stand = api_following(3, ALL, 2);
    hear(stand, 1, ALL, 0);
    hear(stand, 2, ALL, 0);
    stand_pass(stand, 100 * SMR_QUEST_PATIENCE);
    lead(stand, 3, false, 0);
    stand_until(stand, WIRE_MESSAGE_FEATURES_ASK);
    hear(stand, 0, ALL, 0);
    ck_assert_uint_eq(ordered(stand), 0); /* both others may have gone back since */
    hear(stand, 1, ALL, 0);
    ck_assert_uint_eq(ordered(stand), ALL);
    stand_free(stand);
}

TEST(test_last_answer_of_a_replica_counts)
{
    struct stand *stand = api_following(3, ALL, 2);
    lead(stand, 3, false, 0);
    hear(stand, 2, ALL, 0);
    hear(stand, 2, 0, 0);
    hear(stand, 0, ALL, 0);
    hear(stand, 1, ALL, 0);
    ck_assert_uint_eq(ordered(stand), 0);
    stand_free(stand);
}

TEST(test_api_asks_and_orders_again_what_was_lost)
{
    struct stand *stand = api_new(1);
    ask(stand, "wn");
    stand_find(stand, WIRE_MESSAGE_FEATURES_ASK);
    stand_forget(stand);
    ask(stand, "wn");
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_FEATURES_ASK), 0); /* not for every call */
    stand->now += SMR_QUEST_AGAIN;
    ask(stand, "wn");
    stand_find(stand, WIRE_MESSAGE_FEATURES_ASK);
    stand_forget(stand);
    hear(stand, 0, NEW, 0);
    stand_sent(stand, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0);
    hear(stand, 0, NEW, 0);
    stand_nothing(stand);
    stand->now += SMR_QUEST_AGAIN;
    hear(stand, 0, NEW, 0);
    stand_sent(stand, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0);
    stand_free(stand);
}

TEST(test_api_that_leads_no_more_orders_no_use)
{
    struct stand *stand = api_new(1);
    ask(stand, "wn");
    stand_forget(stand);
    stand_feed(stand, FROM(PROPOSER, 0, LEADERSHIP, .leadership = {.ballot = BALLOT(4, 1)}));
    hear(stand, 0, NEW, 0);
    stand_nothing(stand);
    stand_free(stand);
}

TEST(test_founder_orders_all_features_first_while_a_replica_is_down)
{
    struct stand *stand = api_following(3, ALL, 1);
    hear(stand, 1, ALL, 0);
    lead(stand, 2, true, 0);
    ck_assert_uint_eq(ordered(stand), ALL);
    stand_until(stand, WIRE_MESSAGE_FEATURES_ASK); /* the order may have been lost */
    hear(stand, 0, ALL, 0);
    ck_assert_uint_eq(ordered(stand), ALL);
    hear(stand, 0, ALL, ALL);
    stand_pass(stand, 3 * SMR_QUEST_PATIENCE);
    stand_nothing(stand);
    stand_free(stand);
}

/* Odd loop index: the replica stays up, and is older indeed. */
TEST_LOOP(test_call_to_a_founder_does_not_wait_for_a_silent_replica_that_seemed_older, 0, 2)
{
    struct stand *stand = api_following(3, ALL, 1);
    hear(stand, 2, 0, 0);
    lead(stand, 1, true, 0);
    stand_pass(stand, 10 * SMR_QUEST_PATIENCE);
    hear(stand, 1, ALL, 0);
    ck_assert_uint_eq(ordered(stand), 0);
    if (_i == 1)
        hear(stand, 2, 0, 0);
    ask(stand, "wn");
    hear(stand, 1, ALL, 0);
    ck_assert_uint_eq(ordered(stand), _i == 1 ? 0 : ALL);
    stand_free(stand);
}

TEST(test_founder_waits_for_a_majority)
{
    struct stand *stand = api_following(5, ALL, 1);
    lead(stand, 1, true, 0);
    stand_find(stand, WIRE_MESSAGE_FEATURES_ASK);
    hear(stand, 3, ALL, 0);
    ck_assert_uint_eq(ordered(stand), 0);
    hear(stand, 4, ALL, 0);
    ck_assert_uint_eq(ordered(stand), ALL);
    stand_free(stand);
}

/* A member that drops a slot stops a chain. Replica 2 is no member. */
TEST_LOOP(test_founder_of_a_chain_waits_for_all_members, 0, 2)
{
    struct stand *stand = api_following(5, ALL, 1);
    hear(stand, 2, ALL, 0);
    hear(stand, 3, ALL, 0);
    lead(stand, 1, true, _i == 0 ? 1 : 1 | 1 << 4);
    if (_i == 1) {
        ck_assert_uint_eq(ordered(stand), 0);
        hear(stand, 4, ALL, 0);
    }
    ck_assert_uint_eq(ordered(stand), ALL);
    stand_free(stand);
}

TEST(test_founder_does_not_shut_out_an_older_replica_that_is_there)
{
    struct stand *stand = api_following(3, ALL, 1);
    hear(stand, 1, ALL, 0);
    hear(stand, 2, RELEASED, 0);
    lead(stand, 1, true, 0);
    ck_assert_uint_eq(ordered(stand), RELEASED);
    hear(stand, 0, ALL, RELEASED);
    stand->now += 3 * SMR_QUEST_PATIENCE;
    for (wire_replica i = 0; i < 3; i++)
        hear(stand, i, ALL, 0);
    ck_assert_uint_eq(ordered(stand), NEW); /* replica 2 was upgraded */
    stand_free(stand);
}

/* The first leader was lost before its USE was chosen, or (odd loop index) after. Replica 2 is down,
 * or (from index 2 on) all replicas answer before the applier does. */
TEST_LOOP(test_founder_finishes_what_a_lost_first_leader_began, 0, 4)
{
    static struct smr_machine_ops machine = {.describe = counting_machine_describe,
                                             .features = ALL};
    struct smr_config config = stand_config(3);
    config.is_founder = true;
    config.self.start = 2;
    struct stand *stand = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    lead(stand, 4, false, 0);
    hear(stand, 1, ALL, 0);
    for (wire_replica i = 0; i < 3 && _i >= 2; i++)
        hear(stand, i, ALL, 0);
    ck_assert_uint_eq(ordered(stand), 0); /* its applier has not answered yet */
    stand_until(stand, WIRE_MESSAGE_FEATURES_ASK);
    stand_feed(stand, FROM(APPLIER, 0, FEATURES, .features = {.used = _i % 2 ? ALL : 0}));
    hear(stand, 0, ALL, 0);
    ck_assert_uint_eq(ordered(stand), _i % 2 == 0 ? ALL : 0);
    stand_free(stand);
}

/* The leader has lost its first disk, and replica 2 is down. Odd loop index: replica 1 is a founder. */
TEST_LOOP(test_leader_learns_from_a_founder_that_its_group_is_new, 0, 2)
{
    struct smr_config config = stand_config(3);
    config.is_founder = _i == 1;
    config.features = ALL;
    struct smr_log log = smr_memory_log_new();
    struct stand *peer = stand_new(&config, smr_group_keeper(&config, log), log);
    stand_feed(peer, FROM(LEARNER, 1, FEATURES_ASK, .payload = NULL));
    struct stand *stand = api_following(3, ALL, 2);
    lead(stand, 4, false, 0);
    hear(stand, 1, stand_find(peer, WIRE_MESSAGE_FEATURES)->features.known, 0);
    stand_until(stand, WIRE_MESSAGE_FEATURES_ASK);
    stand_feed(stand, FROM(APPLIER, 0, FEATURES, .features = {.used = 0}));
    hear(stand, 0, ALL, 0);
    ck_assert_uint_eq(ordered(stand), _i == 1 ? ALL : 0);
    stand_free(stand);
    stand_free(peer);
}

/* An older program may have led there, without ever getting a call. */
TEST(test_restarted_replica_founds_no_group_that_had_a_leader)
{
    struct stand *stand = api_following(3, ALL, 2);
    lead(stand, 2, true, 0);
    stand_until(stand, WIRE_MESSAGE_FEATURES_ASK);
    hear(stand, 0, ALL, 0);
    hear(stand, 1, ALL, 0);
    ck_assert_uint_eq(ordered(stand), 0);
    hear(stand, 2, ALL, 0);
    ck_assert_uint_eq(ordered(stand), ALL);
    stand_free(stand);
}

/* --- the acceptor
 * --------------------------------------------------------------------------------- */

TEST(test_acceptor_passes_the_question_and_the_answers_on)
{
    struct stand *stand = stand_acceptor(3);
    stand_forget(stand);
    stand_feed(stand, FROM(API, 0, FEATURES_ASK, .payload = NULL));
    ck_assert_uint_eq(stand_sent(stand, WIRE_MESSAGE_FEATURES, WIRE_ROLE_API, 0)->features.replica,
                      0);
    stand_sent(stand, WIRE_MESSAGE_FEATURES_ASK, WIRE_ROLE_ACCEPTOR, 1);
    stand_sent(stand, WIRE_MESSAGE_FEATURES_ASK, WIRE_ROLE_ACCEPTOR, 2);
    stand_nothing(stand);
    stand_feed(stand,
               FROM(ACCEPTOR, 2, FEATURES, .features = {.replica = 1, .known = NEW, .used = NEW}));
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_FEATURES, WIRE_ROLE_API, 0);
    ck_assert_uint_eq(m->features.replica, 2); /* each speaks for itself */
    ck_assert_uint_eq(m->features.known, NEW);
    ck_assert_uint_eq(m->features.used, 0);
    stand_feed(stand, FROM(LEARNER, 1, FEATURES_ASK, .payload = NULL));
    m = stand_sent(stand, WIRE_MESSAGE_FEATURES, WIRE_ROLE_LEARNER, 1);
    ck_assert_uint_eq(m->features.replica, 0);
    ck_assert_uint_eq(m->features.known, 0); /* no machine of this stand knows any */
    stand_nothing(stand);
    stand_free(stand);
}

/* Odd loop index: the group uses the feature already. */
TEST_LOOP(test_acceptor_offers_a_withheld_feature_only_if_it_is_in_use, 0, 2)
{
    struct smr_config config = stand_config(3);
    config.features = ALL;
    config.withheld = NEW;
    struct smr_log log = smr_memory_log_new();
    struct stand *stand = stand_new(&config, smr_group_keeper(&config, log), log);
    const uint64_t used = _i == 1 ? ALL : RELEASED;
    stand_feed(stand, FROM(APPLIER, 0, APPLIED, .applied = {.features = used}));
    stand_feed(stand, FROM(LEARNER, 1, FEATURES_ASK, .payload = NULL));
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_FEATURES);
    ck_assert_uint_eq(m->features.known, used);
    ck_assert_uint_eq(m->features.used, NEW);
    stand_forget(stand);
    stand_feed(stand, FROM(API, 0, FEATURES_ASK, .payload = NULL));
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_FEATURES)->features.known, used);
    stand_forget(stand);
    stand_feed(stand, FROM(ACCEPTOR, 1, FEATURES, .features = {.known = RELEASED, .used = NEW}));
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_FEATURES)->features.known, RELEASED);
    stand_free(stand);
}

/* Replica 1 answers the BIRTH that goes with a repeated question, and replica 2 is down. Odd loop index: replica 1 answers the questions, too. */
TEST_LOOP(test_acceptor_tells_a_program_that_drops_the_question_from_a_silent_one, 0, 2)
{
    struct stand *stand = stand_acceptor(3);
    unsigned verdicts = 0;
    for (int turn = 0; turn < 4; turn++) {
        stand_feed(stand, FROM(API, 0, FEATURES_ASK, .payload = NULL));
        if (_i == 1)
            stand_feed(stand, FROM(ACCEPTOR, 1, FEATURES, .features = {.known = NEW}));
        stand_forget(stand);
        stand_feed(stand, FROM(ACCEPTOR, 1, BIRTH_KNOWN, .birth_known = {.recorded = true}));
        verdicts += stand_count(stand, WIRE_MESSAGE_FEATURES);
    }
    ck_assert_uint_eq(verdicts, _i == 0 ? 1 : 0);
    if (_i == 0) {
        const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_FEATURES);
        ck_assert_uint_eq(m->features.replica, 1);
        ck_assert_uint_eq(m->features.known, 0);
    }
    stand_free(stand);
}

/* --- the log and the applier
 * ------------------------------------------------------------------------ */

static struct buf *batch_with_use(uint64_t features)
{
    struct wire_command command = {.kind = WIRE_CALL_USE, .number = features};
    struct wire_writer out = {0};
    wire_command_encode(&command, &out);
    struct buf *entry = wire_writer_take(&out);
    struct buf *batch = wire_batch_build(&(struct wire_batch){0}, &entry, 1);
    buf_unref(&entry);
    wire_writer_free(&out);
    return batch;
}

TEST(test_batch_that_uses_an_unknown_feature_is_malformed)
{
    struct buf *known = batch_with_use(WIRE_FEATURES_KNOWN),
               *unknown = batch_with_use(UINT64_C(1) << 62);
    ck_assert_int_eq(wire_batch_check(buf_span(known)), WIRE_OK);
    ck_assert_int_eq(wire_batch_check(buf_span(unknown)), WIRE_MALFORMED);
    buf_unref(&known);
    buf_unref(&unknown);
}

TEST_LOOP(test_applier_says_whether_its_features_rule_out_programs_without_pings, 0, 2)
{
    struct smr_config config = stand_config(3);
    struct stand *stand =
        stand_new(&config, smr_applier_new(&config, counting_machine_new()), (struct smr_log){0});
    stand_feed(stand, FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = 1},
                           .payload = batch_with_use(_i == 0 ? RELEASED : NEW)));
    stand_feed(stand, FROM(PROPOSER, 0, PING, .ping = {.at = (uint64_t)stand->now}));
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_PONG)->pong.pingable, (unsigned)_i);
    stand_free(stand);
}

TEST(test_applier_tells_what_is_in_use_and_its_digest_has_it)
{
    struct smr_config config = stand_config(3);
    struct stand *stand =
        stand_new(&config, smr_applier_new(&config, counting_machine_new()), (struct smr_log){0});
    stand_forget(stand);
    stand_feed(stand, FROM(API, 0, FEATURES_ASK, .payload = NULL));
    ck_assert_uint_eq(stand_sent(stand, WIRE_MESSAGE_FEATURES, WIRE_ROLE_API, 0)->features.used, 0);
    stand_feed(stand,
               FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = 1}, .payload = batch_with_use(NEW)));
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_FEATURES)->features.used, NEW);
    uint64_t digest = smr_applier_digest(stand->role);
    stand_forget(stand);
    stand_feed(stand,
               FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = 2}, .payload = batch_with_use(NEW)));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_FEATURES), 0); /* nothing new */
    struct stand *other =
        stand_new(&config, smr_applier_new(&config, counting_machine_new()), (struct smr_log){0});
    stand_feed(other, FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = 1}, .payload = batch_of(NULL)));
    ck_assert_uint_ne(smr_applier_digest(other->role), digest);
    stand_free(other);
    stand_free(stand);
}

/* Programs of commit d6bf024 know format 1 alone. */
TEST(test_image_has_another_format_once_a_feature_is_in_use)
{
    struct smr_image image = {.cluster = 1, .applied = 2, .features = 0}, read;
    for (int i = 0; i < 2; i++) {
        struct wire_writer out = {0};
        image.features = i == 0 ? 0 : NEW;
        smr_image_encode(&image, &out);
        ck_assert_uint_eq(out.data[1], i + 1);
        ck_assert_int_eq(smr_image_decode(wire_writer_span(&out), &read), WIRE_OK);
        ck_assert_uint_eq(read.features, image.features);
        wire_writer_free(&out);
    }
    struct wire_writer out = {0};
    image.features = UINT64_C(1) << 62;
    smr_image_encode(&image, &out);
    ck_assert_int_eq(smr_image_decode(wire_writer_span(&out), &read), WIRE_MALFORMED);
    wire_writer_free(&out);
}
