/* Follows the keys below --consul_prefix with one watch. It wakes the blocking queries that a change
 * concerns, and releases the keys of each session that ends.
 *
 * Each front end does so, and none is special: a second release finds nothing to do. While changes
 * may be late or lost, it wakes all queries every two seconds, so that they read for themselves. */
#ifndef MADKV_CONSUL_CHANGES_H
#define MADKV_CONSUL_CHANGES_H

#include "client/http/consul/lanes.h"
#include "client/http/consul/waiters.h"

struct changes;

/* It keeps the pointers. The waiters' keys lack the prefix. */
struct changes *changes_new(struct front *front, struct lanes *lanes, struct waiters *waiters);
/* The store must be gone. */
void changes_free(struct changes **changes);

#endif
