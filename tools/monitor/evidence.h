/* Health by evidence. A group takes writes if its leader has just applied an empty command
 * (smr/api/api_health.c). A replica is current if it has applied a recent one, and its state after
 * that was the leader's (smr/keeper/compare.c). Pure. */
#ifndef MADKV_TOOLS_MONITOR_EVIDENCE_H
#define MADKV_TOOLS_MONITOR_EVIDENCE_H

#include "tools/monitor/picture.h"

/* Returns true if the replica is up, and its version orders empty commands and compares digests. */
bool evidence_is_offered(const struct picture_replica *replica);
/* Sets `takes_writes` and each replica's `is_current`. The group's leader must be set. */
void evidence_judge(struct picture_group *group);
/* Returns true if some evidence is missing that has not had its time yet. */
bool evidence_is_on_its_way(const struct picture *picture);
/* Returns how long the replica has waited for its disk, if that is a second or more. Else 0. */
uint64_t evidence_disk_stall_us(const struct picture_replica *replica);
/* Returns true if both are up, and one of them has found that their data differ. */
bool evidence_differs(const struct picture_replica *one, const struct picture_replica *other);
/* Returns a slot at which the replica has other data than *peer, unless a majority without copies agrees with it.
 * Else returns 0. */
wire_slot evidence_difference(const struct picture_group *group,
                              const struct picture_replica *replica, wire_replica *peer);

#endif
