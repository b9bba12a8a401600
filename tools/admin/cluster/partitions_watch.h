/* Shows the operator how far a change of the number of partitions is. */
#ifndef MADKV_TOOLS_ADMIN_PARTITIONS_WATCH_H
#define MADKV_TOOLS_ADMIN_PARTITIONS_WATCH_H

#include "tools/admin/admin.h"

/* Says why a cluster whose shape has no life cycles cannot change its partitions. */
extern const char partitions_old_managers[];

/* Shows the moves until the cluster has that many partitions and the emptied ones can be stopped.
 * Returns false, and says so, if another order replaces this one. */
bool partitions_watch(const struct admin *admin, uint32_t partitions);

#endif
