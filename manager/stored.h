/* The topology in a manager's directory (actors/topology_file.h). The shape is also in its log, but
 * the log is read too late to check the flags against it. The other managers' addresses are not in
 * the log: each tells its own when it connects (actors/net/places.h).
 *
 * One for the process. Thread: `main`, but for stored_put_shape. */
#ifndef MADKV_MANAGER_STORED_H
#define MADKV_MANAGER_STORED_H

#include "actors/node.h"
#include "manager/founding.h"

/* Call it before the directory is opened. If the flags describe a later state of the cluster,
 * replaces them with the founding flags. Asks the other managers if the directory does not settle
 * that. */
void stored_resolve_flags(const struct node *node, struct founding *flags);

/* Call it last before node_serve. Publishes the other managers' stored addresses, and stores each
 * change from now on. hash: founding_hash of the flags; a topology of another cluster is
 * dropped. */
void stored_begin(struct node *node, uint64_t hash);
/* A map_shaped_fn: takes the shape. The applier's thread. */
void stored_put_shape(void *context, struct wire_shape *shape);
/* After node_serve. */
void stored_end(void);

#endif
