#include "smr/applier/session.h"

#include <stdio.h>
#include "tests/unit/smr/stand.h"
#include "tests/unit/support/test.h"

static struct smr_sessions *table;
static struct smr_counters counters;
static struct smr_answer kept;
static bool trims; /* the group uses the feature TRIM */

static void setup(void)
{
    table = smr_sessions_new();
    trims = false;
    counters = (struct smr_counters){0};
}

static void teardown(void)
{
    smr_sessions_free(table);
}

static void open_at(uint64_t id, uint64_t log_time_ms)
{
    smr_sessions_open(table, id, log_time_ms, &counters);
}

static enum smr_call_verdict judge(uint64_t id, uint64_t number, uint64_t lowest)
{
    return smr_sessions_judge(table, id, number, lowest, 0, &kept);
}

static void remember(uint64_t id, uint64_t number, struct buf *body)
{
    smr_sessions_remember(table, id, number,
                          (struct smr_answer){.status = WIRE_STATUS_OK, .body = body}, trims, &counters);
}

/* A call that was never applied is, and its answer is kept. */
static void apply(uint64_t id, uint64_t number, uint64_t lowest, const char *answer)
{
    ck_assert_int_eq(judge(id, number, lowest), SMR_CALL_FRESH);
    struct buf *body = answer == NULL ? NULL : text_buf(answer);
    remember(id, number, body);
    buf_unref(&body);
}

static void assert_repeat(uint64_t id, uint64_t number, uint64_t lowest, const char *answer)
{
    ck_assert_int_eq(judge(id, number, lowest), SMR_CALL_REPEAT);
    ck_assert(span_equal(buf_span(kept.body), span_text(answer)));
}

TEST_CASE("session", "session", .setup = setup, .teardown = teardown);

TEST(test_session_answers_a_repeat_with_what_came_out_then)
{
    open_at(1, 0);
    apply(1, 1, 1, "one");
    apply(1, 2, 1, NULL);
    assert_repeat(1, 1, 1, "one");
    assert_repeat(1, 2, 1, "");
    ck_assert_int_eq(judge(1, 3, 1), SMR_CALL_FRESH);
    smr_sessions_remember(table, 1, 3, (struct smr_answer){.status = WIRE_STATUS_WRONG_GROUP},
                          false, &counters);
    assert_repeat(1, 3, 1, "");
    ck_assert_int_eq(kept.status, WIRE_STATUS_WRONG_GROUP);
}

TEST(test_session_keeps_calls_of_different_sessions_apart)
{
    open_at(1, 0);
    open_at(2, 0);
    apply(1, 1, 1, "one");
    apply(2, 1, 1, "other");
    assert_repeat(1, 1, 1, "one");
    assert_repeat(2, 1, 1, "other");
}

TEST(test_session_forgets_answers_its_client_has)
{
    open_at(1, 0);
    size_t empty = smr_sessions_bytes(table);
    apply(1, 1, 1, "one");
    apply(1, 2, 1, "two");
    apply(1, 3, 3, "three");
    ck_assert_uint_eq(smr_sessions_bytes(table), empty + strlen("three"));
    ck_assert_int_eq(judge(1, 1, 1), SMR_CALL_STALE);
    ck_assert_int_eq(judge(1, 2, 2), SMR_CALL_STALE);
    assert_repeat(1, 3, 3, "three");
}

TEST(test_session_does_not_bring_back_what_it_forgot)
{
    open_at(1, 0);
    apply(1, 1, 1, "one");
    apply(1, 2, 2, "two");
    assert_repeat(1, 2, 1, "two"); /* sent before the client had the answer to 1 */
    ck_assert_int_eq(judge(1, 1, 1), SMR_CALL_STALE);
    apply(1, 3, 2, "three");
}

TEST(test_session_window_holds_64_calls_in_any_order)
{
    open_at(1, 0);
    for (uint64_t i = 0; i < WIRE_SESSION_WINDOW; i++) {
        uint64_t number = 1 + i * 37 % WIRE_SESSION_WINDOW;
        char text[8];
        snprintf(text, sizeof text, "%u", (unsigned)number);
        apply(1, number, 1, text);
    }
    for (uint64_t number = 1; number <= WIRE_SESSION_WINDOW; number++) {
        char text[8];
        snprintf(text, sizeof text, "%u", (unsigned)number);
        assert_repeat(1, number, 1, text);
    }
    apply(1, 5000, 4990, "far"); /* one that has answers to all before */
    assert_repeat(1, 5000, 4990, "far");
    ck_assert_int_eq(judge(1, 64, 64), SMR_CALL_STALE);
}

TEST(test_session_window_refuses_what_does_not_fit_it)
{
    open_at(1, 0);
    ck_assert_int_eq(judge(1, 0, 0), SMR_CALL_WRONG);
    ck_assert_int_eq(judge(1, 1, 2), SMR_CALL_WRONG);
    ck_assert_int_eq(judge(1, 1 + WIRE_SESSION_WINDOW, 1), SMR_CALL_WRONG);
    /* 0 is below the lowest a session begins with: it moves nothing. */
    ck_assert_int_eq(judge(1, WIRE_SESSION_WINDOW, 0), SMR_CALL_WRONG);
    ck_assert_int_eq(judge(1, WIRE_SESSION_WINDOW - 1, 0), SMR_CALL_FRESH);
}

TEST(test_session_unknown_or_closed_is_gone)
{
    open_at(5, 0);
    ck_assert_int_eq(judge(4, 1, 1), SMR_CALL_GONE);
    ck_assert_int_eq(judge(6, 1, 1), SMR_CALL_GONE);
    apply(5, 1, 1, "one");
    ck_assert(smr_sessions_close(table, 5));
    ck_assert(!smr_sessions_close(table, 5));
    ck_assert_int_eq(judge(5, 1, 1), SMR_CALL_GONE);
    ck_assert_uint_eq(smr_sessions_count(table), 0);
    ck_assert_uint_eq(smr_sessions_bytes(table), 0);
    ck_assert_uint_eq(counters.sessions_expired, 0);
}

TEST(test_session_expires_after_a_day_without_use)
{
    open_at(1, 0);
    open_at(2, 0);
    ck_assert_int_eq(smr_sessions_judge(table, 1, 1, 1, 10, &kept), SMR_CALL_FRESH);
    smr_sessions_expire(table, WIRE_SESSION_LIFE_MS - 1, &counters);
    ck_assert_uint_eq(smr_sessions_count(table), 2);
    smr_sessions_expire(table, WIRE_SESSION_LIFE_MS, &counters);
    ck_assert_int_eq(judge(2, 1, 1), SMR_CALL_GONE);
    ck_assert_uint_eq(smr_sessions_count(table), 1);
    smr_sessions_expire(table, WIRE_SESSION_LIFE_MS + 10, &counters);
    ck_assert_uint_eq(smr_sessions_count(table), 0);
    ck_assert_uint_eq(counters.sessions_expired, 2);
}

TEST(test_session_least_recently_used_ends_when_there_are_too_many)
{
    for (uint64_t id = 1; id <= WIRE_SESSION_COUNT_MAX; id++)
        open_at(id, 0);
    ck_assert_int_eq(judge(1, 1, 1), SMR_CALL_FRESH); /* used: 2 is the oldest now */
    open_at(WIRE_SESSION_COUNT_MAX + 1, 0);
    ck_assert_uint_eq(smr_sessions_count(table), WIRE_SESSION_COUNT_MAX);
    ck_assert_int_eq(judge(2, 1, 1), SMR_CALL_GONE);
    ck_assert_int_eq(judge(1, 1, 1), SMR_CALL_FRESH);
    ck_assert_int_eq(judge(3, 1, 1), SMR_CALL_FRESH);
    ck_assert_uint_eq(counters.sessions_expired, 1);
}

/* One answer of a megabyte, kept again and again. */
static void remember_megabytes(uint64_t id, uint64_t count, struct buf *megabyte)
{
    for (uint64_t number = 1; number <= count; number++) {
        ck_assert_int_eq(judge(id, number, 1), SMR_CALL_FRESH);
        remember(id, number, megabyte);
    }
}

TEST(test_session_least_recently_used_ends_when_answers_take_too_much)
{
    uint8_t *fill;
    struct buf *megabyte = buf_new(1024 * 1024, &fill);
    memset(fill, 'x', megabyte->size);
    open_at(1, 0);
    open_at(2, 0);
    open_at(3, 0);
    remember_megabytes(2, 20, megabyte);
    remember_megabytes(1, 30, megabyte);
    remember_megabytes(3, 20, megabyte);
    ck_assert_uint_le(smr_sessions_bytes(table), WIRE_SESSION_BYTES_MAX);
    ck_assert_int_eq(judge(2, 1, 1), SMR_CALL_GONE);
    ck_assert_int_eq(judge(1, 30, 1), SMR_CALL_REPEAT);
    ck_assert_int_eq(judge(3, 20, 1), SMR_CALL_REPEAT);
    ck_assert_uint_eq(counters.sessions_expired, 1);
    buf_unref(&megabyte);
}

/* The second run goes on from a checkpoint. */
TEST_LOOP(test_session_with_large_answers_loses_its_own_and_no_others, 0, 2)
{
    uint8_t *fill;
    struct buf *megabyte = buf_new(1024 * 1024, &fill);
    memset(fill, 'x', megabyte->size);
    trims = true;
    for (uint64_t id = 1; id <= 3; id++)
        open_at(id, 0);
    remember_megabytes(1, 4, megabyte);
    apply(2, 1, 1, "small");
    for (uint64_t number = 2; number <= WIRE_SESSION_WINDOW; number++) {
        ck_assert_int_eq(judge(2, number, 1), SMR_CALL_FRESH);
        remember(2, number, megabyte);
        ck_assert_uint_le(smr_sessions_bytes(table), WIRE_SESSION_ANSWER_BYTES);
        if (_i == 1 && number == 40) {
            struct wire_writer image = {0};
            smr_sessions_encode(table, &image);
            smr_sessions_free(table);
            table = smr_sessions_decode(wire_writer_span(&image));
            wire_writer_free(&image);
        }
    }
    ck_assert_uint_eq(smr_sessions_count(table), 3);
    ck_assert(judge(1, 1, 1) == SMR_CALL_REPEAT && kept.body != NULL);
    ck_assert(judge(2, 1, 1) == SMR_CALL_REPEAT && kept.status == WIRE_STATUS_OK);
    ck_assert(judge(2, 2, 1) == SMR_CALL_REPEAT && kept.status == WIRE_STATUS_STALE && kept.body == NULL);
    ck_assert(judge(2, 41, 1) == SMR_CALL_REPEAT && kept.status == WIRE_STATUS_STALE);
    ck_assert(judge(2, WIRE_SESSION_WINDOW, 1) == SMR_CALL_REPEAT && kept.body != NULL);
    buf_unref(&megabyte);
}

TEST(test_modest_session_keeps_its_answer_while_several_others_fill_the_table)
{
    uint8_t *fill;
    struct buf *megabyte = buf_new(1024 * 1024, &fill);
    struct buf *modest = buf_new(2048, &fill);
    trims = true;
    open_at(1, 0);
    ck_assert_int_eq(judge(1, 1, 1), SMR_CALL_FRESH);
    remember(1, 1, modest);
    for (uint64_t id = 2; id <= 6; id++) {
        open_at(id, 0);
        remember_megabytes(id, 5, megabyte);
    }
    ck_assert_uint_le(smr_sessions_bytes(table), WIRE_SESSION_ANSWER_BYTES);
    ck_assert(judge(1, 1, 1) == SMR_CALL_REPEAT && kept.body == modest);
    buf_unref(&modest);
    buf_unref(&megabyte);
}

TEST(test_sessions_with_a_large_answer_each_lose_the_oldest)
{
    uint8_t *fill;
    struct buf *megabyte = buf_new(1024 * 1024, &fill);
    trims = true;
    for (uint64_t id = 1; id <= 100; id++) {
        open_at(id, 0);
        remember_megabytes(id, 1, megabyte);
        ck_assert_uint_le(smr_sessions_bytes(table), WIRE_SESSION_ANSWER_BYTES);
    }
    ck_assert(judge(1, 1, 1) == SMR_CALL_REPEAT && kept.status == WIRE_STATUS_STALE);
    ck_assert(judge(85, 1, 1) == SMR_CALL_REPEAT && kept.body == megabyte);
    buf_unref(&megabyte);
}

TEST(test_session_alone_is_not_ended_by_the_size_of_its_own_answers)
{
    uint8_t *fill;
    struct buf *large = buf_new(2 * 1024 * 1024, &fill);
    memset(fill, 'x', large->size);
    open_at(1, 0);
    remember_megabytes(1, 40, large);
    ck_assert_int_eq(judge(1, 40, 1), SMR_CALL_REPEAT);
    buf_unref(&large);
}

TEST(test_session_digest_shows_every_part_of_the_table)
{
    struct smr_sessions *twin = smr_sessions_new();
    open_at(1, 7);
    smr_sessions_open(twin, 1, 7, &counters);
    ck_assert_uint_eq(smr_sessions_digest(table), smr_sessions_digest(twin));
    apply(1, 1, 1, "one");
    ck_assert_uint_ne(smr_sessions_digest(table), smr_sessions_digest(twin));
    struct buf *other = text_buf("two");
    ck_assert_int_eq(smr_sessions_judge(twin, 1, 1, 1, 0, &kept), SMR_CALL_FRESH);
    smr_sessions_remember(twin, 1, 1, (struct smr_answer){.body = other}, false, &counters);
    ck_assert_uint_ne(smr_sessions_digest(table), smr_sessions_digest(twin));
    buf_unref(&other);
    smr_sessions_free(twin);
}

/* --- in a checkpoint ---------------------------------------------------------------------------- */

/* The table as it comes back from a checkpoint, or NULL. */
static struct smr_sessions *copy_of(const struct smr_sessions *from)
{
    struct wire_writer out = {0};
    smr_sessions_encode(from, &out);
    struct smr_sessions *copy = smr_sessions_decode(wire_writer_span(&out));
    wire_writer_free(&out);
    return copy;
}

TEST(test_session_table_comes_back_from_a_checkpoint_as_it_was)
{
    open_at(3, 5);
    open_at(8, 6);
    open_at(9, 6);
    for (uint64_t number = 1; number <= 40; number++)
        apply(8, number, number / 2 + 1, number % 3 == 0 ? NULL : "an answer");
    apply(3, 2, 1, "two");
    struct smr_sessions *copy = copy_of(table);
    ck_assert_ptr_nonnull(copy);
    ck_assert_uint_eq(smr_sessions_digest(copy), smr_sessions_digest(table));
    ck_assert_uint_eq(smr_sessions_bytes(copy), smr_sessions_bytes(table));
    ck_assert_uint_eq(smr_sessions_count(copy), 3);
    /* And it goes on alike: repeats, the window, and who ends first. */
    ck_assert_int_eq(smr_sessions_judge(copy, 8, 40, 21, 0, &kept), SMR_CALL_REPEAT);
    ck_assert_int_eq(smr_sessions_judge(copy, 8, 5, 5, 0, &kept), SMR_CALL_STALE);
    ck_assert_int_eq(smr_sessions_judge(copy, 3, 1, 1, 0, &kept), SMR_CALL_FRESH);
    smr_sessions_open(copy, 10, 7, &counters);
    smr_sessions_free(copy);
}

/* An image may come from two replicas, of which one has had its table from a checkpoint: what one ends in and what
 * the other begins with must be of the same bytes, or calls get answers of others. */
TEST(test_session_table_has_the_same_bytes_on_every_replica)
{
    struct wire_writer here = {0}, there = {0};
    open_at(5, 0);
    for (uint64_t number = 1; number <= 8; number++)
        apply(5, number, 1, "early");
    apply(5, 9, 9, "nine!");
    apply(5, 10, 9, "ten!!");
    struct smr_sessions *copy = copy_of(table);
    smr_sessions_encode(table, &here);
    smr_sessions_encode(copy, &there);
    ck_assert_uint_eq(here.size, there.size);
    for (size_t at = 0; at <= here.size; at++) {
        struct wire_writer both = {0};
        wire_write_raw(&both, span_of(here.data, at));
        wire_write_raw(&both, span_of(there.data + at, there.size - at));
        struct smr_sessions *mixed = smr_sessions_decode(wire_writer_span(&both));
        ck_assert_msg(mixed == NULL || smr_sessions_digest(mixed) == smr_sessions_digest(table),
                      "from byte %zu on of another replica: it is taken, with other answers", at);
        if (mixed != NULL)
            smr_sessions_free(mixed);
        wire_writer_free(&both);
    }
    ck_assert(span_equal(wire_writer_span(&here), wire_writer_span(&there)));
    smr_sessions_free(copy);
    wire_writer_free(&here);
    wire_writer_free(&there);
}

TEST(test_session_table_without_sessions_comes_back_too)
{
    struct smr_sessions *copy = copy_of(table);
    ck_assert_ptr_nonnull(copy);
    ck_assert_uint_eq(smr_sessions_count(copy), 0);
    smr_sessions_free(copy);
}

/* One session [id, used, lowest, kept, then kept times (number, status, answer)]. */
static bool decodes(uint32_t values, const uint64_t head[4], const uint64_t *numbers)
{
    struct wire_writer out = {0};
    wire_write_array(&out, values);
    for (int i = 0; i < 4; i++)
        wire_write_uint(&out, head[i]);
    for (uint64_t i = 0; i < head[3]; i++) {
        wire_write_uint(&out, numbers[i]);
        wire_write_uint(&out, WIRE_STATUS_OK);
        wire_write_bin(&out, span_text("x"));
    }
    struct smr_sessions *read = smr_sessions_decode(wire_writer_span(&out));
    wire_writer_free(&out);
    if (read != NULL)
        smr_sessions_free(read);
    return read != NULL;
}

TEST(test_session_table_that_makes_no_sense_is_refused)
{
    const uint64_t good[] = {5, 0, 1, 2}, nameless[] = {0, 0, 1, 0};
    const uint64_t numbers[] = {1, 2}, twice[] = {2, 2}, low[] = {0, 2}, far[] = {1, 65};
    ck_assert(decodes(10, good, numbers));
    ck_assert(!decodes(7, good, numbers));
    ck_assert(!decodes(4, nameless, NULL));
    ck_assert(!decodes(10, good, twice));
    ck_assert(!decodes(10, good, low));
    ck_assert(!decodes(10, good, far));
    struct wire_writer out = {0};
    open_at(5, 0);
    smr_sessions_encode(table, &out);
    smr_sessions_encode(table, &out); /* the same session a second time */
    ck_assert_ptr_null(smr_sessions_decode(wire_writer_span(&out)));
    ck_assert_ptr_null(smr_sessions_decode(span_of(out.data, out.size - 1)));
    wire_writer_free(&out);
}
