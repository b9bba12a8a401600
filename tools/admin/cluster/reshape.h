/* What the commands `replicas`, `partitions` and `managers` share: they parse the new seats, send the order to
 * the managers, and print the commands that start the new nodes. */
#ifndef MADKV_TOOLS_ADMIN_RESHAPE_H
#define MADKV_TOOLS_ADMIN_RESHAPE_H

#include "client/net/ask.h"
#include "tools/admin/cluster/seats.h"

/* Parses a whole number from 1 to max. On bad input ends the program and says what is
 * `expected`. */
uint32_t reshape_take_number(const struct admin *admin, const char *given, uint32_t max,
                             const char *expected);
/* Parses pairs of arguments such as `s0.3 API,P2P` into *seats; the caller calls wire_seats_free.
 * Ends the program on bad input. needs_p2p: false if each partition has one replica. */
void reshape_take_seats(const struct admin *admin, int count, char **arguments, bool needs_p2p,
                        struct wire_seats *seats);
/* Likewise for managers, such as `m.3 API,P2P`. */
void reshape_take_managers(const struct admin *admin, int count, char **arguments,
                           struct wire_seats *seats);
/* Copies the node's peer address into the seat; returns false if it has none. If the node listens
 * on all addresses, takes the host from the seat's address for clients. */
bool reshape_take_p2p(const struct client_status *node, struct wire_seat *seat);

/* Sends the managers a RESHAPE, MANAGERS or TAGS order that builds on the shape in `cluster`. Refuses it
 * first if another node answers at an address of its seats. Returns NULL once the managers have the
 * order, and updates the shape in `cluster`. Otherwise returns what went wrong. */
const char *reshape_order(const struct admin *admin, struct cluster *cluster,
                          const struct wire_shape_call *call);
/* Returns the problem "NODE at ADDRESS fault" for the server with that index in the map. */
const char *reshape_blame(const struct wire_map *map, uint32_t index, const char *fault);

/* Prints the start command of each seat whose node is not up yet; with --json as a line {"node",
 * "command"}. */
void reshape_print_starts(const struct admin *admin, const struct cluster *cluster,
                          const struct wire_seats *seats);

#endif
