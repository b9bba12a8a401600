/* Locks that transactions share: those of a reservation, and those on a pair with a TTL.
 * deal_model.c tries all orders of the members' steps. */
#include "tests/unit/server/two_machines.h"
#include "tests/unit/support/test.h"
#include "wire/log/feature.h"

enum { RESERVATION = 100, TTL_MS = 1000 };
#define KEY span_text("k")

static struct side *const side = &sides[SOURCE];
static struct wire_item item; /* of the last vote */

static enum wire_status send_try(struct wire_try try, struct wire_effect effect)
{
    struct wire_writer part = {0}, body = {0};
    effect.key = KEY;
    wire_check_encode(&(struct wire_check){.effect_count = 1, .effects = {effect}}, &part);
    try.deal.reign = 1;
    try.part = wire_writer_span(&part);
    wire_try_encode(&try, &body);
    enum wire_status status =
        two_call(SOURCE, WIRE_KV_TRY, span_of(NULL, 0), wire_writer_span(&body));
    wire_writer_free(&part);
    wire_writer_free(&body);
    return status;
}

/* The deals above RESERVATION are its members. The machine starts again before each vote. */
static enum wire_tried vote(uint64_t number, struct wire_effect effect)
{
    const struct wire_try try = {.deal.number = number,
                                 .reservation = number < RESERVATION ? 0 : RESERVATION};
    enum wire_tried said;
    two_restart(SOURCE);
    ck_assert_int_eq(send_try(try, effect), WIRE_STATUS_OK);
    struct wire_reader items = wire_tried_open(wire_writer_span(&side->answer), &said,
                                               &(enum wire_check_outcome){0}, &(size_t){0});
    wire_checked_next(&items, &item);
    return said;
}

static enum wire_status reserve(void)
{
    return send_try(
        (struct wire_try){.deal.number = RESERVATION, .patient = true, .reservation = RESERVATION},
        (struct wire_effect){.kind = WIRE_EFFECT_DELETE});
}

static void end(uint64_t number)
{
    struct wire_writer body = {0};
    wire_end_encode(&(struct wire_deal){.reign = 1, .number = number}, number != RESERVATION,
                    &body);
    two_call(SOURCE, WIRE_KV_END, span_of(NULL, 0), wire_writer_span(&body));
    wire_writer_free(&body);
}

static struct wire_effect add(uint64_t life)
{
    return (struct wire_effect){.kind = WIRE_EFFECT_ADD, .key = KEY, .amount = 1, .life = life};
}

static const struct wire_effect get = {.kind = WIRE_EFFECT_GET};

static void assert_reads(enum wire_status status)
{
    ck_assert_int_eq(two_call(SOURCE, WIRE_KV_GET, KEY, span_of(NULL, 0)), status);
    ck_assert_int_eq(two_call(SOURCE, WIRE_KV_SCAN, KEY, KEY), status);
}

TEST_CASE("kv_locks", "kv_locks", .setup = two_setup, .teardown = two_teardown);

TEST(test_readers_share_a_pair_until_it_expires)
{
    two_effect(SOURCE, add(TTL_MS));
    ck_assert_int_eq(vote(1, get), WIRE_TRIED_YES);
    ck_assert_int_eq(vote(2, get), WIRE_TRIED_YES);
    ck_assert_int_eq(vote(3, add(0)), WIRE_TRIED_BUSY);
    assert_reads(WIRE_STATUS_OK);
    side->moment.log_time_ms += TTL_MS + 1;
    end(1);
    ck_assert_int_eq(vote(4, get), WIRE_TRIED_BUSY);
    assert_reads(SMR_NOT_NOW);
    end(2);
    ck_assert_str_eq(two_get(SOURCE, KEY), "absent");
}

TEST(test_end_of_the_last_member_commits_all_and_begins_their_ttl)
{
    reserve();
    for (uint64_t i = 1; i <= WIRE_MEMBERS_MAX; i++)
        ck_assert_int_eq(vote(RESERVATION + i, add(i == 1 ? TTL_MS : WIRE_LIFE_KEEP)),
                         WIRE_TRIED_YES);
    const uint64_t version = item.version;
    side->moment.log_time_ms += TTL_MS + 1;
    end(RESERVATION + WIRE_MEMBERS_MAX);
    ck_assert_int_eq(vote(1, get), WIRE_TRIED_BUSY);
    end(RESERVATION);
    item = two_effect(SOURCE, (struct wire_effect){.key = KEY});
    ck_assert(span_equal(item.value, span_text("63")) && item.life == TTL_MS &&
              item.version == version);
}

TEST_LOOP(test_member_finds_no_pair_that_an_earlier_one_deletes_or_lets_expire, 0, 2)
{
    two_effect(SOURCE, add(TTL_MS));
    reserve();
    vote(RESERVATION + 1,
         _i == 0 ? (struct wire_effect){.kind = WIRE_EFFECT_DELETE} : add(WIRE_LIFE_KEEP));
    side->moment.log_time_ms += _i == 0 ? 0 : TTL_MS + 1;
    ck_assert_int_eq(vote(RESERVATION + 2, get), WIRE_TRIED_YES);
    ck_assert(!item.found);
}

TEST(test_member_passes_the_lock_queue_but_no_lock_after_its_reservation)
{
    reserve();
    ck_assert_int_eq(two_put(SOURCE, KEY, "1"), SMR_NOT_NOW);
    ck_assert_int_eq(vote(RESERVATION + 1, add(0)), WIRE_TRIED_YES);
    end(RESERVATION);
    ck_assert_int_eq(vote(RESERVATION + 2, add(0)), WIRE_TRIED_BUSY);
}

TEST(test_reservation_waits_for_no_stuck_lock_and_needs_its_feature)
{
    vote(1, add(0));
    ck_assert_int_eq(reserve(), SMR_NOT_NOW);
    side->moment.log_time_ms += WIRE_DEAL_STUCK_MS;
    ck_assert_int_eq(reserve(), WIRE_STATUS_OK);
    ck_assert_uint_eq(two_figure(SOURCE, "deals.kept"), 1);
    side->moment.features &= ~(uint64_t)WIRE_FEATURE_HOT_KEYS;
    ck_assert_int_eq(reserve(), WIRE_STATUS_MALFORMED);
}
