/* Commands that older programs do not know: the API's quest, what acceptors and appliers answer,
 * and from where on such a command does something. */
#include "smr/api.h"
#include "smr/applier.h"
#include "smr/image.h"
#include "smr/quest.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/stand.h"
#include "tests/unit/support/test.h"
#include "wire/batch.h"
#include "wire/feature.h"

enum { NEW = WIRE_FEATURE_ANY_BYTES };

/* --- the API ---------------------------------------------------------------------------------- */

static uint64_t needs(struct span body)
{
    return body.size > 1 && body.data[1] == 'n' ? NEW : 0;
}

static struct stand *api_leading(uint8_t replica_count, struct wire_ballot ballot)
{
    static const struct smr_machine_ops machine = {
        .classify = counting_machine_classify, .features = NEW, .needs = needs};
    struct smr_config config = stand_config(replica_count);
    struct stand *stand = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    stand_feed(stand,
               FROM(PROPOSER, 0, LEADERSHIP, .leadership = {.leading = true, .ballot = ballot}));
    return stand;
}

static struct stand *api_new(uint8_t replica_count)
{
    struct stand *stand = api_leading(replica_count, BALLOT(3, 0));
    stand_nothing(stand);
    return stand;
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
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0);
    struct buf *entry = m->payload;
    struct buf *bytes = wire_batch_build(&(struct wire_batch){0}, &entry, 1);
    struct wire_batch batch = wire_batch_open(buf_span(bytes));
    struct wire_command command;
    ck_assert(wire_batch_next(&batch, &command));
    ck_assert_int_eq(command.kind, WIRE_CALL_USE);
    ck_assert_uint_eq(command.number, NEW);
    buf_unref(&bytes);
    ask(stand, "wn"); /* ordered is not applied */
    assert_refused(stand, WIRE_STATUS_BUSY);
    hear(stand, 0, NEW, NEW);
    ask(stand, "wn");
    stand_sent(stand, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0);
    stand_nothing(stand);
    stand_free(stand);
}

TEST(test_api_refuses_a_new_command_while_a_replica_is_silent_or_older)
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
    stand->now += SMR_QUEST_PATIENCE;
    ask(stand, "wn"); /* another quest, in which what was said before counts for nothing */
    assert_refused(stand, WIRE_STATUS_BUSY);
    hear(stand, 1, NEW, 0);
    stand_nothing(stand);
    stand_free(stand);
}

/* What is needed when a replica is dead, and cannot say any more that it knows it. */
TEST(test_every_leader_has_some_features_used_without_a_client)
{
    static const struct smr_machine_ops machine = {
        .classify = counting_machine_classify, .features = NEW, .at_once = NEW, .needs = needs};
    struct smr_config config = stand_config(3);
    struct stand *stand = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    stand_pass(stand, 3 * SMR_QUEST_PATIENCE);
    stand_nothing(stand); /* a follower */
    stand_feed(stand, FROM(PROPOSER, 0, LEADERSHIP,
                           .leadership = {.leading = true, .ballot = BALLOT(3, 0)}));
    stand_pass(stand, 3 * SMR_QUEST_PATIENCE);
    ck_assert_uint_ge(stand_count(stand, WIRE_MESSAGE_FEATURES_ASK),
                      4); /* two actors each time: a word may get lost */
    stand_forget(stand);
    for (wire_replica i = 0; i < 3; i++)
        hear(stand, i, NEW, 0);
    stand_sent(stand, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0);
    hear(stand, 0, NEW, NEW);
    stand_pass(stand, 3 * SMR_QUEST_PATIENCE);
    stand_nothing(stand);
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

TEST(test_first_leader_of_a_group_has_all_features_used_without_a_client)
{
    struct stand *stand = api_leading(3, BALLOT(1, 0));
    stand_until(stand, WIRE_MESSAGE_FEATURES_ASK);
    stand_forget(stand);
    hear(stand, 0, NEW, 0);
    hear(stand, 1, NEW, 0);
    stand_nothing(stand);
    stand_until(stand, WIRE_MESSAGE_FEATURES_ASK); /* as long as a replica is missing */
    stand_forget(stand);
    hear(stand, 2, NEW, 0);
    hear(stand, 0, NEW, 0);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), 0); /* it was said too long ago */
    hear(stand, 1, NEW, 0);
    stand_sent(stand, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0);
    hear(stand, 0, NEW, NEW);
    stand->now += 2 * SMR_QUEST_PATIENCE;
    stand_settle(stand);
    stand_nothing(stand);
    stand_free(stand);
}

TEST(test_client_has_its_time_while_a_group_is_founded)
{
    struct stand *stand = api_leading(3, BALLOT(1, 0));
    stand_until(stand, WIRE_MESSAGE_FEATURES_ASK);
    stand->now += SMR_QUEST_PATIENCE + SMR_QUEST_PATIENCE / 2;
    stand_forget(stand);
    ask(stand, "wn");
    ck_assert_int_eq(stand_find(stand, WIRE_MESSAGE_REPLY)->reply.status, WIRE_STATUS_BUSY);
    stand_free(stand);
}

/* --- the acceptor
 * --------------------------------------------------------------------------------- */

TEST(test_acceptor_passes_the_question_and_the_answers_on)
{
    struct stand *stand = stand_acceptor(3);
    stand_forget(stand);
    stand_feed(stand, FROM(API, 0, FEATURES_ASK, .payload = NULL));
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
