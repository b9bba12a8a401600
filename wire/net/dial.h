/* Chooses the IP address for a connection to host:port, and says when to reconnect. Here a host's
 * *numbers* are its IP addresses, which are tried in turn.
 *
 * ZeroMQ reconnects by itself after a loss, but only to the IP address that it began with, and
 * never to a peer whose first bytes were no greeting. So the socket's owner reports the
 * connection's state here, and is told when to connect afresh. */
#ifndef MADKV_WIRE_DIAL_H
#define MADKV_WIRE_DIAL_H

#include "wire/base/limits.h"
#include "wire/net/names.h"
#include "wire/base/types.h"

#define WIRE_ENDPOINT_BYTES (WIRE_NUMBER_BYTES + 40) /* room for tcp://source:0;[number]:port */

/* A connection that is down for this long is begun afresh. Must exceed the time for a greeting. */
#define WIRE_DIAL_PATIENCE (WIRE_GREETING_TIME + 1 * WIRE_SECOND)
/* The timeout of an attempt if the host has several IP addresses. It doubles with each round
 * through them, and is WIRE_DIAL_PATIENCE after WIRE_DIAL_TRIALS rounds. */
#define WIRE_DIAL_TRIAL (500 * WIRE_MS)
#define WIRE_DIAL_TRIALS 4

struct wire_dial {
    char address[WIRE_ADDRESS_TEXT_MAX]; /* host:port */
    char number[WIRE_NUMBER_BYTES];      /* the IP address in use; empty: not known yet */
    char endpoint[WIRE_ENDPOINT_BYTES];  /* the same for zmq_connect */
    wire_time down_since;                /* 0: it is up */
    size_t count;    /* the host's IP addresses at the last look-up; 0: none known */
    size_t turn;     /* index of the one in use, modulo count */
    size_t failures; /* attempts that failed since it was up */
};

/* address: valid by wire/base/address.h. Sets the endpoint if the host's IP address is known at
 * once. */
void wire_dial_begin(struct wire_dial *self, const char *address, wire_time now);

/* Reports that the connection is down. If it returns true, disconnect from `old`, unless that is
 * empty, and connect to self->endpoint. */
bool wire_dial_down(struct wire_dial *self, wire_time now, char old[WIRE_ENDPOINT_BYTES]);

/* Returns true if the host's name leads to another IP address by now. Then reconnect likewise. */
bool wire_dial_follow(struct wire_dial *self, char old[WIRE_ENDPOINT_BYTES]);

/* Moves on from a connection that is up but may lead to the wrong machine. The caller disconnects
 * from `old`, unless that is empty, and connects to self->endpoint. The host's name is looked up
 * again for the next attempt. */
void wire_dial_again(struct wire_dial *self, char old[WIRE_ENDPOINT_BYTES]);

/* Returns true if the address has a host name, which may lead to the wrong machine while DNS is out
 * of date. */
bool wire_dial_is_name(const char *address);

/* Returns true if `number` is among the host's IP addresses that are known so far. */
bool wire_dial_has_number(const char *address, const char *number);

/* Opens a TCP connection. Returns a non-blocking descriptor, or -1 with errno: EAGAIN if the host's
 * IP address is not known yet, ETIMEDOUT if the host did not answer in time. */
int wire_dial_connect(const char *address, int timeout_ms);

/* Returns true if the address is of this machine and nothing listens there. */
bool wire_dial_is_free_here(const char *address, int timeout_ms);

/* Gives the socket addresses for the next attempt, for sockets that are not ZeroMQ's
 * (wire/net/stream.h). Returns false if the host's IP address is not known yet. */
struct wire_ends;
bool wire_dial_ends(struct wire_dial *self, struct wire_ends *ends);
/* Likewise for the IP address in use, without a look-up. */
bool wire_dial_last_ends(const struct wire_dial *self, struct wire_ends *ends);
/* Returns a static text that says why the IP address is not known; NULL during the first
 * look-up. */
const char *wire_dial_problem(const struct wire_dial *self);
/* Returns the timeout for an attempt to connect. */
wire_time wire_dial_patience(const struct wire_dial *self);
/* Reports a lost connection or a failed attempt. After a failed attempt the next one goes to the
 * host's next IP address. Returns true if this round has not tried that address yet: then connect
 * at once. */
bool wire_dial_lost(struct wire_dial *self, wire_time now);

/* Reports that the connection is up. */
static inline void wire_dial_up(struct wire_dial *self)
{
    self->down_since = 0;
    self->failures = 0;
}

#endif
