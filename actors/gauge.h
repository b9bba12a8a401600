/* Whether large packets reach a peer.
 *
 * Where a tunnel on the way takes small ones only, and does not say so, connections begin and small
 * messages pass, but whatever comes behind the first large packet never arrives. All that ZeroMQ
 * tells is that the peer falls silent again and again. So when a peer has fallen silent, some
 * kilobytes are sent through a connection of their own, and the kernel says whether the other
 * machine has acknowledged them. A process that stands still does no harm to that: its machine
 * acknowledges for it.
 *
 * Thread: the actor's. */
#ifndef MADKV_ACTORS_GAUGE_H
#define MADKV_ACTORS_GAUGE_H

#include "wire/dial.h"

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

/* silent: the peer, which `dial` leads to, has just fallen silent. True, once for each measurement:
 * small packets reach it, and large ones do not. Never waits; to be called every second or so. */
bool gauge_look(struct gauge *self, wire_time now, bool silent, struct wire_dial *dial);
void gauge_end(struct gauge *self);

#endif
