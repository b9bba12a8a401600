/* Replicas that were moved to another machine, as part of the managers' state (wire/seat.h).
 *
 * Moving a seat changes no membership: the group keeps its replicas, and one of them is found
 * elsewhere. Whoever sits there next has a disk of its own, a later birth, and votes once its peers
 * have told it what the disk before may have promised (smr/keeper/birth.c). So a move that comes
 * late or twice, or that leads nowhere, costs a vote at most.
 *
 * The map's addresses follow a move, since older clients know no other place to look. */
#ifndef MADKV_MANAGER_SEATS_H
#define MADKV_MANAGER_SEATS_H

#include "wire/map.h"
#include "wire/seat.h"

/* Moves a seat. map: where clients find the servers; it changes with them. */
enum wire_seat_verdict seats_move(struct wire_seats *self, struct wire_map *map,
                                  const struct wire_seat *to);

/* Likewise, without any check. */
void seats_put(struct wire_seats *self, struct wire_map *map, const struct wire_seat *to);
/* Whether a manager, or another seat of the map, is known to be at one of that seat's addresses. */
bool seats_are_taken(const struct wire_seats *self, const struct wire_map *map,
                     const struct wire_seat *seat);

/* Where clients found that server when the cluster was founded. */
const char *seats_founded_at(const struct wire_seats *self, const struct wire_map *map,
                             uint32_t place);

#endif
