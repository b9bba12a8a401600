#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <regex.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include "tests/unit/support/capture.h"
#include "tests/unit/support/test.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"

#define TIME_PATTERN "20[0-9]{2}-[01][0-9]-[0-3][0-9]T[0-2][0-9]:[0-5][0-9]:[0-6][0-9]\\.[0-9]{3}Z"

static void say_some(void *context)
{
    (void)context;
    wire_say("before %s", "a name");
    wire_say_as("madkv-server", "s0.1");
    errno = ENOENT;
    wire_say("errno is kept");
    if (errno == ENOENT)
        wire_say("a\nb\tc\x1b[2J\x7f d");
}

TEST_CASE("say", "say");

TEST(test_say_prints_one_clean_line_each)
{
    struct capture seen = capture_run(say_some, NULL);
    ck_assert_str_eq(seen.err, "madkv: before a name\n"
                               "madkv-server s0.1: errno is kept\n"
                               "madkv-server s0.1: a?b?c?[2J? d\n");
    ck_assert_str_eq(seen.out, "");
}

static void say_much(void *context)
{
    char text[5000];
    (void)context;
    memset(text, 'x', sizeof text);
    text[sizeof text - 1] = '\0';
    wire_say_as(text, NULL);
    wire_say("%s", text);
}

TEST(test_say_cuts_long_lines)
{
    struct capture seen = capture_run(say_much, NULL);
    ck_assert_uint_le(strlen(seen.err), 1024);
    ck_assert_ptr_eq(strchr(seen.err, '\n'), seen.err + strlen(seen.err) - 1);
    ck_assert_ptr_eq(strchr(seen.err, ':'), seen.err + 63);
}

static void say_gated(void *context)
{
    struct wire_say_gate gate = {0};
    (void)context;
    for (wire_time now = 0; now < 3 * WIRE_SECOND; now += WIRE_SECOND / 10)
        wire_say_gated(&gate, now, "dropped at %d", (int)(now / WIRE_MS));
}

TEST(test_say_gate_lets_one_line_a_second_pass_and_counts_the_rest)
{
    struct capture seen = capture_run(say_gated, NULL);
    ck_assert_str_eq(seen.err, "madkv: dropped at 0\n"
                               "madkv: dropped at 1100 (and 10 like it before)\n"
                               "madkv: dropped at 2100 (and 9 like it before)\n");
}

static void say_die(void *context)
{
    (void)context;
    wire_say_die(WIRE_EXIT_STORAGE, "the disk is %s", "full");
}

TEST(test_say_die_ends_with_its_status)
{
    struct capture seen = capture_run(say_die, NULL);
    ck_assert_str_eq(seen.err, "madkv: the disk is full\n");
    ck_assert_int_eq(seen.status, WIRE_EXIT_STORAGE);
}

static void say_into_nothing(void *context)
{
    (void)context;
    close(STDERR_FILENO);
    wire_say("nobody hears");
}

TEST(test_say_survives_a_closed_stderr)
{
    ck_assert_int_eq(capture_run(say_into_nothing, NULL).status, 0);
}

/* Whoever collects the lines stands still; whoever says them must not. */
static void say_into_a_full_pipe(void *context)
{
    int ends[2];
    char page[4096] = {0};
    (void)context;
    if (pipe(ends) != 0 || fcntl(ends[1], F_SETFL, O_NONBLOCK) != 0)
        _exit(WIRE_EXIT_FAILED);
    while (write(ends[1], page, sizeof page) > 0)
        continue;
    fcntl(ends[1], F_SETFL, 0);
    dup2(ends[1], STDERR_FILENO);
    signal(SIGALRM, SIG_DFL);
    alarm(2); /* ends the process with another status */
    wire_say("nobody reads");
    wire_say_die(WIRE_EXIT_STORAGE, "nor this");
}

TEST(test_say_waits_for_nobody)
{
    struct capture seen = capture_run(say_into_a_full_pipe, NULL);
    ck_assert_int_eq(seen.status, WIRE_EXIT_STORAGE);
}

static void say_levels(void)
{
    wire_say_as("madkv-server", "s0.1");
    wire_say("elected");
    wire_warn("a \"\\\n\x1b of users");
}

static void say_with_times(void *context)
{
    (void)context;
    wire_say_in(WIRE_LAYOUT_TIME);
    say_levels();
}

TEST(test_say_puts_time_and_level_first)
{
    struct capture seen = capture_run(say_with_times, NULL);
    regex_t pattern;
    ck_assert_int_eq(regcomp(&pattern,
                             "^" TIME_PATTERN " info madkv-server s0\\.1: elected\n" TIME_PATTERN
                             " warning madkv-server s0\\.1: a \"\\\\\\?\\? of users\n$",
                             REG_EXTENDED | REG_NOSUB),
                     0);
    ck_assert_msg(regexec(&pattern, seen.err, 0, NULL, 0) == 0, "%s", seen.err);
    regfree(&pattern);
}

static void say_json(void *context)
{
    char text[900];
    (void)context;
    memset(text, '\1', sizeof text);
    text[sizeof text - 1] = '\0';
    wire_say_in(WIRE_LAYOUT_JSON);
    wire_say("before it is a node");
    say_levels();
    wire_say("caf\xc3\xa9");
    wire_say("caf\xe9");
    wire_say("%s", text);
    wire_say_die(WIRE_EXIT_STORAGE, "the disk is full");
}

/* Takes the next line and cuts its time out. */
static const char *next_json(char **rest)
{
    static const char begin[] = "{\"time\":\"2026-12-21T14:03:18.512Z\",";
    char *line = strsep(rest, "\n");
    ck_assert_ptr_nonnull(line);
    ck_assert_msg(strlen(line) > sizeof begin && strncmp(line, begin, 9) == 0, "%s", line);
    return line + sizeof begin - 1;
}

TEST(test_say_writes_an_object_a_line)
{
    struct capture seen = capture_run(say_json, NULL);
    char *rest = seen.err;
    ck_assert_str_eq(next_json(&rest), "\"level\":\"info\",\"node\":null,\"message\":\"before it is a node\"}");
    ck_assert_str_eq(next_json(&rest), "\"level\":\"info\",\"node\":\"s0.1\",\"message\":\"elected\"}");
    ck_assert_str_eq(next_json(&rest), "\"level\":\"warning\",\"node\":\"s0.1\","
                                       "\"message\":\"a \\\"\\\\\\u000a\\u001b of users\"}");
    ck_assert_str_eq(next_json(&rest), "\"level\":\"info\",\"node\":\"s0.1\",\"message\":\"caf\xc3\xa9\"}");
    ck_assert_str_eq(next_json(&rest), "\"level\":\"info\",\"node\":\"s0.1\",\"message\":\"caf\\u00e9\"}");
    const char *escaped = next_json(&rest); /* a pipe takes it in one piece */
    ck_assert_uint_le(strlen(escaped), PIPE_BUF - 40);
    ck_assert_str_eq(escaped + strlen(escaped) - 8, "\\u0001\"}");
    ck_assert_str_eq(next_json(&rest), "\"level\":\"error\",\"node\":\"s0.1\",\"message\":\"the disk is full\"}");
    ck_assert_str_eq(rest, "");
}

/* As systemd starts a program; context: in which layout. */
static void say_to_a_journal(void *context)
{
    struct stat file;
    char stream[64];
    fstat(STDERR_FILENO, &file);
    snprintf(stream, sizeof stream, "%ju:%ju", (uintmax_t)file.st_dev, (uintmax_t)file.st_ino);
    setenv("JOURNAL_STREAM", stream, 1);
    wire_say_in(*(const enum wire_layout *)context);
    say_levels();
    wire_say_die(WIRE_EXIT_STORAGE, "the disk is full");
}

TEST(test_say_gives_a_journal_priorities)
{
    for (enum wire_layout layout = WIRE_LAYOUT_TEXT; layout <= WIRE_LAYOUT_TIME; layout++) {
        struct capture seen = capture_run(say_to_a_journal, &layout);
        ck_assert_str_eq(seen.err, "<6>madkv-server s0.1: elected\n"
                                   "<4>madkv-server s0.1: a \"\\?? of users\n"
                                   "<3>madkv-server s0.1: the disk is full\n");
    }
    enum wire_layout layout = WIRE_LAYOUT_JSON;
    struct capture seen = capture_run(say_to_a_journal, &layout);
    ck_assert_ptr_eq(strstr(seen.err, "<6>{\"time\":"), seen.err);
}

/* The variable is inherited by processes whose stderr is another file. */
static void say_beside_a_journal(void *context)
{
    (void)context;
    setenv("JOURNAL_STREAM", "1:2", 1);
    wire_say("to a file");
}

TEST(test_say_gives_other_readers_no_priorities)
{
    const struct capture beside = capture_run(say_beside_a_journal, NULL);
    ck_assert_str_eq(beside.err, "madkv: to a file\n");
}

TEST(test_print_waits_until_a_pipe_that_never_blocks_has_room)
{
    static uint8_t bytes[300000];
    int ends[2], status;
    size_t size = 0;
    ck_assert_int_eq(pipe(ends), 0);
    pid_t child = fork();
    if (child == 0) {
        fcntl(ends[1], F_SETFL, O_NONBLOCK);
        dup2(ends[1], STDOUT_FILENO);
        _exit(wire_print(span_of(bytes, sizeof bytes)) ? 0 : 1);
    }
    close(ends[1]);
    for (int unread = 0, before = -1; unread != before || unread == 0; poll(NULL, 0, 10)) {
        before = unread; /* until the pipe is full */
        ck_assert_int_eq(ioctl(ends[0], FIONREAD, &unread), 0);
    }
    for (ssize_t count = 1; count > 0; size += (size_t)count)
        count = read(ends[0], bytes, sizeof bytes);
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_uint_eq(size, sizeof bytes);
    ck_assert_int_eq(status, 0);
    close(ends[0]);
}
