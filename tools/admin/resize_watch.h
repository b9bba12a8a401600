/* How far a change of the number of replicas is, for the operator: a line for each group whenever
 * there is news of it. */
#ifndef MADKV_TOOLS_ADMIN_RESIZE_WATCH_H
#define MADKV_TOOLS_ADMIN_RESIZE_WATCH_H

#include "tools/admin/admin.h"

/* Watches until each group has the number of replicas that `shape` wishes, or looks once if it is
 * not to wait. seats: in use before the order. False: another order came meanwhile, and a line said
 * so. */
bool resize_watch(const struct admin *admin, const struct wire_shape *shape, uint8_t seats,
                  bool waits);

#endif
