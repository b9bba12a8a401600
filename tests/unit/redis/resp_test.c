#include <stdlib.h>

#include "client/redis/base/resp.h"
#include "tests/unit/support/test.h"

/* Reads all commands of a text that arrives in pieces, and writes their words with | behind each
 * and a blank behind each command. Returns what came last. */
static enum resp_event read_all(const char *text, size_t piece, bool is_stranger,
                                struct wire_writer *words)
{
    struct resp_reader reader = {.is_stranger = is_stranger};
    enum resp_event event = RESP_NOTHING;
    size_t size = strlen(text), begin = 0;
    for (size_t end = 0; end < size && event != RESP_BAD;) {
        end = size - end < piece ? size : end + piece;
        char *exact = malloc(end - begin); /* ends where the memory does */
        memcpy(exact, text + begin, end - begin);
        struct span in = span_of(exact, end - begin);
        while ((event = resp_read(&reader, &in)) == RESP_COMMAND) {
            for (size_t i = 0; i < reader.count; i++) {
                wire_write_raw(words, resp_word(&reader, i));
                wire_write_raw(words, span_text("|"));
            }
            wire_write_raw(words, span_text(" "));
        }
        begin = end - in.size;
        free(exact);
    }
    resp_reader_free(&reader);
    return event;
}

static const char GOOD[] = "*2\r\n$3\r\nGET\r\n$5\r\nfr\r\nt\r\n*0\r\n\r\n  set  a\tb "
                           "\r\n*-1\r\nPING\n*1\r\n$0\r\n\r\n*1\r\n$4\r\nQU";

TEST_CASE("redis", "resp");

/* The loop index is the size of the pieces. */
TEST_LOOP(test_resp_reads_commands_in_any_pieces, 1, (int)sizeof GOOD)
{
    struct wire_writer words = {0};
    ck_assert_int_eq(read_all(GOOD, (size_t)_i, false, &words), RESP_NOTHING);
    ck_assert(span_equal(wire_writer_span(&words), span_text("GET|fr\r\nt| set|a|b| PING| | ")));
    wire_writer_free(&words);
}

TEST_LOOP(test_resp_takes_quotes_off_a_line, 1, 64)
{
    static const char text[] =
        "say 'it\\'s \\n' \"\\x41\\x4g\\n\\q\\\"\" a\"b c\" '' \"\"\r\nPING\r\n";
    struct wire_writer words = {0};
    ck_assert_int_eq(read_all(text, (size_t)_i, false, &words), RESP_NOTHING);
    ck_assert(
        span_equal(wire_writer_span(&words), span_text("say|it's \\n|Ax4g\nq\"|ab c||| PING| ")));
    wire_writer_free(&words);
}

static const char *const BAD[] = {
    "*x\r\n",
    "*1\r\nGET\r\n",
    "*1\r\n$-1\r\n",
    "*1\r\n$1\r\nabc\r\n",
    "*65537\r\n",
    "*1\r\n$99999999\r\n",
    "*1\r\n$16777217\r\n",
    "*99999999999999999999\r\n",
    "say \"hello\r\n",
    "say \"hello\"you\r\n",
    "say 'hello\\'\r\n",
    "say \"hello\\\r\n",
    "say \"hello\\\"\r\n",
    "*\r\n",
    "*11111111111111111111111111111111111111",
};

TEST_EACH(test_resp_refuses_what_is_no_command, BAD)
{
    struct wire_writer words = {0};
    ck_assert_int_eq(read_all(BAD[_i], 100, false, &words), RESP_BAD);
    ck_assert_int_eq(read_all(BAD[_i], 1, false, &words), RESP_BAD);
    ck_assert_uint_eq(words.size, 0);
    wire_writer_free(&words);
}

TEST(test_resp_takes_less_from_strangers)
{
    struct wire_writer words = {0};
    ck_assert_int_eq(read_all("*11\r\n", 100, true, &words), RESP_BAD);
    ck_assert_int_eq(read_all("*1\r\n$16385\r\n", 100, true, &words), RESP_BAD);
    ck_assert_int_eq(read_all("*10\r\n$16384\r\n", 100, true, &words), RESP_NOTHING);
    wire_writer_free(&words);
}

static void write_some(const struct resp_answer *answer)
{
    resp_write_map(answer, 1);
    resp_write_text(answer, "a");
    resp_write_none(answer);
    resp_write_no_array(answer);
    resp_write_array(answer, 2);
    resp_write_number(answer, -5);
    resp_write_simple(answer, "OK");
    resp_write_error(answer, "ERR %s", "two\r\nlines");
}

TEST(test_resp_answers_in_both_versions)
{
    struct wire_writer out = {0};
    write_some(&(struct resp_answer){.out = &out});
    ck_assert(span_equal(
        wire_writer_span(&out),
        span_text("*2\r\n$1\r\na\r\n$-1\r\n*-1\r\n*2\r\n:-5\r\n+OK\r\n-ERR two  lines\r\n")));
    wire_writer_clear(&out);
    write_some(&(struct resp_answer){.out = &out, .is_3 = true});
    ck_assert(span_equal(
        wire_writer_span(&out),
        span_text("%1\r\n$1\r\na\r\n_\r\n_\r\n*2\r\n:-5\r\n+OK\r\n-ERR two  lines\r\n")));
    wire_writer_free(&out);
}
