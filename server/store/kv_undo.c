#include "server/store/kv_undo.h"

#include <assert.h>
#include <stdlib.h>

static int entry_compare(const struct kv_undo_entry *a, const struct kv_undo_entry *b)
{
    const int order = span_compare(a->key, b->key);
    return order != 0 ? order : (a->serial > b->serial) - (a->serial < b->serial);
}

RB_PROTOTYPE(kv_undo_tree, kv_undo_entry, by_key, entry_compare)
RB_GENERATE(kv_undo_tree, kv_undo_entry, by_key, entry_compare)

/* The entries on both sides of a point in the tree; NULL: there is none. */
struct neighbours {
    struct kv_undo_entry *below, *above;
};

/* The point lies behind the key's entries that end at `place` or earlier. No command has place 0. */
static struct neighbours neighbours_of(const struct kv_undo *self, struct span key, uint64_t place)
{
    struct neighbours found = {0};
    for (struct kv_undo_entry *at = RB_ROOT(&self->tree); at != NULL;) {
        const int order = span_compare(at->key, key);
        const bool is_below = order < 0 || (order == 0 && at->last <= place);
        *(is_below ? &found.below : &found.above) = at;
        at = is_below ? RB_RIGHT(at, by_key) : RB_LEFT(at, by_key);
    }
    return found;
}

static size_t size_of(struct span key, struct span stored)
{
    return sizeof(struct kv_undo_entry) + key.size + stored.size;
}

/* --- starting and stopping -------------------------------------------------------------------- */

void kv_undo_mark(struct kv_undo *self, uint64_t id, uint64_t until_ms)
{
    assert(id != 0);
    if (self->id == 0) {
        self->id = id;
        self->since = self->place;
        STAILQ_INIT(&self->entries);
    }
    self->marked_at = self->place;
    if (until_ms > self->until_ms)
        self->until_ms = until_ms;
}

void kv_undo_renew(struct kv_undo *self, const struct wire_view *view, uint64_t now_ms)
{
    const uint64_t period = now_ms / WIRE_SNAPSHOT_MS;
    struct kv_undo_readers *readers = &self->readers[period % 2];
    if (!readers->any || readers->period != period || view->first < readers->first)
        *readers = (struct kv_undo_readers){.period = period, .first = view->first, .any = true};
    if (now_ms + WIRE_SNAPSHOT_MS > self->until_ms)
        self->until_ms = now_ms + WIRE_SNAPSHOT_MS;
}

static bool is_needed(const struct kv_undo *self, const struct kv_undo_entry *entry,
                      uint64_t now_ms)
{
    for (const struct kv_undo_readers *at = self->readers; at < self->readers + 2; at++)
        if (at->any && now_ms / WIRE_SNAPSHOT_MS <= at->period + 1 && entry->last > at->first)
            return true;
    return now_ms <= entry->until_ms;
}

void kv_undo_stop(struct kv_undo *self)
{
    for (struct kv_undo_entry *at = STAILQ_FIRST(&self->entries), *next; at != NULL; at = next) {
        next = STAILQ_NEXT(at, by_age);
        free(at);
    }
    *self = (struct kv_undo){.place = self->place, .cut_id = self->cut_id, .cut_at = self->cut_at};
}

static void drop_oldest(struct kv_undo *self)
{
    struct kv_undo_entry *oldest = STAILQ_FIRST(&self->entries);
    STAILQ_REMOVE_HEAD(&self->entries, by_age);
    RB_REMOVE(kv_undo_tree, &self->tree, oldest);
    self->bytes -= size_of(oldest->key, oldest->stored);
    if (oldest->last > self->since)
        self->since = oldest->last;
    free(oldest);
    if (self->since > self->marked_at)
        kv_undo_stop(self);
}

void kv_undo_advance(struct kv_undo *self, uint64_t place, uint64_t now_ms)
{
    self->place = place;
    if (self->id != 0 && now_ms > self->until_ms)
        kv_undo_stop(self);
    while (self->bytes > 0 && !is_needed(self, STAILQ_FIRST(&self->entries), now_ms))
        drop_oldest(self);
}

/* --- changes ---------------------------------------------------------------------------------- */

/* A part's change needs an entry of its own, since a view may name that part. */
bool kv_undo_extend(struct kv_undo *self, struct span key)
{
    struct kv_undo_entry *newest = neighbours_of(self, key, UINT64_MAX).below;
    const bool extends = newest != NULL && span_equal(newest->key, key) &&
                         newest->first > self->marked_at && newest->deal.reign == 0 &&
                         self->deal.reign == 0;
    if (extends)
        newest->last = self->place;
    return extends;
}

void kv_undo_add(struct kv_undo *self, struct span key, struct span stored)
{
    assert(self->id != 0);
    struct kv_undo_entry *entry = wire_alloc(size_of(key, stored));
    *entry = (struct kv_undo_entry){.serial = ++self->serial,
                                    .first = self->place,
                                    .last = self->place,
                                    .deal = self->deal,
                                    .until_ms = self->until_ms,
                                    .key = span_of(entry->bytes, key.size),
                                    .stored = span_of(entry->bytes + key.size, stored.size)};
    memcpy(entry->bytes, key.data, key.size);
    if (stored.size > 0)
        memcpy(entry->bytes + key.size, stored.data, stored.size);
    RB_INSERT(kv_undo_tree, &self->tree, entry);
    STAILQ_INSERT_TAIL(&self->entries, entry, by_age);
    self->bytes += size_of(key, stored);
    while (self->bytes > WIRE_UNDO_BYTES_MAX) {
        self->cut_id = self->id;
        self->cut_at = STAILQ_FIRST(&self->entries)->last;
        drop_oldest(self);
    }
}

/* --- reads ------------------------------------------------------------------------------------ */

bool kv_undo_serves(const struct kv_undo *self, const struct wire_view *view)
{
    return self->id != 0 && view->undo_id == self->id && view->first >= self->since &&
           view->last <= self->place;
}

bool kv_undo_has_cut(const struct kv_undo *self, const struct wire_view *view)
{
    return view->undo_id != 0 && view->undo_id == self->cut_id && view->first < self->cut_at;
}

const struct kv_undo_entry *kv_undo_find(const struct kv_undo *self, const struct wire_view *view,
                                         struct span key)
{
    struct kv_undo_entry *entry = neighbours_of(self, key, view->first).above;
    for (; entry != NULL && span_equal(entry->key, key); entry = RB_NEXT(kv_undo_tree, NULL, entry))
        if (!wire_ids_have(view->visible, &entry->deal))
            return entry;
    return NULL;
}

bool kv_undo_seek(const struct kv_undo *self, const struct wire_bounds *bounds, struct span *key)
{
    const uint64_t place = bounds->reverse == bounds->after ? 0 : UINT64_MAX;
    const struct neighbours near = neighbours_of(self, wire_bounds_start(bounds), place);
    const struct kv_undo_entry *entry = bounds->reverse ? near.below : near.above;
    if (entry == NULL || !wire_bounds_have(bounds, entry->key))
        return false;
    *key = entry->key;
    return true;
}
