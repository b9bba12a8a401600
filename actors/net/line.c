#include "actors/net/line.h"

#include <errno.h>
#include <unistd.h>

#include "wire/net/stream.h"

#define TRIES_TIME (1 * WIRE_SECOND)
/* A process that ends closes its sockets one by one: the port may take connections for a moment. */
#define FIRST_PAUSE (10 * WIRE_MS)

static void hang_up(struct line *self)
{
    if (self->is_trying)
        close(self->descriptor);
    self->is_trying = false;
}

void line_end(struct line *self)
{
    hang_up(self);
    self->until = 0;
}

/* As wire_stream_outcome. */
static int begin(struct line *self)
{
    self->descriptor = wire_stream_connect(&self->ends);
    self->is_trying = self->descriptor >= 0;
    return self->is_trying ? wire_stream_outcome(self->descriptor, 0) : errno;
}

static bool is_refused(struct line *self, wire_time now)
{
    if (!self->is_trying && now < self->next)
        return false;
    int outcome = self->is_trying ? wire_stream_outcome(self->descriptor, 0) : begin(self);
    if (outcome == EINPROGRESS)
        return false;
    hang_up(self);
    self->next = now + self->pause;
    self->pause *= 2;
    return outcome == ECONNREFUSED;
}

bool line_look(struct line *self, wire_time now, bool connected, const struct wire_dial *dial)
{
    bool was_refused = self->refused;
    if (connected) {
        line_end(self);
        self->refused = false;
    } else if (self->connected && wire_dial_last_ends(dial, &self->ends)) {
        self->next = now;
        self->pause = FIRST_PAUSE;
        self->until = now + TRIES_TIME;
    }
    self->connected = connected;
    if (line_is_tried(self) && is_refused(self, now))
        self->refused = true;
    if (self->refused || now >= self->until)
        line_end(self);
    return self->refused != was_refused;
}
