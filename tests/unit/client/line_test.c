/* The line protocol's parser and reader. */
#include "tests/unit/client/world.h"

#include <stdlib.h>

#include "client/cli/line.h"
#include "tests/unit/support/random.h"
#include "tests/unit/support/test.h"

static const struct {
    const char *text;    /* the line */
    enum line_kind kind; /* what it is */
    enum line_verb verb; /* of a call */
    const char *key;     /* of a call */
    const char *value;   /* of a call; NULL: none */
} LINES[] = {
    {"PUT k v", LINE_CALL, VERB_PUT, "k", "v"},
    {"  PUT \t k  v\r", LINE_CALL, VERB_PUT, "k", "v"},
    {"SWAP k \"a=[%]\x7f\xff", LINE_CALL, VERB_SWAP, "k", "\"a=[%]\x7f\xff"},
    {"GET k", LINE_CALL, VERB_GET, "k", NULL},
    {"DELETE PUT", LINE_CALL, VERB_DELETE, "PUT", NULL},
    {"SCAN a b", LINE_CALL, VERB_SCAN, "a", "b"},
    {"SCAN b a", LINE_CALL, VERB_SCAN, "b", "a"},
    {"CREATE k v", LINE_CALL, VERB_CREATE, "k", "v"},
    {"CAS k old new", LINE_CALL, VERB_CAS, "k", "new"},
    {"INCR k", LINE_CALL, VERB_INCR, "k", NULL},
    {"INCR k -3", LINE_CALL, VERB_INCR, "k", NULL},
    {"STOP", LINE_STOP, 0, NULL, NULL},
    {" STOP \r", LINE_STOP, 0, NULL, NULL},
    {"", LINE_EMPTY, 0, NULL, NULL},
    {" \t\r\v\f", LINE_EMPTY, 0, NULL, NULL},
    {"put k v", LINE_ERROR, 0, NULL, NULL},
    {"PUTS k v", LINE_ERROR, 0, NULL, NULL},
    {"PU k v", LINE_ERROR, 0, NULL, NULL},
    {"PUT k", LINE_ERROR, 0, NULL, NULL},
    {"PUT k v w", LINE_ERROR, 0, NULL, NULL},
    {"PUT k v w x y z", LINE_ERROR, 0, NULL, NULL},
    {"PUT", LINE_ERROR, 0, NULL, NULL},
    {"GET", LINE_ERROR, 0, NULL, NULL},
    {"GET a b", LINE_ERROR, 0, NULL, NULL},
    {"SCAN a", LINE_ERROR, 0, NULL, NULL},
    {"STOP now", LINE_ERROR, 0, NULL, NULL},
    {"stop", LINE_ERROR, 0, NULL, NULL},
    {"CAS k v", LINE_ERROR, 0, NULL, NULL},
    {"CAS k a b c", LINE_ERROR, 0, NULL, NULL},
    {"CREATE k", LINE_ERROR, 0, NULL, NULL},
    {"INCR", LINE_ERROR, 0, NULL, NULL},
    {"INCR k 1 2", LINE_ERROR, 0, NULL, NULL},
    {"INCR k 1.5", LINE_ERROR, 0, NULL, NULL},
    {"INCR k 9223372036854775808", LINE_ERROR, 0, NULL, NULL},
    {"ERROR", LINE_ERROR, 0, NULL, NULL},
    {"WHERE k", LINE_ERROR, 0, NULL, NULL},
    {"where k", LINE_ERROR, 0, NULL, NULL},
};

TEST_CASE("client", "line", .timeout_s = 60);

TEST_EACH(test_line_is_what_the_contract_says, LINES)
{
    struct line line = line_parse(span_text(LINES[_i].text));
    ck_assert_int_eq(line.kind, LINES[_i].kind);
    if (line.kind == LINE_ERROR)
        ck_assert_ptr_nonnull(line.problem);
    if (line.kind != LINE_CALL)
        return;
    ck_assert_int_eq(line.call.verb, LINES[_i].verb);
    ck_assert(span_equal(line.call.key, span_text(LINES[_i].key)));
    const char *value = LINES[_i].value == NULL ? "" : LINES[_i].value;
    ck_assert(span_equal(line.call.value, span_text(value)));
}

TEST(test_line_says_what_a_change_depends_on)
{
    ck_assert(span_equal(line_parse(span_text("CAS k old new")).call.old, span_text("old")));
    ck_assert_int_eq(line_parse(span_text("INCR k")).call.amount, 1);
    ck_assert_int_eq(line_parse(span_text("INCR k -9223372036854775808")).call.amount, INT64_MIN);
}

/* The plain protocol answers as it did before there was such a call. */
TEST(test_line_is_where_only_with_escapes_or_quotes)
{
    uint8_t text[] = "WHERE a", again[] = "WHERE a";
    const struct line lines[] = {line_parse_escaped(text, sizeof text - 1), line_parse_quoted(again, sizeof again - 1)};
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(lines[i].kind, LINE_CALL);
        ck_assert_int_eq(lines[i].call.verb, VERB_WHERE);
    }
    ck_assert_str_eq(line_parse(span_text("where k")).problem, line_parse(span_text("fly k")).problem);
    ck_assert_ptr_null(strstr(line_parse(span_text("WHERE k")).problem, "WHERE"));
}

TEST(test_line_with_a_nul_is_an_error)
{
    ck_assert_int_eq(line_parse(span_of("GET k\0", 6)).kind, LINE_ERROR);
    ck_assert_int_eq(line_parse(span_of("\0", 1)).kind, LINE_ERROR);
    ck_assert_int_eq(line_parse(span_of("PUT k a\0b", 9)).kind, LINE_ERROR);
}

/* A line that is PUT with that key and value, or none: key NULL. */
static void assert_put(struct line line, const char *key, const char *value, size_t value_size)
{
    ck_assert_int_eq(line.kind, key == NULL ? LINE_ERROR : LINE_CALL);
    if (key == NULL)
        return;
    ck_assert_int_eq(line.call.verb, VERB_PUT);
    ck_assert(span_equal(line.call.key, span_text(key)));
    ck_assert(span_equal(line.call.value, span_of(value, value_size)));
}

static const struct {
    const char *text;             /* the line */
    const char *key, *value;      /* NULL: it is no call */
    size_t size;                  /* of the value */
} ESCAPED[] = {
    {"PUT k v", "k", "v", 1},
    {"PUT a\\x20b \\x00\\xFf\\\\x", "a b", "\0\xff\\x", 4},
    {"PUT k \\e", "k", "", 0},
    {"PUT k \\e\\e", NULL, NULL, 0},
    {"PUT k 'a b'", NULL, NULL, 0},
    {"PUT k \\", NULL, NULL, 0},
    {"PUT k \\x", NULL, NULL, 0},
    {"PUT k \\x2", NULL, NULL, 0},
    {"PUT k \\x2g", NULL, NULL, 0},
    {"PUT k \\n", NULL, NULL, 0},
    {"PUT \\e v", NULL, NULL, 0},
}, QUOTED[] = {
    {"PUT k v", "k", "v", 1},
    {"PUT 'a b' \"c  d\"", "a b", "c  d", 4},
    {"PUT a\\ b it\\'s", "a b", "it's", 4},
    {"PUT a'b 'c\"d\" \"\\\"\\\\\\n$\"", "ab cd", "\"\\\\n$", 5},
    {"PUT k 'a\\b'", "k", "a\\b", 3},
    {"PUT k ''", "k", "", 0},
    {"  PUT\tk  \"\" ", "k", "", 0},
    {"PUT '' v", NULL, NULL, 0},
    {"PUT k 'v", NULL, NULL, 0},
    {"PUT k \"v\\\"", NULL, NULL, 0},
    {"PUT k v\\", NULL, NULL, 0},
    {"PUT k a b", NULL, NULL, 0},
};

TEST_EACH(test_line_with_escapes_holds_any_bytes, ESCAPED)
{
    uint8_t bytes[64];
    memcpy(bytes, ESCAPED[_i].text, strlen(ESCAPED[_i].text));
    struct line line = line_parse_escaped(bytes, strlen(ESCAPED[_i].text));
    assert_put(line, ESCAPED[_i].key, ESCAPED[_i].value, ESCAPED[_i].size);
}

TEST_EACH(test_line_with_quotes_is_read_as_by_a_shell, QUOTED)
{
    uint8_t bytes[64];
    memcpy(bytes, QUOTED[_i].text, strlen(QUOTED[_i].text));
    struct line line = line_parse_quoted(bytes, strlen(QUOTED[_i].text));
    assert_put(line, QUOTED[_i].key, QUOTED[_i].value, QUOTED[_i].size);
}

static const struct {
    const char *text;                    /* the line */
    enum line_kind kind;                 /* what it is */
    const char *from, *to, *prefix;      /* of a scan */
    uint64_t limit;                      /* likewise */
    bool keys_only;                      /* likewise */
} SCANS[] = {
    {"SCAN", LINE_CALL, "", "", "", 0, false},
    {"SCAN a b", LINE_CALL, "a", "b", "", 0, false},
    {"SCAN --keys a --limit 7 b --prefix 'c d'", LINE_CALL, "a", "b", "c d", 7, true},
    {"SCAN --prefix --keys", LINE_CALL, "", "", "--keys", 0, false},
    {"SCAN a", LINE_ERROR, "", "", "", 0, false},
    {"SCAN --limit", LINE_ERROR, "", "", "", 0, false},
    {"SCAN --limit 0", LINE_ERROR, "", "", "", 0, false},
    {"SCAN --limit x", LINE_ERROR, "", "", "", 0, false},
    {"SCAN --long", LINE_ERROR, "", "", "", 0, false},
};

TEST_EACH(test_line_with_quotes_has_the_flags_of_a_scan, SCANS)
{
    uint8_t bytes[64];
    memcpy(bytes, SCANS[_i].text, strlen(SCANS[_i].text));
    struct line line = line_parse_quoted(bytes, strlen(SCANS[_i].text));
    ck_assert_int_eq(line.kind, SCANS[_i].kind);
    ck_assert_int_eq(line.kind == LINE_ERROR, line.problem != NULL);
    if (line.kind != LINE_CALL)
        return;
    ck_assert(span_equal(line.call.key, span_text(SCANS[_i].from)));
    ck_assert(span_equal(line.call.value, span_text(SCANS[_i].to)));
    ck_assert(span_equal(line.call.prefix, span_text(SCANS[_i].prefix)));
    ck_assert_uint_eq(line.call.limit, SCANS[_i].limit);
    ck_assert_int_eq(line.call.keys_only, SCANS[_i].keys_only);
}

/* "<head><size times c>" as one line. */
static enum line_kind kind_of_long(const char *head, size_t size, const char *tail)
{
    static char filling[3 * WIRE_VALUE_BYTES_MAX];
    memset(filling, 'x', sizeof filling);
    struct wire_writer bytes = {0};
    wire_write_raw(&bytes, span_text(head));
    wire_write_raw(&bytes, span_of(filling, size));
    wire_write_raw(&bytes, span_text(tail));
    wire_write_raw(&bytes, span_text("\n"));
    struct line_reader reader = {0};
    struct span input = wire_writer_span(&bytes);
    ck_assert(line_reader_feed(&reader, &input));
    ck_assert_uint_eq(input.size, 0);
    ck_assert_uint_le(reader.bytes.size, LINE_BYTES_MAX);
    enum line_kind kind = line_reader_parse(&reader).kind;
    line_reader_free(&reader);
    wire_writer_free(&bytes);
    return kind;
}

TEST(test_line_limits_are_exact)
{
    ck_assert_int_eq(kind_of_long("GET ", WIRE_KEY_BYTES_MAX, ""), LINE_CALL);
    ck_assert_int_eq(kind_of_long("GET ", WIRE_KEY_BYTES_MAX + 1, ""), LINE_ERROR);
    ck_assert_int_eq(kind_of_long("SCAN a ", WIRE_KEY_BYTES_MAX, ""), LINE_CALL);
    ck_assert_int_eq(kind_of_long("SCAN a ", WIRE_KEY_BYTES_MAX + 1, ""), LINE_ERROR);
    ck_assert_int_eq(kind_of_long("PUT k ", WIRE_VALUE_BYTES_MAX, " \t "), LINE_CALL);
    ck_assert_int_eq(kind_of_long("PUT k ", WIRE_VALUE_BYTES_MAX + 1, ""), LINE_ERROR);
    ck_assert_int_eq(kind_of_long("PUT k ", 3 * WIRE_VALUE_BYTES_MAX, ""), LINE_ERROR);
}

TEST(test_line_takes_any_number_of_blanks)
{
    struct line_reader reader = {0};
    struct wire_writer blanks = {0};
    for (int i = 0; i < 10000; i++)
        wire_write_raw(&blanks, span_text(" "));
    const char *parts[] = {"SWAP", "k", "v"};
    for (int i = 0; i < 3; i++) {
        struct span part = span_text(parts[i]);
        ck_assert(!line_reader_feed(&reader, &part));
        for (int j = 0; j < 200; j++) {
            part = wire_writer_span(&blanks);
            ck_assert(!line_reader_feed(&reader, &part));
        }
    }
    ck_assert(line_reader_has_rest(&reader));
    ck_assert_int_eq(line_reader_parse(&reader).kind, LINE_CALL);
    line_reader_free(&reader);
    wire_writer_free(&blanks);
}

/* However the bytes are cut, the lines are the same. */
TEST_LOOP(test_line_reader_does_not_care_how_bytes_arrive, 0, 50)
{
    static const char text[] = "PUT k v\n\n  GET\tk\r\nx\nSTOP\nDELETE k";
    static const enum line_kind kinds[] = {LINE_CALL,  LINE_EMPTY, LINE_CALL,
                                           LINE_ERROR, LINE_STOP,  LINE_CALL};
    struct wire_random random = {(uint64_t)_i};
    struct line_reader reader = {0};
    size_t at = 0, lines = 0;
    while (at < sizeof text - 1) {
        size_t size = 1 + wire_random_below(&random, 9);
        if (size > sizeof text - 1 - at)
            size = sizeof text - 1 - at;
        struct span input = span_of(text + at, size);
        at += size;
        while (line_reader_feed(&reader, &input)) {
            ck_assert_int_eq(line_reader_parse(&reader).kind, kinds[lines++]);
            line_reader_next(&reader);
        }
    }
    ck_assert(line_reader_has_rest(&reader));
    ck_assert_int_eq(line_reader_parse(&reader).kind, kinds[lines++]);
    ck_assert_uint_eq(lines, sizeof kinds / sizeof kinds[0]);
    line_reader_free(&reader);
}

TEST_LOOP(test_line_calls_are_always_legal, 0, 300)
{
    static const char *const pieces[] = {"PUT", "GET", "SWAP", "SCAN", "DELETE", "STOP", " ",
                                         "\t",  "k",   "v",    "\r",   "\xff",   " ",    " "};
    struct wire_random random = {(uint64_t)_i};
    struct wire_writer bytes = {0};
    for (uint64_t left = wire_random_below(&random, 12); left > 0; left--)
        wire_write_raw(&bytes, wire_random_below(&random, 30) == 0
                                   ? span_of("", 1)
                                   : span_text(pieces[wire_random_below(&random, 14)]));
    struct span text = bytes.size == 0 ? span_text("") : wire_writer_span(&bytes);
    struct line line = line_parse(text);
    if (line.kind == LINE_CALL) {
        ck_assert(wire_kv_key_ok(line.call.key));
        if (line.call.verb != VERB_SCAN)
            ck_assert(wire_kv_value_ok(line.call.value));
    }
    wire_writer_free(&bytes);
}
