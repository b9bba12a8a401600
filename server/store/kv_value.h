/* How the store (server/store/kv_store.h) encodes a value. There are two forms:
 *
 *     with a head   NUL, flags, the version and the expiry if the flags say so, the value
 *     bare          the value alone
 *
 * The bare form is for a value without version and expiry that does not begin with a NUL and is not
 * empty: to the store, no bytes mean "removed". Programs of commit d6bf024 accept only such values.
 * So their data need no conversion, and a group that uses no versions stores text as they do. */
#ifndef MADKV_SERVER_KV_VALUE_H
#define MADKV_SERVER_KV_VALUE_H

#include "wire/base/limits.h"
#include "wire/base/pack.h"

/* The metadata of a value. */
struct kv_head {
    uint64_t version; /* log position of its write; 0: written before the group used versions */
    uint64_t expiry;  /* log time in milliseconds from which the pair is gone; 0: never */
};

/* Returns the expiry for a TTL. Adds a millisecond because the present one may be nearly over, and
 * no pair may expire early. */
static inline uint64_t kv_expiry_after(uint64_t life, uint64_t now_ms)
{
    return now_ms + life + 1;
}

/* Returns the remaining TTL in milliseconds; 0 if there is no expiry. A pair that is about to
 * expire, or has expired, gets 1. */
static inline uint64_t kv_life_left(uint64_t expiry, uint64_t now_ms)
{
    if (expiry == 0)
        return 0;
    return expiry <= kv_expiry_after(1, now_ms) ? 1 : expiry - kv_expiry_after(0, now_ms);
}

/* Returns the stored form of a value: the value itself, or bytes written to the scratch buffer
 * `room`. */
struct span kv_value_store(const struct kv_head *head, struct span value, struct wire_writer *room);
/* Returns the value in a stored form, and fills in its head. No bytes, which mean "no pair", give
 * no bytes. */
struct span kv_value_read(struct span stored, struct kv_head *head);
/* Return only the value, and only the expiry. */
struct span kv_value_of(struct span stored);
uint64_t kv_value_expiry(struct span stored);

#endif
