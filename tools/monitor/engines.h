/* Reads the engines of madkv-redis (tools/docs/engines.md) out of the partitions.
 *
 * Nodes know nothing of engines, so this reads pairs as a client does. Each engine has a pair with
 * a TTL, so a partition without any is not asked. One thread. */
#ifndef MADKV_MONITOR_ENGINES_H
#define MADKV_MONITOR_ENGINES_H

#include "tools/monitor/picture.h"

#define ENGINES_MS 1000 /* for all partitions; engines that are not read by then are left out */

/* Adds the engines to the picture, by name, and their troubles. */
void engines_gather(struct picture *picture);

#endif
