#include "server/machine/kv_locks.h"

#include "wire/log/feature.h"

bool kv_locks_block_key(struct kv_store *store, struct span key, bool changes)
{
    const struct kv_deals *deals = &store->deals;
    if (!kv_deals_keep(deals, key, changes))
        return false;
    if (changes || kv_deals_will_change(deals, key) || kv_deals_reservation(deals, key) != NULL)
        return true;
    /* Prepared parts have only read the pair, and it has an expiry. */
    return (store->features & WIRE_FEATURE_HOT_KEYS) == 0 ||
           !kv_store_find(store, key, false).is_there;
}

bool kv_locks_seek(struct kv_store *store, const struct wire_bounds *bounds, struct span *key)
{
    struct span at = bounds->from;
    bool found = false;
    bool goes_on = kv_deals_seek(&store->deals, &at, false, bounds->to);
    while (goes_on) {
        if (wire_bounds_have(bounds, at) && kv_locks_block_key(store, at, false)) {
            *key = at;
            found = true;
        }
        goes_on =
            (!found || bounds->reverse) && kv_deals_seek(&store->deals, &at, true, bounds->to);
    }
    return found;
}

/* A member depends on the last one that locked the key, and through it on all earlier ones. */
static bool blocks(struct kv_store *store, struct span key, bool changes, struct kv_member *member)
{
    const struct kv_prepared *reservation = member->reservation;
    if (reservation == NULL || kv_deals_reservation(&store->deals, key) != reservation)
        return kv_locks_block_key(store, key, changes);
    uint64_t index =
        kv_deals_last_locker(&store->deals, key)->deal.number - reservation->deal.number;
    assert(index <= WIRE_MEMBERS_MAX);
    if (index > 0)
        member->dependencies.of_all |= UINT64_C(1) << index;
    return false;
}

bool kv_locks_block_keys(struct kv_store *store, const struct wire_check *check,
                         struct kv_member *member)
{
    for (size_t i = 0; i < check->guard_count; i++) {
        const struct wire_guard *guard = &check->guards[i];
        if (guard->kind != WIRE_GUARD_RANGE && blocks(store, guard->key, false, member))
            return true;
    }
    member->dependencies.of_guards = member->dependencies.of_all;
    for (size_t i = 0; i < check->effect_count; i++) {
        const struct wire_effect *effect = &check->effects[i];
        if (effect->kind != WIRE_EFFECT_SCAN &&
            blocks(store, effect->key, wire_effect_changes(effect->kind), member))
            return true;
    }
    return false;
}
