/* Makes a moment (moments.h): pauses all partitions, reads the clock, and resumes them.
 *
 * The pause begins only after each partition has just taken a command, and at the slowest one
 * (pause_order.h). Each leader ends it after a short limit, should another partition or this program
 * fail amid it. These functions block for a few seconds at most. */
#ifndef MADKV_TOOLS_ADMIN_MARK_H
#define MADKV_TOOLS_ADMIN_MARK_H

#include "tools/admin/admin.h"
#include "tools/admin/follow/tape.h"

/* Zero-initialised is ready. */
struct mark {
    struct moment_record record;                    /* of the last success */
    wire_time at;                                   /* the same instant by client_clock */
    wire_replica leaders[WIRE_PARTITION_COUNT_MAX]; /* by partition, then */
    uint64_t missed_ms[WIRE_PARTITION_COUNT_MAX];   /* its slowest answer, if the last try failed */
    unsigned long_pauses;                           /* moments in a row that held clients long */
};

/* Replaces *shape by the managers' present one. Returns NULL, or what went wrong. */
const char *mark_learn_shape(const struct admin *admin, struct wire_shape *shape);
/* The shape is fresh. Returns NULL, or why there is no new moment. */
const char *mark_take(struct mark *self, const struct admin *admin, struct wire_shape *shape);
/* Returns true if that moment has each partition that a moment of this shape needs. */
bool mark_fits(const struct moment_record *record, const struct wire_shape *shape);
/* Returns true if all replicas of those partitions answer, and none has a slot that the tape lacks. */
bool mark_has_seen_all(const struct tape *tape, const struct wire_shape *shape);

#endif
