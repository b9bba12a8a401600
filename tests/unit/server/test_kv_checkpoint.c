/* The key-value machine through checkpoints: what one life saved, the next one has. */
#include <stdio.h>
#include "server/machine/kv_machine.h"
#include "smr/memory/memory_base.h"
#include "tests/unit/support/test.h"
#include "wire/kv/check.h"
#include "wire/log/feature.h"
#include "wire/kv/kv.h"

static struct smr_base base;
static struct smr_machine machine;
static struct wire_writer part;

static void setup(void)
{
    base = smr_memory_base_new();
    machine = kv_machine_new_on(&base, 0, 1);
    part = (struct wire_writer){0};
}

static void teardown(void)
{
    machine.ops->destroy(machine.self);
    wire_writer_free(&part);
    smr_memory_base_free(&base);
}

/* Calls the machine and asserts the value, or what was found, as text; NULL: not found. */
static void call(enum wire_kv_op op, const char *key, const char *value, const char *expected)
{
    struct smr_moment moment = {.slot = 1};
    struct wire_kv_call asked = {.op = op, .key = span_text(key), .value = span_text(value)};
    struct wire_kv_answer read;
    struct wire_writer body = {0}, answer = {0};
    wire_kv_call_encode(&asked, &body);
    struct span bytes = wire_writer_span(&body);
    enum wire_status status = wire_kv_is_read(op)
                                  ? machine.ops->query(machine.self, 0, bytes, &answer)
                                  : machine.ops->apply(machine.self, &moment, bytes, &answer);
    ck_assert_int_eq(status, WIRE_STATUS_OK);
    ck_assert_int_eq(wire_kv_answer_decode(op, wire_writer_span(&answer), &read), WIRE_OK);
    ck_assert_int_eq(read.found, expected != NULL);
    if (expected != NULL && (op == WIRE_KV_GET || op == WIRE_KV_SWAP))
        ck_assert(span_equal(read.value, span_text(expected)));
    wire_writer_free(&body);
    wire_writer_free(&answer);
}

static void freeze(void)
{
    wire_writer_clear(&part);
    machine.ops->freeze(machine.self, &part);
}

static void save(void)
{
    ck_assert_int_eq(machine.ops->save(machine.self, wire_writer_span(&part)), WIRE_OK);
}

/* The machine goes, the base stays; the next one restores the image, which here is only its part.
 */
static void next_life(void)
{
    machine.ops->destroy(machine.self);
    machine = kv_machine_new_on(&base, 0, 1);
    struct buf *image = base.ops->image(base.self);
    ck_assert_ptr_nonnull(image);
    ck_assert(machine.ops->restore(machine.self, buf_span(image)));
    buf_unref(&image);
}

TEST_CASE("kv_checkpoint", "kv_checkpoint", .setup = setup, .teardown = teardown);

TEST(test_kv_checkpoint_brings_back_the_state_it_froze)
{
    call(WIRE_KV_PUT, "a", "1", NULL);
    call(WIRE_KV_PUT, "b", "2", NULL);
    call(WIRE_KV_PUT, "c", "3", NULL);
    call(WIRE_KV_DELETE, "b", "", "");
    ck_assert_uint_gt(smr_summarize(&machine).unsaved_bytes, 0);
    uint64_t digest = machine.ops->digest(machine.self);
    freeze();
    ck_assert_uint_eq(smr_summarize(&machine).unsaved_bytes, 0);
    call(WIRE_KV_SWAP, "a", "later", "1");
    call(WIRE_KV_DELETE, "c", "", "");
    call(WIRE_KV_PUT, "d", "4", NULL);
    uint64_t later = machine.ops->digest(machine.self);
    save();
    call(WIRE_KV_GET, "a", "", "later");
    machine.ops->thaw(machine.self);
    ck_assert_uint_eq(machine.ops->digest(machine.self), later);
    next_life();
    ck_assert_uint_eq(machine.ops->digest(machine.self), digest);
    call(WIRE_KV_GET, "a", "", "1");
    call(WIRE_KV_GET, "b", "", NULL);
    call(WIRE_KV_GET, "c", "", "3");
    call(WIRE_KV_GET, "d", "", NULL);
    call(WIRE_KV_SWAP, "a", "later", "1"); /* the tail of the log again: the same answers */
    call(WIRE_KV_DELETE, "c", "", "");
    call(WIRE_KV_PUT, "d", "4", NULL);
    ck_assert_uint_eq(machine.ops->digest(machine.self), later);
}

/* A page may begin in the base and end in what was changed since. */
TEST(test_kv_checkpoint_scans_what_is_saved_and_what_is_not_as_one)
{
    struct wire_kv_call scan = {.op = WIRE_KV_SCAN, .key = span_text("a")};
    struct wire_writer body = {0}, answer = {0};
    struct span key, value;
    bool more;
    call(WIRE_KV_PUT, "a", "1", NULL);
    call(WIRE_KV_PUT, "c", "1", NULL);
    freeze();
    save();
    machine.ops->thaw(machine.self);
    call(WIRE_KV_PUT, "b", "1", NULL);
    call(WIRE_KV_PUT, "d", "1", NULL);
    scan.value = span_text("c");
    wire_kv_call_encode(&scan, &body);
    ck_assert_int_eq(machine.ops->query(machine.self, 0, wire_writer_span(&body), &answer),
                     WIRE_STATUS_OK);
    struct wire_reader page = wire_kv_page_open(wire_writer_span(&answer), &more);
    for (const char *expected = "abc"; *expected != '\0'; expected++) {
        ck_assert(wire_kv_page_next(&page, &key, &value));
        ck_assert(span_equal(key, span_of((const uint8_t *)expected, 1)));
    }
    ck_assert(!more && wire_read_end(&page) == WIRE_OK);
    wire_writer_free(&body);
    wire_writer_free(&answer);
}

/* --- a base that counts what a scan goes over ------------------------------------------------- */

static unsigned gone_over;

struct passing {
    smr_base_visit *visit; /* the store's */
    void *context;         /* for it */
};

static bool count_and_pass(void *context, struct span key, struct span value)
{
    const struct passing *passing = context;
    gone_over++;
    return passing->visit(passing->context, key, value);
}

static void counting_scan(void *self, struct span from, bool after, smr_base_visit *visit, void *context)
{
    struct passing passing = {.visit = visit, .context = context};
    base.ops->scan(self, from, after, count_and_pass, &passing);
}

/* What was removed behind the range stands in memory until the next checkpoint, which may be days away. */
TEST(test_kv_checkpoint_scan_does_not_go_over_what_was_removed_behind_its_range)
{
    struct smr_base_ops ops = *base.ops;
    struct smr_base counted = {.ops = &ops, .self = base.self};
    struct wire_kv_call scan = {.op = WIRE_KV_SCAN, .key = span_text("a"), .value = span_text("b")};
    struct wire_writer body = {0}, answer = {0};
    char key[16];
    ops.scan = counting_scan;
    machine.ops->destroy(machine.self);
    machine = kv_machine_new_on(&counted, 0, 1);
    call(WIRE_KV_PUT, "a", "1", NULL);
    for (int i = 0; i < 1000; i++) {
        snprintf(key, sizeof key, "k%03d", i);
        call(WIRE_KV_PUT, key, "1", NULL);
    }
    freeze();
    save();
    machine.ops->thaw(machine.self);
    for (int i = 0; i < 1000; i++) {
        snprintf(key, sizeof key, "k%03d", i);
        call(WIRE_KV_DELETE, key, "", "");
    }
    wire_kv_call_encode(&scan, &body);
    gone_over = 0;
    ck_assert_int_eq(machine.ops->query(machine.self, 0, wire_writer_span(&body), &answer), WIRE_STATUS_OK);
    ck_assert_uint_le(gone_over, 2);
    wire_writer_free(&body);
    wire_writer_free(&answer);
    machine.ops->destroy(machine.self);
    machine = kv_machine_new_on(&base, 0, 1);
}

static bool is_delete(struct span key, struct span value)
{
    (void)key;
    return value.size == 0;
}

/* An emptied queue. Each delete costs the checkpoint a page, and each scan a step until then. */
TEST(test_kv_checkpoint_is_wanted_once_scans_have_passed_many_deletes)
{
    struct wire_kv_call scan = {.op = WIRE_KV_SCAN, .key = span_text("k"), .value = span_text("l")};
    struct wire_writer body = {0}, answer = {0};
    char key[16];
    base.traits = (struct smr_base_traits){.is_costly = is_delete, .costly_bytes = 16384};
    machine.ops->destroy(machine.self);
    machine = kv_machine_new_on(&base, 0, 1);
    for (int i = 0; i < 1000; i++) {
        snprintf(key, sizeof key, "k%03d", i);
        call(WIRE_KV_PUT, key, "1", NULL);
        call(WIRE_KV_DELETE, key, "", "");
    }
    ck_assert_uint_ge(smr_summarize(&machine).unsaved_bytes, 1000 * base.traits.costly_bytes);
    wire_kv_call_encode(&scan, &body);
    int scans = 0;
    for (; scans < 1000 && !smr_summarize(&machine).wants_checkpoint; scans++)
        machine.ops->query(machine.self, 0, wire_writer_span(&body), &answer);
    ck_assert(scans > 100 && scans < 1000);
    freeze();
    ck_assert(!smr_summarize(&machine).wants_checkpoint);
    wire_writer_free(&body);
    wire_writer_free(&answer);
}

static unsigned searches; /* of the base, for one key each */

static struct buf *counting_get(void *self, struct span key)
{
    searches++;
    return base.ops->get(self, key);
}

static struct smr_weight counting_weigh(void *self, struct span key)
{
    searches++;
    return base.ops->weigh(self, key);
}

TEST(test_kv_checkpoint_is_searched_once_for_a_compare_and_set)
{
    static struct wire_check check = {.guard_count = 1, .effect_count = 1};
    const struct smr_moment moment = {.slot = 9, .features = WIRE_FEATURES_KNOWN};
    struct smr_base_ops ops = *base.ops;
    struct smr_base counted = {.ops = &ops, .self = base.self};
    struct wire_writer encoded = {0}, body = {0}, answer = {0};
    ops.get = counting_get;
    ops.weigh = counting_weigh;
    machine.ops->destroy(machine.self);
    machine = kv_machine_new_on(&counted, 0, 1);
    call(WIRE_KV_PUT, "a", "1", NULL);
    freeze();
    save();
    machine.ops->thaw(machine.self);
    check.guards[0] = (struct wire_guard){.kind = WIRE_GUARD_VALUE, .key = span_text("a"), .value = span_text("1")};
    check.effects[0] = (struct wire_effect){.kind = WIRE_EFFECT_PUT, .key = span_text("a"), .value = span_text("2")};
    wire_check_encode(&check, &encoded);
    wire_kv_call_encode(&(struct wire_kv_call){.op = WIRE_KV_CHECK, .value = wire_writer_span(&encoded)}, &body);
    searches = 0;
    ck_assert_int_eq(machine.ops->apply(machine.self, &moment, wire_writer_span(&body), &answer), WIRE_STATUS_OK);
    ck_assert_uint_eq(searches, 1);
    call(WIRE_KV_GET, "a", "", "2");
    wire_writer_free(&encoded);
    wire_writer_free(&body);
    wire_writer_free(&answer);
    machine.ops->destroy(machine.self);
    machine = kv_machine_new_on(&base, 0, 1);
}

TEST(test_kv_checkpoint_that_is_not_saved_leaves_the_one_before)
{
    call(WIRE_KV_PUT, "a", "1", NULL);
    freeze();
    save();
    machine.ops->thaw(machine.self);
    uint64_t digest = machine.ops->digest(machine.self);
    call(WIRE_KV_PUT, "a", "2", "");
    freeze();
    call(WIRE_KV_GET, "a", "", "2");
    next_life();
    ck_assert_uint_eq(machine.ops->digest(machine.self), digest);
    call(WIRE_KV_GET, "a", "", "1");
}

TEST(test_kv_machine_without_a_base_has_nothing_to_save)
{
    struct smr_machine plain = kv_machine_new(0, 1);
    ck_assert_ptr_null(plain.base);
    ck_assert_uint_eq(smr_summarize(&plain).unsaved_bytes, 0);
    plain.ops->destroy(plain.self);
}
