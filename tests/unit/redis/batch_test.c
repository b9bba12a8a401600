/* Which commands of a pipeline share a commit, and what comes of a batch. */
#include <stdio.h>

#include "client/redis/commands/batch.h"
#include "tests/unit/redis/stage.h"

static struct execution *waiting[EXECUTION_MEMBERS_MAX]; /* the pipeline */
static size_t waiting_count;                             /* its commands */
static struct execution *batch;                          /* of the first ones; NULL: none */

static void drop(void)
{
    execution_free(&batch);
    while (waiting_count > 0)
        execution_free(&waiting[--waiting_count]);
}

static void end(void)
{
    drop();
    teardown();
}

/* Returns how many of the commands, with bars between them, go first. */
static size_t plan(uint32_t partitions, const char *lines)
{
    char line[128];
    drop();
    while (*lines != '\0') {
        size_t size = strcspn(lines, "|");
        snprintf(line, sizeof line, "%.*s", (int)size, lines);
        waiting[waiting_count++] = begin_execution(line);
        lines += size + (lines[size] == '|');
    }
    batch = batch_new(waiting, waiting_count, &(struct execution_place){.partitions = partitions});
    return batch == NULL ? 1 : batch->said_count;
}

/* Runs them as one batch. answers NULL: it must end without any. */
static void expect_batch(const char *lines, const char *answers, const char *calls_text)
{
    plan(1, lines);
    ck_assert_uint_eq(batch->said_count, waiting_count);
    wire_writer_clear(&said);
    wire_writer_clear(&calls);
    execute(batch);
    execution_hand_back(batch);
    ck_assert(batch_end(batch) == (answers != NULL));
    for (size_t i = 0; i < waiting_count; i++)
        wire_write_raw(&said, wire_writer_span(&waiting[i]->answer));
    ck_assert_msg(span_equal(wire_writer_span(&said), span_text(answers == NULL ? "" : answers)),
                  "%s: answered %.*s", lines, (int)said.size, (const char *)said.data);
    ck_assert_msg(span_equal(wire_writer_span(&calls), span_text(calls_text)), "%s: took %.*s",
                  lines, (int)calls.size, (const char *)calls.data);
}

TEST_CASE("redis", "batch", .setup = setup, .teardown = end);

TEST(test_batch_ends_before_a_key_that_one_of_two_commands_writes)
{
    ck_assert_uint_eq(plan(1, "SET a 1|GET b|GET b|SET c 1"), 4);
    ck_assert_uint_eq(plan(1, "SET a 1|SET b 1|DEL c a"), 2);
    ck_assert_uint_eq(plan(1, "SET a 1|GET a"), 1);
    ck_assert_uint_eq(plan(1, "GET a|GET b|INCR b"), 2);
    ck_assert_uint_eq(plan(1, "SET a 1|EVAL x 1 b|EVAL x 0|SET c 1"), 2);
    ck_assert_uint_eq(plan(0, "SET a 1|SET b 1"), 1);
}

TEST(test_batch_has_at_most_the_keys_of_a_transaction)
{
    char lines[1024] = "";
    for (int i = 0; i < 40; i++)
        snprintf(lines + strlen(lines), sizeof lines - strlen(lines), "DEL a%d b%d|", i, i);
    ck_assert_uint_eq(plan(1, lines), WIRE_SMALL_CHECK_KEYS_MAX / 2);
}

/* a and c are in one of two partitions, b in the other. */
TEST(test_batch_of_few_reads_needs_no_transaction)
{
    char lines[1024] = "";
    ck_assert_uint_eq(plan(2, "GET a|GET c|GET b|GET a"), 3);
    ck_assert(batch->is_stepwise);
    ck_assert_uint_eq(plan(2, "GET a|GET b|MGET c d"), 2);
    ck_assert_uint_eq(plan(2, "GET a|GET a|GET b"), 2);
    ck_assert_uint_eq(plan(2, "GET a|TTL c|GET b"), 2);
    ck_assert(!batch->is_stepwise);
    ck_assert_uint_eq(plan(2, "GET a|GET c|GET b|SET d 1"), 4);
    for (int i = 0; i < 10; i++)
        snprintf(lines + strlen(lines), sizeof lines - strlen(lines), "GET a|GET b|");
    ck_assert_uint_eq(plan(2, lines), 20);
}

TEST(test_stepwise_batch_reads_in_the_order_of_its_commands)
{
    static const char *const first_keys[] = {"a", "b", "e"};
    struct wire_writer room = {0};
    const struct execution_place place = {.partitions = 2, .room = &room};
    struct client_call call;
    ck_assert_uint_eq(plan(2, "GET a|GET c|GET b|GET e"), 4);
    ck_assert(!execution_step(batch, &place, &said));
    for (size_t i = 0; i < 3; i++) {
        ck_assert(execution_next_call(batch, &place, &call));
        ck_assert(span_equal(call.key, span_text(first_keys[i])));
        ck_assert(!execution_next_call(batch, &place, &(struct client_call){0}));
        struct client_done done = {.context = call.context, .op = call.op};
        serve_call(&call, &done);
        execution_take(&done);
        set_key("e", first_keys[i]);
    }
    ck_assert(execution_step(batch, &place, &said));
    ck_assert(span_equal(wire_writer_span(&waiting[3]->answer), span_text("$1\r\nb\r\n")));
    wire_writer_free(&room);
}

TEST(test_batch_takes_one_call_where_each_command_does)
{
    expect_batch("SET a 1|INCRBY b 5|GETSET c x|GET d|MSET e 1 f 2",
                 "+OK\r\n:5\r\n$-1\r\n$-1\r\n+OK\r\n", "check ");
    expect_batch("GET a|GET b|GET a", "$1\r\n1\r\n$1\r\n5\r\n$1\r\n1\r\n", "look ");
    expect_batch("GET a|DEL e g|GET a", "$1\r\n1\r\n:1\r\n$1\r\n1\r\n", "look look check ");
}

TEST(test_batch_lets_no_condition_of_one_command_stop_another)
{
    set_key("a", "old");
    expect_batch("SET a 1 NX|SET c 1 NX", "$-1\r\n+OK\r\n", "look check ");
    expect_batch("EVAL \"return redis.call('incr','c')\" 1 c|APPEND a x", ":2\r\n:4\r\n",
                 "look script check ");
}

TEST(test_batch_that_changed_nothing_leaves_its_members_to_run_alone)
{
    set_key("a", "text");
    expect_batch("SET c 1|INCR a", NULL, "check ");
    ck_assert_ptr_null(batch_new(waiting, 2, &(struct execution_place){.partitions = 1}));
    execute(waiting[0]);
    execute(waiting[1]);
    ck_assert(span_equal(wire_writer_span(&said),
                         span_text("+OK\r\n-ERR value is not an integer or out of range\r\n")));
    meanwhile = "a";
    expect_batch("APPEND a x|APPEND c x", NULL, "look put check ");
    fate = CLIENT_FAILED;
    expect_batch("SET a 1|SET c 1", NULL, "");
}

TEST(test_batch_in_doubt_never_runs_again)
{
    fate = CLIENT_UNKNOWN;
    expect_batch("INCR a|GET c",
                 "-INDOUBT the change may or may not have been made, and may yet be: timeout\r\n"
                 "-TRYAGAIN nothing was read: timeout\r\n",
                 "");
}
