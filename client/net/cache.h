/* What all connections of one client know of their cluster: its id, its shape, and its managers.
 *
 * A program's threads, locks and watches each have a client core of their own. With one cache
 * between them they belong to the same cluster, and a new one needs no manager for its first call.
 * Any thread may use a cache, and a forked child inherits it whole. */
#ifndef MADKV_CLIENT_CACHE_H
#define MADKV_CLIENT_CACHE_H

#include "client/core/core.h"

struct client_cache;

/* How far one core and the cache have exchanged their news. Zero-initialised: not at all. */
struct client_cache_mark {
    uint64_t version; /* of the cache, when the core last read it */
    uint64_t changes; /* of the core, when the cache last got them */
};

/* An empty cache, with one reference. */
struct client_cache *client_cache_new(void);
/* One more reference; returns its argument. */
struct client_cache *client_cache_ref(struct client_cache *self);
/* Gives up the reference in *self, and sets it to NULL. NULL is ignored. */
void client_cache_unref(struct client_cache **self);

/* Passes news between the core and the cache, in both directions. Without news it takes no lock. */
void client_cache_sync(struct client_cache *self, struct client_cache_mark *mark,
                       struct client_core *core, wire_time now, struct client_out *out);

#endif
