#include "tests/unit/actors/base_stand.h"
#include "tests/unit/support/remove.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include "smr/applier/image.h"
#include "smr/snapshot/scrub.h"
#include "wire/base/pack.h"

char base_directory[64];
char base_problem[STORE_PROBLEM_BYTES];

void base_setup(void)
{
    snprintf(base_directory, sizeof base_directory, "/tmp/madkv-base-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(base_directory));
    base_problem[0] = '\0';
}

void base_teardown(void)
{
    remove_all(base_directory);
}

struct base *base_open_good(void)
{
    struct base *base = NULL;
    enum wire_error error = base_open(base_directory, &base, base_problem);
    ck_assert_msg(error == WIRE_OK, "%s: %s", wire_error_text(error), base_problem);
    return base;
}

void base_put_text(const struct smr_base *base, const char *key, const char *value)
{
    base->ops->put(base->self, span_text(key), span_text(value));
}

void base_assert_value(const struct smr_base *base, const char *key, const char *expected)
{
    struct buf *value = base->ops->get(base->self, span_text(key));
    const struct smr_weight weight = base->ops->weigh(base->self, span_text(key));
    ck_assert_int_eq(value != NULL, expected != NULL);
    ck_assert_uint_eq(weight.bytes, expected == NULL ? 0 : strlen(expected));
    if (expected != NULL) {
        ck_assert(span_equal(buf_span(value), span_text(expected)));
        ck_assert_uint_eq(weight.hash, smr_pair_hash(span_text(key), span_text(expected)));
    }
    buf_unref(&value);
}

void base_assert_image(const struct smr_base *base, const char *expected)
{
    struct buf *image = base->ops->image(base->self);
    ck_assert_int_eq(image != NULL, expected != NULL);
    if (expected != NULL)
        ck_assert(span_equal(buf_span(image), span_text(expected)));
    buf_unref(&image);
}

bool base_add_pair(void *context, struct span key, struct span value)
{
    struct wire_writer *out = context;
    wire_write_raw(out, key);
    wire_write_raw(out, span_text("="));
    wire_write_raw(out, value);
    wire_write_raw(out, span_text(" "));
    return true;
}

void base_assert_scan(const struct smr_base *base, const char *from, bool after,
                        const char *expected)
{
    struct wire_writer out = {0};
    base->ops->scan(base->self, span_text(from), after, base_add_pair, &out);
    ck_assert_msg(span_equal(wire_writer_span(&out), span_text(expected)), "'%.*s', not '%s'",
                  (int)out.size, (const char *)out.data, expected);
    wire_writer_free(&out);
}

void base_put_counted(const struct smr_base *base, const char *key, const char *value, struct smr_totals *totals)
{
    base_put_text(base, key, value);
    totals->pairs++;
    totals->bytes += strlen(key) + strlen(value);
    totals->hash_sum += smr_pair_hash(span_text(key), span_text(value));
}

void base_commit_whole(const struct smr_base *base)
{
    struct wire_writer bytes = {0};
    smr_image_encode(&(struct smr_image){.cluster = 7, .applied = 1}, &bytes);
    ck_assert_int_eq(base->ops->commit(base->self, wire_writer_span(&bytes)), WIRE_OK);
    wire_writer_free(&bytes);
}

static const struct smr_totals *expected; /* by base_compare */

static bool are_expected(struct span part, const struct smr_totals *totals)
{
    (void)part;
    return totals->pairs == expected->pairs && totals->bytes == expected->bytes &&
           totals->hash_sum == expected->hash_sum;
}

void base_compare(const struct smr_base *base, const struct smr_totals *totals)
{
    static const struct smr_machine_ops ops = {.fits = are_expected};
    struct smr_config config = {.timing = smr_timing_default()};
    struct smr_counters counters = {0};
    struct smr_scrub scrub;
    expected = totals;
    smr_scrub_init(&scrub, &config, (struct smr_machine){.ops = &ops, .base = base}, 1000, &counters);
    for (wire_time now = 1; counters.scrubs == 0; now = scrub.deadline)
        smr_scrub_wake(&scrub, now);
    ck_assert_uint_eq(counters.scrubs_unfit, 0);
}

size_t base_mapped_bytes(void)
{
    size_t pages;
    FILE *file = fopen("/proc/self/statm", "re");
    ck_assert_ptr_nonnull(file);
    ck_assert_int_eq(fscanf(file, "%*u %*u %zu", &pages), 1);
    fclose(file);
    return pages * (size_t)sysconf(_SC_PAGESIZE);
}
