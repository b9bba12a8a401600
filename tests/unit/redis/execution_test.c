/* Commands against the servers' own state machine: which calls each makes, and what comes of them
 * when others come in between. That the answers are those of Redis, tests/cluster/madkv_redis/redis_tests.py
 * checks. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/redis/stage.h"

TEST_CASE("redis", "execution", .setup = setup, .teardown = teardown);

TEST(test_execution_takes_the_cheapest_call)
{
    expect("SET a 1", "+OK\r\n", "put ");
    expect("GET a", "$1\r\n1\r\n", "get ");
    expect("GETSET a 2", "$1\r\n1\r\n", "swap ");
    expect("SET a 3 GET", "$1\r\n2\r\n", "swap ");
    expect("INCRBY a 4", ":7\r\n", "check ");
    expect("SET a 1 NX", "$-1\r\n", "check ");
    expect("SET a 1 EX 10", "+OK\r\n", "check ");
    expect("EXPIRE a 20", ":1\r\n", "check ");
    expect("TTL a", ":20\r\n", "look ");
    expect("EXISTS a a b", ":2\r\n", "look ");
    expect("DEL a", ":1\r\n", "delete ");
    expect("PING", "+PONG\r\n", "");
}

TEST(test_execution_reads_before_it_writes_where_one_call_cannot_do_it)
{
    expect("APPEND a x", ":1\r\n", "look check ");
    expect("APPEND a y", ":2\r\n", "look check ");
    expect("PERSIST a", ":0\r\n", "look ");
    expect("INCR a", "-ERR value is not an integer or out of range\r\n", "check look ");
    expect("SET a 1 NX GET", "$2\r\nxy\r\n", "look ");
    expect("SET a 1 FOO", "-ERR syntax error\r\n", "look ");
}

TEST(test_execution_reads_and_changes_parts_and_lives)
{
    session.unix_ms = 1000000;
    expect("SET a 1.5", "+OK\r\n", "put ");
    expect("GETEX a", "$3\r\n1.5\r\n", "get ");
    expect("GETEX a EX 10", "$3\r\n1.5\r\n", "check ");
    expect("EXPIRETIME a", ":1010\r\n", "look ");
    expect("GETEX a PERSIST", "$3\r\n1.5\r\n", "look check ");
    expect("GETEX a PERSIST", "$3\r\n1.5\r\n", "look ");
    expect("PEXPIREAT a 1002000", ":1\r\n", "check ");
    expect("PTTL a", ":2000\r\n", "look ");
    expect("GETRANGE a -1 -1", "$1\r\n5\r\n", "get ");
    expect("SETRANGE a 0 2", ":3\r\n", "look check ");
    expect("SETRANGE a 1048576 x", "-LIMIT a value has at most 1 MiB\r\n", "look ");
    expect("INCRBYFLOAT a 0.25", "$4\r\n2.75\r\n", "look check ");
    expect("PTTL a", ":2000\r\n", "look ");
    expect("GETEX a EXAT 1000", "$4\r\n2.75\r\n", "check ");
    expect("TYPE a", "+none\r\n", "look ");
}

TEST(test_execution_takes_version_0_of_an_old_pair_for_a_version)
{
    features = WIRE_FEATURE_ANY_BYTES;
    set_key("a", "old");
    set_key("b", "old");
    features = WIRE_FEATURES_KNOWN;
    expect("WATCH a", "+OK\r\n", "look ");
    expect("EVAL_RO \"return redis.call('get','a')\" 1 a", "$3\r\nold\r\n", "look script ");
    queue("APPEND a x");
    expect("EXEC", "*1\r\n:4\r\n", "look check ");
    meanwhile = "b";
    expect("APPEND b x", ":7\r\n", "look put check look check ");
}

TEST(test_execution_begins_again_when_others_come_in_between)
{
    expect("APPEND a x", ":1\r\n", "look check ");
    meanwhile = "a";
    expect("APPEND a x", ":7\r\n", "look put check look check ");
    expect("GET a", "$7\r\ntheirsx\r\n", "get ");
    meanwhile = "c";
    expect("RENAMENX a c", ":0\r\n", "look put check look ");
    expect("MGET a c", "*2\r\n$7\r\ntheirsx\r\n$6\r\ntheirs\r\n", "look ");
}

TEST(test_execution_does_all_between_multi_and_exec_at_once)
{
    expect("MULTI", "+OK\r\n", "");
    expect("INCR a", "+QUEUED\r\n", "");
    expect("EXPIRE a 9", "+QUEUED\r\n", "");
    meanwhile = "other";
    expect("EXEC", "*2\r\n:1\r\n:1\r\n", "look put check ");
    expect("WATCH a", "+OK\r\n", "look ");
    set_key("a", "theirs");
    expect("MULTI", "+OK\r\n", "");
    expect("SET a mine", "+QUEUED\r\n", "");
    expect("EXEC", "*-1\r\n", "look ");
    expect("GET a", "$6\r\ntheirs\r\n", "get ");
}

/* What it saw first counts: it may have been read in between. */
TEST(test_execution_watches_a_key_from_the_first_time_on)
{
    expect("SET a 1", "+OK\r\n", "put ");
    expect("WATCH a", "+OK\r\n", "look ");
    set_key("a", "theirs");
    expect("WATCH a", "+OK\r\n", "look ");
    expect("MULTI", "+OK\r\n", "");
    expect("SET a 2", "+QUEUED\r\n", "");
    expect("EXEC", "*-1\r\n", "look ");
}

TEST(test_execution_says_what_is_known_of_a_call_that_failed)
{
    fate = CLIENT_FAILED;
    expect("SET a 1", "-TRYAGAIN nothing was changed: timeout\r\n", "");
    expect("GET a", "-TRYAGAIN nothing was read: timeout\r\n", "");
    expect("WATCH a", "-TRYAGAIN nothing was read: timeout\r\n", "");
    fate = CLIENT_UNKNOWN;
    expect("SET a 1",
           "-INDOUBT the change may or may not have been made, and may yet be: timeout\r\n", "");
    fate = CLIENT_OK;
    expect("MULTI", "+OK\r\n", "");
    expect("EXEC", "*0\r\n", "");
}

/* Pages have PAGE_KEYS keys. */
TEST(test_execution_goes_through_all_keys)
{
    expect("KEYS *", "*0\r\n", "scan ");
    expect("RANDOMKEY", "$-1\r\n", "scan ");
    for (int i = 0; i < 4; i++)
        set_key((const char *[]){"a1", "a2", "b1", "b2"}[i], "v");
    expect("KEYS *", "*4\r\n$2\r\na1\r\n$2\r\na2\r\n$2\r\nb1\r\n$2\r\nb2\r\n", "scan scan ");
    expect("KEYS b?", "*2\r\n$2\r\nb1\r\n$2\r\nb2\r\n", "scan ");
    expect("KEYS *1", "*2\r\n$2\r\na1\r\n$2\r\nb1\r\n", "scan scan ");
}

/* One of the next page each time, so that none is left out. */
TEST(test_execution_takes_each_key_at_random_some_time)
{
    unsigned seen = 0;
    for (int i = 0; i < 5; i++)
        set_key((const char *[]){"0", "1", "2", "3", "4"}[i], "v");
    for (int i = 0; i < 200; i++) {
        say("RANDOMKEY");
        ck_assert_uint_eq(said.size, strlen("$1\r\n0\r\n"));
        seen |= 1u << (said.data[4] - '0');
    }
    ck_assert_uint_eq(seen, 31);
}

TEST(test_execution_removes_all_keys)
{
    expect("FLUSHDB", "+OK\r\n", "scan ");
    for (int i = 0; i < 5; i++)
        set_key((const char *[]){"0", "1", "2", "3", "4"}[i], "v");
    expect("FLUSHDB NOW", "-ERR syntax error\r\n", "");
    host.keeps_all = true;
    expect("FLUSHALL", "-NOPERM madkv-redis runs with --no_flush: 'flushall' is refused\r\n", "");
    host.keeps_all = false;
    say("FLUSHALL ASYNC");
    ck_assert(span_equal(wire_writer_span(&said), span_text("+OK\r\n")));
    expect("KEYS *", "*0\r\n", "scan ");
}

TEST(test_execution_says_what_is_known_of_a_flush_that_failed)
{
    for (int i = 0; i < 5; i++)
        set_key((const char *[]){"0", "1", "2", "3", "4"}[i], "v");
    fate = CLIENT_FAILED;
    expect("FLUSHDB", "-TRYAGAIN nothing was read: timeout\r\n", "");
    fate_from = 1;
    expect("FLUSHDB", "-TRYAGAIN nothing was changed: timeout\r\n", "scan ");
    fate_from = 2;
    say("FLUSHDB");
    ck_assert(span_equal(
        wire_writer_span(&said),
        span_text("-INDOUBT some of the keys were changed, and others not: timeout\r\n")));
}

/* --- databases -------------------------------------------------------------------------------- */

#define MARK "\377\377db"

static void set_in(const char *number, char key, const char *value)
{
    char text[16];
    snprintf(text, sizeof text, MARK "%s:%c", number, key);
    set_key(text, value);
}

/* Keys of others stand among those of database 0, as few as a page has and more. */
TEST(test_databases_keep_to_their_keys)
{
    for (int i = 0; i < 4; i++) {
        set_key((const char *[]){"a", "b", "c", "d"}[i], "0");
        set_in("01", (char)('a' + i), "1");
    }
    set_key(MARK "15;", "0");
    set_in("15", 'a', "1");
    say("KEYS *");
    ck_assert(span_equal(wire_writer_span(&said),
                         span_text("*5\r\n$1\r\na\r\n$1\r\nb\r\n$1\r\nc\r\n$1\r\n"
                                   "d\r\n$7\r\n" MARK "15;\r\n")));
    expect("DBSIZE", ":5\r\n", "scan scan ");
    expect("SELECT 15", "+OK\r\n", "");
    expect("KEYS a*", "*1\r\n$1\r\na\r\n", "scan ");
    expect("DBSIZE", ":1\r\n", "scan ");
    expect("GET a", "$1\r\n1\r\n", "get ");
    expect("SELECT 0", "+OK\r\n", "");
    say("FLUSHDB");
    expect("KEYS *", "*0\r\n", "scan scan scan ");
    expect("SELECT 1", "+OK\r\n", "");
    expect("DBSIZE", ":4\r\n", "scan scan ");
    say("FLUSHDB");
    expect("DBSIZE", ":0\r\n", "scan ");
    expect("SELECT 15", "+OK\r\n", "");
    expect("DBSIZE", ":1\r\n", "scan ");
}

TEST(test_databases_have_cursors_and_random_keys_of_their_own)
{
    char line[32];
    for (int i = 0; i < 4; i++)
        set_in("02", (char)('a' + i), "2");
    set_key("z", "0");
    expect("SELECT 2", "+OK\r\n", "");
    say("SCAN 0 COUNT 1");
    int cursor = atoi((const char *)memchr(said.data + 4, '\n', said.size - 4) + 1);
    snprintf(line, sizeof line, "SCAN %d", cursor);
    expect("SELECT 1", "+OK\r\n", "");
    expect(line, "*2\r\n$1\r\n0\r\n*0\r\n", "");
    expect("RANDOMKEY", "$-1\r\n", "scan ");
    expect("SELECT 0", "+OK\r\n", "");
    for (int i = 0; i < 5; i++) {
        say("RANDOMKEY");
        ck_assert(span_equal(wire_writer_span(&said), span_text("$1\r\nz\r\n")));
    }
}

TEST(test_databases_refuse_keys_that_would_be_of_another_one)
{
    char line[600] = "SET ";
    expect(
        "SET " MARK "01:a 1",
        "-LIMIT no key of database 0 begins with the bytes FF FF, 'db', two digits and a colon: so "
        "keys of the others are stored\r\n",
        "");
    expect("SET " MARK "16:a 1", "+OK\r\n", "put ");
    memset(line + 4, 'k', 505);
    memcpy(line + 509, " v", 3);
    expect(line, "+OK\r\n", "put ");
    expect("SELECT 1", "+OK\r\n", "");
    expect(line, "-LIMIT a key of databases 1 to 15 has 1 to 504 bytes\r\n", "");
    expect("SELECT 16", "-ERR DB index is out of range\r\n", "");
    expect("SET " MARK "01:a 1", "+OK\r\n", "put ");
    expect("KEYS *", "*1\r\n$8\r\n" MARK "01:a\r\n", "scan ");
}

/* --- all keys between MULTI and EXEC ---------------------------------------------------------- */

TEST(test_exec_lists_keys_as_its_commands_have_left_them)
{
    set_key("a", "1");
    set_key("b", "1");
    queue("DEL a|SET c 1|KEYS *|DBSIZE|FLUSHDB|KEYS *|SET d 1|RANDOMKEY");
    expect("EXEC",
           "*8\r\n:1\r\n+OK\r\n*2\r\n$1\r\nb\r\n$1\r\nc\r\n:2\r\n+OK\r\n*0\r\n+OK\r\n$1\r\nd\r\n",
           "scan scan scan scan scan look look check ");
    expect("KEYS *", "*1\r\n$1\r\nd\r\n", "scan ");
}

/* What others write meanwhile may stay or go, but what EXEC has seen changed is seen again. */
TEST(test_exec_with_a_flush_begins_again_when_others_come_in_between)
{
    set_key("a", "1");
    queue("FLUSHDB|GET a|SET b 1");
    meanwhile = "a";
    expect("EXEC", "*3\r\n+OK\r\n$-1\r\n+OK\r\n", "scan put look look check ");
    expect("KEYS *", "*1\r\n$1\r\nb\r\n", "scan ");
}

TEST(test_exec_refuses_a_flush_that_cannot_happen_at_once)
{
    char key[8];
    for (int i = 0; i < WIRE_CHECK_KEYS_MAX; i++) {
        snprintf(key, sizeof key, "k%02d", i);
        set_key(key, "v");
    }
    queue("SET k00 new|FLUSHDB");
    say("EXEC");
    ck_assert(span_equal(wire_writer_span(&said), span_text("*2\r\n+OK\r\n+OK\r\n")));
    expect("KEYS *", "*0\r\n", "scan ");
    for (int i = 0; i <= WIRE_CHECK_KEYS_MAX; i++) {
        snprintf(key, sizeof key, "k%02d", i);
        set_key(key, "v");
    }
    queue("SET k00 new|FLUSHDB");
    say("EXEC");
    ck_assert_msg(
        strncmp((const char *)said.data, "-LIMIT nothing was changed: between MULTI", 41) == 0,
        "%.*s", (int)said.size, (const char *)said.data);
    expect("GET k00", "$1\r\nv\r\n", "get ");
}

/* Whatever the commands of an EXEC choose for their connection, it holds only if that happens. */
TEST(test_exec_that_fails_chooses_nothing)
{
    set_key("a", "0");
    queue("SELECT 1|CLIENT SETNAME me|HELLO 3|SET a 1");
    fate = CLIENT_FAILED;
    expect("EXEC", "-TRYAGAIN nothing was read: timeout\r\n", "");
    queue("SELECT 1|SET a 1|CLIENT SETNAME me|HELLO 3");
    fate_from = 1;
    expect("EXEC", "-TRYAGAIN nothing was changed: timeout\r\n", "look ");
    queue("KEYS *");
    fate_from = 0;
    expect("EXEC", "-TRYAGAIN nothing was read: timeout\r\n", "");
    fate = CLIENT_OK;
    ck_assert(!session.chosen.is_3 && session.chosen.database == 0 &&
              session.chosen.name[0] == '\0');
    expect("GET a", "$1\r\n0\r\n", "get ");
    queue("SELECT 1|SET a 1|HELLO 3|GET none");
    say("EXEC");
    ck_assert(session.chosen.is_3 && session.chosen.database == 1);
    ck_assert(memcmp(said.data + said.size - 3, "_\r\n", 3) == 0);
    expect("GET a", "$1\r\n1\r\n", "get ");
}

#define COPY_A "\"redis.call('set','c',redis.call('get','a'))\""

TEST(test_execution_runs_a_script_on_what_it_read)
{
    expect("EVALSHA 4ca238f611c9d0ae4e9a75a5dbac22aedc379801 0",
           "-NOSCRIPT No matching script. Please use EVAL.\r\n", "");
    expect("SET a 1", "+OK\r\n", "put ");
    expect("EVAL \"return redis.call('get','a')\" 1 a", "$1\r\n1\r\n", "look script ");
    expect("EVAL \"return redis.call('incr','a')\" 1 a", ":2\r\n", "look script check ");
    expect("EVAL \"return 5\" 0", ":5\r\n", "script ");
    expect("EVAL_RO \"return redis.pcall('del','a')\" 1 a",
           "-ERR Write commands are not allowed from read-only scripts.\r\n", "look script ");
    expect("SCRIPT LOAD \"return 5\"", "$40\r\n4ca238f611c9d0ae4e9a75a5dbac22aedc379801\r\n",
           "script ");
    expect("EVALSHA 4CA238F611C9D0AE4E9A75A5DBAC22AEDC379801 0", ":5\r\n", "script ");
}

/* As the renewal of a lock does. */
TEST(test_execution_stores_a_ttl_that_is_all_that_a_script_changes)
{
    expect("SET a 1 PX 2000", "+OK\r\n", "check ");
    expect("EVAL \"return redis.call('pexpire','a',9000)\" 1 a", ":1\r\n", "look script check ");
    expect("PTTL a", ":9000\r\n", "look ");
}

/* What it wrote to c came of an a that is no more. */
TEST(test_execution_runs_a_script_again_when_a_pair_changed_that_it_only_read)
{
    expect("SET a 1", "+OK\r\n", "put ");
    meanwhile = "a";
    expect("EVAL " COPY_A " 2 a c", "$-1\r\n", "look script put check look script check ");
    expect("GET c", "$6\r\ntheirs\r\n", "get ");
    expect("DEL a", ":1\r\n", "delete ");
    meanwhile = "a"; /* likewise one that was not there */
    expect("EVAL \"redis.call('set','c',redis.call('exists','a'))\" 2 a c", "$-1\r\n",
           "look script put check look script check ");
    expect("GET c", "$1\r\n1\r\n", "get ");
}

#define GET_MANY                                                                                   \
    "\"local t = {} for i = 1, ARGV[1] do t[i] = i end return #redis.call('mget', unpack(t))\""

TEST(test_execution_reads_all_anew_for_keys_that_a_script_does_not_name)
{
    expect("SET a 1", "+OK\r\n", "put ");
    expect("EVAL " COPY_A " 0", "$-1\r\n", "script look script look script check ");
    expect("GET c", "$1\r\n1\r\n", "get ");
    expect("EVAL \"for i = 1, 64 do redis.call('get', i) end return 1\" 0", ":1\r\n", NULL);
    expect("EVAL " GET_MANY " 0 1024", ":1024\r\n", NULL);
    expect("EVAL " GET_MANY " 0 1025",
           "-LIMIT nothing was changed: a script uses at most 1024 keys\r\n", NULL);
}

TEST(test_execution_never_runs_a_script_again_after_a_change_in_doubt)
{
    fate = CLIENT_UNKNOWN;
    fate_from = 1;
    fate_until = 2;
    expect("EVAL \"return redis.call('incr','a')\" 1 a",
           "-INDOUBT the change may or may not have been made, and may yet be: timeout\r\n",
           "look script ");
}

static void lose(struct execution *execution, struct wire_writer *order)
{
    (void)order;
    execution_lose_report(execution, "ERR it is gone");
}

/* An order is no report; nor is one without the answers, or with other pairs. */
static void answer_rubbish(struct execution *execution, struct wire_writer *order)
{
    static const char *const rubbish[] = {"", "x", "\x01\x90", "\x03\x90", "\x04"};
    for (size_t i = 0; i < sizeof rubbish / sizeof rubbish[0]; i++)
        ck_assert(!execution_take_report(execution, buf_copy(span_text(rubbish[i]))));
    ck_assert(!execution_take_report(execution, buf_copy(span_of("\0\x90\x90\x90", 4))));
    ck_assert(!execution_take_report(execution, buf_copy(span_of("\0\x91\xc4\0\x91\xc0\x90", 7))));
    ck_assert(!execution_take_report(execution, wire_writer_take(order)));
    execution_lose_report(execution, "ERR that is rubbish");
}

TEST(test_execution_says_so_when_a_script_came_to_nothing)
{
    expect("SET a 1", "+OK\r\n", "put ");
    on_order = lose;
    expect("EVAL \"return redis.call('get','a')\" 1 a", "-ERR it is gone\r\n", "look script ");
    expect("EVAL \"return redis.call('incr','a')\" 1 a", "-ERR it is gone\r\n", "look script ");
    on_order = answer_rubbish;
    expect("EVAL \"return redis.call('incr','a')\" 1 a", "-ERR that is rubbish\r\n",
           "look script ");
    expect("GET a", "$1\r\n1\r\n", "get ");
}

TEST(test_execution_runs_scripts_between_multi_and_exec)
{
    expect("MULTI", "+OK\r\n", "");
    expect("SET a 5", "+QUEUED\r\n", "");
    expect("EVAL \"return redis.call('incr','a')\" 1 a", "+QUEUED\r\n", "");
    expect("PING", "+QUEUED\r\n", "");
    expect("INCR a", "+QUEUED\r\n", "");
    expect("EXEC", "*4\r\n+OK\r\n:6\r\n+PONG\r\n:7\r\n", "look script check ");
    queue("INCR a|EVAL 'return 1' 0|KEYS *");
    expect(
        "EXEC",
        "-UNSUPPORTED nothing was changed: between MULTI and EXEC scripts cannot be with HELLO or "
        "commands on all keys\r\n",
        "scan ");
    expect("GET a", "$1\r\n7\r\n", "get ");
}

/* As the loop does it, for all of them but the last one, which comes when the pairs are read. */
static struct execution *do_together(struct key_lines *lines, struct execution **executions,
                                     int count)
{
    for (int i = 0; i < count - 1; i++)
        ck_assert(key_lines_add(lines, executions[i]));
    struct execution *several = key_lines_next(lines, 0);
    latecomer = executions[count - 1];
    line_of_latecomer = lines;
    wire_writer_clear(&said);
    wire_writer_clear(&calls);
    execute(several);
    ck_assert_uint_eq(several->said_count, count);
    ck_assert_uint_eq(said.size, 0);
    return several;
}

#define ADD "EVAL \"return redis.call('incr','a')\" 1 a"
#define READ "EVAL \"return redis.call('get','a')\" 1 a"

static void expect_answer(const struct execution *execution, const char *text)
{
    ck_assert_msg(span_equal(wire_writer_span(&execution->answer), span_text(text)),
                  "answered %.*s", (int)execution->answer.size,
                  (const char *)execution->answer.data);
}

TEST(test_lines_run_scripts_together_that_wait_for_the_same_key)
{
    struct key_lines *lines = key_lines_new();
    struct execution *executions[] = {begin_execution(ADD), begin_execution(ADD),
                                      begin_execution(ADD)};
    struct execution *several = do_together(lines, executions, 3);
    ck_assert(span_equal(wire_writer_span(&calls), span_text("look script check ")));
    for (int i = 0; i < 3; i++)
        expect_answer(executions[i], (const char *[]){":1\r\n", ":2\r\n", ":3\r\n"}[i]);
    key_lines_part(lines, several); /* as if it had failed: one after the other */
    ck_assert_ptr_eq(key_lines_next(lines, 0), executions[0]);
    ck_assert_ptr_null(key_lines_next(lines, 0));
    key_lines_hurry(lines, WIRE_SECOND); /* that one takes long */
    ck_assert_ptr_eq(key_lines_next(lines, 0), executions[1]);
    execution_free(&several);
    for (int i = 0; i < 3; i++) {
        key_lines_leave(lines, executions[i]);
        execution_free(&executions[i]);
    }
    ck_assert_ptr_null(key_lines_next(lines, 0));
    key_lines_free(&lines);
}

/* What was read before a command came may have changed before that, too. */
TEST(test_lines_look_again_for_a_script_that_came_late)
{
    struct key_lines *lines = key_lines_new();
    struct execution *executions[] = {begin_execution(READ), begin_execution(READ)};
    set_key("a", "old");
    meanwhile = "a";
    struct execution *several = do_together(lines, executions, 2);
    ck_assert(span_equal(wire_writer_span(&calls), span_text("look script put look look script ")));
    for (int i = 0; i < 2; i++) {
        expect_answer(executions[i], "$6\r\ntheirs\r\n");
        execution_free(&executions[i]);
    }
    key_lines_leave(lines, several);
    execution_free(&several);
    key_lines_free(&lines);
}

/* In one spelling; not what can be no name, nor what strangers say. */
TEST(test_session_names_what_is_missing)
{
    static const char *const lines[][2] = {
        {"lpush a 1", "LPUSH"}, {"CLIENT kill 1", "CLIENT KILL"}, {"no:name", ""}, {"GET a", ""}};
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        session.lacks[0] = '\0';
        say(lines[i][0]);
        ck_assert_str_eq(session.lacks, lines[i][1]);
    }
    session.chosen.is_known = false;
    say("LPUSH a 1");
    ck_assert_str_eq(session.lacks, "");
}

TEST(test_lacks_tells_of_each_name_once)
{
    struct lacks *lacks = lacks_new();
    char name[8];
    for (int round = 0; round < 2; round++)
        for (int i = 0; i < LACKS_MAX + 1; i++) {
            snprintf(name, sizeof name, "N%d", i);
            ck_assert_int_eq(lacks_add(lacks, name), round == 0 && i < LACKS_MAX);
        }
    lacks_free(&lacks);
}
