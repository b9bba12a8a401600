/* The keeper compares digests and disks with its peers; the API orders the empty command. */
#include "smr/api/api.h"
#include "smr/group.h"
#include "smr/memory/memory_log.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/stand.h"
#include "tests/unit/support/test.h"
#include "wire/log/feature.h"

enum { SLOT = 5, OWN = 11, OTHER = 22, THIRD = 33, START = 4 };

static struct stand *stand;

/* In its fourth start, on a disk that has promised round 3. It has a digest of SLOT. */
static void begin(void)
{
    struct smr_config config = stand_config(3);
    struct smr_log log = smr_memory_log_new();
    config.features = WIRE_FEATURE_COMPARE;
    config.self.start = START;
    log.ops->put_state(log.self,
                       &(struct wire_hard_state){.admitted = true, .promised = BALLOT(3, 1)});
    log.ops->commit(log.self);
    stand = stand_new(&config, smr_group_keeper(&config, log), log);
    stand_feed(stand, FROM(ACCEPTOR, 1, FEATURES, .features = {.known = WIRE_FEATURES_KNOWN}));
    stand_feed(stand, FROM(ACCEPTOR, 2, FEATURES, .features = {.known = WIRE_FEATURES_FORMAT_8}));
    stand_forget(stand);
    stand_feed(stand, FROM(APPLIER, 0, DIGEST,
                           .digest = {.slot = SLOT, .batch = OWN, .log = OWN, .state = OWN}));
}

static void end(void)
{
    stand_free(stand);
}

TEST_CASE("smr compare", "compare", .setup = begin, .teardown = end);

static void answer(wire_replica peer, struct wire_compared_body body)
{
    stand_forget(stand);
    body.slot = SLOT;
    stand_feed(stand, FROM(ACCEPTOR, peer, COMPARED, .compared = body));
}

TEST(test_only_peers_that_know_the_question_are_asked)
{
    ck_assert_uint_eq(stand_sent(stand, WIRE_MESSAGE_COMPARE, WIRE_ROLE_ACCEPTOR, 1)->compare.slot,
                      SLOT);
    stand_nothing(stand);
}

TEST_LOOP(test_idle_peer_is_asked_again_until_its_disk_has_recorded_the_last_slot, 0, 2)
{
    const bool has_recorded = _i;
    answer(1, (struct wire_compared_body){
                  .state = OWN, .votes = true, .chosen = has_recorded ? SLOT : SLOT - 1});
    stand_forget(stand);
    stand_feed(stand, FROM(APPLIER, 0, DIGEST,
                           .digest = {.slot = SLOT, .batch = OWN, .log = OWN, .state = OWN}));
    if (!has_recorded)
        stand_sent(stand, WIRE_MESSAGE_COMPARE, WIRE_ROLE_ACCEPTOR, 1);
    stand_nothing(stand);
}

TEST(test_one_peer_that_differs_is_an_alarm_and_no_verdict)
{
    answer(1, (struct wire_compared_body){.state = OTHER, .votes = true});
    answer(1, (struct wire_compared_body){.state = OTHER, .votes = true});
    answer(2, (struct wire_compared_body){.state = OWN, .votes = true});
    ck_assert_uint_eq(stand_figure(stand, "peer_1.different_slot"), SLOT);
    ck_assert_uint_eq(stand_figure(stand, "peer_1.same_slot"), 0);
    ck_assert_uint_eq(stand_figure(stand, "peer_2.same_slot"), SLOT);
    ck_assert_int_eq(stand->out.fatal, WIRE_OK);
}

TEST_LOOP(test_replica_is_wrong_only_against_a_majority_of_voters_that_agree, 0, 5)
{
    static const struct {
        struct wire_compared_body first, second;
        enum wire_error fatal;
    } cases[] = {
        {{.state = OTHER, .votes = true}, {.state = OTHER, .votes = true}, WIRE_AGAIN},
        {{.log = OTHER, .votes = true}, {.log = OTHER, .votes = true}, WIRE_AGAIN},
        {{.batch = OTHER, .votes = true}, {.batch = OTHER, .votes = true}, WIRE_AGAIN},
        {{.state = OTHER, .votes = true}, {.state = THIRD, .votes = true}, WIRE_OK},
        {{.state = OTHER, .votes = false}, {.state = OTHER, .votes = true}, WIRE_OK},
    };
    answer(1, cases[_i].first);
    answer(2, cases[_i].second);
    ck_assert_int_eq(stand->out.fatal, cases[_i].fatal);
    ck_assert_int_eq(stand->log.ops->marks(stand->log.self).doubt,
                     cases[_i].fatal == WIRE_OK ? WIRE_DOUBT_NONE : WIRE_DOUBT_DIVERGED);
}

TEST_LOOP(test_disk_is_outdated_if_a_peer_remembers_a_past_that_it_lacks, 0, 6)
{
    static const struct {
        struct wire_compare_body said;
        enum wire_error fatal;
    } cases[] = {
        {{.highest_start = START, .start = START - 1, .promised = {3, 1}}, WIRE_OK},
        {{.highest_start = START + 1}, WIRE_AGAIN},
        {{.start = START, .serial = 12345}, WIRE_AGAIN},
        {{.start = START - 1, .promised = {4, 1}}, WIRE_AGAIN},
        {{.start = START - 1, .chosen = 1}, WIRE_AGAIN},
        {{.highest_start = START + 1, .nonce = 1}, WIRE_OK}, /* of another disk */
    };
    struct wire_compare_body said = cases[_i].said;
    said.nonce += stand->config.self.birth.nonce;
    stand_forget(stand);
    stand_feed(stand, FROM(LEARNER, 1, COMPARE, .compare = said));
    ck_assert_int_eq(stand->out.fatal, cases[_i].fatal);
}

TEST(test_late_answer_does_not_turn_the_witness_back)
{
    answer(1, (struct wire_compared_body){.serial = 0, .chosen = 9});
    answer(1, (struct wire_compared_body){.serial = UINT64_MAX, .chosen = 8});
    struct wire_message restarted = FROM(LEARNER, 1, LEARN, .learn = {.from = 1});
    restarted.sender.start++;
    stand_forget(stand);
    stand_feed(stand, restarted);
    ck_assert_uint_eq(stand_sent(stand, WIRE_MESSAGE_COMPARE, WIRE_ROLE_LEARNER, 1)->compare.chosen,
                      9);
}

static struct wire_ballot promise_told_to_witness(void)
{
    stand_forget(stand);
    stand_feed(stand, FROM(LEARNER, 1, COMPARE, .compare = {.slot = SLOT}));
    return stand_find(stand, WIRE_MESSAGE_COMPARED)->compared.promised;
}

/* A crash may undo the promise, and the witness would then take a sound disk for an old copy. */
TEST(test_witness_hears_of_a_promise_only_once_it_is_durable)
{
    stand_feed(stand, FROM(PROPOSER, 1, PREPARE, .prepare = {BALLOT(4, 1), .from = 1}));
    assert_ballot(promise_told_to_witness(), 3, 1);
    stand_commit(stand);
    assert_ballot(promise_told_to_witness(), 4, 1);
}

/* Replica 1 asks, and repeats that answer of this process. Returns true if it is reminded. */
static bool is_reminded(uint64_t serial)
{
    stand_forget(stand);
    stand_feed(stand, FROM(LEARNER, 1, COMPARE, .compare = {.start = START, .serial = serial}));
    return stand_count(stand, WIRE_MESSAGE_COMPARE) > 0;
}

/* The peers connect to only one of the two, and have never asked the other. */
TEST(test_copies_with_the_same_start_are_reminded_of_each_other)
{
    answer(1, (struct wire_compared_body){0});
    ck_assert(!is_reminded(0));
    uint64_t first = stand_find(stand, WIRE_MESSAGE_COMPARED)->compared.serial;
    ck_assert(!is_reminded(first + 1));
    ck_assert(!is_reminded(first + 1));
    answer(1, (struct wire_compared_body){.serial = 1});
    ck_assert(is_reminded(first));
}

/* --- the empty command ------------------------------------------------------------------------ */

static void begin_api(void)
{
    static const struct smr_machine_ops machine = {.describe = counting_machine_describe};
    struct smr_config config = stand_config(3);
    stand = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    stand_feed(stand,
               FROM(PROPOSER, 0, LEADERSHIP, .leadership = {.leading = true, .ballot = {3, 0}}));
}

TEST_CASE("smr compare", "empty_command", .setup = begin_api, .teardown = end);

/* Returns the tag of the command that the question has caused, or 0. */
static uint64_t ask_status(uint64_t tag)
{
    stand_forget(stand);
    stand_feed(stand, (struct wire_message){.type = WIRE_MESSAGE_STATUS_ASK,
                                            .client = {.size = 1, .right = WIRE_RIGHT_READ},
                                            .status_ask.tag = tag});
    bool orders = stand_count(stand, WIRE_MESSAGE_SUBMIT) > 0;
    return orders ? stand_find(stand, WIRE_MESSAGE_SUBMIT)->submit.tag : 0;
}

static void apply(uint64_t tag, wire_slot slot)
{
    stand_forget(stand);
    stand_feed(stand, FROM(APPLIER, 0, RESULT, .result = {.tag = tag, .slot = slot},
                           .payload = no_bytes()));
}

TEST(test_callers_share_one_command_a_second)
{
    ck_assert_uint_eq(ask_status(1), 0);
    uint64_t tag = ask_status(WIRE_STATUS_PROVE);
    ck_assert_uint_ne(tag, 0);
    ck_assert_uint_eq(ask_status(WIRE_STATUS_PROVE), 0);
    apply(tag, SLOT);
    ck_assert_uint_eq(stand_figure(stand, "health.slot"), SLOT);
    ck_assert_uint_eq(ask_status(WIRE_STATUS_PROVE), 0);
    stand->now += WIRE_SECOND;
    ck_assert_uint_ne(ask_status(WIRE_STATUS_PROVE), 0);
}

TEST(test_refused_command_proves_nothing)
{
    uint64_t tag = ask_status(WIRE_STATUS_PROVE);
    stand_forget(stand);
    stand_feed(stand,
               FROM(PROPOSER, 0, REFUSED, .refused = {.tag = tag, .status = WIRE_STATUS_BUSY}));
    stand->now += WIRE_SECOND;
    ck_assert_uint_eq(stand_figure(stand, "health.age_ms"), 0);
    ck_assert_uint_eq(stand_figure(stand, "health.waiting_ms"), 1000);
}

TEST(test_proof_ends_with_its_leadership)
{
    uint64_t tag = ask_status(WIRE_STATUS_PROVE);
    stand_forget(stand);
    stand_feed(stand,
               FROM(PROPOSER, 0, LEADERSHIP, .leadership = {.leading = true, .ballot = {5, 0}}));
    apply(tag, SLOT);
    ck_assert_uint_eq(stand_figure(stand, "health.slot"), 0);
}

TEST(test_leader_that_refuses_writes_orders_no_proof)
{
    stand_feed(stand, FROM(APPLIER, 0, PRESSURE, .pressure = {.on = true}));
    ck_assert_uint_eq(ask_status(WIRE_STATUS_PROVE), 0);
}
