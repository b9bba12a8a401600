#include "server/machine/kv_frees.h"

/* Returns true if a guard names the old value, and the new one is no longer. */
static bool is_no_longer(const struct wire_check *check, const struct wire_effect *put)
{
    for (size_t i = 0; i < check->guard_count; i++) {
        const struct wire_guard *guard = &check->guards[i];
        if (guard->kind == WIRE_GUARD_VALUE && span_equal(guard->key, put->key))
            return put->value.size <= guard->value.size;
    }
    return false;
}

static bool effect_frees(const struct wire_check *check, const struct wire_effect *effect)
{
    switch (effect->kind) {
    case WIRE_EFFECT_GET:
    case WIRE_EFFECT_DELETE:
        return true;
    case WIRE_EFFECT_LIVE:
        return effect->life != WIRE_LIFE_EVER;
    case WIRE_EFFECT_PUT:
        return effect->life != WIRE_LIFE_EVER && is_no_longer(check, effect);
    default:
        return false;
    }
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
