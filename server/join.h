/* Carries out the tasks of the joiner (server/joiner/joiner.h) on a server's directory and network.
 *
 * Thread: `main`, before anything is served. */
#ifndef MADKV_SERVER_JOIN_H
#define MADKV_SERVER_JOIN_H

#include "actors/node.h"

/* Holds a founded directory and the flags against the managers' map, before anything in it changes; see node.check. */
void server_check(struct node *node, const struct wire_identity *found);

/* Does what is missing; asks the node's managers for as long as it takes. What makes no sense ends the
 * process. */
void server_join(struct node *node);

/* The same without managers: a whole cluster by itself. */
void server_stand_alone(struct node *node);
/* The id of every such cluster: no message ever leaves it. */
uint64_t server_alone_cluster(void);

#endif
