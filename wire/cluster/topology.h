/* The topology as a node stores it: the managers' addresses and the cluster's shape.
 *
 *     [manager count, managers as seats, shape or nil]
 *
 * A reader skips further values at the end. */
#ifndef MADKV_WIRE_TOPOLOGY_H
#define MADKV_WIRE_TOPOLOGY_H

#include "wire/cluster/shape.h"

/* Zero-initialised is empty. */
struct wire_topology {
    uint8_t manager_count;      /* managers of the cluster; 0: not known */
    struct wire_seats managers; /* those whose address for clients is known; owned */
    struct wire_shape shape;    /* owned; cluster 0: not known */
};

void wire_topology_free(struct wire_topology *self);
void wire_topology_encode(const struct wire_topology *self, struct wire_writer *out);
/* WIRE_OK: wire_topology_free it. Else WIRE_MALFORMED, and *self is empty. */
enum wire_error wire_topology_decode(struct span bytes, struct wire_topology *self);

/* A hash of all that routes a call: the table, the rule for tags and the servers' addresses. */
uint64_t wire_topology_hash(const struct wire_shape *shape);

/* What a server tells its clients of the topology (WIRE_CALL_TOPOLOGY). A client whose shape has
 * another digest asks the managers for a new one.
 *
 *     [digest, managers' version, manager count, managers as seats]
 *
 * A reader skips further values at the end. */
struct wire_summary {
    uint64_t digest;            /* wire_topology_digest of the server's shape */
    uint32_t version;           /* of manager_count (wire/cluster/managers.h) */
    uint8_t manager_count;      /* managers of the cluster; 0: not known */
    struct wire_seats managers; /* those whose address for clients is known; owned */
};

/* A hash of all that a client uses of a shape: the routes, the managers, and the incarnations. */
uint64_t wire_topology_digest(const struct wire_shape *shape);
void wire_summary_encode(const struct wire_summary *self, struct wire_writer *out);
/* WIRE_OK: the caller frees self->managers. Else WIRE_MALFORMED, and *self is empty. */
enum wire_error wire_summary_decode(struct span bytes, struct wire_summary *self);

/* Returns a server's first address for clients; NULL if the cluster never had that seat. */
const char *wire_topology_founded_at(const struct wire_shape *shape, uint32_t partition,
                                     wire_replica replica);

/* The figure `manager_<replica>.address`: where clients find that manager. */
void wire_topology_figure(const struct wire_seat *manager, struct wire_writer *out);
/* Collects the managers that a STATUS names, moved or not. wire_seats_free them. */
struct wire_seats wire_topology_managers(struct span figures);

#endif
