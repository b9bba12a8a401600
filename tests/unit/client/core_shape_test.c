/* The client core in a cluster that gets more or fewer replicas and partitions. */
#include <stdio.h>

#include "client/core/core_watch.h"
#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"
#include "wire/kv/move.h"

static struct world *world;
static struct sent sent;             /* the last send that was looked at */
static uint32_t bygone;              /* of the second partition */
static wire_incarnation incarnation; /* likewise */

static void setup(void)
{
    world = world_new(1, 3);
    bygone = incarnation = 0;
}

static void teardown(void)
{
    sent_free(&sent);
    world_forget(world);
    world_free(world);
}

static void expect(enum wire_call_kind kind, uint32_t group)
{
    sent_free(&sent);
    if (world->send_count == 0)
        world_until_send(world);
    sent = world_sent_kind(world, kind, group);
}

/* A cluster that was founded with one partition of three replicas. With two partitions, the second
 * one owns the upper half of the slots. With one again, it keeps its seats. */
static void give_shape(uint64_t orders, uint32_t partitions, uint8_t rf)
{
    struct wire_map map = {
        .cluster = WORLD_CLUSTER, .server_rf = rf, .server_count = partitions * rf};
    struct wire_shape shape;
    struct wire_writer bytes = {0};
    map.servers = wire_calloc(map.server_count, sizeof *map.servers);
    for (uint32_t i = 0; i < map.server_count; i++)
        snprintf(map.servers[i].address, WIRE_ADDRESS_TEXT_MAX, "s%u:%u", i / rf, i % rf + 1);
    wire_shape_of_map(&shape, &map);
    shape.orders = orders;
    shape.bygone[1] = bygone;
    shape.has_lifecycles = incarnation != 0;
    shape.lifecycles[0].stage = WIRE_STAGE_SERVING;
    shape.lifecycles[1] = (struct wire_lifecycle){incarnation, WIRE_STAGE_SERVING, 0};
    shape.founded_partitions = 1;
    shape.founded_replicas = 3;
    for (wire_replica i = 0; i < rf && partitions == 1 && orders > 1; i++) {
        struct wire_seat seat = {.group = 1, .replica = i, .number = 1};
        snprintf(seat.api, sizeof seat.api, "s1:%u", i + 1);
        wire_seats_put(&shape.seats, &seat);
    }
    wire_shape_answer_encode(&(struct wire_shape_answer){0}, &shape, &bytes);
    expect(WIRE_CALL_READ, WIRE_GROUP_MANAGERS);
    ck_assert_int_eq(wire_shape_op_of(buf_span(sent.message.payload)), WIRE_SHAPE_GET);
    world_reply_bytes(world, &sent, wire_writer_span(&bytes));
    wire_writer_free(&bytes);
    wire_shape_free(&shape);
}

/* WRONG_GROUP from a server of that partition. */
static void refuse_with(const struct sent *send, uint32_t group, struct span why)
{
    struct wire_message reply = {.type = WIRE_MESSAGE_REPLY,
                                 .sender = {.cluster = WORLD_CLUSTER, .group = group},
                                 .reply = {.tag = send->message.request.tag,
                                           .status = WIRE_STATUS_WRONG_GROUP,
                                           .leader = WIRE_NO_REPLICA},
                                 .payload = buf_copy(why)};
    client_core_receive(world->core, world->now, send->to, &reply, &world->out);
    wire_message_clear(&reply);
    world_carry_out(world);
}

/* For good. */
static void refuse(const struct sent *send, uint32_t group)
{
    refuse_with(send, group, WIRE_MOVED);
}

/* A key of that half of the slots. */
static const char *key_in(uint32_t half)
{
    static char keys[2][16];
    for (unsigned i = 0;; i++) {
        snprintf(keys[half], sizeof keys[half], "k%u", i);
        if (wire_key_slot(span_text(keys[half]), false) / (WIRE_HASH_SLOT_COUNT / 2) == half)
            return keys[half];
    }
}

static uint64_t share_of(uint32_t partition, uint32_t partitions)
{
    struct wire_table table;
    struct wire_slots slots;
    wire_table_found(&table, partitions);
    wire_table_slots(&table, partition, &slots);
    return wire_slots_hash(&slots, false);
}

/* A put on a key of the upper half is in doubt at that partition, and was sent again. */
static uint64_t put_in_doubt(uint32_t partitions)
{
    uint64_t call = world_call(world, WIRE_KV_PUT, key_in(1), "v");
    give_shape(partitions - 1, partitions, 3);
    world_give_session(world, partitions - 1, 9);
    expect(WIRE_CALL_WRITE, partitions - 1);
    world_reply(world, &sent, WIRE_STATUS_IN_DOUBT);
    expect(WIRE_CALL_WRITE, partitions - 1);
    return call;
}

static void doubt_shape(void)
{
    client_core_doubt_shape(world->core, world->now, &world->out);
    world_carry_out(world);
}

static void finish_put(uint64_t call, uint32_t group, uint64_t session, uint64_t number)
{
    expect(WIRE_CALL_WRITE, group);
    ck_assert_uint_eq(sent.message.request.session, session);
    ck_assert_uint_eq(sent.message.request.number, number);
    world_reply_value(world, &sent, WIRE_KV_PUT, NULL);
    world_expect_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
}

TEST_CASE("client", "core_shape", .setup = setup, .teardown = teardown);

TEST(test_shape_is_asked_by_the_older_call_of_older_managers)
{
    struct wire_map_call call;
    world_call(world, WIRE_KV_GET, "k", NULL);
    expect(WIRE_CALL_READ, WIRE_GROUP_MANAGERS);
    world_reply(world, &sent, WIRE_STATUS_MALFORMED);
    expect(WIRE_CALL_READ, WIRE_GROUP_MANAGERS);
    ck_assert_int_eq(wire_map_call_decode(buf_span(sent.message.payload), &call), WIRE_OK);
    ck_assert_int_eq(call.op, WIRE_MAP_GET);
    world_reply_map(world, &sent, WORLD_CLUSTER, 1, 3);
    expect(WIRE_CALL_READ, 0);
}

TEST(test_shape_is_asked_again_of_a_single_manager_whose_plain_map_was_of_no_use)
{
    world_call(world, WIRE_KV_GET, "k", NULL);
    expect(WIRE_CALL_READ, WIRE_GROUP_MANAGERS);
    world_reply(world, &sent, WIRE_STATUS_MALFORMED);
    expect(WIRE_CALL_READ, WIRE_GROUP_MANAGERS);
    world_reply_bytes(world, &sent, span_text("no map"));
    give_shape(0, 1, 3);
    expect(WIRE_CALL_READ, 0);
}

TEST(test_shape_refusal_of_its_partition_sends_a_doubtful_write_to_the_new_owner)
{
    uint64_t call = put_in_doubt(1);
    refuse(&sent, 0);
    give_shape(1, 2, 3);
    world_give_session(world, 1, 10);
    finish_put(call, 1, 10, 1);
    finish_put(world_call(world, WIRE_KV_PUT, key_in(0), "v"), 0, 9, 2); /* the session was kept */
}

/* Where a commit takes longer than a send's timeout, every refusal answers an earlier send. */
TEST_LOOP(test_shape_late_refusal_from_the_log_ends_the_repeats_of_a_write, 0, 2)
{
    uint64_t call = put_in_doubt(1);
    world_until_send(world);
    world_forget(world);
    if (_i == 0) {
        world_reply(world, &sent, WIRE_STATUS_GONE);
        world_expect_done(world, call, CLIENT_UNKNOWN, CLIENT_REASON_SESSION_GONE);
        return;
    }
    refuse(&sent, 0);
    give_shape(1, 2, 3);
    world_give_session(world, 1, 10);
    finish_put(call, 1, 10, 1);
}

TEST(test_shape_late_refusal_of_a_stranger_changes_nothing)
{
    put_in_doubt(1);
    world_until_send(world);
    world_forget(world);
    refuse(&sent, 1);
    world_pass(world, CLIENT_TRY_TIMEOUT / 2);
    world_expect_nothing(world);
}

TEST(test_shape_with_a_second_partition_takes_a_read_there_before_any_refusal)
{
    world_call(world, WIRE_KV_GET, key_in(1), NULL);
    give_shape(0, 1, 3);
    expect(WIRE_CALL_READ, 0);
    doubt_shape();
    give_shape(1, 2, 3);
    expect(WIRE_CALL_READ, 1);
}

TEST_LOOP(test_shape_keeps_a_doubtful_write_at_its_partition_until_that_answers, 0, 3)
{
    uint64_t call = put_in_doubt(1);
    if (_i == 0) {
        refuse(&sent, 1); /* another server at that address; the next replica is tried */
        expect(WIRE_CALL_WRITE, 0);
    } else if (_i == 1) {
        world_reply(world, &sent, WIRE_STATUS_WRONG_GROUP); /* not for good */
    } else {
        doubt_shape();
    }
    give_shape(1, 2, 3);
    finish_put(call, 0, 9, 1);
}

/* The session table repeats a refusal from before the move, which does not say that the key has moved. */
TEST(test_shape_leaves_a_doubtful_write_unknown_if_its_old_partition_repeats_an_earlier_refusal)
{
    uint64_t call = put_in_doubt(1);
    doubt_shape();
    give_shape(1, 2, 3);
    expect(WIRE_CALL_WRITE, 0);
    refuse_with(&sent, 0, span_text(""));
    world_expect_done(world, call, CLIENT_UNKNOWN, CLIENT_REASON_MOVED);
}

TEST(test_shape_lets_an_emptied_partition_end_the_doubt)
{
    uint64_t call = put_in_doubt(2);
    doubt_shape();
    give_shape(2, 1, 3);
    expect(WIRE_CALL_WRITE, 1);
    ck_assert_ptr_nonnull(client_core_address(world->core, sent.to));
    refuse(&sent, 1);
    give_shape(2, 1, 3);
    world_give_session(world, 0, 10);
    finish_put(call, 0, 10, 1);
}

/* Refuses all sends to servers, and answers the managers' with a single partition. is_reused: servers
 * of the first partition have taken the addresses. */
static void stop_second_partition(bool is_reused)
{
    for (int i = 0; i < 1000 && world->done_count == 0; i++) {
        if (world->send_count == 0)
            world_until_send(world);
        uint32_t group = world->sends[0].to.group;
        if (group == 0)
            return;
        if (group == WIRE_GROUP_MANAGERS) {
            give_shape(2, 1, 3);
            continue;
        }
        expect((enum wire_call_kind)world->sends[0].message.request.kind, 1);
        if (is_reused)
            refuse_with(&sent, 0, span_text(""));
        else
            world_unsent(world, &sent);
    }
}

TEST_LOOP(test_shape_leaves_a_doubtful_write_unknown_if_its_emptied_partition_was_stopped, 0, 2)
{
    uint64_t call = put_in_doubt(2);
    if (_i == 0)
        world_unsent(world, &sent);
    else
        world_reply(world, &sent, WIRE_STATUS_BUSY);
    stop_second_partition(_i == 1);
    world_expect_done(world, call, CLIENT_UNKNOWN, CLIENT_REASON_MOVED);
}

TEST(test_shape_takes_other_writes_away_from_a_stopped_partition)
{
    uint64_t call = world_call(world, WIRE_KV_PUT, key_in(1), "v");
    give_shape(1, 2, 3);
    stop_second_partition(false);
    world_give_session(world, 0, 10);
    finish_put(call, 0, 10, 1);
    world_pass(world, 60 * WIRE_SECOND);
    world_expect_nothing(world); /* nor does it ask for a session there */
}

/* The shape comes while a send is on its way, long after the partition was stopped. */
TEST(test_shape_takes_a_write_that_was_never_delivered_to_the_new_owner)
{
    uint64_t call = world_call(world, WIRE_KV_PUT, key_in(1), "v");
    give_shape(1, 2, 3);
    world_give_session(world, 1, 9);
    for (wire_time until = world->now + 11 * WIRE_SECOND; world->now < until;) {
        if (world->sends[0].to.group == WIRE_GROUP_MANAGERS)
            give_shape(1, 2, 3);
        expect(WIRE_CALL_WRITE, 1);
        world_unsent(world, &sent);
        world_until_send(world);
    }
    struct sent write = world_sent_kind(world, WIRE_CALL_WRITE, 1);
    doubt_shape();
    give_shape(2, 1, 3);
    world_expect_nothing(world);
    world_unsent(world, &write);
    sent_free(&write);
    world_give_session(world, 0, 10);
    finish_put(call, 0, 10, 1);
}

/* The shape comes while a send is on its way, and a server of the emptied partition refuses that send. */
TEST_LOOP(test_shape_takes_a_refused_write_to_the_new_owner_unless_it_is_in_doubt, 0, 3)
{
    const enum wire_status statuses[] = {WIRE_STATUS_NOT_LEADER, WIRE_STATUS_BUSY,
                                         WIRE_STATUS_IN_DOUBT};
    uint64_t call = world_call(world, WIRE_KV_PUT, key_in(1), "v");
    give_shape(1, 2, 3);
    world_give_session(world, 1, 9);
    struct sent write = world_sent_kind(world, WIRE_CALL_WRITE, 1);
    doubt_shape();
    give_shape(2, 1, 3);
    world_reply(world, &write, statuses[_i]);
    sent_free(&write);
    if (statuses[_i] == WIRE_STATUS_IN_DOUBT) {
        finish_put(call, 1, 9, 1);
        return;
    }
    world_give_session(world, 0, 10);
    finish_put(call, 0, 10, 1);
}

/* Submits a put after a pause in which the core was not woken, as in a client without a thread.
 * Both partitions have a session. The question for the topology stays unanswered. */
static uint64_t put_after_pause(uint32_t partition, wire_time pause)
{
    finish_put(put_in_doubt(2), 1, 9, 1);
    uint64_t call = world_call(world, WIRE_KV_PUT, key_in(0), "v");
    world_give_session(world, 0, 10);
    finish_put(call, 0, 10, 1);
    world->ignores_refreshes = true;
    world->now += pause;
    return world_call(world, WIRE_KV_PUT, key_in(partition), "v");
}

/* Answers a question for the topology: it is the core's, or another one. */
static void answer_refresh(const struct sent *question, bool has_changed)
{
    struct wire_summary summary = client_core_summary(world->core);
    struct wire_writer bytes = {0};
    summary.digest += has_changed;
    wire_summary_encode(&summary, &bytes);
    world_reply_bytes(world, question, wire_writer_span(&bytes));
    wire_writer_free(&bytes);
    wire_seats_free(&summary.managers);
}

TEST(test_shape_that_changed_during_a_pause_comes_before_the_next_write)
{
    uint64_t call = put_after_pause(1, 2 * WIRE_SECOND);
    world_expect_nothing(world);
    answer_refresh(&world->refresh, true);
    give_shape(2, 1, 3);
    finish_put(call, 0, 10, 2);
}

/* _i: the server is too old to understand the question. */
TEST_LOOP(test_shape_that_a_server_confirms_lets_a_held_write_go_at_once, 0, 2)
{
    uint64_t call = put_after_pause(1, 2 * WIRE_SECOND);
    if (_i == 0)
        answer_refresh(&world->refresh, false);
    else
        world_reply(world, &world->refresh, WIRE_STATUS_MALFORMED);
    ck_assert_uint_eq(world->send_count, 1);
    finish_put(call, 1, 9, 2);
}

/* _i: the write is for partition 0, after a long pause. */
TEST_LOOP(test_shape_holds_no_write_of_a_busy_client_and_none_for_the_first_partition, 0, 2)
{
    put_after_pause(_i == 0, _i == 0 ? WIRE_SECOND : 60 * WIRE_SECOND);
    ck_assert_uint_eq(world->send_count, 1);
}

TEST(test_shape_is_not_confirmed_by_an_answer_from_before_the_pause)
{
    finish_put(put_after_pause(1, WIRE_SECOND), 1, 9, 2);
    struct sent old = world->refresh;
    world->now += 2 * WIRE_SECOND;
    world_call(world, WIRE_KV_PUT, key_in(1), "v");
    answer_refresh(&old, false);
    world_expect_nothing(world);
}

/* The program computes for 2 s in each turn of its loop. _i: it reads answers before it calls. */
TEST_LOOP(test_shape_holds_a_write_of_a_slow_event_loop_for_one_turn, 0, 2)
{
    uint64_t call = put_after_pause(1, 2 * WIRE_SECOND);
    client_core_lost(world->core, world->now, (struct client_endpoint){0, 0}, &world->out);
    world->now += 2 * WIRE_SECOND;
    if (_i == 1)
        answer_refresh(&world->refresh, false);
    else
        world_call(world, WIRE_KV_PUT, key_in(1), "w");
    ck_assert_uint_eq(world->send_count, 1);
    finish_put(call, 1, 9, 2);
}

TEST(test_shape_that_is_still_awaited_holds_a_write_after_the_next_pause)
{
    finish_put(put_after_pause(1, WIRE_SECOND), 1, 9, 2);
    answer_refresh(&world->refresh, true);
    expect(WIRE_CALL_READ, WIRE_GROUP_MANAGERS);
    world->now += 2 * WIRE_SECOND;
    world_call(world, WIRE_KV_PUT, key_in(1), "v");
    answer_refresh(&world->refresh, true);
    world_expect_nothing(world);
}

TEST(test_shape_is_soon_asked_of_another_server_while_a_write_is_held)
{
    uint64_t call = put_after_pause(1, 2 * WIRE_SECOND);
    world->ignores_refreshes = false;
    world_pass(world, 300 * WIRE_MS);
    ck_assert_uint_eq(world->send_count, 1);
    finish_put(call, 1, 9, 2);
}

TEST(test_shape_that_no_manager_gives_holds_a_write_only_for_seconds)
{
    uint64_t call = put_after_pause(1, 2 * WIRE_SECOND);
    wire_time until = world->now + 4 * WIRE_SECOND;
    answer_refresh(&world->refresh, true);
    do {
        world_forget(world);
        world_until_send(world);
        ck_assert_int_le(world->now, until);
    } while (world->sends[world->send_count - 1].to.group != 1);
    finish_put(call, 1, 9, 2);
}

TEST(test_shape_opens_another_session_at_a_partition_that_began_anew)
{
    finish_put(put_in_doubt(2), 1, 9, 1);
    doubt_shape();
    bygone = 2;
    give_shape(3, 2, 3);
    uint64_t call = world_call(world, WIRE_KV_PUT, key_in(1), "v");
    world_give_session(world, 1, 10);
    finish_put(call, 1, 10, 1);
}

/* _i: the incarnation that answers. */
TEST_LOOP(test_shape_takes_no_answer_of_an_earlier_incarnation, 1, 4)
{
    struct wire_writer value = {0};
    uint64_t call = world_call(world, WIRE_KV_GET, key_in(1), NULL);
    incarnation = 2;
    give_shape(3, 2, 3);
    expect(WIRE_CALL_READ, 1);
    wire_kv_answer_encode(WIRE_KV_GET, &(struct wire_kv_answer){0}, &value);
    struct wire_message reply = {
        .type = WIRE_MESSAGE_REPLY,
        .sender = {.cluster = WORLD_CLUSTER, .group = 1, .incarnation = (wire_incarnation)_i},
        .reply = {.tag = sent.message.request.tag, .leader = WIRE_NO_REPLICA},
        .payload = wire_writer_take(&value)};
    client_core_receive(world->core, world->now, sent.to, &reply, &world->out);
    world_carry_out(world);
    if (_i < incarnation)
        ck_assert_uint_eq(world->done_count, 0);
    else
        world_expect_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
    wire_message_clear(&reply);
    wire_writer_free(&value);
}

TEST(test_shape_is_learned_again_for_a_leader_beyond_the_known_replicas)
{
    uint64_t call = world_call(world, WIRE_KV_GET, "k", NULL);
    give_shape(0, 1, 3);
    wire_time begun = world->now;
    do {
        expect(WIRE_CALL_READ, 0);
        world_hint(world, &sent, 4, 7);
        world_until_send(world);
    } while (world->sends[0].to.group == 0);
    ck_assert_int_lt(world->now - begun, WIRE_SECOND);
    give_shape(1, 1, 5);
    for (int i = 0; i < 2 && (i == 0 || sent.to.replica != 4); i++) {
        expect(WIRE_CALL_READ, 0);
        if (sent.to.replica != 4)
            world_hint(world, &sent, 4, 7);
    }
    ck_assert_str_eq(client_core_address(world->core, sent.to), "s0:5");
    doubt_shape(); /* the leader is silent, and the group has three replicas again */
    give_shape(1, 1, 3);
    expect(WIRE_CALL_READ, 0);
    ck_assert_uint_lt(sent.to.replica, 3);
    world_reply_value(world, &sent, WIRE_KV_GET, NULL);
    world_expect_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
}

/* --- scans and watches ------------------------------------------------------------------------ */

static struct wire_kv_call expect_read(uint32_t group)
{
    struct wire_kv_call call;
    expect(WIRE_CALL_READ, group);
    ck_assert_int_eq(wire_kv_call_decode(buf_span(sent.message.payload), &call), WIRE_OK);
    return call;
}

static void give_page(const char *key, bool more)
{
    struct wire_writer page = {0};
    wire_kv_page_begin(&page, more, 1);
    wire_kv_page_add(&page, span_text(key), span_text("v"));
    world_reply_bytes(world, &sent, wire_writer_span(&page));
    wire_writer_free(&page);
}

TEST(test_shape_scan_goes_on_behind_its_last_key_after_a_move)
{
    struct span key, value;
    uint64_t scan = world_call(world, WIRE_KV_SCAN, "a", "z");
    give_shape(0, 1, 3);
    ck_assert_uint_eq(expect_read(0).share, 0);
    give_page("b", true);
    expect_read(0);
    refuse(&sent, 0);
    give_shape(1, 2, 3);
    for (uint32_t i = 0; i < 2; i++) {
        struct wire_kv_call call = expect_read(i);
        ck_assert(call.after && span_equal(call.key, span_text("b")));
        ck_assert_uint_eq(call.share, share_of(i, 2));
        give_page(i == 0 ? "d" : "c", false);
    }
    struct client_done done = world_done(world, scan, CLIENT_OK, CLIENT_REASON_NONE);
    struct wire_reader in = wire_reader_of(buf_span(done.result));
    for (const char *next = "bcd"; *next != '\0'; next++)
        ck_assert(wire_kv_page_next(&in, &key, &value) && span_equal(key, span_of(next, 1)));
    ck_assert(!wire_kv_page_next(&in, &key, &value));
    buf_unref(&done.result);
}

/* A plain question means the slots of the founding. A partition that has those again would answer it, and
 * the scan would miss the keys that it gave away. */
TEST(test_shape_scan_still_names_moved_slots_after_a_question_was_not_understood)
{
    world_call(world, WIRE_KV_SCAN, "a", "z");
    give_shape(1, 2, 3);
    expect_read(0);
    give_page("b", false);
    for (int refusals = 0; refusals < 2; refusals++) {
        ck_assert_uint_eq(expect_read(1).share, share_of(1, 2));
        world_reply(world, &sent, WIRE_STATUS_MALFORMED);
    }
}

TEST(test_shape_scan_without_managers_takes_what_its_servers_own)
{
    world_free(world);
    world = world_new(0, 3);
    world_call(world, WIRE_KV_SCAN, "a", "z");
    ck_assert_uint_eq(expect_read(0).share, 0);
    refuse(&sent, 0);
    ck_assert_uint_eq(expect_read(0).share, WIRE_SHARE_ANY);
}

TEST_LOOP(test_shape_scan_that_needs_all_slots_fails_at_one_partition_of_several, 0, 2)
{
    world_free(world);
    world = world_new_with(0, 3, (struct client_core_config){.needs_all_slots = true});
    uint64_t call = world_call(world, WIRE_KV_SCAN, "a", "z");
    ck_assert_uint_eq(expect_read(0).share, share_of(0, 1));
    refuse_with(&sent, 0, _i == 0 ? WIRE_MOVED : span_text(""));
    world_expect_done(world, call, CLIENT_FAILED, CLIENT_REASON_PARTIAL);

    world_call(world, WIRE_KV_SCAN, "a", "z");
    expect_read(0);
    world_reply(world, &sent, WIRE_STATUS_MALFORMED); /* the server knows no shares */
    ck_assert_uint_eq(expect_read(0).share, 0);
}

TEST_LOOP(test_shape_watch_begins_anew_when_its_keys_have_moved, 0, 2)
{
    bool is_prefix = _i == 0;
    const struct client_watching what = {.topic = {span_text(key_in(1)), is_prefix}};
    struct wire_question question;
    struct client_event event;
    uint64_t watch = client_core_watch(world->core, world->now, &what, &world->out);
    world_carry_out(world);
    give_shape(0, 1, 3);
    expect_read(0);
    refuse(&sent, 0);
    give_shape(1, 2, 3);
    world_expect_done(world, watch, CLIENT_OK, CLIENT_REASON_NONE);
    ck_assert(client_core_next_event(world->core, watch, &event));
    ck_assert_int_eq(event.kind, CLIENT_EVENT_RESET);
    client_core_resume(world->core, world->now, watch, &world->out);
    world_carry_out(world);
    for (uint32_t i = is_prefix ? 0 : 1; i < 2; i++) {
        ck_assert_int_eq(wire_question_decode(expect_read(i).value, &question), WIRE_OK);
        ck_assert_uint_eq(question.share, is_prefix ? share_of(i, 2) : 0);
    }
}

/* The place was saved when the cluster had one partition, or (_i) when it had two already. */
TEST_LOOP(test_shape_watch_goes_on_from_a_saved_place_only_where_its_keys_lay, 0, 2)
{
    struct client_watching what = {.topic.key = span_text(key_in(1))};
    struct wire_writer place = {0};
    struct client_event event;
    uint64_t watch = client_core_watch(world->core, world->now, &what, &world->out);
    world_carry_out(world);
    give_shape((uint64_t)_i, 1 + (uint32_t)_i, 3);
    expect_read((uint32_t)_i);
    ck_assert(client_core_place(world->core, watch, &place));
    teardown();
    setup();
    what.place = (const char *)place.data;
    watch = client_core_watch(world->core, world->now, &what, &world->out);
    world_carry_out(world);
    give_shape(1, 2, 3);
    if (_i == 0)
        world_expect_done(world, watch, CLIENT_OK, CLIENT_REASON_NONE);
    ck_assert(client_core_next_event(world->core, watch, &event) == (_i == 0));
    ck_assert(_i == 1 || event.kind == CLIENT_EVENT_RESET);
    wire_writer_free(&place);
}
