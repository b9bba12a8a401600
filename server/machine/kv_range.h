/* Evaluates and locks the ranges of a CHECK, a LOOK or a part (wire/kv/range.h) on one partition's
 * pairs, and answers a SCAN. server/store/kv_deals.h has the rules of the locks. One thread, the
 * applier's. */
#ifndef MADKV_SERVER_KV_RANGE_H
#define MADKV_SERVER_KV_RANGE_H

#include "server/store/kv_store.h"
#include "wire/kv/kv.h"

/* What the scans of one call have read so far. Past the limits, each further page has one pair. */
struct kv_scanned {
    uint64_t count; /* pairs */
    uint64_t bytes; /* of their keys and values */
};

/* Returns the digest of the guard's range. It stops at the first pair that is too much for the guard. */
struct wire_digest kv_range_digest(struct kv_store *store, const struct wire_range *guard);
bool kv_range_holds(struct kv_store *store, const struct wire_range *guard);
/* Replaces the contents of `page`. Returns the bounds that the page covers; they may point into it. */
struct wire_bounds kv_range_scan(struct kv_store *store, const struct wire_range *scan,
                                 struct kv_scanned *scanned, struct wire_writer *page);
/* Appends the next page of a SCAN to `answer`, or returns SMR_NOT_NOW. pairs: scratch. */
enum wire_status kv_range_answer_scan(struct kv_store *store, const struct wire_kv_call *call,
                                      struct wire_writer *pairs, struct wire_writer *answer);

/* Returns true if the partition owns the keys for which the ranges ask it. */
bool kv_ranges_are_owned(const struct kv_share *share, const struct wire_check *check);
/* Returns true if a key that they cover is locked exclusively, whether it exists or not. */
bool kv_ranges_are_blocked(struct kv_store *store, const struct wire_check *check);
/* Appends their locks to the keys of a prepared part. */
void kv_ranges_lock(struct kv_store *store, const struct wire_check *check,
                    struct wire_writer *keys);
/* Returns about the bytes that each replica reads for them (scan_weight in smr/machine.h). Any thread. */
uint32_t kv_ranges_weight(const struct wire_check *check);

#endif
