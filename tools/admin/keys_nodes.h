/* What the nodes of a running cluster say about their keys: for `keys status` and for the end of a
 * rotation. */
#ifndef MADKV_TOOLS_ADMIN_KEYS_NODES_H
#define MADKV_TOOLS_ADMIN_KEYS_NODES_H

#include "tools/admin/admin.h"
#include "wire/keys.h"

/* Prints a line for each node. Returns an exit status: UNHEALTHY if one is silent or has a bad
 * list. */
int keys_nodes_show(const struct admin *admin);
/* Whether every node answers, speaks `newest`, and has no connection with the old key. If not, a
 * line has said which node does not. */
bool keys_nodes_have_rotated(const struct admin *admin, const struct wire_key *newest);

#endif
