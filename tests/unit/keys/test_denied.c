/* What the client's core makes of a key that is denied or refused. */
#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"

static void answer(struct world *world, enum wire_call_kind kind, enum wire_status status)
{
    struct sent sent = world_sent_kind(world, kind, 0);
    world_reply(world, &sent, status);
    sent_free(&sent);
}

TEST_CASE("keys", "denied", .timeout_s = 120);

TEST(test_denied_session_fails_every_write_that_waits_for_it)
{
    struct world *world = world_new(0, 1);
    uint64_t one = world_call(world, WIRE_KV_PUT, "a", "v"),
             two = world_call(world, WIRE_KV_PUT, "b", "v");
    answer(world, WIRE_CALL_OPEN, WIRE_STATUS_DENIED);
    world_expect_done(world, one, CLIENT_FAILED, CLIENT_REASON_DENIED);
    world_expect_done(world, two, CLIENT_FAILED, CLIENT_REASON_DENIED);
    world_free(world);
}

TEST(test_write_in_doubt_stays_unknown_when_it_is_denied)
{
    struct world *world = world_new(0, 1);
    uint64_t call = world_call(world, WIRE_KV_PUT, "a", "v");
    world_give_session(world, 0, 9);
    answer(world, WIRE_CALL_WRITE, WIRE_STATUS_IN_DOUBT);
    world_until_send(world);
    answer(world, WIRE_CALL_WRITE, WIRE_STATUS_DENIED);
    world_expect_done(world, call, CLIENT_UNKNOWN, CLIENT_REASON_DENIED);
    world_free(world);
}

TEST(test_client_that_is_shut_out_tells_sent_writes_from_others)
{
    struct world *world = world_new(0, 1);
    uint64_t sent = world_call(world, WIRE_KV_PUT, "a", "v");
    world_give_session(world, 0, 9);
    uint64_t read = world_call(world, WIRE_KV_GET, "a", NULL);
    uint64_t behind = world_call(world, WIRE_KV_PUT, "a", "w");
    world_forget(world);
    client_core_shut_out(world->core, world->now, 0, false, &world->out);
    world_carry_out(world);
    world_expect_done(world, sent, CLIENT_UNKNOWN, CLIENT_REASON_KEY);
    world_expect_done(world, read, CLIENT_FAILED, CLIENT_REASON_KEY);
    world_expect_done(world, behind, CLIENT_FAILED, CLIENT_REASON_KEY);
    world_free(world);
}
