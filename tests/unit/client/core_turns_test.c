/* The client core where every replica answers reads: they take turns, and none is waited for. */
#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"

#define STEP (50 * WIRE_MS) /* from one read to the next */

/* Answers a read as a server with --reads spread does. */
static void answer(struct world *world, const struct sent *sent)
{
    struct wire_kv_answer nothing = {.found = false};
    struct wire_writer bytes = {0};
    struct wire_message reply = {.type = WIRE_MESSAGE_REPLY, .sender = {.cluster = WORLD_CLUSTER}};
    wire_kv_answer_encode(WIRE_KV_GET, &nothing, &bytes);
    reply.reply.tag = sent->message.request.tag;
    reply.reply.status = WIRE_STATUS_OK;
    reply.reply.leader = 0;
    reply.reply.ballot = (struct wire_ballot){5, 0};
    reply.reply.spreads = true;
    reply.payload = wire_writer_take(&bytes);
    client_core_receive(world->core, world->now, sent->to, &reply, &world->out);
    wire_message_clear(&reply);
    wire_writer_free(&bytes);
    world_carry_out(world);
}

/* Refuses one as a follower does that answers reads, but cannot answer this one. */
static void send_to_leader(struct world *world, const struct sent *sent)
{
    struct wire_message reply = {.type = WIRE_MESSAGE_REPLY, .sender = {.cluster = WORLD_CLUSTER}};
    reply.reply.tag = sent->message.request.tag;
    reply.reply.status = WIRE_STATUS_NOT_LEADER;
    reply.reply.leader = 0;
    reply.reply.ballot = (struct wire_ballot){5, 0};
    reply.reply.is_for_leader = true;
    client_core_receive(world->core, world->now, sent->to, &reply, &world->out);
    world_carry_out(world);
}

static bool take_end(struct world *world)
{
    if (world->done_count == 0)
        return false;
    ck_assert_uint_eq(world->done_count, 1);
    ck_assert_int_eq(world->dones[0].outcome, CLIENT_OK);
    buf_unref(&world->dones[0].result);
    world->done_count = 0;
    return true;
}

/* One read, which the silent replica does not answer. How long it took; copies: what the silent one
 * got of it. */
static wire_time read_past(struct world *world, wire_replica silent, unsigned *copies)
{
    wire_time began = world->now;
    *copies = 0;
    world_call(world, WIRE_KV_GET, "k", NULL);
    while (!take_end(world)) {
        if (world->send_count == 0)
            world_until_send(world);
        struct sent sent = world_sent_kind(world, WIRE_CALL_READ, 0);
        if (sent.to.replica == silent)
            ++*copies;
        else
            answer(world, &sent);
        sent_free(&sent);
    }
    return world->now - began;
}

/* Three replicas that all answer reads, and replica 0 leads. */
static struct world *world_of_turns(void)
{
    unsigned copies;
    struct world *world = world_new(0, 3);
    for (int i = 0; i < 4; i++)
        ck_assert_int_eq(read_past(world, WIRE_NO_REPLICA, &copies), 0);
    return world;
}

TEST_CASE("client", "core_turns");

TEST(test_core_spreads_reads)
{
    struct world *world = world_of_turns();
    unsigned copies = 0, all = 0;
    for (int i = 0; i < 30; i++) {
        world_call(world, WIRE_KV_GET, "k", NULL);
        struct sent sent = world_sent_kind(world, WIRE_CALL_READ, 0);
        copies += sent.to.replica == 1;
        all++;
        answer(world, &sent);
        sent_free(&sent);
        ck_assert(take_end(world));
    }
    ck_assert_uint_eq(copies, all / 3);
    world_free(world);
}

/* For two minutes: one read waits, and not for long. */
TEST(test_core_soon_leaves_a_silent_replica_alone)
{
    struct world *world = world_of_turns();
    unsigned waits = 0, tries = 0;
    wire_time last_try = 0, gap = 0, longest = 0;
    for (wire_time end = world->now + 120 * WIRE_SECOND; world->now < end;) {
        unsigned copies;
        wire_time took = read_past(world, 1, &copies);
        waits += took > 0;
        longest = took > longest ? took : longest;
        ck_assert_uint_le(copies, 1);
        if (copies > 0) {
            ck_assert_int_ge(world->now - last_try + 3 * STEP, gap);
            gap = last_try == 0 ? 0 : world->now - last_try;
            last_try = world->now;
            tries++;
        }
        world_pass(world, STEP);
    }
    ck_assert_uint_eq(waits, 1);
    ck_assert_int_le(longest, CLIENT_ASK_AFTER);
    ck_assert_uint_le(tries, 20);
    ck_assert_uint_ge(tries, 12);
    world_free(world);
}

TEST(test_core_reads_again_where_a_replica_is_back)
{
    struct world *world = world_of_turns();
    unsigned copies, seen = 0;
    for (int i = 0; i < 300; i++) { /* three seconds */
        read_past(world, 1, &copies);
        world_pass(world, 10 * WIRE_MS);
    }
    for (int i = 0; i < 900; i++) {
        world_call(world, WIRE_KV_GET, "k", NULL);
        while (world->send_count > 0) {
            struct sent sent = world_sent_kind(world, WIRE_CALL_READ, 0);
            seen += sent.to.replica == 1;
            answer(world, &sent);
            sent_free(&sent);
        }
        ck_assert(take_end(world));
        world_pass(world, 10 * WIRE_MS);
    }
    ck_assert_uint_gt(seen, 100);
    world_free(world);
}

/* It goes to the leader at once, and the follower keeps its turns. */
TEST(test_core_asks_the_leader_what_a_follower_cannot_answer)
{
    struct world *world = world_of_turns();
    unsigned refused = 0;
    for (int i = 0; i < 30; i++) {
        world_call(world, WIRE_KV_GET, "k", NULL);
        struct sent sent = world_sent_kind(world, WIRE_CALL_READ, 0);
        if (sent.to.replica != 0) {
            send_to_leader(world, &sent);
            sent_free(&sent);
            sent = world_sent_kind(world, WIRE_CALL_READ, 0);
            ck_assert_uint_eq(sent.to.replica, 0);
            refused++;
        }
        answer(world, &sent);
        sent_free(&sent);
        ck_assert(take_end(world));
    }
    ck_assert_uint_eq(refused, 20);
    world_free(world);
}

/* All are slow: asking elsewhere makes them slower still, so that ends. */
TEST(test_core_gives_slow_replicas_more_time)
{
    struct world *world = world_of_turns();
    unsigned sends = 0;
    for (int i = 0; i < 40; i++) {
        world_call(world, WIRE_KV_GET, "k", NULL);
        world_pass(world, CLIENT_ASK_AFTER * 3 / 2);
        sends = (unsigned)world->send_count;
        while (world->send_count > 0) {
            struct sent sent = world_sent_kind(world, WIRE_CALL_READ, 0);
            answer(world, &sent);
            sent_free(&sent);
        }
        ck_assert(take_end(world));
        if (i > 5)
            ck_assert_uint_le(sends, 2);
        if (i == 0)
            ck_assert_uint_eq(sends, 2);
        if (i == 1)
            ck_assert_uint_eq(sends, 1);
    }
    world_free(world);
}
