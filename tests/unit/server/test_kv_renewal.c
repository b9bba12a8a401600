/* Renewals of a pair's TTL, beside transactions that have locked the pair. */
#include "server/machine/kv_machine.h"
#include "tests/unit/support/test.h"
#include "wire/kv/deal.h"
#include "wire/kv/kv.h"
#include "wire/log/feature.h"

enum { TTL_MS = 1000 };

static struct smr_machine machine;
static struct smr_moment moment; /* of the last command */
static uint64_t version;         /* in the answer to the last CHECK */

static void setup(void)
{
    machine = kv_machine_new(0, 1);
    moment = (struct smr_moment){.slot = 1, .log_time_ms = 5, .features = WIRE_FEATURES_KNOWN};
}

static void teardown(void)
{
    machine.ops->destroy(machine.self);
}

/* Applies a CHECK or a TRY with that effect. All but a PUT require that the pair is there. */
static enum wire_status apply(enum wire_kv_op op, enum wire_effect_kind kind, uint64_t life)
{
    struct wire_check check = {.guard_count = kind != WIRE_EFFECT_PUT, .effect_count = 1};
    struct wire_writer part = {0}, try = {0}, body = {0}, answer = {0};
    struct wire_item item = {0};
    check.guards[0] = (struct wire_guard){.kind = WIRE_GUARD_PRESENT, .key = span_text("k")};
    check.effects[0] =
        (struct wire_effect){kind, span_text("k"), span_text("v"), .life = life, .renews = true};
    wire_check_encode(&check, &part);
    wire_try_encode(&(struct wire_try){.deal = {3, 7, 1}, .part = wire_writer_span(&part)}, &try);
    wire_kv_call_encode(
        &(struct wire_kv_call){.op = op,
                               .value = wire_writer_span(op == WIRE_KV_TRY ? &try : &part)},
        &body);
    moment.slot++;
    const enum wire_status status =
        machine.ops->apply(machine.self, &moment, wire_writer_span(&body), &answer);
    if (op == WIRE_KV_CHECK && status == WIRE_STATUS_OK) {
        struct wire_reader items = wire_checked_open(wire_writer_span(&answer),
                                                     &(enum wire_check_outcome){0}, &(size_t){0});
        ck_assert(wire_checked_next(&items, &item));
        version = item.version;
    }
    wire_writer_free(&part);
    wire_writer_free(&try);
    wire_writer_free(&body);
    wire_writer_free(&answer);
    return status;
}

static enum wire_status renew(void)
{
    return apply(WIRE_KV_CHECK, WIRE_EFFECT_LIVE, TTL_MS);
}

TEST_CASE("kv_renewal", "kv_renewal", .setup = setup, .teardown = teardown);

TEST(test_renewal_keeps_the_version_and_passes_readers_while_the_pair_is_there)
{
    apply(WIRE_KV_CHECK, WIRE_EFFECT_PUT, TTL_MS);
    const uint64_t first = version;
    apply(WIRE_KV_TRY, WIRE_EFFECT_GET, 0);
    for (int i = 0; i < 3; i++) {
        moment.log_time_ms += TTL_MS - 1;
        ck_assert_int_eq(renew(), WIRE_STATUS_OK);
        ck_assert_uint_eq(version, first);
    }
    moment.log_time_ms += TTL_MS + 1;
    ck_assert_int_eq(renew(), SMR_NOT_NOW); /* the reader may yet commit */
}

TEST(test_renewal_waits_for_a_writer)
{
    apply(WIRE_KV_CHECK, WIRE_EFFECT_PUT, TTL_MS);
    apply(WIRE_KV_TRY, WIRE_EFFECT_DELETE, 0);
    ck_assert_int_eq(renew(), SMR_NOT_NOW);
}

TEST_LOOP(test_renewal_is_a_write_without_the_feature_or_a_ttl, 0, 2)
{
    moment.features &= _i == 0 ? ~(uint64_t)WIRE_FEATURE_RENEWALS : UINT64_MAX;
    apply(WIRE_KV_CHECK, WIRE_EFFECT_PUT, _i == 0 ? TTL_MS : WIRE_LIFE_EVER);
    const uint64_t first = version;
    renew();
    ck_assert_uint_gt(version, first);
}
