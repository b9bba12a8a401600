/* What the client core does while a server is slow: it inquires, and sends less. */
#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"

enum { SESSION = 9 };

static struct world *world;
static char large[CLIENT_LARGE_BYTES + 1];

/* The only replica owes the answer to call 1. */
static void setup(void)
{
    memset(large, 'v', CLIENT_LARGE_BYTES);
    world = world_new(0, 1);
    world_call(world, WIRE_KV_PUT, "k", "v");
    world_give_session(world, 0, SESSION);
    world_forget(world);
    world_pass(world, CLIENT_TRY_TIMEOUT / 2);
}

static void teardown(void)
{
    world_forget(world);
    world_free(world);
}

/* Returns the last call that the last inquiry names. */
static struct wire_inquiry last_asked(void)
{
    struct wire_reader in = wire_reader_of(buf_span(world->inquiry.message.payload));
    struct wire_inquiry last = {0}, next;
    while (wire_inquiry_next(&in, &next))
        last = next;
    return last;
}

TEST_CASE("client", "core_inquiry", .setup = setup, .teardown = teardown);

TEST_LOOP(test_core_sends_a_call_again_only_if_the_server_lacks_it, 0, 2)
{
    for (int i = 0; i < 20; i++) {
        if (_i == 0) /* else even the inquiries wait */
            world_tell_state(world, WIRE_CALL_PENDING);
        world_pass(world, CLIENT_TRY_TIMEOUT);
        world_expect_nothing(world);
    }
    ck_assert_uint_eq(client_core_counters(world->core)->inquiries, 21);
    world_tell_state(world, WIRE_CALL_MISSING);
    world_pass(world, CLIENT_TRY_TIMEOUT / 2);
    ck_assert_uint_eq(world->send_count, 1);
}

TEST(test_core_repeats_ever_more_seldom_to_an_older_server)
{
    unsigned repeats = 0; /* a bit for each second */
    for (int half = 2; half < 64; half++) {
        world_reply(world, &world->inquiry, WIRE_STATUS_MALFORMED);
        world_pass(world, CLIENT_TRY_TIMEOUT / 2);
        repeats |= (unsigned)world->send_count << half / 2;
        world_forget(world);
    }
    ck_assert_uint_eq(repeats, 0x88888888u | 1u << 1); /* at 1 s, 3 s, 7 s and then every 4 s */
}

/* The call may have been applied, and its answer lost. */
TEST_LOOP(test_no_answer_to_an_inquiry_ends_a_doubt, 0, 2)
{
    if (_i == 0)
        world_tell_state(world, WIRE_CALL_MISSING);
    else
        world_reply(world, &world->inquiry, WIRE_STATUS_MALFORMED);
    client_core_cancel(world->core, world->now, 1, &world->out);
    world_carry_out(world);
    world_expect_done(world, 1, CLIENT_UNKNOWN, CLIENT_REASON_CANCELLED);
    ck_assert_uint_eq(last_asked().left_ms, 0);
}

TEST(test_core_sends_less_to_an_overloaded_server_for_a_while)
{
    world_tell_state(world, WIRE_CALL_QUEUED);
    for (char key[] = "A"; key[0] <= 'Z'; key[0]++)
        world_call(world, WIRE_KV_GET, key, NULL);
    ck_assert_uint_eq(world->send_count, 15);
    world_pass(world, 2 * WIRE_SECOND);
    ck_assert_uint_eq(world->send_count, 26);
}

/* Answers the oldest send, a get. */
static void answer_get(void)
{
    struct sent sent = world_sent_kind(world, WIRE_CALL_READ, 0);
    world_reply_value(world, &sent, WIRE_KV_GET, NULL);
    world_expect_done(world, world->dones[0].call, CLIENT_OK, CLIENT_REASON_NONE);
    sent_free(&sent);
}

/* Teaches the core that an answer takes about 100 ms, and fills all places of its throttle. */
static void fill_throttle(void)
{
    for (int i = 0; i < 40; i++) {
        world_call(world, WIRE_KV_GET, "slow", NULL);
        world_pass(world, 100 * WIRE_MS);
        answer_get();
    }
    world_tell_state(world, WIRE_CALL_QUEUED);
    for (char key[] = "A"; world->send_count < 15; key[0]++)
        world_call(world, WIRE_KV_GET, key, NULL);
}

static const struct {
    int left_ms[3];    /* of the calls on the keys 0, 1 and 2; 0: no timeout */
    const char *order; /* in which they leave */
} BACKLOGS[] = {
    {{150, 900, 0}, "012"}, /* the first may still succeed */
    {{20, 900, 0}, "120"},  {{20, 150, 900}, "210"}, {{20, 0, 900}, "120"}, {{20, 40, 30}, "120"},
};

TEST_EACH(test_throttled_call_gives_way_if_its_timeout_comes_before_its_answer, BACKLOGS)
{
    fill_throttle();
    for (int i = 0; i < 3; i++)
        world_call_for(world, WIRE_KV_GET, (char[]){(char)('0' + i), 0}, NULL,
                       BACKLOGS[_i].left_ms[i] * WIRE_MS);
    for (int i = 0; i < 3; i++) {
        struct wire_kv_call call;
        answer_get();
        ck_assert_uint_eq(world->send_count, 15);
        wire_kv_call_decode(buf_span(world->sends[14].message.payload), &call);
        ck_assert_int_eq(call.key.data[0], BACKLOGS[_i].order[i]);
    }
}

TEST(test_write_that_was_only_announced_fails_for_certain)
{
    world_tell_state(world, WIRE_CALL_QUEUED);
    const uint64_t call = world_call_for(world, WIRE_KV_PUT, "l", large, WIRE_SECOND);
    ck_assert(last_asked().announced_bytes > CLIENT_LARGE_BYTES && last_asked().left_ms == 1000);
    world_pass(world, WIRE_SECOND);
    world_expect_done(world, call, CLIENT_FAILED, CLIENT_REASON_TIMEOUT);
    world_expect_nothing(world);
}

TEST_LOOP(test_announced_write_is_sent_when_the_server_asks_or_cannot_queue_it, 0, 4)
{
    world_tell_state(world, WIRE_CALL_QUEUED);
    world_call(world, WIRE_KV_PUT, "l", large);
    world_expect_nothing(world);
    if (_i == 0)
        world_reply(world, &(struct sent){.message.request.tag = last_asked().tag},
                    WIRE_STATUS_BUSY);
    else if (_i == 1)
        world_tell_state(world, WIRE_CALL_MISSING);
    else if (_i == 2)
        world_reply(world, &world->inquiry, WIRE_STATUS_MALFORMED);
    else
        world_unsent(world, &world->inquiry);
    ck_assert(world->send_count == 1 && world->sends[0].message.payload->size > CLIENT_LARGE_BYTES);
}
