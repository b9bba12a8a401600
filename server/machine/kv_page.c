#include "server/machine/kv_page.h"

#include "server/machine/kv_move.h"
#include "server/store/kv_expiring.h"
#include "server/store/kv_value.h"

/* The applier does nothing else while it reads. */
enum { READ_PAIRS_MAX = 2048, READ_BYTES_MAX = 1024 * 1024 };

/* A page while it fills. */
struct filling {
    const struct kv_share *share; /* of the source */
    struct wire_writer *pairs;    /* so far */
    size_t pair_count;            /* how many */
    struct wire_cursor *cursor;   /* the last key that was read */
    size_t read_count;            /* pairs that were read, moving or not */
    uint64_t read_bytes;          /* of them */
    uint64_t read_bytes_max;      /* no more are read after so many */
    uint64_t indexed_ms;          /* as of kv_sweep_indexed_until */
    bool is_full;                 /* a key is left for the next page */
};

/* The first pair always fits. */
static bool has_room(const struct filling *self, size_t bytes)
{
    return self->read_count == 0 ||
           (self->read_count < READ_PAIRS_MAX && self->read_bytes < self->read_bytes_max &&
            self->pair_count < WIRE_MOVE_PAGE_COUNT &&
            self->pairs->size + bytes <= WIRE_MOVE_PAGE_BYTES);
}

/* stored: no bytes if there is no such pair. */
static bool add_pair(void *context, struct span key, struct span stored)
{
    struct filling *self = context;
    struct kv_head head;
    self->is_full = !has_room(self, key.size + stored.size);
    if (self->is_full)
        return false;
    self->read_count++;
    self->read_bytes += key.size + stored.size;
    wire_cursor_set(self->cursor, key);
    if (!kv_share_moves(self->share, key))
        return true;
    struct wire_moved_pair pair = {.key = key, .is_there = stored.size > 0};
    pair.value = kv_value_read(stored, &head);
    pair.version = head.version;
    pair.expiry = head.expiry;
    wire_moved_pair_add(&pair, self->pairs);
    self->pair_count++;
    return true;
}

/* Skips the changed keys that the walk has not reached: the walk will copy their newest values. */
static void read_round(struct kv_store *store, struct filling *filling, struct wire_page *page)
{
    struct wire_bookmark *at = &page->behind;
    const struct kv_record *noted =
        kv_tree_seek(&store->share.closed, wire_cursor_key(&at->noted), true);
    filling->cursor = &at->noted;
    while (noted != NULL &&
           (at->has_walked || span_compare(noted->key, wire_cursor_key(&at->walked)) <= 0) &&
           add_pair(filling, noted->key, kv_store_stored(store, noted->key)))
        noted = kv_tree_next(noted);
    at->is_amid_round = filling->is_full;
}

static void read_walk(struct kv_store *store, struct filling *filling, struct wire_page *page)
{
    const struct wire_cursor from = page->behind.walked;
    filling->cursor = &page->behind.walked;
    kv_store_walk(store, wire_cursor_key(&from), true, span_of(NULL, 0), add_pair, filling);
    page->behind.has_walked = !filling->is_full;
    page->read_bytes = filling->read_bytes;
}

/* Returns false if the page is full. */
static bool renew(struct kv_store *store, struct filling *filling, struct wire_bookmark *at,
                  struct smr_expiry entry)
{
    if (!add_pair(filling, entry.key, kv_store_stored(store, entry.key)))
        return false;
    at->renewed_ms = entry.time_ms;
    return true;
}

static void renew_up_to(struct wire_bookmark *at, struct smr_expiry place)
{
    at->renewed_ms = place.time_ms;
    wire_cursor_set(&at->renewed, place.key);
}

static void renew_from_memory(struct kv_store *store, struct filling *filling,
                              struct wire_bookmark *at, uint64_t until_ms)
{
    const struct kv_due_entry *entry =
        kv_due_behind(&store->due, at->renewed_ms, wire_cursor_key(&at->renewed));
    for (; entry != NULL && entry->expiry < until_ms; entry = kv_due_next(entry))
        if (!renew(store, filling, at, (struct smr_expiry){entry->expiry, entry->key}))
            return;
    renew_up_to(at, (struct smr_expiry){.time_ms = until_ms});
}

/* The renewal stands still while the base has no index, as after a snapshot. */
static void renew_from_base(struct kv_store *store, struct filling *filling,
                            struct wire_bookmark *at, uint64_t until_ms)
{
    const struct smr_expiry after = {at->renewed_ms, wire_cursor_key(&at->renewed)};
    struct kv_expiring *list = kv_expiring_list(store, after, until_ms);
    size_t done = 0;
    if (list == NULL)
        return;
    while (done < list->count && renew(store, filling, at, list->entries[done]))
        done++;
    if (done == list->count)
        renew_up_to(at, list->end);
    kv_expiring_free(&list);
}

static void read_renewal(struct kv_store *store, struct filling *filling, struct wire_page *page)
{
    struct wire_bookmark *at = &page->behind;
    const uint64_t until_ms = page->time_ms + WIRE_RENEW_AHEAD_MS;
    filling->cursor = &at->renewed;
    if (at->renewed_ms >= until_ms)
        return;
    if (at->renewed_ms < filling->indexed_ms)
        renew_from_memory(store, filling, at,
                          until_ms < filling->indexed_ms ? until_ms : filling->indexed_ms);
    else
        renew_from_base(store, filling, at, until_ms);
}

static void read_page(struct kv_store *store, struct filling *filling, struct wire_page *page)
{
    struct wire_bookmark *at = &page->behind;
    if (at->round != store->share.now.round) {
        at->round = store->share.now.round;
        at->is_amid_round = true;
        at->noted = (struct wire_cursor){0};
    }
    if (at->is_amid_round)
        read_round(store, filling, page);
    else if (!at->has_walked)
        read_walk(store, filling, page);
    else if (at->is_renewing)
        read_renewal(store, filling, page);
}

void kv_page_answer(struct kv_store *store, const struct kv_sweep *sweep,
                    const struct wire_page_ask *ask, struct wire_writer *pairs,
                    struct wire_writer *answer)
{
    struct wire_share share = kv_move_share(store);
    struct wire_page page = {
        .behind = ask->bookmark, .time_ms = store->asked_ms, .total_bytes = store->bytes};
    struct filling filling = {.share = &store->share, .pairs = pairs};
    filling.indexed_ms = kv_sweep_indexed_until(sweep, store);
    filling.read_bytes_max = ask->read_bytes < READ_BYTES_MAX ? ask->read_bytes : READ_BYTES_MAX;
    wire_writer_clear(pairs);
    if (share.id == ask->id && share.phase == WIRE_PHASE_OFFERS)
        read_page(store, &filling, &page);
    page.pairs = wire_writer_span(pairs);
    wire_page_answer_encode(&share, &page, answer);
}
