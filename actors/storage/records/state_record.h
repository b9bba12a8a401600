/* A record of the state's file (actors/storage/base.h): a value behind its checksums.
 *
 *     plain     [pair's hash u64][value]
 *     guarded   [head's hash u64][pair's hash u64][value]
 *
 * A write needs the size, the hash and the first bytes of the pair that it replaces. The head's hash
 * covers these and the key, so the write can trust them without reading the value. A record is
 * guarded exactly if that hash fits. Damage to it makes the record look plain, and then the pair's
 * hash does not fit either. Thread: any. */
#ifndef MADKV_ACTORS_STATE_RECORD_H
#define MADKV_ACTORS_STATE_RECORD_H

#include "wire/base/span.h"

#define EXPIRY_NAME "expiries" /* of the table with the expiry index, whose records differ */

struct state_record {
    struct span value; /* points into the record's bytes */
    uint64_t hash;     /* as of smr_pair_hash */
};

/* Returns the size of a value's record. may_guard: no older program will read the file. */
size_t state_record_size(size_t value_bytes, bool may_guard);
/* Writes a record of that size. */
void state_record_write(struct span key, struct span value, uint8_t *to, size_t size);

/* Verifies the whole record. Returns false if it is damaged. */
bool state_record_open(struct span key, struct span bytes, struct state_record *record);
/* Likewise, but the caller uses no more of the value than its size and SMR_HEAD_BYTES. */
bool state_record_open_head(struct span key, struct span bytes, struct state_record *record);

#endif
