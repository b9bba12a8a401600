/* The file format: what is written is read back, and what is no history is refused with a reason.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/unit/check/build.h"
#include "tests/unit/check/generate.h"
#include "tests/unit/support/test.h"

#define HEADER "# madkv-history 1\n"

static char *written(const struct history *history, size_t *size)
{
    char *text = NULL;
    FILE *out = open_memstream(&text, size);
    history_write(history, out);
    ck_assert_int_eq(fclose(out), 0);
    return text;
}

/* Reading `text` must fail at `line`, saying something that contains `reason`. */
static void assert_refused_bytes(const char *text, size_t size, size_t line, const char *reason)
{
    struct history *history = history_new();
    struct history_error error;
    ck_assert(!read_text(history, text, size, &error));
    ck_assert_uint_eq(error.line, line);
    ck_assert_msg(strstr(error.message, reason) != NULL, "\"%s\" lacks \"%s\"", error.message,
                  reason);
    ck_assert_ptr_null(strchr(error.message, '\n'));
    history_free(&history);
}

static void assert_refused(const char *text, size_t line, const char *reason)
{
    assert_refused_bytes(text, strlen(text), line, reason);
}

TEST_CASE("file", "file");

TEST(test_history_reads_back_what_it_wrote)
{
    struct generator generator = {
        .seed = 3,
        .call_count = 300,
        .client_count = 5,
        .key_count = 6,
        .unknown_percent = 5,
        .scan_percent = 20,
        .time_step_max = 1000,
    };
    struct history *history = generate_linearizable(&generator);
    struct history *copy = history_new();
    struct history_error error;
    size_t size;
    size_t copy_size;
    char *text = written(history, &size);
    ck_assert_msg(read_text(copy, text, size, &error), "%s", error.message);
    char *copy_text = written(copy, &copy_size);
    ck_assert_uint_eq(size, copy_size);
    ck_assert_mem_eq(text, copy_text, size);
    free(text);
    free(copy_text);
    history_free(&history);
    history_free(&copy);
}

TEST(test_history_keeps_odd_bytes_apart)
{
    static const char text[] = HEADER "1\t10\t20\tPUT\t-\t==\tok\tnot_found\n"
                                      "1\t30\t40\tSWAP\t-\t=-\tok\t==\n"
                                      "1\t50\t60\tGET\t-\t-\tok\t=-\n"
                                      "1\t70\t-\tPUT\t#=%\"\\\t=\x7f\x80\xff\tunknown\t-\n"
                                      "1\t80\t90\tSCAN\t!\t=~\tok\t=- -\n";
    struct history *history = history_new();
    struct history_error error;
    size_t size;
    ck_assert_msg(read_text(history, text, sizeof(text) - 1, &error), "%s", error.message);
    ck_assert_int_eq(check_history(history, NULL, NULL), CHECK_LINEARIZABLE);
    char *copy = written(history, &size);
    ck_assert_str_eq(copy, text);
    free(copy);
    history_free(&history);
}

TEST(test_history_skips_comments_and_blank_lines)
{
    struct history *history = history_new();
    struct history_error error;
    static const char text[] = HEADER "# seed 17\n\n1\t10\t20\tGET\tk\t-\tok\t-\n#\n \t\n";
    ck_assert(read_text(history, text, sizeof(text) - 1, &error));
    ck_assert_uint_eq(history_count(history), 1);
    history_free(&history);
}

/* The line ends of Windows, the mark of UTF-8, and both byte orders of UTF-16. */
TEST(test_history_means_the_same_however_it_was_saved)
{
    static const char text[] = HEADER "1\t10\t20\tPUT\tk\t=a\tok\tnot_found\n"
                                      "1\t30\t40\tGET\tk\t-\tok\t=a\n";
    char saved[2 + 4 * sizeof(text)];
    for (int form = 0; form < 4; form++) {
        size_t size = 0;
        if (form == 1) {
            size = (size_t)sprintf(saved, "\xef\xbb\xbf");
        } else if (form > 1) {
            saved[size++] = form == 2 ? '\xff' : '\xfe';
            saved[size++] = form == 2 ? '\xfe' : '\xff';
        }
        for (const char *at = text; *at != '\0'; at++) {
            const char *letters = *at == '\n' ? "\r\n" : (char[]){*at, '\0'};
            for (; *letters != '\0'; letters++) {
                if (form == 3) {
                    saved[size++] = '\0';
                }
                saved[size++] = *letters;
                if (form == 2) {
                    saved[size++] = '\0';
                }
            }
        }
        struct history *history = history_new();
        struct history_error error;
        ck_assert_msg(read_text(history, saved, size, &error), "form %d, line %zu: %s", form,
                      error.line, error.message);
        size_t written_size;
        char *copy = written(history, &written_size);
        ck_assert_str_eq(copy, text);
        free(copy);
        history_free(&history);
    }
}

TEST(test_history_names_characters_that_look_right)
{
    assert_refused(HEADER "\xe2\x80\x8b" "1\t10\t20\tGET\tk\t-\tok\t-\n", 2,
                   "; the line holds U+200B (zero-width space)");
    assert_refused(HEADER "1\t10\t20\tGET\tk\t\xe2\x80\x93\tok\t-\n", 2, "U+2013 (dash)");
    assert_refused(HEADER "# a\n\xef\xbb\xbf# b\n", 3, "U+FEFF (byte-order mark)");
}

/* Longer than what is read at once, so that lines begin and end anywhere in it. */
TEST(test_history_reads_lines_of_any_length)
{
    size_t size = 0;
    char *text = NULL;
    FILE *out = open_memstream(&text, &size);
    fputs(HEADER, out);
    for (int i = 1; i <= 200; i++) {
        fprintf(out, "1\t%d\t%d\tPUT\tk%d\t=%0*d\tok\tnot_found\n", i, i, i, i * 300, i);
    }
    ck_assert_int_eq(fclose(out), 0);
    struct history *history = history_new();
    struct history_error error;
    ck_assert_msg(read_text(history, text, size, &error), "line %zu: %s", error.line, error.message);
    size_t copy_size;
    char *copy = written(history, &copy_size);
    ck_assert_uint_eq(copy_size, size);
    ck_assert_mem_eq(copy, text, size);
    free(copy);
    free(text);
    history_free(&history);
}

TEST(test_history_refuses_wrong_header)
{
    assert_refused("", 0, "empty");
    assert_refused("# madkv-history 2\n", 1, "expected \"# madkv-history 1\"");
    assert_refused("1\t10\t20\tGET\tk\t-\tok\t-\n", 1, "begins with");
}

TEST(test_history_refuses_cut_line)
{
    assert_refused(HEADER "1\t10\t20\tGET\tk\t-\tok\t=abc", 2, "cut short");
    assert_refused("# madkv-history 1", 1, "cut short");
}

TEST(test_history_refuses_wrong_number_of_fields)
{
    assert_refused(HEADER "# ok\n1\t10\t20\tGET\tk\t-\tok\n", 3, "fewer than 8");
    assert_refused(HEADER "1\t10\t20\tGET\tk\t-\tok\t-\t\n", 2, "more than 8");
    assert_refused(HEADER "1 10 20 GET k - ok -\n", 2, "fewer than 8");
}

TEST(test_history_refuses_wrong_words_and_numbers)
{
    assert_refused(HEADER "x\t10\t20\tGET\tk\t-\tok\t-\n", 2, "client is \"x\"");
    assert_refused(HEADER "1\t-1\t20\tGET\tk\t-\tok\t-\n", 2, "invoke_ns is \"-1\"");
    assert_refused(HEADER "1\t\t20\tGET\tk\t-\tok\t-\n", 2, "invoke_ns is \"\"");
    assert_refused(HEADER "1\t18446744073709551616\t20\tGET\tk\t-\tok\t-\n", 2, "invoke_ns");
    assert_refused(HEADER "1\t10\t-\tGET\tk\t-\tok\t-\n", 2, "return_ns is \"-\"");
    assert_refused(HEADER "1\t10\t9\tGET\tk\t-\tok\t-\n", 2, "not before invoke_ns");
    assert_refused(HEADER "1\t10\t20\tGET\tk\t-\tunknown\t-\n", 2, "return_ns is \"20\"");
    assert_refused(HEADER "1\t10\t20\tget\tk\t-\tok\t-\n", 2, "op is \"get\"");
    assert_refused(HEADER "1\t10\t20\tGET\tk\t-\tmaybe\t-\n", 2, "outcome is \"maybe\"");
}

TEST(test_history_refuses_wrong_arguments_and_results)
{
    assert_refused(HEADER "1\t10\t20\tGET\t\t-\tok\t-\n", 2, "key is \"\"");
    assert_refused(HEADER "1\t10\t20\tGET\ta b\t-\tok\t-\n", 2, "key is \"a b\"");
    assert_refused(HEADER "1\t10\t20\tGET\tk\t=v\tok\t-\n", 2, "argument is \"=v\"");
    assert_refused(HEADER "1\t10\t20\tPUT\tk\t-\tok\tfound\n", 2, "argument is \"-\"");
    assert_refused(HEADER "1\t10\t20\tPUT\tk\tv\tok\tfound\n", 2, "argument is \"v\"");
    assert_refused(HEADER "1\t10\t20\tPUT\tk\t=\tok\tfound\n", 2, "argument is \"=\"");
    assert_refused(HEADER "1\t10\t20\tSCAN\tk\t-\tok\t-\n", 2, "=last_key for SCAN");
    assert_refused(HEADER "1\t10\t20\tPUT\tk\t=v\tok\t-\n", 2, "result is \"-\"");
    assert_refused(HEADER "1\t10\t20\tGET\tk\t-\tok\tnull\n", 2, "result is \"null\"");
    assert_refused(HEADER "1\t10\t20\tGET\tk\t-\tok\t=v\rw\n", 2, "result is \"=v\\x0dw\"");
    assert_refused(HEADER "1\t10\t-\tPUT\tk\t=v\tfail\tfound\n", 2, "result is \"found\"");
    assert_refused(HEADER "1\t10\t20\tSCAN\ta\t=b\tok\t=a\n", 2, "result is \"=a\"");
    assert_refused(HEADER "1\t10\t20\tSCAN\ta\t=b\tok\t=a 1 \n", 2, "result is");
    assert_refused(HEADER "1\t10\t20\tSCAN\ta\t=b\tok\t=\n", 2, "result is \"=\"");
}

TEST(test_history_refuses_nul_and_cuts_long_text_in_message)
{
    static const char nul[] = HEADER "1\t10\t20\tGET\ta\0b\t-\tok\t-\n";
    assert_refused_bytes(nul, sizeof(nul) - 1, 2, "key is \"a\\x00b\"");
    static const char head[] = HEADER "1\t10\t20\t";
    char text[4096];
    memset(text, 'x', sizeof(text));
    memcpy(text, head, sizeof(head) - 1);
    strcpy(text + sizeof(text) - 20, "\tk\t-\tok\t-\n");
    assert_refused(text, 2, "xxx...\", expected PUT");
}

TEST(test_history_built_live_equals_appended_one)
{
    struct history *history = history_new();
    struct history_record put = {
        .client = 1,
        .invoke_ns = 10,
        .op = HISTORY_PUT,
        .key = history_text("k"),
        .argument = history_text("a"),
    };
    struct history_record get = {
        .client = 2, .invoke_ns = 12, .op = HISTORY_GET, .key = history_text("k")};
    size_t put_call = history_begin(history, &put);
    size_t get_call = history_begin(history, &get);
    ck_assert_int_eq(history_call(history, put_call)->outcome, HISTORY_UNKNOWN);
    get.outcome = HISTORY_OK;
    get.return_ns = 15;
    get.value = history_text("a");
    history_end(history, get_call, &get);
    ck_assert_int_eq(check_history(history, NULL, NULL), CHECK_LINEARIZABLE);
    put.outcome = HISTORY_FAIL;
    history_end(history, put_call, &put);
    ck_assert_int_eq(check_history(history, NULL, NULL), CHECK_VIOLATION);
    history_free(&history);
}
