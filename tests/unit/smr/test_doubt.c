/* What a keeper does when its data may be wrong: smr/keeper/doubt.c and keep.c, and the rules of
 * compare.c for copies. */
#include "smr/group.h"
#include "smr/memory/memory_log.h"
#include "smr/snapshot/snapshot.h"
#include "tests/unit/smr/stand.h"
#include "tests/unit/support/test.h"
#include "wire/log/feature.h"

enum { CHOSEN = 5, HIGHEST = 7, OWN = 11, OTHER = 22, START = 4, SILENT = -1 };
enum {
    SOUND = WIRE_SOUNDNESS_SOUND,
    DAMAGED = WIRE_SOUNDNESS_DAMAGED,
    NEW = WIRE_SOUNDNESS_NEW,
    OUTDATED = WIRE_SOUNDNESS_OUTDATED,
    RESUMING = WIRE_SOUNDNESS_RESUMING,
};

static struct stand *stand;

static void feed(struct wire_message message)
{
    if (message.sender.replica == 0)
        message.sender.start = stand->config.self.start;
    stand_forget(stand);
    stand_feed(stand, message);
}

static void take_digest(wire_slot slot)
{
    feed(FROM(APPLIER, 0, DIGEST, .digest = {.slot = slot, .state = OWN}));
}

/* Replica 0 of three has promised round 3. Its log goes up to HIGHEST, and its state to CHOSEN. */
static void begin_with(enum wire_protocol protocol, struct wire_marks marks)
{
    struct smr_config config = stand_config(3);
    struct smr_log log = smr_memory_log_new();
    struct smr_log_entry entry = {.ballot = BALLOT(3, 1), .batch = batch_of("x")};
    config.protocol = protocol;
    config.features = WIRE_FEATURES_KNOWN;
    config.self.start = START;
    for (entry.slot = 1; entry.slot <= HIGHEST; entry.slot++)
        log.ops->put_slot(log.self, &entry);
    buf_unref(&entry.batch);
    log.ops->put_state(log.self, &(struct wire_hard_state){
                                     .admitted = true, .promised = BALLOT(3, 1), .chosen = CHOSEN});
    log.ops->commit(log.self);
    log.ops->put_marks(log.self, &marks);
    stand = stand_new(&config, smr_group_keeper(&config, log), log);
    feed(FROM(APPLIER, 0, APPLIED, .applied = {.slot = CHOSEN}));
    for (wire_replica peer = 1; peer < 3; peer++)
        feed(FROM(ACCEPTOR, peer, FEATURES, .features = {.known = WIRE_FEATURES_KNOWN}));
    stand_settle(stand);
    take_digest(CHOSEN);
}

static void begin(enum wire_doubt doubt)
{
    begin_with(WIRE_PROTOCOL_MULTIPAXOS, (struct wire_marks){.doubt = doubt, .slot = CHOSEN});
}

static void end(void)
{
    stand_free(stand);
}

static struct wire_marks marks(void)
{
    return stand->log.ops->marks(stand->log.self);
}

static void order_keep(wire_replica kept)
{
    feed(FROM(API, 0, ADMIN, .admin = {.action = WIRE_ADMIN_KEEP, .replica = kept}));
}

static struct wire_soundness_body peer_that_is(int soundness)
{
    return (struct wire_soundness_body){.asks = soundness == SILENT,
                                        .soundness = (uint8_t)soundness,
                                        .chosen = CHOSEN,
                                        .highest = CHOSEN};
}

/* The peers answer so for that long, or until the process ends. An answer that `asks` is none. */
static void hear_for(wire_time time, struct wire_soundness_body first,
                     struct wire_soundness_body second)
{
    wire_time end_at = stand->now + time;
    while (stand->now < end_at && stand->out.fatal == WIRE_OK) {
        first.at = second.at = (uint64_t)stand->now;
        if (!first.asks)
            feed(FROM(ACCEPTOR, 1, SOUNDNESS, .soundness = first));
        if (!second.asks)
            feed(FROM(ACCEPTOR, 2, SOUNDNESS, .soundness = second));
        stand_commit(stand);
        stand_pass(stand, stand->config.timing.resend);
    }
}

static void hear(int first, int second)
{
    hear_for(4 * WIRE_SECOND, peer_that_is(first), peer_that_is(second));
}

TEST_CASE("smr doubt", "doubt", .teardown = end);

/* --- the beginning of a doubt ----------------------------------------------------------------- */

TEST_LOOP(test_accused_disk_is_marked_and_its_next_start_is_above_all_that_peers_know, 0, 2)
{
    begin_with(_i == 0 ? WIRE_PROTOCOL_MULTIPAXOS : WIRE_PROTOCOL_CHAIN, (struct wire_marks){0});
    feed(FROM(LEARNER, 1, COMPARE,
              .compare = {.nonce = stand->config.self.birth.nonce, .highest_start = 500}));
    ck_assert_int_eq(stand->out.fatal, WIRE_AGAIN);
    ck_assert_int_eq(marks().doubt, WIRE_DOUBT_OUTDATED);
    ck_assert_uint_gt(marks().least_start, 500);
    ck_assert_uint_eq(marks().slot, _i == 0 ? CHOSEN : HIGHEST);
    ck_assert_uint_eq(marks().accuser_nonce, stand_sender(WIRE_ROLE_LEARNER, 1).birth.nonce);
}

TEST_LOOP(test_replica_in_doubt_votes_in_no_protocol, 0, 2 * WIRE_PROTOCOLS)
{
    begin_with((enum wire_protocol)(_i / 2),
               (struct wire_marks){.doubt = _i % 2 ? WIRE_DOUBT_OUTDATED : WIRE_DOUBT_DIVERGED});
    stand_settle(stand);
    stand_commit(stand);
    stand_outwait_leases(stand);
    const struct wire_message asks[] = {
        FROM(PROPOSER, 0, ATTACH, .attach = {0}),
        FROM(PROPOSER, 0, PREPARE, .prepare = {BALLOT(4, 0), .from = 1}),
        FROM(PROPOSER, 1, REQUEST_VOTE, .request_vote = {.ballot = BALLOT(5, 1)}),
        FROM(PROPOSER, 1, BARRIER, .barrier = {0}),
    };
    for (size_t i = 0; i < sizeof asks / sizeof asks[0]; i++) {
        feed(asks[i]);
        stand_nothing(stand);
    }
}

TEST_LOOP(test_only_a_diverged_replica_keeps_its_log_to_itself, 0, 2)
{
    begin(_i == 0 ? WIRE_DOUBT_OUTDATED : WIRE_DOUBT_DIVERGED);
    feed(FROM(LEARNER, 1, LEARN, .learn = {.from = 1}));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_LEARNED), _i == 0);
}

TEST_LOOP(test_accuser_that_has_forgotten_its_accusation_went_back_itself, 0, 4)
{
    static const struct {
        uint64_t accuser_start, sender_start;
        enum wire_error fatal;
    } cases[] = {
        {START + 1, 101, WIRE_AGAIN},
        {START, 1, WIRE_AGAIN}, /* it has met no earlier start of the sender */
        {START, 101, WIRE_OK},
        {START - 1, 1, WIRE_OK},
    };
    begin(WIRE_DOUBT_NONE);
    struct wire_message m = FROM(LEARNER, 1, SOUNDNESS,
                                 .soundness = {.asks = true,
                                               .soundness = OUTDATED,
                                               .accuser_nonce = stand->config.self.birth.nonce,
                                               .accuser_start = cases[_i].accuser_start});
    m.sender.start = cases[_i].sender_start;
    feed(m);
    ck_assert_int_eq(stand->out.fatal, cases[_i].fatal);
}

/* --- its end ---------------------------------------------------------------------------------- */

TEST_LOOP(test_doubt_ends_as_the_peers_allow, 0, 11)
{
    static const struct {
        enum wire_doubt doubt;
        int first, second;
        enum wire_error fatal;
    } cases[] = {
        {WIRE_DOUBT_OUTDATED, SOUND, SOUND, WIRE_OUTDATED},
        {WIRE_DOUBT_DIVERGED, SOUND, SOUND, WIRE_DIVERGED},
        {WIRE_DOUBT_OUTDATED, SOUND, SILENT, WIRE_OK},
        {WIRE_DOUBT_DIVERGED, SOUND, DAMAGED, WIRE_OK},
        {WIRE_DOUBT_OUTDATED, SOUND, NEW, WIRE_OK},
        {WIRE_DOUBT_OUTDATED, NEW, NEW, WIRE_OK},
        {WIRE_DOUBT_OUTDATED, RESUMING, SILENT, WIRE_AGAIN},
        {WIRE_DOUBT_DIVERGED, RESUMING, RESUMING, WIRE_OK},
        {WIRE_DOUBT_OUTDATED, OUTDATED, OUTDATED, WIRE_OK}, /* they have yet to see it resume */
        {WIRE_DOUBT_OUTDATED, RESUMING, NEW, WIRE_AGAIN},
        {WIRE_DOUBT_OUTDATED, RESUMING, SOUND, WIRE_AGAIN},
    };
    begin(cases[_i].doubt);
    hear(cases[_i].first, cases[_i].second);
    ck_assert_int_eq(stand->out.fatal, cases[_i].fatal);
    ck_assert_int_eq(marks().doubt,
                     cases[_i].fatal == WIRE_AGAIN ? WIRE_DOUBT_NONE : cases[_i].doubt);
}

static int own_soundness(void)
{
    feed(FROM(LEARNER, 1, SOUNDNESS, .soundness = {.asks = true}));
    return stand_find(stand, WIRE_MESSAGE_SOUNDNESS)->soundness.soundness;
}

TEST_LOOP(test_beside_a_voter_or_a_silent_seat_only_an_operator_lets_old_disks_resume, 0, 8)
{
    static const struct {
        int first, second, kept, own;
    } cases[] = {
        {OUTDATED, OUTDATED, SILENT, RESUMING}, {OUTDATED, NEW, SILENT, OUTDATED},
        {OUTDATED, SOUND, SILENT, OUTDATED},    {OUTDATED, SILENT, SILENT, OUTDATED},
        {OUTDATED, SOUND, 2, RESUMING},         {SILENT, SOUND, 2, RESUMING},
        {OUTDATED, SILENT, 2, OUTDATED},        {NEW, NEW, 0, OUTDATED},
    };
    begin(WIRE_DOUBT_OUTDATED);
    if (cases[_i].kept != SILENT)
        order_keep((wire_replica)cases[_i].kept);
    hear(cases[_i].first, cases[_i].second);
    ck_assert_int_eq(own_soundness(), cases[_i].own);
}

/* Their hosts went back a little earlier, and they were refilled. */
TEST_LOOP(test_disks_that_replaced_outdated_ones_stop_no_resumption_unless_they_can_refill, 0, 2)
{
    struct wire_soundness_body first = peer_that_is(SOUND);
    struct wire_soundness_body second = peer_that_is(_i == 0 ? NEW : SOUND);
    first.has_gone_back = second.has_gone_back = true;
    begin(WIRE_DOUBT_OUTDATED);
    hear_for(4 * WIRE_SECOND, first, second);
    ck_assert_int_eq(stand->out.fatal, _i == 0 ? WIRE_AGAIN : WIRE_OUTDATED);
}

TEST(test_disk_forgets_after_a_while_that_it_replaced_an_outdated_one)
{
    begin_with(WIRE_PROTOCOL_MULTIPAXOS, (struct wire_marks){.has_gone_back = true});
    ck_assert(marks().has_gone_back);
    stand->now += 3600 * WIRE_SECOND;
    take_digest(CHOSEN);
    ck_assert(!marks().has_gone_back);
}

TEST(test_empty_disk_in_a_chain_is_no_voter)
{
    struct smr_config config = stand_config(3);
    struct smr_log log = smr_memory_log_new();
    config.protocol = WIRE_PROTOCOL_CHAIN;
    config.self.birth.generation = 2;
    stand = stand_new(&config, smr_group_keeper(&config, log), log);
    ck_assert_int_eq(own_soundness(), NEW);
}

TEST(test_only_a_whole_member_of_a_chain_is_sound)
{
    begin_with(WIRE_PROTOCOL_CHAIN, (struct wire_marks){0});
    ck_assert_int_eq(own_soundness(), DAMAGED);
    feed(FROM(PROPOSER, 0, ATTACH, .attach = {.is_whole = true}));
    ck_assert_int_eq(own_soundness(), SOUND);
}

/* Another old disk seems sound until it hears of its own age. */
TEST(test_peer_is_sound_only_after_a_second)
{
    begin(WIRE_DOUBT_OUTDATED);
    hear_for(WIRE_SECOND / 2, peer_that_is(SOUND), peer_that_is(SOUND));
    hear(OUTDATED, SOUND);
    ck_assert_int_eq(stand->out.fatal, WIRE_OK);
}

TEST(test_peer_that_fell_silent_is_sound_no_longer)
{
    begin(WIRE_DOUBT_OUTDATED);
    hear(SOUND, SILENT);
    hear(SILENT, NEW);
    hear(SILENT, SOUND);
    ck_assert_int_eq(stand->out.fatal, WIRE_OK);
}

TEST(test_peer_that_lacks_slots_cannot_refill)
{
    struct wire_soundness_body behind = peer_that_is(SOUND);
    behind.chosen--;
    begin(WIRE_DOUBT_OUTDATED);
    hear_for(4 * WIRE_SECOND, peer_that_is(SOUND), behind);
    ck_assert_int_eq(stand->out.fatal, WIRE_OK);
}

TEST(test_peers_of_the_last_release_refill_by_their_digests)
{
    begin(WIRE_DOUBT_OUTDATED);
    for (int i = 0; i < 3; i++) {
        for (wire_replica peer = 1; peer < 3; peer++) {
            feed(FROM(ACCEPTOR, peer, FEATURES, .features = {.known = WIRE_FEATURES_FORMAT_9}));
            feed(FROM(ACCEPTOR, peer, COMPARED,
                      .compared = {.slot = CHOSEN, .votes = true, .chosen = CHOSEN}));
        }
        ck_assert_int_eq(stand->out.fatal, WIRE_OK);
        stand_pass(stand, WIRE_SECOND);
        ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SOUNDNESS), 0);
        if (stand->out.fatal != WIRE_OK)
            break;
    }
    ck_assert_int_eq(stand->out.fatal, WIRE_OUTDATED);
}

TEST(test_empty_manager_that_the_door_refuses_has_answered)
{
    struct wire_message reborn = FROM(ACCEPTOR, 2, FEATURES_ASK, .features_ask = {0});
    reborn.sender.birth.generation = 2;
    begin(WIRE_DOUBT_OUTDATED);
    feed(reborn);
    struct wire_soundness_body empty = peer_that_is(NEW);
    empty.has_gone_back = true;
    hear_for(WIRE_SECOND, peer_that_is(OUTDATED), empty);
    ck_assert_int_eq(own_soundness(), RESUMING);
}

TEST_LOOP(test_disk_resumes_with_the_highest_promise_and_what_it_has_to_learn, 0, 3)
{
    static const struct {
        wire_slot first_highest, second_highest, wanted;
    } cases[] = {
        {HIGHEST + 3, HIGHEST - 1, CHOSEN + 1},
        {HIGHEST + 3, HIGHEST, CHOSEN + 1},
        {HIGHEST + 3, HIGHEST + 1, HIGHEST + 3}, /* the two longer logs elect the first leader */
    };
    struct wire_soundness_body first = peer_that_is(RESUMING);
    struct wire_soundness_body second = first;
    first.highest = cases[_i].first_highest;
    second.highest = cases[_i].second_highest;
    second.chosen++;
    second.promised = BALLOT(9, 2);
    begin(WIRE_DOUBT_OUTDATED);
    hear_for(4 * WIRE_SECOND, first, second);
    ck_assert_int_eq(stand->out.fatal, WIRE_OK);
    ck_assert_uint_eq(stand_figure(stand, "acceptor.wanted_slot"), cases[_i].wanted);
    ck_assert_uint_eq(stand_figure(stand, "acceptor.promised_round"), 9);
}

TEST(test_witness_does_not_accuse_a_disk_again_that_resumes)
{
    begin(WIRE_DOUBT_NONE);
    feed(FROM(ACCEPTOR, 1, COMPARED, .compared = {.chosen = 99}));
    feed(FROM(LEARNER, 1, SOUNDNESS, .soundness = {.asks = true, .soundness = RESUMING}));
    take_digest(CHOSEN);
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_COMPARE)->compare.chosen, 0);
}

/* --- copies and disputes ---------------------------------------------------------------------- */

static void show(wire_replica peer, wire_slot slot, uint64_t state, bool is_witness)
{
    feed(FROM(ACCEPTOR, peer, COMPARED,
              .compared = {.slot = slot, .state = state, .votes = is_witness, .chosen = slot}));
}

static const struct wire_compared_body *own_answer(void)
{
    feed(FROM(LEARNER, 2, COMPARE, .compare = {.slot = 99}));
    return &stand_find(stand, WIRE_MESSAGE_COMPARED)->compared;
}

static void want_snapshot(void)
{
    for (int i = 0; i < 2 * 3 && stand_figure(stand, "acceptor.fetching_snapshot") == 0; i++) {
        feed(FROM(ACCEPTOR, 1 + i % 2, LEARNED,
                  .learned = {.from = CHOSEN + 1, .chosen = 60, .cut = 50}, .payload = no_bytes()));
        stand_pass(stand, stand->config.timing.resend);
    }
    ck_assert_uint_eq(stand_figure(stand, "acceptor.fetching_snapshot"), 1);
}

/* Returns true if the checkpointer gets that piece of a snapshot. */
static bool passes_piece(bool is_image, bool is_last)
{
    struct wire_message piece =
        FROM(STREAMER, 1, SNAPSHOT, .snapshot = {.image = is_image, .last = is_last},
             .payload = no_bytes());
    piece.snapshot.checksum = smr_snapshot_checksum(&piece);
    feed(piece);
    return stand_count(stand, WIRE_MESSAGE_SNAPSHOT) > 0;
}

TEST(test_copy_is_no_witness_until_all_peers_have_shown_its_state)
{
    begin(WIRE_DOUBT_NONE);
    show(1, CHOSEN, OWN, true);
    show(2, CHOSEN, OWN, true);
    ck_assert(own_answer()->votes);
    want_snapshot();
    ck_assert(!own_answer()->votes);
    ck_assert(passes_piece(true, true) && marks().is_copy);
    feed(FROM(APPLIER, 0, APPLIED, .applied = {.slot = 60, .saved = 60}));
    take_digest(60);
    show(1, 60, OWN, true);
    take_digest(60);
    ck_assert(marks().is_copy && !own_answer()->votes);
    show(2, 60, OWN, true);
    take_digest(60);
    ck_assert(!marks().is_copy && own_answer()->votes);
}

TEST(test_replica_that_its_leader_has_brought_up_takes_no_snapshot_and_stays_a_witness)
{
    begin(WIRE_DOUBT_NONE);
    want_snapshot();
    ck_assert(passes_piece(false, true) && passes_piece(true, false));
    for (wire_slot slot = CHOSEN + 1; slot <= 60; slot++)
        feed(FROM(PROPOSER, 1, ACCEPT, .accept = {BALLOT(3, 1), .slot = slot, .chosen = slot},
                  .payload = batch_of("x")));
    feed(FROM(PROPOSER, 1, HEARTBEAT, .heartbeat = {BALLOT(3, 1), .chosen = 60}));
    stand_pass(stand, WIRE_SECOND);
    ck_assert_uint_eq(stand_figure(stand, "acceptor.fetching_snapshot"), 0);
    ck_assert(!passes_piece(true, true));
    ck_assert(!marks().is_copy && own_answer()->votes);
}

TEST(test_state_that_a_guest_has_fetched_is_a_copy)
{
    begin(WIRE_DOUBT_NONE);
    feed(FROM(APPLIER, 0, APPLIED, .applied = {.slot = 60, .saved = 60}));
    ck_assert(marks().is_copy);
}

TEST(test_witness_whose_process_has_gone_outvotes_nobody)
{
    struct wire_message restarted = FROM(ACCEPTOR, 1, FEATURES_ASK, .features_ask = {0});
    restarted.sender.start++;
    begin(WIRE_DOUBT_NONE);
    show(1, CHOSEN, OTHER, true);
    feed(restarted);
    show(2, CHOSEN, OTHER, true);
    ck_assert_int_eq(stand->out.fatal, WIRE_OK);
}

static bool asks_for_snapshot(wire_replica peer)
{
    feed(FROM(CHECKPOINTER, 0, SNAPSHOT_ASK, .snapshot_ask = {.peer = peer, .from = 50},
              .payload = no_bytes()));
    return stand_count(stand, WIRE_MESSAGE_SNAPSHOT_ASK) > 0;
}

TEST(test_party_to_a_dispute_takes_a_snapshot_only_from_another_witness)
{
    begin(WIRE_DOUBT_NONE);
    show(1, CHOSEN, OTHER, true);
    stand_restart_acceptor(stand, true);
    feed(FROM(APPLIER, 0, APPLIED, .applied = {.slot = CHOSEN}));
    show(1, 0, 0, true);
    show(2, 0, 0, false);
    want_snapshot();
    ck_assert(!asks_for_snapshot(1) && !asks_for_snapshot(2));
    ck_assert_uint_eq(stand_figure(stand, "acceptor.is_stranded"), 1);
    show(2, 0, 0, true);
    ck_assert(!asks_for_snapshot(1) && asks_for_snapshot(2));
    ck_assert_uint_eq(stand_figure(stand, "acceptor.is_stranded"), 0);
}

TEST_LOOP(test_log_is_not_cut_amid_a_dispute, 0, 2)
{
    begin_with(WIRE_PROTOCOL_MULTIPAXOS, (struct wire_marks){.opponents = _i == 0 ? 0 : 1U << 1});
    feed(FROM(APPLIER, 0, APPLIED, .applied = {.slot = CHOSEN, .saved = CHOSEN}));
    feed(FROM(PROPOSER, 1, ACCEPT, .accept = {BALLOT(3, 1), .slot = HIGHEST + 1, .chosen = CHOSEN},
              .payload = batch_of("x"))); /* a cut waits for a commit */
    stand_settle(stand);
    ck_assert((stand_figure(stand, "acceptor.cut_slot") > 0) == (_i == 0));
}

TEST(test_dispute_ends_when_the_peer_shows_the_same_state)
{
    begin_with(WIRE_PROTOCOL_MULTIPAXOS, (struct wire_marks){.opponents = 1U << 1});
    show(1, CHOSEN, OWN, true); /* the dispute may be about a later slot */
    take_digest(HIGHEST);
    ck_assert_uint_ne(marks().opponents, 0);
    show(1, HIGHEST, OWN, true);
    take_digest(HIGHEST);
    ck_assert_uint_eq(marks().opponents, 0);
}

TEST_LOOP(test_majority_settles_a_dispute_once_the_opponent_witnesses_no_longer, 0, 2)
{
    begin(WIRE_DOUBT_NONE);
    take_digest(HIGHEST);
    show(1, HIGHEST, OTHER, _i == 0);
    take_digest(HIGHEST);
    ck_assert_uint_ne(marks().opponents, 0);
    show(2, HIGHEST, OWN, true);
    take_digest(HIGHEST);
    ck_assert_int_eq(marks().opponents != 0, _i == 0);
}

TEST(test_last_whole_member_of_a_chain_is_outvoted_only_once_there_is_another)
{
    begin_with(WIRE_PROTOCOL_CHAIN, (struct wire_marks){0});
    show(1, CHOSEN, OTHER, true);
    show(2, CHOSEN, OTHER, true);
    ck_assert_int_eq(stand->out.fatal, WIRE_OK);
    feed(FROM(PROPOSER, 0, ATTACH, .attach = {.is_whole = true, .is_spare = true}));
    show(2, CHOSEN, OTHER, true);
    ck_assert_int_eq(stand->out.fatal, WIRE_AGAIN);
}

TEST(test_replica_that_is_ahead_of_its_chain_keeps_its_log_to_itself_for_good)
{
    begin_with(WIRE_PROTOCOL_CHAIN, (struct wire_marks){0});
    feed(FROM(PROPOSER, 0, ATTACH, .attach = {.is_spare = true, .is_ahead = true}));
    ck_assert_int_eq(stand->out.fatal, WIRE_AGAIN);
    const struct wire_marks left = marks();
    end();
    begin_with(WIRE_PROTOCOL_CHAIN, left);
    feed(FROM(PROPOSER, 1, PREPARE, .prepare = {BALLOT(3, 1), .from = 1}));
    stand_nothing(stand);
    hear(SOUND, SOUND);
    order_keep(1);
    stand_commit(stand);
    ck_assert_int_eq(stand->out.fatal, WIRE_OK);
}

TEST(test_diverged_replica_asks_for_the_newest_digests)
{
    begin(WIRE_DOUBT_DIVERGED);
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_COMPARE)->compare.slot, UINT64_MAX / 2);
}

/* --- the operator's order --------------------------------------------------------------------- */

TEST(test_overruled_replica_hides_its_state_and_gives_it_up_once_the_kept_one_shows_its_own)
{
    begin(WIRE_DOUBT_NONE);
    show(1, CHOSEN, OTHER, true);
    order_keep(1);
    stand_commit(stand);
    ck_assert_uint_eq(own_answer()->slot, 0);
    show(2, CHOSEN, OTHER, false);
    stand_commit(stand);
    ck_assert_int_eq(stand->out.fatal, WIRE_OK);
    show(1, CHOSEN, OTHER, true);
    ck_assert_int_eq(stand->out.fatal, WIRE_OK);
    ck_assert_uint_eq(stand_figure(stand, "acceptor.cut_slot"), CHOSEN);
    stand_commit(stand);
    ck_assert_int_eq(stand->out.fatal, WIRE_OVERRULED);
    ck_assert_uint_eq(marks().opponents, 0);
}

TEST_LOOP(test_outvoted_replica_keeps_its_votes_if_an_operator_keeps_a_living_peer, 1, 3)
{
    begin(WIRE_DOUBT_DIVERGED);
    hear(SOUND, SILENT);
    order_keep((wire_replica)_i);
    stand_commit(stand);
    ck_assert_int_eq(stand->out.fatal, _i == 1 ? WIRE_OVERRULED : WIRE_OK);
    ck_assert_int_eq(marks().doubt, _i == 1 ? WIRE_DOUBT_NONE : WIRE_DOUBT_DIVERGED);
}

TEST(test_order_to_keep_expires)
{
    begin(WIRE_DOUBT_NONE);
    order_keep(1);
    stand->now += 10 * WIRE_SECOND;
    show(1, CHOSEN, OTHER, true);
    stand_commit(stand);
    ck_assert_int_eq(stand->out.fatal, WIRE_OK);
}

TEST(test_replica_keeps_a_state_whose_slots_the_kept_one_could_never_learn)
{
    begin(WIRE_DOUBT_NONE);
    feed(FROM(APPLIER, 0, APPLIED, .applied = {.slot = 60, .saved = 60}));
    show(1, CHOSEN, OTHER, true);
    order_keep(1);
    show(1, CHOSEN, OTHER, true);
    stand_commit(stand);
    ck_assert_int_eq(stand->out.fatal, WIRE_OK);
}
