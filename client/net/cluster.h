/* A tool's handle for a cluster: one client core, and calls that block. So a tool finds leaders, passes
 * strangers by and goes round cut links as an application does. survey.h adds the nodes' STATUS. One
 * thread at a time.
 *
 * Managers obey an order whichever cluster it was meant for. So once the handle knows its cluster, each
 * call to them goes over a connection that has just brought that cluster's shape.
 *
 * A timeout below 0 means none. Calls to the managers end with:
 *
 *     WIRE_FAILED      no answer in time; an order may have been applied, or may yet be
 *     WIRE_MALFORMED   they do not know the call
 *     WIRE_DAMAGED     their answer does not decode
 *     WIRE_NOT_FOUND   they have no cluster yet, or no such partition */
#ifndef MADKV_CLIENT_CLUSTER_H
#define MADKV_CLIENT_CLUSTER_H

#include "client/net/net.h"

struct client_cluster;

/* Connects to nothing yet. With a client's cache it shares that client's cluster and topology. */
struct client_cluster *client_cluster_open(const struct client_net_config *config);
/* Likewise for whichever cluster those managers have. It says on stderr when it has to wait, if `aloud`. Unless it
 * `is_hurried`, it waits for managers that refuse its key. */
struct client_cluster *client_cluster_open_at(const char *const *managers, size_t count, bool aloud,
                                              bool is_hurried);
/* *cluster becomes NULL; NULL is ignored. */
void client_cluster_close(struct client_cluster **cluster);
/* Returns its connections, with the cache's news. No call may be open there when it is next used. */
struct client_net *client_cluster_net(struct client_cluster *self);
/* Returns the only cluster that it may use; 0: it may use any. */
uint64_t client_cluster_id(struct client_cluster *self);

/* Starts all asks together, and waits for all. The caller owns the results. */
void client_cluster_ask(struct client_cluster *self, const struct client_ask *asks, size_t count,
                        struct client_done *dones);
/* Likewise, and notes in ended_at, unless that is NULL, when each ask has ended by client_clock. */
void client_cluster_ask_timed(struct client_cluster *self, const struct client_ask *asks,
                              size_t count, struct client_done *dones, wire_time *ended_at);
/* Makes a READ or PLAIN call to the managers, and appends their answer. */
enum wire_error client_cluster_call(struct client_cluster *self, enum wire_call_kind kind,
                                    struct span body, int64_t timeout_ms,
                                    struct wire_writer *answer);
/* Asks them for the present shape. If that fails, the handle keeps the one that it had. */
enum wire_error client_cluster_learn(struct client_cluster *self, int64_t timeout_ms);
/* Returns a copy of that shape, which the caller frees. Its cluster is 0 if there is none. */
struct wire_shape client_cluster_shape(struct client_cluster *self);
/* Asks for their plan for a partition of that cluster. */
enum wire_error client_cluster_plan(struct client_cluster *self, uint64_t cluster,
                                    uint32_t partition, int64_t timeout_ms, struct wire_plan *plan);
/* Asks for the nodes that were moved, which older managers leave out of the shape. The caller frees them. */
enum wire_error client_cluster_moves(struct client_cluster *self, int64_t timeout_ms,
                                     struct wire_seats *seats);

/* Each returns a line on why this thread's last asks failed, or NULL if that was not the reason: the
 * nodes refused the key, or only another cluster answered. */
const char *client_ask_refusal(void);
const char *client_ask_stranger(void);

/* For a node that starts: one call, or one question for the shape, on a handle of its own. Managers
 * without a cluster give WIRE_OK and an empty shape. */
enum wire_error client_ask(const char *const *managers, size_t count, enum wire_call_kind kind,
                           struct span body, int64_t timeout_ms, struct wire_writer *answer);
enum wire_error client_read_shape(const char *const *managers, size_t count, bool aloud,
                                  int64_t timeout_ms, struct wire_shape *shape);

#endif
