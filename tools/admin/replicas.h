/* What all servers of a cluster say of themselves. One thread, which is blocked meanwhile. */
#ifndef MADKV_TOOLS_ADMIN_REPLICAS_H
#define MADKV_TOOLS_ADMIN_REPLICAS_H

#include "client/ask.h"

/* Their answers, in the order of map->servers. replicas_free them. */
struct client_status *replicas_ask(const struct wire_map *map);
void replicas_free(const struct wire_map *map, struct client_status *replicas);

/* A figure of one that answered; `otherwise` if it has none of that name. */
uint64_t replicas_figure(const struct client_status *replica, const char *name, uint64_t otherwise);
/* Whether its applier and its acceptor have answered. STATUS lacks the figures of a thread that is
 * too busy, so only then does a missing figure say something about the server. */
bool replicas_is_complete(const struct client_status *server);

#endif
