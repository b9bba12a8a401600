/* Every key-value operation, against what clients and replicas of other versions rely on. The
 * expectations are written out here on purpose: they must not follow the table of operations. */
#include "server/machine/kv_machine.h"
#include "tests/unit/support/seeds.h"
#include "tests/unit/support/test.h"
#include "wire/base/figures.h"
#include "wire/kv/check.h"
#include "wire/kv/fill.h"
#include "wire/kv/kv.h"
#include "wire/kv/snapshot.h"
#include "wire/kv/move.h"
#include "wire/log/feature.h"

#define COMMAND SMR_BODY_COMMAND
#define PLAIN SMR_BODY_PLAIN
#define QUERY SMR_BODY_QUERY
#define R WIRE_RIGHT_READ
#define W WIRE_RIGHT_WRITE
#define A WIRE_RIGHT_ADMIN
#define N WIRE_RIGHT_NODE

enum {
    BYTES = WIRE_FEATURE_ANY_BYTES,
    VERSIONS = WIRE_FEATURE_VERSIONS,
    FILL = VERSIONS | WIRE_FEATURE_BACKUP,
    DEALS = VERSIONS | WIRE_FEATURE_DEALS,
    FENCE = DEALS | WIRE_FEATURE_LIFE_CYCLE,
    MOVES = DEALS | BYTES | WIRE_FEATURE_SLOTS,
    WAITS = WIRE_FEATURE_WAITS,
};

/* By the operation's number on the wire. */
static const struct expected {
    const char *figure;    /* counts its calls */
    enum smr_body kind;    /* command or query */
    enum wire_right right; /* the least one */
    uint64_t needs;        /* features */
    uint64_t any_needs;    /* features with WIRE_KV_ANY */
    bool has_one_key;      /* its subject is a key */
    bool is_part;          /* its reach is SMR_REACH_PART */
} expected[] = {
    {"kv.put_calls", COMMAND, W, 0, BYTES, true, false},
    {"kv.swap_calls", COMMAND, W, 0, BYTES, true, false},
    {"kv.delete_calls", COMMAND, W, 0, BYTES, true, false},
    {"kv.get_calls", QUERY, R, 0, 0, true, false},
    {"kv.scan_calls", QUERY, R, 0, 0, false, false},
    {"kv.check_calls", COMMAND, W, VERSIONS, VERSIONS, false, false},
    {"kv.look_calls", QUERY, R, VERSIONS, 0, false, false},
    {"kv.sweep_calls", PLAIN, N, VERSIONS, VERSIONS, false, false},
    {"kv.fill_calls", COMMAND, A, FILL, FILL, false, false},
    {"kv.try_calls", COMMAND, N, DEALS, DEALS, false, true},
    {"kv.decide_calls", COMMAND, N, DEALS, DEALS, false, true},
    {"kv.end_calls", PLAIN, N, DEALS, DEALS, false, true},
    {"kv.begin_calls", PLAIN, N, DEALS, DEALS, false, true},
    {"kv.forget_calls", PLAIN, N, DEALS, DEALS, false, true},
    {"kv.how_calls", QUERY, N, 0, 0, false, true},
    {"kv.deals_calls", QUERY, N, 0, 0, false, true},
    {"kv.watch_calls", QUERY, R, 0, 0, false, false},
    {"kv.move_calls", PLAIN, N, MOVES, MOVES, false, true},
    {"kv.copy_calls", COMMAND, N, MOVES, MOVES, false, false},
    {"kv.page_calls", QUERY, N, 0, 0, false, true},
    {"kv.share_calls", QUERY, R, 0, 0, false, true},
    {"kv.withdraw_calls", PLAIN, N, WAITS, WAITS, false, true},
    {"kv.fence_calls", PLAIN, N, FENCE, FENCE, false, true},
    {"kv.read_calls", QUERY, R, VERSIONS, 0, false, false},
    {"kv.read_part_calls", QUERY, N, VERSIONS, 0, false, true},
    {"kv.turn_calls", QUERY, W, VERSIONS, 0, false, false},
};

static_assert(sizeof expected / sizeof *expected == WIRE_KV_OPS, "each operation has a line");

static uint64_t expected_needs(const struct wire_kv_call *call, bool is_any)
{
    struct wire_move move;
    struct wire_fill fill;
    if (call->op == WIRE_KV_MOVE && wire_move_decode(call->value, &move) == WIRE_OK &&
        move.step == WIRE_MOVE_RENEW)
        return WAITS;
    if (call->op == WIRE_KV_FILL && wire_fill_decode(call->value, &fill) == WIRE_OK &&
        !wire_fill_names_era(&fill))
        return FILL | WIRE_FEATURE_RESTORE;
    return is_any ? expected[call->op].any_needs : expected[call->op].needs;
}

static void assert_traits(const struct smr_machine_ops *ops, struct span body)
{
    struct wire_kv_call call;
    ck_assert_int_eq(wire_kv_call_decode(body, &call), WIRE_OK);
    const struct expected *wanted = &expected[call.op];
    const struct smr_traits traits = ops->describe(body);
    const bool may_wait =
        call.op == WIRE_KV_READ_PART && wire_read_of(call.value).mode == WIRE_READ_AT;
    ck_assert_msg(traits.kind == wanted->kind && traits.right == wanted->right &&
                      traits.needs == expected_needs(&call, wire_kv_is_any(body)) &&
                      traits.operation == (call.op == WIRE_KV_READ ? WIRE_KV_LOOK : call.op) &&
                      (traits.subject != SMR_SUBJECT_ALL) == wanted->has_one_key &&
                      (ops->reach(body, 1, span_of(NULL, 0)) == SMR_REACH_PART) ==
                          (wanted->is_part && !may_wait),
                  "%s", wanted->figure);
}

/* Returns true if an empty machine answers the call. It must then count it under its name. */
static bool is_answered(struct span body)
{
    const struct smr_moment moment = {.slot = 1, .features = WIRE_FEATURES_KNOWN};
    const struct expected *wanted = &expected[wire_kv_op_of(body)];
    struct smr_machine machine = kv_machine_new(0, 1);
    struct wire_writer answer = {0}, figures = {0};
    struct wire_figure count;
    enum wire_status status = wanted->kind == QUERY
                                  ? machine.ops->query(machine.self, 0, body, &answer)
                                  : machine.ops->apply(machine.self, &moment, body, &answer);
    machine.ops->figures(machine.self, &figures);
    ck_assert(wire_figure_find(wire_writer_span(&figures), wanted->figure, &count));
    ck_assert_msg(count.number == (status != WIRE_STATUS_WRONG_GROUP), "%s", wanted->figure);
    machine.ops->destroy(machine.self);
    wire_writer_free(&answer);
    wire_writer_free(&figures);
    return status != WIRE_STATUS_WRONG_GROUP;
}

TEST_CASE("kv_operations", "kv_operations");

/* msgpack can spell a number, or the length of an array, in several ways. */
TEST(test_operation_needs_its_right_in_every_spelling)
{
    struct smr_machine machine = kv_machine_new(0, 1);
    struct wire_random random = {.state = 1};
    struct wire_writer body = {0}, other = {0};
    for (int i = 0; i < 20 * WIRE_KV_OPS; i++) {
        wire_writer_clear(&body);
        wire_writer_clear(&other);
        seed_kv_call(&random, &body);
        const uint8_t long_number[] = {body.data[0], 0xcc};
        const uint8_t long_array[] = {0xdc, 0, body.data[0] & 0x0f};
        wire_write_raw(&other, i % 2 == 0 ? span_of(long_number, 2) : span_of(long_array, 3));
        wire_write_raw(&other, span_of(body.data + 1, body.size - 1));
        ck_assert_int_eq(machine.ops->describe(wire_writer_span(&other)).right,
                         expected[wire_kv_op_of(wire_writer_span(&body))].right);
    }
    wire_writer_free(&body);
    wire_writer_free(&other);
    machine.ops->destroy(machine.self);
}

TEST(test_each_operation_keeps_its_kind_right_features_and_name)
{
    struct smr_machine machine = kv_machine_new(0, 1);
    struct wire_random random = {.state = 1};
    struct wire_writer body = {0};
    bool was_answered[WIRE_KV_OPS] = {0};
    for (int i = 0; i < 40 * WIRE_KV_OPS; i++) {
        wire_writer_clear(&body);
        seed_kv_call(&random, &body);
        assert_traits(machine.ops, wire_writer_span(&body));
        was_answered[wire_kv_op_of(wire_writer_span(&body))] |=
            is_answered(wire_writer_span(&body));
        body.data[1] |= WIRE_KV_ANY;
        assert_traits(machine.ops, wire_writer_span(&body));
    }
    for (int op = 0; op < WIRE_KV_OPS; op++)
        ck_assert_msg(was_answered[op], "%s", expected[op].figure);
    wire_writer_free(&body);
    machine.ops->destroy(machine.self);
}
