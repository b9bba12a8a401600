/* Whether a restore goes on with an earlier one that was interrupted, and whether clients have
 * changed the cluster since: the pairs that a repeated restore sends again would undo what they
 * removed. */
#ifndef MADKV_TOOLS_ADMIN_EARLIER_H
#define MADKV_TOOLS_ADMIN_EARLIER_H

#include "wire/map.h"

enum earlier {
    EARLIER_NONE,    /* this restore is the first one there, or all pairs were removed since */
    EARLIER_QUIET,   /* there was an earlier one, and no client has changed anything */
    EARLIER_UNKNOWN, /* there was one, and what clients did cannot be told */
    EARLIER_CHANGED, /* there was one, and clients have changed something */
};

/* The worst of all partitions. To be called once each partition has answered one FILL of this
 * restore: a replica that has applied that one has applied all that was answered before it. */
enum earlier earlier_look(const struct wire_map *map);

#endif
