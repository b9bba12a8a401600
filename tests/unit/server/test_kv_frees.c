/* Which commands go on while disks are full. */
#include "server/kv_frees.h"
#include "server/kv_machine.h"
#include "tests/unit/support/test.h"
#include "wire/check.h"
#include "wire/kv.h"

static bool call_frees(const struct wire_kv_call *call)
{
    struct wire_writer body = {0};
    struct smr_machine machine = kv_machine_new(0, 1);
    wire_kv_call_encode(call, &body);
    bool frees = machine.ops->frees_room(wire_writer_span(&body));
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
    ck_assert(!kv_frees_room(span_of(NULL, 0)));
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
        struct wire_check check = {.guard_count = 1, .effect_count = 2};
        check.guards[0] = (struct wire_guard){
            .kind = WIRE_GUARD_VALUE, .key = span_text("k"), .value = span_text("old")};
        check.effects[0] = (struct wire_effect){.kind = WIRE_EFFECT_GET, .key = span_text("k")};
        check.effects[1] = cases[i].effect;
        check.effects[1].key = span_text("k");
        ck_assert_msg(check_frees(&check) == cases[i].frees, "case %zu", i);
        check.guards[0].key = span_text("other"); /* nothing is known of the value */
        ck_assert_msg(check_frees(&check) ==
                          (cases[i].frees && cases[i].effect.kind != WIRE_EFFECT_PUT),
                      "case %zu", i);
    }
}
