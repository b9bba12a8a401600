/* Retries of the client core: leaders, redirects, back-off, doubt. */
#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"

/* A world with a session in which one put has been sent. */
static struct world *world_with_put(uint8_t rf, uint64_t *call, struct sent *sent)
{
    struct world *world = world_new(0, rf);
    *call = world_call(world, WIRE_KV_PUT, "k", "v");
    world_give_session(world, 0, 9);
    *sent = world_sent_kind(world, WIRE_CALL_WRITE, 0);
    return world;
}

/* Gives up the old send and waits for the next one of the same call. */
static void next_send(struct world *world, struct sent *sent, enum wire_call_kind kind)
{
    sent_free(sent);
    world_until_send(world);
    *sent = world_sent_kind(world, kind, 0);
}

static wire_replica other_than(wire_replica replica, uint8_t rf, unsigned step)
{
    return (wire_replica)((replica + step) % rf);
}

TEST_CASE("client", "core_retry");

TEST(test_core_follows_a_hint_with_a_newer_ballot_at_once)
{
    struct world *world = world_new(0, 5);
    uint64_t call = world_call(world, WIRE_KV_GET, "k", NULL);
    struct sent sent = world_sent_kind(world, WIRE_CALL_READ, 0);
    wire_replica leader = other_than(sent.to.replica, 5, 3);
    world_hint(world, &sent, leader, 7);
    sent_free(&sent);
    sent = world_sent_kind(world, WIRE_CALL_READ, 0); /* no time has passed */
    ck_assert_uint_eq(sent.to.replica, leader);
    world_reply_value(world, &sent, WIRE_KV_GET, NULL);
    sent_free(&sent);
    world_expect_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
    /* The next call goes there straight. */
    world_call(world, WIRE_KV_GET, "k", NULL);
    sent = world_sent_kind(world, WIRE_CALL_READ, 0);
    ck_assert_uint_eq(sent.to.replica, leader);
    sent_free(&sent);
    world_free(world);
}

TEST(test_core_waits_and_goes_round_when_the_hint_is_old)
{
    struct world *world = world_new(0, 5);
    world_call(world, WIRE_KV_GET, "k", NULL);
    struct sent sent = world_sent_kind(world, WIRE_CALL_READ, 0);
    wire_replica first = sent.to.replica;
    world_hint(world, &sent, other_than(first, 5, 2), 7);
    sent_free(&sent);
    sent = world_sent_kind(world, WIRE_CALL_READ, 0);
    world_hint(world, &sent, other_than(first, 5, 3), 6);
    world_expect_nothing(world);
    ck_assert_int_gt(client_core_deadline(world->core), world->now);
    next_send(world, &sent, WIRE_CALL_READ);
    ck_assert_uint_eq(sent.to.replica, other_than(first, 5, 1));
    ck_assert_uint_eq(client_core_counters(world->core)->hints_ignored, 1);
    sent_free(&sent);
    world_free(world);
}

TEST(test_core_does_not_follow_a_replica_that_names_itself)
{
    struct world *world = world_new(0, 3);
    world_call(world, WIRE_KV_GET, "k", NULL);
    struct sent sent = world_sent_kind(world, WIRE_CALL_READ, 0);
    wire_replica first = sent.to.replica;
    world_hint(world, &sent, first, 7);
    world_expect_nothing(world);
    next_send(world, &sent, WIRE_CALL_READ);
    ck_assert_uint_eq(sent.to.replica, other_than(first, 3, 1));
    sent_free(&sent);
    world_free(world);
}

TEST(test_core_asks_a_leader_that_was_not_ready_again_soon)
{
    struct world *world = world_new(0, 5);
    world_call(world, WIRE_KV_GET, "k", NULL);
    struct sent sent = world_sent_kind(world, WIRE_CALL_READ, 0);
    wire_replica leader = other_than(sent.to.replica, 5, 2);
    world_hint(world, &sent, leader, 7);
    sent_free(&sent);
    sent = world_sent_kind(world, WIRE_CALL_READ, 0);
    ck_assert_uint_eq(sent.to.replica, leader);
    wire_time start = world->now;
    world_hint(world, &sent, leader, 7);
    next_send(world, &sent, WIRE_CALL_READ);
    ck_assert_uint_ne(sent.to.replica, leader);
    world_hint(world, &sent, leader, 7);
    world_expect_nothing(world); /* no news: not without a pause */
    next_send(world, &sent, WIRE_CALL_READ);
    ck_assert_uint_eq(sent.to.replica, leader);
    ck_assert_int_lt(world->now - start, 4 * CLIENT_BACKOFF_MIN);
    sent_free(&sent);
    world_free(world);
}

TEST(test_core_gives_every_replica_its_turn_while_all_name_a_dead_one)
{
    struct world *world = world_new(0, 5);
    unsigned visits[5] = {0};
    world_call(world, WIRE_KV_GET, "k", NULL);
    wire_replica dead = other_than(world->sends[0].to.replica, 5, 2);
    for (int i = 0; i < 20; i++) {
        if (world->send_count == 0)
            world_until_send(world);
        struct sent sent = world_sent_kind(world, WIRE_CALL_READ, 0);
        visits[sent.to.replica]++;
        if (sent.to.replica == dead)
            world_unsent(world, &sent);
        else
            world_hint(world, &sent, dead, 7);
        sent_free(&sent);
    }
    for (int i = 0; i < 5; i++)
        ck_assert_uint_ge(visits[i], 2);
    world_forget(world);
    world_free(world);
}

TEST_LOOP(test_core_says_that_the_one_who_leads_was_not_given, 0, 2)
{
    struct world *world = world_new(1, 1);
    world_call(world, WIRE_KV_GET, "k", NULL);
    struct sent sent = world_sent_kind(world, WIRE_CALL_READ, WIRE_GROUP_MANAGERS);
    world_hint(world, &sent, (wire_replica)_i, 7); /* 0: it is m.1, say, and m.0 leads */
    sent_free(&sent);
    ck_assert_int_eq(client_core_health(world->core).trouble, CLIENT_TROUBLE_NOT_GIVEN);
    world_forget(world);
    world_free(world);
}

/* Sends within a second when each replica answers at once that the next one leads; ballots rise by
 * `step` an answer. */
static int sends_of_a_loop(uint64_t step)
{
    struct world *world = world_new(0, 2);
    world_call(world, WIRE_KV_GET, "k", NULL);
    wire_time end = world->now + WIRE_SECOND;
    uint64_t round = 5;
    int sends = 0;
    while (world->now < end) {
        if (world->send_count == 0)
            world_until_send(world);
        struct sent sent = world_sent_kind(world, WIRE_CALL_READ, 0);
        world_hint(world, &sent, other_than(sent.to.replica, 2, 1), round);
        round += step;
        sent_free(&sent);
        sends++;
        ck_assert_int_lt(sends, 1000);
    }
    ck_assert_int_eq(client_core_health(world->core).trouble, CLIENT_TROUBLE_NO_LEADER);
    world_forget(world);
    world_free(world);
    return sends;
}

TEST(test_core_does_not_loop_between_two_that_name_each_other)
{
    ck_assert_int_lt(sends_of_a_loop(0), 25);
    ck_assert_int_lt(sends_of_a_loop(1), 25 * (CLIENT_HOPS_MAX + 1));
}

TEST(test_core_keeps_the_number_over_all_sends)
{
    uint64_t call;
    struct sent sent;
    struct world *world = world_with_put(3, &call, &sent);
    static const enum wire_status refusals[] = {WIRE_STATUS_NOT_LEADER, WIRE_STATUS_BUSY,
                                                WIRE_STATUS_FULL, WIRE_STATUS_IN_DOUBT};
    uint64_t tag = sent.message.request.tag;
    for (int i = 0; i < 4; i++) {
        world_reply(world, &sent, refusals[i]);
        next_send(world, &sent, WIRE_CALL_WRITE);
        ck_assert_uint_eq(sent.message.request.session, 9);
        ck_assert_uint_eq(sent.message.request.number, 1);
        ck_assert_uint_ne(sent.message.request.tag, tag);
        tag = sent.message.request.tag;
    }
    world_lose(world, sent.to);
    next_send(world, &sent, WIRE_CALL_WRITE);
    next_send(world, &sent, WIRE_CALL_WRITE); /* a time-out */
    ck_assert_uint_eq(sent.message.request.number, 1);
    world_reply_value(world, &sent, WIRE_KV_PUT, NULL);
    sent_free(&sent);
    world_expect_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
    const struct client_counters *counters = client_core_counters(world->core);
    ck_assert_uint_eq(counters->retries, 6);
    ck_assert_uint_eq(counters->timeouts, 1);
    ck_assert_uint_eq(counters->lost, 1);
    ck_assert_int_eq(client_core_health(world->core).trouble, CLIENT_TROUBLE_NONE);
    world_free(world);
}

TEST(test_core_stays_with_a_busy_replica)
{
    struct world *world = world_new(0, 3);
    world_call(world, WIRE_KV_GET, "k", NULL);
    struct sent sent = world_sent_kind(world, WIRE_CALL_READ, 0);
    wire_replica first = sent.to.replica;
    wire_time longest = 0;
    for (int i = 0; i < 20; i++) {
        wire_time before = world->now;
        world_reply(world, &sent, WIRE_STATUS_BUSY);
        next_send(world, &sent, WIRE_CALL_READ);
        ck_assert_uint_eq(sent.to.replica, first);
        ck_assert_int_ge(world->now - before, CLIENT_BACKOFF_MIN / 2);
        if (world->now - before > longest)
            longest = world->now - before;
    }
    ck_assert_int_gt(longest, CLIENT_BACKOFF_MAX / 2);
    ck_assert_int_le(longest, CLIENT_BACKOFF_MAX);
    sent_free(&sent);
    world_free(world);
}

TEST(test_core_goes_on_under_a_new_session_if_every_send_was_refused)
{
    uint64_t call;
    struct sent sent;
    struct world *world = world_with_put(3, &call, &sent);
    uint64_t second = world_call(world, WIRE_KV_PUT, "other", "v");
    struct sent other = world_sent_kind(world, WIRE_CALL_WRITE, 0);
    world_reply(world, &sent, WIRE_STATUS_NOT_LEADER);
    next_send(world, &sent, WIRE_CALL_WRITE);
    world_unsent(world, &sent);
    world_reply(world, &other, WIRE_STATUS_NOT_LEADER);
    next_send(world, &sent, WIRE_CALL_WRITE);
    sent_free(&other);
    other = world_sent_kind(world, WIRE_CALL_WRITE, 0);
    world_reply(world, &other,
                WIRE_STATUS_BUSY); /* is about to be sent again when the news comes */
    sent_free(&other);
    world_expect_nothing(world);
    world_reply(world, &sent, WIRE_STATUS_GONE);
    sent_free(&sent);
    world_until_send(world);
    world_give_session(world, 0, 10);
    for (uint64_t number = 1; number <= 2; number++) {
        sent = world_sent_kind(world, WIRE_CALL_WRITE, 0);
        ck_assert_uint_eq(sent.message.request.session, 10);
        ck_assert_uint_eq(sent.message.request.number, number);
        world_reply_value(world, &sent, WIRE_KV_PUT, NULL);
        sent_free(&sent);
    }
    world_expect_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
    world_expect_done(world, second, CLIENT_OK, CLIENT_REASON_NONE);
    world_free(world);
}

/* Else clients that outnumber a group's sessions would end each other's for ever. */
TEST(test_core_pauses_longer_while_each_new_session_ends_at_once)
{
    uint64_t call;
    struct sent sent;
    struct world *world = world_with_put(3, &call, &sent);
    wire_time pause = 0;
    for (uint64_t session = 10; session <= 20; session++) {
        ck_assert_int_le(pause, CLIENT_BACKOFF_MAX);
        wire_time refused = world->now;
        world_reply(world, &sent, WIRE_STATUS_GONE);
        sent_free(&sent);
        world_until_send(world);
        pause = world->now - refused;
        world_give_session(world, 0, session);
        sent = world_sent_kind(world, WIRE_CALL_WRITE, 0);
    }
    ck_assert_int_ge(pause, WIRE_SECOND);
    sent_free(&sent);
    world_free(world);
}

/* What puts a send in doubt. */
enum doubt { DOUBT_TIMEOUT, DOUBT_LOST, DOUBT_IN_DOUBT, DOUBTS };

TEST_LOOP(test_core_does_not_know_what_became_of_a_doubtful_write_of_a_gone_session, 0, DOUBTS)
{
    uint64_t call;
    struct sent sent;
    struct world *world = world_with_put(3, &call, &sent);
    if (_i == DOUBT_LOST)
        world_lose(world, sent.to);
    else if (_i == DOUBT_IN_DOUBT)
        world_reply(world, &sent, WIRE_STATUS_IN_DOUBT);
    next_send(world, &sent, WIRE_CALL_WRITE);
    /* A later refusal takes nothing back. */
    world_reply(world, &sent, WIRE_STATUS_NOT_LEADER);
    next_send(world, &sent, WIRE_CALL_WRITE);
    world_reply(world, &sent, WIRE_STATUS_GONE);
    sent_free(&sent);
    world_expect_done(world, call, CLIENT_UNKNOWN, CLIENT_REASON_SESSION_GONE);
    world_free(world);
}

TEST(test_core_takes_a_late_refusal_for_nothing)
{
    uint64_t call;
    struct sent early;
    struct world *world = world_with_put(3, &call, &early);
    world_until_send(world); /* timed out */
    struct sent sent = world_sent_kind(world, WIRE_CALL_WRITE, 0);
    world_reply(world, &early, WIRE_STATUS_NOT_LEADER);
    world_expect_nothing(world);
    world_reply(world, &sent, WIRE_STATUS_GONE);
    world_expect_done(world, call, CLIENT_UNKNOWN, CLIENT_REASON_SESSION_GONE);
    sent_free(&early);
    sent_free(&sent);
    world_free(world);
}

TEST(test_core_takes_a_stale_write_for_unknown)
{
    uint64_t call;
    struct sent sent;
    struct world *world = world_with_put(3, &call, &sent);
    world_reply(world, &sent, WIRE_STATUS_STALE);
    sent_free(&sent);
    world_expect_done(world, call, CLIENT_UNKNOWN, CLIENT_REASON_STALE);
    world_free(world);
}

TEST(test_core_accepts_the_answer_to_an_earlier_send_once)
{
    uint64_t call;
    struct sent early;
    struct world *world = world_with_put(3, &call, &early);
    world_until_send(world); /* timed out */
    struct sent sent = world_sent_kind(world, WIRE_CALL_WRITE, 0);
    ck_assert_uint_ne(sent.to.replica, early.to.replica);
    world_reply_value(world, &early, WIRE_KV_PUT, "old");
    world_expect_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
    world_reply_value(world, &sent, WIRE_KV_PUT, "old");
    world_reply_value(world, &early, WIRE_KV_PUT, "old");
    world_expect_nothing(world);
    ck_assert_uint_eq(client_core_counters(world->core)->late, 1);
    ck_assert_uint_eq(client_core_counters(world->core)->duplicates, 2);
    sent_free(&early);
    sent_free(&sent);
    world_free(world);
}

/* The key that a write is about. */
static char key_written(const struct sent *sent)
{
    struct wire_kv_call call;
    ck_assert_int_eq(sent->message.request.kind, WIRE_CALL_WRITE);
    ck_assert_int_eq(wire_kv_call_decode(buf_span(sent->message.payload), &call), WIRE_OK);
    return (char)call.key.data[0];
}

/* Session 5 is gone, which one of two writes under it was told, and session 6 is in use: whatever the other one is
 * told, and that is the last word on session 5, the next write goes under session 6, beside the first. */
TEST_LOOP(test_core_heeds_the_session_before_no_more, 0, WIRE_STATUS_COUNT)
{
    struct world *world = world_new(0, 3);
    world_call(world, WIRE_KV_PUT, "a", "1");
    world_give_session(world, 0, 5);
    world_call(world, WIRE_KV_PUT, "b", "1");
    struct sent first = world_sent(world), second = world_sent(world);
    world_reply(world, &first, WIRE_STATUS_GONE);
    sent_free(&first);
    world_until_send(world);
    world_give_session(world, 0, 6);
    world_forget(world); /* the first again */
    if (_i == WIRE_STATUS_OK)
        world_reply_value(world, &second, WIRE_KV_PUT, NULL);
    else
        world_reply(world, &second, (enum wire_status)_i);
    sent_free(&second);
    world_call(world, WIRE_KV_PUT, "c", "1");
    char key;
    do {
        if (world->send_count == 0)
            world_until_send(world);
        struct sent sent = world_sent(world);
        key = key_written(&sent);
        if (key == 'c') {
            ck_assert_uint_eq(sent.message.request.session, 6);
            ck_assert_uint_eq(sent.message.request.lowest, 1);
        }
        sent_free(&sent);
    } while (key != 'c');
    world_forget(world);
    if (world->done_count > 0) {
        buf_unref(&world->dones[0].result);
        world->done_count--;
    }
    world_free(world);
}

TEST(test_core_drops_answers_of_strangers)
{
    struct world *world = world_new(1, 1);
    uint64_t call = world_call(world, WIRE_KV_GET, "k", NULL);
    world_give_map(world);
    struct sent sent = world_sent_kind(world, WIRE_CALL_READ, 0);
    struct wire_message reply = {.type = WIRE_MESSAGE_REPLY};
    reply.sender.cluster = WORLD_CLUSTER + 1;
    reply.reply.tag = sent.message.request.tag;
    reply.reply.status = WIRE_STATUS_MALFORMED;
    client_core_receive(world->core, world->now, sent.to, &reply, &world->out);
    reply.sender.cluster = WORLD_CLUSTER;
    reply.sender.group = 3;
    client_core_receive(world->core, world->now, sent.to, &reply, &world->out);
    client_core_receive(world->core, world->now, (struct client_endpoint){3, 0}, &reply,
                        &world->out);
    reply.type = WIRE_MESSAGE_STATUS;
    client_core_receive(world->core, world->now, sent.to, &reply, &world->out);
    ck_assert_uint_eq(world->out.count, 0);
    ck_assert_uint_eq(client_core_counters(world->core)->strangers, 4);
    world_reply_value(world, &sent, WIRE_KV_GET, NULL);
    world_expect_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
    sent_free(&sent);
    world_free(world);
}

TEST(test_core_moves_all_calls_away_from_a_lost_replica_with_one_pause)
{
    struct world *world = world_new(0, 3);
    world_call(world, WIRE_KV_GET, "a", NULL);
    world_call(world, WIRE_KV_GET, "b", NULL);
    world_call(world, WIRE_KV_GET, "c", NULL);
    wire_replica first = world->sends[0].to.replica;
    world_forget(world);
    world_lose(world, (struct client_endpoint){0, first});
    ck_assert_int_le(client_core_deadline(world->core) - world->now, CLIENT_BACKOFF_MIN);
    world_until_send(world);
    for (int i = 0; i < 3; i++) {
        struct sent sent = world_sent_kind(world, WIRE_CALL_READ, 0);
        ck_assert_uint_eq(sent.to.replica, other_than(first, 3, 1));
        sent_free(&sent);
    }
    struct client_health health = client_core_health(world->core);
    ck_assert_int_eq(health.trouble, CLIENT_TROUBLE_UNREACHABLE);
    ck_assert_uint_eq(health.group, 0);
    world_free(world);
}

/* What may come of a send besides the statuses of an answer. */
enum { TROUBLE_LOST = WIRE_STATUS_COUNT, TROUBLE_UNSENT, TROUBLE_TIMEOUT, TROUBLE_ELECTION, TROUBLES };

static bool is_trouble_of_a_read(int trouble)
{
    return trouble == WIRE_STATUS_NOT_LEADER || trouble == WIRE_STATUS_BUSY || trouble == WIRE_STATUS_FULL ||
           trouble == WIRE_STATUS_IN_DOUBT || trouble == WIRE_STATUS_WRONG_GROUP || trouble >= TROUBLE_LOST;
}

/* The same trouble again and again, and each time all is well after it: no pause is longer than the first may be, and
 * people are told of none while the next call is under way. */
TEST_LOOP(test_core_forgets_a_trouble_that_is_over, 0, TROUBLES)
{
    if (!is_trouble_of_a_read(_i))
        return;
    struct world *world = world_new(2, 3);
    uint64_t call = world_call(world, WIRE_KV_GET, "k", NULL);
    world_give_map(world);
    for (int i = 0; i < 12; i++) {
        struct sent sent = world_sent(world);
        if (_i < TROUBLE_LOST)
            world_reply(world, &sent, (enum wire_status)_i);
        else if (_i == TROUBLE_LOST)
            world_lose(world, sent.to);
        else if (_i == TROUBLE_UNSENT)
            world_unsent(world, &sent);
        else if (_i == TROUBLE_ELECTION)
            world_hint(world, &sent, other_than(sent.to.replica, 3, 1), (uint64_t)i + 1);
        else
            world_pass(world, CLIENT_TRY_TIMEOUT);
        sent_free(&sent);
        wire_time since = world->now;
        world_until_send(world);
        ck_assert_int_le(world->now - since, _i == TROUBLE_ELECTION ? 0 : CLIENT_BACKOFF_MIN);
        if (_i == WIRE_STATUS_WRONG_GROUP)
            world_give_map(world);
        sent = world_sent(world);
        world_reply_value(world, &sent, WIRE_KV_GET, NULL);
        sent_free(&sent);
        world_expect_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
        call = world_call(world, WIRE_KV_GET, "k", NULL);
        ck_assert_int_eq(client_core_health(world->core).trouble, CLIENT_TROUBLE_NONE);
    }
    world_forget(world);
    world_free(world);
}

/* Gets a key from a replica that answers the first send after that time. Returns the core's timeout then. */
static wire_time get_within(struct world *world, wire_time time)
{
    uint64_t call = world_call(world, WIRE_KV_GET, "k", NULL);
    struct sent sent = world_sent_kind(world, WIRE_CALL_READ, 0);
    world_pass(world, time);
    world_forget(world);
    world_reply_value(world, &sent, WIRE_KV_GET, NULL);
    world_expect_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
    sent_free(&sent);
    world_pass(world, CLIENT_BACKOFF_MAX);
    return client_core_try_timeout(world->core, 0);
}

TEST(test_core_repeats_less_often_while_answers_come_late)
{
    static const char *const servers[] = {"s:1"};
    const wire_time once = CLIENT_TRY_TIMEOUT;
    struct world *world = world_new(0, 1);
    ck_assert_int_eq(get_within(world, 5 * once), once); /* it was not configured so */
    client_core_destroy(&world->core);
    world->core = client_core_new(&(struct client_core_config){
        .servers = servers, .server_count = 1, .try_timeout_max = 4 * once});
    ck_assert_int_eq(get_within(world, 5 * once), 2 * once); /* silence alone changes nothing */
    ck_assert_int_eq(get_within(world, 5 * once), 4 * once);
    ck_assert_int_eq(get_within(world, 5 * once), 4 * once);
    uint64_t retries = client_core_counters(world->core)->retries;
    ck_assert_int_eq(get_within(world, 3 * once), 4 * once);
    ck_assert_uint_eq(client_core_counters(world->core)->retries, retries);
    ck_assert_int_eq(get_within(world, 0), 2 * once);
    ck_assert_int_eq(get_within(world, 0), once);
    ck_assert_int_eq(get_within(world, 0), once);
    world_free(world);
}
