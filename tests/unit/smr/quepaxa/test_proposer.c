/* QuePaxa's proposer: the phases, the top priority, barriers and hedged calls. The test plays the
 * recorders of a group of three. */
#include "smr/quepaxa/proposer.h"

#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"
#include "wire/log/register.h"

enum { PHASE_0 = WIRE_STEP_FIRST, PHASE_1, PHASE_2, PHASE_3, NEXT_ROUND };
enum { SLOTS = 32, RIVAL = 6, TOP = WIRE_PRIORITY_TOP, W = WIRE_QUEPAXA_SLOTS };

/* What the proposer has done so far. */
static struct done {
    struct wire_record_body asked[SLOTS]; /* by slot: the newest RECORD ... */
    struct buf *batches[SLOTS];           /* ... and its batch */
    wire_slot decided;                    /* the highest slot that it has told anybody of */
    uint64_t barrier;                     /* number of the newest */
    struct wire_read_at_body read;        /* the newest that went to the applier */
    struct wire_ballot campaign;          /* of the newest ASK */
    unsigned refusals;
    bool leads;
    uint32_t stamp;   /* of the configuration that the recorders answer in */
    wire_slot stored; /* the recorders say that they durably know the decisions up to here */
} done;

static void note(const struct wire_message *m)
{
    if (m->type == WIRE_MESSAGE_RECORD) {
        ck_assert_uint_lt(m->record.slot, SLOTS);
        done.asked[m->record.slot] = m->record;
        buf_unref(&done.batches[m->record.slot]);
        done.batches[m->record.slot] = buf_ref(m->payload);
    } else if (m->type == WIRE_MESSAGE_CHOSEN) {
        done.decided = m->chosen.slot;
    } else if (m->type == WIRE_MESSAGE_BARRIER) {
        done.barrier = m->barrier.number;
    } else if (m->type == WIRE_MESSAGE_ASK) {
        done.campaign = m->ask.ballot;
    } else if (m->type == WIRE_MESSAGE_READ_AT) {
        done.read = m->read_at;
    } else if (m->type == WIRE_MESSAGE_LEADERSHIP) {
        done.leads = m->leadership.leading;
    }
    done.refusals += m->type == WIRE_MESSAGE_REFUSED;
}

static void settle(void)
{
    stand_settle(stand);
    for (; stand->seen < stand->out.count; stand->seen++)
        note(&stand->out.effects[stand->seen].message);
}

static void feed(struct wire_message m)
{
    m.sender.stamp = done.stamp;
    stand_feed(stand, m);
    settle();
}

static void pass(wire_time time)
{
    stand_pass(stand, time);
    settle();
}

/* That replica follows replica 2. */
static void setup_with(wire_replica own, struct smr_config config)
{
    config.self.replica = own;
    config.protocol = WIRE_PROTOCOL_QUEPAXA;
    config.is_elastic = true;
    done = (struct done){0};
    stand = stand_new(&config, smr_quepaxa_proposer_new(&config), (struct smr_log){0});
    feed(FROM(ACCEPTOR, own, HEARD, .heard = {.leader = BALLOT(1, 2), .fit = true}));
}

static void setup_as(wire_replica own)
{
    setup_with(own, stand_config(3));
}

static void setup(void)
{
    setup_as(0);
}

static void teardown(void)
{
    for (size_t i = 0; i < SLOTS; i++)
        buf_unref(&done.batches[i]);
    teardown_stand();
}

static void submit_body(uint8_t hedge, struct span body)
{
    struct wire_writer out = {0};
    wire_command_encode(&(struct wire_command){.kind = WIRE_CALL_PLAIN, .tag = 1, .body = body},
                        &out);
    feed(FROM(API, stand->config.self.replica, SUBMIT, .submit = {.tag = 1, .hedge = hedge},
              .payload = wire_writer_take(&out)));
    wire_writer_free(&out);
}

static void submit(uint8_t hedge)
{
    submit_body(hedge, span_text("own"));
}

static void submit_urgent(void)
{
    submit(WIRE_CALL_HEDGED | WIRE_CALL_URGENT);
}

static void submit_read(uint64_t tag)
{
    feed(FROM(API, 0, READ, .read = {.tag = tag}, .payload = text_buf("q")));
}

/* The answer to the slot's newest RECORD. held: the text of a rival's batch; NULL: the request's. */
static struct wire_message reply(wire_replica from, wire_slot slot, struct wire_register have,
                                 const char *held)
{
    struct buf *batch = held == NULL ? buf_ref(done.batches[slot]) : batch_by(RIVAL, held);
    return FROM(ACCEPTOR, from, RECORDED,
                .recorded = {.slot = slot,
                             .author = done.asked[slot].author,
                             .stored = done.stored,
                             .asked = done.asked[slot].step,
                             .summary = wire_register_pack(have),
                             .checksum = wire_batch_checksum(buf_span(batch))},
                .payload = batch);
}

static void answer(wire_replica from, wire_slot slot, uint32_t priority, uint32_t prior,
                   const char *held)
{
    struct wire_register have = {(uint32_t)done.asked[slot].step, priority, prior};
    feed(reply(from, slot, have, held));
}

static void answer_by_quorum(wire_slot slot, uint32_t priority, uint32_t prior, const char *held)
{
    answer(1, slot, priority, prior, held);
    answer(2, slot, priority, prior, held);
}

/* Decides the slot in one round. held: as in `reply`. */
static void decide(wire_slot slot, const char *held)
{
    answer_by_quorum(slot, 20, 0, held);
    answer_by_quorum(slot, 20, 0, NULL);
    answer_by_quorum(slot, 20, 20, NULL);
    ck_assert_uint_eq(done.decided, slot);
}

static void assert_asked(wire_slot slot, uint32_t step, uint32_t priority, const char *text)
{
    ck_assert_uint_eq(done.asked[slot].step, step);
    ck_assert_uint_eq(done.asked[slot].priority, priority);
    assert_batch(done.batches[slot], text);
}

static void answer_barrier(wire_replica from, struct wire_highest_body said)
{
    said.number = said.number != 0 ? said.number : done.barrier;
    feed(FROM(ACCEPTOR, from, HIGHEST, .highest = said));
}

static void answer_barrier_without_leader(void)
{
    answer_barrier(0, (struct wire_highest_body){0});
    answer_barrier(1, (struct wire_highest_body){0});
}

/* Returns the first free slot. */
static wire_slot take_over(void)
{
    submit(WIRE_CALL_HEDGED);
    answer_barrier_without_leader();
    pass(stand->config.timing.grace * (stand->config.self.replica + 1));
    wire_slot slot = 1;
    for (; done.batches[slot] != NULL; slot++) {
        ck_assert(done.leads == (slot > W));
        decide(slot, NULL);
    }
    ck_assert(done.leads);
    return slot;
}

static void change_to(struct wire_electorate next)
{
    done.stamp = wire_electorate_stamp(&next);
    feed(FROM(ACCEPTOR, stand->config.self.replica, ELECTORATE, .electorate = {.known = next}));
}

TEST_CASE("quepaxa_proposer", "quepaxa_proposer", .setup = setup, .teardown = teardown);

/* --- phases ----------------------------------------------------------------------------------- */

TEST(test_proposer_spreads_the_best_proposal_and_decides_in_phase_2)
{
    submit_urgent();
    assert_asked(1, PHASE_0, 0, "own");
    answer(1, 1, 10, 0, NULL);
    answer(2, 1, 30, 0, "best");
    assert_asked(1, PHASE_1, 30, "best");
    answer_by_quorum(1, 40, 0, "better");
    assert_asked(1, PHASE_2, 30, "best");
    ck_assert_uint_eq(done.decided, 0);
    answer_by_quorum(1, 30, 30, NULL);
    ck_assert_uint_eq(done.decided, 1);
    assert_asked(2, PHASE_0, 0, "own"); /* the call that lost */
}

TEST(test_proposer_that_hears_of_a_better_one_takes_the_best_of_phase_2_along)
{
    submit_urgent();
    answer_by_quorum(1, 20, 0, NULL);
    answer_by_quorum(1, 20, 0, NULL);
    answer(1, 1, 20, 20, NULL);
    answer(2, 1, 20, 30, NULL);
    assert_asked(1, PHASE_3, 20, "own");
    answer(1, 1, 20, 20, NULL);
    answer(2, 1, 30, 30, "better");
    assert_asked(1, NEXT_ROUND, 30, "better");
    ck_assert_uint_eq(done.decided, 0);
}

TEST(test_proposer_decides_in_phase_0_only_if_a_whole_quorum_has_the_top_priority)
{
    submit_urgent();
    answer_by_quorum(1, TOP, 0, "leader's");
    ck_assert_uint_eq(done.decided, 1);
    answer(1, 2, TOP, 0, "leader's");
    answer(2, 2, 10, 0, "leader's");
    assert_asked(2, PHASE_1, TOP, "leader's");
    ck_assert_uint_eq(done.decided, 1);
}

TEST(test_proposer_follows_a_recorder_into_a_later_step_with_its_proposal)
{
    submit_urgent();
    feed(reply(1, 1, (struct wire_register){.step = PHASE_2, .priority = 30}, "later"));
    assert_asked(1, PHASE_2, 30, "later");
}

TEST(test_reply_counts_only_for_its_step_its_author_and_once)
{
    submit_urgent();
    answer_by_quorum(1, 20, 0, NULL);
    const struct wire_register have = {.step = PHASE_1, .priority = 20};
    struct wire_message earlier = reply(2, 1, have, NULL), foreign = reply(2, 1, have, NULL);
    earlier.recorded.asked = PHASE_0;
    foreign.recorded.author++;
    feed(earlier);
    feed(foreign);
    answer(1, 1, 20, 0, NULL);
    answer(1, 1, 20, 0, NULL);
    assert_asked(1, PHASE_1, 20, "own");
    answer(2, 1, 20, 0, NULL);
    assert_asked(1, PHASE_2, 20, "own");
}

TEST(test_reply_of_a_replaced_disk_does_not_count)
{
    submit_urgent();
    answer(1, 1, 20, 0, NULL);
    struct wire_message m = reply(2, 1, (struct wire_register){PHASE_0, 20, 0}, NULL);
    m.recorded.births.of[1] = 2;
    feed(m);
    assert_asked(1, PHASE_0, 0, "own");
    answer(0, 1, 20, 0, NULL);
    assert_asked(1, PHASE_1, 20, "own");
}

/* --- the top priority ------------------------------------------------------------------------- */

TEST(test_proposer_has_the_top_priority_only_while_it_has_won_a_whole_window)
{
    wire_slot slot = take_over();
    for (wire_slot i = 1; i <= W; i++)
        ck_assert_uint_eq(done.asked[i].wins, i - 1);
    submit(0);
    assert_asked(slot, PHASE_0, TOP, "own");
    decide(slot, "rival's");
    for (wire_slot i = slot + 1; i <= slot + W; i++) {
        pass(WIRE_MS);
        assert_asked(i, PHASE_0, 0, "own");
        decide(i, NULL);
        submit(0);
    }
    pass(WIRE_MS);
    assert_asked(slot + W + 1, PHASE_0, TOP, "own");
}

/* The seat's last process may have used the top priority in the next slots, with other batches. */
TEST(test_batch_of_an_earlier_process_of_the_own_seat_is_no_win)
{
    teardown();
    setup_as(1); /* the seat of the rival's batches */
    wire_slot slot = take_over();
    submit(0);
    decide(slot, "earlier");
    pass(WIRE_MS);
    assert_asked(slot + 1, PHASE_0, 0, "own");
}

/* --- barriers --------------------------------------------------------------------------------- */

TEST(test_read_waits_for_the_highest_slot_of_a_quorum_that_is_asked_after_it_came)
{
    submit_read(1);
    uint64_t first = done.barrier;
    submit_read(2);
    answer_barrier(1, (struct wire_highest_body){.slot = 7, .chosen = 5});
    ck_assert_uint_eq(done.read.tag, 0);
    answer_barrier(0, (struct wire_highest_body){.slot = 6});
    ck_assert(done.read.tag == 1 && done.read.index == 7);
    answer_barrier(0, (struct wire_highest_body){.slot = 8});
    answer_barrier(2, (struct wire_highest_body){.number = first, .slot = 7});
    ck_assert_uint_eq(done.read.tag, 1);
    answer_barrier(1, (struct wire_highest_body){.slot = 7});
    ck_assert(done.read.tag == 2 && done.read.index == 8);
}

TEST(test_change_drops_the_replies_in_hand_and_needs_both_majorities)
{
    submit_urgent();
    answer(1, 1, 20, 0, NULL);
    change_to((struct wire_electorate){.number = 1, .voters = 5, .before = 3});
    struct wire_message old = reply(1, 1, (struct wire_register){PHASE_0, 20, 0}, NULL);
    stand_feed(stand, old);
    for (wire_replica i = 2; i < 5; i++)
        answer(i, 1, 20, 0, NULL);
    assert_asked(1, PHASE_0, 0, "own");
    answer(1, 1, 20, 0, NULL);
    answer_by_quorum(1, 20, 0, NULL);
    assert_asked(1, PHASE_1, 20, "own");
    answer(3, 1, 20, 0, NULL);
    assert_asked(1, PHASE_2, 20, "own");
}

/* Three recorders, a quorum of both configurations, decide the slot and know all before it. */
static void decide_in_change(wire_slot slot)
{
    ck_assert_ptr_nonnull(done.batches[slot]);
    done.stored = slot - 1;
    for (wire_replica i = 0; i < 3; i++)
        answer(i, slot, TOP, 0, NULL);
    ck_assert_uint_eq(done.decided, slot);
}

/* Returns what the leader asks of the managers next. */
static enum wire_electorate_op next_step(void)
{
    stand_until(stand, WIRE_MESSAGE_CONSULT);
    enum wire_electorate_op op = stand_find(stand, WIRE_MESSAGE_CONSULT)->consult.op;
    settle();
    ck_assert(done.leads);
    return op;
}

/* The old voters alone may have decided slots that the leader has not heard of. */
TEST(test_change_is_settled_only_once_the_new_voters_know_all_slots_up_to_a_barrier)
{
    const struct wire_electorate growing = {.number = 1, .voters = 5, .before = 3};
    wire_slot slot = take_over();
    change_to(growing);
    feed(FROM(COURIER, 0, PLAN, .plan = {growing, 5, 5, 3, 0}));
    submit(0);
    decide_in_change(slot);
    ck_assert_int_eq(next_step(), WIRE_ELECTORATE_ASK);
    for (wire_replica i = 0; i < 3; i++)
        answer_barrier(i, (struct wire_highest_body){.slot = slot + 1});
    decide_in_change(slot + 1);
    ck_assert_int_eq(next_step(), WIRE_ELECTORATE_ASK);
    decide_in_change(slot + 2); /* an empty batch, for the recorders to report with */
    ck_assert_int_eq(next_step(), WIRE_ELECTORATE_SETTLE);
}

static void hear_new_recorder(enum wire_standing standing)
{
    feed(
        FROM(ACCEPTOR, 0, HEARD,
             .heard = {.standing = standing, .wanted = 1, .fit = standing == WIRE_STANDING_VOTES}));
}

TEST(test_only_voters_new_disk_has_the_others_decide_only_its_forgotten_slots)
{
    change_to((struct wire_electorate){.number = 1, .voters = 1, .before = 3});
    hear_new_recorder(WIRE_STANDING_ASKING);
    ck_assert_ptr_null(done.batches[1]);
    for (int i = 0; i < 2; i++) { /* the recorder misses the first decision */
        hear_new_recorder(WIRE_STANDING_CATCHING_UP);
        assert_asked(1, PHASE_0, 0, NULL);
        decide(1, "lost");
    }
    ck_assert_ptr_null(done.batches[2]);
    hear_new_recorder(WIRE_STANDING_VOTES);
    pass(5 * WIRE_SECOND);
    submit_urgent();
    answer_by_quorum(2, 20, 0, NULL);
    assert_asked(2, PHASE_0, 0, "own");
}

/* --- hedged calls ----------------------------------------------------------------------------- */

TEST(test_follower_refuses_a_write_that_is_not_hedged)
{
    submit(0);
    ck_assert_uint_eq(done.refusals, 1);
    ck_assert_uint_eq(done.barrier, 0);
}

TEST(test_follower_refuses_a_hedged_write_if_the_leader_answers_within_the_grace)
{
    submit(WIRE_CALL_HEDGED);
    answer_barrier_without_leader();
    pass(stand->config.timing.grace - 1);
    answer_barrier(2, (struct wire_highest_body){.leads = BALLOT(1, 2)});
    ck_assert_uint_eq(done.refusals, 1);
    pass(stand->config.timing.grace);
    ck_assert_ptr_null(done.batches[1]);
}

TEST(test_follower_bids_soon_although_its_quorum_was_away_for_long)
{
    submit(WIRE_CALL_HEDGED);
    stand->now += 8 * WIRE_SECOND;
    answer_barrier_without_leader();
    pass(stand->config.timing.grace + 2 * WIRE_SECOND);
    ck_assert_ptr_nonnull(done.batches[1]);
}

TEST(test_follower_whose_own_recorder_is_silent_does_not_bid)
{
    submit(WIRE_CALL_HEDGED);
    answer_barrier(1, (struct wire_highest_body){0});
    answer_barrier(2, (struct wire_highest_body){0});
    pass(stand->config.timing.grace);
    ck_assert_uint_eq(done.refusals, 1);
    ck_assert_ptr_null(done.batches[1]);
}

TEST(test_large_write_waits_until_the_bid_has_won_the_top_priority)
{
    static const uint8_t large[100000];
    submit_body(WIRE_CALL_HEDGED, span_of(large, sizeof large));
    answer_barrier_without_leader();
    pass(stand->config.timing.grace);
    wire_slot slot = 1;
    for (; done.batches[slot]->size < sizeof large; slot++)
        decide(slot, NULL);
    ck_assert_uint_eq(done.asked[slot].priority, TOP);
}

/* Returns how long it takes until the RECORD of slot 1 is sent again. */
static wire_time time_to_repeat(void)
{
    wire_time since = stand->now;
    for (done.asked[1].step = 0; done.asked[1].step == 0;)
        pass(WIRE_MS);
    return stand->now - since;
}

TEST(test_follower_gives_large_batches_time_before_it_asks_again)
{
    static char large[1000000];
    memset(large, 'x', sizeof large - 1);
    submit_urgent();
    answer_by_quorum(1, 20, 0, large);
    ck_assert_int_gt(time_to_repeat(), WIRE_SECOND); /* more such replies may be on their way */
    ck_assert_int_gt(time_to_repeat(), WIRE_SECOND); /* the adopted batch is */
    ck_assert_uint_eq(done.asked[1].step, PHASE_1);
}

TEST(test_follower_repeats_a_step_less_and_less_often)
{
    const wire_time resend = stand->config.timing.resend;
    submit_urgent();
    for (int i = 0; i < 5; i++)
        ck_assert_int_eq(time_to_repeat() / resend, i < 3 ? 1 << i : 8);
    answer_by_quorum(1, 20, 0, NULL);
    time_to_repeat();
    ck_assert_int_eq(time_to_repeat() / resend, 2);
}

/* --- competing bids --------------------------------------------------------------------------- */

/* That replica bids for a write, in the slots from 1 on. Rivals' batches are of replica 1. */
static void bid_after_answer(wire_replica own, wire_replica leader, wire_replica answering)
{
    teardown();
    setup_as(own);
    feed(FROM(ACCEPTOR, own, HEARD, .heard = {.leader = BALLOT(2, leader), .fit = true}));
    submit(WIRE_CALL_HEDGED);
    answer_barrier(own, (struct wire_highest_body){0});
    answer_barrier(answering, (struct wire_highest_body){0});
    while (done.batches[1] == NULL)
        pass(WIRE_MS);
}

static void bid_as(wire_replica own, wire_replica leader)
{
    bid_after_answer(own, leader, leader == 1 ? 0 : 1);
}

TEST(test_bid_ends_and_refuses_its_write_when_a_lower_seat_wins)
{
    bid_as(2, 0);
    feed(FROM(API, 2, READ, .read = {.tag = 1}, .payload = text_buf("q")));
    answer_barrier(1, (struct wire_highest_body){.slot = W + 1}); /* the rival's, by now */
    answer_barrier(2, (struct wire_highest_body){.slot = W + 1});
    decide(1, "rival's");
    ck_assert_uint_eq(done.refusals, 1);
    for (wire_slot slot = 2; slot <= W; slot++)
        decide(slot, NULL);
    ck_assert_ptr_null(done.batches[W + 1]);
}

TEST(test_urgent_write_waits_for_a_probe_only_soon_after_a_lost_bid)
{
    bid_as(2, 0);
    for (wire_slot slot = 1; slot <= W; slot++)
        decide(slot, "rival's");
    submit_urgent();
    answer_barrier(1, (struct wire_highest_body){.bids = true});
    ck_assert_uint_eq(done.refusals, 2);
    ck_assert_ptr_null(done.batches[W + 1]);
    stand->now += 4 * WIRE_SECOND;
    submit_urgent();
    assert_asked(W + 1, PHASE_0, 0, "own");
}

TEST(test_bid_pauses_while_a_higher_seat_wins_and_ends_when_that_one_leads)
{
    bid_as(0, 2);
    for (wire_slot slot = 1; slot <= W; slot++) {
        ck_assert_uint_eq(done.refusals, 0);
        decide(slot, "rival's");
        ck_assert_ptr_null(done.batches[W + 1]);
    }
    ck_assert_uint_eq(done.refusals, 1);
}

TEST(test_bid_goes_on_when_it_beats_a_higher_seat)
{
    bid_as(0, 2);
    decide(1, "rival's");
    decide(2, NULL);
    assert_asked(W + 1, PHASE_0, 0, "own");
}

TEST(test_bid_takes_the_old_leader_for_a_rival_only_beyond_its_window)
{
    bid_as(2, 1);
    for (wire_slot slot = 1; slot <= W; slot++)
        decide(slot, "left behind");
    ck_assert_uint_eq(done.refusals, 0);
    decide(W + 1, "restarted");
    ck_assert_uint_eq(done.refusals, 1);
}

/* Otherwise each of the two bids may end the other's run until both have used up their slots. */
TEST(test_old_leader_that_has_answered_the_probe_is_a_rival_at_once)
{
    bid_after_answer(2, 1, 1);
    decide(1, "restarted");
    ck_assert_uint_eq(done.refusals, 1);
}

TEST(test_urgent_write_goes_on_after_it_lost_a_slot_to_a_leader_that_answers)
{
    teardown();
    setup_as(2);
    feed(FROM(ACCEPTOR, 2, HEARD, .heard = {.leader = BALLOT(2, 1), .fit = true}));
    submit_urgent();
    answer_barrier(1, (struct wire_highest_body){.leads = BALLOT(2, 1)});
    decide(1, "leader's");
    assert_asked(2, PHASE_0, 0, "own");
}

TEST(test_distance_does_not_lengthen_the_grace_after_an_election_timeout)
{
    struct smr_config config = stand_config(3);
    config.timing = smr_timing_far(100 * WIRE_MS);
    teardown();
    setup_with(0, config);
    while (ballot_is_none(done.campaign))
        pass(WIRE_MS);
    for (wire_replica i = 0; i < 2; i++)
        feed(FROM(ACCEPTOR, i, ASKED, .asked = {.ballot = done.campaign}));
    ck_assert_uint_ne(done.barrier, 0);
    pass(config.timing.far);
    answer_barrier_without_leader();
    pass(smr_timing_default().grace);
    ck_assert_ptr_nonnull(done.batches[1]);
}

TEST(test_follower_stands_back_for_a_bid_that_begins_during_its_grace)
{
    submit(WIRE_CALL_HEDGED);
    answer_barrier(0, (struct wire_highest_body){.commit = 400 * WIRE_MS});
    answer_barrier(1, (struct wire_highest_body){0});
    done.barrier = 0;
    pass(stand->config.timing.resend);
    ck_assert_uint_ne(done.barrier, 0);
    answer_barrier(1, (struct wire_highest_body){.bids = true});
    ck_assert_uint_eq(done.refusals, 1);
}

/* After so many more changes of leader and a pause, the leader is silent. */
static wire_time grace_after(uint64_t changes, wire_time pause)
{
    teardown();
    setup();
    for (uint64_t i = 1; i <= changes; i++)
        feed(FROM(ACCEPTOR, 0, HEARD, .heard = {.leader = BALLOT(1 + i, 2), .fit = true}));
    stand->now += pause;
    wire_time since = stand->now;
    submit(WIRE_CALL_HEDGED);
    answer_barrier_without_leader();
    while (done.batches[1] == NULL)
        pass(WIRE_MS);
    return stand->now - since;
}

TEST(test_grace_is_longer_while_leaders_change_often)
{
    const wire_time grace = stand->config.timing.grace;
    ck_assert_int_eq(grace_after(0, 0), grace);
    ck_assert_int_eq(grace_after(2, 0), 4 * grace);
    ck_assert_int_eq(grace_after(99, 0), 32 * grace);
    ck_assert_int_eq(grace_after(99, 20 * WIRE_SECOND), grace);
}

/* --- leadership ------------------------------------------------------------------------------- */

TEST(test_leader_steps_down_when_a_whole_window_goes_to_others)
{
    wire_slot slot = take_over();
    submit(0);
    for (wire_slot i = slot; i < slot + W; i++) {
        ck_assert(done.leads);
        pass(WIRE_MS);
        decide(i, "rival's");
    }
    ck_assert(!done.leads);
}

TEST(test_leader_steps_down_when_a_peer_names_a_newer_one)
{
    take_over();
    feed(FROM(ACCEPTOR, 1, NACK, .nack = {.ballot = BALLOT(W, 0), .promised = BALLOT(99, 2)}));
    ck_assert(!done.leads);
}

TEST(test_leader_without_a_vote_steps_down_although_no_voter_has_caught_up)
{
    teardown();
    setup_as(1);
    take_over();
    change_to((struct wire_electorate){.number = 1, .voters = 1, .before = 3});
    change_to((struct wire_electorate){.number = 1, .voters = 1});
    ck_assert(done.leads);
    pass(stand->config.timing.heartbeat);
    ck_assert(!done.leads);
}
