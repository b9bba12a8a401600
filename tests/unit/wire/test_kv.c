#include <stdlib.h>
#include "tests/unit/support/test.h"
#include "wire/kv/check.h"
#include "wire/log/feature.h"
#include "wire/kv/kv.h"

TEST_CASE("kv", "kv");

TEST(test_kv_text_is_anything_but_white_space_and_nul)
{
    for (int c = 0; c < 256; c++) {
        uint8_t text[3] = {'a', (uint8_t)c, 'b'};
        bool blank = c == 0 || c == ' ' || (c >= 9 && c <= 13);
        ck_assert_int_eq(wire_kv_is_text(span_of(text, 3)), !blank);
        ck_assert_int_eq(wire_kv_is_text(span_of(text + 1, 1)), !blank);
    }
    ck_assert(!wire_kv_is_text(span_of(NULL, 0)));
}

TEST(test_kv_lengths_end_at_the_limits)
{
    uint8_t *text = wire_calloc(1, WIRE_VALUE_BYTES_MAX + 1);
    ck_assert(!wire_kv_key_ok(span_of(text, 0)));
    ck_assert(wire_kv_value_ok(span_of(NULL, 0)));
    ck_assert(wire_kv_key_ok(span_of(text, WIRE_KEY_BYTES_MAX)));
    ck_assert(!wire_kv_key_ok(span_of(text, WIRE_KEY_BYTES_MAX + 1)));
    ck_assert(wire_kv_value_ok(span_of(text, WIRE_VALUE_BYTES_MAX)));
    ck_assert(!wire_kv_value_ok(span_of(text, WIRE_VALUE_BYTES_MAX + 1)));
    free(text);
}

/* What becomes of a call on its way; plain: it goes as older programs have it. */
static enum wire_error decode_call(enum wire_kv_op op, struct span key, struct span value, bool plain)
{
    struct wire_kv_call call = {.op = op, .key = key, .value = value};
    struct wire_kv_call read;
    struct wire_writer out = {0};
    wire_kv_call_encode(&call, &out);
    if (plain)
        out.data[1] &= (uint8_t)~WIRE_KV_ANY;
    enum wire_error error = wire_kv_call_decode(wire_writer_span(&out), &read);
    if (error == WIRE_OK) {
        ck_assert_int_eq(read.op, op);
        ck_assert_int_eq(wire_kv_op_of(wire_writer_span(&out)), op);
        ck_assert(span_equal(read.key, key));
    }
    wire_writer_free(&out);
    return error;
}

static bool has_two(enum wire_kv_op op)
{
    return op == WIRE_KV_PUT || op == WIRE_KV_SWAP || op == WIRE_KV_SCAN;
}

TEST(test_kv_call_over_a_limit_is_malformed)
{
    uint8_t *long_text = wire_alloc(WIRE_VALUE_BYTES_MAX + 1);
    memset(long_text, 'x', WIRE_VALUE_BYTES_MAX + 1);
    struct span good = span_text("x");
    for (int i = 0; i < WIRE_KV_CHECK; i++) {
        enum wire_kv_op op = (enum wire_kv_op)i;
        struct span over = op == WIRE_KV_SCAN ? span_of(long_text, WIRE_KEY_BYTES_MAX + 1)
                                              : span_of(long_text, WIRE_VALUE_BYTES_MAX + 1);
        ck_assert_int_eq(decode_call(op, good, good, false), WIRE_OK);
        ck_assert_int_eq(decode_call(op, span_text(""), good, false), WIRE_MALFORMED);
        ck_assert_int_eq(decode_call(op, span_of(long_text, WIRE_KEY_BYTES_MAX + 1), good, false), WIRE_MALFORMED);
        ck_assert_int_eq(decode_call(op, good, over, false), has_two(op) ? WIRE_MALFORMED : WIRE_OK);
    }
    free(long_text);
}

/* Older programs call it malformed where it is applied, and so must this one. */
TEST(test_kv_call_without_text_has_a_form_of_its_own)
{
    static const char *const bare[] = {"a b", "\n", " "};
    struct span good = span_text("x");
    for (int i = 0; i < WIRE_KV_CHECK; i++) {
        enum wire_kv_op op = (enum wire_kv_op)i;
        for (size_t j = 0; j < sizeof bare / sizeof bare[0]; j++) {
            ck_assert_int_eq(decode_call(op, span_text(bare[j]), good, false), WIRE_OK);
            ck_assert_int_eq(decode_call(op, span_text(bare[j]), good, true), WIRE_MALFORMED);
            ck_assert_int_eq(decode_call(op, good, span_text(bare[j]), false), WIRE_OK);
            ck_assert_int_eq(decode_call(op, good, span_text(bare[j]), true),
                             has_two(op) ? WIRE_MALFORMED : WIRE_OK);
        }
    }
    ck_assert_int_eq(decode_call(WIRE_KV_PUT, good, span_text(""), false), WIRE_OK);
    ck_assert_int_eq(decode_call(WIRE_KV_PUT, good, span_text(""), true), WIRE_MALFORMED);
}

static uint64_t needs_of(const struct wire_writer *body)
{
    struct wire_kv_call call;
    ck_assert_int_eq(wire_kv_call_decode(wire_writer_span(body), &call), WIRE_OK);
    return call.needs;
}

TEST(test_kv_only_changes_without_text_need_a_feature)
{
    for (int i = 0; i < WIRE_KV_CHECK * 2; i++) {
        struct wire_kv_call call = {.op = (enum wire_kv_op)(i / 2), .key = span_text(i % 2 == 0 ? "k" : "k ")};
        call.value = span_text("x");
        struct wire_writer out = {0};
        wire_kv_call_encode(&call, &out);
        bool needs = i % 2 == 1 && !wire_kv_is_read(call.op);
        ck_assert_uint_eq(needs_of(&out), needs ? WIRE_FEATURE_ANY_BYTES : 0);
        wire_writer_free(&out);
    }
}

TEST(test_kv_sweep_hands_out_its_keys_and_takes_no_more_than_it_may)
{
    for (int count = 0; count <= WIRE_SWEEP_KEYS_MAX + 1; count += WIRE_SWEEP_KEYS_MAX / 2 + 1) {
        struct wire_writer keys = {0}, out = {0};
        struct wire_kv_call call = {.op = WIRE_KV_SWEEP};
        struct span key;
        int found = 0;
        for (int i = 0; i < count; i++)
            wire_write_bin(&keys, span_text("k \n"));
        call.value = wire_writer_span(&keys);
        wire_kv_call_encode(&call, &out);
        bool fits = count <= WIRE_SWEEP_KEYS_MAX;
        ck_assert_int_eq(wire_kv_call_decode(wire_writer_span(&out), &call), fits ? WIRE_OK : WIRE_MALFORMED);
        struct wire_reader in = wire_reader_of(call.value);
        while (wire_kv_sweep_next(&in, &key))
            found += span_equal(key, span_text("k \n"));
        ck_assert_int_eq(found, count);
        wire_writer_free(&keys);
        wire_writer_free(&out);
    }
    struct wire_kv_call none = {.op = WIRE_KV_SWEEP, .value = span_of("\xc4", 2)}; /* a key of no bytes */
    struct wire_writer out = {0};
    wire_kv_call_encode(&none, &out);
    ck_assert_int_eq(wire_kv_call_decode(wire_writer_span(&out), &none), WIRE_MALFORMED);
    wire_writer_free(&out);
}

/* All else goes as older programs have it. */
TEST(test_kv_scan_for_less_has_a_form_of_its_own)
{
    struct wire_kv_call call = {.op = WIRE_KV_SCAN, .key = span_text("a"), .value = span_text("z"), .after = true};
    struct wire_writer out = {0};
    struct wire_kv_call read;
    wire_kv_call_encode(&call, &out);
    size_t size = out.size;
    ck_assert_int_eq(wire_kv_call_decode(wire_writer_span(&out), &read), WIRE_OK);
    ck_assert(read.after && read.limit == 0 && !read.keys_only);
    for (int i = 1; i < 4; i++) {
        wire_writer_clear(&out);
        call.limit = i % 2 == 0 ? 0 : UINT64_MAX;
        call.keys_only = i >= 2;
        wire_kv_call_encode(&call, &out);
        ck_assert_uint_gt(out.size, size);
        ck_assert_uint_eq(needs_of(&out), 0);
        ck_assert_int_eq(wire_kv_call_decode(wire_writer_span(&out), &read), WIRE_OK);
        ck_assert(read.after && read.limit == call.limit && read.keys_only == call.keys_only);
    }
    wire_writer_free(&out);
}

/* So that people who only look change nothing in the log. */
TEST(test_kv_look_that_peeks_needs_no_feature)
{
    struct wire_check check = {.effect_count = 1, .effects = {{.kind = WIRE_EFFECT_GET, .key = span_text("k")}}};
    struct wire_writer body = {0}, out = {0};
    struct wire_kv_call read;
    wire_check_encode(&check, &body);
    for (int peeks = 0; peeks < 2; peeks++) {
        struct wire_kv_call call = {.op = WIRE_KV_LOOK, .value = wire_writer_span(&body), .peeks = peeks != 0};
        wire_writer_clear(&out);
        wire_kv_call_encode(&call, &out);
        ck_assert_uint_eq(needs_of(&out), peeks != 0 ? 0 : WIRE_FEATURE_VERSIONS);
        ck_assert_int_eq(wire_kv_call_decode(wire_writer_span(&out), &read), WIRE_OK);
        ck_assert(read.op == WIRE_KV_LOOK && read.peeks == call.peeks);
    }
    wire_writer_free(&body);
    wire_writer_free(&out);
}

TEST(test_kv_largest_call_and_answer_fit_their_limits)
{
    uint8_t *text = wire_alloc(WIRE_VALUE_BYTES_MAX);
    memset(text, 'x', WIRE_VALUE_BYTES_MAX);
    struct wire_kv_call call = {.op = WIRE_KV_SWAP};
    call.key = span_of(text, WIRE_KEY_BYTES_MAX);
    call.value = span_of(text, WIRE_VALUE_BYTES_MAX);
    struct wire_writer out = {0};
    wire_kv_call_encode(&call, &out);
    ck_assert_uint_le(out.size, WIRE_COMMAND_BYTES_MAX);
    struct wire_kv_answer answer = {.found = true, .value = call.value};
    wire_writer_clear(&out);
    wire_kv_answer_encode(WIRE_KV_GET, &answer, &out);
    ck_assert_uint_le(out.size, WIRE_RESULT_BYTES_MAX);
    ck_assert_int_eq(wire_kv_answer_decode(WIRE_KV_GET, wire_writer_span(&out), &answer), WIRE_OK);
    wire_writer_free(&out);
    free(text);
}

TEST(test_kv_answers_round_trip)
{
    for (int i = 0; i < WIRE_KV_SCAN * 2; i++) {
        enum wire_kv_op op = (enum wire_kv_op)(i / 2);
        bool values = op == WIRE_KV_SWAP || op == WIRE_KV_GET;
        struct wire_kv_answer answer = {.found = i % 2 == 1, .value = span_text("old")};
        struct wire_kv_answer read;
        struct wire_writer out = {0};
        wire_kv_answer_encode(op, &answer, &out);
        ck_assert_int_eq(wire_kv_answer_decode(op, wire_writer_span(&out), &read), WIRE_OK);
        ck_assert_int_eq(read.found, answer.found);
        ck_assert(span_equal(read.value, values && read.found ? answer.value : span_of(NULL, 0)));
        ck_assert_int_eq(wire_kv_answer_decode(op, span_of(out.data, out.size - 1), &read),
                         WIRE_MALFORMED);
        wire_writer_free(&out);
    }
}

TEST(test_kv_page_round_trips)
{
    struct wire_writer out = {0};
    struct span key;
    struct span value;
    bool more = false;
    wire_kv_page_begin(&out, true, 2);
    wire_kv_page_add(&out, span_text("a"), span_text("1"));
    wire_kv_page_add(&out, span_text("b"), span_text("2"));
    struct wire_reader page = wire_kv_page_open(wire_writer_span(&out), &more);
    ck_assert(more);
    ck_assert(wire_kv_page_next(&page, &key, &value));
    ck_assert(span_equal(key, span_text("a")) && span_equal(value, span_text("1")));
    ck_assert(wire_kv_page_next(&page, &key, &value));
    ck_assert(span_equal(key, span_text("b")) && span_equal(value, span_text("2")));
    ck_assert(!wire_kv_page_next(&page, &key, &value) && !page.bad);
    wire_writer_free(&out);
}

/* A page that was cut is no shorter page: the pairs that are missing would pass for absent. */
TEST(test_kv_page_with_pairs_missing_or_left_over_is_bad)
{
    for (uint32_t declared = 0; declared < 4; declared++) {
        struct wire_writer out = {0};
        struct span key;
        struct span value;
        bool more;
        uint32_t pairs = 0;
        wire_kv_page_begin(&out, false, declared);
        wire_kv_page_add(&out, span_text("a"), span_text("1"));
        wire_kv_page_add(&out, span_text("b"), span_text("2"));
        struct wire_reader page = wire_kv_page_open(wire_writer_span(&out), &more);
        while (wire_kv_page_next(&page, &key, &value))
            pairs++;
        ck_assert_int_eq(page.bad, declared != 2);
        ck_assert_uint_eq(pairs, declared == 2 ? 2 : 0);
        wire_writer_free(&out);
    }
}
