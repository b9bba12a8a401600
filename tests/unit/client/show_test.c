/* How answers are shown. */
#include "client/cli/line.h"
#include "client/cli/show.h"

#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"

static void assert_safe(const char *bytes, const char *shown)
{
    struct wire_writer out = {0};
    show_safe(span_text(bytes), &out);
    wire_write_raw(&out, span_of("", 1));
    ck_assert_str_eq((const char *)out.data, shown);
    wire_writer_free(&out);
}

TEST_CASE("client", "show");

TEST(test_show_safe_sends_no_control_byte)
{
    assert_safe("", "");
    assert_safe("plain \\ text~", "plain \\ text~");
    assert_safe("\033[2J\a\b\n\x7f", "\\x1b[2J\\x07\\x08\\x0a\\x7f");
    assert_safe("p\xc3\xa4r \xe2\x82\xac \xf0\x9f\x90\x9f",
                "p\xc3\xa4r \xe2\x82\xac \xf0\x9f\x90\x9f");
    assert_safe("\xc2\x9b"
                "31m",
                "\\xc2\\x9b31m"); /* a control sequence of eight bits */
    assert_safe("\xc3", "\\xc3");
    assert_safe("\xff\xe2\x82", "\\xff\\xe2\\x82");
}

/* What is shown with escapes, a line reads as the same bytes. */
TEST(test_show_escaped_is_one_word_that_can_be_read_back)
{
    static const struct span fields[] = {
        {(const uint8_t *)"", 0},          {(const uint8_t *)"plain", 5},
        {(const uint8_t *)" \t\n\0", 4},   {(const uint8_t *)"\\e", 2},
        {(const uint8_t *)"p\xc3\xa4r", 4}, {(const uint8_t *)"\xff\\x20", 5}};
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        struct wire_writer out = {0};
        wire_write_raw(&out, span_text("PUT k "));
        show_field(fields[i], SHOW_ESCAPED, &out);
        ck_assert(wire_kv_is_text(span_of(out.data + 6, out.size - 6)));
        struct line line = line_parse_escaped(out.data, out.size);
        ck_assert_int_eq(line.kind, LINE_CALL);
        ck_assert(span_equal(line.call.value, fields[i]));
        wire_writer_free(&out);
    }
}

static void assert_json(struct line_call call, struct call_answer answer, const char *expected)
{
    struct wire_writer out = {0};
    show_json(&call, &answer, &out);
    wire_write_raw(&out, span_of("", 1));
    ck_assert_str_eq((const char *)out.data, expected);
    wire_writer_free(&out);
}

TEST(test_show_json_loses_no_byte)
{
    struct line_call get = {.verb = VERB_GET, .key = span_text("k\"")};
    struct call_answer answer = {.found = true, .value = {.data = "p\xc3\xa4r", .size = 4}};
    assert_json(get, answer,
                "{\"call\":\"GET\",\"key\":\"k\\\"\",\"outcome\":\"ok\",\"found\":true,"
                "\"value\":\"p\xc3\xa4r\"}\n");
    answer.value = (struct madkv_bytes){.data = "a\xff", .size = 2};
    assert_json(get, answer,
                "{\"call\":\"GET\",\"key\":\"k\\\"\",\"outcome\":\"ok\",\"found\":true,"
                "\"value_hex\":\"61ff\"}\n");
    get.key = span_text("\x80");
    assert_json(get, (struct call_answer){0},
                "{\"call\":\"GET\",\"key_hex\":\"80\",\"outcome\":\"ok\",\"found\":false,"
                "\"value\":null}\n");
    struct line_call put = {.verb = VERB_PUT, .key = span_text("k")};
    assert_json(put, (struct call_answer){0},
                "{\"call\":\"PUT\",\"key\":\"k\",\"outcome\":\"ok\",\"found\":false}\n");
}

TEST(test_show_json_says_what_a_check_came_to)
{
    struct line_call call = {.verb = VERB_CAS, .key = span_text("k")};
    assert_json(call, (struct call_answer){.found = true, .version = 7},
                "{\"call\":\"CAS\",\"key\":\"k\",\"outcome\":\"ok\",\"swapped\":false,\"found\":true,"
                "\"version\":7}\n");
    call.verb = VERB_CREATE;
    assert_json(call, (struct call_answer){.is_set = true, .version = 8},
                "{\"call\":\"CREATE\",\"key\":\"k\",\"outcome\":\"ok\",\"created\":true,\"found\":false,"
                "\"version\":8}\n");
    call.verb = VERB_INCR;
    assert_json(call, (struct call_answer){.value = {.data = "-3", .size = 2}, .version = 9},
                "{\"call\":\"INCR\",\"key\":\"k\",\"outcome\":\"ok\",\"found\":false,\"value\":\"-3\","
                "\"version\":9}\n");
    assert_json(call, (struct call_answer){.outcome = MADKV_FAILED, .problem = "why"},
                "{\"call\":\"INCR\",\"key\":\"k\",\"outcome\":\"failed\",\"problem\":\"why\"}\n");
}

TEST(test_show_json_says_where_a_key_is)
{
    const struct line_call call = {.verb = VERB_WHERE, .key = span_text("k")};
    struct call_answer answer = {
        .place = {.partition = "s1", .leader = "s1.2", .address = "127.0.0.1:3782"}};
    assert_json(call, answer,
                "{\"call\":\"WHERE\",\"key\":\"k\",\"outcome\":\"ok\",\"partition\":\"s1\","
                "\"leader\":\"s1.2\",\"address\":\"127.0.0.1:3782\"}\n");
    answer.place = (struct where_place){.partition = "s1"};
    assert_json(call, answer,
                "{\"call\":\"WHERE\",\"key\":\"k\",\"outcome\":\"ok\",\"partition\":\"s1\","
                "\"leader\":null,\"address\":null}\n");
}
