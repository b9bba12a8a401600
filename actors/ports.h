/* The ports of a node before it serves. What is wrong with an address must show before the node
 * registers its disk or changes its directory: a start that is refused later may have put a good
 * disk out of date.
 *
 * Nothing stays open: a port that another process takes in the meantime is told when the node
 * begins to listen.
 *
 * Thread: `main`. */
#ifndef MADKV_ACTORS_PORTS_H
#define MADKV_ACTORS_PORTS_H

#include "actors/node.h"
#include "actors/socket.h"

/* Whether the node can listen on both of its addresses. False: the problem says on which it cannot.
 */
bool ports_are_free(const struct node *node, char problem[SOCKET_PROBLEM_BYTES]);

/* Whether a connection to `address` arrives at `listens`, host:port of this machine, whatever
 * translates addresses in between. False also if it cannot be told within timeout_ms, or another
 * process listens there. */
bool ports_lead_to(const char *listens, const char *address, int timeout_ms);

/* Whether the descriptor has that event of poll(2) before `end`. */
bool ports_becomes(int file, short event, wire_time end);
/* Connects to host:port before `end`: a descriptor that never blocks, or -1. */
int ports_connect(const char *address, wire_time end);

#endif
