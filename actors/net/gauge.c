#include "actors/net/gauge.h"

#include <linux/sockios.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "wire/net/stream.h"

/* More than one packet holds, and less than any kernel buffers for a process that does not read. */
enum { PROOF_BYTES = 4096, GREETING_BYTES = 64, COMMAND_HEAD_BYTES = 9 };

static void hang_up(struct gauge *self)
{
    if (self->is_open)
        close(self->descriptor);
    self->is_open = false;
}

void gauge_end(struct gauge *self)
{
    hang_up(self);
    self->step = GAUGE_IDLE;
}

static bool begin(struct gauge *self, const struct wire_dial *dial)
{
    struct wire_ends ends;
    hang_up(self);
    self->descriptor = wire_dial_last_ends(dial, &ends) ? wire_stream_connect(&ends) : -1;
    self->is_open = self->descriptor >= 0;
    return self->is_open;
}

static bool is_connected(const struct gauge *self)
{
    return wire_stream_outcome(self->descriptor, 0) == 0;
}

/* Sends a ZMTP 3.0 greeting and the beginning of a longer command. The peer waits for the rest
 * until the connection ends, and so logs no error. */
static bool send_proof(const struct gauge *self)
{
    static const uint8_t signature[] = {0xff, 0,    0, 0, 0,   0,   0,   0,
                                        0,    0x7f, 3, 0, 'N', 'U', 'L', 'L'};
    uint8_t bytes[PROOF_BYTES] = {0};
    memcpy(bytes, signature, sizeof signature);
    bytes[GREETING_BYTES] = 6; /* a command with a length of eight bytes, the highest first */
    bytes[GREETING_BYTES + COMMAND_HEAD_BYTES - 2] = PROOF_BYTES >> 8;
    return send(self->descriptor, bytes, sizeof bytes, MSG_NOSIGNAL) == (ssize_t)sizeof bytes;
}

/* A connection that has ended is no proof of anything. */
static bool is_unacknowledged(const struct gauge *self)
{
    int bytes = 0;
    return is_connected(self) && ioctl(self->descriptor, SIOCOUTQ, &bytes) == 0 && bytes > 0;
}

bool gauge_look(struct gauge *self, wire_time now, bool silent, const struct wire_dial *dial)
{
    if (now < self->due || (self->step == GAUGE_IDLE && !silent))
        return false;
    bool goes_on = false, found = false;
    switch (self->step) {
    case GAUGE_IDLE:
        goes_on = begin(self, dial);
        break;
    case GAUGE_CONNECTS:
        goes_on = is_connected(self) && send_proof(self);
        break;
    case GAUGE_SENDS: /* the machine may have been cut off meanwhile: a small packet tells */
        goes_on = is_unacknowledged(self) && begin(self, dial);
        break;
    case GAUGE_CHECKS:
        found = is_connected(self);
        break;
    }
    if (goes_on)
        self->step++;
    else
        gauge_end(self);
    self->due = now + (goes_on ? GAUGE_STEP : GAUGE_REST);
    return found;
}
