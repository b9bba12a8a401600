/* Whether others find this replica: its clients go to the address that the managers' list has for
 * it, wherever it listens, and it reaches its peers by --peer_addrs. All of this is looked at
 * before the replica registers a disk or serves. Thread: `main`. */
#ifndef MADKV_SERVER_REACH_H
#define MADKV_SERVER_REACH_H

#include "actors/node.h"
#include "actors/placard.h"

/* Ends the process if it cannot listen on its ports, if this replica runs already, or if its
 * clients would not find it: another node answers at the listed address, or that is this machine's
 * and nothing listens there, but this replica on another port. Everything else is only said: ports
 * may be forwarded from elsewhere, and a name may have changed hands. cluster: of the managers. */
void reach_check(const struct node *node, uint64_t cluster);

/* Whether a connection to the listed address arrives at --api_listen. Nothing may listen there yet.
 */
bool reach_is_here(const struct node *node);

/* Shows this replica's disk to managers that look for it at the listed address, until the caller
 * lowers the placard. NULL: they will not look, since the disk is the first. */
struct placard *reach_show_disk(const struct node *node);

/* Ends the process: this replica answers at that address, so another process is it. */
_Noreturn void reach_refuse_second(const struct node *node, const char *address);

/* Ends the process if an address in --peer_addrs leads to another node than that peer. Peers in
 * `up`, a bit each, are not looked at: they come to this replica and tell where they are. */
void reach_check_peers(const struct node *node, uint64_t cluster, unsigned up);

#endif
