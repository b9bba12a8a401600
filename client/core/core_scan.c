/* Scans of the client core: a key range lies in every partition, so every partition is asked, side
 * by side and a page at a time; the pages are merged into one result in byte order, or its reverse. Only the owner
 * is asked where the range can hold just one key, or one hash tag. See core_inside.h.
 *
 * A part that has run out of pairs and has more pages stops the merge until its next page is there,
 * so besides the result there is one page per partition in memory. The next page begins behind the
 * last key of the one before, so however often a page is asked for no key comes twice.
 *
 * Each question names the hash slots that the client expects of the partition. If they have moved, the scan drops the
 * pages that it has not merged, and goes on behind its last key by the new table. A client without managers has no table:
 * it names all slots, so that one partition of several refuses.
 *
 * A scan that is to end early asks for no more than it needs. Servers of older versions do not understand that, and
 * are asked for whole pages; the oldest have no keys with NUL bytes, and refuse a range that begins there. If a
 * partition's slots have moved, the client always names them: only servers that understand this take part in moves. */
#include "client/core/core_inside.h"

#include <assert.h>
#include <stdlib.h>

static struct wire_bounds bounds_of(const struct call *call)
{
    return (struct wire_bounds){call->key, call->value, call->reverse, call->after};
}

static void ask_page(struct client_core *core, struct call *call, uint32_t index)
{
    struct part *part = &call->scan->parts[index];
    struct wire_kv_call body = {.op = WIRE_KV_SCAN, .key = call->key, .value = call->value};
    uint64_t left = call->limit - call->scan->count;
    body.after = call->after;
    body.reverse = call->reverse;
    if (part->last_size > 0) {
        *(call->reverse ? &body.value : &body.key) = span_of(part->last, part->last_size);
        body.after = true;
    } else if (part->refusals > 1 && span_equal(call->key, span_of("", 1))) {
        body.key = span_text("\1");
    }
    if (part->refusals == 0 || !core->servers[index]->has_founded_slots)
        body.share = core->servers[index]->share;
    const bool needs_all = core->whole_share != 0 && !call->one_partition && part->refusals == 0;
    if (needs_all)
        body.share = core->whole_share;
    if (part->refusals == 0) {
        body.keys_only = call->keys_only;
        body.limit = call->limit != 0 && left < WIRE_SCAN_PAGE_COUNT ? left : 0;
    }
    struct wire_writer bytes = {0};
    wire_kv_call_encode(&body, &bytes);
    part->request =
        request_new(core, REQUEST_FOR_PAGE, WIRE_CALL_READ, index, wire_writer_take(&bytes));
    wire_writer_free(&bytes);
    part->request->call = call;
    part->request->part = index;
    part->request->share = needs_all ? core->whole_share : core->servers[index]->share;
    request_enqueue(core, part->request);
}

/* Whether no two keys fit between the call's bounds. */
static bool has_one_key(const struct call *call)
{
    uint8_t first[WIRE_KEY_BYTES_MAX]; /* the first key that is in the range, if any is */
    size_t size = call->key.size;
    if (call->reverse)
        return span_compare(call->key, call->value) >= 0;
    memcpy(first, call->key.data, size);
    if (call->after && size < sizeof first) {
        first[size++] = 0;
    } else if (call->after) { /* no key is longer: the next one differs in a byte */
        while (size > 0 && first[size - 1] == 0xff)
            size--;
        if (size == 0)
            return true;
        first[size - 1]++;
    }
    return span_compare(span_of(first, size), call->value) >= 0;
}

/* No bytes: none was merged yet. */
static struct span last_merged(const struct scan *scan)
{
    struct span key = span_text(""), value;
    if (scan->count > 0) {
        struct wire_reader in = wire_reader_of(span_of(scan->result.data + scan->last_at, scan->result.size - scan->last_at));
        wire_kv_page_next(&in, &key, &value);
    }
    return key;
}

void scan_start(struct client_core *core, struct call *call)
{
    if (call->scan == NULL)
        call->scan = wire_calloc(1, sizeof *call->scan);
    struct scan *scan = call->scan;
    struct span last = last_merged(scan);
    assert(scan->part_count == 0);
    scan->parts = wire_calloc(core->owner_reach, sizeof *scan->parts);
    scan->part_count = core->owner_reach;
    const struct wire_bounds bounds = bounds_of(call);
    bool asks_one = call->one_partition || has_one_key(call) || (core->shape.has_tags && wire_bounds_have_one_tag(&bounds));
    uint32_t owner = route_group_of_key(core, call->value);
    for (uint32_t i = 0; i < scan->part_count; i++) {
        memcpy(scan->parts[i].last, last.data, last.size);
        scan->parts[i].last_size = (uint16_t)last.size;
        if (asks_one ? i == owner : !core->servers[i]->is_empty)
            ask_page(core, call, i);
    }
}

void scan_halt(struct client_core *core, struct call *call)
{
    struct scan *scan = call->scan;
    for (uint32_t i = 0; i < scan->part_count; i++) {
        if (scan->parts[i].request != NULL)
            request_free(core, &scan->parts[i].request);
        buf_unref(&scan->parts[i].page);
    }
    free(scan->parts);
    scan->parts = NULL;
    scan->part_count = 0;
}

void scan_stop(struct client_core *core, struct call *call)
{
    scan_halt(core, call);
    wire_writer_free(&call->scan->result);
    free(call->scan);
    call->scan = NULL;
}

/* --- pages ------------------------------------------------------------------------------------ */

/* Whether a page is what was asked for: legal pairs, in the range, in order, and some if there is
 * more to come (else the next page would be this one again). */
static bool page_ok(const struct call *call, const struct part *part, struct span page)
{
    bool more;
    struct wire_reader in = wire_kv_page_open(page, &more);
    struct span key, value;
    struct wire_bounds rest = bounds_of(call);
    bool any = false;
    if (part->last_size > 0)
        wire_bounds_go_past(&rest, span_of(part->last, part->last_size));
    while (wire_kv_page_next(&in, &key, &value)) {
        if (!wire_kv_key_ok(key) || !wire_kv_value_ok(value) || !wire_bounds_have(&rest, key))
            return false;
        wire_bounds_go_past(&rest, key);
        any = true;
    }
    return wire_read_end(&in) == WIRE_OK && (any || !more);
}

/* Takes the part's next pair; at the end of a page drops it and asks for the next. */
static void part_next(struct client_core *core, struct call *call, uint32_t index)
{
    struct part *part = &call->scan->parts[index];
    struct span last = part->has_pair ? part->key : span_of(NULL, 0);
    part->has_pair = wire_kv_page_next(&part->unread, &part->key, &part->value);
    if (part->has_pair)
        return;
    if (last.size > 0) {
        memcpy(part->last, last.data, last.size);
        part->last_size = (uint16_t)last.size;
    }
    buf_unref(&part->page);
    if (part->more && call->one_page)
        call->scan->is_cut = true;
    else if (part->more)
        ask_page(core, call, index);
}

/* The part with the next key; part_count: none has a pair, or one must be waited for. */
static uint32_t next_part(const struct scan *scan, bool reverse)
{
    uint32_t found = scan->part_count;
    for (uint32_t i = 0; i < scan->part_count; i++) {
        const struct part *part = &scan->parts[i];
        if (part->request != NULL)
            return scan->part_count;
        if (part->has_pair &&
            (found == scan->part_count || wire_scan_order(reverse, part->key, scan->parts[found].key) < 0))
            found = i;
    }
    return found;
}

static bool is_complete(const struct scan *scan)
{
    for (uint32_t i = 0; i < scan->part_count; i++) {
        if (scan->parts[i].request != NULL || scan->parts[i].has_pair || scan->parts[i].more)
            return false;
    }
    return true;
}

/* A buf that owns what a writer wrote, without a copy of it. */
struct written_buf {
    struct buf base;  /* what others see; first, so that it can be cast back */
    uint8_t *written; /* owned */
};

static void written_release(struct buf *base)
{
    struct written_buf *self = (struct written_buf *)base;
    free(self->written);
    free(self);
}

static struct buf *take_written(struct wire_writer *writer)
{
    if (writer->size == 0)
        return buf_copy(span_text(""));
    struct written_buf *self = wire_calloc(1, sizeof *self);
    self->written = writer->data;
    self->base.data = writer->data;
    self->base.size = writer->size;
    atomic_init(&self->base.refs, 1);
    self->base.release = written_release;
    *writer = (struct wire_writer){0};
    return &self->base;
}

static void merge(struct client_core *core, struct call *call)
{
    struct scan *scan = call->scan;
    uint32_t index;
    while (!scan->is_cut && (index = next_part(scan, call->reverse)) < scan->part_count) {
        struct span value = call->keys_only ? span_of(NULL, 0) : scan->parts[index].value;
        scan->last_at = scan->result.size;
        wire_kv_page_add(&scan->result, scan->parts[index].key, value);
        scan->count++;
        part_next(core, call, index);
        scan->is_cut |= scan->count == call->limit;
    }
    if (scan->result.size > CLIENT_SCAN_BYTES_MAX) {
        call_fail(core, call, CLIENT_REASON_TOO_LARGE);
    } else if (scan->is_cut || is_complete(scan)) {
        struct client_done done = {.found = !is_complete(scan), .result = take_written(&scan->result)};
        call_end(core, call, CLIENT_OK, CLIENT_REASON_NONE, &done);
    }
}

bool scan_page(struct client_core *core, struct request *request, struct span page,
               struct buf *payload)
{
    struct call *call = request->call;
    uint32_t index = request->part;
    struct part *part = &call->scan->parts[index];
    assert(part->request == request && part->page == NULL && !part->has_pair);
    if (!page_ok(call, part, page))
        return false;
    request_free(core, &part->request);
    part->page = buf_ref(payload);
    part->unread = wire_kv_page_open(page, &part->more);
    part_next(core, call, index);
    merge(core, call);
    return true;
}

bool scan_ask_plainly(struct client_core *core, struct request *request)
{
    struct call *call = request->call;
    uint32_t index = request->part;
    struct part *part = &call->scan->parts[index];
    if (part->refusals == 2 || call->reverse)
        return false;
    part->refusals++;
    request_free(core, &part->request);
    ask_page(core, call, index);
    return true;
}
