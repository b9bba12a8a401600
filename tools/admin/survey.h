/* How a command asks nodes for their STATUS, and reads the answers. Asking blocks the thread.
 *
 * A node answers without the figures of a thread that is late. Each function here that asks, except
 * status_ask_once, asks such a node again for up to STATUS_COMPLETE_MS. So a figure is missing only
 * if the node lacks it, or if the thread is stuck.
 *
 * A node counts as silent if another node or incarnation answers at its address. */
#ifndef MADKV_TOOLS_ADMIN_SURVEY_H
#define MADKV_TOOLS_ADMIN_SURVEY_H

#include "client/net/ask.h"
#include "tools/admin/admin.h"

#define STATUS_MS 1000          /* a node that is up answers within this time */
#define STATUS_COMPLETE_MS 5000 /* a thread that is late for so long counts as stuck */

/* Asks one node; an empty address counts as silent. The caller frees the figures. */
struct client_status status_ask(struct client_node node, int64_t timeout_ms);
/* Likewise, but the answer may be incomplete. For a caller that asks again by itself. */
struct client_status status_ask_once(struct client_node node, int64_t timeout_ms);
/* Returns true if the node's proposer, acceptor and applier all answered. Only a complete answer
 * proves that a node lacks a figure. */
bool status_is_complete(const struct client_status *status);
/* Returns true if the node answered, but without the figures of one of these threads. */
bool status_is_partial(const struct client_status *status);
/* What a command says of such a node, after its name. */
extern const char status_partial_text[];

/* The answers of many nodes that were asked at once. The caller calls survey_free. */
struct survey {
    uint32_t group_count;          /* partitions; the managers are the single group 0 */
    uint8_t group_size;            /* replicas in each group */
    struct client_status *answers; /* by group, then replica */
};

/* Asks the managers that the command line names. cluster: theirs; 0 for any. */
struct survey survey_managers(const struct admin *admin, uint64_t cluster);
/* Asks the servers of the first `count` partitions, and once more if a whole partition is
 * silent. */
struct survey survey_servers(const struct wire_shape *shape, uint32_t count);
#define SURVEY_ROUNDS 3 /* before a silent server counts as down */
/* Asks all partitions, also emptied ones, up to `rounds` times while a server in use is silent. */
struct survey survey_cluster(const struct wire_shape *shape, int rounds);
void survey_free(struct survey *self);

/* Returns NULL if that replica was silent, or was not asked. */
const struct client_status *survey_replica(const struct survey *self, uint32_t group,
                                           wire_replica replica);
/* Returns the replica that has applied most, else replica 0; NULL if that one was silent. */
const struct client_status *survey_newest(const struct survey *self, uint32_t group);
/* Returns the leader, else the replica that has applied most; NULL if all were silent. */
const struct client_status *survey_best(const struct survey *self, uint32_t group);
/* Returns a figure of survey_best's replica, or 0. */
uint64_t survey_figure(const struct survey *self, uint32_t group, const char *name);
/* Returns the sum of a figure over the replicas of a group. */
uint64_t survey_sum(const struct survey *self, uint32_t group, const char *name);

#endif
