/* Finds out whether a restore continues an interrupted one, and whether clients have changed the
 * cluster since. A repeated restore sends all pairs again, which would bring back keys that clients
 * removed. */
#ifndef MADKV_TOOLS_ADMIN_EARLIER_H
#define MADKV_TOOLS_ADMIN_EARLIER_H

#include "wire/cluster/shape.h"

enum earlier {
    EARLIER_NONE,    /* no earlier restore, or all pairs were removed since */
    EARLIER_QUIET,   /* there was an earlier one, and no client has changed anything */
    EARLIER_UNKNOWN, /* there was one, and clients may have changed something */
    EARLIER_CHANGED, /* there was one, and clients have changed something */
};

/* Returns the worst finding among the first `count` partitions. Call it after each of them has
 * answered one FILL of this restore: a replica that has applied that FILL has also applied every
 * call that was answered before. */
enum earlier earlier_look(const struct wire_shape *shape, uint32_t count);

#endif
