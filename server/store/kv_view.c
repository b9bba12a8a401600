#include "server/store/kv_view.h"

enum { ENTRY_WORK = 1024, WORK_MAX = 128 * 1024 * ENTRY_WORK };

static void spoil(struct kv_view *view, enum wire_read_state state)
{
    view->state = state > view->state ? state : view->state;
}

/* A scan may pass any number of hidden keys. A new snapshot has none, so the call asks for that. */
static void charge(struct kv_view *view, size_t bytes)
{
    view->work += bytes + view->given.visible.size + view->given.uncertain.size;
    if (view->work > WORK_MAX)
        spoil(view, WIRE_READ_LOST);
}

/* Returns true if a pair with that expiry is still there in the view. */
static bool is_alive(struct kv_store *store, uint64_t expiry)
{
    struct kv_view *view = store->view;
    const struct wire_view *given = &view->given;
    view->is_outdated |= expiry > given->alive_ms && expiry <= store->now_ms;
    if (expiry == 0 || expiry > given->alive_ms)
        return true;
    if (expiry > given->gone_ms)
        spoil(view, WIRE_READ_UNCERTAIN);
    store->meets_end |= expiry > store->now_ms && expiry <= store->asked_ms;
    return false;
}

/* Turns *stored from the key's present value into that of the view. Returns false if it has none. */
static bool undo(struct kv_store *store, struct span key, struct span *stored)
{
    struct kv_view *view = store->view;
    const struct wire_view *given = &view->given;
    const struct kv_undo_entry *entry = kv_undo_find(&store->undo, given, key);
    if (entry != NULL) {
        if (entry->first <= given->last || wire_ids_have(given->uncertain, &entry->deal))
            spoil(view, entry->deal.reign == 0 ? WIRE_READ_UNCERTAIN : WIRE_READ_UNDECIDED);
        *stored = entry->stored;
        view->is_outdated = true;
    }
    return is_alive(store, kv_value_expiry(*stored)) && stored->size > 0;
}

static bool changes_any(const struct kv_prepared *part, const struct wire_bounds *bounds)
{
    struct wire_reader keys = wire_reader_of(part->keys);
    struct kv_prepared_key key;
    while (kv_prepared_next(&keys, &key))
        if (kv_prepared_changes(&key) && wire_bounds_have(bounds, key.key))
            return true;
    return false;
}

static void look_for_parts(struct kv_store *store, const struct wire_bounds *bounds)
{
    struct kv_view *view = store->view;
    struct span locked = bounds->from;
    if (!kv_deals_seek(&store->deals, &locked, false, bounds->to))
        return;
    const struct kv_prepared *part = TAILQ_FIRST(&store->deals.kept);
    for (; part != NULL && !view->meets_part && view->state == WIRE_READ_DONE;
         part = TAILQ_NEXT(part, link)) {
        charge(view, ENTRY_WORK / 8);
        view->meets_part = (wire_ids_have(view->given.visible, &part->deal) ||
                            wire_ids_have(view->given.uncertain, &part->deal)) &&
                           changes_any(part, bounds);
    }
}

struct kv_found kv_view_find(struct kv_store *store, struct span key, bool reads)
{
    struct kv_found found = {0};
    look_for_parts(store, &(struct wire_bounds){.from = key, .to = key});
    const bool has_changed = kv_undo_find(&store->undo, &store->view->given, key) != NULL;
    if (has_changed || reads) {
        if (!has_changed)
            found.value = kv_store_stored(store, key);
        found.is_there = undo(store, key, &found.value);
        return found;
    }
    const bool meets_end = store->meets_end; /* the view's time counts, and not the present */
    found = kv_store_find(store, key, false);
    store->meets_end = meets_end;
    found.is_there = is_alive(store, found.expiry) && found.bytes > 0;
    return found;
}

/* --- ranges ----------------------------------------------------------------------------------- */

/* Merges the keys of the undo log into the store's, since some of them were removed. */
struct merge {
    struct kv_store *store;
    struct wire_bounds covered;       /* by the scan; it ends early if the caller has enough */
    bool has_ended;                   /* early */
    bool has_changed;                 /* the undo log has a further key, ... */
    struct span changed;              /* ... this one */
    smr_base_visit *visit;            /* the caller's */
    void *context;                    /* for it */
    uint8_t last[WIRE_KEY_BYTES_MAX]; /* holds the end of `covered` */
};

static void hand_on(struct merge *self, struct span key, struct span stored)
{
    if (self->has_changed && span_equal(key, self->changed)) {
        struct wire_bounds rest = self->covered;
        charge(self->store->view, ENTRY_WORK);
        wire_bounds_go_past(&rest, key);
        self->has_changed = kv_undo_seek(&self->store->undo, &rest, &self->changed);
    }
    self->has_ended = undo(self->store, key, &stored) && !self->visit(self->context, key, stored);
    self->has_ended |= self->store->view->state != WIRE_READ_DONE;
    if (self->has_ended)
        wire_bounds_end_at(&self->covered,
                           span_of(memcpy(self->last, key.data, key.size), key.size));
}

/* Visits the removed keys before `limit`, or all of them. */
static void visit_removed(struct merge *self, const struct span *limit)
{
    while (!self->has_ended && self->has_changed &&
           (limit == NULL || wire_scan_order(self->covered.reverse, self->changed, *limit) < 0)) {
        self->store->scanned_bytes += KV_PAIR_WEIGHT / 8;
        hand_on(self, self->changed, span_of(NULL, 0));
    }
}

static bool visit_stored(void *context, struct span key, struct span stored)
{
    struct merge *self = context;
    visit_removed(self, &key);
    if (!self->has_ended && !kv_share_hides(&self->store->share, key))
        hand_on(self, key, stored);
    return !self->has_ended;
}

void kv_view_scan(struct kv_store *store, const struct wire_bounds *bounds, smr_base_visit *visit,
                  void *context)
{
    struct merge merge = {.store = store, .covered = *bounds, .visit = visit, .context = context};
    merge.has_changed = kv_undo_seek(&store->undo, bounds, &merge.changed);
    kv_store_scan_all(store, bounds, visit_stored, &merge);
    visit_removed(&merge, NULL);
    look_for_parts(store, &merge.covered);
}
