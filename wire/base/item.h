/* The limits of one key and its value, for every call that carries them. */
#ifndef MADKV_WIRE_ITEM_H
#define MADKV_WIRE_ITEM_H

#include "wire/base/limits.h"
#include "wire/base/span.h"

/* Keys and values are any bytes within the limits; a value may be empty. */
static inline bool wire_kv_key_ok(struct span key)
{
    return key.size >= 1 && key.size <= WIRE_KEY_BYTES_MAX;
}

static inline bool wire_kv_value_ok(struct span value)
{
    return value.size <= (size_t)WIRE_VALUE_BYTES_MAX;
}

#endif
