/* A liveness probe: finds out whether the process at the other end of a connection has ended.
 *
 * A lost connection does not show that: our own links reconnect now and then, and a machine may be
 * cut off. But the machine of an ended process refuses new connections at once. That of a stalled
 * process accepts them, and one that is cut off does not answer. So after a loss this file tries a
 * connection of its own, since ZeroMQ does not say why its attempts fail. Nothing here waits.
 *
 * A firewall may refuse connections while the process lives. So use this only to fail over sooner,
 * never for safety.
 *
 * Thread: the actor's. */
#ifndef MADKV_ACTORS_LINE_H
#define MADKV_ACTORS_LINE_H

#include "wire/net/dial.h"
#include "wire/net/stream.h"

#define LINE_LOOK (5 * WIRE_MS) /* between two checks during a probe, or of a busy thread */
/* After a quiet time, so many checks happen at once. They cost less than a timer that wakes the
 * thread again after each heartbeat. */
#define LINE_BURST 8
/* A round that runs anyway may check this much earlier, so that no timer has to wake a busy
 * thread. */
#define LINE_EARLY (2 * WIRE_MS)

/* Zero-initialised: never connected. */
struct line {
    bool connected;        /* at the last check */
    bool refused;          /* the process has ended */
    struct wire_ends ends; /* of the lost connection: the host may have other IP addresses */
    bool is_trying;        /* a connection is being tried ... */
    int descriptor;        /* ... through this socket */
    wire_time next;        /* the next one is tried then ... */
    wire_time pause;       /* ... and the one after that so much later */
    wire_time until;       /* the probe ends then, and timeouts take over; 0: no probe */
};

/* Advances the probe. connected: there is a connection to `dial`. Returns true if `refused` has
 * changed. */
bool line_look(struct line *self, wire_time now, bool connected, const struct wire_dial *dial);
/* Returns true during a probe, which needs line_look every LINE_LOOK. */
static inline bool line_is_tried(const struct line *self)
{
    return self->until != 0;
}
void line_end(struct line *self);

#endif
