#include "tests/unit/support/test.h"
#include "wire/kv/deal.h"
#include "wire/log/feature.h"
#include "wire/kv/kv.h"

static struct wire_writer part, body, items;

static void setup(void)
{
    struct wire_check check = {.guard_count = 1, .effect_count = 1};
    part = body = items = (struct wire_writer){0};
    check.guards[0] = (struct wire_guard){.kind = WIRE_GUARD_ABSENT, .key = span_text("a")};
    check.effects[0] =
        (struct wire_effect){.kind = WIRE_EFFECT_ADD, .key = span_text("b"), .amount = -3};
    wire_check_encode(&check, &part);
}

static void teardown(void)
{
    wire_writer_free(&part);
    wire_writer_free(&body);
    wire_writer_free(&items);
}

/* As a call of that op, which says what it needs. */
static enum wire_error read_call(enum wire_kv_op op, struct wire_kv_call *call,
                                 struct wire_check *check)
{
    struct wire_writer out = {0};
    struct wire_kv_call sent = {.op = op, .value = wire_writer_span(&body)};
    wire_kv_call_encode(&sent, &out);
    enum wire_error error = wire_kv_call_decode_with(wire_writer_span(&out), call, check);
    uint64_t needs = wire_kv_is_read(op) ? 0 : WIRE_FEATURE_VERSIONS | WIRE_FEATURE_DEALS;
    ck_assert(error != WIRE_OK || (call->needs & ~(uint64_t)WIRE_FEATURE_HOT_KEYS) == needs);
    ck_assert(error != WIRE_OK || (call->op == op && span_equal(call->value, sent.value)));
    wire_writer_free(&out);
    return error;
}

TEST_CASE("deal", "deal", .setup = setup, .teardown = teardown);

TEST(test_try_arrives_as_it_was_sent)
{
    struct wire_try sent = {.deal = {.home = 255, .reign = 7, .number = 8}, .patient = true}, try;
    struct wire_kv_call call;
    struct wire_check check;
    sent.part = wire_writer_span(&part);
    wire_try_encode(&sent, &body);
    ck_assert_int_eq(read_call(WIRE_KV_TRY, &call, &check), WIRE_OK);
    ck_assert_int_eq((int)check.effects[0].amount, -3);
    ck_assert_int_eq(wire_try_decode(wire_writer_span(&body), &try, &check), WIRE_OK);
    ck_assert(wire_deal_equal(&try.deal, &sent.deal) && try.patient &&
              span_equal(try.part, sent.part));
    sent.deal.reign = 0;
    wire_writer_clear(&body);
    wire_try_encode(&sent, &body);
    ck_assert_int_eq(read_call(WIRE_KV_TRY, &call, &check), WIRE_MALFORMED);
}

TEST(test_answer_to_try_has_items_unless_it_is_busy)
{
    enum wire_tried said;
    enum wire_check_outcome outcome;
    size_t which;
    struct wire_item item = {.found = true, .version = 5};
    wire_checked_begin(&items, WIRE_CHECK_HELD, 0, 1);
    wire_checked_add(&items, &item);
    for (int i = 0; i < WIRE_TRIED_COUNT; i++) {
        for (int full = 0; full < 2; full++) {
            wire_writer_clear(&body);
            wire_tried_encode((enum wire_tried)i,
                              full ? wire_writer_span(&items) : span_of(NULL, 0),
                              (struct wire_dependencies){0}, &body);
            struct wire_reader in =
                wire_tried_open(wire_writer_span(&body), &said, &outcome, &which);
            bool right =
                i == WIRE_TRIED_YES ? full : i == WIRE_TRIED_BUSY && !full; /* no NO says HELD */
            ck_assert(in.bad == !right);
            ck_assert(!right || said == (enum wire_tried)i);
            ck_assert(wire_checked_next(&in, &item) == (i == WIRE_TRIED_YES && full));
        }
    }
}

/* Three guards and two effects, of which the first are own; others' items are there, or one too
 * few. */
static enum wire_error decide(enum wire_check_outcome outcome, int count, struct wire_decide *read)
{
    struct wire_decide sent = {.reign = 7, .number = 8, .outcome = outcome, .which = 2};
    struct wire_kv_call call;
    struct wire_check check;
    wire_partitions_add(&sent.partitions, 64);
    sent.guards = span_of("\1\0\0", 3);
    sent.effects = span_of("\1\0", 2);
    sent.part = wire_writer_span(&part);
    wire_writer_clear(&items);
    for (int i = 0; i < count; i++)
        wire_checked_add(&items, &(struct wire_item){.version = (uint64_t)i});
    sent.items = wire_writer_span(&items);
    wire_writer_clear(&body);
    wire_decide_encode(&sent, &body);
    ck_assert_int_eq(read_call(WIRE_KV_DECIDE, &call, &check),
                     wire_decide_decode(wire_writer_span(&body), read, &check));
    return wire_decide_decode(wire_writer_span(&body), read, &check);
}

TEST(test_decide_has_an_item_for_each_guard_and_effect_of_others)
{
    static const int needed[WIRE_CHECK_OUTCOMES] = {[WIRE_CHECK_HELD] = 3,
                                                    [WIRE_CHECK_NOT_HELD] = 2};
    struct wire_decide read;
    for (int outcome = 0; outcome < WIRE_CHECK_OUTCOMES; outcome++)
        for (int count = 0; count < 5; count++)
            ck_assert_int_eq(decide((enum wire_check_outcome)outcome, count, &read),
                             count == needed[outcome] ? WIRE_OK : WIRE_MALFORMED);
    ck_assert_int_eq(decide(WIRE_CHECK_HELD, 3, &read), WIRE_OK);
    ck_assert(read.reign == 7 && read.number == 8 && read.which == 2);
    ck_assert(wire_partitions_has(&read.partitions, 64) &&
              !wire_partitions_has(&read.partitions, 0));
}

TEST(test_decide_without_an_own_part_has_none_of_its_places)
{
    struct wire_decide sent = {.reign = 7, .effects = span_of("\0", 1)}, read;
    struct wire_check check = {.guard_count = 9};
    wire_checked_add(&items, &(struct wire_item){0});
    sent.items = wire_writer_span(&items);
    wire_decide_encode(&sent, &body);
    ck_assert_int_eq(wire_decide_decode(wire_writer_span(&body), &read, &check), WIRE_OK);
    ck_assert_uint_eq(check.guard_count + check.effect_count, 0);
    sent.effects = span_of("\1", 1);
    wire_writer_clear(&body);
    wire_decide_encode(&sent, &body);
    ck_assert_int_eq(wire_decide_decode(wire_writer_span(&body), &read, &check), WIRE_MALFORMED);
}

TEST(test_decide_counts_no_place_twice)
{
    struct wire_check two = {.effect_count = 2};
    two.effects[0].key = two.effects[1].key = span_text("k");
    wire_check_encode(&two, &items);
    struct wire_decide sent = {.reign = 7, .effects = span_of("\2\0", 2)};
    sent.part = wire_writer_span(&items);
    wire_decide_encode(&sent, &body);
    ck_assert_int_eq(wire_decide_decode(wire_writer_span(&body), &sent, &two), WIRE_MALFORMED);
}

TEST(test_small_bodies_of_deals_arrive_as_they_were_sent)
{
    struct wire_deal deals[WIRE_FORGET_DEALS_MAX] = {{.home = 3, .reign = 4, .number = 5},
                                                     {.reign = 6}},
                     deal;
    struct wire_kv_call call;
    struct wire_check check;
    enum wire_decision fate;
    uint64_t reign, number;
    size_t count;
    bool yes;
    wire_end_encode(&deals[0], true, &body);
    ck_assert_int_eq(read_call(WIRE_KV_END, &call, &check), WIRE_OK);
    ck_assert_int_eq(wire_end_decode(wire_writer_span(&body), &deal, &yes), WIRE_OK);
    ck_assert(yes && wire_deal_equal(&deal, &deals[0]));
    wire_writer_clear(&body);
    wire_begin_encode(0, &body);
    ck_assert_int_eq(read_call(WIRE_KV_BEGIN, &call, &check), WIRE_OK);
    ck_assert_int_eq(wire_begun_decode(wire_writer_span(&body), &reign), WIRE_MALFORMED);
    wire_writer_clear(&body);
    wire_forget_encode(deals, 2, &body);
    ck_assert_int_eq(read_call(WIRE_KV_FORGET, &call, &check), WIRE_OK);
    ck_assert_int_eq(wire_forget_decode(wire_writer_span(&body), deals, &count), WIRE_OK);
    ck_assert(count == 2 && deals[0].reign == 4 && deals[0].number == 5 && deals[1].reign == 6);
    wire_writer_clear(&body);
    wire_how_encode(4, 5, &body);
    ck_assert_int_eq(read_call(WIRE_KV_HOW, &call, &check), WIRE_OK);
    ck_assert_int_eq(wire_how_decode(wire_writer_span(&body), &reign, &number), WIRE_OK);
    ck_assert(reign == 4 && number == 5);
    ck_assert_int_eq(read_call(WIRE_KV_DEALS, &call, &check), WIRE_MALFORMED);
    wire_writer_clear(&body);
    ck_assert_int_eq(read_call(WIRE_KV_DEALS, &call, &check), WIRE_OK);
    wire_decision_encode(WIRE_DECISION_UNDECIDED, &body);
    ck_assert_int_eq(wire_decision_decode(wire_writer_span(&body), &fate), WIRE_OK);
    ck_assert_int_eq(fate, WIRE_DECISION_UNDECIDED);
}

TEST(test_list_of_deals_is_whole_or_bad)
{
    struct wire_known_deal deal = {.deal = {.home = 1, .reign = 2, .number = 3}, .age_ms = 4}, read;
    uint64_t reign;
    size_t open, kept;
    wire_deals_begin(&body, 9, 1, 1);
    wire_deals_add(&body, &deal);
    struct wire_reader in = wire_deals_open(wire_writer_span(&body), &reign, &open, &kept);
    ck_assert(in.bad && !wire_deals_next(&in, &read));
    wire_deals_add(&body, &deal);
    in = wire_deals_open(wire_writer_span(&body), &reign, &open, &kept);
    ck_assert(!in.bad && reign == 9 && open == 1 && kept == 1);
    ck_assert(wire_deals_next(&in, &read) && wire_deal_equal(&read.deal, &deal.deal) &&
              read.age_ms == 4);
    ck_assert(wire_deals_next(&in, &read) && !wire_deals_next(&in, &read));
}

/* Requires that `body` holds the bytes of a string literal, and empties it. */
#define REQUIRE_BYTES(literal) require_bytes(span_of(literal, sizeof(literal) - 1), __LINE__)

static void require_bytes(struct span expected, int line)
{
    ck_assert_msg(span_equal(wire_writer_span(&body), expected), "line %d: other bytes", line);
    wire_writer_clear(&body);
}

/* Logs, checkpoints and released programs hold these bytes. */
TEST(test_bytes_of_deals_stay_as_they_are)
{
    const struct wire_deal deals[] = {{.home = 255, .reign = 7, .number = 300}, {1, 2, 3}};
    const struct wire_partitions partitions = {{1, 2, 0, 128}};
    const struct wire_decide decision = {.reign = 7,
                                         .number = 8,
                                         .partitions = partitions,
                                         .outcome = WIRE_CHECK_NOT_HELD,
                                         .which = 5,
                                         .guards = span_text("g"),
                                         .effects = span_text("h"),
                                         .items = span_text("i"),
                                         .part = span_text("p")};
    wire_try_encode(&(struct wire_try){deals[0], true, span_text("p"), 0}, &body);
    REQUIRE_BYTES("\x95\xcc\xff\x07\xcd\x01\x2c\xc3\xc4\x01p");
    wire_tried_encode(WIRE_TRIED_NO, span_text("k"), (struct wire_dependencies){0}, &body);
    REQUIRE_BYTES("\x92\x01\xc4\x01k");
    wire_decide_encode(&decision, &body);
    REQUIRE_BYTES("\x9c\x07\x08\x01\x02\x00\xcc\x80\x01\x05\xc4\x01g\xc4\x01h\xc4\x01i\xc4\x01p");
    wire_withdrawal_encode(&(struct wire_withdrawal){.count = 2, .ids = {9, UINT64_MAX}}, &body);
    REQUIRE_BYTES("\x92\x09\xcf\xff\xff\xff\xff\xff\xff\xff\xff");
    wire_end_encode(&deals[1], false, &body);
    REQUIRE_BYTES("\x94\x01\x02\x03\xc2");
    wire_begin_encode(4, &body);
    REQUIRE_BYTES("\x91\x04");
    wire_begun_encode(5, &body);
    REQUIRE_BYTES("\x91\x05");
    wire_forget_encode(deals, 2, &body);
    REQUIRE_BYTES("\x94\x07\xcd\x01\x2c\x02\x03");
    wire_how_encode(4, 5, &body);
    REQUIRE_BYTES("\x92\x04\x05");
    wire_decision_encode(WIRE_DECISION_UNDECIDED, &body);
    REQUIRE_BYTES("\x91\x02");
    wire_deals_begin(&body, 9, 1, 0);
    wire_deals_add(&body, &(struct wire_known_deal){deals[1], partitions, 6});
    REQUIRE_BYTES("\x94\x09\x01\x00\x98\x01\x02\x03\x01\x02\x00\xcc\x80\x06");
}

static void write_ones(uint32_t count)
{
    wire_writer_clear(&body);
    wire_write_array(&body, count);
    for (uint32_t i = 0; i < count; i++)
        wire_write_uint(&body, 1);
}

TEST(test_withdraw_and_forget_take_only_lists_that_fit)
{
    struct wire_deal deals[WIRE_FORGET_DEALS_MAX];
    struct wire_withdrawal withdrawal;
    size_t count;
    for (uint32_t values = 0; values <= 2 * WIRE_FORGET_DEALS_MAX + 2; values++) {
        write_ones(values);
        bool withdraws = wire_withdrawal_decode(wire_writer_span(&body), &withdrawal) == WIRE_OK;
        bool forgets = wire_forget_decode(wire_writer_span(&body), deals, &count) == WIRE_OK;
        ck_assert(withdraws == (values > 0 && values <= WIRE_WITHDRAW_TRIES_MAX));
        ck_assert(forgets == (values % 2 == 0 && values <= 2 * WIRE_FORGET_DEALS_MAX));
        ck_assert((!withdraws || withdrawal.count == values) && (!forgets || count == values / 2));
    }
}

TEST_LOOP(test_fault_or_write_at_each_position_of_a_check_counts, 0, 3)
{
    static uint8_t large[WIRE_VALUE_BYTES_MAX];
    struct wire_check good = {.guard_count = 3, .effect_count = 3}, checks[4];
    for (int i = 0; i < 3; i++)
        good.guards[i].key = good.effects[i].key = span_text("k");
    good.effects[_i].kind = WIRE_EFFECT_PUT;
    good.effects[_i].value = span_of(large, sizeof large);
    ck_assert(wire_check_fault(&good) == NULL && wire_check_changes(&good));
    checks[0] = checks[1] = checks[2] = checks[3] = good;
    checks[0].guards[_i].key.size = 0;
    checks[1].effects[_i].key.size = 0;
    checks[2].effects[(_i + 1) % 3].kind = WIRE_EFFECT_DELETE;
    checks[2].effects[(_i + 2) % 3].key = span_text("other");
    checks[3].guards[_i].value = good.effects[_i].value;
    for (int i = 0; i < 4; i++)
        ck_assert_msg(wire_check_fault(&checks[i]) != NULL, "check %d", i);
}
