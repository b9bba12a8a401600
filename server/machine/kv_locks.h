/* Decides which calls the locks of prepared parts hold up, by the rules of server/store/kv_deals.h.
 * One thread, the applier's. */
#ifndef MADKV_SERVER_KV_LOCKS_H
#define MADKV_SERVER_KV_LOCKS_H

#include "server/store/kv_store.h"

/* A transaction's share in a reservation (wire/kv/deal.h). */
struct kv_member {
    const struct kv_prepared *reservation; /* NULL: it has none in this partition */
    struct wire_dependencies dependencies; /* on the members whose locks it passes */
};

/* Returns true if the key is locked against a call. changes: the call writes it. */
bool kv_locks_block_key(struct kv_store *store, struct span key, bool changes);
/* Finds the first key that is locked against a scan. Returns false if there is none. */
bool kv_locks_seek(struct kv_store *store, const struct wire_bounds *bounds, struct span *key);
/* Returns true if a key of the check is locked against it; its ranges do not count. Adds to the
 * member's dependencies. */
bool kv_locks_block_keys(struct kv_store *store, const struct wire_check *check,
                         struct kv_member *member);

#endif
