/* How a partition began (server/store/kv_share.h). The managers tell a new disk, which stores it in
 * its identity record. */
#ifndef MADKV_SERVER_KV_FOUNDING_H
#define MADKV_SERVER_KV_FOUNDING_H

#include "server/store/kv_share.h"
#include "wire/log/record.h"
#include "wire/cluster/shape.h"

/* An original partition that was emptied and begun anew starts without hash slots, like one that
 * was added later. `partitions` = `partition` says so. */
static inline struct kv_founding kv_founding_in(const struct wire_shape *shape, uint32_t partition)
{
    bool is_anew = partition < shape->founded_partitions &&
                   (shape->bygone[partition] != 0 || shape->lifecycles[partition].incarnation != 0);
    return (struct kv_founding){.partition = partition,
                                .partitions = is_anew ? partition : shape->founded_partitions,
                                .tags = shape->founded_tags,
                                .incarnation = shape->lifecycles[partition].incarnation};
}

static inline struct kv_founding kv_founding_of(const struct wire_identity *identity)
{
    return (struct kv_founding){identity->group, identity->partitions, identity->has_tags,
                                identity->incarnation};
}

#endif
