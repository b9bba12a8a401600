/* The life cycles of the partitions (wire/kv/lifecycle.h), as the managers in a picture tell them. */
#ifndef MADKV_TOOLS_MONITOR_STAGES_H
#define MADKV_TOOLS_MONITOR_STAGES_H

#include "tools/monitor/picture.h"

/* Returns true if the replica is up, and of an earlier incarnation than its partition. */
bool stages_is_left_over(const struct picture *picture, const struct picture_replica *replica);
/* For how long a change of the partitions has made no progress; 0 if there is none, or the servers do not tell. */
uint64_t stages_idle_ms(const struct picture *picture);
/* Appends a line for each partition that is not serving. */
void stages_write(const struct picture *picture, struct wire_writer *out);

#endif
