/* How a partition began (server/kv_share.h): the managers tell a new disk, and its identity record
 * keeps it. */
#ifndef MADKV_SERVER_KV_FOUNDING_H
#define MADKV_SERVER_KV_FOUNDING_H

#include "server/kv_share.h"
#include "wire/record.h"
#include "wire/shape.h"

/* A founded partition that was emptied and founded anew counts as the first one that came later. */
static inline struct kv_founding kv_founding_in(const struct wire_shape *shape, uint32_t partition)
{
    bool is_anew = partition < shape->founded_partitions && shape->bygone[partition] != 0;
    return (struct kv_founding){.partition = partition,
                                .partitions = is_anew ? partition : shape->founded_partitions,
                                .tags = shape->founded_tags};
}

static inline struct kv_founding kv_founding_of(const struct wire_identity *identity)
{
    return (struct kv_founding){identity->group, identity->partitions, identity->has_tags};
}

#endif
