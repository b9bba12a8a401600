/* What a replica tells about its clients and keys, with the real machine's reviews. */
#include <stdio.h>
#include <stdlib.h>

#include "server/machine/kv_review.h"
#include "smr/api/activity.h"
#include "smr/api/tally.h"
#include "tests/unit/support/test.h"
#include "wire/base/random.h"
#include "wire/kv/check.h"

static bool name_key(const void *context, struct span id, char *name, size_t room)
{
    (void)context;
    return snprintf(name, room, "c%u", wire_get_u32(id.data)) > 0;
}

static const struct smr_machine_ops machine = {.review = kv_review};
static const struct wire_admission admission = {.name = name_key};
static struct smr_audit audit;
static struct smr_activity *activity;
static struct smr_out out;
static struct wire_writer answer, figures;
static wire_time now, takes;

static void setup(void)
{
    audit = (struct smr_audit){.admission = &admission};
    activity = smr_activity_new(&machine, &audit);
    out = (struct smr_out){0};
    now = 20 * SMR_TALLY_PERIOD;
    takes = 0;
}

static void teardown(void)
{
    free(activity);
    smr_out_free(&out);
    wire_writer_free(&answer);
    wire_writer_free(&figures);
}

static struct wire_client client_of(uint32_t number)
{
    struct wire_client client = {.size = WIRE_CONNECTION_ID_BYTES + WIRE_KEY_ID_BYTES,
                                 .right = WIRE_RIGHT_WRITE,
                                 .address = {.host = {[15] = 1}, .port = {1, 0}}};
    wire_put_u32(client.bytes + WIRE_CONNECTION_ID_BYTES, number);
    return client;
}

/* Takes `answer`. */
static void note(uint32_t number, const struct wire_kv_call *call, const struct wire_check *check)
{
    const struct wire_client client = client_of(number);
    struct buf *body = wire_kv_call_to_buf(call);
    const struct smr_ended_call ended = {&client,
                                         WIRE_STATUS_OK,
                                         buf_span(body),
                                         body->size,
                                         wire_writer_span(&answer),
                                         kv_needs_review(call, check),
                                         .queue = takes};
    smr_activity_note(activity, now, &ended, &out);
    wire_writer_clear(&answer);
    buf_unref(&body);
}

static void call(uint32_t number, enum wire_kv_op op, const char *key, bool found)
{
    wire_kv_answer_encode(op, &(struct wire_kv_answer){.found = found}, &answer);
    note(number, &(struct wire_kv_call){.op = op, .key = span_text(key)}, NULL);
}

static void look(const char *prefix)
{
    struct wire_client viewer = client_of(0);
    snprintf(viewer.prefix, sizeof viewer.prefix, "%s", prefix);
    wire_writer_clear(&figures);
    smr_activity_figures(activity, now, &viewer, &figures);
}

/* Sums one number over the records of the last look that have this name or key. */
static uint64_t told(enum wire_activity_kind kind, const char *subject, int index)
{
    struct wire_reader in = wire_reader_of(wire_writer_span(&figures));
    struct wire_figure figure;
    struct wire_activity record;
    uint64_t sum = 0;
    while (wire_figure_next(&in, &figure)) {
        ck_assert_int_eq(wire_activity_decode(figure.text, &record), WIRE_OK);
        if (record.kind == kind &&
            (strcmp(record.name, subject) == 0 ||
             span_equal(span_of(record.key.bytes, record.key.size), span_text(subject))))
            sum += record.numbers[index];
    }
    return sum / WIRE_ACTIVITY_PER_S;
}

TEST_CASE("activity", "activity", .setup = setup, .teardown = teardown);

TEST(test_late_client_with_a_twentieth_of_the_calls_stands_out_of_a_crowd)
{
    char key[16];
    for (uint32_t i = 0; i < 170000; i++, now += 100) {
        const bool is_noisy = i > 50000 && i % 20 == 0;
        snprintf(key, sizeof key, "k%u", is_noisy ? 0 : i);
        call(is_noisy ? 0 : 1 + i % 5000, WIRE_KV_GET, key, false);
    }
    look("");
    ck_assert_uint_eq(told(WIRE_ACTIVITY_CLIENT, "c0", WIRE_ACTIVITY_CALLS), 500);
    ck_assert_double_eq_tol((double)told(WIRE_ACTIVITY_CONNECTION, "c0", WIRE_ACTIVITY_CALLS), 500,
                            150);
    ck_assert_double_eq_tol((double)told(WIRE_ACTIVITY_KEY, "k0", WIRE_KEY_READS), 500, 150);
    now += 2 * SMR_TALLY_PERIOD;
    look("");
    ck_assert_uint_eq(told(WIRE_ACTIVITY_CLIENT, "c0", WIRE_ACTIVITY_CALLS), 0);
}

TEST_LOOP(test_viewer_with_a_prefix_sees_no_other_client_and_no_other_key, 0, 2)
{
    takes = SMR_SLOW_CALL;
    for (uint32_t i = 0; i < 4; i++) {
        call(i % 2, WIRE_KV_GET, "own/k", false);
        call(i % 2, WIRE_KV_GET, "secret", false);
    }
    look(_i == 0 ? "own/" : "");
    ck_assert_int_eq(memmem(figures.data, figures.size, "secret", 6) != NULL, _i);
    ck_assert_int_eq(memmem(figures.data, figures.size, "c1", 2) != NULL, _i);
    ck_assert_uint_eq(told(WIRE_ACTIVITY_KEY, "own/k", WIRE_KEY_READS), 4);
    ck_assert_uint_eq(told(WIRE_ACTIVITY_SLOW_CALL, "c0", WIRE_SLOW_QUEUE), _i == 0 ? 200 : 400);
}

TEST(test_slow_call_tells_how_long_it_waited_for_each_cause)
{
    const struct wire_client client = client_of(0);
    struct buf *body =
        wire_kv_call_to_buf(&(struct wire_kv_call){.op = WIRE_KV_GET, .key = span_text("k")});
    const struct smr_ended_call ended = {.client = &client,
                                         .body = buf_span(body),
                                         .queue = 10 * WIRE_MS,
                                         .others = 20 * WIRE_MS,
                                         .agreement = 30 * WIRE_MS,
                                         .apply = 40 * WIRE_MS};
    smr_activity_note(activity, now, &ended, &out);
    look("");
    ck_assert_uint_eq(told(WIRE_ACTIVITY_SLOW_CALL, "k", WIRE_SLOW_TOTAL), 100);
    ck_assert_uint_eq(told(WIRE_ACTIVITY_SLOW_CALL, "k", WIRE_SLOW_QUEUE), 10);
    ck_assert_uint_eq(told(WIRE_ACTIVITY_SLOW_CALL, "k", WIRE_SLOW_OTHERS), 20);
    ck_assert_uint_eq(told(WIRE_ACTIVITY_SLOW_CALL, "k", WIRE_SLOW_AGREEMENT), 30);
    ck_assert_uint_eq(told(WIRE_ACTIVITY_SLOW_CALL, "k", WIRE_SLOW_APPLY), 40);
    buf_unref(&body);
}

TEST_LOOP(test_transaction_counts_its_failed_guard_or_else_its_deletes, 0, 2)
{
    static struct wire_check check;
    struct wire_writer body = {0};
    check.guard_count = check.effect_count = 2;
    for (int i = 0; i < 2; i++) {
        check.guards[i].key = check.effects[i].key = span_of(&"ab"[i], 1);
        check.effects[i].kind = WIRE_EFFECT_DELETE;
    }
    wire_check_encode(&check, &body);
    for (int i = 0; i < 600; i++) {
        wire_checked_begin(&answer, _i == 0 ? WIRE_CHECK_HELD : WIRE_CHECK_NOT_HELD, (size_t)_i, 2);
        wire_checked_add(&answer, &(struct wire_item){0});
        wire_checked_add(&answer, &(struct wire_item){.found = true});
        note(0, &(struct wire_kv_call){.op = WIRE_KV_CHECK, .value = wire_writer_span(&body)},
             &check);
    }
    look("");
    ck_assert_uint_eq(told(WIRE_ACTIVITY_CLIENT, "c0", WIRE_ACTIVITY_DELETES), _i == 0 ? 600 : 0);
    ck_assert_uint_eq(told(WIRE_ACTIVITY_KEY, "b", WIRE_KEY_CONFLICTS), _i == 0 ? 0 : 600);
    wire_writer_free(&body);
}

TEST(test_deletes_in_bulk_are_logged_at_each_power_of_ten)
{
    for (int i = 0; i < 20 * SMR_BULK_DELETES; i++)
        call(7, WIRE_KV_DELETE, "a\nb", i % 2 == 1);
    ck_assert_uint_eq(out.count, 2);
    ck_assert(span_begins(
        buf_span(out.effects[1].say.line),
        span_text(
            "audit: c7 at [::1]:256 has deleted 10000 keys within 1 s; the latest is a\\x0ab")));
    for (int i = 0; i < 2 * SMR_BULK_DELETES; i++, now += WIRE_SECOND)
        call(8, WIRE_KV_DELETE, "k", true);
    ck_assert_uint_eq(out.count, 2);
}

TEST(test_lines_about_deletes_are_bounded_and_displace_no_order)
{
    const struct wire_client client = client_of(0);
    for (int i = 0; i < 2 * SMR_AUDIT_LINES; i++)
        smr_audit_deletes(&audit, now, &client, &(struct smr_deletes){0}, &out);
    ck_assert_uint_eq(out.count, SMR_AUDIT_LINES + 1);
    smr_audit_order(&audit, now, &client, span_text("orders"), &out);
    smr_audit_deletes(&audit, now + 60 * WIRE_SECOND, &client, &(struct smr_deletes){0}, &out);
    ck_assert_uint_eq(out.count, SMR_AUDIT_LINES + 3);
}

TEST(test_changed_record_is_refused_or_has_harmless_texts)
{
    struct wire_random random = {1};
    struct wire_figure figure;
    for (int i = 0; i < 20000; i++) {
        struct wire_activity record = {.name = "a-client",
                                       .key = {.size = WIRE_ACTIVITY_KEY_BYTES}};
        wire_writer_clear(&figures);
        wire_activity_encode(&record, &figures);
        figures.data[wire_random_below(&random, figures.size)] = (uint8_t)wire_random_next(&random);
        if (wire_figure_find(wire_writer_span(&figures), WIRE_ACTIVITY_FIGURE, &figure) &&
            wire_activity_decode(figure.text, &record) == WIRE_OK &&
            (record.kind >= WIRE_ACTIVITY_KINDS || strpbrk(record.name, "\"\\\n\033\233") != NULL))
            ck_abort_msg("round %d", i);
    }
}
