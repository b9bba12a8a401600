#include "server/machine/kv_frees.h"

enum {
    CHANGE_WEIGHT = 8 * 1024,        /* a record and the page that it changes */
    FIRST_TTL_BYTES_MAX = 64 * 1024, /* of values that may get a TTL on a full disk */
};

/* Returns the guard that names the key's old value, or NULL. */
static const struct wire_guard *find_value(const struct wire_check *check, struct span key)
{
    for (size_t i = 0; i < check->guard_count; i++) {
        const struct wire_guard *guard = &check->guards[i];
        if (guard->kind == WIRE_GUARD_VALUE && span_equal(guard->key, key))
            return guard;
    }
    return NULL;
}

static bool effect_frees(const struct wire_check *check, const struct wire_effect *effect)
{
    if (!wire_effect_changes(effect->kind) || effect->kind == WIRE_EFFECT_DELETE)
        return true;
    if (effect->life == WIRE_LIFE_EVER || effect->kind != WIRE_EFFECT_PUT)
        return effect->life != WIRE_LIFE_EVER && effect->kind == WIRE_EFFECT_LIVE;
    const struct wire_guard *old = find_value(check, effect->key);
    return old != NULL && effect->value.size <= old->value.size;
}

static bool check_frees(const struct wire_check *check)
{
    for (size_t i = 0; i < check->effect_count; i++)
        if (!effect_frees(check, &check->effects[i]))
            return false;
    return true;
}

bool kv_frees_room(const struct wire_kv_call *call, const struct wire_check *check)
{
    if (call->op == WIRE_KV_DELETE)
        return true;
    return wire_kv_has_check(call->op) && !wire_kv_is_read(call->op) && check_frees(check);
}

size_t kv_copy_count(const struct wire_check *check)
{
    size_t count = 0;
    for (size_t i = 0; i < check->effect_count; i++) {
        const struct wire_effect *effect = &check->effects[i];
        count += wire_effect_types[effect->kind].copies && find_value(check, effect->key) == NULL;
    }
    return count;
}

size_t kv_copied_bytes(size_t copies)
{
    size_t bytes = copies * (size_t)WIRE_VALUE_BYTES_MAX;
    return bytes < WIRE_COPIED_BYTES_MAX ? bytes : WIRE_COPIED_BYTES_MAX;
}

/* A copy counts twice: in memory, and in the pages that save it. */
uint32_t kv_weight(const struct wire_check *check, size_t copies)
{
    return (uint32_t)(check->effect_count * CHANGE_WEIGHT + 2 * kv_copied_bytes(copies));
}

/* The `value` of a restore's FILL is its whole body, and so bounds its values. */
size_t kv_value_bytes(const struct wire_kv_call *call, const struct wire_check *check,
                      size_t copied_bytes)
{
    size_t bytes = copied_bytes;
    if (!wire_kv_has_check(call->op))
        return call->value.size;
    for (size_t i = 0; i < check->effect_count; i++)
        if (wire_effect_types[check->effects[i].kind].stores &&
            check->effects[i].value.size > bytes)
            bytes = check->effects[i].value.size;
    return bytes;
}

struct smr_copies kv_weigh_copies(struct kv_store *store, const struct wire_check *check,
                                  size_t growth_bytes)
{
    size_t all = 0;
    size_t first = 0;
    for (size_t i = 0; i < check->effect_count; i++) {
        if (!wire_effect_types[check->effects[i].kind].copies)
            continue;
        struct kv_found found = kv_store_find(store, check->effects[i].key, false);
        size_t bytes = found.is_there ? found.bytes : 0;
        all += bytes;
        first += found.expiry == 0 ? bytes : 0;
    }
    size_t copies = kv_copy_count(check);
    size_t weight = kv_weight(check, 0) + 2 * (all + copies * growth_bytes);
    uint32_t most = kv_weight(check, copies);
    return (struct smr_copies){.value_bytes = all,
                               .are_little =
                                   all <= WIRE_CHECK_BYTES_MAX && first <= FIRST_TTL_BYTES_MAX,
                               .weight = weight < most ? (uint32_t)weight : most};
}
