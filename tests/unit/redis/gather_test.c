/* Reads that travel together: which calls they become, and what comes of each. */
#include <stdio.h>
#include <stdlib.h>

#include "client/redis/commands/gather.h"
#include "client/redis/commands/command.h"
#include "tests/unit/support/test.h"
#include "wire/base/hash.h"

enum { READS = 200, PARTITIONS = 2 };

static struct gather *gather;
static struct wire_writer room;
static struct execution_place place;
static struct execution *executions[READS]; /* GET 0, GET 1 and so on */
static size_t looks, gets;                  /* calls that were made */
static size_t largest;                      /* keys of one of them */
static size_t ends;                         /* of reads */

static void setup(void)
{
    gather = gather_new();
    room = (struct wire_writer){0};
    place = (struct execution_place){.partitions = 1, .now = WIRE_SECOND, .room = &room};
    looks = gets = largest = ends = 0;
}

static void teardown(void)
{
    for (size_t i = 0; i < READS; i++)
        execution_free(&executions[i]);
    wire_writer_free(&room);
    gather_free(&gather);
}

static void begin_between(size_t from, size_t to)
{
    for (size_t i = from; i < to; i++) {
        struct resp_reader reader = {0};
        struct wire_writer none = {0};
        struct client_call call;
        char text[32];
        struct span in = span_of(text, (size_t)snprintf(text, sizeof text, "GET %zu\n", i));
        ck_assert_int_eq(resp_read(&reader, &in), RESP_COMMAND);
        execution_free(&executions[i]);
        executions[i] =
            execution_new(statement_new(command_find(span_text("get")), &reader), false, 0);
        resp_reader_free(&reader);
        ck_assert(!execution_step(executions[i], &place, &none));
        ck_assert(execution_next_call(executions[i], &place, &call));
        gather_add(gather, &place, &call);
    }
}

static void begin_reads(size_t count)
{
    begin_between(0, count);
}

static void take(void *argument, struct client_done *done)
{
    (void)argument;
    if (gather_take(gather, &place, done, take, NULL))
        return;
    execution_take(done);
    ends++;
}

/* As a server does it whose pairs each have their key as their value; but for 7, which is not
 * there. */
static struct buf *answer_look(struct span body, enum wire_check_outcome outcome, size_t items)
{
    struct wire_writer answer = {0};
    struct wire_check look;
    ck_assert_int_eq(wire_check_decode(body, &look), WIRE_OK);
    items = items < look.effect_count ? items : look.effect_count;
    largest = look.effect_count > largest ? look.effect_count : largest;
    wire_checked_begin(&answer, outcome, 0, outcome == WIRE_CHECK_HELD ? items : 0);
    for (size_t i = 0; i < items && outcome == WIRE_CHECK_HELD; i++) {
        struct span key = look.effects[i].key;
        bool found = !span_equal(key, span_text("7"));
        ck_assert_uint_eq(
            wire_map_partition(wire_hash_slot(key), place.partitions),
            wire_map_partition(wire_hash_slot(look.effects[0].key), place.partitions));
        wire_checked_add(&answer,
                         &(struct wire_item){.found = found, .has_value = found, .value = key});
    }
    struct buf *bytes = wire_writer_take(&answer);
    wire_writer_free(&answer);
    return bytes;
}

/* Ends the next call: `fate` is what becomes of a LOOK; of it `items` reads are answered. */
static bool end_next(struct client_done fate, enum wire_check_outcome outcome, size_t items)
{
    struct client_call call;
    if (!gather_next_call(gather, &place, &call))
        return false;
    struct client_done done = {.op = call.op, .context = call.context};
    if (call.op == WIRE_KV_GET) {
        gets++;
        done.found = !span_equal(call.key, span_text("7"));
        done.value = call.key;
    } else {
        ck_assert_int_eq(call.op, WIRE_KV_LOOK);
        ck_assert(call.peeks);
        looks++;
        done.outcome = fate.outcome;
        done.reason = fate.reason;
        done.result = fate.outcome == CLIENT_OK ? answer_look(call.value, outcome, items) : NULL;
        done.value = buf_span(done.result);
    }
    take(NULL, &done);
    return true;
}

static void end_well(void)
{
    while (end_next((struct client_done){0}, WIRE_CHECK_HELD, WIRE_SMALL_CHECK_KEYS_MAX))
        continue;
    ck_assert(!gather_is_due(gather));
}

static void expect(size_t read, const char *answer)
{
    struct wire_writer said = {0};
    ck_assert(execution_is_due(executions[read]));
    ck_assert(execution_step(executions[read], &place, &said));
    ck_assert_msg(span_equal(wire_writer_span(&said), span_text(answer)), "read %zu: %.*s", read,
                  (int)said.size, (const char *)said.data);
    wire_writer_free(&said);
}

static void expect_values(size_t count)
{
    for (size_t i = 0; i < count; i++) {
        char key[16], answer[32];
        int size = snprintf(key, sizeof key, "%zu", i);
        snprintf(answer, sizeof answer, "$%d\r\n%s\r\n", size, key);
        expect(i, i == 7 ? "$-1\r\n" : answer);
    }
    ck_assert_uint_eq(ends, count);
}

TEST_CASE("redis", "gather", .setup = setup, .teardown = teardown);

TEST(test_gather_asks_for_many_keys_at_once)
{
    begin_reads(READS);
    end_well();
    expect_values(READS);
    ck_assert_uint_eq(looks, 4);
    ck_assert_uint_eq(gets, 0);
    ck_assert_uint_eq(largest, WIRE_SMALL_CHECK_KEYS_MAX);
}

TEST(test_gather_leaves_one_key_alone)
{
    begin_reads(1);
    end_well();
    expect_values(1);
    ck_assert_uint_eq(looks, 0);
}

static void give_up(const struct client_call *call)
{
    struct client_done done = {.op = call->op,
                               .outcome = CLIENT_FAILED,
                               .reason = CLIENT_REASON_TIMEOUT,
                               .context = call->context};
    take(NULL, &done);
}

/* Two calls may be under way; what comes then leaves together when one of them has ended, or once
 * it fills a call. */
TEST(test_gather_has_reads_wait_for_company)
{
    struct client_call calls[4], none;
    begin_between(0, 1);
    ck_assert(gather_next_call(gather, &place, &calls[0]));
    begin_between(1, 2);
    ck_assert(gather_next_call(gather, &place, &calls[1]));
    begin_between(2, 5);
    ck_assert(!gather_is_due(gather));
    ck_assert(!gather_next_call(gather, &place, &none));
    give_up(&calls[0]);
    ck_assert(gather_next_call(gather, &place, &calls[2]));
    ck_assert_int_eq(calls[2].op, WIRE_KV_LOOK);
    begin_between(5, 5 + WIRE_SMALL_CHECK_KEYS_MAX);
    ck_assert(gather_next_call(gather, &place, &calls[3]));
    for (size_t i = 1; i < 4; i++)
        give_up(&calls[i]);
    ck_assert_uint_eq(ends, 5 + WIRE_SMALL_CHECK_KEYS_MAX);
}

TEST(test_gather_mixes_no_partitions)
{
    place.partitions = PARTITIONS;
    begin_reads(20);
    end_well();
    expect_values(20);
    ck_assert_uint_eq(looks, PARTITIONS);
}

TEST(test_gather_asks_alone_while_no_partition_is_known)
{
    place.partitions = 0;
    begin_reads(10);
    end_well();
    expect_values(10);
    ck_assert_uint_eq(gets, 10);
}

TEST(test_gather_asks_alone_for_values_that_are_too_large_together)
{
    begin_reads(64);
    end_next((struct client_done){0}, WIRE_CHECK_TOO_LARGE, 0);
    end_well();
    expect_values(64);
    ck_assert_uint_eq(gets, 64);
    ends = 0;
    begin_reads(64);
    end_well();
    expect_values(64);
    ck_assert_uint_eq(looks, 1 + 2); /* half as many keys, and then as many as before */
}

TEST(test_gather_asks_an_older_server_alone_for_a_while)
{
    begin_reads(10);
    end_next((struct client_done){.outcome = CLIENT_FAILED, .reason = CLIENT_REASON_OLDER},
             WIRE_CHECK_HELD, 0);
    end_well();
    expect_values(10);
    ends = 0;
    begin_reads(10);
    end_well();
    expect_values(10);
    ck_assert_uint_eq(looks, 1);
    place.now += 11 * WIRE_SECOND;
    begin_reads(10);
    end_well();
    ck_assert_uint_eq(looks, 2);
}

TEST(test_gather_takes_no_missing_answer_for_a_missing_key)
{
    begin_reads(10);
    end_next((struct client_done){0}, WIRE_CHECK_HELD, 9);
    expect(8, "$1\r\n8\r\n");
    expect(9, "-TRYAGAIN nothing was read: the answer is malformed\r\n");
    begin_reads(10);
    end_next((struct client_done){.outcome = CLIENT_FAILED, .reason = CLIENT_REASON_TIMEOUT},
             WIRE_CHECK_HELD, 0);
    for (size_t i = 0; i < 10; i++)
        expect(i, "-TRYAGAIN nothing was read: timeout\r\n");
    ck_assert(!gather_is_due(gather));
}
