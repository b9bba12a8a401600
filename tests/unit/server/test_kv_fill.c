/* What a restore writes (wire/kv/fill.h). */
#include "server/machine/kv_machine.h"
#include "server/store/kv_store.h"
#include "smr/memory/memory_base.h"
#include "tests/unit/support/test.h"
#include "wire/kv/check.h"
#include "wire/log/feature.h"
#include "wire/kv/fill.h"
#include "wire/kv/kv.h"

enum { ID = 7, OTHER = 8, ERA = 3, VERSION = 12345, LIFE = 1000 };

#define FLOOR UINT64_C(1800000000000000000)

static struct smr_base base;
static struct smr_machine machine;
static struct smr_moment moment;
static struct wire_writer answer; /* to the last call */
static uint64_t fill_floor;       /* of the next FILL */

static void setup(void)
{
    base = smr_memory_base_new();
    fill_floor = ERA;
    machine = kv_machine_new_on(&base, 0, 1);
    moment = (struct smr_moment){.slot = 1, .log_time_ms = 5, .features = WIRE_FEATURES_KNOWN};
}

static void teardown(void)
{
    machine.ops->destroy(machine.self);
    smr_memory_base_free(&base);
    wire_writer_free(&answer);
}

static enum wire_status call(const struct wire_kv_call *what)
{
    struct wire_writer body = {0};
    wire_writer_clear(&answer);
    wire_kv_call_encode(what, &body);
    moment.slot++;
    enum wire_status status =
        machine.ops->apply(machine.self, &moment, wire_writer_span(&body), &answer);
    wire_writer_free(&body);
    return status;
}

/* With one pair, or none. */
static enum wire_fill_outcome fill(uint64_t id, const char *key, const char *value, bool last)
{
    struct wire_writer pairs = {0}, body = {0};
    struct wire_kv_answer said;
    if (key != NULL) {
        struct wire_fill_pair pair = {
            .key = span_text(key), .value = span_text(value), .version = VERSION, .life = LIFE};
        wire_fill_add(&pair, &pairs);
    }
    struct wire_fill what = {
        .id = id, .floor = fill_floor, .last = last, .pairs = wire_writer_span(&pairs)};
    wire_fill_encode(&what, &body);
    ck_assert_int_eq(
        call(&(struct wire_kv_call){.op = WIRE_KV_FILL, .value = wire_writer_span(&body)}),
        WIRE_STATUS_OK);
    ck_assert_int_eq(wire_kv_answer_decode(WIRE_KV_FILL, wire_writer_span(&answer), &said),
                     WIRE_OK);
    ck_assert_uint_eq(said.value.size, 1);
    wire_writer_free(&pairs);
    wire_writer_free(&body);
    return (enum wire_fill_outcome)said.value.data[0];
}

static void put(const char *key, const char *value)
{
    ck_assert_int_eq(call(&(struct wire_kv_call){
                         .op = WIRE_KV_PUT, .key = span_text(key), .value = span_text(value)}),
                     WIRE_STATUS_OK);
}

/* What is under a key. */
static struct wire_item look(const char *key)
{
    enum wire_check_outcome outcome;
    size_t which;
    struct wire_item item = {0};
    struct wire_writer body = {0};
    struct wire_check check = {.effect_count = 1};
    check.effects[0] = (struct wire_effect){.kind = WIRE_EFFECT_GET, .key = span_text(key)};
    wire_check_encode(&check, &body);
    ck_assert_int_eq(
        call(&(struct wire_kv_call){.op = WIRE_KV_LOOK, .value = wire_writer_span(&body)}),
        WIRE_STATUS_OK);
    struct wire_reader items = wire_checked_open(wire_writer_span(&answer), &outcome, &which);
    ck_assert(wire_checked_next(&items, &item));
    wire_writer_free(&body);
    return item;
}

TEST_CASE("kv_fill", "kv_fill", .setup = setup, .teardown = teardown);

TEST(test_fill_keeps_version_and_life_and_later_versions_are_above_any_before)
{
    ck_assert_int_eq(fill(ID, "k", "v", false), WIRE_FILL_TAKEN);
    struct wire_item item = look("k");
    ck_assert(item.found && span_equal(item.value, span_text("v")));
    ck_assert_uint_eq(item.version, VERSION);
    ck_assert(item.life > 0 && item.life <= LIFE + 1);
    put("k", "w");
    ck_assert_uint_gt(look("k").version, wire_era_begin(ERA));
    moment.log_time_ms += LIFE + LIFE;
    ck_assert(look("k").found); /* a PUT ends a life */
}

TEST(test_fill_expires_no_sooner_than_the_pair_had_left)
{
    fill(ID, "k", "v", false);
    moment.log_time_ms += LIFE;
    ck_assert(look("k").found);
    moment.log_time_ms += 2;
    ck_assert(!look("k").found);
}

TEST(test_fill_is_refused_where_other_data_are)
{
    put("a", "b");
    ck_assert_int_eq(fill(ID, "k", "v", false), WIRE_FILL_REFUSED);
    ck_assert(!look("k").found);
    put("a", "c");
    ck_assert_uint_lt(look("a").version, wire_era_begin(1));
}

TEST(test_fill_goes_on_after_an_interruption_and_leaves_what_is_there)
{
    fill(ID, "k", "v", false);
    put("k", "newer");
    ck_assert_int_eq(fill(OTHER, "l", "v", false), WIRE_FILL_REFUSED);
    ck_assert_int_eq(fill(ID, "k", "v", false), WIRE_FILL_TAKEN);
    ck_assert(span_equal(look("k").value, span_text("newer")));
}

/* A tool that was stopped for an hour must not bring back what was removed since. */
TEST(test_fill_takes_nothing_after_the_last_one)
{
    fill(ID, "k", "v", false);
    ck_assert_int_eq(fill(ID, NULL, NULL, true), WIRE_FILL_TAKEN);
    call(&(struct wire_kv_call){.op = WIRE_KV_DELETE, .key = span_text("k")});
    ck_assert_int_eq(fill(ID, "k", "v", false), WIRE_FILL_OVER);
    ck_assert(!look("k").found);
}

TEST_LOOP(test_fill_is_remembered_by_a_checkpoint, 0, 2)
{
    struct wire_writer part = {0};
    fill_floor = _i == 0 ? ERA : FLOOR;
    fill(ID, "k", "v", true);
    uint64_t digest = machine.ops->digest(machine.self);
    machine.ops->freeze(machine.self, &part);
    ck_assert_int_eq(machine.ops->save(machine.self, span_text("image")), WIRE_OK);
    machine.ops->destroy(machine.self);
    machine = kv_machine_new_on(&base, 0, 1);
    ck_assert(machine.ops->restore(machine.self, wire_writer_span(&part)));
    ck_assert_uint_eq(machine.ops->digest(machine.self), digest);
    ck_assert_int_eq(fill(ID, "k", "v", false), WIRE_FILL_OVER);
    put("k", "w");
    ck_assert_uint_gt(look("k").version, _i == 0 ? wire_era_begin(ERA) : FLOOR);
    wire_writer_free(&part);
}

/* However long the log is: versions that ran ahead of the clock could come again. */
TEST(test_versions_go_on_right_above_the_floor_and_a_lower_floor_changes_nothing)
{
    moment.slot = UINT32_MAX;
    fill_floor = FLOOR;
    fill(ID, NULL, NULL, false);
    fill_floor = FLOOR / 2;
    fill(ID, NULL, NULL, false);
    put("k", "v");
    ck_assert_uint_eq(look("k").version, FLOOR + 2 * (uint64_t)WIRE_BATCH_COMMANDS_MAX);
}

TEST_LOOP(test_versions_that_are_raised_into_the_next_era_rise_no_further, 0, 2)
{
    struct kv_store store;
    bool has_old_replicas = _i == 1; /* which keep the offset */
    kv_store_init(&store, NULL);
    store.features = has_old_replicas ? WIRE_FEATURES_FORMAT_6 : WIRE_FEATURES_KNOWN;
    kv_store_raise_versions(&store, 0, wire_era_begin(ERA) + VERSION);
    kv_store_raise_versions(&store, 0, wire_era_begin(ERA + 1));
    ck_assert_uint_eq(kv_store_version(&store, 0),
                      wire_era_begin(ERA + 1) + (has_old_replicas ? VERSION : 0));
    kv_store_clear(&store);
}

TEST(test_only_a_fill_with_a_floor_needs_replicas_that_know_floors)
{
    struct wire_writer body = {0};
    moment.features = WIRE_FEATURES_FORMAT_6;
    wire_fill_encode(&(struct wire_fill){.id = ID, .floor = FLOOR}, &body);
    ck_assert_int_eq(
        call(&(struct wire_kv_call){.op = WIRE_KV_FILL, .value = wire_writer_span(&body)}),
        WIRE_STATUS_MALFORMED);
    ck_assert_int_eq(fill(ID, "k", "v", false), WIRE_FILL_TAKEN);
    wire_writer_free(&body);
}
