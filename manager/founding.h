/* Matches a manager's flags with a cluster. Managers recognise each other by a hash of the founding
 * flags. So a manager whose flags name the servers of a later day goes on with the founding flags
 * instead. Pure. */
#ifndef MADKV_MANAGER_FOUNDING_H
#define MADKV_MANAGER_FOUNDING_H

#include "wire/cluster/shape.h"

/* What --server_rf, --server_addrs, --protocol and --key_tags say. */
struct founding {
    struct wire_map map; /* without cluster and births; owned */
    bool has_tags;       /* --key_tags on */
    uint8_t managers;    /* their number, by --peer_addrs */
    uint32_t rebuilds;   /* as in wire/cluster/managers.h; no flag says it */
};

/* Returns the flags that founded the cluster of that shape. Free their map with wire_map_free.
 * managers: counts only if their number has never changed. */
struct founding founding_of(const struct wire_shape *shape, uint8_t managers);

/* Returns true if the flags describe the cluster as it is, or as it may have been at some time
 * since its founding. */
bool founding_fits(const struct founding *flags, const struct wire_shape *shape);

/* The hash that managers sign their messages with. Never 0. */
uint64_t founding_hash(const struct founding *flags);
/* Changes the number of managers and of rebuilds so that the flags have that hash. Returns false,
 * and leaves the flags, if no numbers do that. */
bool founding_match(struct founding *flags, uint64_t hash);

#endif
