/* Calls that wait for a place, calls that are cancelled, and the end of a write's doubt. */
#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"

#include <stdio.h>

#include "wire/base/hash.h"
#include "wire/kv/check.h"

enum { PLACES = 8, SHARE = PLACES / 2, WINDOW = 2, SESSION = 9 };

static struct world *world;
static size_t queue_bytes;

static void setup(void)
{
    world = world_new_with(2, 1, (struct client_core_config){.places = PLACES, .window = WINDOW});
    queue_bytes = SIZE_MAX;
}

static void teardown(void)
{
    world_forget(world);
    world_free(world);
}

TEST_CASE("client", "core_queue", .setup = setup, .teardown = teardown);

/* Returns a new key of that partition, which is good until the next call. */
static struct span key_among(uint32_t partitions, uint32_t partition)
{
    static char key[16];
    static int number;
    do
        snprintf(key, sizeof key, "key%d", number++);
    while (wire_map_partition(wire_hash_slot(span_text(key)), partitions) != partition);
    return span_text(key);
}

static struct span key_of(uint32_t partition)
{
    return key_among(2, partition);
}

static uint64_t submit(struct client_call call)
{
    call.queue_bytes = queue_bytes;
    return world_submit(world, &call);
}

static uint64_t get(uint32_t partition)
{
    return submit((struct client_call){.op = WIRE_KV_GET, .key = key_of(partition)});
}

static uint64_t put(uint32_t partition)
{
    return submit((struct client_call){.op = WIRE_KV_PUT, .key = key_of(partition)});
}

/* Answers the oldest send, which must be of that call. */
static void serve(uint64_t call, enum wire_kv_op op, uint32_t partition)
{
    struct sent sent =
        world_sent_kind(world, op == WIRE_KV_GET ? WIRE_CALL_READ : WIRE_CALL_WRITE, partition);
    world_reply_value(world, &sent, op, NULL);
    world_expect_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
    sent_free(&sent);
}

static void learn_map(void)
{
    const uint64_t call = get(0);
    world_give_map(world);
    serve(call, WIRE_KV_GET, 0);
}

/* Fills the places of partition 1 with calls that get no answer. Returns the first one. */
static uint64_t fill_places(void)
{
    learn_map();
    const uint64_t first = get(1);
    for (int i = 1; i < SHARE; i++)
        get(1);
    world_forget(world);
    return first;
}

static struct client_done cancel(uint64_t call, enum client_outcome outcome)
{
    client_core_cancel(world->core, world->now, call, &world->out);
    world_carry_out(world);
    return world_done(world, call, outcome, CLIENT_REASON_CANCELLED);
}

/* --- queues ----------------------------------------------------------------------------------- */

TEST(test_calls_for_a_silent_partition_hold_up_no_other)
{
    fill_places();
    for (int i = 0; i < 2 * CLIENT_CALLS_MAX; i++)
        ck_assert_uint_ne(get(1), 0);
    world_expect_nothing(world);
    serve(get(0), WIRE_KV_GET, 0);
}

TEST(test_calls_from_before_the_map_get_their_queues_and_leave_in_order)
{
    uint64_t calls[3 * PLACES];
    for (int i = 0; i < PLACES; i++)
        get(1);
    for (int i = 0; i < 3 * PLACES; i++)
        calls[i] = get(0);
    world_give_map(world);
    for (int i = 0; i < 3 * PLACES; i++) {
        while (world->sends[0].to.group == 1) {
            struct sent ignored = world_sent(world);
            sent_free(&ignored);
        }
        serve(calls[i], WIRE_KV_GET, 0);
    }
}

TEST(test_full_queue_leaves_bytes_for_the_others)
{
    int taken = 0;
    queue_bytes = 20000;
    const uint64_t first = fill_places();
    while (get(1) != 0)
        taken++;
    ck_assert(taken > 10 && taken < 100);
    for (int i = 0; i < taken / 4; i++)
        ck_assert_uint_ne(get(0), 0);
    queue_bytes *= 2;
    while (get(1) != 0)
        continue;
    cancel(first, CLIENT_FAILED);
    ck_assert_uint_ne(get(1), 0);
}

TEST_LOOP(test_scans_and_waits_for_turns_take_no_place_of_a_partition, 0, 2)
{
    struct client_call scan = {.op = WIRE_KV_SCAN, .key = span_text("a"), .value = span_text("z")};
    learn_map();
    for (int i = 0; i < PLACES; i++)
        submit(_i == 0
                   ? scan
                   : (struct client_call){.op = WIRE_KV_GET, .key = key_of(0), .may_wait = true});
    world_forget(world);
    for (uint32_t partition = 0; partition < 2; partition++)
        serve(get(partition), WIRE_KV_GET, partition);
}

TEST(test_timeout_begins_in_the_queue_unless_it_is_from_the_turn)
{
    const wire_time timeout = 10 * WIRE_MS;
    const uint64_t first = fill_places();
    struct client_call call = {.op = WIRE_KV_GET, .key = key_of(1), .timeout = timeout};
    call.timeout_from_turn = true;
    const uint64_t patient = submit(call);
    call.timeout_from_turn = false;
    const uint64_t timed = submit(call);
    world_pass(world, timeout);
    world_expect_done(world, timed, CLIENT_FAILED, CLIENT_REASON_TIMEOUT);
    world_pass(world, timeout);
    cancel(first, CLIENT_FAILED);
    world_pass(world, timeout - 1);
    ck_assert_uint_eq(world->done_count, 0);
    world_pass(world, 1);
    world_expect_done(world, patient, CLIENT_FAILED, CLIENT_REASON_TIMEOUT);
}

TEST(test_close_fails_the_calls_in_a_queue)
{
    const uint64_t first = fill_places(), queued = put(1);
    client_core_close(world->core, world->now, &world->out);
    world_carry_out(world);
    world_expect_done(world, queued, CLIENT_FAILED, CLIENT_REASON_CLOSED);
    for (int i = SHARE - 1; i >= 0; i--)
        world_expect_done(world, first + (uint64_t)i, CLIENT_FAILED, CLIENT_REASON_CLOSED);
}

TEST(test_writes_beyond_a_window_get_another_session)
{
    learn_map();
    for (int i = 0; i < SHARE; i++)
        put(0);
    world_give_session(world, 0, SESSION);
    world_give_session(world, 0, SESSION + 1);
    for (int i = 0; i < SHARE; i++) {
        struct sent sent = world_sent_kind(world, WIRE_CALL_WRITE, 0);
        ck_assert_uint_eq(sent.message.request.session, SESSION + (uint64_t)i / WINDOW);
        sent_free(&sent);
    }
}

TEST(test_transaction_over_partitions_holds_up_neither_its_key_nor_a_session)
{
    static struct wire_check check = {.effect_count = 2};
    struct wire_writer body = {0};
    struct buf *key = buf_copy(key_of(0));
    check.effects[0] = (struct wire_effect){.kind = WIRE_EFFECT_DELETE, .key = buf_span(key)};
    check.effects[1] = (struct wire_effect){.kind = WIRE_EFFECT_DELETE, .key = key_of(1)};
    wire_check_encode(&check, &body);
    learn_map();
    submit((struct client_call){
        .op = WIRE_KV_CHECK, .key = buf_span(key), .value = wire_writer_span(&body)});
    world_give_session(world, 0, SESSION);
    world_forget(world);
    const uint64_t call = submit((struct client_call){.op = WIRE_KV_PUT, .key = buf_span(key)});
    world_give_session(world, 0, SESSION + 1);
    serve(call, WIRE_KV_PUT, 0);
    wire_writer_free(&body);
    buf_unref(&key);
}

/* Reads one key of each of the two partitions. */
static uint64_t look(uint32_t partitions, uint32_t first, uint32_t second)
{
    static struct wire_check check = {.effect_count = 2};
    struct wire_writer body = {0};
    struct buf *key = buf_copy(key_among(partitions, first));
    check.effects[0] = (struct wire_effect){.key = buf_span(key)};
    check.effects[1] = (struct wire_effect){.key = key_among(partitions, second)};
    wire_check_encode(&check, &body);
    const uint64_t call = submit((struct client_call){
        .op = WIRE_KV_LOOK, .key = buf_span(key), .value = wire_writer_span(&body)});
    wire_writer_free(&body);
    buf_unref(&key);
    return call;
}

/* Partition 0 is silent. The calls that need it leave a quarter of the places. */
TEST(test_transactions_that_need_a_silent_partition_hold_up_no_other)
{
    enum { PARTITIONS = 6, MANY_PLACES = 64 };
    world_free(world);
    world = world_new_with(PARTITIONS, 1, (struct client_core_config){.places = MANY_PLACES});
    look(PARTITIONS, 1, 0);
    world_give_map(world);
    for (uint32_t i = 0; i < 4 * MANY_PLACES; i++) {
        look(PARTITIONS, 1 + i % (PARTITIONS - 1), 0);
        world_forget(world);
    }
    ck_assert_uint_le(client_core_unfinished(world->core), MANY_PLACES * 3 / 4);
    for (uint32_t first = 1; first <= 2; first++) {
        look(PARTITIONS, first, 3);
        struct sent sent = world_sent_kind(world, WIRE_CALL_READ, first);
        sent_free(&sent);
    }
}

TEST(test_transactions_over_more_sets_of_partitions_than_queues_all_get_their_turn)
{
    enum { PARTITIONS = 20 };
    uint64_t first = 0, last = 0;
    world_free(world);
    world = world_new_with(PARTITIONS, 1, (struct client_core_config){.places = PLACES});
    first = look(PARTITIONS, 1, 0);
    world_give_map(world);
    for (uint32_t i = 0; i < PARTITIONS * PARTITIONS; i++) {
        last = i / PARTITIONS == i % PARTITIONS ? last
                                                : look(PARTITIONS, i / PARTITIONS, i % PARTITIONS);
        world_forget(world);
    }
    for (uint64_t call = first; call < last; call++) {
        cancel(call, CLIENT_FAILED);
        world_forget(world);
    }
    ck_assert_uint_eq(client_core_unfinished(world->core), 1);
}

TEST(test_transaction_that_a_resize_moves_to_another_queue_stays_out_of_the_order)
{
    static struct wire_check check = {.effect_count = 2};
    struct wire_writer body = {0};
    struct buf *key = buf_copy(key_of(0));
    const struct client_call get_key = {.op = WIRE_KV_GET, .key = buf_span(key)};
    check.effects[0] = (struct wire_effect){.key = buf_span(key)};
    check.effects[1] = (struct wire_effect){.key = key_of(1)};
    wire_check_encode(&check, &body);
    learn_map();
    const uint64_t first = submit(get_key);
    for (int i = 0; i <= SHARE; i++)
        submit((struct client_call){
            .op = WIRE_KV_LOOK, .key = buf_span(key), .value = wire_writer_span(&body)});
    const uint64_t last = submit(get_key);
    world_forget(world);
    const uint64_t ask = client_core_ask(
        world->core, world->now, &(struct client_ask){.kind = WIRE_CALL_TOPOLOGY}, &world->out);
    world_carry_out(world);
    struct sent map = world_sent(world);
    world_reply_map(world, &map, WORLD_CLUSTER, 1, 1);
    world_expect_done(world, ask, CLIENT_OK, CLIENT_REASON_NONE);
    for (uint64_t call = first + 1; call < last - 1; call++)
        cancel(call, CLIENT_FAILED);
    world_forget(world);
    cancel(first, CLIENT_FAILED);
    serve(last, WIRE_KV_GET, 0);
    sent_free(&map);
    wire_writer_free(&body);
    buf_unref(&key);
}

/* --- cancelling ------------------------------------------------------------------------------- */

static void open_session(void)
{
    learn_map();
    const uint64_t call = put(0);
    world_give_session(world, 0, SESSION);
    serve(call, WIRE_KV_PUT, 0);
}

TEST(test_cancelled_call_leaves_its_queue_and_is_never_sent)
{
    const uint64_t first = fill_places();
    cancel(put(1), CLIENT_FAILED);
    cancel(first, CLIENT_FAILED);
    world_expect_nothing(world);
}

TEST(test_cancelled_writes_whose_sends_have_not_left_fail_for_certain)
{
    const struct client_call call = {.op = WIRE_KV_PUT, .key = span_text("k")};
    uint64_t calls[WINDOW];
    world_free(world);
    world = world_new(0, 1);
    calls[0] = world_submit(world, &call);
    world_give_session(world, 0, SESSION);
    serve(calls[0], WIRE_KV_PUT, 0);
    for (int i = 0; i < WINDOW; i++)
        calls[i] = client_core_submit(world->core, world->now, &call, &world->out);
    for (int i = 0; i < WINDOW; i++)
        client_core_cancel(world->core, world->now, calls[i], &world->out);
    world_carry_out(world);
    for (int i = 0; i < WINDOW; i++)
        world_expect_done(world, calls[i], CLIENT_FAILED, CLIENT_REASON_CANCELLED);
    world_pass(world, 10 * WIRE_SECOND);
    world_expect_nothing(world);
}

static uint64_t ask_to_close(const struct client_done *done)
{
    const struct client_ask ask = {.kind = WIRE_CALL_CLOSE,
                                   .of_partition = true,
                                   .partition = done->partition,
                                   .session = done->session};
    const uint64_t call = client_core_ask(world->core, world->now, &ask, &world->out);
    world_carry_out(world);
    return call;
}

/* Returns the CLOSE that wants an answer. The only other send may be one that does not. */
static struct sent take_close(void)
{
    struct sent sent = {0};
    while (world->send_count > 0) {
        sent_free(&sent);
        sent = world_sent_kind(world, WIRE_CALL_CLOSE, 0);
        ck_assert_uint_eq(sent.message.request.session, SESSION);
    }
    ck_assert_uint_ne(sent.message.request.tag, 0);
    return sent;
}

TEST_LOOP(test_close_of_a_session_is_repeated_until_the_log_has_it, 0, 2)
{
    open_session();
    const uint64_t call = put(0);
    ck_assert(client_core_may_apply(world->core, call));
    world_forget(world);
    const struct client_done done = cancel(call, CLIENT_UNKNOWN);
    const uint64_t close = ask_to_close(&done);
    struct sent sent = take_close();
    world_reply(world, &sent, WIRE_STATUS_NOT_LEADER);
    sent_free(&sent);
    world_until_send(world);
    sent = take_close();
    world_reply(world, &sent, _i == 0 ? WIRE_STATUS_OK : WIRE_STATUS_GONE);
    world_expect_done(world, close, CLIENT_OK, CLIENT_REASON_NONE);
    sent_free(&sent);
    put(0);
    world_give_session(world, 0, SESSION + 1);
}

TEST(test_close_of_a_session_waits_for_its_other_writes)
{
    open_session();
    const uint64_t other = put(0), call = put(0);
    struct sent first = world_sent(world);
    world_forget(world);
    const struct client_done done = cancel(call, CLIENT_UNKNOWN);
    ask_to_close(&done);
    world_expect_nothing(world);
    world_reply_value(world, &first, WIRE_KV_PUT, NULL);
    world_expect_done(world, other, CLIENT_OK, CLIENT_REASON_NONE);
    struct sent close = take_close();
    sent_free(&close);
    sent_free(&first);
}
