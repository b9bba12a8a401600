/* A path MTU probe: finds out whether large packets reach a peer.
 *
 * A tunnel may drop large packets silently. Connections then open and small messages pass, but
 * nothing after the first large packet arrives. ZeroMQ only shows that the peer falls silent again
 * and again. So when a peer falls silent, the gauge sends some kilobytes through a separate
 * connection, and asks the kernel whether they were acknowledged. A stalled process does not
 * disturb this, since its kernel acknowledges for it.
 *
 * Thread: the actor's. */
#ifndef MADKV_ACTORS_GAUGE_H
#define MADKV_ACTORS_GAUGE_H

#include "wire/net/dial.h"

#define GAUGE_STEP                                                                                 \
    (2 * WIRE_SECOND)                 /* a connection, or an acknowledgement, has so long to come  \
                                       */
#define GAUGE_REST (60 * WIRE_SECOND) /* between two measurements */

/* Zero-initialised: not measuring. */
struct gauge {
    enum { GAUGE_IDLE, GAUGE_CONNECTS, GAUGE_SENDS, GAUGE_CHECKS } step;
    bool is_open;   /* there is a connection ... */
    int descriptor; /* ... with this socket */
    wire_time due;  /* the next step is taken then */
};

/* Advances the measurement; call it about once a second. Never waits. silent: the peer at `dial`
 * has just fallen silent. Returns true, once for each measurement, if small packets reach the peer
 * and large ones do not. */
bool gauge_look(struct gauge *self, wire_time now, bool silent, const struct wire_dial *dial);
void gauge_end(struct gauge *self);

#endif
