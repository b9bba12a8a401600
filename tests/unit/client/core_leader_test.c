/* What the client core does while a leader is silent: it asks others who leads. */
#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"

enum { SESSION = 9, ROUND = 5 };

/* Three replicas; the one that is asked leads in ROUND, has said so, and is owed a put. */
static struct world *world_with_put(uint64_t *call, struct sent *sent)
{
    struct world *world = world_new(0, 3);
    world_call(world, WIRE_KV_GET, "k", NULL);
    struct sent read = world_sent_kind(world, WIRE_CALL_READ, 0);
    if (read.to.replica != 0) {
        world_hint(world, &read, 0, ROUND);
        sent_free(&read);
        read = world_sent_kind(world, WIRE_CALL_READ, 0);
    }
    world_reply_value(world, &read, WIRE_KV_GET, NULL);
    sent_free(&read);
    buf_unref(&world->dones[0].result);
    world->done_count = 0;
    *call = world_call(world, WIRE_KV_PUT, "k", "v");
    world_give_session(world, 0, SESSION);
    *sent = world_sent_kind(world, WIRE_CALL_WRITE, 0);
    ck_assert_uint_eq(sent->to.replica, 0);
    return world;
}

static void end(struct world *world, struct sent *sent)
{
    sent_free(sent);
    world_forget(world);
    world_free(world);
}

TEST_CASE("client", "core_leader");

TEST(test_core_asks_another_replica_who_leads)
{
    uint64_t call;
    struct sent sent;
    struct world *world = world_with_put(&call, &sent);
    world_call(world, WIRE_KV_GET, "other", NULL);
    world_forget(world);
    world_pass(world, CLIENT_ASK_AFTER - 1);
    ck_assert_uint_eq(world->questions, 0);
    world_pass(world, 1);
    ck_assert_uint_eq(world->questions, 1); /* for all calls */
    ck_assert_uint_ne(world->question.to.replica, 0);
    world_expect_nothing(world);
    end(world, &sent);
}

TEST(test_core_asks_in_turn_and_ever_more_rarely)
{
    uint64_t call;
    struct sent sent;
    struct world *world = world_with_put(&call, &sent);
    bool asked[3] = {false};
    wire_time last = 0, gap = 0;
    while (gap < 2 * WIRE_SECOND) {
        uint32_t before = world->questions;
        while (world->questions == before) {
            world_pass(world, WIRE_MS);
            world_forget(world);
        }
        ck_assert_int_ge(world->now - last, CLIENT_ASK_AFTER);
        ck_assert_int_ge(world->now - last, gap);
        gap = last == 0 ? 0 : world->now - last;
        last = world->now;
        asked[world->question.to.replica] = true;
        world_name_leader(world, 0, ROUND);
    }
    ck_assert(asked[1] && asked[2]);
    end(world, &sent);
}

TEST(test_core_asks_nobody_about_a_leader_that_answers)
{
    uint64_t call;
    struct sent sent;
    struct world *world = world_with_put(&call, &sent); /* a put that takes long */
    for (int i = 0; i < 9; i++) {
        world_call(world, WIRE_KV_GET, "other", NULL);
        world_pass(world, 100 * WIRE_MS);
        struct sent read = world_sent_kind(world, WIRE_CALL_READ, 0);
        world_reply_value(world, &read, WIRE_KV_GET, NULL);
        sent_free(&read);
        buf_unref(&world->dones[0].result);
        world->done_count = 0;
    }
    ck_assert_uint_eq(world->questions, 0);
    end(world, &sent);
}

/* A replica without a leader holds each call for a while, and may refuse it after its timeout. */
TEST(test_core_leaves_a_replica_whose_refusals_all_come_too_late)
{
    uint64_t call;
    struct sent sent;
    struct world *world = world_with_put(&call, &sent);
    const wire_time began = world->now;
    for (bool has_left = false; !has_left;) {
        ck_assert_int_lt(world->now - began, 2 * CLIENT_TRY_TIMEOUT);
        uint64_t get = world_call_for(world, WIRE_KV_GET, "other", NULL, 150 * WIRE_MS);
        world_until_send(world);
        struct sent read = world_sent(world);
        has_left = read.to.replica != 0;
        world_pass(world, 150 * WIRE_MS);
        world_expect_done(world, get, CLIENT_FAILED, CLIENT_REASON_TIMEOUT);
        world_reply(world, &read, WIRE_STATUS_NOT_LEADER);
        sent_free(&read);
        world_forget(world);
    }
    ck_assert_uint_gt(world->questions, 0);
    end(world, &sent);
}

/* The call keeps its number, and its outcome stays unknown should the session be gone. */
TEST_LOOP(test_core_moves_to_a_newer_leader_at_once, 0, 3)
{
    uint64_t call;
    struct sent first;
    struct world *world = world_with_put(&call, &first);
    world_pass(world, CLIENT_ASK_AFTER);
    world_name_leader(world, 2, ROUND + 1);
    struct sent sent = world_sent_kind(world, WIRE_CALL_WRITE, 0);
    ck_assert_uint_eq(sent.to.replica, 2);
    ck_assert_uint_eq(sent.message.request.session, SESSION);
    ck_assert_uint_eq(sent.message.request.number, first.message.request.number);
    if (_i == 0) {
        world_reply_value(world, &sent, WIRE_KV_PUT, NULL);
        world_expect_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
    } else if (_i == 1) {
        world_reply_value(world, &first, WIRE_KV_PUT, NULL); /* it was only slow */
        world_expect_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
    } else {
        world_reply(world, &sent, WIRE_STATUS_GONE);
        world_expect_done(world, call, CLIENT_UNKNOWN, CLIENT_REASON_SESSION_GONE);
    }
    sent_free(&first);
    end(world, &sent);
}

/* What does not make it move: the same leader, an older one, none, and one that there is not. */
TEST_LOOP(test_core_stays_with_a_leader_that_has_no_successor, 0, 4)
{
    static const struct {
        wire_replica leader;
        uint64_t round;
    } answers[] = {{0, ROUND}, {2, ROUND - 1}, {WIRE_NO_REPLICA, 0}, {7, ROUND + 1}};
    uint64_t call;
    struct sent sent;
    struct world *world = world_with_put(&call, &sent);
    world_pass(world, CLIENT_ASK_AFTER);
    world_name_leader(world, answers[_i].leader, answers[_i].round);
    world_expect_nothing(world);
    sent_free(&sent);
    world_pass(world, CLIENT_TRY_TIMEOUT / 2);
    world_tell_state(world, WIRE_CALL_MISSING);
    world_until_send(world);
    sent = world_sent_kind(world, WIRE_CALL_WRITE, 0);
    /* Nobody has to see the call who would only name the leader again. */
    ck_assert(_i == 0 ? sent.to.replica == 0 : sent.to.replica != 0);
    end(world, &sent);
}

TEST(test_core_learns_who_leads_from_servers_that_do_not_know_the_question)
{
    uint64_t call;
    struct sent sent;
    struct world *world = world_with_put(&call, &sent);
    world_pass(world, CLIENT_ASK_AFTER);
    struct wire_message reply = {
        .type = WIRE_MESSAGE_REPLY,
        .sender = {.cluster = WORLD_CLUSTER, .replica = world->question.to.replica}};
    reply.reply.tag = world->question.message.request.tag;
    reply.reply.status = WIRE_STATUS_MALFORMED;
    reply.reply.leader = 1;
    reply.reply.ballot = (struct wire_ballot){ROUND + 1, 1};
    client_core_receive(world->core, world->now, world->question.to, &reply, &world->out);
    world_carry_out(world);
    sent_free(&sent);
    sent = world_sent_kind(world, WIRE_CALL_WRITE, 0);
    ck_assert_uint_eq(sent.to.replica, 1);
    end(world, &sent);
}

TEST(test_core_asks_on_if_the_replica_that_it_asked_is_dead)
{
    uint64_t call;
    struct sent sent;
    struct world *world = world_with_put(&call, &sent);
    world_pass(world, CLIENT_ASK_AFTER);
    wire_replica dead = world->question.to.replica;
    world_unsent(world, &world->question);
    world_lose(world, world->question.to);
    world_pass(world, CLIENT_ASK_AFTER);
    ck_assert_uint_eq(world->questions, 2);
    ck_assert_uint_eq(world->question.to.replica, 3 - dead);
    world_name_leader(world, (wire_replica)(3 - dead), ROUND + 1); /* itself */
    sent_free(&sent);
    sent = world_sent_kind(world, WIRE_CALL_WRITE, 0);
    ck_assert_uint_eq(sent.to.replica, 3 - dead);
    end(world, &sent);
}

TEST(test_core_asks_nobody_where_there_is_one_replica)
{
    struct world *world = world_new(0, 1);
    world_call(world, WIRE_KV_GET, "k", NULL);
    world_pass(world, 3 * WIRE_SECOND);
    ck_assert_uint_eq(world->questions, 0);
    world_forget(world);
    world_free(world);
}

/* The managers were given in another order: places 0 and 1 are taken by managers 1 and 0. Manager 0
 * is dead, and the others name manager 1. */
TEST(test_core_does_not_wait_for_a_dead_manager_whose_place_is_the_leaders_number)
{
    enum { LEADER = 1, DEAD_PLACE = 1 };
    struct world *world = world_new(1, 3);
    world_call(world, WIRE_KV_GET, "k", NULL);
    struct sent sent = world_sent_kind(world, WIRE_CALL_READ, WIRE_GROUP_MANAGERS);
    for (int i = 0; i < 9 && sent.to.replica != DEAD_PLACE; i++) {
        world_unsent(world, &sent);
        sent_free(&sent);
        world_until_send(world);
        sent = world_sent_kind(world, WIRE_CALL_READ, WIRE_GROUP_MANAGERS);
    }
    ck_assert_uint_eq(sent.to.replica, DEAD_PLACE);
    wire_time since = world->now;
    while (sent.to.replica == DEAD_PLACE) {
        uint32_t before = world->questions;
        world_pass(world, WIRE_MS);
        if (world->questions != before) {
            wire_replica place = world->question.to.replica;
            struct wire_message reply = {
                .type = WIRE_MESSAGE_REPLY,
                .sender = {.group = WIRE_GROUP_MANAGERS, .replica = place == 0 ? LEADER : place}};
            reply.reply.tag = world->question.message.request.tag;
            reply.reply.status = WIRE_STATUS_NOT_LEADER;
            reply.reply.leader = LEADER;
            reply.reply.ballot = (struct wire_ballot){ROUND, LEADER};
            client_core_receive(world->core, world->now, world->question.to, &reply, &world->out);
            world_carry_out(world);
        }
        if (world->send_count > 0) {
            sent_free(&sent);
            sent = world_sent(world);
        }
    }
    ck_assert_int_le(world->now - since, CLIENT_TRY_TIMEOUT + CLIENT_BACKOFF_MAX);
    end(world, &sent);
}
