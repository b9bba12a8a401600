/* Who sends a snapshot (who fetches it: test_snapshot.c). */
#include "smr/snapshot/streamer.h"

#include "smr/snapshot/snapshot.h"
#include "tests/unit/smr/snapshot_states.h"
#include "tests/unit/support/test.h"

static struct smr_base base;
static struct stand *streamer; /* of replica 1 */

static void setup(void)
{
    struct smr_config config = stand_config(3);
    config.self = stand_sender(WIRE_ROLE_CLIENT, 1);
    config.checkpointing.piece_bytes = PIECE_BYTES;
    struct smr_machine machine = {.ops = &snapshot_machine_ops, .base = &base};
    base = smr_memory_base_new();
    snapshot_fill(&base, &(struct snapshot_state){.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT});
    streamer = stand_new(&config, smr_streamer_new(&config, machine), (struct smr_log){0});
}

static void teardown(void)
{
    stand_free(streamer);
    smr_memory_base_free(&base);
}

static struct wire_message ask_of(wire_replica from, wire_slot slot, wire_slot snapshot)
{
    struct wire_message m = FROM(LEARNER, from, SNAPSHOT_ASK,
                                 .snapshot_ask = {.peer = 1, .from = slot, .snapshot = snapshot});
    m.payload = no_bytes();
    return m;
}

static const struct wire_message *answer_to(struct wire_message ask)
{
    stand_forget(streamer);
    stand_feed(streamer, ask);
    return snapshot_next_message(streamer);
}

/* No view is open, which would have to be looked after. */
static bool is_idle(void)
{
    return streamer->role.ops->deadline(streamer->role.self) > streamer->now + WIRE_STREAM_IDLE_MS * WIRE_MS;
}

TEST_CASE("streamer", "streamer", .setup = setup, .teardown = teardown);

TEST_LOOP(test_streamer_offers_no_state_in_doubt_and_sends_no_diverged_one, WIRE_DOUBT_OUTDATED, WIRE_DOUBT_DIVERGED + 1)
{
    struct smr_config config = streamer->config;
    config.doubt = (enum wire_doubt)_i;
    stand_free(streamer);
    streamer = stand_new(&config, smr_streamer_new(&config, (struct smr_machine){.ops = &snapshot_machine_ops, .base = &base}),
                         (struct smr_log){0});
    ck_assert_uint_eq(answer_to(ask_of(0, SLOT, WIRE_SNAPSHOT_PROBE))->snapshot_denied.newest, 0);
    ck_assert_int_eq(answer_to(ask_of(0, SLOT, 0))->type == WIRE_MESSAGE_SNAPSHOT, _i == WIRE_DOUBT_OUTDATED);
}

TEST(test_streamer_turns_to_another_peer_when_its_reader_has_no_room)
{
    ck_assert_int_eq(answer_to(ask_of(0, SLOT, 0))->type, WIRE_MESSAGE_SNAPSHOT);
    ck_assert_uint_eq(answer_to(ask_of(0, SLOT, WIRE_SNAPSHOT_PROBE))->snapshot_denied.newest, SLOT);
    ck_assert_int_eq(answer_to(ask_of(2, SLOT, 0))->type, WIRE_MESSAGE_SNAPSHOT);
}

/* Its reader would else try the same state for ever, though a newer one may fit. */
TEST(test_streamer_gives_up_a_state_that_its_reader_never_has_room_for)
{
    int tries = 0;
    do {
        ck_assert_int_lt(++tries, 20);
        ck_assert_int_eq(answer_to(ask_of(0, SLOT, 0))->type, WIRE_MESSAGE_SNAPSHOT);
        answer_to(ask_of(0, SLOT, WIRE_SNAPSHOT_PROBE));
    } while (!is_idle());
    ck_assert_int_gt(tries, 3);
}

/* A deaf peer probes and asks by turns, so its view is closed and opened again and again. */
TEST(test_streamer_gives_a_repeated_question_no_time_in_a_new_view)
{
    ck_assert_int_eq(answer_to(ask_of(0, SLOT, 0))->type, WIRE_MESSAGE_SNAPSHOT);
    while (!is_idle())
        answer_to(ask_of(0, SLOT, WIRE_SNAPSHOT_PROBE));
    ck_assert_int_eq(answer_to(ask_of(0, SLOT, 0))->type, WIRE_MESSAGE_SNAPSHOT);
    ck_assert_int_eq(answer_to(ask_of(2, SLOT, 0))->type, WIRE_MESSAGE_SNAPSHOT);
}

TEST(test_streamer_serves_one_peer_at_a_time)
{
    ck_assert_int_eq(answer_to(ask_of(0, WANTED, 0))->type, WIRE_MESSAGE_SNAPSHOT);
    const struct wire_message *m = answer_to(ask_of(2, WANTED, 0));
    ck_assert_int_eq(m->type, WIRE_MESSAGE_SNAPSHOT_DENIED);
    ck_assert(m->snapshot_denied.busy);
    stand_pass(streamer, WIRE_STREAM_IDLE_MS * WIRE_MS); /* the first is gone */
    ck_assert_int_eq(answer_to(ask_of(2, WANTED, 0))->type, WIRE_MESSAGE_SNAPSHOT);
}

/* All other replicas of a group may need this one's snapshot before it can commit again. */
TEST(test_streamer_serves_the_next_peer_soon_after_the_last_piece)
{
    const struct wire_message *m;
    uint64_t place = 0;
    do {
        struct wire_message ask = ask_of(0, WANTED, SLOT);
        ask.snapshot_ask.image = true;
        ask.snapshot_ask.place = place;
        m = answer_to(ask);
        ck_assert_int_eq(m->type, WIRE_MESSAGE_SNAPSHOT);
        place += m->payload->size;
    } while (!m->snapshot.last);
    stand_pass(streamer, smr_timing_default().piece); /* the first peer may still ask again */
    snapshot_fill(&base, &(struct snapshot_state){.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT + 5});
    ck_assert_int_eq(answer_to(ask_of(2, SLOT + 5, 0))->type, WIRE_MESSAGE_SNAPSHOT_DENIED);
    stand_pass(streamer, WIRE_SECOND);
    ck_assert_int_eq(answer_to(ask_of(2, SLOT + 5, 0))->type, WIRE_MESSAGE_SNAPSHOT);
}

/* The first reader takes 4 s, for many pieces or mostly for outages, and then falls silent. */
TEST_LOOP(test_streamer_keeps_a_view_for_as_long_as_its_reader_has_worked, 0, 2)
{
    const bool has_worked = _i;
    const int pieces = has_worked ? 8000 : 4;
    for (int i = 0; i < pieces; i++) {
        struct wire_message ask = ask_of(0, WANTED, SLOT);
        ask.snapshot_ask.image = i % 2 == 0; /* so that no question is a repeated one */
        stand_pass(streamer, 4 * WIRE_SECOND / pieces);
        ck_assert_int_eq(answer_to(ask)->type, WIRE_MESSAGE_SNAPSHOT);
    }
    snapshot_fill(&base, &(struct snapshot_state){.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT + 5});
    stand_pass(streamer, 3 * WIRE_SECOND);
    ck_assert_int_eq(answer_to(ask_of(2, SLOT + 5, 0))->type, has_worked ? WIRE_MESSAGE_SNAPSHOT_DENIED : WIRE_MESSAGE_SNAPSHOT);
}

/* That peer is deaf, or its link is slow. So it blocks no other peer, and loses nothing. */
TEST(test_streamer_shares_the_view_of_a_peer_that_only_repeats_its_question)
{
    answer_to(ask_of(0, WANTED, 0));
    snapshot_fill(&base, &(struct snapshot_state){.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT + 5});
    stand_pass(streamer, WIRE_SECOND);
    answer_to(ask_of(0, WANTED, 0));
    ck_assert_int_eq(answer_to(ask_of(2, WANTED, 0))->type, WIRE_MESSAGE_SNAPSHOT);
    ck_assert_int_eq(answer_to(ask_of(0, WANTED, SLOT))->type, WIRE_MESSAGE_SNAPSHOT);
}

/* 10 MB a second, which is all that is asked of a fetch while the group is at work, are 36 GB an hour; and by then
 * there is a newer state, of which nothing has come. */
TEST(test_streamer_serves_a_peer_for_as_long_as_it_asks)
{
    ck_assert_int_eq(answer_to(ask_of(0, WANTED, 0))->type, WIRE_MESSAGE_SNAPSHOT);
    snapshot_fill(&base, &(struct snapshot_state){.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT + 5});
    for (int s = 0; s < 3 * 3600; s++) {
        stand_pass(streamer, WIRE_SECOND);
        const struct wire_message *m = answer_to(ask_of(0, WANTED, SLOT));
        ck_assert_msg(m->type == WIRE_MESSAGE_SNAPSHOT, "no more of it after %d s", s);
    }
}

TEST(test_streamer_closes_its_view_where_there_is_no_room_and_sees_whether_that_helps)
{
    answer_to(ask_of(0, WANTED, 0));
    smr_memory_base_set_full(base, true);
    stand_pass(streamer, WIRE_SECOND); /* even if nobody asks any more */
    ck_assert(is_idle());
    const struct wire_message *m = answer_to(ask_of(0, WANTED, SLOT));
    ck_assert_int_eq(m->type, WIRE_MESSAGE_SNAPSHOT_DENIED);
    ck_assert(m->snapshot_denied.busy);
    streamer->now += 10 * WIRE_SECOND;
    ck_assert_int_eq(answer_to(ask_of(0, WANTED, 0))->type, WIRE_MESSAGE_SNAPSHOT);
    stand_pass(streamer, 2 * WIRE_SECOND); /* it does not */
    ck_assert_int_eq(answer_to(ask_of(0, WANTED, SLOT))->type, WIRE_MESSAGE_SNAPSHOT);
    smr_memory_base_set_full(base, false);
    stand_pass(streamer, WIRE_SECOND);
    smr_memory_base_set_full(base, true);
    stand_pass(streamer, WIRE_SECOND);
    ck_assert_int_eq(answer_to(ask_of(0, WANTED, 0))->type, WIRE_MESSAGE_SNAPSHOT_DENIED);
    ck_assert_uint_eq(smr_streamer_counters(streamer->role)->views_given_up, 2);
}

/* Soon after the first one was closed, so that want of room alone would not close the next. */
TEST(test_streamer_closes_a_view_without_which_checkpoints_had_room)
{
    answer_to(ask_of(0, WANTED, 0));
    smr_memory_base_set_full(base, true);
    stand_pass(streamer, WIRE_SECOND);
    smr_memory_base_set_full(base, false);
    stand_pass(streamer, 5 * WIRE_SECOND);
    ck_assert_int_eq(answer_to(ask_of(0, WANTED, 0))->type, WIRE_MESSAGE_SNAPSHOT);
    smr_memory_base_set_full(base, true);
    stand_pass(streamer, WIRE_SECOND);
    ck_assert(is_idle());
    ck_assert_uint_eq(smr_streamer_counters(streamer->role)->views_given_up, 2);
}

TEST(test_streamer_denies_what_it_does_not_have)
{
    const struct wire_message *m = answer_to(ask_of(0, SLOT + 1, 0));
    ck_assert_int_eq(m->type, WIRE_MESSAGE_SNAPSHOT_DENIED);
    ck_assert_uint_eq(m->snapshot_denied.newest, SLOT);
    m = answer_to(ask_of(0, WANTED, SLOT - 1));
    ck_assert_int_eq(m->type, WIRE_MESSAGE_SNAPSHOT_DENIED);
    ck_assert_uint_eq(m->snapshot_denied.snapshot, SLOT - 1);
    ck_assert(is_idle());
    stand_forget(streamer);
    stand_feed(streamer, ask_of(0, 0, 0)); /* no slot */
    stand_nothing(streamer);
    ck_assert_uint_eq(smr_streamer_counters(streamer->role)->senseless_messages, 1);
}

/* For a peer that lost its state, and needs one as new as its own log begins. */
TEST(test_streamer_has_a_newer_state_made_if_it_is_asked_for_one)
{
    ck_assert_int_eq(answer_to(ask_of(0, SLOT + 1, 0))->type, WIRE_MESSAGE_SNAPSHOT_DENIED);
    const struct wire_message *m = snapshot_next_message(streamer);
    ck_assert_int_eq(m->type, WIRE_MESSAGE_SAVE);
    ck_assert_uint_eq(m->save.slot, SLOT + 1);
    answer_to(ask_of(0, SLOT + 1, 0));
    ck_assert_ptr_null(snapshot_next_message(streamer)); /* not with each question */
    stand_pass(streamer, 2 * WIRE_SECOND);
    answer_to(ask_of(0, SLOT + 1, 0));
    ck_assert_int_eq(snapshot_next_message(streamer)->type, WIRE_MESSAGE_SAVE);
    answer_to(ask_of(0, WANTED, SLOT - 1)); /* another one than there is, but not a newer one */
    ck_assert_ptr_null(snapshot_next_message(streamer));
}

TEST(test_streamer_tells_its_acceptor_to_hold_the_log)
{
    answer_to(ask_of(2, WANTED, 0));
    const struct wire_message *m = snapshot_next_message(streamer);
    ck_assert_int_eq(m->type, WIRE_MESSAGE_STREAMING);
    ck_assert_uint_eq(m->streaming.slot, SLOT);
    ck_assert_uint_eq(m->streaming.peer, 2);
    ck_assert_uint_gt(m->streaming.bytes, PAIRS);
}

/* --- the comparison --------------------------------------------------------------------------------------- */

static const struct smr_counters *counters(void)
{
    return smr_streamer_counters(streamer->role);
}

TEST(test_streamer_compares_the_base_with_its_image_now_and_then)
{
    struct smr_timing timing = smr_timing_default();
    stand_pass(streamer, 2 * timing.scrub_first - 1); /* replica 1 waits twice as long as replica 0 */
    ck_assert_uint_eq(counters()->scrubs, 0);
    stand_pass(streamer, WIRE_SECOND);
    ck_assert_uint_eq(counters()->scrubs, 1);
    stand_pass(streamer, timing.scrub - WIRE_SECOND);
    ck_assert_uint_eq(counters()->scrubs, 1);
    stand_pass(streamer, 2 * WIRE_SECOND);
    ck_assert_uint_eq(counters()->scrubs, 2);
    ck_assert_uint_eq(counters()->scrubs_unfit, 0);
    ck_assert(!smr_memory_base_is_lost(base));
}

/* First, in the middle, last. */
TEST_LOOP(test_streamer_gives_a_base_up_that_lacks_a_pair, 0, 4)
{
    ck_assert(smr_memory_base_hide(base, 333 * (unsigned)_i));
    stand_pass(streamer, WIRE_SECOND);
    ck_assert(!smr_memory_base_is_lost(base));
    stand_pass(streamer, 2 * smr_timing_default().scrub_first);
    ck_assert(smr_memory_base_is_lost(base));
    ck_assert_uint_eq(counters()->scrubs_unfit, 1);
}

/* As a receiver does that has nothing yet. */
static void ask_for_all_pairs(void)
{
    struct wire_message ask = ask_of(0, WANTED, 0);
    const struct wire_message *m;
    while (!(m = answer_to(ask))->snapshot.last) {
        struct wire_reader in = wire_reader_of(buf_span(m->payload));
        struct span key, value, last = {0};
        while (smr_snapshot_next(&in, &key, &value))
            last = key;
        ask = ask_of(0, WANTED, SLOT);
        buf_unref(&ask.payload);
        ask.payload = buf_copy(last);
    }
}

TEST(test_streamer_compares_what_it_sends)
{
    ask_for_all_pairs();
    ck_assert_uint_eq(counters()->scrubs, 1);
    ck_assert(!smr_memory_base_is_lost(base));
    stand_pass(streamer, WIRE_STREAM_IDLE_MS * WIRE_MS);
    ck_assert(smr_memory_base_hide(base, 500));
    ask_for_all_pairs();
    ck_assert(smr_memory_base_is_lost(base));
}

/* A view that is open keeps pages from being used again, and there is one at a time. */
TEST(test_streamer_gives_a_comparison_up_for_a_peer_and_for_want_of_room)
{
    wire_time first = 2 * smr_timing_default().scrub_first;
    stand_pass(streamer, first + 1); /* one piece of many */
    ck_assert_int_eq(answer_to(ask_of(0, WANTED, 0))->type, WIRE_MESSAGE_SNAPSHOT);
    ck_assert_uint_eq(counters()->scrubs_given_up, 1);
    stand_pass(streamer, first - WIRE_SECOND);
    smr_memory_base_set_full(base, true);
    stand_pass(streamer, 2 * WIRE_SECOND);
    ck_assert_uint_eq(counters()->scrubs_given_up, 2);
    ck_assert_uint_eq(counters()->scrubs, 0);
    smr_memory_base_set_full(base, false);
    stand_pass(streamer, first + WIRE_SECOND);
    ck_assert_uint_eq(counters()->scrubs, 1);
}
