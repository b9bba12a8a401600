/* Finds the engines of madkv-redis that no process serves, for trouble.h. Pure. */
#ifndef MADKV_MONITOR_OUTAGE_H
#define MADKV_MONITOR_OUTAGE_H

#include "tools/monitor/picture.h"

/* Judges the engine by its state pair. token: of its owner; 0: it has none. */
void outage_take_state(struct picture_engine *engine, const struct engine_state *state,
                       uint64_t token);
/* Each returns true if that partition has such an engine, and writes a sentence about the first. */
/* Processes have tried to own it, and could not. */
bool outage_find_down(const struct picture *picture, uint32_t group,
                      char text[PICTURE_REASON_BYTES]);
/* Its owner has died, even during a first load, and no process has tried since. So it is after a
 * restore or a power cut, when scripts wait for a healthy cluster before they start madkv-redis. */
bool outage_find_left(const struct picture *picture, uint32_t group,
                      char text[PICTURE_REASON_BYTES]);

#endif
