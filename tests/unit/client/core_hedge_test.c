/* Hedging: copies of a request that QuePaxa's leader does not answer. */
#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"

enum { MARKS = WIRE_CALL_HEDGED | WIRE_CALL_URGENT };

static struct world *world;
static uint64_t put;      /* a call that is under way, ... */
static struct sent first; /* ... and its first send */

static void send_put(enum wire_protocol protocol)
{
    world = world_new(1, 3);
    world->protocol = protocol;
    put = world_call(world, WIRE_KV_PUT, "k", "v");
    world_give_map(world);
    world_give_session(world, 0, 9);
    first = world_sent_kind(world, WIRE_CALL_WRITE, 0);
}

/* The next put, after a pause. */
static void send_put_after(wire_time pause)
{
    world_reply_value(world, &first, WIRE_KV_PUT, NULL);
    world_expect_done(world, put, CLIENT_OK, CLIENT_REASON_NONE);
    sent_free(&first);
    world_pass(world, pause);
    put = world_call(world, WIRE_KV_PUT, "k", "v");
    first = world_sent_kind(world, WIRE_CALL_WRITE, 0);
}

static void expect_empty_command(void)
{
    world_until_send(world);
    struct sent empty = world_sent_kind(world, WIRE_CALL_CLOSE | WIRE_CALL_HEDGED, 0);
    ck_assert_uint_eq(empty.message.request.session, 0);
    ck_assert_uint_ne(empty.to.replica, first.to.replica);
    sent_free(&empty);
}

static void teardown(void)
{
    sent_free(&first);
    world_forget(world);
    world_free(world);
}

static struct sent next_copy(void)
{
    world_until_send(world);
    struct sent copy = world_sent_kind(world, WIRE_CALL_WRITE | WIRE_CALL_HEDGED, 0);
    ck_assert_uint_eq(copy.message.request.session, first.message.request.session);
    ck_assert_uint_eq(copy.message.request.number, first.message.request.number);
    return copy;
}

/* Lets that much time pass. Returns the marks of all sends meanwhile. */
static unsigned marks_during(wire_time time, bool leader_answers_questions)
{
    unsigned marks = 0;
    for (wire_time end = world->now + time; world->now < end;) {
        uint32_t questions = world->questions;
        world_pass(world, WIRE_MS);
        bool is_for_follower = world->question.to.replica != first.to.replica;
        if ((leader_answers_questions || is_for_follower) && world->questions > questions)
            world_name_leader(world, first.to.replica, 1);
        while (world->send_count > 0) {
            struct sent sent = world_sent(world);
            marks |= sent.message.request.kind & MARKS;
            sent_free(&sent);
        }
    }
    return marks;
}

TEST_CASE("client", "core_hedge", .teardown = teardown);

TEST(test_core_hedges_only_with_quepaxa)
{
    send_put(WIRE_PROTOCOL_MULTIPAXOS);
    ck_assert_uint_eq(marks_during(3 * WIRE_SECOND, false), 0);
}

TEST(test_core_sends_copies_to_the_followers_in_turn)
{
    send_put(WIRE_PROTOCOL_QUEPAXA);
    wire_time began = world->now;
    const wire_time due[] = {1, 3, 13, 23}; /* once each follower has had one, they get rarer */
    for (unsigned i = 0; i < 4; i++) {
        struct sent copy = next_copy();
        ck_assert_uint_eq(copy.to.replica, (first.to.replica + 1 + i % 2) % 3);
        ck_assert_int_eq(world->now - began, due[i] * CLIENT_HEDGE_AFTER);
        sent_free(&copy);
    }
}

TEST(test_core_takes_the_answer_to_a_copy_and_then_calls_the_leader_that_it_names)
{
    send_put(WIRE_PROTOCOL_QUEPAXA);
    struct sent copy = next_copy();
    world_hint(world, &copy, copy.to.replica, 7);
    struct sent moved = world_sent(world);
    ck_assert_uint_eq(moved.to.replica, copy.to.replica);
    world_reply_value(world, &copy, WIRE_KV_PUT, NULL);
    world_expect_done(world, put, CLIENT_OK, CLIENT_REASON_NONE);
    sent_free(&moved);
    sent_free(&copy);
}

TEST(test_core_waits_on_for_the_leader_when_a_copy_is_refused)
{
    send_put(WIRE_PROTOCOL_QUEPAXA);
    struct sent copy = next_copy();
    world_reply(world, &copy, WIRE_STATUS_NOT_LEADER);
    world_expect_nothing(world);
    world_reply_value(world, &first, WIRE_KV_PUT, NULL);
    world_expect_done(world, put, CLIENT_OK, CLIENT_REASON_NONE);
    sent_free(&copy);
}

TEST(test_core_does_not_report_a_hedged_write_as_undone)
{
    send_put(WIRE_PROTOCOL_QUEPAXA);
    struct sent copy = next_copy();
    world_reply(world, &first, WIRE_STATUS_NOT_LEADER);
    client_core_cancel(world->core, world->now, put, &world->out);
    world_carry_out(world);
    world_expect_done(world, put, CLIENT_UNKNOWN, CLIENT_REASON_CANCELLED);
    sent_free(&copy);
}

TEST(test_core_copies_writes_for_as_long_as_answers_show_their_session)
{
    send_put(WIRE_PROTOCOL_QUEPAXA);
    for (int i = 0; i < 5; i++)
        send_put_after(WIRE_SECOND / 2);
    struct sent copy = next_copy();
    sent_free(&copy);
}

TEST(test_core_repeats_a_slow_write_whose_idle_session_has_ended)
{
    send_put(WIRE_PROTOCOL_QUEPAXA);
    send_put_after(WIRE_SECOND);
    expect_empty_command();
    world_reply(world, &first, WIRE_STATUS_GONE);
    world_until_send(world);
    world_give_session(world, 0, 10);
    struct sent again = world_sent_kind(world, WIRE_CALL_WRITE, 0);
    world_reply_value(world, &again, WIRE_KV_PUT, NULL);
    world_expect_done(world, put, CLIENT_OK, CLIENT_REASON_NONE);
    sent_free(&again);
}

TEST(test_core_moves_the_write_of_an_idle_session_to_a_new_leader_at_once)
{
    send_put(WIRE_PROTOCOL_QUEPAXA);
    send_put_after(WIRE_SECOND);
    expect_empty_command();
    ck_assert_uint_eq(world->questions, 2); /* to the leader, and to a follower */
    wire_replica leader = world->question.to.replica;
    world_name_leader(world, leader, 7);
    struct sent moved = world_sent_kind(world, WIRE_CALL_WRITE, 0);
    ck_assert_uint_eq(moved.to.replica, leader);
    sent_free(&moved);
}

TEST(test_core_puts_no_write_in_doubt_that_no_replica_has_got)
{
    send_put(WIRE_PROTOCOL_QUEPAXA);
    world_unsent(world, &first);
    struct sent marked = next_copy();
    world_pass(world, 5 * CLIENT_HEDGE_AFTER); /* the connection is refused late */
    world_expect_nothing(world);
    world_unsent(world, &marked);
    client_core_cancel(world->core, world->now, put, &world->out);
    world_carry_out(world);
    world_expect_done(world, put, CLIENT_FAILED, CLIENT_REASON_CANCELLED);
    sent_free(&marked);
}

TEST(test_core_marks_copies_urgent_only_while_the_leader_answers_nothing)
{
    send_put(WIRE_PROTOCOL_QUEPAXA);
    ck_assert_uint_eq(marks_during(CLIENT_URGENT_AFTER - 100 * WIRE_MS, true), WIRE_CALL_HEDGED);
    ck_assert_uint_eq(marks_during(3 * CLIENT_URGENT_AFTER, true), WIRE_CALL_HEDGED);
    ck_assert_uint_eq(marks_during(3 * CLIENT_URGENT_AFTER, false), MARKS);
}

/* Else a leader whose answers are only slow is never asked, and the next copy is urgent. */
TEST(test_core_asks_the_leader_with_the_first_copy)
{
    send_put(WIRE_PROTOCOL_QUEPAXA);
    struct sent copy = next_copy();
    sent_free(&copy);
    ck_assert_uint_eq(world->questions, 1);
    ck_assert_uint_eq(world->question.to.replica, first.to.replica);
}

/* Returns the first copy of a get, which is then `first`. */
static struct sent copy_get(void)
{
    send_put(WIRE_PROTOCOL_QUEPAXA);
    world_reply_value(world, &first, WIRE_KV_PUT, NULL);
    world_expect_done(world, put, CLIENT_OK, CLIENT_REASON_NONE);
    sent_free(&first);
    world_call(world, WIRE_KV_GET, "k", NULL);
    first = world_sent_kind(world, WIRE_CALL_READ, 0);
    world_until_send(world);
    return world_sent_kind(world, WIRE_CALL_READ | WIRE_CALL_HEDGED, 0);
}

TEST_LOOP(test_core_puts_the_next_copy_of_a_read_off_while_two_live_replicas_have_it, 0, 4)
{
    enum { BOTH_BUSY, LEADER_SILENT, COPY_REFUSED, COPY_UNSENT };
    struct sent copy = copy_get();
    const wire_time copied_at = world->now;
    if (_i != LEADER_SILENT)
        world_name_leader(world, first.to.replica, 1);
    if (_i == COPY_REFUSED)
        world_reply(world, &copy, WIRE_STATUS_NOT_LEADER);
    if (_i == COPY_UNSENT)
        world_unsent(world, &copy);
    world_until_send(world);
    ck_assert_int_eq(world->now - copied_at, (_i == BOTH_BUSY ? 10 : 2) * CLIENT_HEDGE_AFTER);
    sent_free(&copy);
}

TEST(test_core_withdraws_a_read_from_the_leader_once_a_follower_has_answered_it)
{
    struct sent copy = copy_get();
    struct wire_inquiry asked;
    world_reply_value(world, &copy, WIRE_KV_GET, NULL);
    world_expect_done(world, put + 1, CLIENT_OK, CLIENT_REASON_NONE);
    struct wire_reader in = wire_reader_of(buf_span(world->inquiry.message.payload));
    ck_assert(wire_inquiry_next(&in, &asked));
    ck_assert(asked.tag == first.message.request.tag && asked.left_ms == 0);
    ck_assert_uint_eq(world->inquiry.to.replica, first.to.replica);
    sent_free(&copy);
}
