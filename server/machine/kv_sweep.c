#include "server/machine/kv_sweep.h"

#include "server/store/kv_value.h"
#include "wire/kv/kv.h"

enum {
    /* The applier does nothing else while it walks. */
    WALK_PAIRS = 4096,            /* at a time ... */
    WALK_BYTES = 4 * 1024 * 1024, /* ... or until their values are so many bytes */
    UNSAVED_KEYS_MAX = 4096,      /* by which sweeps may outrun the writers during one checkpoint */
};

void kv_sweep_free(struct kv_sweep *self)
{
    wire_writer_free(&self->walked);
    wire_writer_free(&self->keys);
}

void kv_sweep_restart(struct kv_sweep *self)
{
    self->refill = KV_REFILL_DUE;
    self->is_full = false;
}

enum smr_urge kv_sweep_urge(const struct kv_sweep *self, const struct kv_store *store)
{
    /* A SWEEP also advances log time, by which locks age, and queue entries and holds time out.
     * And each one reminds the conductor to look for prepared parts that got no END. */
    if (store->expiring == 0 && store->deals.kept_count == 0 &&
        store->deals.lock_queue.count == 0 && store->share.held_until_ms == 0)
        return SMR_URGE_NONE;
    /* Sweeps are quicker than checkpoints, and would use up the room for the clients' changes. */
    bool waits = store->is_frozen && store->expiring + UNSAVED_KEYS_MAX <= store->frozen_expiring;
    return self->is_full && !waits ? SMR_URGE_NOW : SMR_URGE_SOON;
}

/* --- pairs that the index lacks --------------------------------------------------------------- */

/* One step of a refill. */
struct walk {
    struct kv_sweep *sweep;
    struct kv_store *store;
    size_t pairs;     /* so far */
    size_t bytes;     /* of their values */
    bool has_stopped; /* the refill needs another step */
};

/* Returns false if the step ends behind this pair. */
static bool goes_on(struct walk *walk, struct span key, size_t bytes)
{
    walk->pairs++;
    walk->bytes += bytes;
    if (walk->pairs < WALK_PAIRS && walk->bytes < WALK_BYTES)
        return true;
    wire_writer_clear(&walk->sweep->walked);
    wire_write_raw(&walk->sweep->walked, key);
    walk->has_stopped = true;
    return false;
}

static bool add_pair(void *context, struct span key, struct span stored)
{
    struct walk *walk = context;
    kv_due_move(&walk->store->due, key, 0, kv_value_expiry(stored));
    return goes_on(walk, key, stored.size);
}

/* The entries ascend, so the refill ends where a full index has dropped keys. */
static bool add_entry(void *context, struct smr_expiry entry, bool holds)
{
    struct walk *walk = context;
    struct kv_due *due = &walk->store->due;
    if (due->dropped != 0 && entry.time_ms >= due->dropped)
        return false;
    if (holds && !kv_store_is_unsaved(walk->store, entry.key))
        kv_due_move(due, entry.key, 0, entry.time_ms);
    walk->sweep->walked_ms = entry.time_ms;
    return goes_on(walk, entry.key, 0);
}

static void add_unsaved(struct kv_store *store, const struct kv_tree *changes)
{
    for (const struct kv_record *change = kv_tree_seek(changes, span_of(NULL, 0), false);
         change != NULL; change = kv_tree_next(change))
        kv_due_move(&store->due, change->key, 0,
                    kv_value_expiry(kv_store_stored(store, change->key)));
}

/* The store indexes each later change itself. So a pair that is saved now either stays in the base
 * as it is, or needs no refill. */
static void begin_refill(struct kv_sweep *self, struct kv_store *store)
{
    bool may_have_index = store->base != NULL && store->base->ops->scan_expiries != NULL;
    self->walked_ms = self->refill == KV_REFILL_DONE ? store->due.dropped : 0;
    self->refill = may_have_index ? KV_REFILL_FROM_INDEX : KV_REFILL_FROM_PAIRS;
    wire_writer_clear(&self->walked);
    store->due.dropped = 0;
    if (may_have_index) {
        add_unsaved(store, &store->frozen);
        add_unsaved(store, &store->active);
    }
}

/* A refill pays only once the index has room for the dropped keys. */
static bool wants_dropped(const struct kv_store *store)
{
    const struct kv_due *due = &store->due;
    return due->dropped != 0 && due->dropped <= store->now_ms && due->bytes <= due->bytes_max / 2;
}

uint64_t kv_sweep_indexed_until(const struct kv_sweep *self, const struct kv_store *store)
{
    if (store->due.count >= store->expiring)
        return UINT64_MAX;
    return self->refill == KV_REFILL_DONE ? store->due.dropped : 0;
}

bool kv_sweep_lacks_pairs(const struct kv_sweep *self, const struct kv_store *store)
{
    return (self->refill != KV_REFILL_DONE || wants_dropped(store)) &&
           store->due.count < store->expiring;
}

void kv_sweep_index(struct kv_sweep *self, struct kv_store *store)
{
    struct walk walk = {.sweep = self, .store = store};
    if (self->refill == KV_REFILL_DUE || self->refill == KV_REFILL_DONE)
        begin_refill(self, store);
    const struct smr_expiry after = {self->walked_ms, wire_writer_span(&self->walked)};
    if (self->refill == KV_REFILL_FROM_INDEX &&
        !store->base->ops->scan_expiries(store->base->self, after, add_entry, &walk)) {
        self->refill = KV_REFILL_FROM_PAIRS;
        wire_writer_clear(&self->walked);
    }
    if (self->refill == KV_REFILL_FROM_PAIRS)
        kv_store_walk(store, wire_writer_span(&self->walked), true, span_of(NULL, 0), add_pair,
                      &walk);
    if (!walk.has_stopped)
        self->refill = KV_REFILL_DONE;
}

/* --- sweeping --------------------------------------------------------------------------------- */

void kv_sweep_chore(struct kv_sweep *self, struct kv_store *store, struct wire_writer *command)
{
    self->is_full = false;
    wire_writer_clear(&self->keys);
    const struct kv_due_entry *entry = kv_due_first(&store->due);
    for (int i = 0; i < WIRE_SWEEP_KEYS_MAX && entry != NULL && entry->expiry <= store->now_ms;
         entry = kv_due_next(entry)) {
        if (kv_share_spares(&store->share, entry->key))
            continue;
        wire_write_bin(&self->keys, entry->key);
        i++;
    }
    struct wire_kv_call call = {.op = WIRE_KV_SWEEP, .value = wire_writer_span(&self->keys)};
    wire_kv_call_encode(&call, command);
}

bool kv_sweep_run(struct kv_sweep *self, struct kv_store *store, struct span keys)
{
    struct wire_reader in = wire_reader_of(keys);
    struct span key;
    size_t count = 0;
    bool removed = false;
    while (wire_kv_sweep_next(&in, &key)) {
        struct kv_found found = kv_store_find(store, key, false);
        bool has_expired =
            found.bytes > 0 && !found.is_there && !kv_deals_name_key(&store->deals, key);
        has_expired = has_expired && !kv_share_spares(&store->share, key);
        if (has_expired)
            kv_store_replace(store, &found, key, span_of(NULL, 0));
        removed = removed || has_expired;
        count++;
    }
    if (count > 0)
        self->is_full = removed && count == WIRE_SWEEP_KEYS_MAX;
    return removed;
}
