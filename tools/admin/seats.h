/* Seats: the places of replicas in their groups, and where each is. */
#ifndef MADKV_TOOLS_ADMIN_SEATS_H
#define MADKV_TOOLS_ADMIN_SEATS_H

#include "tools/admin/admin.h"
#include "wire/seat.h"

/* All that the managers know of a cluster's seats, and what they say of themselves. */
struct cluster {
    struct wire_shape shape; /* servers, where they are now, and who was moved */
    uint8_t manager_count;   /* of the group */
    char managers[WIRE_REPLICA_COUNT_MAX][WIRE_ADDRESS_TEXT_MAX]; /* by replica, for clients;
                                                                     empty: nobody told */
};

/* False: a line said why not. cluster_free it. */
bool cluster_learn(const struct admin *admin, struct cluster *cluster);
void cluster_free(struct cluster *cluster);

/* "s0.1" or "m.2", in any letter case; ends the program if there is no such seat. */
void cluster_take_seat(const struct admin *admin, const struct cluster *cluster, const char *given,
                       struct wire_seat *seat);
/* "API,P2P" into the seat's addresses, or just "API" if `needs_p2p` is false; ends the program if
 * they are none. */
void cluster_take_addresses(const struct admin *admin, const char *given, bool needs_p2p,
                            struct wire_seat *seat);
/* Where its clients find it; empty: nobody told. */
const char *cluster_address(const struct cluster *cluster, const struct wire_seat *seat);
/* Replicas in its group. */
uint8_t cluster_group_size(const struct cluster *cluster, uint32_t group);
/* Which replica says that it leads the group; WIRE_NO_REPLICA: none does. */
wire_replica cluster_find_leader(const struct cluster *cluster, uint32_t group);

#endif
