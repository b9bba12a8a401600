/* Shows the operator how far a change of the number of replicas is, with a line whenever a group
 * advances. */
#ifndef MADKV_TOOLS_ADMIN_REPLICAS_WATCH_H
#define MADKV_TOOLS_ADMIN_REPLICAS_WATCH_H

#include "tools/admin/admin.h"

/* Watches until the managers, or else all partitions, have the ordered number of replicas; looks only once unless `waits`. seats:
 * replicas in each group before the order. Returns false, and says so, if another order replaces
 * this one. */
bool replicas_watch(const struct admin *admin, const struct wire_shape *shape, bool of_managers,
                    uint8_t seats, bool waits);

#endif
