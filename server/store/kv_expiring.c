#include "server/store/kv_expiring.h"

#include <stdlib.h>
#include "server/store/kv_value.h"

struct listing {
    struct kv_expiring *page;
    const struct kv_store *store;
    size_t read_count; /* entries of the base's index, outdated ones included */
};

static bool add_saved(void *context, struct smr_expiry entry, bool holds)
{
    struct listing *self = context;
    struct kv_expiring *page = self->page;
    if (smr_expiry_compare(entry, page->end) > 0)
        return false;
    entry.key.data =
        memcpy(kv_room_take(&page->keys, entry.key.size), entry.key.data, entry.key.size);
    if (holds && !kv_store_is_unsaved(self->store, entry.key))
        page->entries[page->count++] = entry;
    if (++self->read_count < KV_EXPIRING_PAGE)
        return true;
    page->end = entry;
    return false;
}

static int compare(const void *one, const void *other)
{
    return smr_expiry_compare(*(const struct smr_expiry *)one, *(const struct smr_expiry *)other);
}

static void keep_first(struct kv_expiring *page)
{
    qsort(page->entries, page->count, sizeof *page->entries, compare);
    if (page->count <= KV_EXPIRING_PAGE)
        return;
    page->count = KV_EXPIRING_PAGE;
    page->end = page->entries[page->count - 1];
}

static void add_unsaved(struct kv_expiring *page, const struct kv_store *store,
                        const struct kv_tree *changes, struct smr_expiry after)
{
    for (const struct kv_record *change = kv_tree_seek(changes, span_of(NULL, 0), false);
         change != NULL; change = kv_tree_next(change)) {
        const struct smr_expiry entry = {kv_value_expiry(change->value), change->key};
        if (entry.time_ms == 0 || smr_expiry_compare(entry, after) <= 0 ||
            smr_expiry_compare(entry, page->end) > 0)
            continue;
        if (changes == &store->active || kv_tree_find(&store->active, change->key) == NULL)
            page->entries[page->count++] = entry;
        if (page->count == 2 * (size_t)KV_EXPIRING_PAGE)
            keep_first(page);
    }
}

struct kv_expiring *kv_expiring_list(struct kv_store *store, struct smr_expiry after,
                                     uint64_t until_ms)
{
    const struct smr_base *base = store->base;
    if (base == NULL || base->ops->scan_expiries == NULL)
        return NULL;
    struct kv_expiring *page = wire_calloc(1, sizeof *page);
    page->end.time_ms = until_ms;
    if (!base->ops->scan_expiries(base->self, after, add_saved,
                                  &(struct listing){page, store, 0})) {
        kv_expiring_free(&page);
        return NULL;
    }
    add_unsaved(page, store, &store->frozen, after);
    add_unsaved(page, store, &store->active, after);
    keep_first(page);
    return page;
}

void kv_expiring_free(struct kv_expiring **self)
{
    kv_room_clear(&(*self)->keys);
    free(*self);
    *self = NULL;
}
