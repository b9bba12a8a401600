#include "server/kv_frees.h"

#include "wire/check.h"
#include "wire/kv.h"

/* A guard says what the value is before. */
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

static bool check_frees(struct span body)
{
    struct wire_kv_call call;
    struct wire_check check;
    if (wire_kv_call_decode_with(body, &call, &check) != WIRE_OK)
        return false;
    for (size_t i = 0; i < check.effect_count; i++)
        if (!effect_frees(&check, &check.effects[i]))
            return false;
    return true;
}

bool kv_frees_room(struct span body)
{
    switch (wire_kv_op_of(body)) {
    case WIRE_KV_DELETE:
    case WIRE_KV_SWEEP:
    case WIRE_KV_END:
    case WIRE_KV_BEGIN:
    case WIRE_KV_FORGET:
    case WIRE_KV_MOVE:
        return true;
    case WIRE_KV_CHECK:
        return check_frees(body);
    default:
        return false;
    }
}
