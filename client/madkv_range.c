/* Ranges in the library (madkv.h): their bounds, counting them, and their effects and guards. */
#include "client/madkv_inside.h"

#include <sys/random.h>

static_assert(sizeof(struct madkv_range_room) >= WIRE_RANGE_ENCODED_BYTES_MAX, "any range fits");

const char *handle_call_of_range(const struct madkv_range *range, bool reverse,
                                 uint8_t last[WIRE_KEY_BYTES_MAX], struct client_call *call)
{
    const struct span from = span_of(range->from, range->from_size);
    const struct span to = span_of(range->to, range->to_size);
    const struct span prefix = span_of(range->prefix, range->prefix_size);
    const struct span after = span_of(range->after, range->after_size);
    const size_t max = WIRE_KEY_BYTES_MAX;
    if (from.size > max || to.size > max || prefix.size > max || after.size > max)
        return "a key is at most 511 bytes";
    memset(last, 0xff, max);
    if (prefix.size > 0)
        memcpy(last, prefix.data, prefix.size);
    struct wire_bounds bounds = {.from = prefix.size > 0 ? prefix : span_of("", 1),
                                 .to = span_of(last, max),
                                 .reverse = reverse};
    if (to.size > 0 && span_compare(to, bounds.to) < 0)
        bounds.to = to;
    if (span_compare(from, bounds.from) > 0)
        bounds.from = from;
    if (after.size > 0 && wire_scan_order(reverse, after, wire_bounds_start(&bounds)) >= 0)
        wire_bounds_go_past(&bounds, after);
    *call = (struct client_call){.op = WIRE_KV_SCAN,
                                 .key = bounds.from,
                                 .value = bounds.to,
                                 .after = bounds.after,
                                 .reverse = reverse,
                                 .keys_only = range->keys_only,
                                 .one_page = range->one_page,
                                 .limit = range->limit};
    return NULL;
}

enum madkv_outcome madkv_count(struct madkv *kv, const struct madkv_range *range, uint64_t *count)
{
    uint8_t last[WIRE_KEY_BYTES_MAX];
    struct client_call call;
    struct madkv_bytes key;
    uint64_t unwanted;
    const char *problem = handle_call_of_range(range, false, last, &call);
    count = count == NULL ? &unwanted : count;
    *count = 0;
    if (problem != NULL)
        return handle_invalid(kv, problem);
    memmove(last, call.value.data, call.value.size); /* it may be in the result that a scan frees */
    struct madkv_range rest = *range;
    do {
        rest.keys_only = rest.one_page = true;
        rest.limit = range->limit == 0 ? 0 : range->limit - *count;
        enum madkv_outcome outcome = madkv_scan_with(kv, &rest);
        if (outcome != MADKV_OK)
            return outcome;
        for (; madkv_next(kv, &key, NULL); ++*count)
            rest = (struct madkv_range){
                .after = key.data, .after_size = key.size, .to = last, .to_size = call.value.size};
    } while (madkv_more(kv) && *count != range->limit);
    return MADKV_OK;
}

/* --- in transactions -------------------------------------------------------------------------- */

/* The writer borrows the room, and never has to grow. */
static struct span encode(const struct wire_range *range, struct madkv_range_room *room)
{
    struct wire_writer out = {.data = room->bytes, .capacity = sizeof room->bytes};
    wire_range_encode(range, &out);
    assert(out.data == room->bytes);
    return wire_writer_span(&out);
}

struct madkv_effect madkv_range_effect(const struct madkv_range *range, bool reverse,
                                       struct madkv_range_room *room)
{
    uint8_t last[WIRE_KEY_BYTES_MAX];
    struct client_call call;
    if (handle_call_of_range(range, reverse, last, &call) != NULL)
        return (struct madkv_effect){.kind = MADKV_DO_SCAN};
    const struct wire_range scan = {.bounds = {call.key, call.value, reverse, call.after},
                                    .keys_only = call.keys_only,
                                    .limit = call.limit,
                                    .page_bytes = WIRE_RANGE_PAGE_BYTES};
    const struct span value = encode(&scan, room), key = wire_range_of(value).bounds.from;
    return (struct madkv_effect){.kind = MADKV_DO_SCAN,
                                 .key = key.data,
                                 .key_size = key.size,
                                 .value = value.data,
                                 .value_size = value.size};
}

static struct madkv_page page_of(const struct wire_range_page *page)
{
    const struct wire_reader *in = &page->pairs;
    const size_t size = wire_read_more(in) ? (size_t)(in->end - in->at) : 0;
    return (struct madkv_page){handle_bytes(span_of(in->at, size)), page->ends_early};
}

struct madkv_page madkv_page_open(struct madkv_bytes page)
{
    const struct wire_range_page opened =
        wire_range_page_open(span_of(page.data, page.size), &(struct wire_range){0});
    return page_of(&opened);
}

bool madkv_page_next(struct madkv_page *page, struct madkv_bytes *key, struct madkv_bytes *value)
{
    struct wire_range_page rest = {wire_reader_of(span_of(page->rest.data, page->rest.size)),
                                   page->ends_early};
    struct wire_range_pair pair;
    const bool found = wire_range_page_next(&rest, &pair);
    *page = page_of(&rest);
    if (found) {
        HANDLE_TELL(key, handle_bytes(pair.key));
        HANDLE_TELL(value, handle_bytes(pair.value));
    }
    return found;
}

struct madkv_guard madkv_range_guard(struct madkv_bytes page, const void *last, size_t last_size,
                                     struct madkv_range_room *room)
{
    struct wire_range guard;
    uint64_t salt;
    const ssize_t size = getrandom(&salt, sizeof salt, 0);
    assert(size == sizeof salt);
    if (wire_range_guard(span_of(page.data, page.size), span_of(last, last_size), salt, &guard) !=
        WIRE_OK)
        return (struct madkv_guard){.kind = MADKV_SAME_RANGE, .key = "", .key_size = 1};
    const struct span value = encode(&guard, room), key = wire_range_of(value).bounds.from;
    return (struct madkv_guard){.kind = MADKV_SAME_RANGE,
                                .key = key.data,
                                .key_size = key.size,
                                .value = value.data,
                                .value_size = value.size};
}

static enum madkv_outcome start_scan(struct madkv *kv, const struct madkv_range *range,
                                     bool reverse, uint64_t *call)
{
    uint8_t last[WIRE_KEY_BYTES_MAX];
    struct client_call scan;
    const char *problem = handle_call_of_range(range, reverse, last, &scan);
    return problem == NULL ? handle_start(kv, &scan, call) : handle_invalid(kv, problem);
}

enum madkv_outcome madkv_start_scan(struct madkv *kv, const struct madkv_range *range,
                                    uint64_t *call)
{
    return start_scan(kv, range, false, call);
}

enum madkv_outcome madkv_start_scan_reverse(struct madkv *kv, const struct madkv_range *range,
                                            uint64_t *call)
{
    return start_scan(kv, range, true, call);
}
