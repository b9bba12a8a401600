#include "tests/unit/support/test.h"
#include "wire/deal.h"
#include "wire/feature.h"
#include "wire/kv.h"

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
    ck_assert_uint_eq(wire_kv_needs(wire_writer_span(&out)), needs);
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
                              full ? wire_writer_span(&items) : span_of(NULL, 0), &body);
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
    static const int needed[WIRE_CHECK_OUTCOMES] = {
        [WIRE_CHECK_HELD] = 3, [WIRE_CHECK_NOT_HELD] = 2};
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

TEST(test_small_bodies_of_deals_arrive_as_they_were_sent)
{
    struct wire_deal deals[WIRE_FORGET_DEALS_MAX] = {{.home = 3, .reign = 4, .number = 5},
                                                     {.reign = 6}},
                     deal;
    struct wire_kv_call call;
    struct wire_check check;
    enum wire_fate fate;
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
    wire_fate_encode(WIRE_FATE_UNDECIDED, &body);
    ck_assert_int_eq(wire_fate_decode(wire_writer_span(&body), &fate), WIRE_OK);
    ck_assert_int_eq(fate, WIRE_FATE_UNDECIDED);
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
