/* A server's topology at start-up: reads what the last process stored, chooses the managers'
 * addresses, and has the conductor store later changes (server/coordinator/topology.h).
 *
 * --manager_addrs may name some managers or all, in any order, and may be out of date. It is tried
 * first, so that a directory of another cluster is still noticed.
 *
 * One for the process. Thread: `main`, before anything is served. */
#ifndef MADKV_SERVER_STORED_H
#define MADKV_SERVER_STORED_H

#include "actors/node.h"

/* Reads the directory's topology, unless it is of another cluster. */
void stored_read(const struct node *node, uint64_t cluster);
/* Returns true if that topology says that the disk is left over (server/coordinator/topology.h). */
bool stored_is_left_over(const struct node *node, struct wire_birth disk);
/* Adds the stored managers to node->managers. Returns false if it names them all already. */
bool stored_add_managers(struct node *node);
/* Another cluster may have taken an address that a manager had before. If so, and unless it has all
 * of --manager_addrs, node->managers becomes the given and stored addresses without that cluster's.
 * Returns true then. Call it before stored_add_managers. */
bool stored_avoid_strangers(struct node *node);
/* Replaces the stored shape with a newer one from the managers. Leaves *shape empty. */
void stored_take_shape(struct wire_shape *shape);

/* Call it last before node_serve. Publishes the addresses of moved replicas, and sorts
 * node->managers by replica number, as the courier needs them. Gives the node a conductor that
 * starts from this topology and stores its changes. */
void stored_hand_over(struct node *node);

#endif
