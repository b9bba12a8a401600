/* How a command waits: it tries, and calls retry_wait before each further try.
 *
 *     struct retry retry = {.pause_ms = 100, .deadline = client_clock() + TIMEOUT};
 *     do {
 *         error = try();
 *     } while (error != WIRE_OK && retry_wait(&retry)); */
#ifndef MADKV_TOOLS_ADMIN_RETRY_H
#define MADKV_TOOLS_ADMIN_RETRY_H

#include <poll.h>

#include "client/net/clock.h"

struct retry {
    int pause_ms;       /* between two tries */
    bool backs_off;     /* the n-th pause is n times as long */
    int tries_max;      /* 0: no limit */
    wire_time deadline; /* by client_clock; 0: none */
    int tries;          /* that have failed so far */
};

/* Sleeps and returns true if another try is allowed. Otherwise returns false at once. */
static inline bool retry_wait(struct retry *self)
{
    if (++self->tries == self->tries_max ||
        (self->deadline != 0 && client_clock() >= self->deadline))
        return false;
    poll(NULL, 0, self->backs_off ? self->tries * self->pause_ms : self->pause_ms);
    return true;
}

#endif
