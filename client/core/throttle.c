#include "client/core/throttle.h"

#define LOWERED_EVERY (250 * WIRE_MS) /* at most: one burst brings many signs */
#define RAISED_EVERY WIRE_SECOND

enum {
    LIMIT_MIN = 16, /* fewer would hardly share a system call */
    RAISES = 2,     /* the last one ends the limit */
};

static wire_time raises(const struct throttle *self, wire_time now)
{
    return (now - self->lowered_at) / RAISED_EVERY;
}

void throttle_lower(struct throttle *self, wire_time now, uint32_t in_flight)
{
    if (self->limit != 0 && now - self->lowered_at < LOWERED_EVERY)
        return;
    self->limit = in_flight / 2 > LIMIT_MIN ? in_flight / 2 : LIMIT_MIN;
    self->lowered_at = now;
}

uint32_t throttle_limit(const struct throttle *self, wire_time now)
{
    if (self->limit == 0 || raises(self, now) >= RAISES)
        return THROTTLE_NONE;
    return self->limit << raises(self, now);
}

wire_time throttle_deadline(const struct throttle *self, wire_time now)
{
    return self->lowered_at + (raises(self, now) + 1) * RAISED_EVERY;
}
