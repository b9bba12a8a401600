/* Pre-join catch-up: a replica's new disk copies its peers' state before it replaces the lost disk.
 *
 * As a *guest* it has neither a vote nor a seat. It reads a snapshot through the peers' client
 * port, as a backup does (smr/api/api.h), and is not registered yet. So the lost disk stays valid
 * until the new one is nearly ready: if the old machine returns before then, its vote counts
 * again. */
#ifndef MADKV_SERVER_GUEST_H
#define MADKV_SERVER_GUEST_H

#include "actors/node.h"
#include "wire/cluster/shape.h"

/* Fetches a snapshot if the peers' logs do not reach back to the state on this disk, and goes on
 * where an earlier start stopped. Gives up if no peer sends one: the replica then registers its
 * disk first and catches up later. Returns false if no snapshot was needed. Thread: `main`, before
 * anything is served. */
bool guest_catch_up(struct node *node, const struct wire_shape *shape);

#endif
