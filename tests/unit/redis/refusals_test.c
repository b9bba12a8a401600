/* What the log says of refused commands. The errors are those that a session really gives. */
#include <stdio.h>

#include "client/redis/commands/refusals.h"
#include "tests/unit/redis/stage.h"
#include "wire/cli/words.h"

static struct wire_writer log_text; /* the lines since the last expect_log */
static struct refusals refusals;

static void keep_line(void *argument, const char *line)
{
    wire_write_format(argument, "%s\n", line);
}

static void begin(void)
{
    setup();
    refusals = (struct refusals){.say = keep_line, .argument = &log_text};
}

static void end(void)
{
    refusals_end(&refusals);
    wire_writer_free(&log_text);
    teardown();
}

TEST_CASE("redis", "refusals", .setup = begin, .teardown = end);

static void expect_log(const char *text)
{
    ck_assert_msg(span_equal(wire_writer_span(&log_text), span_text(text)), "the log has %.*s",
                  (int)log_text.size, (const char *)log_text.data);
    wire_writer_clear(&log_text);
}

static void call_twice(const char *command, const char *line)
{
    for (int i = 0; i < 2; i++) {
        say(line);
        refusals_tell_answer(&refusals, command, wire_writer_span(&said));
    }
}

TEST(test_log_names_each_refusal_once_with_its_flag)
{
    host.keeps_all = true;
    call_twice("flushall", "FLUSHALL");
    expect_log(
        "refused FLUSHALL (NOPERM madkv-redis runs with --no_flush: 'flushall' is refused)\n");
    call_twice("setrange", "SETRANGE a 2000000 x");
    expect_log("refused SETRANGE (LIMIT a value has at most 1 MiB); --engine has other limits\n");
    call_twice("eval", "EVAL #!lua 0");
    expect_log("refused EVAL (UNSUPPORTED a script cannot begin with #! here); with --engine a "
               "real Redis serves it\n");
}

TEST(test_log_has_no_error_that_redis_gives_too_and_no_missing_command_twice)
{
    call_twice("rename", "RENAME a b");
    call_twice("get", "GET");
    call_twice("client", "CLIENT KILL 1");
    call_twice("eval", "EVAL \"redis.call('lpush','a','b')\" 0");
    expect_log("");
}

TEST(test_log_advises_an_engine_only_if_it_serves_the_command)
{
    refusals_tell_missing(&refusals, "LPUSH", false);
    refusals_tell_missing(&refusals, "LPUSH", true);
    refusals_tell_missing(&refusals, "BGSAVE", false);
    refusals_tell_missing(&refusals, "NOTHING", false);
    expect_log("clients call LPUSH, which is missing here; with --engine a real Redis serves it\n"
               "clients call BGSAVE, which is missing here\n"
               "clients call NOTHING, which is missing here\n");
}

TEST(test_log_prints_a_client_s_text_safely_and_cuts_it_short)
{
    call_twice("eval", "EVAL \"return {err='LIMIT \\x1b[2J\\xe2\\x80\\xae'}\" 0");
    expect_log("refused EVAL (LIMIT ?[2J?\?\?); --engine has other limits\n");
    call_twice("evalsha", "EVAL \"return {err='LIMIT '..string.rep('x',900)}\" 0");
    ck_assert_uint_eq(log_text.size,
                      200 + strlen("refused EVALSHA (); --engine has other limits\n"));
}

TEST(test_made_up_commands_fill_only_their_own_part_of_the_log)
{
    char name[LACKS_NAME_BYTES];
    for (int i = 1; i < LACKS_MAX; i++) {
        snprintf(name, sizeof name, "NONE%d", i);
        refusals_tell_missing(&refusals, name, false);
    }
    wire_writer_clear(&log_text);
    refusals_tell_missing(&refusals, "LAST", false);
    refusals_tell_missing(&refusals, "FURTHER", false);
    expect_log("clients call LAST, which is missing here\n"
               "the log names no further missing commands\n");
    call_twice("setrange", "SETRANGE a 2000000 x");
    ck_assert_uint_gt(log_text.size, 0);
}
