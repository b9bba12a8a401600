/* The cluster that a command works on: the one that --cluster names, or else the one whose shape it
 * has read first. A command may run for hours, while the managers' addresses go to another cluster.
 *
 * Managers obey an order whichever cluster it was meant for. So each order goes to managers that
 * have just named the command's cluster. Unlike a client, a command follows no restore. */
#ifndef MADKV_TOOLS_ADMIN_HOME_H
#define MADKV_TOOLS_ADMIN_HOME_H

#include "tools/admin/admin.h"
#include "tools/monitor/gather.h"

/* Call it once, after the flags are parsed. */
void admin_home_begin(const struct admin *admin);
/* Returns 0 while the cluster is not known. */
uint64_t admin_home_cluster(void);
/* Returns false if the managers' answer is not of the command's cluster. */
bool admin_home_takes(const struct wire_shape *shape);

/* The managers to call. The addresses are good until the next admin_home_find_managers. */
struct admin_home_managers {
    const char *addresses[WIRE_REPLICA_COUNT_MAX]; /* in any order */
    size_t count;                                  /* how many */
};
/* Finds the managers that answer for the cluster, and waits up to ADMIN_MANAGERS_MS until one of
 * them leads or forwards to the leader. While the cluster is not known, these are the given ones.
 * Returns NULL, or what went wrong. */
const char *admin_home_find_managers(const struct admin *admin, struct admin_home_managers *found);
/* Names both clusters, in a text like that of admin_problem. */
const char *admin_home_explain(uint64_t other);
struct gather_targets admin_home_targets(const struct admin *admin);

#endif
