#include "manager/seats.h"

/* Returns the seat's index in the map; server_count if it is no server's seat. */
static uint32_t place_in(const struct wire_map *map, uint32_t group, wire_replica replica)
{
    bool is_there = group < wire_map_partition_count(map) && replica < map->server_rf;
    return is_there ? group * map->server_rf + replica : map->server_count;
}

static bool is_seat(const struct wire_map *map, const struct wire_seat *seat)
{
    if (seat->group == WIRE_GROUP_MANAGERS)
        return seat->replica < WIRE_REPLICA_COUNT_MAX;
    return place_in(map, seat->group, seat->replica) < map->server_count;
}

static bool is_same_seat(const struct wire_seat *a, const struct wire_seat *b)
{
    return a->group == b->group && a->replica == b->replica;
}

bool seats_is_address_of(const char *address, const struct wire_seat *seat)
{
    return address[0] != '\0' &&
           (strcmp(address, seat->api) == 0 || strcmp(address, seat->p2p) == 0);
}

bool seats_are_taken(const struct wire_seats *self, const struct wire_map *map,
                     const struct wire_seat *seat)
{
    uint32_t own = place_in(map, seat->group, seat->replica);
    for (uint32_t i = 0; i < map->server_count; i++) {
        if (i != own && seats_is_address_of(map->servers[i].address, seat))
            return true;
    }
    for (uint32_t i = 0; i < self->count; i++) {
        const struct wire_seat *other = &self->seats[i];
        if (!is_same_seat(other, seat) && is_seat(map, other) &&
            (seats_is_address_of(other->api, seat) || seats_is_address_of(other->p2p, seat)))
            return true;
    }
    return false;
}

enum wire_seat_verdict seats_move(struct wire_seats *self, struct wire_map *map,
                                  const struct wire_seat *to)
{
    if (map->cluster == 0)
        return WIRE_SEAT_NOT_FOUNDED;
    if (!is_seat(map, to))
        return WIRE_SEAT_UNKNOWN;
    if (seats_are_taken(self, map, to))
        return WIRE_SEAT_TAKEN;
    const struct wire_seat *known = wire_seats_find(self, to->group, to->replica);
    if (known != NULL && strcmp(known->api, to->api) == 0 && strcmp(known->p2p, to->p2p) == 0)
        return WIRE_SEAT_OK;
    seats_put(self, map, to);
    return WIRE_SEAT_OK;
}

void seats_put(struct wire_seats *self, struct wire_map *map, const struct wire_seat *to)
{
    const struct wire_seat *known = wire_seats_find(self, to->group, to->replica);
    struct wire_seat seat = *to;
    seat.number = known == NULL ? 1 : known->number + 1;
    uint32_t place = place_in(map, to->group, to->replica);
    if (place < map->server_count) {
        memcpy(seat.founded, seats_founded_at(self, map, place), sizeof seat.founded);
        memcpy(map->servers[place].address, to->api, sizeof to->api);
    }
    wire_seats_put(self, &seat);
}

const char *seats_founded_at(const struct wire_seats *self, const struct wire_map *map,
                             uint32_t place)
{
    const struct wire_seat *moved =
        wire_seats_find(self, place / map->server_rf, (wire_replica)(place % map->server_rf));
    return moved == NULL ? map->servers[place].address : moved->founded;
}
