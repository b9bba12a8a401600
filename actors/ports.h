/* Checks a node's ports before it serves. A wrong address must show before the node registers its
 * disk or changes its directory: a start that is refused after that may have made a good disk out
 * of date.
 *
 * The checks leave no port open. If another process takes one meanwhile, the node reports that when
 * it begins to listen.
 *
 * Thread: `main`. */
#ifndef MADKV_ACTORS_PORTS_H
#define MADKV_ACTORS_PORTS_H

#include "actors/node.h"
#include "actors/net/socket.h"

/* Returns true if the node can listen on both of its addresses. If not, `problem` names the one
 * that fails. */
bool ports_are_free(const struct node *node, char problem[SOCKET_PROBLEM_BYTES]);

/* Returns true if a connection to `address` arrives at `listens`, a host:port of this machine,
 * through any address translation. Returns false also after timeout_ms, or if another process
 * listens there. */
bool ports_lead_to(const char *listens, const char *address, int timeout_ms);

/* Waits for that event of poll(2) until `end`. Returns true if it came. */
bool ports_becomes(int file, short event, wire_time end);
/* Connects to host:port before `end`: a descriptor that never blocks, or -1. */
int ports_connect(const char *address, wire_time end);

#endif
