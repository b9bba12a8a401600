#include "server/machine/kv_sweep.h"

#include "server/store/kv_value.h"
#include "wire/kv/kv.h"

enum {
    /* The applier does nothing else while it walks. */
    WALK_PAIRS = 4096,            /* at a time ... */
    WALK_BYTES = 4 * 1024 * 1024, /* ... or until their values are so many bytes */
};

void kv_sweep_free(struct kv_sweep *self)
{
    wire_writer_free(&self->walked);
    wire_writer_free(&self->keys);
}

void kv_sweep_restart(struct kv_sweep *self)
{
    wire_writer_clear(&self->walked);
    self->has_walked = self->is_full = false;
}

enum smr_urge kv_sweep_urge(const struct kv_sweep *self, const struct kv_store *store)
{
    /* A SWEEP also advances log time, by which locks age, and queue entries and holds time out.
     * And each one reminds the conductor to look for prepared parts that got no END. */
    if (store->expiring == 0 && store->deals.kept_count == 0 &&
        store->deals.lock_queue.count == 0 && store->share.held_until_ms == 0)
        return SMR_URGE_NONE;
    return self->is_full ? SMR_URGE_NOW : SMR_URGE_SOON;
}

/* --- pairs that the index lacks --------------------------------------------------------------- */

struct walk {
    struct kv_due *due;         /* the index of expiries */
    struct wire_writer *walked; /* the last key */
    size_t pairs;               /* so far */
    size_t bytes;               /* of their values */
    bool has_stopped;           /* before the last pair */
};

static bool walk_over(void *context, struct span key, struct span stored)
{
    struct walk *walk = context;
    kv_due_move(walk->due, key, 0, kv_value_expiry(stored));
    walk->pairs++;
    walk->bytes += stored.size;
    if (walk->pairs < WALK_PAIRS && walk->bytes < WALK_BYTES)
        return true;
    wire_writer_clear(walk->walked);
    wire_write_raw(walk->walked, key);
    walk->has_stopped = true;
    return false;
}

/* A walk pays only once the index has room for the dropped keys. */
static bool wants_dropped(const struct kv_store *store)
{
    const struct kv_due *due = &store->due;
    return due->dropped != 0 && (due->keeps_all || (due->dropped <= store->now_ms &&
                                                    due->bytes <= (size_t)WIRE_DUE_BYTES_MAX / 2));
}

bool kv_sweep_lacks_pairs(const struct kv_sweep *self, const struct kv_store *store)
{
    return (!self->has_walked || wants_dropped(store)) && store->due.count < store->expiring;
}

/* The store indexes changed pairs itself, so one walk finds the rest. */
void kv_sweep_index(struct kv_sweep *self, struct kv_store *store)
{
    if (self->has_walked) {
        wire_writer_clear(&self->walked);
        store->due.dropped = 0;
    }
    struct walk walk = {.due = &store->due, .walked = &self->walked};
    kv_store_walk(store, wire_writer_span(&self->walked), true, span_of(NULL, 0), walk_over, &walk);
    self->has_walked = !walk.has_stopped;
}

/* --- sweeping --------------------------------------------------------------------------------- */

void kv_sweep_chore(struct kv_sweep *self, struct kv_store *store, struct wire_writer *command)
{
    self->is_full = false;
    store->due.keeps_all &= store->share.now.phase == WIRE_PHASE_OFFERS;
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
        struct kv_found found = kv_store_find(store, key, true);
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
