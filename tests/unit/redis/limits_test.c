/* Guarantees of Redis that take more than one call, limits, and what is missing. */
#include <stdio.h>

#include "tests/unit/redis/stage.h"

static void expect_start(const char *line, const char *start)
{
    say(line);
    ck_assert_msg(said.size >= strlen(start) && memcmp(said.data, start, strlen(start)) == 0,
                  "%s: answered %.*s", line, said.size < 200 ? (int)said.size : 200,
                  (const char *)said.data);
}

static void repeat(const char *line, int count)
{
    expect("MULTI", "+OK\r\n", "");
    for (int i = 0; i < count; i++)
        expect(line, "+QUEUED\r\n", "");
}

#define TOO_MUCH                                                                                   \
    "-LIMIT nothing was changed: an answer and the values that its commands make have at most 64 " \
    "MiB"

TEST_CASE("redis", "limits", .setup = setup, .teardown = teardown);

/* a and b are in different partitions. */
TEST(test_commands_on_keys_of_two_partitions_take_one_call)
{
    expect("MSET a 1 b 2", "+OK\r\n", "check ");
    expect("MGET a b", "*2\r\n$1\r\n1\r\n$1\r\n2\r\n", "look ");
    expect("EXISTS a b", ":2\r\n", "look ");
    expect("DEL a b", ":2\r\n", "check ");
}

TEST(test_commands_go_partition_by_partition_at_servers_without_transactions)
{
    fate = CLIENT_FAILED;
    fate_reason = CLIENT_REASON_APART;
    fate_until = 1;
    expect("MSET a 1 b 2", "+OK\r\n", "put put ");
    expect("EXISTS a b", ":2\r\n", "look look ");
    expect_start("MSETNX a 1 b 2", "-CROSSSLOT ");
}

/* Returns the number of calls that the store has answered for a command on so many keys. */
static size_t calls_for(const char *command, int keys, const char *start)
{
    char line[12 * 1024];
    size_t size = (size_t)snprintf(line, sizeof line, "%s", command), count = 0;
    for (int i = 0; i < keys; i++)
        size += (size_t)snprintf(line + size, sizeof line - size, " k%d%s", i,
                                 strcmp(command, "MSET") == 0 ? " v" : "");
    expect_start(line, start);
    for (size_t i = 0; i < calls.size; i++)
        count += calls.data[i] == ' ';
    return count;
}

TEST(test_commands_take_one_call_up_to_the_keys_of_a_transaction)
{
    ck_assert_uint_eq(calls_for("MSET", 1024, "+OK"), 1);
    ck_assert_uint_eq(calls_for("MGET", 1024, "*1024\r\n$1\r\nv"), 1);
    ck_assert_uint_eq(calls_for("EXISTS", 64, ":64"), 1);
    ck_assert_uint_gt(calls_for("EXISTS", 65, ":65"), 1);
    ck_assert_uint_eq(calls_for("DEL", 1024, ":1024"), 1);
    ck_assert_uint_gt(calls_for("MSET", 1025, "+OK"), 1);
    ck_assert_uint_gt(calls_for("MGET", 1025, "*1025\r\n$1\r\nv"), 1);
    ck_assert_uint_gt(calls_for("DEL", 1025, ":1025"), 1);
}

TEST(test_commands_on_many_keys_go_part_by_part_at_older_servers)
{
    fate = CLIENT_FAILED;
    fate_reason = CLIENT_REASON_OLDER;
    fate_until = 1;
    ck_assert_uint_eq(calls_for("MSET", 70, "+OK"), 2);
    ck_assert_uint_eq(calls_for("MGET", 70, "*70\r\n$1\r\nv"), 2);
    ck_assert_uint_eq(calls_for("DEL", 70, ":70"), 2);
}

TEST(test_read_beyond_the_size_of_a_transaction_goes_part_by_part_and_checks_no_versions)
{
    static char value[50000];
    memset(value, 'v', sizeof value - 1);
    for (int i = 0; i < 70; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%d", i);
        set_key(key, value);
    }
    ck_assert_uint_eq(calls_for("MGET", 70, "*70\r\n$49999\r\n"), 1 + PARTITIONS);
}

TEST(test_watch_asks_the_history_of_an_absent_key)
{
    for (int came = 0; came < 2; came++) {
        expect("WATCH lock", "+OK\r\n", "look history ");
        written = came == 1 ? "lock" : NULL;
        queue("INCR n");
        expect("EXEC", came == 1 ? "*-1\r\n" : "*1\r\n:1\r\n", NULL);
    }
    expect("GET n", "$1\r\n1\r\n", "get ");
}

TEST(test_watch_goes_by_versions_at_servers_without_a_history)
{
    fate = CLIENT_FAILED;
    fate_reason = CLIENT_REASON_NO_WATCH;
    fate_from = 1;
    expect("WATCH a", "+OK\r\n", "look ");
    fate = CLIENT_OK;
    queue("SET a 1");
    expect("EXEC", "*1\r\n+OK\r\n", "look check ");
}

TEST(test_exec_stops_at_its_budget_and_changes_nothing)
{
    expect("SETRANGE big 999999 x", ":1000000\r\n", NULL);
    repeat("APPEND big y", 100);
    expect_start("EXEC", TOO_MUCH);
    repeat("GETRANGE big 0 -1", 100);
    expect("DEL big", "+QUEUED\r\n", "");
    expect_start("EXEC", TOO_MUCH);
    expect_start("EVAL \"for i = 1, 100 do redis.pcall('append', 'big', 'y') end\" 1 big",
                 TOO_MUCH);
    expect("STRLEN big", ":1000000\r\n", "get ");
}

TEST(test_large_answers_are_refused_while_other_clients_take_the_memory)
{
    expect("SETRANGE a 999999 x", ":1000000\r\n", NULL);
    expect_start("MGET a a a a a", "*5\r\n");
    taken = EXECUTION_ALL_BYTES_MAX;
    expect_start("MGET a a a a a",
                 "-LIMIT nothing was changed: all clients together have at most 256 MiB");
    expect_start("MGET a a", "*2\r\n");
}

TEST(test_read_of_many_keys_stops_asking_when_it_has_too_much)
{
    static char value[34000];
    char line[590] = "MGET";
    memset(value, 'v', sizeof value - 1);
    for (int i = 0; i < 190; i++) {
        const char key[] = {(char)('a' + i / 26), (char)('a' + i % 26), '\0'};
        set_key(key, value);
        snprintf(line + strlen(line), sizeof line - strlen(line), " %s", key);
    }
    taken = EXECUTION_ALL_BYTES_MAX + 1;
    expect(line,
           "-LIMIT nothing was changed: all clients together have at most 256 MiB of commands, "
           "values and answers; try again\r\n",
           "look look look "); /* the first asks for all keys, and gets no values */
}

TEST(test_multi_refuses_the_command_with_one_key_too_many_and_all_after_it)
{
    char line[32];
    expect("SET k0 old", "+OK\r\n", NULL);
    expect("WATCH k0", "+OK\r\n", NULL);
    repeat("GET k1", 3);
    for (int i = 1; i < WIRE_CHECK_KEYS_MAX; i++) {
        snprintf(line, sizeof line, "SET k%d new", i);
        expect(line, "+QUEUED\r\n", "");
    }
    expect("SET k1024 new", "-" EXECUTION_TOO_MANY_KEYS "\r\n", "");
    expect("GET k1", "-" EXECUTION_TOO_MANY_KEYS "\r\n", "");
    expect("EXEC", "-EXECABORT Transaction discarded because of: " EXECUTION_TOO_MANY_KEYS "\r\n",
           "");
    queue("GET k1");
    expect("EXEC", "*1\r\n$-1\r\n", NULL);
}

TEST(test_script_that_meets_what_is_missing_changes_nothing)
{
    static const char *const rest[][2] = {
        {"redis.pcall('rpush', 'l', 1)", "-UNSUPPORTED "},
        {"pcall(redis.call, 'keys', '*')", "-UNSUPPORTED "},
        {"struct.pack('b', 1)", "-UNSUPPORTED "},
        {"redis.pcall('setrange', 'a', 2000000, 'x')", "-LIMIT a value has at most 1 MiB"},
        {"while true do end", "-LIMIT "},
    };
    char line[128];
    for (size_t i = 0; i < sizeof rest / sizeof rest[0]; i++) {
        snprintf(line, sizeof line, "EVAL \"redis.call('set', 'a', 1) %s\" 1 a", rest[i][0]);
        expect_start(line, rest[i][1]);
        expect("GET a", "$-1\r\n", "get ");
    }
    queue("INCR a|EVAL \"redis.call('incr','a') redis.call('zadd')\" 1 a|INCR a");
    expect_start("EXEC", "*3\r\n:1\r\n-UNSUPPORTED ");
    expect("GET a", "$1\r\n2\r\n", "get ");
}

TEST(test_script_draws_the_same_key_when_it_runs_again)
{
    expect("EVAL \"return redis.call('incr', math.random(1e9))\" 0", ":1\r\n",
           "script look script check ");
    expect("EVAL \"return redis.call('incr', math.random(1e9))\" 0", ":1\r\n",
           "script look script check ");
}

TEST(test_script_goes_with_its_text_again_to_a_new_process)
{
    expect("EVAL \"return 5\" 1 a", ":5\r\n", "look script ");
    script_texts_clear(child_texts);
    expect("EVAL \"return 5\" 1 a", ":5\r\n", "look script script ");
    expect("EVAL \"return 5\" 1 a", ":5\r\n", "look script ");
}

TEST(test_loaded_script_outlasts_those_of_eval)
{
    char line[32];
    say("SCRIPT LOAD \"return 5\"");
    for (int i = 0; i < SCRIPTS_MAX; i++) {
        snprintf(line, sizeof line, "EVAL return(%d) 0", i);
        say(line);
    }
    expect("EVALSHA 4ca238f611c9d0ae4e9a75a5dbac22aedc379801 0", ":5\r\n", NULL);
}
