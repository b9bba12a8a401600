#include "server/machine/kv_move.h"

#include "server/store/kv_value.h"

enum {
    /* The applier does nothing else during a PURGE. It ends after so many ... */
    PURGE_KEYS = 256,          /* ... foreign pairs, ... */
    PURGE_PAIRS = 2048,        /* ... or pairs of any kind, ... */
    PURGE_BYTES = 1024 * 1024, /* ... or bytes of them */
    NOTED_KEY_BYTES = 32,      /* what a noted key counts beside its own bytes */
};

/* Stands for the lag before the first copy with an expiry. Lower than any real one. */
#define NO_LAG INT64_MIN

/* --- phases ----------------------------------------------------------------------------------- */

static bool is_in(const struct kv_share *share, uint64_t id, enum wire_move_phase phase)
{
    return share->now.id == id && share->now.phase == phase;
}

static void hold_until(struct kv_store *store, uint64_t until_ms)
{
    store->deals.turns += store->share.held_until_ms != 0 && until_ms == 0;
    store->share.held_until_ms = until_ms;
}

static void begin_purge(struct kv_share *share)
{
    share->is_purging = true;
    share->purged = (struct wire_cursor){0};
}

/* Every phase begins without notes, a hold or a bookmark. */
static void become(struct kv_store *store, enum wire_move_phase phase)
{
    struct kv_share *share = &store->share;
    hold_until(store, 0);
    kv_share_forget_notes(share);
    share->now.phase = phase;
    share->now.round = share->now.copies = share->now.read_bytes = share->now.total_bytes = 0;
    share->now.bookmark = (struct wire_bookmark){0};
    share->soonest_ms = 0;
    share->lag_ms = 0;
    kv_share_revise(share);
}

/* Aborts the last move, unless the slots have changed their owner. */
static void break_off(struct kv_store *store)
{
    struct kv_share *share = &store->share;
    if (share->now.phase == WIRE_PHASE_TAKES && share->now.foreign.records > 0)
        begin_purge(share);
    if (share->now.phase == WIRE_PHASE_TAKES || share->now.phase == WIRE_PHASE_OFFERS)
        become(store, WIRE_PHASE_NONE);
}

static void drop(struct kv_store *store, uint64_t id)
{
    if (id >= store->share.now.id)
        break_off(store);
    if (id <= store->share.now.id)
        return;
    store->share.now.id = id;
    become(store, WIRE_PHASE_NONE);
}

/* Returns true if the source owns all of the slots, or the target none of them. A partition adopts
 * another rule for tags only if that changes the owner of no key. */
static bool fits(const struct kv_share *share, const struct wire_move *move)
{
    struct wire_slots owned = share->now.owned;
    bool takes = move->step == WIRE_MOVE_TAKE;
    if (move->tags != share->now.tags && wire_slots_count(&owned) % WIRE_HASH_SLOT_COUNT != 0)
        return false;
    wire_slots_keep(&owned, &move->slots);
    return takes ? !share->is_purging && wire_slots_count(&owned) == 0
                 : wire_slots_equal(&owned, &move->slots);
}

/* OFFER and TAKE. The managers give a higher id only once the move before is over. */
static void begin(struct kv_store *store, const struct wire_move *move)
{
    struct kv_share *share = &store->share;
    if (move->id <= share->now.id)
        return;
    break_off(store);
    if (!fits(share, move))
        return;
    share->now.id = move->id;
    share->now.other = move->other;
    share->now.moving = move->slots;
    share->now.tags = move->tags;
    become(store, move->step == WIRE_MOVE_TAKE ? WIRE_PHASE_TAKES : WIRE_PHASE_OFFERS);
}

/* Ends the move, and all snapshots. Watchers of its keys cannot resume from an earlier place. */
static void pass_slots(struct kv_store *store, uint64_t place, enum wire_move_phase phase)
{
    become(store, phase);
    kv_undo_stop(&store->undo);
    kv_history_part(&store->history, place, &store->share.now.moving);
}

/* --- the source ------------------------------------------------------------------------------- */

void kv_move_tend(struct kv_store *store)
{
    const struct kv_share *share = &store->share;
    uint64_t keys = share->open.count + share->closed.count;
    if (store->now_ms >= share->held_until_ms)
        hold_until(store, 0);
    if (share->open.bytes + share->closed.bytes + keys * NOTED_KEY_BYTES > WIRE_NOTED_BYTES_MAX)
        break_off(store);
}

static void note(struct kv_store *store, const struct wire_move *move)
{
    struct kv_share *share = &store->share;
    if (move->round == share->now.round + 1) {
        struct kv_tree open = share->open;
        share->open = (struct kv_tree){0};
        kv_share_forget_notes(share);
        share->closed = open;
        share->now.round++;
    }
    if (move->round == share->now.round)
        hold_until(store, move->hold_ms == 0 ? 0 : store->now_ms + move->hold_ms);
}

/* Returns the oldest prepared part that locks a range or a moving key, or NULL. */
static const struct kv_prepared *find_prepared(const struct kv_store *store)
{
    const struct kv_prepared *prepared;
    struct kv_prepared_key key;
    TAILQ_FOREACH(prepared, &store->deals.kept, link)
    {
        struct wire_reader keys = wire_reader_of(prepared->keys);
        while (kv_prepared_next(&keys, &key))
            if (kv_prepared_is_range(&key) || kv_share_moves(&store->share, key.key))
                return prepared;
    }
    return NULL;
}

static void give(struct kv_store *store, uint64_t place, const struct wire_move *move)
{
    struct kv_share *share = &store->share;
    if (move->round != share->now.round || share->open.count != 0 || find_prepared(store) != NULL)
        return;
    wire_slots_remove(&share->now.owned, &share->now.moving);
    kv_share_recount(share, &(struct wire_tally){0}, &move->copied);
    share->now.version = kv_store_version(store, place);
    share->now.time_ms = store->now_ms;
    begin_purge(share);
    pass_slots(store, place, WIRE_PHASE_GAVE);
}

/* --- the target ------------------------------------------------------------------------------- */

/* Returns the expiry of a copy in this partition's log time, and notes how far it lags. */
static uint64_t carry_expiry(struct kv_store *store, uint64_t expiry, uint64_t source_ms)
{
    struct kv_share *share = &store->share;
    if (expiry == 0)
        return 0;
    if (expiry <= source_ms)
        return store->now_ms > 0 ? store->now_ms : 1;
    uint64_t carried = kv_expiry_after(expiry - source_ms, store->now_ms);
    int64_t lag_ms = (int64_t)carried - (int64_t)expiry;
    if (share->soonest_ms == 0 || lag_ms > share->lag_ms)
        share->lag_ms = lag_ms;
    if (lag_ms > share->renewed_lag_ms)
        share->renewed_lag_ms = lag_ms;
    if (share->soonest_ms == 0 || expiry < share->soonest_ms)
        share->soonest_ms = expiry;
    return carried;
}

static void copy_page(struct kv_store *store, const struct wire_page *page,
                      struct wire_writer *room)
{
    struct wire_share *now = &store->share.now;
    struct wire_reader pairs = wire_reader_of(page->pairs);
    struct wire_moved_pair pair;
    while (wire_moved_pair_next(&pairs, &pair)) {
        struct kv_head head = {pair.version, carry_expiry(store, pair.expiry, page->time_ms)};
        kv_store_set(store, pair.key,
                     pair.is_there ? kv_value_store(&head, pair.value, room) : span_of(NULL, 0));
    }
    now->copies++;
    now->bookmark = page->behind;
    now->read_bytes += page->read_bytes;
    now->total_bytes = page->total_bytes;
}

/* Begins a renewal. It raises `copies`, so that a page that was read before it is ignored. */
static void renew(struct kv_share *share, const struct wire_move *move)
{
    struct wire_bookmark *at = &share->now.bookmark;
    if (move->copies != share->now.copies || !at->has_walked)
        return;
    share->now.copies++;
    share->renewed_lag_ms = NO_LAG;
    at->is_renewing = true;
    at->renewed_ms = 0;
    at->renewed = (struct wire_cursor){0};
}

static bool has_only_moving_keys(const struct kv_share *share, const struct wire_page *page)
{
    struct wire_reader pairs = wire_reader_of(page->pairs);
    struct wire_moved_pair pair;
    while (wire_moved_pair_next(&pairs, &pair))
        if (!kv_share_moves(share, pair.key))
            return false;
    return true;
}

/* Returns the log time until every copy has expired whose original had expired at GIVE. */
static uint64_t time_to_wait(const struct kv_store *store, uint64_t given_ms)
{
    const struct kv_share *share = &store->share;
    bool is_renewed = given_ms < share->now.bookmark.renewed_ms;
    int64_t lag_ms = is_renewed ? share->renewed_lag_ms : share->lag_ms;
    if (share->soonest_ms == 0 || share->soonest_ms > given_ms || lag_ms == NO_LAG)
        return 0;
    uint64_t gone_ms = given_ms + (uint64_t)lag_ms;
    return gone_ms > store->now_ms ? gone_ms - store->now_ms : 0;
}

bool kv_move_copy(struct kv_store *store, const struct wire_copy *copy, struct wire_writer *room,
                  struct wire_writer *answer)
{
    const struct kv_share *share = &store->share;
    if (copy->page.behind.is_renewing && !share->now.bookmark.is_renewing)
        return false;
    if (is_in(share, copy->id, WIRE_PHASE_TAKES) && copy->copies == share->now.copies) {
        if (!has_only_moving_keys(share, &copy->page))
            return false;
        copy_page(store, &copy->page, room);
    }
    struct wire_share told = kv_move_share(store);
    told.wait_ms = time_to_wait(store, copy->page.time_ms);
    wire_share_write(&told, answer);
    return true;
}

/* Applies OWN and returns 0, or returns the log time that it still has to wait. */
static uint64_t own(struct kv_store *store, uint64_t place, const struct wire_move *move)
{
    struct kv_share *share = &store->share;
    uint64_t wait_ms = time_to_wait(store, move->time_ms);
    if (wait_ms > 0)
        return wait_ms;
    kv_store_raise_versions(store, place, move->version);
    wire_slots_join(&share->now.owned, &share->now.moving);
    share->now.foreign = (struct wire_tally){0};
    pass_slots(store, place, WIRE_PHASE_TOOK);
    return 0;
}

/* --- leftovers -------------------------------------------------------------------------------- */

/* One PURGE while it walks. */
struct purge {
    struct kv_share *share;  /* knows which pairs are foreign, and how far the walk is */
    struct wire_writer keys; /* of the foreign pairs so far */
    size_t key_count;        /* how many */
    size_t pair_count;       /* pairs of any kind so far */
    size_t bytes;            /* of their values */
    bool is_full;            /* the walk stopped before the end */
};

static bool visit_pair(void *context, struct span key, struct span stored)
{
    struct purge *purge = context;
    if (!kv_share_owns(purge->share, key)) {
        wire_write_bin(&purge->keys, key);
        purge->key_count++;
    }
    purge->bytes += stored.size;
    purge->is_full = ++purge->pair_count == PURGE_PAIRS || purge->key_count == PURGE_KEYS ||
                     purge->bytes >= PURGE_BYTES;
    if (purge->is_full)
        wire_cursor_set(&purge->share->purged, key);
    return !purge->is_full;
}

static void purge_some(struct kv_store *store)
{
    struct kv_share *share = &store->share;
    const struct wire_cursor from = share->purged;
    struct purge purge = {.share = share};
    kv_store_walk(store, wire_cursor_key(&from), true, span_of(NULL, 0), visit_pair, &purge);
    struct wire_reader keys = wire_reader_of(wire_writer_span(&purge.keys));
    while (wire_read_more(&keys))
        kv_store_set(store, wire_read_bin(&keys, WIRE_KEY_BYTES_MAX), span_of(NULL, 0));
    wire_writer_free(&purge.keys);
    if (purge.is_full)
        return;
    share->is_purging = false;
    share->now.foreign = (struct wire_tally){0};
}

/* --- steps ------------------------------------------------------------------------------------ */

struct wire_share kv_move_share(const struct kv_store *store)
{
    struct wire_share told = store->share.now;
    const struct kv_prepared *prepared =
        told.phase == WIRE_PHASE_OFFERS ? find_prepared(store) : NULL;
    told.open_deals = store->deals.open_count;
    told.kept_ms = prepared == NULL ? 0 : store->now_ms - prepared->since_ms + 1;
    return told;
}

void kv_move_step(struct kv_store *store, uint64_t place, const struct wire_move *move,
                  struct wire_writer *answer)
{
    const struct kv_share *share = &store->share;
    uint64_t wait_ms = 0;
    if (move->step == WIRE_MOVE_OFFER || move->step == WIRE_MOVE_TAKE)
        begin(store, move);
    else if (move->step == WIRE_MOVE_NOTE && is_in(share, move->id, WIRE_PHASE_OFFERS))
        note(store, move);
    else if (move->step == WIRE_MOVE_GIVE && is_in(share, move->id, WIRE_PHASE_OFFERS))
        give(store, place, move);
    else if (move->step == WIRE_MOVE_OWN && is_in(share, move->id, WIRE_PHASE_TAKES))
        wait_ms = own(store, place, move);
    else if (move->step == WIRE_MOVE_RENEW && is_in(share, move->id, WIRE_PHASE_TAKES))
        renew(&store->share, move);
    else if (move->step == WIRE_MOVE_DROP)
        drop(store, move->id);
    else if (move->step == WIRE_MOVE_PURGE && share->is_purging)
        purge_some(store);
    assert(!share->is_purging || share->now.phase != WIRE_PHASE_TAKES);
    struct wire_share told = kv_move_share(store);
    told.wait_ms = wait_ms;
    wire_share_write(&told, answer);
}
