/* Which commands go on while disks are full. */
#include "server/machine/kv_frees.h"
#include "server/machine/kv_machine.h"
#include "tests/unit/support/test.h"
#include "wire/kv/check.h"
#include "wire/kv/deal.h"
#include "wire/kv/kv.h"

static bool call_frees(const struct wire_kv_call *call)
{
    struct wire_writer body = {0};
    struct smr_machine machine = kv_machine_new(0, 1);
    wire_kv_call_encode(call, &body);
    bool is_plain = wire_kv_is_plain(call->op);
    struct smr_traits traits = machine.ops->describe(wire_writer_span(&body));
    bool frees = smr_passes_full_disk(is_plain ? WIRE_CALL_PLAIN : WIRE_CALL_WRITE, &traits);
    machine.ops->destroy(machine.self);
    wire_writer_free(&body);
    return frees;
}

static bool check_frees(const struct wire_check *check)
{
    struct wire_writer inner = {0};
    wire_check_encode(check, &inner);
    bool frees =
        call_frees(&(struct wire_kv_call){.op = WIRE_KV_CHECK, .value = wire_writer_span(&inner)});
    wire_writer_free(&inner);
    return frees;
}

TEST_CASE("kv_frees", "kv_frees");

TEST(test_deletes_and_sweeps_free_room_and_writes_do_not)
{
    struct span key = span_text("k"), value = span_text("v");
    ck_assert(call_frees(&(struct wire_kv_call){.op = WIRE_KV_DELETE, .key = key}));
    ck_assert(
        call_frees(&(struct wire_kv_call){.op = WIRE_KV_DELETE, .key = span_text("not text")}));
    ck_assert(call_frees(&(struct wire_kv_call){.op = WIRE_KV_SWEEP}));
    ck_assert(!call_frees(&(struct wire_kv_call){.op = WIRE_KV_PUT, .key = key, .value = value}));
    ck_assert(!call_frees(&(struct wire_kv_call){.op = WIRE_KV_SWAP, .key = key, .value = value}));
    struct smr_machine machine = kv_machine_new(0, 1);
    ck_assert(!machine.ops->describe(span_of(NULL, 0)).frees_room);
    machine.ops->destroy(machine.self);
}

/* Effects on a key whose value a guard says to be "old". */
TEST(test_a_check_frees_room_if_no_effect_takes_any)
{
    static const struct {
        struct wire_effect effect;
        bool frees;
    } cases[] = {
        {{.kind = WIRE_EFFECT_DELETE}, true},
        {{.kind = WIRE_EFFECT_LIVE, .life = 10}, true},
        {{.kind = WIRE_EFFECT_LIVE, .life = WIRE_LIFE_KEEP}, true},
        {{.kind = WIRE_EFFECT_LIVE, .life = WIRE_LIFE_EVER}, false},
        {{.kind = WIRE_EFFECT_ADD, .amount = 1, .life = 10}, false},
        {{.kind = WIRE_EFFECT_PUT, .value = {(const uint8_t *)"new", 3}, .life = 10}, true},
        {{.kind = WIRE_EFFECT_PUT, .value = {(const uint8_t *)"new", 3}, .life = WIRE_LIFE_KEEP},
         true},
        {{.kind = WIRE_EFFECT_PUT, .value = {(const uint8_t *)"new", 3}, .life = WIRE_LIFE_EVER},
         false},
        {{.kind = WIRE_EFFECT_PUT, .value = {(const uint8_t *)"longer", 6}, .life = 10}, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct wire_check check = {.guard_count = 3, .effect_count = 3};
        check.guards[0].key = check.guards[2].key = check.effects[2].key = span_text("beside");
        check.guards[1] = (struct wire_guard){
            .kind = WIRE_GUARD_VALUE, .key = span_text("k"), .value = span_text("old")};
        check.effects[0] = (struct wire_effect){.kind = WIRE_EFFECT_GET, .key = span_text("k")};
        check.effects[1] = cases[i].effect;
        check.effects[1].key = span_text("k");
        ck_assert_msg(check_frees(&check) == cases[i].frees, "case %zu", i);
        check.guards[1].key = span_text("other"); /* nothing is known of the value */
        ck_assert_msg(check_frees(&check) ==
                          (cases[i].frees && cases[i].effect.kind != WIRE_EFFECT_PUT),
                      "case %zu", i);
    }
}

/* So a transaction that only deletes goes on while the disks of all its partitions are full. */
TEST_LOOP(test_part_of_a_transaction_frees_room_if_it_only_deletes, 0, 2)
{
    struct wire_writer part = {0};
    struct wire_writer try = {0};
    struct wire_writer decide = {0};
    bool deletes = _i == 0;
    struct wire_check check = {.effect_count = 1};
    check.effects[0] = (struct wire_effect){.kind = WIRE_EFFECT_DELETE, .key = span_text("k")};
    if (!deletes) {
        check.effects[0].kind = WIRE_EFFECT_PUT;
        check.effects[0].value = span_text("v");
    }
    wire_check_encode(&check, &part);
    wire_try_encode(&(struct wire_try){.deal = {.reign = 1}, .part = wire_writer_span(&part)},
                    &try);
    wire_decide_encode(&(struct wire_decide){.reign = 1,
                                             .outcome = WIRE_CHECK_HELD,
                                             .effects = span_text("\1"),
                                             .part = wire_writer_span(&part)},
                       &decide);
    struct wire_kv_call call = {.op = WIRE_KV_TRY, .value = wire_writer_span(&try)};
    ck_assert(call_frees(&call) == deletes);
    call = (struct wire_kv_call){.op = WIRE_KV_DECIDE, .value = wire_writer_span(&decide)};
    ck_assert(call_frees(&call) == deletes);
    wire_writer_free(&part);
    wire_writer_free(&try);
    wire_writer_free(&decide);
}

TEST(test_a_ttl_weighs_as_the_largest_value_unless_a_guard_names_it)
{
    struct wire_check check = {.effect_count = 2};
    check.effects[0] = (struct wire_effect){.kind = WIRE_EFFECT_LIVE, .key = span_text("k")};
    check.effects[1] = (struct wire_effect){.kind = WIRE_EFFECT_DELETE, .key = span_text("l")};
    check.guards[0] = (struct wire_guard){.kind = WIRE_GUARD_VALUE, .key = span_text("k")};
    struct smr_machine machine = kv_machine_new(0, 1);
    for (check.guard_count = 0; check.guard_count < 2; check.guard_count++) {
        struct wire_writer inner = {0};
        struct wire_writer body = {0};
        wire_check_encode(&check, &inner);
        wire_kv_call_encode(
            &(struct wire_kv_call){.op = WIRE_KV_CHECK, .value = wire_writer_span(&inner)}, &body);
        struct smr_traits traits = machine.ops->describe(wire_writer_span(&body));
        ck_assert_int_eq(traits.copies, check.guard_count == 0);
        ck_assert_uint_gt(traits.weight, 0);
        ck_assert_int_eq(traits.weight > 2 * WIRE_VALUE_BYTES_MAX, traits.copies);
        wire_writer_free(&inner);
        wire_writer_free(&body);
    }
    machine.ops->destroy(machine.self);
}

TEST(test_a_full_disk_takes_small_ttls_and_the_renewal_of_any_lease)
{
    static const uint8_t value[WIRE_VALUE_BYTES_MAX] = {0};
    static const struct {
        size_t count;    /* of pairs */
        size_t bytes;    /* of each value */
        uint64_t expiry; /* that they have */
        bool is_little;
    } cases[] = {
        {WIRE_SMALL_CHECK_KEYS_MAX, 100, 0, true},
        {1, 100000, 0, false},
        {1, sizeof value, 1000, true},
        {2, sizeof value, 1000, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct kv_store store;
        struct wire_writer room = {0};
        struct wire_check check = {.effect_count = cases[i].count};
        struct kv_head head = {.version = 1, .expiry = cases[i].expiry};
        kv_store_init(&store, NULL);
        for (size_t k = 0; k < cases[i].count; k++) {
            struct span key = span_of(value, k + 1);
            kv_store_set(&store, key, kv_value_store(&head, span_of(value, cases[i].bytes), &room));
            check.effects[k] = (struct wire_effect){.kind = WIRE_EFFECT_LIVE, .key = key};
        }
        struct smr_copies copies = kv_weigh_copies(&store, &check, 0);
        ck_assert_msg(copies.are_little == cases[i].is_little, "case %zu", i);
        ck_assert_uint_ge(copies.value_bytes, cases[i].count * cases[i].bytes);
        ck_assert_uint_ge(copies.weight, 2 * cases[i].count * cases[i].bytes);
        ck_assert_uint_le(copies.weight, kv_weight(&check, 0) + 2 * copies.value_bytes);
        ck_assert_uint_eq(kv_weigh_copies(&store, &check, sizeof value).weight,
                          kv_weight(&check, cases[i].count));
        wire_writer_free(&room);
        kv_store_clear(&store);
    }
}
