#include "server/machine/kv_parting.h"

#include "wire/base/figures.h"
#include "wire/base/slots.h"

enum { MINUTE_MS = 60 * 1000 };

/* Most calls name one key twice, and cost no hash. */
static bool would_part(const struct wire_check *check, bool tags)
{
    struct span first = span_of(NULL, 0);
    struct span key;
    struct wire_range range;
    for (size_t i = 0; wire_check_next_range(check, &i, &range);)
        if (!tags || !wire_bounds_have_one_tag(&range.bounds))
            return true;
    wire_check_key(check, 0, &first);
    for (size_t i = 1; wire_check_key(check, i, &key); i++)
        if (!span_equal(key, first) && wire_key_slot(key, tags) != wire_key_slot(first, tags))
            return true;
    return false;
}

void kv_parting_count(struct kv_parting *self, const struct wire_check *check, bool tags,
                      uint64_t now_ms)
{
    if (!would_part(check, tags))
        return;
    uint64_t minute = now_ms / MINUTE_MS;
    struct kv_parting_minute *count = &self->minutes[minute % KV_PARTING_MINUTES];
    if (count->minute != minute)
        *count = (struct kv_parting_minute){.minute = minute};
    count->calls++;
    count->tagged += tags || would_part(check, true);
}

void kv_parting_figures(const struct kv_parting *self, uint64_t now_ms, struct wire_writer *out)
{
    struct kv_parting_minute sum = {0};
    for (size_t i = 0; i < KV_PARTING_MINUTES; i++) {
        if (self->minutes[i].minute + KV_PARTING_MINUTES <= now_ms / MINUTE_MS)
            continue;
        sum.calls += self->minutes[i].calls;
        sum.tagged += self->minutes[i].tagged;
    }
    wire_figure_number(out, "kv.parting_calls", sum.calls);
    wire_figure_number(out, "kv.parting_calls_tagged", sum.tagged);
}
