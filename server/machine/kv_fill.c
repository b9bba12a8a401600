#include "server/machine/kv_fill.h"

#include "server/store/kv_value.h"

static void put(struct kv_store *store, const struct wire_fill_pair *pair, struct wire_writer *room)
{
    struct kv_head head = {.version = pair->version};
    struct kv_found found = kv_store_find(store, pair->key, false);
    if (found.is_there)
        return; /* an interrupted restore wrote it, or a client did, whose value is newer */
    if (pair->life != 0)
        head.expiry = kv_expiry_after(pair->life, store->now_ms);
    kv_store_replace(store, &found, pair->key, kv_value_store(&head, pair->value, room));
}

enum wire_fill_outcome kv_fill_run(struct kv_store *store, uint64_t place,
                                   const struct wire_fill *fill, struct wire_writer *room)
{
    struct wire_reader pairs = wire_reader_of(fill->pairs);
    struct wire_fill_pair pair;
    bool goes_on = store->fill_id == fill->id;
    if (!goes_on && store->records > 0)
        return WIRE_FILL_REFUSED;
    if (goes_on && store->fill_is_over)
        return WIRE_FILL_OVER;
    store->fill_id = fill->id;
    store->fill_is_over = fill->last;
    if (!wire_fill_names_era(fill))
        kv_store_raise_versions(store, place, fill->floor);
    else if (fill->floor > store->era)
        store->era = fill->floor;
    while (wire_fill_next(&pairs, &pair))
        put(store, &pair, room);
    return WIRE_FILL_TAKEN;
}
