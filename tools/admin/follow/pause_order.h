/* The order in which a moment pauses the partitions. A partition holds its answers back until the
 * last one is paused. So the slowest go first, and faster ones follow only when those have answered.
 * Then no partition waits for a much slower one.
 *
 * A moment is right in any order and with any limits, since it counts only if each RESUME finds its
 * pause in force (smr/applier/pause.h). Pure. */
#ifndef MADKV_TOOLS_ADMIN_PAUSE_ORDER_H
#define MADKV_TOOLS_ADMIN_PAUSE_ORDER_H

#include "wire/base/limits.h"
#include "wire/kv/deal.h"

enum {
    PAUSE_ORDER_LIMIT_MS_MIN = 50,
    PAUSE_ORDER_ALIKE_MS = 10, /* partitions whose times differ by no more are paused together */
};

/* Partitions that are paused together. */
struct pause_step {
    struct wire_partitions partitions;
    uint64_t answer_ms; /* of the slowest one */
    uint64_t limit_ms;  /* after so long their leaders end the pause */
};

struct pause_order {
    struct pause_step steps[WIRE_PARTITION_COUNT_MAX]; /* the fastest first: take them backwards */
    size_t count;
};

/* answer_ms: by partition, how long it takes to answer a command. */
void pause_order_plan(struct pause_order *self, const struct wire_partitions *partitions,
                      const uint64_t answer_ms[WIRE_PARTITION_COUNT_MAX]);

#endif
