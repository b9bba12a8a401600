/* Where a connection leads that is to be kept to an address, whatever becomes of the host's
 * numbers, which are tried in turn, of the process there or of the connection: ZeroMQ connects
 * again by itself after a loss, but to the number that it began with, and never again to a peer
 * whose first bytes were no greeting.
 *
 * The owner of the socket says how the connection is, and is told when to connect afresh. */
#ifndef MADKV_WIRE_DIAL_H
#define MADKV_WIRE_DIAL_H

#include "wire/limits.h"
#include "wire/names.h"
#include "wire/types.h"

#define WIRE_ENDPOINT_BYTES (WIRE_NUMBER_BYTES + 40) /* room for tcp://source:0;[number]:port */

/* A connection that is down for so long is begun afresh. Longer than a greeting may take. */
#define WIRE_DIAL_PATIENCE (WIRE_GREETING_TIME + 1 * WIRE_SECOND)
/* Where the host has several numbers, each is first tried for so long, and in each further round
 * for twice as long, up to WIRE_DIAL_PATIENCE after so many rounds. */
#define WIRE_DIAL_TRIAL (500 * WIRE_MS)
#define WIRE_DIAL_TRIALS 4

struct wire_dial {
    char address[WIRE_ADDRESS_TEXT_MAX]; /* host:port */
    char endpoint[WIRE_ENDPOINT_BYTES];  /* of ZeroMQ: what to be connected to; empty: not known yet
                                          */
    wire_time down_since;                /* 0: it is up */
    size_t count;    /* numbers of the host, when last asked for; 0: none known */
    size_t turn;     /* which of them it leads to; counts on behind the last one */
    size_t failures; /* attempts that failed since it was up */
};

/* address: one that wire/address.h took. The endpoint is set if the host's number is known at once.
 */
void wire_dial_begin(struct wire_dial *self, const char *address, wire_time now);

/* The connection is down. True: end the one to `old`, unless that is empty, and begin one to
 * self->endpoint. */
bool wire_dial_down(struct wire_dial *self, wire_time now, char old[WIRE_ENDPOINT_BYTES]);

/* The connection is up and may lead to the wrong machine: end the one to `old`, unless that is
 * empty, and begin one to self->endpoint. The host's name is looked up again meanwhile, for the
 * next time. */
void wire_dial_again(struct wire_dial *self, char old[WIRE_ENDPOINT_BYTES]);

/* Whether the host of that address is given by name: for a while it may lead to another machine
 * than it should. */
bool wire_dial_is_name(const char *address);

/* Whether that IP address is one of the host's, as far as those are known by now. */
bool wire_dial_has_number(const char *address, const char *number);

/* A plain connection to that address: its descriptor, which never blocks, or -1 and errno. EAGAIN:
 * the number of the host is not known yet. ETIMEDOUT: nothing was heard in time. */
int wire_dial_connect(const char *address, int timeout_ms);

/* Whether that address is one of this machine, and nothing listens there. Waits at most so long. */
bool wire_dial_is_free_here(const char *address, int timeout_ms);

/* For sockets that are not ZeroMQ's (wire/stream.h). Where it leads now. False: not known yet. */
struct wire_ends;
bool wire_dial_ends(struct wire_dial *self, struct wire_ends *ends);
/* Why that is not known, a static text. NULL: its name is being looked up for the first time. */
const char *wire_dial_problem(const struct wire_dial *self);
/* How long an attempt to connect there may take. */
wire_time wire_dial_patience(const struct wire_dial *self);
/* The connection is lost, or the attempt has failed: then the next one leads to the host's next
 * number. True: begin it at once, since that number was not tried in this round. */
bool wire_dial_lost(struct wire_dial *self, wire_time now);

/* It is up. */
static inline void wire_dial_up(struct wire_dial *self)
{
    self->down_since = 0;
    self->failures = 0;
}

#endif
