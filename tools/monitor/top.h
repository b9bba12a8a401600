/* What clients do in the whole cluster: the records of all replicas (wire/cluster/activity.h), added up
 * and ranked. Pure. */
#ifndef MADKV_MONITOR_TOP_H
#define MADKV_MONITOR_TOP_H

#include "tools/monitor/picture.h"
#include "wire/cluster/activity.h"

struct top_row {
    struct wire_activity record;
    const struct picture_replica *replica; /* that told it, or one of those */
    double score;
};

/* The busiest rows come first; of slow calls the latest. */
struct top {
    struct top_row *rows; /* the caller frees them */
    size_t count;
};

/* Takes the next record off a replica's `activity`. Returns false at the end. */
bool top_next_record(struct wire_reader *in, struct wire_activity *record);
struct top top_of(const struct picture *picture, enum wire_activity_kind kind);

#endif
