/* How a value stands in the store (server/kv_store.h).
 *
 *     NUL, flags, the version and the expiry if the flags say so, the value
 *     the value itself: one without either that is not empty, which the store takes for "removed",
 * and does not begin with a NUL
 *
 * Programs of commit d6bf024 let no other values in, so what they stored needs no conversion, and a
 * group that does not use versions stores a value of text as they do it. */
#ifndef MADKV_SERVER_KV_VALUE_H
#define MADKV_SERVER_KV_VALUE_H

#include "wire/limits.h"
#include "wire/pack.h"

/* What is known of a value. */
struct kv_head {
    uint64_t version; /* the place in the log of the command that wrote it; 0: from before the group
                         used versions */
    uint64_t expiry;  /* log time, in milliseconds, from which on the pair is gone; 0: it stays */
};

/* Log time is in whole milliseconds, and the first may be nearly over when the command comes: with
 * one more no pair goes early. */
static inline uint64_t kv_expiry_after(uint64_t life, uint64_t now_ms)
{
    return now_ms + life + 1;
}

/* The milliseconds that a pair has left; 0: it stays. So in its last one, and after it, it has 1.
 */
static inline uint64_t kv_life_left(uint64_t expiry, uint64_t now_ms)
{
    if (expiry == 0)
        return 0;
    return expiry <= kv_expiry_after(1, now_ms) ? 1 : expiry - kv_expiry_after(0, now_ms);
}

/* What is to be stored for a value: itself, or what is written to `room` instead. */
struct span kv_value_store(const struct kv_head *head, struct span value, struct wire_writer *room);
/* The value of what was stored, and its head. Empty bytes, which say that nothing is there, stay
 * so. */
struct span kv_value_read(struct span stored, struct kv_head *head);
/* The value alone, and the expiry alone. */
struct span kv_value_of(struct span stored);
uint64_t kv_value_expiry(struct span stored);

#endif
