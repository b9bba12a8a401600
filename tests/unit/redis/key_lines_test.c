/* Commands of several clients for one key, which overlap as they do in the loop. */
#include <stdio.h>

#include "tests/unit/redis/stage.h"

enum { CROWD = 20 };

struct client {
    struct execution *execution; /* NULL: it has its answer */
    struct wire_writer answer;   /* of its commands so far */
    struct client_call call;     /* under way, if it has a context */
    struct wire_writer room;     /* for the body of that call */
};

static struct key_lines *lines;
static struct client clients[CROWD];
static size_t call_count; /* of all clients */
static wire_time now;

static void begin(void)
{
    setup();
    lines = key_lines_new();
    call_count = 0;
    now = 0;
}

static void end(void)
{
    for (int i = 0; i < CROWD; i++) {
        ck_assert_ptr_null(clients[i].execution);
        wire_writer_free(&clients[i].answer);
        wire_writer_free(&clients[i].room);
    }
    key_lines_free(&lines);
    teardown();
}

TEST_CASE("redis", "key_lines", .setup = begin, .teardown = end);

static void drop(struct client *client)
{
    key_lines_leave(lines, client->execution);
    execution_free(&client->execution);
}

/* Goes on until the client has a call under way, waits in line, or has its answer. */
static void advance(struct client *client)
{
    const struct execution_place place = {
        .partitions = PARTITIONS, .room = &client->room, .now = now};
    while (!key_lines_hold(lines, client->execution) &&
           !execution_next_call(client->execution, &place, &client->call)) {
        if (execution_step(client->execution, &place, &client->answer)) {
            drop(client);
            return;
        }
        if (execution_is_away(client->execution))
            run_script(client->execution);
    }
}

static void start(struct client *client, const char *line)
{
    client->execution = begin_execution(line);
    client->execution->owner = client;
    ck_assert(!key_lines_add(lines, client->execution));
    advance(client);
}

static void serve(struct client *client)
{
    struct client_done done = {.context = client->call.context, .op = client->call.op};
    serve_call(&client->call, &done);
    client->call.context = NULL;
    call_count++;
    execution_take(&done);
    advance(client);
}

/* Returns how many executions went on. */
static int start_turns(void)
{
    int count = 0;
    for (struct execution *next; (next = key_lines_next(lines, now)) != NULL; count++)
        advance(next->owner);
    return count;
}

/* Serves one call of each client. Returns false if there was none. */
static bool serve_all(void)
{
    size_t before = call_count;
    start_turns();
    for (int i = 0; i < CROWD; i++)
        if (clients[i].call.context != NULL)
            serve(&clients[i]);
    return call_count > before;
}

static void finish_all(void)
{
    while (serve_all())
        ck_assert_uint_lt(call_count, (size_t)10 * CROWD * CROWD);
}

/* Client 0 appends to `a`. The others lose that race, and wait. */
static void race(int count)
{
    for (int i = 0; i < count; i++)
        start(&clients[i], "APPEND a x");
    serve_all();
    serve_all();
}

static void expect_answer(int client, const char *text)
{
    ck_assert(span_equal(wire_writer_span(&clients[client].answer), span_text(text)));
}

TEST(test_losers_of_a_race_take_turns_in_their_order)
{
    char text[16];
    race(CROWD);
    finish_all();
    ck_assert_uint_eq(call_count, 2 + 4 * (CROWD - 1));
    for (int i = 0; i < CROWD; i++) {
        snprintf(text, sizeof text, ":%d\r\n", i + 1);
        expect_answer(i, text);
    }
}

TEST(test_transactions_take_turns_at_the_one_key_that_they_share)
{
    char commands[64];
    for (int i = 0; i < CROWD; i++) {
        snprintf(commands, sizeof commands, "SET own%d x|INCR a", i);
        queue(commands);
        start(&clients[i], "EXEC");
    }
    finish_all();
    ck_assert_uint_le(call_count, (size_t)2 * (PARTITIONS + 1) * CROWD); /* two tries each */
    expect("GET a", "$2\r\n20\r\n", NULL);
}

TEST(test_scripts_take_turns_at_a_key_that_they_do_not_name)
{
    for (int i = 0; i < CROWD; i++)
        start(&clients[i], "EVAL \"return redis.call('incr','a')\" 0");
    finish_all();
    ck_assert_uint_eq(call_count, 2 + 4 * (CROWD - 1));
    expect("GET a", "$2\r\n20\r\n", NULL);
}

TEST(test_newcomer_waits_only_if_it_changes_a_key_that_has_a_line)
{
    race(2);
    start(&clients[2], "APPEND a y");
    start(&clients[3], "PERSIST a");
    start(&clients[4], "COPY a b");
    serve(&clients[2]);
    ck_assert_ptr_null(clients[2].call.context);
    ck_assert_uint_eq(execution_read_bytes(clients[2].execution), 0);
    serve(&clients[3]);
    expect_answer(3, ":0\r\n");
    while (clients[4].call.context != NULL)
        serve(&clients[4]);
    expect_answer(4, ":1\r\n");
    finish_all();
    expect("GET a", "$3\r\nxxy\r\n", NULL);
}

TEST(test_transaction_does_not_wait_for_a_key_that_it_watches)
{
    race(2);
    expect("WATCH a", "+OK\r\n", NULL);
    queue("APPEND a y");
    start(&clients[2], "EXEC");
    serve(&clients[2]);
    set_key("a", "theirs");
    serve(&clients[2]);
    serve(&clients[2]);
    expect_answer(2, "*-1\r\n");
    finish_all();
}

TEST(test_command_that_leaves_its_line_changes_nothing)
{
    race(4);
    drop(&clients[1]);
    drop(&clients[3]);
    finish_all();
    expect("GET a", "$2\r\nxx\r\n", NULL);
}

TEST(test_command_whose_time_ends_in_line_changes_nothing)
{
    race(2);
    now = clients[1].execution->deadline = 1;
    finish_all();
    ck_assert_mem_eq(clients[1].answer.data, "-TRYAGAIN nothing was changed", 29);
    expect("GET a", "$1\r\nx\r\n", NULL);
}

TEST(test_slow_turn_holds_nobody_back_for_long)
{
    race(5);
    ck_assert_int_eq(start_turns(), 1);
    key_lines_hurry(lines, 100 * WIRE_MS);
    ck_assert_int_eq(start_turns(), 0);
    key_lines_hurry(lines, WIRE_SECOND);
    ck_assert_int_eq(start_turns(), 3);
    finish_all();
    expect("GET a", "$5\r\nxxxxx\r\n", NULL);
}

TEST(test_scripts_join_each_other_past_a_command_that_waits)
{
    static const char script[] = "EVAL \"return redis.call('append','a','s')\" 1 a";
    struct execution *scripts[] = {begin_execution(script), begin_execution(script)};
    ck_assert(key_lines_add(lines, scripts[0]));
    start(&clients[0], "APPEND a x");
    serve(&clients[0]);
    ck_assert(key_lines_add(lines, scripts[1]));
    struct execution *several = key_lines_next(lines, 0);
    ck_assert_uint_eq(several->said_count, 2);
    execute(several);
    key_lines_leave(lines, several);
    execution_free(&several);
    execution_free(&scripts[0]);
    execution_free(&scripts[1]);
    finish_all();
    expect("GET a", "$3\r\nssx\r\n", NULL);
}
