/* The topology that a server has: the cluster's shape and the managers' addresses.
 *
 * The conductor's client core asks the managers for it regularly, in leaders and followers alike
 * (client/core/core_shape.c). Each change goes to a store, from which the next process begins. So a new
 * leader coordinates transactions while the managers are down. A topology that is out of date does
 * no harm: each partition knows by its own log which keys it owns. Pure. */
#ifndef MADKV_SERVER_TOPOLOGY_H
#define MADKV_SERVER_TOPOLOGY_H

#include "client/core/core.h"
#include "smr/out.h"

/* Where changes go. */
struct topology_store {
    /* Called on the conductor's thread, and must not block. The topology is good for the call. */
    void (*put)(void *context, const struct wire_topology *topology);
    /* Likewise called after `put` once the managers say that this server is left over. The server
     * is to start again, and so to start over (server/joiner/joiner.h). */
    void (*restart)(void *context);
    void *context; /* the first argument of both */
};

/* Zero-initialised stores nothing. */
struct topology {
    struct topology_store store; /* see there */
    uint64_t maps;               /* that the core had received at the last look */
    uint64_t list_changes;       /* likewise of the managers' addresses */
    uint64_t hash;               /* of the encoding that was put last */
    wire_time changed_at;        /* when that was; 0: none was */
    uint64_t told_changes;       /* the core's, when the API was told last */
    uint8_t told_managers;       /* their number, as the courier was told last; 0: it was not */
};

/* Begins with what the last process stored, which may be empty, and takes its shape. */
void topology_restore(struct topology *self, struct client_core *core,
                      const struct topology_store *store, struct wire_topology *stored);
/* Returns true if the server's partition has begun anew without its disk, and has a seat for it. */
bool topology_is_left_over(const struct wire_shape *shape, const struct wire_sender *own);
/* After each event: puts the topology into the store if it has changed. */
void topology_look(struct topology *self, wire_time now, const struct client_core *core,
                   const struct wire_sender *own);
/* Likewise: gives the API the summary that it tells clients. It goes out again with each answer of
 * the managers, since a full queue may drop it. */
void topology_tell_api(struct topology *self, const struct client_core *core,
                       const struct wire_sender *own, struct smr_out *out);
/* Likewise: tells the courier if the number of managers has changed. */
void topology_tell_courier(struct topology *self, const struct client_core *core,
                           const struct wire_sender *own, struct smr_out *out);

/* Appends the figures:
 *
 *     topology.managers_reachable  1: the managers have confirmed the topology when last due
 *     topology.age_ms              since they last did; missing if they never did in this process
 *     topology.malformed           1: their last answer did not decode
 *     topology.managers            how many managers it has an address of
 *     manager_N.address            of each manager that was moved, for the monitor
 *     topology.unchanged_ms        since this process last saw the topology change
 *     topology.orders              as the managers' map.orders; missing without a topology
 *     topology.rebuilds            likewise: how often the managers were rebuilt
 *     topology.partitions          likewise, as map.partitions
 *     topology.hash                likewise: wire_topology_hash */
void topology_figures(const struct topology *self, const struct client_core *core, wire_time now,
                      struct wire_writer *out);

#endif
