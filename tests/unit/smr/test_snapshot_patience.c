/* How long a fetch waits for a silent peer, which may be slow or dead. */
#include "smr/snapshot/snapshot.h"
#include "tests/unit/smr/snapshot_stand.h"
#include "tests/unit/support/test.h"

TEST_CASE("snapshot", "patience", .setup = setup, .teardown = teardown);

static void offer(wire_replica peer, wire_slot newest, bool is_busy)
{
    stand_feed(fetcher, FROM(ACCEPTOR, 0, SNAPSHOT_DENIED,
                             .snapshot_denied = {.peer = peer,
                                                 .snapshot = WIRE_SNAPSHOT_PROBE,
                                                 .newest = newest,
                                                 .busy = is_busy}));
}

/* The pieces have taken 3 s. Then their source dies, and so has the next peer. */
TEST(test_snapshot_waits_for_as_long_as_it_has_worked_only_once)
{
    replica_count = 5;
    stand_free(fetcher);
    begin_fetcher();
    want(WIRE_NO_REPLICA);
    carry(await_ask());
    for (int i = 0; i < 4; i++) {
        const struct wire_message *ask = await_ask();
        fetcher->now += 750 * WIRE_MS;
        carry(ask);
    }
    wire_time left_at[2] = {0};
    while (counters()->servers_given_up < 2) {
        left_at[counters()->servers_given_up] = fetcher->now;
        want_later(0, 0);
        for (wire_replica peer = 1; peer < replica_count; peer++)
            offer(peer, SLOT, false);
        stand_pass(fetcher, 100 * WIRE_MS);
    }
    ck_assert_int_gt(left_at[0], 6 * WIRE_SECOND);
    ck_assert_int_lt(left_at[1] - left_at[0], 2 * WIRE_SECOND);
}

/* On slow links each peer is left before its first piece arrives. */
TEST(test_snapshot_takes_a_late_first_piece_of_a_peer_that_it_has_left)
{
    want(1);
    struct wire_message first = *await_ask();
    buf_ref(first.payload);
    offer(1, SLOT, false);
    while (await_ask()->snapshot_ask.peer == 2)
        ;
    carry(&first);
    buf_unref(&first.payload);
    ck_assert_uint_eq(counters()->pieces_staged, 1);
    ck_assert_uint_eq(await_ask()->snapshot_ask.peer, 2);
}

/* The first piece came after an outage, which starting over would not cost again. */
TEST(test_snapshot_does_not_wait_longer_for_a_peer_whose_first_piece_was_late)
{
    want(1);
    struct wire_message first = *await_ask();
    buf_ref(first.payload);
    stand_pass(fetcher, WIRE_SECOND);
    offer(1, SLOT, false);
    while (await_ask()->snapshot_ask.peer == 2)
        ;
    carry(&first);
    buf_unref(&first.payload);
    carry(await_ask());
    ck_assert_uint_eq(counters()->pieces_staged, 2);
    end_server(2);
    wire_time died = fetcher->now;
    while (counters()->servers_given_up == 1) {
        stand_pass(fetcher, 100 * WIRE_MS);
        want(1);
        carry_on(CARRIED_MAX);
    }
    ck_assert_int_lt(fetcher->now - died, 3 * WIRE_SECOND / 2);
}

/* The fetch leaves its first peer and starts over. In the second case that peer's piece still comes. Then the fetch's own
 * thread pauses, and its second peer dies. */
TEST_LOOP(test_snapshot_waits_no_longer_after_another_peers_trouble_or_its_own_pause, 0, 2)
{
    want(1);
    carry(await_ask());
    struct wire_message unanswered = *await_ask();
    buf_ref(unanswered.payload);
    const struct wire_message *ask = NULL;
    while (counters()->fetches_restarted == 0) {
        want(1);
        offer(1, SLOT + 1, false);
        ask = await_ask();
        if (ask->snapshot_ask.peer == 1 && ask->snapshot_ask.snapshot == SLOT)
            stand_feed(fetcher,
                       FROM(ACCEPTOR, 0, SNAPSHOT_DENIED,
                            .snapshot_denied = {.peer = 1, .snapshot = SLOT, .newest = SLOT + 1}));
    }
    if (_i == 1)
        carry(&unanswered);
    buf_unref(&unanswered.payload);
    ask = await_ask();
    fetcher->now += 4 * WIRE_SECOND;
    carry(ask);
    ck_assert_uint_eq(counters()->pieces_staged, 2);
    wire_time died = fetcher->now;
    while (counters()->servers_given_up == 1) {
        want(1);
        offer(2, SLOT, false);
        stand_pass(fetcher, 100 * WIRE_MS);
    }
    ck_assert_int_eq((fetcher->now - died) / WIRE_SECOND, 2);
}

TEST(test_snapshot_stays_with_a_slow_peer_if_the_other_is_busy)
{
    want(1);
    await_ask();
    offer(1, SLOT, true);
    for (int repeats = 0; repeats < 3; repeats++)
        ck_assert_uint_eq(await_ask()->snapshot_ask.peer, 2);
}

/* Each peer offers its snapshot at once, so the fetch leaves the other one early, and again before its piece comes. */
TEST_LOOP(test_snapshot_is_got_from_slow_peers_that_answer_probes_at_once, 0, 3)
{
    static struct {
        struct wire_message ask;
        wire_time due;
    } links[10 * CARRIED_MAX];
    const wire_time delay = (3 * WIRE_SECOND) << _i;
    size_t sent = 0, carried = 0;
    give(2, (struct snapshot_state){.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT + 5});
    for (bool is_staged = false; !is_staged;) {
        want(WIRE_NO_REPLICA);
        stand_pass(fetcher, 100 * WIRE_MS);
        for (const struct wire_message *m; (m = snapshot_next_message(fetcher)) != NULL;) {
            if (m->type != WIRE_MESSAGE_SNAPSHOT_ASK) {
                is_staged = m->type == WIRE_MESSAGE_STAGED;
            } else if (m->snapshot_ask.snapshot == WIRE_SNAPSHOT_PROBE) {
                carry(m);
            } else {
                ck_assert_uint_lt(sent, sizeof links / sizeof *links);
                links[sent].ask = *m;
                links[sent++].due = fetcher->now + delay;
                buf_ref(m->payload);
            }
        }
        for (; carried < sent && (is_staged || links[carried].due <= fetcher->now); carried++) {
            carry(&links[carried].ask);
            buf_unref(&links[carried].ask.payload);
        }
    }
    ck_assert_uint_ge(counters()->fetches_restarted, 1);
}
