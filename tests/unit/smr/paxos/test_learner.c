/* What is chosen: bars, slots from peers, and the way to the applier. */
#include "smr/group.h"
#include "smr/keeper/keeper.h"
#include "smr/memory/memory_log.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"
#include "wire/log/entry.h"

static struct buf *small; /* a batch for tests that need any */

static void setup(void)
{
    stand = stand_acceptor(5);
    small = batch_of("x");
}

static void teardown(void)
{
    buf_unref(&small);
    stand_free(stand);
}

static const struct smr_counters *counters(void)
{
    return smr_keeper_counters(stand->role);
}

static void accept(uint64_t round, wire_replica replica, wire_slot slot, const char *text,
                   wire_slot chosen)
{
    stand_feed(stand, FROM(PROPOSER, replica, ACCEPT,
                           .accept = {.ballot = BALLOT(round, replica),
                                      .slot = slot,
                                      .chosen = chosen},
                           .payload = batch_of(text)));
}

static void heartbeat(uint64_t round, wire_replica replica, wire_slot chosen)
{
    stand_feed(stand, FROM(PROPOSER, replica, HEARTBEAT,
                           .heartbeat = {.ballot = BALLOT(round, replica), .chosen = chosen}));
}

static void learned(wire_replica from_peer, wire_slot from, wire_slot chosen, struct buf *entries)
{
    stand_feed(stand, FROM(ACCEPTOR, from_peer, LEARNED,
                           .learned = {.from = from, .chosen = chosen}, .payload = entries));
}

static wire_slot chosen(void)
{
    return smr_keeper_chosen(stand->role);
}

/* The next effect is a question to that peer for slots from `from` on. */
static void assert_asks(wire_replica peer, wire_slot from)
{
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_LEARN);
    const struct smr_effect *effect = &stand->out.effects[stand->seen - 1];
    ck_assert_int_eq(effect->to, WIRE_ROLE_ACCEPTOR);
    ck_assert_uint_eq(effect->to_replica, peer);
    ck_assert_int_eq(m->sender.role, WIRE_ROLE_LEARNER);
    ck_assert_uint_eq(m->learn.from, from);
}

/* --- bars --------------------------------------------------------------------------------------- */

TEST_CASE("learner", "learner", .setup = setup, .teardown = teardown);

TEST(test_learner_takes_accepted_slots_of_the_ballot_as_chosen)
{
    accept(3, 1, 1, "a", 0);
    accept(3, 1, 2, "b", 0);
    accept(3, 1, 3, "c", 1);
    ck_assert_uint_eq(chosen(), 1);
    heartbeat(3, 1, 3);
    ck_assert_uint_eq(chosen(), 3);
    heartbeat(3, 1, 2); /* an older one that comes late */
    ck_assert_uint_eq(chosen(), 3);
    ck_assert_uint_eq(counters()->learn_asks, 0);
}

TEST(test_learner_asks_when_ballot_differs)
{
    accept(3, 1, 1, "a", 0);
    stand_forget(stand);
    heartbeat(4, 2, 1);
    ck_assert_uint_eq(chosen(), 0);
    assert_asks(2, 1); /* the leader is the likeliest to have it */
    ck_assert_uint_eq(counters()->gaps, 1);
}

TEST(test_learner_asks_when_a_slot_is_missing)
{
    accept(3, 1, 1, "a", 0);
    accept(3, 1, 3, "c", 0);
    stand_forget(stand);
    heartbeat(3, 1, 3);
    ck_assert_uint_eq(chosen(), 1);
    assert_asks(1, 2);
    heartbeat(3, 1, 3); /* one question at a time */
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_LEARN), 0);
}

/* A leader may need a second to find the way to a process that has just come back. */
TEST(test_learner_that_comes_back_asks_without_waiting_for_a_leader)
{
    accept(3, 1, 1, "a", 0);
    heartbeat(3, 1, 1);
    accept(3, 1, 2, "b", 1);
    stand_settle(stand);
    stand_commit(stand);
    stand_restart_acceptor(stand, true);
    stand_pass(stand, stand->config.timing.resend / 8);
    assert_asks(1, 2);
    learned(1, 2, 9, no_bytes());
    stand_pass(stand, stand->config.timing.resend);
    assert_asks(2, 2); /* now it knows that there is more */
}

TEST(test_learner_that_comes_back_asks_nothing_if_a_leader_was_faster)
{
    accept(3, 1, 1, "a", 0);
    heartbeat(3, 1, 1);
    accept(3, 1, 2, "b", 1);
    stand_settle(stand);
    stand_commit(stand);
    stand_restart_acceptor(stand, true);
    heartbeat(3, 1, 1);
    stand_forget(stand);
    stand_pass(stand, 2 * stand->config.timing.resend);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_LEARN), 0);
}

TEST(test_learner_believes_only_its_own_proposer_what_it_chose)
{
    accept(3, 1, 1, "a", 0);
    stand_forget(stand);
    stand_feed(stand, FROM(PROPOSER, 1, CHOOSE,
                           .choose = {.ballot = BALLOT(3, 1), .chosen = 1}));
    ck_assert_uint_eq(chosen(), 0);
    stand_feed(stand, FROM(PROPOSER, 0, CHOOSE,
                           .choose = {.ballot = BALLOT(3, 1), .chosen = 1}));
    ck_assert_uint_eq(chosen(), 1);
}

TEST(test_learner_takes_a_repaired_slot_as_chosen_whatever_the_ballot)
{
    accept(4, 2, 2, "old", 0);
    heartbeat(4, 2, 1);
    learned(2, 1, 1, ENTRIES({1, BALLOT(3, 1), true, "a"}));
    ck_assert_uint_eq(chosen(), 1);
    stand_commit(stand);
    stand_restart_acceptor(stand, true); /* the bar was not stored, the slot was, as learned */
    stand_forget(stand);
    ck_assert_uint_eq(chosen(), 0);
    heartbeat(9, 3, 1);
    ck_assert_uint_eq(chosen(), 1);
    ck_assert_uint_eq(counters()->learn_asks, 0);
}

/* --- being taught ----------------------------------------------------------------------------------- */

TEST(test_learner_stores_what_a_peer_knows_chosen)
{
    heartbeat(3, 1, 3);
    stand_forget(stand);
    learned(1, 1, 3, ENTRIES({1, BALLOT(2, 4), true, "a"}, {2, BALLOT(3, 1), true, "b"}));
    const struct smr_log_entry *entry = stand_put_slot(stand);
    ck_assert(entry->slot == 1 && entry->learned);
    assert_ballot(entry->ballot, 2, 4);
    assert_batch(entry->batch, "a");
    ck_assert_uint_eq(stand_put_slot(stand)->slot, 2);
    ck_assert_uint_eq(chosen(), 2);
    assert_asks(1, 3); /* it helped, so it is asked on */
    stand_nothing(stand);
    ck_assert_uint_eq(counters()->learned_slots, 2);
}

TEST(test_learner_ignores_entries_that_are_not_known_chosen)
{
    heartbeat(3, 1, 2);
    stand_forget(stand);
    learned(1, 1, 2, ENTRIES({1, BALLOT(2, 4), false, "a"}, {2, BALLOT(2, 4), true, "b"}));
    stand_nothing(stand);
    ck_assert_uint_eq(chosen(), 0);
    ck_assert_uint_eq(counters()->learned_slots, 0);
}

TEST(test_learner_asks_the_next_peer_when_one_does_not_help)
{
    heartbeat(3, 4, 2);
    assert_asks(4, 1);
    stand_forget(stand);
    learned(4, 1, 2, no_bytes());
    stand_nothing(stand); /* not at once, or two that lack the same would chase each other */
    stand_until(stand, WIRE_MESSAGE_LEARN);
    assert_asks(1, 1); /* past itself */
    stand_until(stand, WIRE_MESSAGE_LEARN); /* no answer at all */
    assert_asks(2, 1);
    learned(2, 1, 2, ENTRIES({1, BALLOT(3, 4), true, "a"}, {2, BALLOT(3, 4), true, "b"}));
    ck_assert_uint_eq(chosen(), 2);
    stand_forget(stand);
    stand_pass(stand, 5 * WIRE_SECOND);
    stand_nothing(stand);
}

TEST(test_learner_takes_a_late_answer_and_asks_nothing_more_for_it)
{
    heartbeat(3, 1, 1);
    learned(1, 1, 1, ENTRIES({1, BALLOT(3, 1), true, "a"}));
    stand_forget(stand);
    learned(2, 1, 2,
            ENTRIES({1, BALLOT(3, 1), true, "a"}, {2, BALLOT(3, 1), true, "b"}));
    ck_assert_uint_eq(chosen(), 2);
    ck_assert_uint_eq(stand_put_slot(stand)->slot, 2); /* and not 1 a second time */
    stand_nothing(stand);
}

TEST(test_learner_drops_lists_that_make_no_sense)
{
    heartbeat(3, 1, 9);
    stand_forget(stand);
    learned(1, 1, 9, text_buf("no list"));
    learned(1, 2, 9, ENTRIES({1, BALLOT(3, 1), true, "a"}));
    learned(1, 1, 9, ENTRIES({2, BALLOT(3, 1), true, "b"}, {1, BALLOT(3, 1), true, "a"}));
    learned(1, 1, 9, ENTRIES({1, BALLOT(0, 0), true, "a"}));
    stand_feed(stand, FROM(LEARNER, 1, LEARNED, .learned = {.from = 1, .chosen = 9},
                           .payload = ENTRIES({1, BALLOT(3, 1), true, "a"})));
    stand_nothing(stand);
    ck_assert_uint_eq(counters()->senseless_messages, 5);
    ck_assert_uint_eq(chosen(), 0);
}

TEST(test_learner_fetches_what_its_proposer_says_is_missing)
{
    stand_feed(stand, FROM(PROPOSER, 1, CATCH_UP, .catch_up = {.upto = 7, .peer = 3}));
    stand_nothing(stand); /* of another replica */
    stand_feed(stand, FROM(PROPOSER, 0, CATCH_UP, .catch_up = {.upto = 7, .peer = 3}));
    assert_asks(3, 1);
    stand_feed(stand, FROM(PROPOSER, 0, CATCH_UP, .catch_up = {.upto = 6, .peer = 200}));
    stand_nothing(stand);
}

/* --- teaching --------------------------------------------------------------------------------------- */

static const struct wire_message *taught(wire_slot from)
{
    stand_feed(stand, FROM(LEARNER, 2, LEARN, .learn = {.from = from}));
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_LEARNED, WIRE_ROLE_LEARNER, 2);
    ck_assert_uint_eq(m->learned.from, from);
    stand_nothing(stand);
    return m;
}

TEST(test_learner_teaches_only_what_is_chosen)
{
    accept(3, 1, 1, "a", 0);
    accept(3, 1, 2, "b", 0);
    accept(3, 1, 3, "c", 2);
    stand_forget(stand);
    const struct wire_message *m = taught(2);
    ck_assert_uint_eq(m->learned.chosen, 2);
    struct buf *expected = ENTRIES({2, BALLOT(3, 1), true, "b"});
    ck_assert(span_equal(buf_span(m->payload), buf_span(expected)));
    buf_unref(&expected);
    ck_assert_uint_eq(counters()->taught_slots, 1);
    ck_assert_uint_eq(taught(3)->payload->size, 0);
    ck_assert_uint_eq(taught(100)->payload->size, 0);
    ck_assert_uint_eq(counters()->taught_slots, 1);
}

TEST(test_learner_has_no_slot_zero_to_teach)
{
    stand_feed(stand, FROM(LEARNER, 2, LEARN, .learn = {.from = 0}));
    stand_nothing(stand);
    ck_assert_uint_eq(counters()->senseless_messages, 1);
}

/* --- the way to the applier --------------------------------------------------------------------------- */

static void applied(wire_slot slot)
{
    stand_feed(stand, FROM(APPLIER, 0, APPLIED, .applied = {.slot = slot}));
}

static wire_slot next_fed(void)
{
    bool lazy = stand->seen < stand->out.count && stand->out.effects[stand->seen].kind == SMR_SEND_LAZY;
    const struct wire_message *m = lazy ? stand_sent_lazy(stand, WIRE_MESSAGE_CHOSEN, WIRE_ROLE_APPLIER)
                                        : stand_sent(stand, WIRE_MESSAGE_CHOSEN, WIRE_ROLE_APPLIER, 0);
    return m->chosen.slot;
}

/* Settles; slots from..to are fed and nothing else. */
static void assert_feeds(wire_slot from, wire_slot to)
{
    stand_forget(stand);
    stand_settle(stand);
    if (stand->seen < stand->out.count && stand->out.effects[stand->seen].kind == SMR_PUT_STATE)
        stand_put_state(stand); /* the bar rides along */
    for (wire_slot slot = from; slot <= to; slot++)
        ck_assert_uint_eq(next_fed(), slot);
    stand_nothing(stand);
}

/* That many slots more are accepted and chosen. */
static void choose(wire_slot count, struct buf *batch)
{
    for (wire_slot slot = chosen() + 1; count > 0; slot++, count--) {
        stand_feed(stand, FROM(PROPOSER, 1, ACCEPT,
                               .accept = {.ballot = BALLOT(3, 1), .slot = slot},
                               .payload = buf_ref(batch)));
        heartbeat(3, 1, slot);
        stand_forget(stand);
    }
}

TEST(test_learner_feeds_chosen_slots_in_order_once_the_applier_is_there)
{
    accept(3, 1, 1, "a", 0);
    accept(3, 1, 2, "b", 0);
    heartbeat(3, 1, 2);
    assert_feeds(1, 0);
    applied(0);
    stand_settle(stand);
    const struct wire_message *m = stand_sent_lazy(stand, WIRE_MESSAGE_CHOSEN, WIRE_ROLE_APPLIER);
    ck_assert_uint_eq(m->chosen.slot, 1);
    assert_batch(m->payload, "a");
    m = stand_sent_lazy(stand, WIRE_MESSAGE_CHOSEN, WIRE_ROLE_APPLIER);
    ck_assert_uint_eq(m->chosen.slot, 2);
    assert_batch(m->payload, "b");
    assert_feeds(1, 0);
}

TEST(test_learner_says_that_many_more_are_to_come)
{
    wire_slot count = WIRE_FEED_SLOTS;
    choose(count, small);
    applied(0);
    stand_settle(stand);
    for (wire_slot slot = 1; slot <= count; slot++) {
        const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_CHOSEN);
        ck_assert_uint_eq(m->chosen.slot, slot);
        ck_assert_int_eq(m->chosen.behind, count - slot > 2 * WIRE_WINDOW_SLOTS);
    }
}

TEST(test_learner_feeds_no_more_slots_than_the_applier_has_room_for)
{
    choose(WIRE_FEED_SLOTS + 20, small);
    applied(0);
    assert_feeds(1, WIRE_FEED_SLOTS);
    applied(15);
    assert_feeds(WIRE_FEED_SLOTS + 1, WIRE_FEED_SLOTS + 15);
    applied(WIRE_FEED_SLOTS + 15);
    assert_feeds(WIRE_FEED_SLOTS + 16, WIRE_FEED_SLOTS + 20);
}

/* Says that it knows all of them chosen. */
static void learned_all(wire_slot from, wire_slot to)
{
    struct wire_writer out = {0};
    for (wire_slot slot = from; slot <= to; slot++) {
        struct wire_entry entry = {.slot = slot, .ballot = BALLOT(3, 1), .chosen = true, .batch = buf_span(small)};
        wire_entry_encode(&entry, &out);
    }
    learned(1, from, to + 100, wire_writer_take(&out));
    wire_writer_free(&out);
}

/* _i: whether the applier is so slow that the log does not wait for it. */
TEST_LOOP(test_learner_that_catches_up_gives_way_while_its_applier_has_enough, 0, 2)
{
    const wire_slot first = WIRE_FEED_SLOTS + 10, then = first + 10;
    applied(0);
    heartbeat(3, 1, 1);
    stand_settle(stand);
    stand_forget(stand);
    learned_all(1, first);
    assert_asks(1, first + 1); /* the applier had nothing yet */
    assert_feeds(1, WIRE_FEED_SLOTS);
    learned_all(first + 1, then);
    learned_all(first + 1, then); /* a late answer to an older question */
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_LEARN), 0);
    applied(5);
    assert_feeds(WIRE_FEED_SLOTS + 1, WIRE_FEED_SLOTS + 5); /* it has enough still */
    if (_i == 0) {
        applied(20);
        stand_settle(stand);
    } else {
        stand_pass(stand, stand->config.timing.resend / 10);
    }
    assert_asks(1, then + 1);
}

/* The acceptor hears of what was applied only between two commits: with less, who has a slow disk and was away falls
 * further and further behind peers that choose some hundred slots a second. */
TEST(test_learner_feeds_enough_for_the_time_that_a_slow_commit_takes)
{
    choose(2000, small);
    applied(0);
    assert_feeds(1, 2000);
}

TEST(test_learner_feeds_no_more_bytes_than_the_applier_has_room_for)
{
    struct buf *batch = batch_of_size(1024 * 1024);
    choose(20, batch);
    applied(0);
    assert_feeds(1, 8);
    applied(1);
    assert_feeds(9, 9);
    applied(9);
    assert_feeds(10, 17);
    buf_unref(&batch);
}

static bool says(const char *event)
{
    struct wire_writer figures = {0};
    stand->role.ops->figures(stand->role.self, stand->now, &figures);
    bool found = memmem(figures.data, figures.size, event, strlen(event)) != NULL;
    wire_writer_free(&figures);
    return found;
}

/* Whoever has the slots and not yet what they do would give old answers. */
TEST(test_learner_has_caught_up_once_the_state_has)
{
    wire_slot count = 3 * WIRE_WINDOW_SLOTS;
    applied(0);
    heartbeat(3, 1, count);
    stand_settle(stand);
    ck_assert(says("behind and fetches"));
    choose(count, small);
    stand_settle(stand);
    ck_assert_uint_eq(chosen(), count);
    ck_assert(!says("has caught up"));
    applied(count);
    stand_settle(stand);
    ck_assert(says("has caught up"));
}

TEST(test_learner_feeds_again_what_was_lost_on_the_way)
{
    choose(3, small);
    applied(0);
    assert_feeds(1, 3);
    applied(1);
    stand_pass(stand, stand->config.timing.ask);
    ck_assert_uint_eq(stand_sent_lazy(stand, WIRE_MESSAGE_CHOSEN, WIRE_ROLE_APPLIER)->chosen.slot,
                      2);
    ck_assert_uint_eq(stand_sent_lazy(stand, WIRE_MESSAGE_CHOSEN, WIRE_ROLE_APPLIER)->chosen.slot,
                      3);
    stand_nothing(stand);
    ck_assert_uint_eq(counters()->refed_slots, 2);
    applied(3);
    stand_pass(stand, 5 * WIRE_SECOND);
    stand_nothing(stand);
}

/* The applier says again and again how far it is. */
TEST(test_learner_feeds_again_however_far_the_other_replicas_are)
{
    struct smr_config config = stand_config(3);
    config.timing = smr_timing_far(SMR_FAR_MAX);
    stand_free(stand);
    struct smr_log log = smr_memory_log_new();
    log.ops->put_state(log.self, &(struct wire_hard_state){.admitted = true});
    log.ops->commit(log.self);
    stand = stand_new(&config, smr_group_keeper(&config, log), log);
    choose(1, small);
    applied(0);
    assert_feeds(1, 1);
    for (int i = 0; i < 3; i++) {
        stand_pass(stand, WIRE_SECOND);
        applied(0);
    }
    ck_assert_uint_ge(counters()->refed_slots, 3);
    stand_forget(stand);
}

TEST(test_learner_goes_on_behind_what_the_applier_took_from_an_earlier_feed)
{
    choose(5, small);
    applied(0);
    assert_feeds(1, 5);
    stand->now += stand->config.timing.ask;
    stand->role.ops->wake(stand->role.self, stand->now, &stand->out); /* fed 1..5 again */
    applied(5);
    choose(1, small);
    assert_feeds(6, 6);
}

/* The next slot, as the own proposer has it accepted and chosen. */
static void lead(struct buf *batch)
{
    wire_slot slot = chosen() + 1;
    stand_feed(stand, FROM(PROPOSER, 0, ACCEPT,
                           .accept = {.ballot = BALLOT(4, 0), .slot = slot, .chosen = slot},
                           .payload = buf_ref(batch)));
    ck_assert_uint_eq(chosen(), slot);
}

TEST(test_learner_does_not_feed_what_the_own_proposer_handed_over)
{
    choose(1, small);
    applied(0);
    lead(small);
    assert_feeds(1, 1);
    lead(small);
    assert_feeds(1, 0);
    applied(1);
    stand_pass(stand, stand->config.timing.ask); /* that was refused on the way */
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_CHOSEN)->chosen.slot, 2);
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_CHOSEN)->chosen.slot, 3);
    applied(3);
    lead(small);
    assert_feeds(1, 0);
}

TEST(test_learner_feeds_an_applier_that_is_too_far_behind_to_keep_what_is_handed_to_it)
{
    applied(0);
    for (int i = 0; i < WIRE_WINDOW_SLOTS; i++)
        lead(small);
    assert_feeds(1, WIRE_WINDOW_SLOTS);
}

/* From now on this replica leads. */
static void heartbeat_of_its_own(void)
{
    struct wire_message own = FROM(PROPOSER, 0, HEARTBEAT, .heartbeat.ballot = BALLOT(4, 0));
    own.sender.start = stand->config.self.start;
    stand_feed(stand, own);
}

TEST(test_learner_feeds_at_once_where_it_leads)
{
    applied(0);
    heartbeat_of_its_own();
    learned(1, 1, 1, ENTRIES({1, BALLOT(3, 1), true, "a"}));
    stand_forget(stand);
    stand_settle(stand);
    stand_put_state(stand);
    ck_assert_uint_eq(stand_sent(stand, WIRE_MESSAGE_CHOSEN, WIRE_ROLE_APPLIER, 0)->chosen.slot, 1);
}

/* Whoever a leader has let go of may be the next one in a moment. */
TEST(test_learner_feeds_at_once_when_the_leader_hands_over)
{
    applied(0);
    accept(3, 1, 1, "a", 0);
    heartbeat(3, 1, 1);
    stand_forget(stand);
    stand_settle(stand);
    stand_put_state(stand);
    stand_sent_lazy(stand, WIRE_MESSAGE_CHOSEN, WIRE_ROLE_APPLIER);
    accept(3, 1, 2, "b", 0);
    stand_feed(stand, FROM(PROPOSER, 1, RELEASE, .release = {BALLOT(3, 1), .chosen = 2}));
    stand_forget(stand);
    stand_settle(stand);
    stand_put_state(stand);
    ck_assert_uint_eq(stand_sent(stand, WIRE_MESSAGE_CHOSEN, WIRE_ROLE_APPLIER, 0)->chosen.slot, 2);
}

/* Whose own log gets what is chosen a little later, in company. */
TEST(test_learner_soon_asks_again_if_a_leader_has_not_what_it_chose)
{
    stand->config.timing.company = 20 * WIRE_MS;
    stand_restart_acceptor(stand, true);
    heartbeat(3, 1, 1);
    assert_asks(1, 1);
    learned(1, 1, 0, no_bytes());
    stand_forget(stand);
    stand_pass(stand, stand->config.timing.company);
    assert_asks(2, 1);
}

static void saved(wire_slot slot)
{
    stand_feed(stand, FROM(APPLIER, 0, APPLIED, .applied = {.slot = slot, .saved = slot}));
}

/* Its own acceptor was never told of a slot, and no peer has it any more: the state does. */
TEST(test_learner_of_a_leader_goes_on_behind_its_own_state_if_the_peers_have_cut_their_logs)
{
    applied(0);
    heartbeat_of_its_own();
    lead(small);
    stand_feed(stand, FROM(PROPOSER, 0, ACCEPT, .accept = {.ballot = BALLOT(4, 0), .slot = 3, .chosen = 3},
                           .payload = buf_ref(small)));
    ck_assert_uint_eq(chosen(), 1);
    stand_feed(stand, FROM(ACCEPTOR, 1, LEARNED, .learned = {.from = 2, .chosen = 3, .cut = 2},
                           .payload = no_bytes()));
    saved(3);
    ck_assert_uint_eq(counters()->jumps, 1);
    ck_assert_uint_eq(chosen(), 3);
}

/* A checkpoint may be quicker than the proposer's word to its own acceptor, which waits for company. */
TEST(test_learner_of_a_leader_does_not_cut_its_log_for_a_checkpoint_ahead_of_the_bar)
{
    applied(0);
    heartbeat_of_its_own();
    lead(small);
    saved(3);
    ck_assert_uint_eq(counters()->jumps, 0);
    lead(small);
    ck_assert_uint_eq(chosen(), 2);
    heartbeat(5, 1, 2); /* it was deposed, and nobody tells it of the third one */
    saved(3);
    ck_assert_uint_eq(counters()->jumps, 1);
    ck_assert_uint_eq(chosen(), 3);
}

TEST(test_learner_keeps_its_log_when_the_applier_is_ahead_of_the_bar)
{
    applied(0);
    lead(small);
    stand_settle(stand);
    applied(3); /* of the own proposer, whose word has not come here yet */
    stand_settle(stand);
    ck_assert_uint_eq(counters()->jumps, 0);
    lead(small);
    lead(small);
    lead(small);
    assert_feeds(1, 0);
    ck_assert_uint_eq(chosen(), 4);
}

/* Returns how long the open question waits until it is asked again. */
static wire_time patience(void)
{
    wire_time since = stand->now;
    stand_forget(stand);
    stand_until(stand, WIRE_MESSAGE_LEARN);
    return stand->now - since;
}

TEST(test_learner_asks_less_often_after_a_large_answer_came_twice)
{
    static char large[100000];
    const wire_time resend = stand->config.timing.resend;
    memset(large, 'x', sizeof large - 1);
    heartbeat(3, 1, 9);
    learned(1, 1, 9, ENTRIES({1, BALLOT(3, 1), true, large}));
    ck_assert_int_eq(patience(), resend);
    ck_assert_int_eq(patience(), resend); /* the peer may be dead */
    for (int doublings = 1; doublings <= 3; doublings++) {
        learned(2, 1, 9, ENTRIES({1, BALLOT(3, 1), true, large}));
        patience();
        ck_assert_int_eq(patience(), resend << doublings);
    }
    learned(2, 2, 9, ENTRIES({2, BALLOT(3, 1), true, "in time"}));
    ck_assert_int_lt(patience(), 5 * resend);
}
