/* How many requests a client may have in flight to an overloaded group. Pure.
 *
 * Further calls wait in the client, where they cost the server nothing, and can still fail for certain.
 * Each sign of overload halves the limit, and time alone doubles it again. So calls that wait for a
 * lock cannot keep it closed. */
#ifndef MADKV_CLIENT_THROTTLE_H
#define MADKV_CLIENT_THROTTLE_H

#include "wire/base/types.h"

#define THROTTLE_NONE UINT32_MAX

/* Zero-initialised: there is no limit. */
struct throttle {
    uint32_t limit;       /* as of the last sign; 0: there was none */
    wire_time lowered_at; /* when that was */
};

/* The group is overloaded, while so many requests are in flight. */
void throttle_lower(struct throttle *self, wire_time now, uint32_t in_flight);
/* Returns the limit, or THROTTLE_NONE. */
uint32_t throttle_limit(const struct throttle *self, wire_time now);
/* Returns when the limit rises next. */
wire_time throttle_deadline(const struct throttle *self, wire_time now);

#endif
