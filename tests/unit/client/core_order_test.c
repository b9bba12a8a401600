/* Writes on one key travel together, and keep their order. */
#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"

enum { WRITES = 3 };

static struct world *world;
static uint64_t calls[WRITES];
static struct sent sends[WRITES]; /* the last one of each call */

static void expect_send(int call, uint64_t number, uint8_t gap)
{
    sent_free(&sends[call]);
    sends[call] = world_sent_kind(world, WIRE_CALL_WRITE, 0);
    ck_assert_uint_eq(sends[call].message.request.number, number);
    ck_assert_uint_eq(sends[call].message.request.gap, gap);
}

static void expect_all(void)
{
    for (int i = 0; i < WRITES; i++)
        expect_send(i, (uint64_t)i + 1, i > 0);
}

static void setup(void)
{
    world = world_new(0, 1);
    for (int i = 0; i < WRITES; i++)
        calls[i] = world_call(world, WIRE_KV_PUT, "k", "v");
    world_give_session(world, 0, 9);
    expect_all();
}

static void teardown(void)
{
    for (int i = 0; i < WRITES; i++)
        sent_free(&sends[i]);
    world_free(world);
}

static void finish(int call)
{
    world_reply_value(world, &sends[call], WIRE_KV_PUT, NULL);
    world_expect_done(world, calls[call], CLIENT_OK, CLIENT_REASON_NONE);
}

static void cancel(int call, enum client_outcome outcome)
{
    client_core_cancel(world->core, world->now, calls[call], &world->out);
    world_carry_out(world);
    world_expect_done(world, calls[call], outcome, CLIENT_REASON_CANCELLED);
}

TEST_CASE("client", "core_order", .setup = setup, .teardown = teardown);

TEST(test_writes_on_one_key_are_sent_once_and_together)
{
    for (int i = 0; i < WRITES; i++)
        finish(i);
}

TEST_LOOP(test_write_whose_answer_comes_out_of_turn_is_sent_again_in_its_turn, 0, 2)
{
    world_reply(world, &sends[1], _i == 0 ? WIRE_STATUS_OK : WIRE_STATUS_BUSY);
    world_expect_nothing(world);
    finish(0);
    expect_send(1, 2, 0);
    expect_send(2, 3, 1);
}

TEST(test_older_group_gets_the_writes_one_after_the_other)
{
    world_reply(world, &sends[2], WIRE_STATUS_MALFORMED);
    finish(0);
    world_reply(world, &sends[1], WIRE_STATUS_MALFORMED);
    expect_send(1, 2, 0);
    world_expect_nothing(world);
    finish(1);
    expect_send(2, 3, 0);
    finish(2);
}

TEST_LOOP(test_write_that_was_sent_ahead_is_unknown_unless_it_was_refused, 0, 3)
{
    if (_i > 0)
        world_reply(world, &sends[1], _i == 1 ? WIRE_STATUS_IN_DOUBT : WIRE_STATUS_BUSY);
    cancel(1, _i < 2 ? CLIENT_UNKNOWN : CLIENT_FAILED);
    cancel(2, _i < 2 ? CLIENT_UNKNOWN : CLIENT_FAILED);
}

TEST(test_writes_behind_one_whose_session_is_gone_begin_again_with_it)
{
    world_reply(world, &sends[0], WIRE_STATUS_GONE);
    world_until_send(world);
    world_give_session(world, 0, 10);
    expect_send(0, 1, 0);
    finish(0);
    expect_send(1, 2, 0);
    expect_send(2, 3, 1);
    ck_assert_uint_eq(sends[2].message.request.session, 10);
}

TEST(test_writes_on_one_key_stay_within_the_window_of_their_session)
{
    for (int i = 0; i < WIRE_SESSION_WINDOW; i++)
        world_call(world, WIRE_KV_PUT, "k", "v");
    ck_assert_uint_eq(world->send_count, WIRE_SESSION_WINDOW - WRITES);
    world_forget(world);
}
