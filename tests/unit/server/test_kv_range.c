/* Ranges on one partition: pages, guards, locks, the lock queue and moves. */
#include <stdio.h>
#include "tests/unit/server/two_machines.h"
#include "tests/unit/support/test.h"
#include "wire/base/random.h"
#include "wire/log/feature.h"

static struct wire_check check;
static struct wire_writer value, page;

static void teardown(void)
{
    two_teardown();
    wire_writer_free(&value);
    wire_writer_free(&page);
}

static struct span answer(void)
{
    return wire_writer_span(&sides[SOURCE].answer);
}

static enum wire_status put(const char *key)
{
    return two_put(SOURCE, span_text(key), "v");
}

static enum wire_status send(enum wire_kv_op op, struct wire_writer *body)
{
    enum wire_status status = two_call(SOURCE, op, span_of(NULL, 0), wire_writer_span(body));
    wire_writer_free(body);
    return status;
}

static struct wire_range b_to_y(uint64_t limit, bool reverse)
{
    return (struct wire_range){.bounds = {span_text("b"), span_text("y"), reverse, false},
                               .limit = limit,
                               .page_bytes = WIRE_RANGE_PAGE_BYTES};
}

/* The next three fill in `check`. */
static void with_effect(struct wire_effect effect)
{
    check.guard_count = 0;
    check.effect_count = 1;
    check.effects[0] = effect;
}

static void with_scan(struct wire_range range)
{
    wire_writer_clear(&value);
    wire_range_encode(&range, &value);
    with_effect((struct wire_effect){
        .kind = WIRE_EFFECT_SCAN, .key = range.bounds.from, .value = wire_writer_span(&value)});
}

static void with_guard_of_page(void)
{
    struct wire_range range;
    ck_assert(wire_range_guard(wire_writer_span(&page), span_of(NULL, 0), 7, &range) == WIRE_OK);
    with_scan(range);
    check.guards[0] =
        (struct wire_guard){WIRE_GUARD_RANGE, range.bounds.from, 0, wire_writer_span(&value)};
    check.guard_count = 1;
    check.effect_count = 0;
}

static enum wire_status run(void)
{
    struct wire_writer body = {0};
    wire_check_encode(&check, &body);
    return send(wire_check_changes(&check) ? WIRE_KV_CHECK : WIRE_KV_LOOK, &body);
}

/* Sends `check` as a patient TRY, and restarts the replica. */
static enum wire_status prepare(uint64_t number)
{
    struct wire_writer part = {0}, body = {0};
    wire_check_encode(&check, &part);
    wire_try_encode(&(struct wire_try){{2, 1, number}, true, wire_writer_span(&part), 0}, &body);
    wire_writer_free(&part);
    enum wire_status status = send(WIRE_KV_TRY, &body);
    two_restart(SOURCE);
    return status;
}

static enum wire_check_outcome outcome_of_run(void)
{
    enum wire_check_outcome outcome;
    ck_assert_int_eq(run(), WIRE_STATUS_OK);
    wire_checked_open(answer(), &outcome, &(size_t){0});
    return outcome;
}

/* Keeps the page, and returns the first letter of each key. */
static const char *scan(struct wire_range range)
{
    static char letters[32];
    struct wire_range_pair pair;
    size_t count = 0;
    with_scan(range);
    wire_writer_clear(&page);
    wire_write_raw(&page, two_effect(SOURCE, check.effects[0]).value);
    struct wire_range_page pairs = wire_range_page_open(wire_writer_span(&page), &range);
    while (wire_range_page_next(&pairs, &pair))
        letters[count++] = (char)pair.key.data[0];
    letters[count] = '\0';
    return letters;
}

TEST_CASE("kv_range", "ranges", .setup = two_setup, .teardown = teardown);

/* Fills in the keys that the scan finds. Returns a bit for each letter that it covers. */
static uint32_t expect(uint32_t present, const struct wire_range *range, char letters[32])
{
    uint32_t covered = 0;
    size_t count = 0;
    for (int i = 1 + range->bounds.after; i < 25 && (count == 0 || count != range->limit); i++) {
        int letter = range->bounds.reverse ? 25 - i : i;
        covered |= 1U << letter;
        if ((present >> letter & 1) != 0)
            letters[count++] = (char)('a' + letter);
    }
    letters[count] = '\0';
    return covered;
}

TEST(test_guard_fails_exactly_if_a_covered_key_changes)
{
    struct wire_random random = {.state = 92};
    uint32_t present = 0;
    char letters[32];
    for (int step = 0; step < 2000; step++) {
        struct wire_range range = b_to_y(wire_random_below(&random, 12), step % 2 == 0);
        range.bounds.after = step % 3 == 0;
        uint32_t covered = expect(present, &range, letters);
        ck_assert_str_eq(scan(range), letters);
        char key = (char)('a' + wire_random_below(&random, 26));
        uint32_t bit = 1U << (key - 'a');
        bool puts = wire_random_below(&random, 2) == 0, changes = puts || (present & bit) != 0;
        two_call(SOURCE, puts ? WIRE_KV_PUT : WIRE_KV_DELETE, span_of(&key, 1), span_text("v"));
        present = puts ? present | bit : present & ~bit;
        if (step % 17 == 0)
            two_restart(SOURCE);
        with_guard_of_page();
        ck_assert((outcome_of_run() == WIRE_CHECK_NOT_HELD) == (changes && (covered & bit) != 0));
    }
}

TEST(test_damaged_page_is_refused_or_makes_a_sound_guard)
{
    struct wire_range guard;
    put("c"), put("d"), put("e");
    scan(b_to_y(2, true));
    for (size_t bit = 0; bit < 8 * page.size; bit++) {
        page.data[bit / 8] ^= 1U << bit % 8;
        for (size_t size = bit / 8; size <= page.size; size++)
            if (wire_range_guard(span_of(page.data, size), span_text("d"), 7, &guard) == WIRE_OK)
                ck_assert(wire_kv_key_ok(guard.bounds.from) && guard.digest.count <= 2);
        page.data[bit / 8] ^= 1U << bit % 8;
    }
}

TEST(test_lock_of_a_range_is_shared_and_covers_absent_keys_up_to_the_limit)
{
    put("d"), put("m");
    with_scan(b_to_y(1, false));
    ck_assert(prepare(1) == WIRE_STATUS_OK && prepare(2) == WIRE_STATUS_OK);
    ck_assert_str_eq(scan(b_to_y(0, false)), "dm");
    ck_assert(put("a") == WIRE_STATUS_OK && put("e") == WIRE_STATUS_OK);
    two_end(1);
    ck_assert(put("c") == SMR_NOT_NOW && put("d") == SMR_NOT_NOW);
    two_end(2);
    ck_assert_int_eq(put("c"), WIRE_STATUS_OK);
}

TEST(test_prepared_write_of_an_absent_key_blocks_only_ranges_that_cover_it)
{
    put("d"), put("x");
    scan(b_to_y(0, false));
    ck_assert_int_eq(two_try(1, span_text("m")), WIRE_TRIED_YES);
    with_guard_of_page();
    ck_assert_int_eq(run(), SMR_NOT_NOW);
    for (int reverse = 0; reverse < 2; reverse++) {
        ck_assert_str_eq(scan(b_to_y(1, reverse)), reverse ? "x" : "d");
        with_scan(b_to_y(2, reverse));
        ck_assert_int_eq(run(), SMR_NOT_NOW);
    }
}

TEST(test_readers_and_writers_of_a_range_take_turns)
{
    with_scan(b_to_y(0, false));
    ck_assert(prepare(1) == WIRE_STATUS_OK && put("m") == SMR_NOT_NOW);
    two_restart(SOURCE);
    ck_assert_int_eq(prepare(2), SMR_NOT_NOW); /* behind the writer */
    two_end(1);
    ck_assert_int_eq(put("m"), WIRE_STATUS_OK);
    ck_assert_int_eq(two_try(3, span_text("n")), WIRE_TRIED_BUSY); /* behind the reader */
    ck_assert_int_eq(two_try(4, span_text("z")), WIRE_TRIED_YES);
    ck_assert_int_eq(prepare(2), WIRE_STATUS_OK);
}

TEST(test_leased_key_in_a_locked_range_is_renewed_and_not_seen_to_expire)
{
    const struct span key = span_text("m");
    two_effect(SOURCE, (struct wire_effect){.kind = WIRE_EFFECT_PUT, .key = key, .life = 100});
    scan(b_to_y(0, false));
    ck_assert_int_eq(prepare(1), WIRE_STATUS_OK);
    with_effect(
        (struct wire_effect){.kind = WIRE_EFFECT_LIVE, .key = key, .renews = true, .life = 200});
    check.guards[check.guard_count++] = (struct wire_guard){.kind = WIRE_GUARD_PRESENT, .key = key};
    ck_assert_int_eq(outcome_of_run(), WIRE_CHECK_HELD);
    two_end(1);
    with_guard_of_page();
    ck_assert(outcome_of_run() == WIRE_CHECK_HELD && prepare(2) == WIRE_STATUS_OK);
    sides[SOURCE].moment.log_time_ms += 1000;
    two_chore(SOURCE);
    ck_assert_int_eq(two_call(SOURCE, WIRE_KV_GET, key, span_of(NULL, 0)), SMR_NOT_NOW);
    two_end(2);
    ck_assert_int_eq(outcome_of_run(), WIRE_CHECK_NOT_HELD);
}

static enum wire_move_phase step(enum wire_move_step which)
{
    struct wire_writer body = {0};
    wire_move_encode(
        &(struct wire_move){
            .step = which, .id = 1, .other = TARGET, .slots = two_moving(), .hold_ms = 1000},
        &body);
    ck_assert_int_eq(send(WIRE_KV_MOVE, &body), WIRE_STATUS_OK);
    return two_store(SOURCE)->share.now.phase;
}

TEST(test_move_waits_for_a_range_and_then_refuses_parts_of_the_old_table)
{
    struct wire_range range = b_to_y(0, false);
    range.bounds.from = two_key(false, 0);
    range.share = two_store(SOURCE)->share.hash;
    with_scan(range);
    ck_assert_int_eq(run(), WIRE_STATUS_MALFORMED); /* no client may name a share */
    ck_assert_int_eq(prepare(1), WIRE_STATUS_OK);
    step(WIRE_MOVE_OFFER), step(WIRE_MOVE_NOTE);
    ck_assert(step(WIRE_MOVE_GIVE) == WIRE_PHASE_OFFERS && prepare(2) == SMR_NOT_NOW);
    two_end(1);
    ck_assert(step(WIRE_MOVE_GIVE) == WIRE_PHASE_GAVE && prepare(2) == WIRE_STATUS_WRONG_GROUP);
    range.share = 0;
    with_scan(range);
    ck_assert_int_eq(run(), WIRE_STATUS_WRONG_GROUP);
}

TEST(test_group_without_the_feature_keeps_the_released_state)
{
    sides[SOURCE].moment.features = WIRE_FEATURES_FORMAT_9;
    with_scan(b_to_y(0, false));
    ck_assert_int_eq(prepare(1), WIRE_STATUS_MALFORMED);
    ck_assert(two_try(2, span_text("m")) == WIRE_TRIED_YES && put("m") == SMR_NOT_NOW);
    ck_assert_ptr_null(TAILQ_FIRST(&two_store(SOURCE)->deals.lock_queue.waiters)->intervals);
}

TEST(test_largest_transaction_waits_for_its_turn_with_all_its_keys)
{
    static char keys[WIRE_CHECK_KEYS_MAX][8];
    check.guard_count = 0;
    check.effect_count = WIRE_CHECK_KEYS_MAX;
    for (int i = 0; i < WIRE_CHECK_KEYS_MAX; i++) {
        snprintf(keys[i], sizeof keys[i], "m%04d", i);
        check.effects[i] = (struct wire_effect){.kind = WIRE_EFFECT_PUT, .key = span_text(keys[i])};
    }
    ck_assert(two_try(1, span_text("m0000")) == WIRE_TRIED_YES && prepare(2) == SMR_NOT_NOW);
    ck_assert_int_eq(two_try(3, span_text("m1000")), WIRE_TRIED_BUSY);
    two_end(1);
    ck_assert_int_eq(prepare(2), WIRE_STATUS_OK);
    two_end(2);
    ck_assert_uint_eq(two_store(SOURCE)->records, WIRE_CHECK_KEYS_MAX);
    check.effects[1000].key = check.effects[3].key;
    ck_assert_ptr_nonnull(wire_check_fault(&check));
}
