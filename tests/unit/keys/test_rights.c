/* Every call with every right, at the API; and the ration of pauses for clients without a key. */
#include "smr/api/api.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"
#include "wire/cluster/chain.h"
#include "wire/log/batch.h"
#include "wire/log/feature.h"
#include "wire/cluster/map.h"
#include "wire/auth/access.h"
#include "wire/cluster/restore.h"
#include "wire/cluster/shape.h"
#include "wire/kv/kv.h"

#define R WIRE_RIGHT_READ
#define W WIRE_RIGHT_WRITE
#define A WIRE_RIGHT_ADMIN
#define N WIRE_RIGHT_NODE

static enum smr_body class;                           /* of every body */
static enum wire_right (*right_of)(struct span body); /* NULL: the machine names none */
static struct smr_machine_ops machine;

static struct smr_traits describe(struct span body)
{
    return (struct smr_traits){.kind = class, .right = right_of == NULL ? 0 : right_of(body)};
}

/* A group of one that leads. */
static void setup(void)
{
    struct smr_config config = stand_config(1);
    right_of = NULL;
    machine = (struct smr_machine_ops){.describe = describe, .features = WIRE_FEATURE_BACKUP};
    stand = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    stand_feed(stand, FROM(PROPOSER, 0, LEADERSHIP,
                           .leadership = {.leading = true, .ballot = BALLOT(3, 0)}));
    stand_forget(stand);
}

static void feed_as(enum wire_right right, struct wire_message m)
{
    stand_forget(stand);
    m.sender = (struct wire_sender){.cluster = 7, .role = WIRE_ROLE_CLIENT};
    m.client = (struct wire_client){.size = 1, .right = (uint8_t)right};
    stand_feed(stand, m);
}

static void request_as(enum wire_right right, enum wire_call_kind kind, struct span body)
{
    class = kind == WIRE_CALL_READ    ? SMR_BODY_QUERY
            : kind == WIRE_CALL_WRITE ? SMR_BODY_COMMAND
                                      : SMR_BODY_PLAIN;
    feed_as(right, (struct wire_message){.type = WIRE_MESSAGE_REQUEST,
                                         .request.kind = (uint8_t)kind,
                                         .payload = buf_copy(body)});
}

/* Exactly the keys below that right are denied. Frees the body. */
static void assert_needs(enum wire_right needed, enum wire_call_kind kind, struct wire_writer *body)
{
    for (enum wire_right right = WIRE_RIGHT_KEYLESS; right <= N; right++) {
        request_as(right, kind, wire_writer_span(body));
        bool is_denied = stand_count(stand, WIRE_MESSAGE_REPLY) == 1 &&
                         stand->out.count - stand->seen == 1 &&
                         stand_find(stand, WIRE_MESSAGE_REPLY)->reply.status == WIRE_STATUS_DENIED;
        ck_assert_msg(is_denied == (right != WIRE_RIGHT_KEYLESS && right < needed),
                      "kind %d needs %s, given %s", kind, wire_right_text(needed),
                      wire_right_text(right));
    }
    wire_writer_free(body);
}

TEST_CASE("keys", "rights", .setup = setup, .teardown = teardown_stand, .timeout_s = 120);

TEST(test_calls_without_a_body_need_their_right)
{
    struct wire_writer none = {0};
    assert_needs(W, WIRE_CALL_OPEN, &none);
    assert_needs(W, WIRE_CALL_CLOSE, &none);
    assert_needs(A, WIRE_CALL_PAUSE, &none);
    assert_needs(A, WIRE_CALL_RESUME, &none);
    assert_needs(R, WIRE_CALL_LEADER, &none);
}

TEST(test_call_that_the_gate_holds_back_has_to_come_again)
{
    class = SMR_BODY_PLAIN;
    stand_feed(stand, (struct wire_message){.type = WIRE_MESSAGE_REQUEST,
                                            .sender = {.cluster = 7, .role = WIRE_ROLE_CLIENT},
                                            .client = {.size = 1, .is_held_back = true},
                                            .request.kind = WIRE_CALL_PLAIN,
                                            .payload = buf_copy(span_text("claim"))});
    ck_assert_int_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), 0);
    ck_assert_int_eq(stand_find(stand, WIRE_MESSAGE_REPLY)->reply.status, WIRE_STATUS_BUSY);
}

static enum wire_right right_of_kv(struct span body)
{
    return wire_right_of_kv(wire_kv_op_of(body));
}

TEST(test_calls_of_servers_need_their_right)
{
    static const enum wire_right table[WIRE_KV_OPS] = {
        [WIRE_KV_WATCH] = R,     [WIRE_KV_GET] = R,      [WIRE_KV_SCAN] = R,   [WIRE_KV_LOOK] = R,
        [WIRE_KV_PUT] = W,       [WIRE_KV_SWAP] = W,     [WIRE_KV_DELETE] = W, [WIRE_KV_CHECK] = W,
        [WIRE_KV_FILL] = A,      [WIRE_KV_SWEEP] = N,    [WIRE_KV_TRY] = N,    [WIRE_KV_DECIDE] = N,
        [WIRE_KV_END] = N,       [WIRE_KV_BEGIN] = N,    [WIRE_KV_FORGET] = N, [WIRE_KV_HOW] = N,
        [WIRE_KV_DEALS] = N,     [WIRE_KV_MOVE] = N,     [WIRE_KV_COPY] = N,   [WIRE_KV_PAGE] = N,
        [WIRE_KV_SHARE] = R,     [WIRE_KV_WITHDRAW] = N, [WIRE_KV_FENCE] = N,  [WIRE_KV_READ] = R,
        [WIRE_KV_READ_PART] = N, [WIRE_KV_TURN] = W};
    struct wire_writer body = {0};
    for (enum wire_kv_op op = 0; op < WIRE_KV_OPS; op++)
        ck_assert_msg(wire_right_of_kv(op) == table[op], "op %d", op);
    right_of = right_of_kv;
    for (enum wire_kv_op op = WIRE_KV_PUT; op <= WIRE_KV_SCAN; op++) {
        wire_kv_call_encode(
            &(struct wire_kv_call){.op = op, .key = span_text("k"), .value = span_text("v")},
            &body);
        assert_needs(table[op], wire_kv_is_read(op) ? WIRE_CALL_READ : WIRE_CALL_WRITE, &body);
    }
    wire_kv_call_encode(&(struct wire_kv_call){.op = WIRE_KV_SWEEP}, &body);
    assert_needs(N, WIRE_CALL_PLAIN, &body);
}

TEST(test_calls_of_managers_need_their_right)
{
    struct wire_map_server server = {.address = "a:1"};
    struct wire_map_call call = {
        .map = {.cluster = 1, .server_rf = 1, .server_count = 1, .servers = &server},
        .birth = {1, 1}};
    struct wire_writer body = {0};
    right_of = wire_right_of_map;
    for (call.op = 0; call.op < WIRE_MAP_OPS; call.op++) {
        bool reads = call.op == WIRE_MAP_GET || call.op == WIRE_MAP_SHOW;
        wire_map_call_encode(&call, &body);
        assert_needs(reads ? R : N, reads ? WIRE_CALL_READ : WIRE_CALL_PLAIN, &body);
    }
    for (enum wire_chain_op op = WIRE_CHAIN_TAKE; op < WIRE_CHAIN_OPS; op++) {
        wire_chain_call_encode(&(struct wire_chain_call){.op = op}, &body);
        assert_needs(N, op == WIRE_CHAIN_PULSE ? WIRE_CALL_READ : WIRE_CALL_PLAIN, &body);
    }
    for (enum wire_electorate_op op = WIRE_ELECTORATE_ASK; op < WIRE_ELECTORATE_OPS; op++) {
        bool asks = op == WIRE_ELECTORATE_ASK;
        wire_electorate_call_encode(&(struct wire_electorate_call){.op = op}, &body);
        assert_needs(asks ? R : N, asks ? WIRE_CALL_READ : WIRE_CALL_PLAIN, &body);
    }
    for (enum wire_shape_op op = WIRE_SHAPE_GET; op < WIRE_SHAPE_OPS; op++) {
        bool asks = op == WIRE_SHAPE_GET || op == WIRE_SHAPE_ERRAND;
        wire_shape_call_encode(&(struct wire_shape_call){.op = op}, &body);
        assert_needs(wire_shape_op_has_errand(op) || op == WIRE_SHAPE_REBUILD ? N
                     : asks                                                   ? R
                                                                              : A,
                     asks ? WIRE_CALL_READ : WIRE_CALL_PLAIN, &body);
    }
    for (enum wire_restore_op op = WIRE_RESTORE_ASK; op < WIRE_RESTORE_OPS; op++) {
        bool asks = op == WIRE_RESTORE_ASK;
        wire_restore_call_encode(&(struct wire_restore_call){op, 0, op == WIRE_RESTORE_BEGIN},
                                 &body);
        assert_needs(asks ? R : A, asks ? WIRE_CALL_READ : WIRE_CALL_PLAIN, &body);
    }
    for (enum wire_access_op op = WIRE_ACCESS_GET; op < WIRE_ACCESS_OPS; op++) {
        wire_access_call_encode(&(struct wire_access_call){.op = op}, &body);
        assert_needs(A, op == WIRE_ACCESS_GET ? WIRE_CALL_READ : WIRE_CALL_PLAIN, &body);
    }
    wire_seat_call_encode(&(struct wire_seat_call){.op = WIRE_SEAT_LIST}, &body);
    assert_needs(R, WIRE_CALL_READ, &body);
    wire_seat_call_encode(
        &(struct wire_seat_call){.op = WIRE_SEAT_MOVE, .seat = {.api = "a:1", .p2p = "a:2"}},
        &body);
    assert_needs(A, WIRE_CALL_PLAIN, &body);
}

/* Without --allow_admin. */
TEST_LOOP(test_orders_and_snapshots_need_the_right_admin, WIRE_RIGHT_KEYLESS, N + 1)
{
    enum wire_right right = (enum wire_right)_i;
    feed_as(right, (struct wire_message){.type = WIRE_MESSAGE_ADMIN,
                                         .admin.action = WIRE_ADMIN_CHECKPOINT});
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_ADMIN), right >= A);
    if (right < A)
        ck_assert_int_eq(stand_find(stand, WIRE_MESSAGE_ADMIN_DONE)->admin_done.outcome,
                         right == WIRE_RIGHT_KEYLESS ? WIRE_ADMIN_NOT_ALLOWED : WIRE_ADMIN_DENIED);
    feed_as(right, (struct wire_message){.type = WIRE_MESSAGE_SNAPSHOT_ASK, .payload = no_bytes()});
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SNAPSHOT_ASK),
                      right >= A || right == WIRE_RIGHT_KEYLESS);
}

/* True: it was ordered, and the applier has answered with that slot. */
static bool order(enum wire_right right, enum wire_call_kind kind, wire_slot slot)
{
    request_as(right, kind, span_of(NULL, 0));
    if (stand_count(stand, WIRE_MESSAGE_SUBMIT) == 0)
        return false;
    uint64_t tag = stand_find(stand, WIRE_MESSAGE_SUBMIT)->submit.tag;
    stand_forget(stand);
    stand_feed(stand, FROM(APPLIER, 0, RESULT, .result = {.tag = tag, .slot = slot},
                           .payload = no_bytes()));
    return true;
}

static void use_backups(void)
{
    stand_feed(stand,
               FROM(APPLIER, 0, FEATURES,
                    .features = {.known = WIRE_FEATURE_BACKUP, .used = WIRE_FEATURE_BACKUP}));
}

TEST(test_pauses_without_a_key_take_a_small_part_of_the_time)
{
    const unsigned seconds = 200;
    unsigned pauses = 0;
    use_backups();
    for (wire_slot slot = 1; slot <= seconds; slot++) {
        pauses += order(WIRE_RIGHT_KEYLESS, WIRE_CALL_PAUSE, slot);
        ck_assert(order(WIRE_RIGHT_KEYLESS, WIRE_CALL_RESUME,
                        0)); /* it ends no pause, and earns nothing */
        stand->now += WIRE_PAUSE_MS * WIRE_MS;
    }
    ck_assert_uint_eq(pauses, seconds / WIRE_PAUSE_SHARE + WIRE_PAUSES_AT_ONCE);
    for (wire_slot slot = 1; slot <= seconds; slot++)
        ck_assert(order(A, WIRE_CALL_PAUSE, slot));
}

TEST(test_short_pauses_of_backups_are_never_refused)
{
    use_backups();
    for (wire_slot slot = 1; slot <= 200; slot++) {
        ck_assert(order(WIRE_RIGHT_KEYLESS, WIRE_CALL_PAUSE, slot));
        stand->now += 10 * WIRE_MS;
        ck_assert(order(WIRE_RIGHT_KEYLESS, WIRE_CALL_RESUME, slot));
    }
}

TEST_LOOP(test_the_log_needs_the_right_admin_and_a_restore_the_right_write, WIRE_RIGHT_KEYLESS,
          N + 1)
{
    enum wire_right right = (enum wire_right)_i;
    feed_as(right, (struct wire_message){.type = WIRE_MESSAGE_LOG_ASK, .log_ask.caller.size = 9});
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_LOG_ASK),
                      right >= A || right == WIRE_RIGHT_KEYLESS);
    if (right >= A)
        ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_LOG_ASK)->log_ask.caller.size, 1);
    feed_as(right,
            (struct wire_message){.type = WIRE_MESSAGE_RESTORING, .payload = text_buf("a\n")});
    if (right == R)
        stand_nothing(stand);
    else
        stand_said(stand, "audit: a client at (unknown) restores the prefix 'a\\x0a'");
}

/* Its sender dies each time. The ration never refuses it, since the pauses are short. */
TEST(test_leader_ends_a_pause_at_its_limit)
{
    use_backups();
    for (wire_slot slot = 1; slot <= 20; slot++) {
        feed_as(WIRE_RIGHT_KEYLESS,
                (struct wire_message){.type = WIRE_MESSAGE_REQUEST,
                                      .request = {.kind = WIRE_CALL_PAUSE,
                                                  .session = 77,
                                                  .number = 50 << WIRE_PAUSE_LIMIT_SHIFT},
                                      .payload = no_bytes()});
        const uint64_t tag = stand_find(stand, WIRE_MESSAGE_SUBMIT)->submit.tag;
        stand_feed(stand, FROM(APPLIER, 0, RESULT, .result = {.tag = tag, .slot = slot},
                               .payload = no_bytes()));
        stand_forget(stand);
        stand_pass(stand, 49 * WIRE_MS);
        ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), 0);
        stand_pass(stand, WIRE_MS);
        struct wire_writer resume = {0};
        wire_command_encode(
            &(struct wire_command){.kind = WIRE_CALL_RESUME, .session = 77, .number = slot},
            &resume);
        ck_assert(span_equal(buf_span(stand_find(stand, WIRE_MESSAGE_SUBMIT)->payload),
                             wire_writer_span(&resume)));
        wire_writer_free(&resume);
        stand_forget(stand);
        stand_pass(stand, WIRE_SECOND);
        ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), 0);
    }
}
