/* The keeper of replica 0's new disk, while its group changes between one replica and five. */
#include "smr/group.h"
#include "smr/keeper/keeper.h"
#include "smr/memory/memory_log.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"
#include "wire/log/feature.h"

enum { SEATS = 5, OLD_ROUND = 3, NEW_ROUND = WIRE_ELECTORATE_ROUNDS + 3 };

/* What each peer answers. */
static struct peer {
    bool is_down;
    uint64_t round;
    wire_slot chosen, highest;
} peers[SEATS];

static void feed(struct wire_message message)
{
    message.sender.stamp = 1;
    stand_forget(stand);
    stand_feed(stand, message);
}

static void begin(enum wire_protocol protocol, bool grows, bool accepts_loss)
{
    const struct wire_hard_state state = {
        .electorate = {1, grows ? SEATS : 1, grows ? 1 : SEATS, {1, 1, 1, 1, 1}}};
    struct smr_config config = stand_config(SEATS);
    struct smr_log log = smr_memory_log_new();
    config.protocol = protocol;
    config.is_elastic = true;
    config.accepts_loss = accepts_loss;
    config.self.birth.generation = 2;
    log.ops->put_state(log.self, &state);
    log.ops->commit(log.self);
    stand = stand_new(&config, smr_group_keeper(&config, log), log);
    for (int i = 1; i < SEATS; i++)
        peers[i] = (struct peer){.round = protocol == WIRE_PROTOCOL_QUEPAXA ? 0 : OLD_ROUND};
}

static void answer(void)
{
    for (int i = 1; i < SEATS; i++) {
        if (peers[i].is_down)
            continue;
        feed(FROM(ACCEPTOR, i, BIRTH_KNOWN,
                  .birth_known = {.nonce = stand->config.self.birth.nonce,
                                  .recorded = true,
                                  .votes = true,
                                  .promised = BALLOT(peers[i].round, 0),
                                  .highest = peers[i].highest}));
        feed(FROM(ACCEPTOR, i, SOUNDNESS,
                  .soundness = {.at = (uint64_t)stand->now, .chosen = peers[i].chosen}));
    }
    stand_settle(stand);
    stand_commit(stand);
    stand_pass(stand, SMR_LEASE_MAX / 2);
}

static bool comes_to_vote(void)
{
    for (int i = 0; i < 10; i++)
        answer();
    return smr_keeper_votes(stand->role);
}

TEST_CASE("only_voter", "only_voter", .teardown = teardown_stand);

TEST_LOOP(test_new_disk_votes_by_itself_if_a_majority_has_promised_no_new_ballot, 0, 2)
{
    begin(WIRE_PROTOCOL_MULTIPAXOS, false, false);
    peers[4].is_down = true;
    peers[3].round = _i == 0 ? OLD_ROUND : NEW_ROUND;
    ck_assert(comes_to_vote() == (_i == 0));
}

/* Returns how often it logs the flag. */
static int count_requests_for_consent(void)
{
    int count = 0;
    for (int i = 0; i < 10; i++) {
        answer();
        count += stand_has_said(stand, "--accept_data_loss");
    }
    return count;
}

TEST(test_new_disk_asks_for_consent_once_no_peer_is_left_to_rule_out_a_loss)
{
    begin(WIRE_PROTOCOL_MULTIPAXOS, false, false);
    peers[3].round = peers[4].round = NEW_ROUND;
    peers[4].is_down = true;
    ck_assert_int_eq(count_requests_for_consent(), 0);
    peers[4].is_down = false;
    ck_assert_int_eq(count_requests_for_consent(), 1);
}

TEST(test_new_disk_of_a_growing_group_needs_the_operator)
{
    begin(WIRE_PROTOCOL_MULTIPAXOS, true, false);
    ck_assert(!comes_to_vote());
}

TEST_LOOP(test_accepted_loss_needs_all_seats_and_takes_their_highest_promise, 0, 2)
{
    begin(WIRE_PROTOCOL_MULTIPAXOS, _i == 0, true);
    peers[3].round = peers[4].round = NEW_ROUND;
    peers[1].is_down = true;
    ck_assert(!comes_to_vote());
    peers[1].is_down = false;
    ck_assert(comes_to_vote());
    ck_assert_uint_eq(smr_keeper_promised(stand->role).round, NEW_ROUND);
}

TEST(test_new_disk_waits_for_a_slot_while_a_peer_knows_it_to_be_chosen)
{
    begin(WIRE_PROTOCOL_RAFT, true, true);
    answer();
    answer();
    peers[4].chosen = 1;
    ck_assert(!comes_to_vote());
    peers[4].chosen = 0;
    ck_assert(comes_to_vote());
}

TEST(test_new_recorder_learns_known_decisions_before_it_has_the_open_slots_decided)
{
    begin(WIRE_PROTOCOL_QUEPAXA, true, true);
    peers[4] = (struct peer){.chosen = 1, .highest = 2};
    ck_assert(!comes_to_vote());
    ck_assert_uint_eq(stand_figure(stand, "acceptor.wanted_slot"), 1);
    peers[4].chosen = 0;
    ck_assert(!comes_to_vote());
    ck_assert_uint_eq(stand_figure(stand, "acceptor.wanted_slot"), 2);
}

static bool promises(uint64_t round, uint64_t features)
{
    feed(FROM(ACCEPTOR, 1, FEATURES, .features = {.known = features}));
    feed(FROM(PROPOSER, 1, PREPARE, .prepare = {.ballot = BALLOT(round, 1), .from = 1}));
    return stand_count(stand, WIRE_MESSAGE_PROMISE) > 0;
}

TEST(test_new_disk_serves_neither_the_old_electorate_nor_an_old_program)
{
    begin(WIRE_PROTOCOL_MULTIPAXOS, false, false);
    ck_assert(comes_to_vote());
    ck_assert(!promises(OLD_ROUND + 1, WIRE_FEATURES_KNOWN));
    ck_assert(!promises(NEW_ROUND, WIRE_FEATURES_FORMAT_10));
    ck_assert(promises(NEW_ROUND, WIRE_FEATURES_KNOWN));
}

TEST(test_new_disk_is_no_witness_for_others)
{
    begin(WIRE_PROTOCOL_MULTIPAXOS, false, false);
    ck_assert(comes_to_vote());
    feed(FROM(LEARNER, 4, BIRTH, .birth = {0}));
    ck_assert(!stand_find(stand, WIRE_MESSAGE_BIRTH_KNOWN)->birth_known.votes);
    feed(FROM(LEARNER, 4, SOUNDNESS, .soundness = {.asks = true}));
    ck_assert_int_ne(stand_find(stand, WIRE_MESSAGE_SOUNDNESS)->soundness.soundness,
                     WIRE_SOUNDNESS_SOUND);
}
