/* Reads the engine's answer to INFO. Pure. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_INFO_H
#define MADKV_CLIENT_REDIS_ENGINE_INFO_H

#include "client/redis/base/lacks.h"
#include "client/redis/engine/rules/pairs.h"

#define INFO_COMMAND "INFO server persistence memory stats keyspace errorstats commandstats"

struct info {
    struct engine_version version; /* the version of the program that runs */
    struct engine_figures figures; /* the size of the engine's data */
    uint64_t data_bytes;           /* its memory without the buffers of clients and the log */
    uint64_t evictions;            /* clients that it closed for lack of memory, so far */
    uint64_t refusals;             /* writes refused for lack of memory, so far */
    uint64_t work_us;              /* time spent on commands that may change data, so far */
    bool has_field_ttls;           /* a field of a hash has a TTL */
    bool is_loaded;                /* the engine has loaded its files */
    bool is_logging;               /* the engine appends its changes to a file */
    bool is_rewriting;             /* the engine is writing a snapshot */
    bool has_rewritten;            /* the last snapshot did not fail */
};

/* Adds the banned commands that clients have called to `banned`, unless that is NULL. */
struct info info_read(struct span answer, struct lacks *banned);

#endif
