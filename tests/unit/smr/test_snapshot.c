/* Snapshots, from the checkpointer that fetches one to the streamers that serve it (the applier that takes
 * it over: test_takeover.c). The test stands where the acceptor does: it carries what they say to each other. */
#include <stdio.h>

#include "smr/snapshot/checkpointer.h"
#include "smr/memory/memory_base.h"
#include "smr/snapshot/snapshot.h"
#include "smr/snapshot/streamer.h"
#include "tests/unit/smr/snapshot_stand.h"
#include "tests/unit/support/test.h"

/* --- the way it goes ---------------------------------------------------------------------------------- */

TEST_CASE("snapshot", "snapshot", .setup = setup, .teardown = teardown);

TEST(test_snapshot_becomes_the_base_once_the_applier_agrees)
{
    want(WIRE_NO_REPLICA);
    assert_staged(SLOT);
    assert_untouched();
    install_and_compare();
    ck_assert_uint_gt(counters()->pieces_staged, 5);
    install(SLOT, true); /* the answer got lost */
    assert_installed(SLOT, WIRE_OK);
    ck_assert_uint_eq(counters()->snapshots_installed, 1);
}

/* How long the fetcher rests after a piece that took 10 ms. */
static wire_time rest(void)
{
    const struct wire_message *ask = await_ask();
    stand_pass(fetcher, 10 * WIRE_MS);
    carry(ask);
    wire_time came = fetcher->now;
    await_ask();
    fetcher->seen--;
    return fetcher->now - came;
}

TEST(test_snapshot_comes_with_rests_while_the_group_is_at_work)
{
    stand_free(fetcher);
    pace_bytes = PIECE_BYTES;
    begin_fetcher();
    want(WIRE_NO_REPLICA);
    ck_assert_int_eq(rest(), 0); /* nobody knows yet whether it is */
    want_later(0, 0);
    ck_assert_int_eq(rest(), 0);
    want_later(1000, 0);
    ck_assert_int_ge(rest(), WIRE_PACE_REST * 10 * WIRE_MS); /* the piece was asked for before that */
    ck_assert_int_eq(rest(), WIRE_PACE_REST * 10 * WIRE_MS);
    want_later(2000, 90); /* the log that is held for it is nearly too long */
    ck_assert_int_eq(rest(), 0);
    ck_assert_uint_eq(counters()->rests, 2);
    ck_assert_uint_eq(counters()->rests_forgone, 1);
    want_later(2000, 90);
    assert_staged(SLOT);
    install_and_compare();
}

TEST(test_snapshot_has_no_rest_after_a_question_that_was_lost)
{
    stand_free(fetcher);
    pace_bytes = 1;
    begin_fetcher();
    want(WIRE_NO_REPLICA);
    rest();
    want_later(1000, 0);
    await_ask();
    ck_assert_int_le(rest(), WIRE_MS); /* a step of the test's clock */
    ck_assert_uint_eq(counters()->rests, 1);
}

/* The peer has not found the way to a process that is just there. */
TEST(test_snapshot_is_asked_for_again_soon_if_nothing_has_come)
{
    want(WIRE_NO_REPLICA);
    await_ask();
    wire_time since = fetcher->now;
    const struct wire_message *again = await_ask();
    ck_assert_int_eq(fetcher->now - since, fetcher->config.timing.resend);
    carry(again);
    since = fetcher->now;
    await_ask();
    await_ask();
    ck_assert_int_eq(fetcher->now - since, fetcher->config.timing.piece);
}

TEST(test_snapshot_that_came_too_late_is_dropped)
{
    want(WIRE_NO_REPLICA);
    assert_staged(SLOT);
    install(SLOT, false);
    assert_untouched();
    ck_assert_ptr_null(own.ops->staged(own.self));
    install(SLOT, true); /* of an earlier question */
    assert_installed(SLOT, WIRE_NOT_FOUND);
    ck_assert_uint_eq(counters()->snapshots_dropped, 1);
}

TEST(test_snapshot_is_fetched_from_the_leader_only_if_nobody_else_has_it)
{
    want(1);
    assert_staged(SLOT);
    ck_assert_uint_eq(asked[1], 0);
    install(SLOT, false);
    end_server(2);
    want(1);
    carry_on(CARRIED_MAX);
    while (asked[1] == 0) {
        stand_pass(fetcher, WIRE_SECOND);
        want(1);
        carry_on(CARRIED_MAX);
    }
    ck_assert_uint_eq(counters()->servers_given_up, 1);
    ck_assert_uint_le(fetcher->now, 11 * WIRE_SECOND); /* the group may wait for this replica */
}

/* In the second case the fetch has resumed what an earlier process had staged. */
TEST_LOOP(test_snapshot_soon_goes_on_elsewhere_if_its_source_dies_halfway, 0, 2)
{
    want(1);
    carry_on(3);
    if (_i == 1) {
        struct smr_mark mark;
        struct wire_writer bytes = {0};
        carry_on(3);
        stand_free(fetcher);
        smr_memory_base_crash(own);
        struct buf *staged = own.ops->staged(own.self);
        ck_assert_int_eq(smr_mark_decode(buf_span(staged), &mark), WIRE_OK);
        mark.totals.bytes += 2 * WIRE_PIECE_BYTES;
        smr_mark_encode(&mark, &bytes);
        own.ops->stage(own.self, false);
        own.ops->stage_commit(own.self, wire_writer_span(&bytes));
        wire_writer_free(&bytes);
        buf_unref(&staged);
        begin_fetcher();
    }
    end_server(2);
    wire_time died = fetcher->now;
    while (counters()->servers_given_up == 0) {
        stand_pass(fetcher, 100 * WIRE_MS);
        want(1);
        carry_on(CARRIED_MAX);
    }
    ck_assert_int_lt(fetcher->now - died, 2 * WIRE_SECOND);
    ck_assert_uint_gt(asked[1], 0);
}

TEST(test_snapshot_is_fetched_from_the_leader_if_many_far_peers_have_none)
{
    replica_count = 7;
    stand_free(fetcher);
    begin_fetcher();
    want(1);
    wire_replica peer;
    for (int turns = 0; (peer = await_ask()->snapshot_ask.peer) != 1; turns++) {
        ck_assert_int_lt(turns, 5);
        fetcher->now += SMR_FAR_MAX;
        stand_feed(fetcher, FROM(ACCEPTOR, 0, SNAPSHOT_DENIED, .snapshot_denied = {.peer = peer}));
    }
}

/* While one of them is asked the other one is due again. */
TEST_LOOP(test_snapshot_is_fetched_from_the_leader_if_two_others_are_dead, 2, 5)
{
    end_server(2);
    replica_count = (uint8_t)(2 * _i + 1);
    stand_free(fetcher);
    begin_fetcher();
    for (int s = 0; s < 35 && asked[1] == 0; s++) {
        want(1);
        carry_on(CARRIED_MAX);
        stand_pass(fetcher, WIRE_SECOND);
    }
    ck_assert_uint_gt(asked[1], 0);
    ck_assert_uint_eq(counters()->fetches_restarted, 0);
    ck_assert_uint_eq(counters()->servers_given_up, 1);
}

/* Runs a fetch until the first timeout. Replica 1 is silent, and only replica 4 answers the probes, with that snapshot.
 * Returns the peer that is asked next. */
static wire_replica ask_after_probes(wire_slot newest)
{
    replica_count = 5;
    stand_free(fetcher);
    begin_fetcher();
    for (int i = 0; i < CARRIED_MAX; i++) {
        want_later(0, 0);
        for (const struct wire_message *m; (m = snapshot_next_message(fetcher)) != NULL;) {
            const struct wire_snapshot_ask_body ask = m->snapshot_ask;
            if (counters()->servers_given_up > 0)
                return ask.peer;
            if (ask.peer == 4)
                stand_feed(fetcher, FROM(ACCEPTOR, 0, SNAPSHOT_DENIED,
                                         .snapshot_denied = {.peer = 4, .snapshot = ask.snapshot, .newest = newest}));
        }
    }
    return WIRE_NO_REPLICA;
}

/* If the peer that answers has nothing to offer, a slow one may be the only help. */
TEST(test_snapshot_skips_silent_peers_only_for_one_that_has_it)
{
    ck_assert_uint_eq(ask_after_probes(WANTED), 4);
    ck_assert_uint_eq(ask_after_probes(WANTED - 1), 2);
}

/* Without an answer to a probe, the dead peers are asked once each, and then the leader. */
TEST(test_snapshot_is_fetched_from_the_leader_though_all_probes_are_lost)
{
    end_server(1);
    end_server(2);
    replica_count = 5;
    stand_free(fetcher);
    begin_fetcher();
    for (int s = 0; s < 60 && asked[1] == 0; s++) {
        want(1);
        carry_on(CARRIED_MAX);
        stand_pass(fetcher, WIRE_SECOND);
    }
    ck_assert_uint_gt(asked[1], 0);
    ck_assert_uint_eq(counters()->servers_given_up, 3);
}

TEST(test_snapshot_goes_on_where_a_crash_left_it)
{
    want(WIRE_NO_REPLICA);
    carry_on(6);
    uint64_t before = asked[1] + asked[2];
    stand_free(fetcher);
    smr_memory_base_crash(own);
    begin_fetcher();
    want(WIRE_NO_REPLICA);
    assert_staged(SLOT);
    install_and_compare();
    ck_assert_uint_eq(counters()->fetches_resumed, 1);
    stand_free(fetcher);
    smr_memory_base_free(&own);
    own = smr_memory_base_new();
    begin_fetcher();
    uint64_t resumed = asked[1] + asked[2] - before;
    want(WIRE_NO_REPLICA);
    assert_staged(SLOT);
    ck_assert_uint_gt(asked[1] + asked[2] - before - resumed, resumed); /* all of it */
}

TEST(test_snapshot_is_begun_anew_if_nobody_has_the_same_any_more)
{
    want(WIRE_NO_REPLICA);
    carry_on(6);
    for (wire_replica i = 1; i < 3; i++)
        give(i, (struct snapshot_state){.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT + 5});
    assert_staged(SLOT + 5);
    install(SLOT + 5, true);
    assert_installed(SLOT + 5, WIRE_OK);
    assert_same();
    ck_assert_uint_eq(counters()->fetches_restarted, 1);
}

/* Its giver is gone, and when all peers were asked for it, a dead peer is next in turn. */
TEST(test_snapshot_is_begun_anew_with_a_peer_that_lives)
{
    const struct wire_message *m = NULL;
    replica_count = 5;
    want(2);
    carry_on(6);
    stand_free(fetcher);
    begin_fetcher();
    end_server(1);
    give(2, (struct snapshot_state){.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT + 5});
    for (int s = 0; s < 60 && m == NULL; s++) {
        want(2);
        m = carry_on(CARRIED_MAX);
        stand_pass(fetcher, WIRE_SECOND);
    }
    ck_assert_ptr_nonnull(m);
    ck_assert_uint_eq(m->staged.slot, SLOT + 5);
    ck_assert_uint_eq(counters()->fetches_resumed, 1);
    ck_assert_uint_eq(counters()->servers_given_up, 1); /* one timeout for all dead ones */
}

/* Only what is under way already, and that late. */
static const struct wire_message *carry_late(wire_time late)
{
    const struct wire_message *other = NULL;
    for (int i = 0; i < 8; i++) {
        want(WIRE_NO_REPLICA);
        stand_pass(fetcher, late / 8);
    }
    for (size_t end = fetcher->out.count; other == NULL && fetcher->seen < end;)
        other = carry_on(1);
    return other;
}

TEST(test_snapshot_is_got_from_slow_peers_that_have_not_the_same)
{
    const struct wire_message *m = NULL;
    give(2, (struct snapshot_state){.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT + 5});
    for (int i = 0; i < CARRIED_MAX && m == NULL; i++)
        m = carry_late(fetcher->config.timing.silence * 5 / 2);
    ck_assert_ptr_nonnull(m);
    ck_assert_int_eq(m->type, WIRE_MESSAGE_STAGED);
    ck_assert_uint_ge(counters()->fetches_restarted, 1);
}

TEST(test_people_are_told_now_and_then_that_no_peer_has_a_snapshot)
{
    snapshot_complaints = 0;
    wanted = SLOT + 1;
    want(WIRE_NO_REPLICA);
    for (int s = 0; s < 61; s++) {
        want(WIRE_NO_REPLICA);
        carry_on(CARRIED_MAX);
        stand_pass(fetcher, WIRE_SECOND);
    }
    ck_assert_uint_eq(snapshot_complaints, 2);
}

TEST(test_snapshot_is_not_wanted_for_ever)
{
    want(WIRE_NO_REPLICA);
    carry_on(6);
    end_server(1);
    end_server(2);
    stand_pass(fetcher, 60 * WIRE_SECOND);
    stand_forget(fetcher);
    stand_pass(fetcher, 60 * WIRE_SECOND);
    stand_nothing(fetcher);
    ck_assert_int_eq(fetcher->role.ops->deadline(fetcher->role.self), WIRE_NEVER);
}

TEST(test_snapshot_waits_for_room)
{
    want(WIRE_NO_REPLICA);
    carry_on(3);
    smr_memory_base_set_full(own, true);
    snapshot_complaints = 0;
    for (int second = 0; second < 5; second++, want(WIRE_NO_REPLICA)) {
        carry_on(CARRIED_MAX);
        stand_pass(fetcher, WIRE_SECOND);
    }
    ck_assert_uint_ge(counters()->stages_full, 3);
    ck_assert_uint_eq(snapshot_complaints, 1);
    smr_memory_base_set_full(own, false);
    want(WIRE_NO_REPLICA);
    stand_pass(fetcher, 2 * WIRE_SECOND);
    assert_staged(SLOT);
    smr_memory_base_set_full(own, true);
    install(SLOT, true);
    ck_assert_uint_eq(snapshot_next_message(fetcher)->snapshot_ask.snapshot, WIRE_SNAPSHOT_PROBE);
    assert_installed(SLOT, WIRE_FULL);
    assert_untouched();
    smr_memory_base_set_full(own, false);
    install(SLOT, true); /* it had asked twice, and has gone on with what it has */
    assert_installed(SLOT, WIRE_NOT_FOUND);
    assert_untouched();
    stand_pass(fetcher, 2 * WIRE_SECOND);
    stand_forget(fetcher);
    install_and_compare();
}

/* Else its state and log might be needed once the sender loses its disk. Of the cases only the first is safe. */
TEST_LOOP(test_old_state_makes_room_only_if_a_majority_without_it_has_a_newer_one, 0, 5)
{
    const uint8_t voters[] = {3, 3, 3, 5, 0}; /* 0: it relies on none yet */
    const struct snapshot_state old = {.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = 1};
    snapshot_fill(&own, &old);
    if (_i == 1)
        end_server(2);
    if (_i == 2)
        give(2, old);
    smr_memory_base_set_full(own, true);
    for (int second = 0; second < 20; second++) {
        stand_feed(fetcher, FROM(ACCEPTOR, 0, FETCH,
                                 .fetch = {.from = wanted, .leader = WIRE_NO_REPLICA, .known.voters = voters[_i]}));
        carry_on(CARRIED_MAX);
        stand_pass(fetcher, WIRE_SECOND);
    }
    ck_assert_uint_ge(counters()->stages_full, 2);
    ck_assert(smr_memory_base_is_discarded(own) == (_i == 0));
}

TEST(test_snapshot_without_room_is_dropped_before_a_newer_one_begins)
{
    want(WIRE_NO_REPLICA);
    struct buf *mark = NULL;
    for (int i = 0; mark == NULL; i++, mark = own.ops->staged(own.self)) {
        ck_assert_int_lt(i, CARRIED_MAX);
        carry_on(1);
    }
    buf_unref(&mark);
    smr_memory_base_set_full(own, true);
    carry_on(CARRIED_MAX);
    for (wire_replica peer = 1; peer < 3; peer++)
        give(peer, (struct snapshot_state){.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT + 1});
    for (int second = 0; second < 5; second++, want(WIRE_NO_REPLICA)) {
        stand_pass(fetcher, WIRE_SECOND);
        carry_on(CARRIED_MAX);
    }
    ck_assert_ptr_null(own.ops->staged(own.self));
}

TEST(test_old_state_makes_room_for_an_image_that_does_not_fit)
{
    snapshot_fill(&own, &(struct snapshot_state){.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = 1});
    stand_feed(fetcher, FROM(ACCEPTOR, 0, FETCH, .fetch = {.from = wanted, .leader = WIRE_NO_REPLICA, .known.voters = 3}));
    assert_staged(SLOT);
    smr_memory_base_set_full(own, true);
    install(SLOT, true);
    ck_assert_int_eq(carry_on(CARRIED_MAX)->type, WIRE_MESSAGE_INSTALLED);
    stand_pass(fetcher, 2 * WIRE_SECOND);
    ck_assert(smr_memory_base_is_discarded(own));
}

/* Whose it is, and that nothing of it is there yet. */
TEST(test_snapshot_whose_first_stage_finds_no_room_begins_anew)
{
    smr_memory_base_set_full(own, true);
    want(WIRE_NO_REPLICA);
    carry_on(CARRIED_MAX);
    ck_assert_uint_ge(counters()->stages_full, 1);
    smr_memory_base_set_full(own, false);
    want(WIRE_NO_REPLICA);
    stand_pass(fetcher, 2 * WIRE_SECOND);
    carry_on(4);
    struct buf *bytes = own.ops->staged(own.self);
    struct smr_mark mark;
    ck_assert_ptr_nonnull(bytes);
    ck_assert_int_eq(smr_mark_decode(buf_span(bytes), &mark), WIRE_OK);
    ck_assert_uint_eq(mark.cluster, fetcher->config.self.cluster);
    buf_unref(&bytes);
    assert_staged(SLOT);
    install_and_compare();
}

/* A checkpoint goes on in the middle of it. */
TEST(test_snapshot_and_a_checkpoint_do_not_meet)
{
    struct snapshot_state state = {.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = 3};
    want(WIRE_NO_REPLICA);
    carry_on(6);
    snapshot_fill(&own, &state); /* as a machine's save does */
    assert_staged(SLOT);
    install_and_compare();
}

/* What it was to be made of is gone by then: the base holds a later state. */
TEST(test_checkpoint_asked_for_again_after_an_install_is_not_written)
{
    want(WIRE_NO_REPLICA);
    assert_staged(SLOT);
    install(SLOT, true);
    assert_installed(SLOT, WIRE_OK);
    stand_feed(fetcher, FROM(APPLIER, 0, CHECKPOINT, .checkpoint = {.slot = SLOT - 1}, .payload = no_bytes()));
    const struct wire_message *m = snapshot_next_message(fetcher);
    ck_assert_int_eq(m->type, WIRE_MESSAGE_CHECKPOINTED);
    ck_assert_int_eq(m->checkpointed.outcome, WIRE_OK);
    ck_assert_uint_eq(counters()->checkpoints_again, 1);
    assert_same();
}

/* --- what does not fit ---------------------------------------------------------------------------------- */

static void assert_refused(const char *why)
{
    bool said = false;
    want(WIRE_NO_REPLICA);
    for (int i = 0; i < CARRIED_MAX && !said; i++) {
        carry_on(1);
        for (size_t k = 0; k < fetcher->out.count; k++) {
            const struct smr_effect *effect = &fetcher->out.effects[k];
            ck_assert(effect->kind == SMR_SAY || effect->message.type != WIRE_MESSAGE_STAGED);
            if (effect->kind != SMR_SAY)
                continue;
            char line[300];
            snprintf(line, sizeof line, "%.*s", (int)effect->say.line->size, (const char *)effect->say.line->data);
            said |= strstr(line, why) != NULL;
        }
    }
    ck_assert_msg(said, "nobody was told '%s'", why);
    ck_assert_uint_eq(counters()->snapshots_refused, 1);
    ck_assert_ptr_null(own.ops->staged(own.self));
    assert_untouched();
}

static void give_both(struct snapshot_state state)
{
    give(1, state);
    give(2, state);
}

TEST(test_snapshot_of_another_group_is_refused)
{
    struct snapshot_state state = {.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT};
    state.of.group++;
    give_both(state);
    assert_refused("another group");
}

TEST(test_snapshot_of_another_cluster_is_refused)
{
    struct snapshot_state state = {.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT};
    state.of.cluster++;
    give_both(state);
    assert_refused("another group or cluster");
}

TEST(test_snapshot_with_malformed_sessions_is_refused)
{
    struct snapshot_state state = {.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT};
    state.has_bad_sessions = true;
    give_both(state);
    assert_refused("its sessions are malformed");
}

TEST(test_snapshot_with_other_pairs_than_its_image_says_is_refused)
{
    give_both((struct snapshot_state){.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT, .more = 1});
    assert_refused("its pairs are not those of its image");
    give_both((struct snapshot_state){.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT});
    stand_pass(fetcher, fetcher->config.timing.piece);
    carry_on(6); /* of another one, which is ours: the next life goes on with it */
    stand_free(fetcher);
    begin_fetcher();
    want(WIRE_NO_REPLICA);
    ck_assert_uint_eq(counters()->fetches_resumed, 1);
}

/* The first question, and who was asked. */
static struct wire_message first_piece(void)
{
    want(WIRE_NO_REPLICA);
    const struct wire_message *ask = snapshot_next_message(fetcher);
    wire_replica peer = ask->snapshot_ask.peer;
    stand_feed(servers[peer], relayed(ask, WIRE_ROLE_LEARNER, 0));
    return relayed(snapshot_next_message(servers[peer]), WIRE_ROLE_ACCEPTOR, 0);
}

TEST_LOOP(test_snapshot_with_pairs_that_make_no_sense_is_refused, 0, 4)
{
    struct wire_message piece = first_piece();
    struct wire_writer out = {0};
    smr_snapshot_put(&out, span_text("b"), span_text("1"));
    if (_i == 0)
        smr_snapshot_put(&out, span_text("a"), span_text("keys descend"));
    else if (_i == 1)
        smr_snapshot_put(&out, span_text("c"), span_of(NULL, 0));
    else if (_i == 2)
        wire_write_uint(&out, 7);
    else
        wire_writer_clear(&out); /* nothing, and not the last */
    buf_unref(&piece.payload);
    piece.payload = wire_writer_take(&out);
    stand_forget(fetcher);
    stand_feed(fetcher, piece);
    ck_assert_uint_eq(counters()->snapshots_refused, 1);
    ck_assert_uint_eq(counters()->pieces_staged, 0);
    wire_writer_free(&out);
}

/* Else a slow peer would be asked for each piece twice, as long as it is slow. */
TEST(test_snapshot_is_not_asked_for_again_while_an_older_question_is_answered)
{
    struct wire_message piece = first_piece(), again = piece;
    wire_time patience = fetcher->config.timing.piece;
    buf_ref(piece.payload);
    stand_feed(fetcher, piece);
    await_ask();
    stand_pass(fetcher, patience / 10 * 9);
    stand_feed(fetcher, again);
    wire_time since = fetcher->now;
    await_ask();
    ck_assert_int_eq(fetcher->now - since, patience);
}

TEST(test_snapshot_takes_no_piece_that_is_late_or_doubled_or_of_another_one)
{
    struct wire_message piece = first_piece(), again = piece, other = piece, stranger = piece;
    for (int i = 0; i < 3; i++)
        buf_ref(piece.payload);
    stand_feed(fetcher, piece);
    stand_pass(fetcher, 0);
    stand_feed(fetcher, again);
    other.snapshot.snapshot++;
    other.snapshot.place = snapshot_next_message(fetcher)->snapshot_ask.place;
    stand_feed(fetcher, other);
    stranger.snapshot.place = other.snapshot.place;
    stranger.snapshot.peer = (wire_replica)(3 - stranger.snapshot.peer);
    stand_feed(fetcher, stranger);
    ck_assert_uint_eq(counters()->pieces_staged, 1);
    ck_assert_uint_eq(counters()->pieces_misplaced, 3);
    stand_pass(fetcher, WIRE_SECOND);
    assert_staged(SLOT);
}

/* Else whoever is asked now would be passed over, and what is here of the snapshot thrown away. */
TEST(test_snapshot_is_not_given_up_for_a_late_denial)
{
    struct wire_message piece = first_piece();
    stand_feed(fetcher, piece);
    const struct wire_snapshot_ask_body ask = await_ask()->snapshot_ask;
    struct wire_message denied =
        FROM(ACCEPTOR, 0, SNAPSHOT_DENIED, .snapshot_denied = {.peer = ask.peer, .busy = true});
    stand_feed(fetcher, denied); /* of when there was nothing of it here */
    denied.snapshot_denied.snapshot = ask.snapshot;
    denied.snapshot_denied.peer = (wire_replica)(3 - ask.peer);
    stand_feed(fetcher, denied);
    ck_assert_ptr_null(snapshot_next_message(fetcher));
    denied.snapshot_denied.peer = ask.peer;
    stand_feed(fetcher, denied);
    ck_assert_uint_ne(snapshot_next_message(fetcher)->snapshot_ask.peer, ask.peer);
}

/* To look for the same one among peers that may be dead takes longer than to fetch that little again. */
TEST(test_snapshot_is_left_for_a_newer_one_while_little_of_it_is_here)
{
    stand_feed(fetcher, first_piece());
    const struct wire_snapshot_ask_body ask = await_ask()->snapshot_ask;
    ck_assert_uint_eq(ask.snapshot, SLOT);
    stand_feed(fetcher, FROM(ACCEPTOR, 0, SNAPSHOT_DENIED,
                             .snapshot_denied = {.peer = ask.peer, .snapshot = SLOT, .newest = SLOT + 5}));
    const struct wire_message *next = snapshot_next_message(fetcher);
    ck_assert_uint_eq(next->snapshot_ask.peer, ask.peer);
    ck_assert_uint_eq(next->snapshot_ask.snapshot, 0);
}

/* More patience helps only with slow peers. The group may have no majority until this fetch ends. */
TEST(test_snapshot_left_for_a_newer_one_gives_a_dead_peer_no_more_time)
{
    stand_feed(fetcher, first_piece());
    wire_replica peer = await_ask()->snapshot_ask.peer;
    stand_feed(fetcher, FROM(ACCEPTOR, 0, SNAPSHOT_DENIED,
                             .snapshot_denied = {.peer = peer, .snapshot = SLOT, .newest = SLOT + 5}));
    ck_assert_uint_eq(counters()->fetches_restarted, 1);
    wire_time doubled = fetcher->now + 2 * fetcher->config.timing.silence;
    while (fetcher->now + WIRE_SECOND / 4 < doubled) {
        want(WIRE_NO_REPLICA);
        stand_pass(fetcher, WIRE_SECOND / 4);
        stand_forget(fetcher);
    }
    ck_assert_uint_eq(counters()->servers_given_up, 1);
}

/* The first piece took 9 s. Then a peer offers a newer snapshot, at once or after 3 s more. */
TEST_LOOP(test_snapshot_is_left_for_a_newer_one_once_the_search_has_taken_as_long, 0, 2)
{
    struct wire_message piece = first_piece();
    wire_replica peer = piece.snapshot.peer;
    for (int i = 0; i < 45; i++)
        want_later(0, 0);
    stand_feed(fetcher, piece);
    for (int i = 0; i < 15 * _i; i++) {
        stand_forget(fetcher);
        want_later(0, 0);
    }
    ck_assert_uint_eq(counters()->pieces_staged, 1);
    stand_feed(fetcher, FROM(ACCEPTOR, 0, SNAPSHOT_DENIED,
                             .snapshot_denied = {.peer = peer, .snapshot = SLOT, .newest = SLOT + 5}));
    ck_assert_uint_eq(counters()->fetches_restarted, _i);
}

TEST(test_piece_of_no_snapshot_is_misplaced)
{
    struct wire_message piece = first_piece();
    piece.snapshot.snapshot = 0;
    stand_feed(fetcher, piece);
    ck_assert_uint_eq(smr_checkpointer_counters(fetcher->role)->pieces_misplaced, 1);
    ck_assert_uint_eq(smr_checkpointer_counters(fetcher->role)->pieces_staged, 0);
}
