/* A client that cannot reach the leader, and one whose link is full. */
#include "client/core/core_watch_inside.h"
#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"

enum { LEADER = 0, ROUND = 5 };

static struct world *world;

static void answer_ping(wire_replica from, enum wire_status status, bool is_forwarded,
                        wire_replica leader)
{
    const struct wire_message reply = {.type = WIRE_MESSAGE_REPLY,
                                       .sender = {.cluster = WORLD_CLUSTER, .replica = from},
                                       .reply = {.tag = REQUEST_PING_TAG,
                                                 .status = (uint8_t)status,
                                                 .is_forwarded = is_forwarded,
                                                 .leader = leader,
                                                 .ballot = {ROUND + leader, leader}}};
    client_core_receive(world->core, world->now, (struct client_endpoint){0, from}, &reply,
                        &world->out);
    world_carry_out(world);
}

static void setup(void)
{
    world = world_new(0, 3);
    answer_ping(LEADER, WIRE_STATUS_OK, false, LEADER);
}

static void teardown(void)
{
    world_expect_nothing(world);
    world_free(world);
}

/* Returns the send, without its payload. */
static struct sent expect_send(wire_replica to, unsigned kind)
{
    struct sent sent = world_sent(world);
    ck_assert_uint_eq(sent.to.replica, to);
    ck_assert_uint_eq(sent.message.request.kind, kind);
    sent_free(&sent);
    return sent;
}

static uint64_t put(const char *value)
{
    uint64_t call = world_call(world, WIRE_KV_PUT, "k", value);
    world_give_session(world, 0, 9);
    expect_send(LEADER, WIRE_CALL_WRITE);
    return call;
}

/* Returns the follower that the client tries. */
static wire_replica wait_for_forwarded_ping(void)
{
    world_pass(world, CLIENT_ASK_AFTER);
    ck_assert_uint_eq(world->ping.to.replica, LEADER);
    world_pass(world, CLIENT_ASK_AFTER);
    ck_assert_uint_eq(world->ping.message.request.kind, WIRE_CALL_TOPOLOGY | WIRE_CALL_FORWARDED);
    ck_assert_uint_ne(world->ping.to.replica, LEADER);
    return world->ping.to.replica;
}

static struct sent take_detour(unsigned kind)
{
    wire_replica relay = wait_for_forwarded_ping();
    answer_ping(relay, WIRE_STATUS_OK, true, LEADER);
    return expect_send(relay, kind | WIRE_CALL_FORWARDED);
}

static void watch(void)
{
    const struct client_watching what = {.topic.key = span_text("k")};
    client_core_watch(world->core, world->now, &what, &world->out);
    world_carry_out(world);
    expect_send(LEADER, WIRE_CALL_READ);
    world_pass(world, WIRE_SECOND);
}

TEST_CASE("client", "core_detour", .setup = setup, .teardown = teardown);

TEST(test_core_takes_a_detour_until_the_leader_answers_directly)
{
    struct client_detour detour;
    put("v");
    struct sent sent = take_detour(WIRE_CALL_WRITE);
    ck_assert_uint_eq(sent.message.request.number, 1);
    ck_assert(client_core_find_detour(world->core, world->now, &detour));
    ck_assert(detour.leader == LEADER && detour.relay == sent.to.replica);
    answer_ping(LEADER, WIRE_STATUS_OK, false, LEADER);
    world_call(world, WIRE_KV_GET, "other", NULL);
    expect_send(LEADER, WIRE_CALL_READ);
    ck_assert(!client_core_find_detour(world->core, world->now, &detour));
}

TEST(test_core_doubts_the_write_that_went_into_the_cut)
{
    uint64_t call = put("v");
    struct sent sent = take_detour(WIRE_CALL_WRITE);
    const struct wire_message gone = {
        .type = WIRE_MESSAGE_REPLY,
        .sender = {.cluster = WORLD_CLUSTER, .role = WIRE_ROLE_API, .replica = sent.to.replica},
        .reply = {.tag = sent.message.request.tag,
                  .status = WIRE_STATUS_GONE,
                  .leader = WIRE_NO_REPLICA,
                  .is_forwarded = true}};
    client_core_receive(world->core, world->now, sent.to, &gone, &world->out);
    world_carry_out(world);
    world_expect_done(world, call, CLIENT_UNKNOWN, CLIENT_REASON_SESSION_GONE);
}

TEST(test_core_takes_no_detour_through_an_older_server)
{
    put("v");
    answer_ping(wait_for_forwarded_ping(), WIRE_STATUS_MALFORMED, false, LEADER);
}

TEST(test_core_does_not_fail_a_call_that_its_relay_refuses)
{
    put("v");
    struct sent sent = take_detour(WIRE_CALL_WRITE);
    world_reply(world, &sent, WIRE_STATUS_MALFORMED);
}

TEST(test_core_keeps_its_detour_when_the_direct_connection_breaks)
{
    put("v");
    take_detour(WIRE_CALL_WRITE);
    world_lose(world, (struct client_endpoint){0, LEADER});
    world_pass(world, CLIENT_BACKOFF_MAX);
}

TEST(test_core_watch_takes_a_detour)
{
    watch();
    take_detour(WIRE_CALL_READ);
}

TEST(test_core_watch_leaves_a_stopped_leader)
{
    watch();
    answer_ping(wait_for_forwarded_ping(), WIRE_STATUS_NOT_LEADER, false, 2);
    expect_send(2, WIRE_CALL_READ);
}

TEST(test_core_repeats_no_value_that_is_still_leaving)
{
    static char value[CLIENT_LARGE_BYTES + 1];
    memset(value, 'v', CLIENT_LARGE_BYTES);
    put(value);
    for (int i = 0; i < 20; i++) {
        client_core_note_progress(world->core, world->now, (struct client_endpoint){0, LEADER},
                                  &world->out);
        world_pass(world, CLIENT_ASK_AFTER);
    }
    ck_assert_uint_eq(client_core_counters(world->core)->timeouts, 0);
    world_pass(world, CLIENT_TRY_TIMEOUT);
    world_tell_state(world,
                     WIRE_CALL_MISSING); /* the next replica does not queue the announced write */
    ck_assert_uint_eq(world->send_count, 1);
    world_forget(world);
}
