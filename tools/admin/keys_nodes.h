/* Asks the nodes of a running cluster about their keys, for `keys status`, `keys rotate --finish`
 * and `keys add --prefix`. */
#ifndef MADKV_TOOLS_ADMIN_KEYS_NODES_H
#define MADKV_TOOLS_ADMIN_KEYS_NODES_H

#include "tools/admin/admin.h"
#include "wire/auth/keys.h"

/* Prints a line for each node. Returns an exit status: UNHEALTHY if one is silent or has a bad
 * list. */
int keys_nodes_show(const struct admin *admin);
/* Returns true if every node answers, uses the key `newest`, and has no connection with the old
 * key. Otherwise names the first node that does not. */
bool keys_nodes_have_rotated(const struct admin *admin, const struct wire_key *newest);
/* Returns true unless a node with keys answers that knows no prefixes, or the managers are silent.
 * Then it says which. */
bool keys_nodes_know_prefixes(const struct admin *admin);

#endif
