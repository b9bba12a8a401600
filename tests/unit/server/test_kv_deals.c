/* Deals on a partition: two replicas are told the same, and one of them starts again after each
 * step, so that all it knows of deals is in its checkpoints. */
#include <stdio.h>
#include "server/store/kv_deals.h"
#include "server/machine/kv_machine.h"
#include "server/machine/kv_turn.h"
#include "smr/memory/memory_base.h"
#include "tests/unit/support/test.h"
#include "wire/kv/deal.h"
#include "wire/log/feature.h"
#include "wire/kv/kv.h"
#include "wire/kv/watch.h"

static struct smr_base base;           /* of the second replica */
static struct smr_machine replicas[2]; /* the first one never starts again */
static struct smr_moment moment;       /* of the last command */
static struct wire_writer answer;      /* to the last call */
static struct wire_writer sent;        /* the body of the last call */
static struct wire_check check;        /* being put together */
static const struct wire_deal one = {.home = 3, .reign = 7, .number = 1};
static const struct wire_deal other = {.home = 4, .reign = 7, .number = 1};

static void setup(void)
{
    base = smr_memory_base_new();
    replicas[0] = kv_machine_new(0, 1);
    replicas[1] = kv_machine_new_on(&base, 0, 1);
    moment = (struct smr_moment){.slot = 1, .log_time_ms = 5, .features = WIRE_FEATURES_KNOWN};
    check = (struct wire_check){0};
}

static void teardown(void)
{
    for (int i = 0; i < 2; i++)
        replicas[i].ops->destroy(replicas[i].self);
    smr_memory_base_free(&base);
    wire_writer_free(&answer);
    wire_writer_free(&sent);
}

/* --- calls ------------------------------------------------------------------------------------ */

static void start_again(void)
{
    struct wire_writer part = {0};
    struct smr_machine *machine = &replicas[1];
    machine->ops->freeze(machine->self, &part);
    ck_assert_int_eq(machine->ops->save(machine->self, wire_writer_span(&part)), WIRE_OK);
    machine->ops->destroy(machine->self);
    *machine = kv_machine_new_on(&base, 0, 1);
    ck_assert(machine->ops->restore(machine->self, wire_writer_span(&part)));
    wire_writer_free(&part);
}

static enum wire_status call(enum wire_kv_op op, const char *key, struct span value)
{
    struct wire_writer body = {0}, first = {0};
    enum wire_status status[2];
    bool reads = wire_kv_is_read(op);
    wire_kv_call_encode(&(struct wire_kv_call){.op = op, .key = span_text(key), .value = value},
                        &body);
    struct span bytes = wire_writer_span(&body);
    moment.slot++;
    for (int i = 0; i < 2; i++) {
        const struct smr_machine *to = &replicas[i];
        struct wire_writer *out = i == 0 ? &first : &answer;
        wire_writer_clear(out);
        status[i] = reads ? to->ops->query(to->self, moment.log_time_ms, bytes, out)
                          : to->ops->apply(to->self, &moment, bytes, out);
        ck_assert(status[i] == WIRE_STATUS_OK || out->size == 0);
    }
    ck_assert_int_eq(status[0], status[1]);
    ck_assert(span_equal(wire_writer_span(&first), wire_writer_span(&answer)));
    ck_assert_uint_eq(replicas[0].ops->digest(replicas[0].self),
                      replicas[1].ops->digest(replicas[1].self));
    wire_writer_free(&sent);
    sent = body;
    wire_writer_free(&first);
    start_again();
    return status[0];
}

static enum wire_status put(const char *key, const char *value)
{
    return call(WIRE_KV_PUT, key, span_text(value));
}

/* NULL: nothing is there. */
static void assert_there(const char *key, const char *value)
{
    struct wire_kv_answer read;
    ck_assert_int_eq(call(WIRE_KV_GET, key, span_text("")), WIRE_STATUS_OK);
    ck_assert_int_eq(wire_kv_answer_decode(WIRE_KV_GET, wire_writer_span(&answer), &read), WIRE_OK);
    ck_assert_int_eq(read.found, value != NULL);
    if (value != NULL)
        ck_assert(span_equal(read.value, span_text(value)));
}

static void guard(enum wire_guard_kind kind, const char *key)
{
    check.guards[check.guard_count++] =
        (struct wire_guard){.kind = kind, .key = span_text(key), .value = span_text("1")};
}

static void effect(enum wire_effect_kind kind, const char *key, const char *value, uint64_t life)
{
    check.effects[check.effect_count++] = (struct wire_effect){
        .kind = kind, .key = span_text(key), .value = span_text(value), .amount = 5, .life = life};
}

/* Calls with what was put together as the body of a CHECK. */
static enum wire_status run_check(void)
{
    struct wire_writer body = {0};
    wire_check_encode(&check, &body);
    enum wire_status status = call(wire_check_changes(&check) ? WIRE_KV_CHECK : WIRE_KV_LOOK, "",
                                   wire_writer_span(&body));
    wire_writer_free(&body);
    check = (struct wire_check){0};
    return status;
}

/* Likewise as a part of that deal. */
static enum wire_status try_for(const struct wire_deal *deal, bool patient)
{
    struct wire_writer part = {0}, body = {0};
    wire_check_encode(&check, &part);
    struct wire_try try = {.deal = *deal, .patient = patient, .part = wire_writer_span(&part)};
    wire_try_encode(&try, &body);
    enum wire_status status = call(WIRE_KV_TRY, "", wire_writer_span(&body));
    wire_writer_free(&part);
    wire_writer_free(&body);
    check = (struct wire_check){0};
    return status;
}

static struct wire_reader assert_tried(const struct wire_deal *deal, enum wire_tried expected)
{
    enum wire_tried said;
    enum wire_check_outcome outcome;
    size_t which;
    ck_assert_int_eq(try_for(deal, false), WIRE_STATUS_OK);
    struct wire_reader items = wire_tried_open(wire_writer_span(&answer), &said, &outcome, &which);
    ck_assert(!items.bad);
    ck_assert_int_eq(said, expected);
    return items;
}

static void assert_ended(const struct wire_deal *deal, bool yes, bool expected)
{
    struct wire_kv_answer read;
    struct wire_writer body = {0};
    wire_end_encode(deal, yes, &body);
    ck_assert_int_eq(call(WIRE_KV_END, "", wire_writer_span(&body)), WIRE_STATUS_OK);
    ck_assert_int_eq(wire_kv_answer_decode(WIRE_KV_END, wire_writer_span(&answer), &read), WIRE_OK);
    ck_assert_int_eq(read.found, expected);
    wire_writer_free(&body);
}

static uint64_t begin(void)
{
    uint64_t reign;
    struct wire_writer body = {0};
    wire_begin_encode(99, &body);
    ck_assert_int_eq(call(WIRE_KV_BEGIN, "", wire_writer_span(&body)), WIRE_STATUS_OK);
    ck_assert_int_eq(wire_begun_decode(wire_writer_span(&answer), &reign), WIRE_OK);
    wire_writer_free(&body);
    return reign;
}

static enum wire_decision fate(uint64_t reign, uint64_t number)
{
    enum wire_decision said;
    struct wire_writer body = {0};
    wire_how_encode(reign, number, &body);
    ck_assert_int_eq(call(WIRE_KV_HOW, "", wire_writer_span(&body)), WIRE_STATUS_OK);
    ck_assert_int_eq(wire_decision_decode(wire_writer_span(&answer), &said), WIRE_OK);
    wire_writer_free(&body);
    return said;
}

/* --- other partitions' deals ------------------------------------------------------------------ */

TEST_CASE("kv_deals", "kv_deals", .setup = setup, .teardown = teardown);

/* Fences the first `below` incarnations of that home. Returns what the answer says of it. */
static wire_incarnation fence(uint32_t home, wire_incarnation below)
{
    struct wire_writer body = {0};
    struct wire_fences fences = {0};
    fences.below[home] = below;
    wire_fences_write(&fences, &body);
    ck_assert_int_eq(call(WIRE_KV_FENCE, "", wire_writer_span(&body)), WIRE_STATUS_OK);
    ck_assert_int_eq(wire_fences_decode(wire_writer_span(&answer), &fences), WIRE_OK);
    wire_writer_free(&body);
    return fences.below[home];
}

TEST(test_fence_refuses_late_parts_and_is_reported_once_no_key_is_kept)
{
    struct wire_deal late = {.home = one.home, .reign = one.reign, .number = 2};
    effect(WIRE_EFFECT_PUT, "a", "1", 0);
    assert_tried(&one, WIRE_TRIED_YES);
    ck_assert_uint_eq(fence(one.home, 1), 0);
    effect(WIRE_EFFECT_PUT, "b", "1", 0);
    assert_tried(&late, WIRE_TRIED_BUSY);
    effect(WIRE_EFFECT_PUT, "a", "2", 0);
    ck_assert_int_eq(try_for(&late, true), WIRE_STATUS_OK); /* it does not wait in line */
    effect(WIRE_EFFECT_PUT, "c", "1", 0);
    assert_tried(&other, WIRE_TRIED_YES);
    late.number += wire_deal_first_number(1);
    effect(WIRE_EFFECT_PUT, "b", "1", 0);
    assert_tried(&late, WIRE_TRIED_YES);
    assert_ended(&one, true, true);
    assert_there("a", "1");
    ck_assert_uint_eq(fence(one.home, 1), 1);
}

TEST(test_fence_never_falls_and_outlasts_restarts_alone)
{
    ck_assert_uint_eq(fence(one.home, 2), 2);
    ck_assert_uint_eq(fence(one.home, 1), 2);
    effect(WIRE_EFFECT_PUT, "a", "1", 0);
    assert_tried(&one, WIRE_TRIED_BUSY);
}

TEST(test_fence_needs_its_feature)
{
    moment.features = WIRE_FEATURES_FORMAT_6;
    ck_assert_int_eq(call(WIRE_KV_FENCE, "", span_text("\x91\x01")), WIRE_STATUS_MALFORMED);
}

TEST(test_incarnation_speaks_for_no_other_one)
{
    uint64_t reign = begin();
    ck_assert_int_eq(fate(reign + 1, 5), WIRE_DECISION_NO);
    ck_assert_int_eq(fate(reign + 1, wire_deal_first_number(1) + 5), WIRE_DECISION_UNDECIDED);
    ck_assert_uint_eq(fence(0, 1), 0); /* the managers would take that for the later one's report */
}

TEST(test_partition_without_slots_does_not_confirm_an_end)
{
    struct wire_writer end = {0}, body = {0};
    struct smr_machine empty =
        kv_machine_found(NULL, &(struct kv_founding){.partition = 1, .partitions = 1});
    wire_end_encode(&one, true, &end);
    wire_kv_call_encode(&(struct wire_kv_call){.op = WIRE_KV_END, .value = wire_writer_span(&end)},
                        &body);
    ck_assert_int_eq(empty.ops->apply(empty.self, &moment, wire_writer_span(&body), &answer),
                     WIRE_STATUS_WRONG_GROUP);
    empty.ops->destroy(empty.self);
    wire_writer_free(&end);
    wire_writer_free(&body);
}

TEST_LOOP(test_part_takes_effect_when_its_deal_ends_with_yes, 0, 2)
{
    bool yes = _i == 1;
    put("a", "1");
    put("b", "2");
    guard(WIRE_GUARD_VALUE, "a");
    effect(WIRE_EFFECT_PUT, "a", "new", 0);
    effect(WIRE_EFFECT_ADD, "b", "", 0);
    effect(WIRE_EFFECT_DELETE, "c", "", 0);
    effect(WIRE_EFFECT_PUT, "d", "", 0);
    struct wire_reader items = assert_tried(&one, WIRE_TRIED_YES);
    struct wire_item item;
    uint64_t version = moment.slot * WIRE_BATCH_COMMANDS_MAX;
    ck_assert(wire_checked_next(&items, &item) && item.found && item.version < version);
    ck_assert(wire_checked_next(&items, &item) && item.found && item.version == version);
    ck_assert(wire_checked_next(&items, &item) && span_equal(item.value, span_text("7")));
    ck_assert(wire_checked_next(&items, &item) && wire_checked_next(&items, &item));
    ck_assert(!wire_checked_next(&items, &item));
    assert_ended(&other, true, false);
    assert_ended(&one, yes, true);
    assert_there("a", yes ? "new" : "1");
    assert_there("b", yes ? "7" : "2");
    assert_there("c", NULL);
    assert_there("d", yes ? "" : NULL);
    assert_ended(&one, !yes, false);
    assert_there("a", yes ? "new" : "1");
    effect(WIRE_EFFECT_GET, "a", "", 0);
    ck_assert_int_eq(run_check(), WIRE_STATUS_OK);
    enum wire_check_outcome outcome;
    size_t which;
    items = wire_checked_open(wire_writer_span(&answer), &outcome, &which);
    ck_assert(wire_checked_next(&items, &item) && (item.version == version) == yes);
}

TEST(test_part_that_cannot_take_effect_says_why_and_keeps_nothing)
{
    struct wire_item item;
    put("a", "2");
    guard(WIRE_GUARD_PRESENT, "a");
    guard(WIRE_GUARD_VALUE, "a");
    effect(WIRE_EFFECT_PUT, "a", "new", 0);
    struct wire_reader items = assert_tried(&one, WIRE_TRIED_NO);
    ck_assert(wire_checked_next(&items, &item) && !item.has_value);
    ck_assert(wire_checked_next(&items, &item) && span_equal(item.value, span_text("2")));
    ck_assert(!wire_checked_next(&items, &item));
    put("a", "no number");
    effect(WIRE_EFFECT_ADD, "a", "", 0);
    items = assert_tried(&one, WIRE_TRIED_NO);
    ck_assert(!wire_checked_next(&items, &item));
    ck_assert_int_eq(put("a", "3"), WIRE_STATUS_OK);
}

TEST(test_calls_on_a_kept_key_wait)
{
    static const enum wire_kv_op ops[] = {WIRE_KV_PUT, WIRE_KV_SWAP, WIRE_KV_DELETE, WIRE_KV_GET};
    effect(WIRE_EFFECT_PUT, "b", "new", 0);
    assert_tried(&one, WIRE_TRIED_YES);
    for (size_t i = 0; i < sizeof ops / sizeof ops[0]; i++) {
        ck_assert_int_eq(call(ops[i], "b", span_text("x")), SMR_NOT_NOW);
        ck_assert_int_eq(call(ops[i], "a", span_text("x")), WIRE_STATUS_OK);
    }
    guard(WIRE_GUARD_ABSENT, "b");
    ck_assert_int_eq(run_check(), SMR_NOT_NOW);
    effect(WIRE_EFFECT_GET, "b", "", 0);
    ck_assert_int_eq(run_check(), SMR_NOT_NOW);
    effect(WIRE_EFFECT_ADD, "b", "", 0);
    effect(WIRE_EFFECT_PUT, "a", "x", 0);
    ck_assert_int_eq(run_check(), SMR_NOT_NOW);
    uint64_t turns = smr_summarize(&replicas[0]).turns;
    assert_ended(&one, true, true);
    ck_assert_uint_gt(smr_summarize(&replicas[0]).turns, turns);
    assert_there("b", "new");
}

TEST(test_scan_ends_its_page_before_a_kept_key)
{
    bool more;
    struct span key, value;
    put("a", "1");
    put("c", "3");
    effect(WIRE_EFFECT_PUT, "b", "2", 0);
    assert_tried(&one, WIRE_TRIED_YES);
    ck_assert_int_eq(call(WIRE_KV_SCAN, "a", span_text("z")), WIRE_STATUS_OK);
    struct wire_reader page = wire_kv_page_open(wire_writer_span(&answer), &more);
    ck_assert(more && wire_kv_page_next(&page, &key, &value) && span_equal(key, span_text("a")));
    ck_assert(!wire_kv_page_next(&page, &key, &value));
    ck_assert_int_eq(call(WIRE_KV_SCAN, "aa", span_text("b")), SMR_NOT_NOW);
    ck_assert_int_eq(call(WIRE_KV_SCAN, "aa", span_text("ab")), WIRE_STATUS_OK);
    ck_assert_int_eq(call(WIRE_KV_SCAN, "c", span_text("z")), WIRE_STATUS_OK);
}

TEST(test_deals_share_keys_that_they_only_read)
{
    put("a", "1");
    guard(WIRE_GUARD_PRESENT, "a");
    assert_tried(&one, WIRE_TRIED_YES);
    effect(WIRE_EFFECT_GET, "a", "", 0);
    assert_tried(&other, WIRE_TRIED_YES);
    assert_there("a", "1");
    ck_assert_int_eq(put("a", "2"), SMR_NOT_NOW);
    assert_ended(&one, true, true);
    ck_assert_int_eq(put("a", "2"), SMR_NOT_NOW);
    effect(WIRE_EFFECT_DELETE, "a", "", 0);
    assert_tried(&one, WIRE_TRIED_BUSY);
    assert_ended(&other, true, true);
    ck_assert_int_eq(put("a", "2"), WIRE_STATUS_OK);
}

TEST(test_impatient_part_is_told_busy_and_a_patient_one_waits)
{
    effect(WIRE_EFFECT_PUT, "a", "1", 0);
    assert_tried(&one, WIRE_TRIED_YES);
    guard(WIRE_GUARD_ABSENT, "a");
    assert_tried(&other, WIRE_TRIED_BUSY);
    guard(WIRE_GUARD_ABSENT, "a");
    ck_assert_int_eq(try_for(&other, true), SMR_NOT_NOW);
    assert_ended(&one, false, true);
    guard(WIRE_GUARD_ABSENT, "a");
    ck_assert_int_eq(try_for(&other, true), WIRE_STATUS_OK);
}

TEST(test_no_more_parts_are_kept_than_may_be)
{
    struct wire_deal deal = one;
    char key[16];
    for (int i = 0; i < WIRE_DEALS_KEPT_MAX; i++) {
        deal.number++;
        snprintf(key, sizeof key, "%d", i);
        guard(WIRE_GUARD_ABSENT, key);
        assert_tried(&deal, WIRE_TRIED_YES);
    }
    guard(WIRE_GUARD_ABSENT, "a");
    assert_tried(&one, WIRE_TRIED_BUSY);
    assert_ended(&deal, false, true);
    guard(WIRE_GUARD_ABSENT, "a");
    assert_tried(&one, WIRE_TRIED_YES);
}

/* One small part stays all the time, so that the partition is never idle. */
TEST(test_ended_parts_give_their_bytes_back)
{
    static char value[WIRE_VALUE_BYTES_MAX / 2];
    memset(value, 'v', sizeof value - 1);
    guard(WIRE_GUARD_ABSENT, "b");
    assert_tried(&other, WIRE_TRIED_YES);
    for (size_t bytes = 0; bytes <= (size_t)WIRE_DEALS_KEPT_BYTES_MAX; bytes += sizeof value) {
        effect(WIRE_EFFECT_PUT, "a", value, 0);
        assert_tried(&one, WIRE_TRIED_YES);
        assert_ended(&one, false, true);
    }
}

/* --- the line --------------------------------------------------------------------------------- */

static struct wire_deal numbered(uint64_t number)
{
    return (struct wire_deal){.home = 5, .reign = 7, .number = number};
}

/* The deal of that number adds to each key of one letter. BUSY: it was told so. */
static enum wire_status add_to(uint64_t number, const char *keys, bool patient)
{
    struct wire_deal deal = numbered(number);
    enum wire_tried said;
    enum wire_check_outcome outcome;
    size_t which;
    for (const char *key = keys; *key != '\0'; key++)
        check.effects[check.effect_count++] =
            (struct wire_effect){.kind = WIRE_EFFECT_ADD, .key = span_of(key, 1), .amount = 1};
    if (try_for(&deal, patient) == SMR_NOT_NOW)
        return SMR_NOT_NOW;
    ck_assert(!wire_tried_open(wire_writer_span(&answer), &said, &outcome, &which).bad);
    return said == WIRE_TRIED_YES ? WIRE_STATUS_OK : WIRE_STATUS_BUSY;
}

static void end(uint64_t number)
{
    struct wire_deal deal = numbered(number);
    assert_ended(&deal, true, true);
}

static bool waits(const struct buf *body)
{
    return replicas[1].ops->waits(replicas[1].self, buf_span(body));
}

/* Else a steady flow of deals would hold it up for ever. */
TEST(test_watch_waits_only_for_deals_from_before_its_question)
{
    struct wire_writer body = {0};
    const struct smr_machine *machine = &replicas[0];
    uint64_t asked_ms = moment.log_time_ms;
    wire_question_encode(&(struct wire_question){.topic.is_prefix = true, .mode = WIRE_WATCH_SYNC},
                         &body);
    struct span question = wire_writer_span(&body);
    guard(WIRE_GUARD_ABSENT, "only read");
    ck_assert_int_eq(add_to(1, "a", false), WIRE_STATUS_OK);
    moment.log_time_ms++;
    ck_assert_int_eq(add_to(2, "b", false), WIRE_STATUS_OK);
    ck_assert_int_eq(machine->ops->query(machine->self, asked_ms, question, &answer), SMR_NOT_NOW);
    end(1);
    wire_writer_clear(&answer);
    ck_assert_int_eq(machine->ops->query(machine->self, asked_ms, question, &answer),
                     WIRE_STATUS_OK);
    wire_writer_free(&body);
}

/* Newer ones reach the log between END and the command that the leader orders again. */
TEST(test_waiting_commands_get_a_hot_key_in_the_order_in_which_they_came)
{
    ck_assert_int_eq(add_to(1, "a", false), WIRE_STATUS_OK);
    ck_assert_int_eq(add_to(2, "a", true), SMR_NOT_NOW);
    struct buf *second = wire_writer_take(&sent);
    ck_assert_int_eq(put("a", "10"), SMR_NOT_NOW);
    ck_assert_int_eq(add_to(3, "a", true), SMR_NOT_NOW);
    struct buf *last = wire_writer_take(&sent);
    end(1);
    ck_assert(!waits(second) && waits(last));
    ck_assert_int_eq(add_to(4, "a", false), WIRE_STATUS_BUSY);
    ck_assert_int_eq(add_to(5, "a", true), SMR_NOT_NOW);
    ck_assert_int_eq(add_to(6, "b", false), WIRE_STATUS_OK);
    ck_assert_int_eq(add_to(2, "a", true), WIRE_STATUS_OK);
    end(2);
    ck_assert_int_eq(add_to(3, "a", true), SMR_NOT_NOW);
    uint64_t turns = smr_summarize(&replicas[0]).turns;
    ck_assert_int_eq(put("a", "10"), WIRE_STATUS_OK);
    ck_assert(smr_summarize(&replicas[0]).turns > turns && !waits(last));
    ck_assert_int_eq(add_to(5, "a", true), SMR_NOT_NOW);
    ck_assert_int_eq(add_to(3, "a", true), WIRE_STATUS_OK);
    end(3);
    ck_assert_int_eq(add_to(5, "a", true), WIRE_STATUS_OK);
    end(5);
    assert_there("a", "12");
    ck_assert_int_eq(add_to(7, "a", false), WIRE_STATUS_OK);
    buf_unref(&second);
    buf_unref(&last);
}

TEST(test_command_on_two_hot_keys_gets_both)
{
    ck_assert_int_eq(add_to(1, "a", false), WIRE_STATUS_OK);
    ck_assert_int_eq(add_to(2, "b", false), WIRE_STATUS_OK);
    ck_assert_int_eq(add_to(3, "ab", true), SMR_NOT_NOW);
    end(1);
    ck_assert_int_eq(add_to(4, "a", true), SMR_NOT_NOW);
    end(2);
    ck_assert_int_eq(add_to(3, "ab", true), WIRE_STATUS_OK);
}

TEST_LOOP(test_place_in_line_lapses_unless_its_command_is_ordered_again, 0, 2)
{
    bool renews = _i == 1;
    ck_assert_int_eq(add_to(1, "a", false), WIRE_STATUS_OK);
    ck_assert_int_eq(add_to(2, "a", true), SMR_NOT_NOW);
    struct buf *second = wire_writer_take(&sent);
    ck_assert(waits(second));
    moment.log_time_ms += KV_LOCK_QUEUE_RENEW_MS;
    uint64_t turns = smr_summarize(&replicas[0]).turns;
    put("c", "time passes");
    ck_assert(smr_summarize(&replicas[0]).turns > turns && !waits(second));
    if (renews)
        ck_assert_int_eq(add_to(2, "a", true), SMR_NOT_NOW);
    end(1);
    ck_assert_int_eq(smr_summarize(&replicas[1]).urge, SMR_URGE_SOON);
    moment.log_time_ms += KV_LOCK_QUEUE_LAPSE_MS - KV_LOCK_QUEUE_RENEW_MS;
    put("c", "time passes");
    ck_assert_int_eq(add_to(3, "a", false), renews ? WIRE_STATUS_BUSY : WIRE_STATUS_OK);
    buf_unref(&second);
}

TEST(test_command_whose_session_has_ended_leaves_the_line)
{
    ck_assert_int_eq(add_to(1, "a", false), WIRE_STATUS_OK);
    ck_assert_int_eq(add_to(2, "a", true), SMR_NOT_NOW);
    for (int i = 0; i < 2; i++)
        replicas[i].ops->drop(replicas[i].self, wire_writer_span(&sent));
    end(1);
    ck_assert_int_eq(add_to(3, "a", false), WIRE_STATUS_OK);
}

static enum wire_status withdraw(const struct buf *try)
{
    struct wire_kv_call waiting;
    struct wire_writer body = {0};
    ck_assert_int_eq(wire_kv_call_decode(buf_span(try), &waiting), WIRE_OK);
    wire_withdrawal_encode(&(struct wire_withdrawal){2, {1, kv_turn_id(&waiting)}}, &body);
    enum wire_status status = call(WIRE_KV_WITHDRAW, "", wire_writer_span(&body));
    wire_writer_free(&body);
    return status;
}

/* With _i == 1 the key is free by the time that the TRY is ordered again. */
TEST_LOOP(test_withdrawn_part_holds_up_no_other_and_is_told_busy, 0, 2)
{
    ck_assert_int_eq(add_to(1, "a", false), WIRE_STATUS_OK);
    ck_assert_int_eq(add_to(2, "a", true), SMR_NOT_NOW);
    struct buf *second = wire_writer_take(&sent);
    ck_assert_int_eq(add_to(3, "a", true), SMR_NOT_NOW);
    struct buf *third = wire_writer_take(&sent);
    uint64_t turns = smr_summarize(&replicas[0]).turns;
    ck_assert_int_eq(withdraw(second), WIRE_STATUS_OK);
    ck_assert(smr_summarize(&replicas[0]).turns > turns && !waits(second) && waits(third));
    if (_i == 0)
        ck_assert_int_eq(add_to(2, "a", true), WIRE_STATUS_BUSY);
    end(1);
    ck_assert(!waits(third));
    if (_i == 1)
        ck_assert_int_eq(add_to(2, "a", true), WIRE_STATUS_BUSY);
    ck_assert_int_eq(add_to(3, "a", true), WIRE_STATUS_OK);
    ck_assert_int_eq(withdraw(third), WIRE_STATUS_OK); /* too late: it changes nothing */
    end(3);
    assert_there("a", "2");
    buf_unref(&second);
    buf_unref(&third);
}

TEST(test_withdrawal_takes_each_part_that_it_names)
{
    struct wire_withdrawal both = {.count = 2};
    struct wire_kv_call waiting;
    add_to(1, "a", false);
    for (size_t i = 0; i < both.count; i++) {
        add_to(2 + i, "a", true);
        wire_kv_call_decode(wire_writer_span(&sent), &waiting);
        both.ids[i] = kv_turn_id(&waiting);
    }
    wire_writer_clear(&sent);
    wire_withdrawal_encode(&both, &sent);
    call(WIRE_KV_WITHDRAW, "", wire_writer_span(&sent));
    ck_assert(add_to(2, "a", true) == WIRE_STATUS_BUSY && add_to(3, "a", true) == WIRE_STATUS_BUSY);
}

TEST(test_withdrawal_needs_its_feature_and_a_part)
{
    ck_assert_int_eq(add_to(1, "a", false), WIRE_STATUS_OK);
    ck_assert_int_eq(add_to(2, "a", true), SMR_NOT_NOW);
    struct buf *second = wire_writer_take(&sent);
    ck_assert_int_eq(call(WIRE_KV_WITHDRAW, "", span_text("\x90")), WIRE_STATUS_MALFORMED);
    moment.features = WIRE_FEATURES_FORMAT_6;
    ck_assert_int_eq(withdraw(second), WIRE_STATUS_MALFORMED);
    ck_assert(waits(second));
    buf_unref(&second);
}

TEST(test_command_that_waits_for_a_dead_home_holds_up_no_other_key)
{
    ck_assert_int_eq(add_to(1, "a", false), WIRE_STATUS_OK);
    moment.log_time_ms += WIRE_DEAL_STUCK_MS - 1;
    ck_assert_int_eq(add_to(2, "ab", true), SMR_NOT_NOW);
    ck_assert_int_eq(add_to(3, "b", false), WIRE_STATUS_BUSY);
    moment.log_time_ms++;
    ck_assert_int_eq(add_to(4, "b", false), WIRE_STATUS_OK);
}

/* --- lives ------------------------------------------------------------------------------------ */

static enum wire_status sweep(const char *key)
{
    struct wire_writer keys = {0};
    wire_write_bin(&keys, span_text(key));
    enum wire_status status = call(WIRE_KV_SWEEP, "", wire_writer_span(&keys));
    wire_writer_free(&keys);
    return status;
}

TEST(test_pair_that_expires_under_a_lock_is_kept_alone_and_not_swept)
{
    effect(WIRE_EFFECT_PUT, "a", "1", 1000);
    run_check();
    guard(WIRE_GUARD_PRESENT, "a");
    assert_tried(&one, WIRE_TRIED_YES);
    moment.log_time_ms += 2000;
    sweep("a");
    ck_assert_int_eq(call(WIRE_KV_GET, "a", span_text("")), SMR_NOT_NOW);
    struct wire_writer part = {0};
    replicas[1].ops->freeze(replicas[1].self, &part);
    ck_assert_uint_eq(part.data[1], 1); /* its record is there */
    replicas[1].ops->save(replicas[1].self, wire_writer_span(&part));
    replicas[1].ops->thaw(replicas[1].self);
    wire_writer_free(&part);
    assert_ended(&one, true, true);
    assert_there("a", NULL);
}

TEST(test_life_of_a_written_pair_begins_when_the_deal_ends)
{
    put("b", "kept");
    effect(WIRE_EFFECT_PUT, "a", "1", 1000);
    effect(WIRE_EFFECT_LIVE, "b", "", 1000);
    assert_tried(&one, WIRE_TRIED_YES);
    moment.log_time_ms += 5000;
    assert_ended(&one, true, true);
    moment.log_time_ms += 1000;
    put("c", "time passes");
    assert_there("a", "1");
    assert_there("b", "kept");
    moment.log_time_ms += 1;
    put("c", "time passes");
    assert_there("a", NULL);
    assert_there("b", NULL);
}

/* --- own deals -------------------------------------------------------------------------------- */

/* Own are the first guard and effect, if there are any; another partition has one of each. */
static enum wire_status decide(uint64_t reign, uint64_t number, enum wire_check_outcome outcome)
{
    struct wire_writer part = {0}, items = {0}, body = {0};
    struct wire_decide what = {.reign = reign, .number = number, .outcome = outcome, .which = 1};
    struct wire_item item = {.found = true, .version = 77, .has_value = true};
    item.value = span_text("theirs");
    what.guards = check.guard_count == 1 ? span_of("\1\0", 2) : span_of("\0", 1);
    what.effects = check.effect_count == 1 ? span_of("\1\0", 2) : span_of("\0", 1);
    if (check.guard_count + check.effect_count > 0)
        wire_check_encode(&check, &part);
    if (outcome == WIRE_CHECK_HELD || outcome == WIRE_CHECK_NOT_HELD)
        wire_checked_add(&items, &item);
    item.version = 88;
    if (outcome == WIRE_CHECK_HELD)
        wire_checked_add(&items, &item);
    what.part = wire_writer_span(&part);
    what.items = wire_writer_span(&items);
    wire_partitions_add(&what.partitions, 5);
    wire_decide_encode(&what, &body);
    enum wire_status status = call(WIRE_KV_DECIDE, "", wire_writer_span(&body));
    wire_writer_free(&part);
    wire_writer_free(&items);
    wire_writer_free(&body);
    check = (struct wire_check){0};
    return status;
}

static struct wire_reader assert_answer(enum wire_check_outcome expected, size_t expected_which)
{
    enum wire_check_outcome outcome;
    size_t which;
    struct wire_reader items = wire_checked_open(wire_writer_span(&answer), &outcome, &which);
    ck_assert(!items.bad);
    ck_assert_int_eq(outcome, expected);
    ck_assert_uint_eq(which, expected_which);
    return items;
}

TEST(test_decision_answers_the_client_in_its_order)
{
    struct wire_item item;
    uint64_t reign = begin();
    guard(WIRE_GUARD_ABSENT, "a");
    effect(WIRE_EFFECT_ADD, "a", "", 0);
    ck_assert_int_eq(decide(reign, 1, WIRE_CHECK_HELD), WIRE_STATUS_OK);
    struct wire_reader items = assert_answer(WIRE_CHECK_HELD, 0);
    ck_assert(wire_checked_next(&items, &item) && span_equal(item.value, span_text("5")));
    ck_assert(wire_checked_next(&items, &item) && item.version == 88);
    assert_there("a", "5");
    guard(WIRE_GUARD_ABSENT, "a");
    ck_assert_int_eq(decide(reign, 2, WIRE_CHECK_HELD), WIRE_STATUS_OK);
    items = assert_answer(WIRE_CHECK_NOT_HELD, 0);
    ck_assert(wire_checked_next(&items, &item) && span_equal(item.value, span_text("5")));
    ck_assert(wire_checked_next(&items, &item) && item.version == 77);
    guard(WIRE_GUARD_PRESENT, "a");
    effect(WIRE_EFFECT_DELETE, "a", "", 0);
    ck_assert_int_eq(decide(reign, 3, WIRE_CHECK_NOT_HELD), WIRE_STATUS_OK);
    items = assert_answer(WIRE_CHECK_NOT_HELD, 1);
    ck_assert(wire_checked_next(&items, &item) && item.found && !item.has_value);
    ck_assert(wire_checked_next(&items, &item) && item.version == 77);
    assert_there("a", "5");
    put("a", "no number");
    effect(WIRE_EFFECT_ADD, "a", "", 0);
    ck_assert_int_eq(decide(reign, 4, WIRE_CHECK_HELD), WIRE_STATUS_OK);
    assert_answer(WIRE_CHECK_NO_NUMBER, 0);
    ck_assert_int_eq(decide(reign, 5, WIRE_CHECK_NO_NUMBER), WIRE_STATUS_OK);
    assert_answer(WIRE_CHECK_NO_NUMBER, 1);
    ck_assert_int_eq(fate(reign, 1), WIRE_DECISION_YES);
    for (uint64_t number = 2; number < 7; number++)
        ck_assert_int_eq(fate(reign, number), WIRE_DECISION_UNDECIDED);
}

TEST(test_decision_counts_only_in_its_reign_and_on_free_keys)
{
    uint64_t first = begin(), second = begin();
    ck_assert_uint_ne(first, second);
    ck_assert_int_eq(decide(first, 1, WIRE_CHECK_HELD), WIRE_STATUS_NOT_LEADER);
    effect(WIRE_EFFECT_PUT, "a", "1", 0);
    assert_tried(&one, WIRE_TRIED_YES);
    effect(WIRE_EFFECT_GET, "a", "", 0);
    ck_assert_int_eq(decide(second, 1, WIRE_CHECK_HELD), WIRE_STATUS_BUSY);
    guard(WIRE_GUARD_PRESENT, "a");
    ck_assert_int_eq(decide(second, 1, WIRE_CHECK_NOT_HELD), WIRE_STATUS_BUSY);
    ck_assert_int_eq(fate(second, 1), WIRE_DECISION_UNDECIDED);
    ck_assert_int_eq(decide(second, 1, WIRE_CHECK_HELD), WIRE_STATUS_OK);
}

TEST(test_fate_of_a_deal_stays_until_all_have_ended_it)
{
    struct wire_known_deal deal;
    struct wire_writer body = {0};
    size_t open, kept;
    uint64_t first = begin(), reign;
    ck_assert_int_eq(decide(first, 1, WIRE_CHECK_HELD), WIRE_STATUS_OK);
    ck_assert_int_eq(fate(first, 2), WIRE_DECISION_UNDECIDED);
    uint64_t second = begin();
    ck_assert_int_eq(fate(first, 1), WIRE_DECISION_YES);
    ck_assert_int_eq(fate(first, 2), WIRE_DECISION_NO);
    guard(WIRE_GUARD_ABSENT, "a");
    assert_tried(&one, WIRE_TRIED_YES);
    moment.log_time_ms += 60;
    put("b", "time passes");
    ck_assert_int_eq(call(WIRE_KV_DEALS, "", span_text("")), WIRE_STATUS_OK);
    struct wire_reader in = wire_deals_open(wire_writer_span(&answer), &reign, &open, &kept);
    ck_assert(!in.bad && reign == second && open == 1 && kept == 1);
    ck_assert(wire_deals_next(&in, &deal) && deal.deal.reign == first && deal.deal.number == 1);
    ck_assert(wire_partitions_has(&deal.partitions, 5));
    ck_assert(wire_deals_next(&in, &deal) && wire_deal_equal(&deal.deal, &one));
    ck_assert_uint_eq(deal.age_ms, 60);
    decide(second, 1, WIRE_CHECK_HELD);
    wire_forget_encode((struct wire_deal[]){{0, first, 1}, {0, second, 1}}, 2, &body);
    ck_assert_int_eq(call(WIRE_KV_FORGET, "", wire_writer_span(&body)), WIRE_STATUS_OK);
    ck_assert_int_eq(fate(first, 1), WIRE_DECISION_NO);
    ck_assert_int_eq(fate(second, 1), WIRE_DECISION_UNDECIDED);
    wire_writer_free(&body);
}

TEST(test_deals_need_their_feature)
{
    moment.features = WIRE_FEATURES_KNOWN & ~(uint64_t)WIRE_FEATURE_DEALS;
    effect(WIRE_EFFECT_PUT, "a", "1", 0);
    ck_assert_int_eq(try_for(&one, false), WIRE_STATUS_MALFORMED);
    ck_assert_int_eq(put("a", "2"), WIRE_STATUS_OK);
}
