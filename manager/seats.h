/* Replicas that were moved to another machine, as part of the managers' state
 * (wire/cluster/seat.h).
 *
 * Moving a seat changes no membership: the group keeps its replicas, and one of them is found
 * elsewhere. The new machine has its own disk, with a later birth. It votes once its peers have
 * told it what the old disk may have promised (smr/keeper/birth.c). So a late, repeated or mistaken
 * move costs one vote at most.
 *
 * The map's addresses follow a move, since older clients know no other place to look. */
#ifndef MADKV_MANAGER_SEATS_H
#define MADKV_MANAGER_SEATS_H

#include "wire/cluster/map.h"
#include "wire/cluster/seat.h"

/* Moves a seat, and updates the server's address in `map`. */
enum wire_seat_verdict seats_move(struct wire_seats *self, struct wire_map *map,
                                  const struct wire_seat *to);

/* Like seats_move, without its checks. */
void seats_put(struct wire_seats *self, struct wire_map *map, const struct wire_seat *to);
/* Returns true if the seat has that address, for clients or for peers. */
bool seats_is_address_of(const char *address, const struct wire_seat *seat);
/* Returns true if a manager, or another seat of the map, is known to have one of the seat's
 * addresses. */
bool seats_are_taken(const struct wire_seats *self, const struct wire_map *map,
                     const struct wire_seat *seat);

/* Returns the first address for clients of the server with that index in the map. */
const char *seats_founded_at(const struct wire_seats *self, const struct wire_map *map,
                             uint32_t place);

#endif
