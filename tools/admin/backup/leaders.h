/* Sends PAUSE or RESUME (smr/applier/pause.h) to the leaders of all partitions at once. The client
 * library cannot do that: these calls carry their arguments and results in the session fields. The
 * connections stay open between calls, which keeps the pause short. */
#ifndef MADKV_TOOLS_ADMIN_LEADERS_H
#define MADKV_TOOLS_ADMIN_LEADERS_H

#include "wire/cluster/map.h"
#include "wire/log/message.h"

struct leaders;

/* The map must outlive the result. */
struct leaders *leaders_new(const struct wire_map *map);
/* Later calls skip that partition, and leave its number unchanged. */
void leaders_leave_out(struct leaders *self, uint32_t partition);
void leaders_free(struct leaders **leaders);

/* Sends each partition the call with `id` and its entry of `numbers`, and replaces the entry by the
 * answer. Blocks until all have answered. On failure says why and returns false. */
bool leaders_ask(struct leaders *self, enum wire_call_kind kind, uint64_t id, uint64_t *numbers);

#endif
