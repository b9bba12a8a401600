/* Reads the engine's answer to INFO. Pure. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_INFO_H
#define MADKV_CLIENT_REDIS_ENGINE_INFO_H

#include "client/redis/engine/rules/pairs.h"

#define INFO_COMMAND "INFO server persistence memory keyspace errorstats commandstats"

struct info {
    struct engine_version version; /* of the program that runs */
    struct engine_figures figures; /* of its data */
    uint64_t refusals;             /* of writes for lack of memory, so far */
    uint64_t work_us;              /* spent on commands that may change data, so far */
    bool has_field_ttls;           /* a field of a hash has a TTL */
    bool is_loaded;                /* it has loaded its files */
    bool is_logging;               /* it appends its changes to a file */
    bool is_rewriting;             /* it writes a snapshot */
    bool has_rewritten;            /* the last one did not fail */
};

struct info info_read(struct span answer);

#endif
