/* Lists keys in the order of their expiry, a page at a time and in bounded memory.
 *
 * It merges the base's expiry index with the unsaved changes. So it reaches keys that the index in
 * memory has dropped (server/store/kv_due.h), but each page looks at all unsaved changes. One
 * thread, the applier's. */
#ifndef MADKV_SERVER_KV_EXPIRING_H
#define MADKV_SERVER_KV_EXPIRING_H

#include "server/store/kv_store.h"

enum { KV_EXPIRING_PAGE = 1024 };

/* Its keys are valid until the store changes. */
struct kv_expiring {
    struct smr_expiry entries[2 * KV_EXPIRING_PAGE]; /* ascending; the second half is scratch */
    size_t count;                                    /* at most KV_EXPIRING_PAGE */
    struct smr_expiry
        end; /* the page has all keys up to this place, and the next one goes on behind it */
    struct kv_room keys; /* copies of those from the base */
};

/* Lists the first keys behind `after` that expire before until_ms. Returns NULL if the base has no
 * whole index. */
struct kv_expiring *kv_expiring_list(struct kv_store *store, struct smr_expiry after,
                                     uint64_t until_ms);
void kv_expiring_free(struct kv_expiring **self);

#endif
