/* Finds the nodes of a cluster. A seat is a replica's position in its group, with its addresses. */
#ifndef MADKV_TOOLS_ADMIN_SEATS_H
#define MADKV_TOOLS_ADMIN_SEATS_H

#include "tools/admin/admin.h"
#include "wire/cluster/topology.h"
#include "wire/log/message.h"

/* The addresses of all servers and managers. */
struct cluster {
    struct wire_shape shape; /* the servers' current addresses, and the moved nodes */
    uint8_t manager_count;   /* size of the managers' group */
    char managers[WIRE_REPLICA_COUNT_MAX]
                 [WIRE_ADDRESS_TEXT_MAX]; /* client addresses; empty: unknown */
};

/* Asks the managers; the caller calls cluster_free. On failure says why and returns false. */
bool cluster_learn(const struct admin *admin, struct cluster *cluster);
/* Reads what a node's directory has stored, without the managers. Ends the program if that holds no
 * shape. The caller calls wire_topology_free. */
void cluster_read_directory(const char *directory, struct wire_topology *topology);
void cluster_free(struct cluster *cluster);

/* Parses "s0.1" or "m.2", in any letter case. Ends the program if there is no such seat. */
void cluster_take_seat(const struct admin *admin, const struct cluster *cluster, const char *given,
                       struct wire_seat *seat);
/* Parses "API,P2P" into the seat's addresses; "API" is enough unless `needs_p2p`. Ends the program
 * on bad input. */
void cluster_take_addresses(const struct admin *admin, const char *given, bool needs_p2p,
                            struct wire_seat *seat);
/* Returns the node's address for clients; empty if it is unknown. */
const char *cluster_address(const struct cluster *cluster, const struct wire_seat *seat);
struct client_node cluster_node(const struct cluster *cluster, const struct wire_seat *seat);
/* Returns the number of replicas in the group. */
uint8_t cluster_group_size(const struct cluster *cluster, uint32_t group);

/* How long a command waits for an election, or for earlier orders to end. */
#define CLUSTER_PATIENCE (10 * WIRE_SECOND)
/* Returns the replica that says it leads the group. Asks at least once, and while none does, again
 * until `deadline` (by client_clock); then returns WIRE_NO_REPLICA. */
wire_replica cluster_find_leader(const struct cluster *cluster, uint32_t group, wire_time deadline);
/* Returns true if the leader may take an order soon that had this outcome. */
bool cluster_may_take_soon(enum wire_admin_outcome outcome);

#endif
