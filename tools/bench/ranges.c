#include "tools/bench/ranges.h"

#include <inttypes.h>
#include <stdio.h>

#include "wire/kv/check.h"

enum { GROUP_RECORDS = 100 };

size_t bench_ranges_key(uint64_t record, char *key, size_t room)
{
    return (size_t)snprintf(key, room, "range%012" PRIu64, record);
}

static struct span encode(struct bench_ranges *self, const struct wire_range *range)
{
    wire_writer_clear(&self->range);
    wire_range_encode(range, &self->range);
    return wire_writer_span(&self->range);
}

static struct client_call call_of(struct bench_ranges *self, const struct wire_check *check)
{
    struct client_call call = {.op = wire_check_changes(check) ? WIRE_KV_CHECK : WIRE_KV_LOOK};
    wire_writer_clear(&self->body);
    wire_check_encode(check, &self->body);
    wire_check_key(check, 0, &call.key);
    call.value = wire_writer_span(&self->body);
    return call;
}

struct client_call bench_ranges_read(struct bench_ranges *self, uint64_t record)
{
    char from[32], to[32];
    const uint64_t first = record - record % GROUP_RECORDS;
    struct wire_range range = {.page_bytes = WIRE_RANGE_PAGE_BYTES};
    struct wire_check check;
    range.bounds.from = span_of(from, bench_ranges_key(first, from, sizeof from));
    range.bounds.to = span_of(to, bench_ranges_key(first + GROUP_RECORDS - 1, to, sizeof to));
    const struct span scan = encode(self, &range);
    check.guard_count = 0;
    check.effect_count = 1;
    check.effects[0] = (struct wire_effect){
        .kind = WIRE_EFFECT_SCAN, .key = wire_range_of(scan).bounds.from, .value = scan};
    return call_of(self, &check);
}

struct client_call bench_ranges_commit(struct bench_ranges *self, struct span read, struct span key,
                                       struct span value)
{
    enum wire_check_outcome outcome;
    struct wire_reader items = wire_checked_open(read, &outcome, &(size_t){0});
    struct wire_item page;
    struct wire_range range;
    struct wire_check check;
    check.guard_count = 0;
    if (wire_checked_next(&items, &page) &&
        wire_range_guard(page.value, span_of(NULL, 0), 1, &range) == WIRE_OK)
        check.guards[check.guard_count++] =
            (struct wire_guard){WIRE_GUARD_RANGE, range.bounds.from, 0, encode(self, &range)};
    check.effect_count = 1;
    check.effects[0] = (struct wire_effect){.kind = WIRE_EFFECT_PUT, .key = key, .value = value};
    return call_of(self, &check);
}
