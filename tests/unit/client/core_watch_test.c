/* Watches of the client core: what it asks when, and of whom. The simulator judges the events. */
#include "client/core/core_watch.h"
#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"

static struct world *world;
static uint64_t watch;
static struct sent sent;              /* the last question ... */
static struct wire_question question; /* ... and what it says */
static bool spreads;                  /* as the replicas say */

static void begin(uint32_t partitions, struct client_watching what)
{
    what.topic = (struct wire_topic){span_text("k"), true};
    world = world_new(partitions, 3);
    spreads = false;
    watch = client_core_watch(world->core, world->now, &what, &world->out);
    world_carry_out(world);
    if (partitions > 0)
        world_give_map(world);
}

static void teardown(void)
{
    sent_free(&sent);
    world_forget(world);
    world_free(world);
}

static void asked(uint32_t partition, enum wire_watch_mode mode, uint64_t position)
{
    struct wire_kv_call call;
    sent_free(&sent);
    sent = world_sent_kind(world, WIRE_CALL_READ, partition);
    ck_assert_int_eq(wire_kv_call_decode(buf_span(sent.message.payload), &call), WIRE_OK);
    ck_assert_int_eq(wire_question_decode(call.value, &question), WIRE_OK);
    ck_assert_int_eq(question.mode, mode);
    ck_assert_uint_eq(question.progress.place.position, position);
}

/* The page has a change of the key at each of the `count` positions just before that one. */
static void tell_changes(enum wire_watch_outcome outcome, uint64_t position, const char *key,
                         uint64_t count)
{
    struct wire_writer bytes = {0};
    struct wire_message reply = {
        .type = WIRE_MESSAGE_REPLY,
        .sender = {.cluster = WORLD_CLUSTER, .group = sent.to.group},
        .reply = {.tag = sent.message.request.tag, .leader = WIRE_NO_REPLICA, .spreads = spreads}};
    for (uint64_t at = position - count; at < position; at++)
        wire_event_add(&(struct wire_event){.kind = WIRE_EVENT_REMOVED,
                                            .key = span_text(key),
                                            .behind = {at, 1, 0}},
                       &bytes);
    wire_news_end(outcome, &(struct wire_progress){.place.position = position, .listed = true},
                  &bytes);
    reply.payload = wire_writer_take(&bytes);
    client_core_receive(world->core, world->now, sent.to, &reply, &world->out);
    wire_message_clear(&reply);
    wire_writer_free(&bytes);
    world_carry_out(world);
}

/* key: NULL, or of a change just before that position. */
static void tell(enum wire_watch_outcome outcome, uint64_t position, const char *key)
{
    tell_changes(outcome, position, key, key != NULL);
}

static void resume(void)
{
    client_core_resume(world->core, world->now, watch, &world->out);
    world_carry_out(world);
}

/* The caller is told of exactly one event, takes it, and resumes. */
static void assert_event(enum client_event_kind kind)
{
    struct client_event event;
    world_expect_done(world, watch, CLIENT_OK, CLIENT_REASON_NONE);
    ck_assert(client_core_next_event(world->core, watch, &event));
    ck_assert_int_eq(event.kind, kind);
    ck_assert(!client_core_next_event(world->core, watch, &event));
    resume();
}

/* One partition has answered at position 10, and the next question waits there. */
static void begin_current(bool spread)
{
    begin(1, (struct client_watching){.timeout = WIRE_SECOND});
    spreads = spread;
    asked(0, WIRE_WATCH_SYNC, 0);
    tell(WIRE_WATCH_CURRENT, 10, NULL);
    assert_event(CLIENT_EVENT_CURRENT);
    asked(0, WIRE_WATCH_WAIT, 10);
}

TEST_CASE("client", "core watch", .teardown = teardown);

TEST(test_watch_asks_again_only_when_its_events_were_taken)
{
    begin_current(false);
    tell(WIRE_WATCH_CURRENT, 20, NULL);
    asked(0, WIRE_WATCH_WAIT, 20); /* the caller is not troubled */
    tell(WIRE_WATCH_CURRENT, 30, "ka");
    world_expect_done(world, watch, CLIENT_OK, CLIENT_REASON_NONE);
    world_pass(world, 60 * WIRE_SECOND);
    world_expect_nothing(world);
    resume();
    ck_assert_uint_eq(world->send_count, 0);
    assert_event(CLIENT_EVENT_REMOVED);
    asked(0, WIRE_WATCH_WAIT, 30);
}

TEST(test_watch_bears_silence_for_as_long_as_a_question_may_wait)
{
    begin_current(false);
    wire_replica silent = sent.to.replica;
    world_pass(world, WIRE_WATCH_WAIT_TIME + CLIENT_WATCH_PATIENCE - 1);
    world_expect_nothing(world);
    ck_assert_uint_eq(world->questions, 0);
    world_until_send(world);
    asked(0, WIRE_WATCH_NOW, 10);
    ck_assert_uint_ne(sent.to.replica, silent);
}

TEST(test_watch_follows_a_leader_that_another_call_has_found)
{
    begin_current(false);
    wire_replica leader = (wire_replica)((sent.to.replica + 1) % 3);
    uint64_t call = world_call(world, WIRE_KV_GET, "k", NULL);
    struct sent get = world_sent(world);
    world_hint(world, &get, leader, 9);
    sent_free(&get);
    get = world_sent(world);
    world_reply_value(world, &get, WIRE_KV_GET, NULL);
    sent_free(&get);
    world_expect_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
    asked(0, WIRE_WATCH_NOW, 10);
    ck_assert_uint_eq(sent.to.replica, leader);
}

TEST(test_watch_stays_with_a_replica_and_is_reset_only_when_none_has_its_place)
{
    begin_current(true);
    wire_replica first = sent.to.replica;
    unsigned replicas = 0;
    tell(WIRE_WATCH_CURRENT, 20, NULL);
    for (int i = 0; i < 3; i++) {
        ck_assert_uint_eq(world->done_count, 0);
        asked(0, i == 0 ? WIRE_WATCH_WAIT : WIRE_WATCH_NOW, 20);
        ck_assert(i > 0 || sent.to.replica == first);
        replicas |= 1u << sent.to.replica;
        tell(WIRE_WATCH_CUT, 0, NULL);
    }
    ck_assert_uint_eq(replicas, 7);
    assert_event(CLIENT_EVENT_RESET);
    asked(0, WIRE_WATCH_SYNC, 0);
    ck_assert(!question.progress.listed);
}

TEST(test_watch_is_synced_by_no_answer_to_an_earlier_question)
{
    begin_current(false);
    uint64_t number = sent.message.request.number;
    client_core_sync(world->core, world->now, watch, &world->out);
    world_carry_out(world);
    tell(WIRE_WATCH_CURRENT, 20, NULL);
    ck_assert_uint_eq(world->done_count, 0);
    asked(0, WIRE_WATCH_SYNC, 10);
    ck_assert_uint_eq(sent.message.request.number, number);
    tell(WIRE_WATCH_CURRENT, 20, NULL);
    assert_event(CLIENT_EVENT_CURRENT);
}

/* The page lacks the writes that were acknowledged between its answer and the sync. */
TEST(test_watch_is_not_synced_by_a_page_that_came_before_the_sync)
{
    begin_current(false);
    tell(WIRE_WATCH_CURRENT, 20, "ka");
    client_core_sync(world->core, world->now, watch, &world->out);
    world_carry_out(world);
    assert_event(CLIENT_EVENT_REMOVED);
    asked(0, WIRE_WATCH_SYNC, 20);
    tell(WIRE_WATCH_CURRENT, 30, NULL);
    assert_event(CLIENT_EVENT_CURRENT);
}

TEST(test_watch_that_stays_behind_is_synced_at_the_place_of_its_question)
{
    begin_current(false);
    for (uint64_t at = 10; at < 100; at += 30) {
        client_core_sync(world->core, world->now, watch, &world->out);
        world_carry_out(world);
        asked(0, WIRE_WATCH_SYNC, at);
        tell(WIRE_WATCH_MORE, at + 10, NULL);
        asked(0, WIRE_WATCH_SYNC, 0);
        tell(WIRE_WATCH_CURRENT, at + 25, NULL);
        asked(0, WIRE_WATCH_SYNC, at + 10);
        tell(WIRE_WATCH_MORE, at + 20, NULL);
        asked(0, WIRE_WATCH_SYNC, at + 20);
        ck_assert_uint_eq(world->done_count, 0);
        tell(WIRE_WATCH_MORE, at + 30, NULL);
        assert_event(CLIENT_EVENT_CURRENT);
        asked(0, WIRE_WATCH_WAIT, at + 30);
    }
}

/* A caller that saves its place amid a page must get no event twice, and miss none. */
TEST(test_watch_resumes_just_behind_the_last_event_that_the_caller_took)
{
    struct wire_writer place = {0};
    begin_current(false);
    tell_changes(WIRE_WATCH_CURRENT, 20, "ka", 2);
    world_expect_done(world, watch, CLIENT_OK, CLIENT_REASON_NONE);
    ck_assert(client_core_next_event(world->core, watch, &(struct client_event){0}));
    ck_assert(client_core_place(world->core, watch, &place));
    teardown();
    begin(1, (struct client_watching){.place = (const char *)place.data});
    asked(0, WIRE_WATCH_SYNC, 18);
    wire_writer_free(&place);
}

TEST(test_watch_with_a_place_of_another_cluster_is_reset)
{
    struct wire_writer place = {0};
    begin_current(false);
    ck_assert(client_core_place(world->core, watch, &place));
    teardown();
    begin(2, (struct client_watching){.place = (const char *)place.data});
    assert_event(CLIENT_EVENT_RESET);
    asked(0, WIRE_WATCH_SYNC, 0);
    asked(1, WIRE_WATCH_SYNC, 0);
    wire_writer_free(&place);
}

TEST(test_watch_takes_no_place_with_a_digit_changed_or_missing)
{
    const struct wire_topic topic = {span_text("k"), true};
    struct wire_writer place = {0};
    begin_current(false);
    client_core_place(world->core, watch, &place);
    char *text = (char *)place.data;
    ck_assert_ptr_null(client_place_fault(topic, text));
    ck_assert_ptr_nonnull(client_place_fault((struct wire_topic){topic.key, false}, text));
    for (size_t i = 0; i + 1 < place.size; i++) {
        const char digit = text[i], others[] = {digit == '0' ? '1' : '0', 'g', '\0'};
        for (size_t k = 0; k < sizeof others; k++) {
            text[i] = others[k];
            ck_assert_ptr_nonnull(client_place_fault(topic, text));
        }
        text[i] = digit;
    }
    wire_writer_free(&place);
}

TEST_LOOP(test_watch_fails_at_an_answer_that_makes_no_sense, 0, 4)
{
    begin_current(false);
    if (_i == 0)
        tell(WIRE_WATCH_CURRENT, 20, "another key");
    else if (_i == 1)
        tell(WIRE_WATCH_CURRENT, 10, "ka"); /* before the place */
    else if (_i == 2)
        world_reply_bytes(world, &sent, span_text("x"));
    else
        world_reply(world, &sent, WIRE_STATUS_MALFORMED);
    world_expect_done(world, watch, CLIENT_FAILED,
                      _i < 3 ? CLIENT_REASON_BAD_ANSWER : CLIENT_REASON_NO_WATCH);
    resume();
    world_expect_nothing(world);
    ck_assert_uint_eq(client_core_watching(world->core), 0);
}

TEST(test_watch_times_out_unless_each_partition_has_answered)
{
    begin(2, (struct client_watching){.timeout = WIRE_SECOND});
    asked(0, WIRE_WATCH_SYNC, 0);
    tell(WIRE_WATCH_CURRENT, 10, NULL);
    world_pass(world, WIRE_SECOND);
    world_expect_done(world, watch, CLIENT_FAILED, CLIENT_REASON_TIMEOUT);
}

TEST(test_time_that_the_caller_takes_over_events_does_not_count)
{
    begin(2, (struct client_watching){.timeout = WIRE_SECOND});
    asked(0, WIRE_WATCH_SYNC, 0);
    world_pass(world, 600 * WIRE_MS);
    tell(WIRE_WATCH_CURRENT, 10, "ka");
    world_expect_done(world, watch, CLIENT_OK, CLIENT_REASON_NONE);
    world_pass(world, WIRE_SECOND);
    ck_assert(client_core_next_event(world->core, watch, &(struct client_event){0}));
    resume();
    world_pass(world, 399 * WIRE_MS);
    ck_assert_uint_eq(client_core_watching(world->core), 1);
    world_pass(world, WIRE_MS);
    world_expect_done(world, watch, CLIENT_FAILED, CLIENT_REASON_TIMEOUT);
}

/* The servers own all hash slots, or are one partition of several. */
TEST_LOOP(test_watch_without_managers_learns_whether_it_sees_all_keys, 0, 2)
{
    const bool is_part = _i == 1;
    const struct client_watching what = {.topic = {span_text("k"), true}};
    world = world_new_with(0, 3, (struct client_core_config){.needs_all_slots = true});
    watch = client_core_watch(world->core, world->now, &what, &world->out);
    world_carry_out(world);
    asked(0, WIRE_WATCH_SYNC, 0);
    ck_assert_uint_eq(question.share, wire_slots_hash_of_all());
    if (is_part) {
        world_reply(world, &sent, WIRE_STATUS_WRONG_GROUP);
        asked(0, WIRE_WATCH_SYNC, 0);
        ck_assert_uint_eq(question.share, 0);
    }
    ck_assert(!client_core_watches_part(world->core));
    tell(WIRE_WATCH_CURRENT, 10, NULL);
    assert_event(CLIENT_EVENT_CURRENT);
    ck_assert(client_core_watches_part(world->core) == is_part);
}

TEST(test_watches_of_a_client_are_bounded_and_numbered)
{
    const struct client_watching what = {.topic.is_prefix = true};
    begin(0, what);
    for (int i = 1; i < WIRE_CLIENT_WATCHES_MAX; i++)
        ck_assert_uint_ne(client_core_watch(world->core, world->now, &what, &world->out), 0);
    ck_assert_uint_eq(client_core_watch(world->core, world->now, &what, &world->out), 0);
    world_carry_out(world);
    ck_assert_uint_eq(world->sends[7].message.request.number, 7);
    world_forget(world);
    ck_assert(client_core_unwatch(world->core, watch) && !client_core_unwatch(world->core, watch));
    client_core_watch(world->core, world->now, &what, &world->out);
    world_carry_out(world);
    asked(0, WIRE_WATCH_SYNC, 0);
    ck_assert_uint_eq(sent.message.request.number, 0);
}
