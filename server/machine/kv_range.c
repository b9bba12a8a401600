#include "server/machine/kv_range.h"

#include "server/machine/kv_locks.h"
#include "server/store/kv_view.h"

static void visit_pairs(struct kv_store *store, const struct wire_bounds *bounds,
                        smr_base_visit *visit, void *context)
{
    (store->view == NULL ? kv_store_scan : kv_view_scan)(store, bounds, visit, context);
}

static struct wire_range_pair pair_of(struct span key, struct span stored)
{
    struct kv_head head;
    const struct span value = kv_value_read(stored, &head);
    return (struct wire_range_pair){key, value, head.version, value.size};
}

/* --- guards ----------------------------------------------------------------------------------- */

struct summing {
    const struct wire_range *guard;
    struct wire_digest digest; /* of the pairs so far */
};

static bool sum_pair(void *context, struct span key, struct span stored)
{
    struct summing *self = context;
    const struct wire_range_pair pair = pair_of(key, stored);
    struct wire_digest rest = self->guard->digest;
    wire_digest_add(&self->digest, self->guard->salt, &pair);
    return wire_digest_subtract(&rest, &self->digest);
}

struct wire_digest kv_range_digest(struct kv_store *store, const struct wire_range *guard)
{
    struct summing summing = {.guard = guard};
    visit_pairs(store, &guard->bounds, sum_pair, &summing);
    return summing.digest;
}

bool kv_range_holds(struct kv_store *store, const struct wire_range *guard)
{
    const struct wire_digest own = kv_range_digest(store, guard);
    struct wire_digest rest = guard->digest;
    return wire_digest_subtract(&rest, &own) && (guard->is_partial || wire_digest_is_empty(&rest));
}

/* --- scans ------------------------------------------------------------------------------------ */

struct scanning {
    struct wire_range_filler page;
    struct kv_scanned *scanned;
};

static bool add_pair(void *context, struct span key, struct span stored)
{
    struct scanning *self = context;
    const struct wire_range_pair pair = pair_of(key, stored);
    if (!wire_range_page_add(&self->page, &pair))
        return false;
    self->scanned->bytes += key.size + pair.size;
    if (++self->scanned->count > WIRE_RANGE_KEYS_MAX || self->scanned->bytes > WIRE_RANGE_BYTES_MAX)
        wire_range_page_cut(&self->page);
    return !self->page.ends_early;
}

static struct span last_key(struct span bytes)
{
    struct wire_range_page page = wire_range_page_open(bytes, &(struct wire_range){0});
    struct wire_range_pair pair = {0};
    while (wire_range_page_next(&page, &pair))
        continue;
    return pair.key;
}

struct wire_bounds kv_range_scan(struct kv_store *store, const struct wire_range *scan,
                                 struct kv_scanned *scanned, struct wire_writer *page)
{
    struct scanning scanning = {wire_range_page_begin(scan, page), scanned};
    struct wire_bounds covered = scan->bounds;
    visit_pairs(store, &scan->bounds, add_pair, &scanning);
    if (scanning.page.ends_early)
        wire_bounds_end_at(&covered, last_key(wire_writer_span(page)));
    return covered;
}

/* --- the call SCAN ---------------------------------------------------------------------------- */

/* The page of one answer to a Scan while it fills. */
struct page {
    const struct wire_kv_call *call; /* what was asked for */
    struct wire_writer *pairs;       /* encoded so far */
    uint32_t count;                  /* how many */
    size_t bytes;                    /* of their keys and values */
    bool more;                       /* the range goes on behind them */
    bool stops;                      /* a deal keeps a key of the range, ... */
    struct span stop;                /* ... of which this is the first: the page ends before it */
};

static bool take_pair(void *context, struct span key, struct span stored)
{
    struct page *page = context;
    struct span value = page->call->keys_only ? span_of(NULL, 0) : kv_value_of(stored);
    if (page->bytes >= (size_t)WIRE_SCAN_PAGE_BYTES || page->count == WIRE_SCAN_PAGE_COUNT ||
        (page->call->limit != 0 && page->count == page->call->limit) ||
        (page->stops && wire_scan_order(page->call->reverse, key, page->stop) >= 0)) {
        page->more = true;
        return false;
    }
    wire_kv_page_add(page->pairs, key, value);
    page->bytes += key.size + value.size;
    page->count++;
    return true;
}

/* Only the next pair may have to wait for a deal: what is before it is answered. */
enum wire_status kv_range_answer_scan(struct kv_store *store, const struct wire_kv_call *call,
                                      struct wire_writer *pairs, struct wire_writer *answer)
{
    const struct wire_bounds bounds = wire_kv_bounds(call);
    struct page page = {.call = call, .pairs = pairs};
    wire_writer_clear(pairs);
    if (store->deals.kept_count != 0)
        page.stops = kv_locks_seek(store, &bounds, &page.stop);
    if (!store->share.owns_none && /* else it would pass over all copies */
        kv_store_scan_page(store, &bounds, take_pair, &page))
        page.more = true;
    if (page.stops && page.count == 0)
        return SMR_NOT_NOW;
    wire_kv_page_begin(answer, page.more || page.stops, page.count);
    wire_write_raw(answer, wire_writer_span(pairs));
    return WIRE_STATUS_OK;
}

/* --- all ranges of a call --------------------------------------------------------------------- */

static bool is_owned(const struct kv_share *share, const struct wire_range *range)
{
    if (range->share != 0)
        return range->share == share->hash;
    return share->owns_all || (share->now.tags && wire_bounds_have_one_tag(&range->bounds) &&
                               kv_share_owns(share, range->bounds.from));
}

bool kv_ranges_are_owned(const struct kv_share *share, const struct wire_check *check)
{
    struct wire_range range;
    for (size_t i = 0; wire_check_next_range(check, &i, &range);)
        if (!is_owned(share, &range))
            return false;
    return true;
}

/* Goes through the bounds that the ranges of a call cover. */
struct coverage {
    size_t index;              /* as of wire_check_next_range */
    struct kv_scanned scanned; /* as when the call runs, so that the pages end at the same keys */
    struct wire_writer page;   /* scratch */
    struct wire_bounds bounds; /* of the range at hand */
};

static bool next_covered(struct kv_store *store, const struct wire_check *check,
                         struct coverage *self)
{
    struct wire_range range;
    if (!wire_check_next_range(check, &self->index, &range))
        return false;
    const bool is_guard = self->index <= check->guard_count;
    self->bounds =
        is_guard ? range.bounds : kv_range_scan(store, &range, &self->scanned, &self->page);
    return true;
}

/* Only a lock within the whole bounds makes it worth finding out where the pages end. */
bool kv_ranges_are_blocked(struct kv_store *store, const struct wire_check *check)
{
    struct wire_range range;
    struct span key;
    bool may_be = false, is_blocked = false;
    for (size_t i = 0; !may_be && wire_check_next_range(check, &i, &range);)
        may_be = kv_locks_seek(store, &range.bounds, &key);
    struct coverage covered = {0};
    while (may_be && !is_blocked && next_covered(store, check, &covered))
        is_blocked = kv_locks_seek(store, &covered.bounds, &key);
    wire_writer_free(&covered.page);
    return is_blocked;
}

static bool lock_if_expiring(void *keys, struct span key, struct span stored)
{
    if (kv_value_expiry(stored) != 0)
        kv_prepared_add(&(struct kv_prepared_key){.use = KV_USE_HOLDS, .key = key}, keys);
    return true;
}

void kv_ranges_lock(struct kv_store *store, const struct wire_check *check,
                    struct wire_writer *keys)
{
    struct coverage covered = {0};
    while (next_covered(store, check, &covered)) {
        const struct kv_prepared_key lock = {
            .use = KV_USE_READS, .key = covered.bounds.from, .value = covered.bounds.to};
        kv_prepared_add(&lock, keys);
        if (store->expiring > 0)
            kv_store_scan(store, &covered.bounds, lock_if_expiring, keys);
    }
    wire_writer_free(&covered.page);
}

uint32_t kv_ranges_weight(const struct wire_check *check)
{
    struct wire_range range;
    uint64_t weight = 0;
    for (size_t i = 0; wire_check_next_range(check, &i, &range);)
        weight += range.page_bytes + range.digest.bytes + range.digest.count * KV_PAIR_WEIGHT;
    return (uint32_t)weight;
}
