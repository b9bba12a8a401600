/* Transactions of several keys: every guard, effect and partition counts, wherever it stands. */
#include "server/coordinator/parts.h"
#include "server/machine/kv_machine.h"
#include "server/machine/kv_reach.h"
#include "tests/unit/support/test.h"
#include "wire/base/random.h"
#include "wire/kv/kv.h"
#include "wire/log/feature.h"

/* The machine WHOLE owns all keys. A transaction has EACH guards and EACH effects. */
enum { PARTITIONS = 3, HOME = 0, WHOLE = PARTITIONS, KEYS = 8, EACH = 4, ROUNDS = 600 };
enum way { HOME_DECIDES, HOME_VOTES, READ_LOCKS, READ_LOOKS, WAYS };

static struct smr_machine machines[WHOLE + 1];
static struct wire_writer answers[WHOLE + 1]; /* each machine's answer to its last call */
static struct wire_writer value, body;        /* the next call's value; the last call's body */
static struct smr_moment moment;
static struct wire_table table;
static struct wire_random dice;

static void setup(void)
{
    for (uint32_t i = 0; i <= WHOLE; i++)
        machines[i] = kv_machine_new(i, i == WHOLE ? 1 : PARTITIONS);
    moment = (struct smr_moment){.slot = 1, .log_time_ms = 5, .features = WIRE_FEATURES_KNOWN};
    wire_table_found(&table, PARTITIONS);
}

static void teardown(void)
{
    for (int i = 0; i <= WHOLE; i++) {
        machines[i].ops->destroy(machines[i].self);
        wire_writer_free(&answers[i]);
    }
    wire_writer_free(&value);
    wire_writer_free(&body);
}

/* Sends `value` to that machine, and clears it. */
static enum wire_status call(uint32_t at, enum wire_kv_op op)
{
    const struct smr_machine to = machines[at];
    wire_writer_clear(&body);
    wire_kv_call_encode(&(struct wire_kv_call){.op = op, .value = wire_writer_span(&value)}, &body);
    wire_writer_clear(&value);
    wire_writer_clear(&answers[at]);
    return wire_kv_is_read(op)
               ? to.ops->query(to.self, moment.log_time_ms, wire_writer_span(&body), &answers[at])
               : to.ops->apply(to.self, &moment, wire_writer_span(&body), &answers[at]);
}

/* Sends `value` as the part of a TRY. */
static enum wire_status try(uint32_t at, struct wire_deal deal, bool patient)
{
    struct buf *part = wire_writer_take(&value);
    wire_try_encode(&(struct wire_try){deal, patient, buf_span(part), 0}, &value);
    buf_unref(&part);
    return call(at, WIRE_KV_TRY);
}

static void put_with_ttl(uint32_t at, struct span key)
{
    const struct wire_effect put = {WIRE_EFFECT_PUT, key, span_text("text"), .life = 1000000};
    wire_check_encode(&(struct wire_check){.effect_count = 1, .effects = {put}}, &value);
    ck_assert_int_eq(call(at, WIRE_KV_CHECK), WIRE_STATUS_OK);
}

TEST_CASE("parts", "parts", .setup = setup, .teardown = teardown, .timeout_s = 60);

/* Upper-case keys always hold text. Lower-case keys hold numbers, and come and go. */
static struct span key_of(bool is_text, uint64_t number)
{
    return span_of(&(is_text ? "ABCDEFGH" : "abcdefgh")[number % KEYS], 1);
}

/* Partitions may blame another failure than one machine does if both a guard and an effect fail,
 * or if a home that does not vote is one of two that fail. So those cases are left out. */
static void draw(struct wire_check *check, enum way way)
{
    static const uint64_t lives[] = {WIRE_LIFE_EVER, WIRE_LIFE_KEEP, WIRE_LIFE_KEEP, 5, 50};
    bool reads = way >= READ_LOCKS, fails_guard = reads || wire_random_below(&dice, 2) == 0;
    uint64_t first = wire_random_below(&dice, KEYS);
    *check = (struct wire_check){.guard_count = EACH, .effect_count = EACH};
    for (size_t i = 0; i < EACH; i++) {
        check->guards[i].kind = WIRE_GUARD_PRESENT;
        check->guards[i].key = key_of(true, wire_random_below(&dice, KEYS));
        check->effects[i] = (struct wire_effect){reads ? WIRE_EFFECT_GET
                                                       : wire_random_below(&dice, WIRE_EFFECT_SCAN),
                                                 key_of(false, first + i), span_text("1"), 1,
                                                 .life = lives[wire_random_below(&dice, 5)]};
    }
    for (uint64_t left = wire_random_below(&dice, way == HOME_DECIDES ? 2 : 3); left > 0; left--) {
        uint64_t at = wire_random_below(&dice, EACH);
        if (fails_guard)
            check->guards[at].kind = WIRE_GUARD_ABSENT;
        else
            check->effects[at] =
                (struct wire_effect){WIRE_EFFECT_ADD, .key = key_of(true, first + at)};
    }
}

static struct parts_answer ask(const struct parts *parts, uint32_t at, enum way way,
                               struct wire_deal deal)
{
    struct parts_answer vote = {.partition = at};
    enum wire_tried said;
    if (way == READ_LOOKS) {
        parts_write_look(parts, at, &value);
        ck_assert_int_eq(call(at, WIRE_KV_LOOK), WIRE_STATUS_OK);
        vote.items = wire_checked_open(wire_writer_span(&answers[at]), &vote.outcome, &vote.which);
        return vote;
    }
    parts_write(parts, at, &value);
    ck_assert_int_eq(try(at, deal, true), WIRE_STATUS_OK);
    vote.items = wire_tried_open(wire_writer_span(&answers[at]), &said, &vote.outcome, &vote.which);
    return vote;
}

/* Takes the steps of a coordinator, and appends the client's answer. */
static void coordinate(const struct parts *parts, enum way way, struct wire_deal deal,
                       struct wire_writer *out)
{
    struct parts_answer votes[PARTITIONS];
    struct parts_room room = {0};
    struct wire_decide decide = {.reign = deal.reign, .number = deal.number};
    size_t count = 0;
    for (uint32_t at = 0; at < PARTITIONS; at++)
        if (wire_partitions_has(&parts->all, at) && (at != HOME || way != HOME_DECIDES))
            votes[count++] = ask(parts, at, way, deal);
    if (way >= READ_LOCKS) {
        (way == READ_LOCKS ? parts_answer_all : parts_answer_looks)(parts, votes, count, out);
    } else {
        uint32_t own = way == HOME_VOTES ? WIRE_GROUP_MANAGERS : HOME;
        ck_assert(parts_decide(parts, own, votes, count, &room, &decide));
        wire_decide_encode(&decide, &value);
        ck_assert_int_eq(call(HOME, WIRE_KV_DECIDE), WIRE_STATUS_OK);
        wire_write_raw(out, wire_writer_span(&answers[HOME]));
    }
    wire_checked_open(wire_writer_span(out), &decide.outcome, &decide.which);
    for (size_t i = 0; i < count; i++) {
        wire_end_encode(&deal, decide.outcome == WIRE_CHECK_HELD, &value);
        call(votes[i].partition, WIRE_KV_END);
    }
    wire_writer_free(&room.items);
    wire_writer_free(&room.part);
}

/* Answers have values, versions and TTLs, so later ones show what earlier transactions wrote. */
TEST(test_partitions_answer_a_transaction_as_one_machine_does)
{
    struct wire_deal deal = {.home = HOME};
    struct wire_check check;
    struct parts parts;
    dice.state = 1;
    for (uint64_t i = 0; i < KEYS; i++) {
        put_with_ttl(WHOLE, key_of(true, i));
        put_with_ttl(wire_table_partition(&table, key_of(true, i), false), key_of(true, i));
    }
    for (; deal.number < ROUNDS; deal.number++) {
        enum way way = deal.number % WAYS;
        struct wire_writer merged = {0};
        moment.slot++;
        moment.log_time_ms++;
        for (uint32_t at = 0; at <= WHOLE; at++) { /* each machine learns the log time */
            wire_begin_encode(1, &value);
            call(at, WIRE_KV_BEGIN);
        }
        wire_begun_decode(wire_writer_span(&answers[HOME]), &deal.reign);
        draw(&check, way);
        wire_check_encode(&check, &value);
        call(WHOLE, wire_check_changes(&check) ? WIRE_KV_CHECK : WIRE_KV_LOOK);
        struct buf *request = wire_writer_take(&body);
        parts_init(&parts, request);
        parts_divide(&parts, &table, false);
        ck_assert((kv_reach(buf_span(request), PARTITIONS, span_of(NULL, 0)) == SMR_REACH_OWN) ==
                  (__builtin_popcountll(parts.all.bits[0]) == 1));
        coordinate(&parts, way, deal, &merged);
        ck_assert_msg(span_equal(wire_writer_span(&merged), wire_writer_span(&answers[WHOLE])),
                      "round %d", (int)deal.number);
        parts_free(&parts);
        buf_unref(&request);
        wire_writer_free(&merged);
    }
}

/* Each of the six letters is a key: three guards, then three reads. Only "k" exists. */
static enum wire_status try_reads(const char *keys, uint64_t number)
{
    struct wire_check check = {.guard_count = 3, .effect_count = 3};
    for (size_t i = 0; i < 3; i++) {
        check.guards[i].kind = keys[i] == 'k' ? WIRE_GUARD_PRESENT : WIRE_GUARD_ABSENT;
        check.guards[i].key = span_of(&keys[i], 1);
        check.effects[i].key = span_of(&keys[3 + i], 1);
    }
    wire_check_encode(&check, &value);
    return try(WHOLE, (struct wire_deal){.reign = 1, .number = number}, true);
}

/* Without HOT_KEYS the TTL of "k" makes its lock exclusive. A waiting part keeps others from its
 * keys until the lock counts as stuck. */
TEST_LOOP(test_key_at_each_position_locks_waits_and_joins_the_lock_queue, 0, 6 * 6)
{
    char holder[] = "abcdef", waiter[] = "uvwxyz";
    holder[_i / 6] = waiter[_i % 6] = 'k';
    moment.features &= ~(uint64_t)WIRE_FEATURE_HOT_KEYS;
    put_with_ttl(WHOLE, span_text("k"));
    ck_assert_int_eq(try_reads(holder, 1), WIRE_STATUS_OK);
    moment.log_time_ms += WIRE_DEAL_STUCK_MS - 1;
    ck_assert_int_eq(try_reads(waiter, 2), SMR_NOT_NOW);
    const struct wire_effect delete = {WIRE_EFFECT_DELETE,
                                       .key = span_of(&waiter[(_i + 1) % 6], 1)};
    for (int is_stuck = 0; is_stuck < 2; is_stuck++, moment.log_time_ms++) {
        wire_check_encode(&(struct wire_check){.effect_count = 1, .effects = {delete}}, &value);
        ck_assert_int_eq(try(WHOLE, (struct wire_deal){.reign = 1, .number = 3}, true),
                         is_stuck ? WIRE_STATUS_OK : SMR_NOT_NOW);
    }
    wire_end_encode(&(struct wire_deal){.reign = 1, .number = 1}, true, &value);
    call(WHOLE, WIRE_KV_END);
    ck_assert_int_eq(try_reads(holder, 4), WIRE_STATUS_OK);
}
