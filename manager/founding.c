#include "manager/founding.h"

#include <stdio.h>

#include "wire/base/hash.h"
#include "wire/cluster/topology.h"

struct founding founding_of(const struct wire_shape *shape)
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
    return (struct founding){.map = map, .has_tags = shape->founded_tags};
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

/* Managers that differ in their rule for tags are of different clusters. */
uint64_t founding_hash(const struct founding *flags, uint8_t manager_count)
{
    uint64_t hash = wire_map_topology(manager_count, &flags->map);
    return flags->has_tags ? wire_hash_seeded(span_text("key_tags"), hash) | 1 : hash;
}
