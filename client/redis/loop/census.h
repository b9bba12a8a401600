/* How many pairs the store has: the servers are asked for their figures, by a thread of its own,
 * since each may take its time. DBSIZE and INFO need it. */
#ifndef MADKV_CLIENT_REDIS_CENSUS_H
#define MADKV_CLIENT_REDIS_CENSUS_H

#include "client/net/cache.h"

struct census;

/* Below 0: no replica of some partition says it. */
struct census_count {
    int64_t pairs;    /* in the store */
    int64_t expiring; /* of them, those that have an end */
};

struct census *census_new(void);
/* Waits for a count under way, a few seconds at most. */
void census_free(struct census **self);
/* Readable when a count has ended. */
int census_descriptor(const struct census *self);
/* Begins a count of the cluster that the cache has, unless one is under way; `core` must stay. If hash
 * slots have moved, the managers are asked for the shape. */
void census_begin(struct census *self, const struct client_core_config *core,
                  struct client_cache *cache);
bool census_is_running(const struct census *self);
/* A count has ended; false: none has. */
bool census_take(struct census *self, struct census_count *count);

#endif
