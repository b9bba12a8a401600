/* Counts the clients that ask for the map with WIRE_MAP_GET, as old programs do. They always see
 * the founded shape, so an operator wants to know of them before changing it. */
#ifndef MADKV_MANAGER_OLD_CALLS_H
#define MADKV_MANAGER_OLD_CALLS_H

#include "wire/base/pack.h"

enum { OLD_CALLS_MINUTES = 60 };

/* Zero-initialised: none so far. */
struct old_calls {
    uint64_t total;                     /* since this process started */
    uint64_t minute;                    /* of log time, at the latest query */
    uint64_t counts[OLD_CALLS_MINUTES]; /* of the hour up to then, by minute modulo 60 */
};

/* Call it for every query; it counts the old ones. */
void old_calls_note(struct old_calls *self, uint64_t time_ms, struct span query);
/* Appends `map.old_calls`, and `map.old_calls_hour` for the hour before the latest query. */
void old_calls_figures(const struct old_calls *self, struct wire_writer *out);

#endif
