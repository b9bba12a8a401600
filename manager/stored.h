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
 * that. Returns the shape that it went by, which may be empty; the caller frees it. */
struct wire_shape stored_resolve_flags(const struct node *node, struct founding *flags);

/* Call it last before node_serve. Publishes the other managers' stored addresses, and stores each
 * change from now on. Drops a topology that these founding flags do not describe. They must outlive
 * stored_end. */
void stored_begin(struct node *node, const struct founding *flags);
/* A map_shaped_fn: takes the shape. The applier's thread. */
void stored_put_shape(void *context, struct wire_shape *shape);
/* For a new manager that could ask no peer at its start, and so may sign with a wrong hash: asks
 * them now, and starts the process again if so. Returns false once this manager has joined. */
bool stored_look_again(void);
/* Returns true once this manager knows its cluster's shape. */
bool stored_has_cluster(void);
/* After node_serve. */
void stored_end(void);

#endif
