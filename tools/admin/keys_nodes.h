/* Asks the nodes of a running cluster about their keys, for `madkv-admin keys`. The process must
 * have its key already. */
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

/* How the nodes stand to an access list. Each text names a node, or is empty if there is none. */
struct keys_nodes {
    bool are_known;                          /* the managers have named the nodes */
    char silent_manager[WIRE_NODE_TEXT_MAX]; /* does not answer; the others below do */
    char open[WIRE_NODE_TEXT_MAX];           /* admits clients without a key */
    char unable[WIRE_NODE_TEXT_MAX];         /* has no keys, or its version follows only its file */
    char behind[WIRE_NODE_TEXT_MAX];         /* has stored an older version */
    char other[WIRE_NODE_TEXT_MAX];          /* has no later version, and admits other clients */
    uint64_t highest;                        /* of the stored versions */
    uint64_t origin; /* the cluster that this one was restored from; 0: none */
};

/* hash: wire_list_hash of that version's clients. */
struct keys_nodes keys_nodes_compare(const struct admin *admin, uint64_t version, uint64_t hash);

#endif
