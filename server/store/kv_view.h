/* Reads a partition's pairs as a snapshot has them (wire/kv/snapshot.h): the store's pairs, with the
 * hidden changes undone. One thread, the applier's. */
#ifndef MADKV_SERVER_KV_VIEW_H
#define MADKV_SERVER_KV_VIEW_H

#include "server/store/kv_store.h"

/* One call's use of a view.  */
struct kv_view {
    struct wire_view given;     /* the undo log must serve it */
    enum wire_read_state state; /* unless it is DONE, all that the call has read is void */
    size_t work;                /* that no limit of a page or a guard counts, in bytes */
    bool meets_part;            /* a part that the view names has yet to change a key of the call */
    bool is_outdated;           /* a key of the call has changed since, or has expired */
};

/* These use store->view, and are otherwise like kv_store_find and kv_store_scan. A result has either
 * its stored value, or its version and expiry. */
struct kv_found kv_view_find(struct kv_store *store, struct span key, bool reads);
void kv_view_scan(struct kv_store *store, const struct wire_bounds *bounds, smr_base_visit *visit,
                  void *context);

#endif
