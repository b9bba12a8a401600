/* Calls to the leaders of all partitions at once: which replica leads is found out by asking. One
 * thread, which is blocked meanwhile. */
#ifndef MADKV_TOOLS_ADMIN_LEADERS_H
#define MADKV_TOOLS_ADMIN_LEADERS_H

#include "wire/map.h"
#include "wire/message.h"

struct leaders;

/* The map stays the caller's, and must stay. */
struct leaders *leaders_new(const struct wire_map *map);
/* That partition is not asked from now on, and its number stays as it is. */
void leaders_leave_out(struct leaders *self, uint32_t partition);
void leaders_free(struct leaders **leaders);

/* PAUSE or RESUME (smr/pause.h) with that id. numbers: by partition, what the call says; then, if
 * it is answered, what the answer says. True: all have answered. False: a line said why not. */
bool leaders_ask(struct leaders *self, enum wire_call_kind kind, uint64_t id, uint64_t *numbers);

#endif
