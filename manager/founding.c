#include "manager/founding.h"

#include <stdio.h>

#include "wire/base/hash.h"
#include "wire/cluster/topology.h"

enum { REBUILDS_MAX = 100 }; /* that founding_match tries */

struct founding founding_of(const struct wire_shape *shape, uint8_t managers)
{
    const uint8_t replicas = shape->founded_replicas;
    struct wire_map map = {.server_rf = replicas,
                           .protocol = shape->map.protocol,
                           .server_count = shape->founded_partitions * replicas};
    map.servers = wire_calloc(map.server_count, sizeof *map.servers);
    for (uint32_t i = 0; i < map.server_count; i++) {
        const char *address = wire_topology_founded_at(shape, i / replicas, i % replicas);
        snprintf(map.servers[i].address, WIRE_ADDRESS_TEXT_MAX, "%s",
                 address == NULL ? "" : address);
    }
    return (struct founding){.map = map,
                             .has_tags = shape->founded_tags,
                             .managers =
                                 shape->managers.version != 0 ? shape->managers.founders : managers,
                             .rebuilds = shape->managers.rebuilds};
}

/* The managers remember only a server's first and last address. So after two moves any address is
 * accepted: flags that were right in between must still start a manager. */
static bool was_there(const struct wire_shape *shape, uint32_t partition, wire_replica replica,
                      const char *address)
{
    const struct wire_seat *seat = wire_seats_find(&shape->seats, partition, replica);
    const char *present = wire_shape_address(shape, partition, replica);
    if (present == NULL)
        return false;
    return strcmp(address, present) == 0 ||
           (seat != NULL && (seat->number > 1 || strcmp(address, seat->founded) == 0));
}

bool founding_fits(const struct founding *flags, const struct wire_shape *shape)
{
    const struct wire_map *map = &flags->map;
    bool has_first_size = map->server_rf == shape->founded_replicas &&
                          wire_map_partition_count(map) == shape->founded_partitions;
    bool fits = map->protocol == shape->map.protocol && (has_first_size || shape->orders > 0) &&
                (flags->has_tags == shape->founded_tags || flags->has_tags == shape->has_tags);
    for (uint32_t i = 0; i < map->server_count && fits; i++)
        fits = was_there(shape, i / map->server_rf, i % map->server_rf, map->servers[i].address);
    return fits;
}

/* Managers that differ in their rule for tags are of different clusters. Managers from before a
 * rebuild are strangers to the rebuilt ones. */
uint64_t founding_hash(const struct founding *flags)
{
    uint64_t hash = wire_map_topology(flags->managers, &flags->map);
    if (flags->rebuilds != 0)
        hash = wire_hash_seeded(span_text("rebuilt"), hash + flags->rebuilds) | 1;
    return flags->has_tags ? wire_hash_seeded(span_text("key_tags"), hash) | 1 : hash;
}

bool founding_match(struct founding *flags, uint64_t hash)
{
    struct founding tried = *flags;
    for (tried.rebuilds = 0; tried.rebuilds <= REBUILDS_MAX; tried.rebuilds++) {
        for (tried.managers = 1; tried.managers <= WIRE_REPLICA_COUNT_MAX; tried.managers += 2) {
            if (founding_hash(&tried) == hash) {
                *flags = tried;
                return true;
            }
        }
    }
    return false;
}
