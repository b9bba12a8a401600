/* At a manager's start: whether the servers belong to other managers than this one. Best effort,
 * since only a server that runs can tell. Thread: `main`. */
#ifndef MADKV_MANAGER_PREDECESSOR_H
#define MADKV_MANAGER_PREDECESSOR_H

#include "actors/node.h"
#include "manager/founding.h"

/* For a manager that has never voted. It must not found a cluster over the servers of another, so
 * it waits for its peers (node->has_predecessor), or ends if it has none. shape: as
 * stored_resolve_flags returned it. is_rebuilt: `madkv-admin rebuild` made its directory. */
void predecessor_spare(struct node *node, const struct founding *flags,
                       const struct wire_shape *shape, bool is_rebuilt);
/* For a manager that has voted: ends the process if the managers were rebuilt without it. */
void predecessor_check_rebuilds(const struct node *node, const struct founding *flags,
                                const struct wire_shape *shape);

#endif
