/* Checks that others can reach this replica, before it registers a disk or serves. Clients use the
 * *listed* address, which the managers have for it, whatever --api_listen says. The replica reaches
 * its peers by --peer_addrs. Thread: `main`. */
#ifndef MADKV_SERVER_REACH_H
#define MADKV_SERVER_REACH_H

#include "actors/node.h"
#include "actors/placard.h"

/* Ends the process if it cannot listen on its ports, if this replica runs already, or if clients
 * would not find it. They would not if another node answers at the listed address, or if that is
 * another, unused port of this machine. Other doubts only cause a warning: a port may be forwarded,
 * and a host name may be out of date. cluster: as the managers name it. */
void reach_check(const struct node *node, uint64_t cluster);

/* Returns true if a connection to the listed address arrives at --api_listen. Call it before the
 * node listens there. */
bool reach_is_here(const struct node *node);

/* Shows this replica's disk to managers that check the listed address, until the caller lowers the
 * placard. Returns NULL for a replica's first disk, which the managers do not check. */
struct placard *reach_show_disk(const struct node *node);

/* Ends the process if an address in --peer_addrs leads to another node than that peer. Skips the
 * peers in `up` (a bit each), which connect to this replica and report their addresses. */
void reach_check_peers(const struct node *node, uint64_t cluster, unsigned up);

#endif
