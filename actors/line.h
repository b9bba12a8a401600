/* Whether the process at the other end of a connection has ended.
 *
 * That the connection has does not tell: our own links are renewed now and then, and a machine may
 * be cut off. But where a process has ended its machine refuses new connections at once. The
 * machine of a process that stands still takes them, and one that is cut off says nothing. So when
 * a connection has ended, another one is tried beside ZeroMQ's own attempts, which do not say why
 * they fail. Nothing here ever waits.
 *
 * A firewall may refuse connections, too, while the process lives: no more may rest on this than
 * haste.
 *
 * Thread: the actor's. */
#ifndef MADKV_ACTORS_LINE_H
#define MADKV_ACTORS_LINE_H

#include "wire/dial.h"
#include "wire/stream.h"

#define LINE_LOOK (5 * WIRE_MS) /* between two looks while something is going on */
/* A round that runs anyway looks so much sooner: then no timer has to wake a busy thread. */
#define LINE_EARLY (2 * WIRE_MS)

/* Zero-initialised: never connected. */
struct line {
    bool connected;        /* it was, at the last look */
    bool refused;          /* the process has ended */
    struct wire_ends ends; /* of the connection: the host may have other numbers, too */
    bool is_trying;        /* a connection is being tried ... */
    int descriptor;        /* ... through this socket */
    wire_time next;        /* the next one is tried then ... */
    wire_time pause;       /* ... and the one after that so much later */
    wire_time until;       /* none is tried any more: a silence of that length tells by itself */
};

/* connected: there is a connection to where `dial` leads. True: `refused` has changed. */
bool line_look(struct line *self, wire_time now, bool connected, struct wire_dial *dial);
/* Another look is needed soon. */
static inline bool line_is_tried(const struct line *self)
{
    return self->until != 0;
}
void line_end(struct line *self);

#endif
