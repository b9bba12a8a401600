/* ZeroMQ sockets with every option set that their use here asks for; nothing is left to a default
 * that waits for ever, queues without bound or drops in silence.
 *
 *     inproc PAIR     between two actors of a replica, both ends in one call
 *     peers' ROUTER   bound; MANDATORY: an unknown peer is an error, counted as a loss; HANDOVER: a
 *                     peer that comes again takes its identity over from its dead connection
 *     peer DEALER     connected; IMMEDIATE: nothing queues for a peer that is not there, so nothing
 *                     stale meets its next life; an identity of its own (actors/net/link.h)
 *     manager DEALER  the same without an identity: to the manager it is a client
 *
 * All over TCP: a limit on unacknowledged data and the kernel's keep-alive, so that a half-open connection ends;
 * MAXMSGSIZE, so that a longer frame cuts its sender; a short time for the handshake; and packets that pass any
 * tunnel, which the side that listens sees to. In a process with keys: CURVE, always (actors/net/warden.h).
 *
 * Each returns NULL or false with one line in `problem` (SOCKET_PROBLEM_BYTES). Thread: `main`,
 * before the threads that will use them. */
#ifndef MADKV_ACTORS_SOCKET_H
#define MADKV_ACTORS_SOCKET_H

#include "wire/log/message.h"
#include "wire/net/names.h"

/* Messages; past them a send is refused. Bounds of last resort: flow is governed by the roles. */
#define SOCKET_PAIR_MESSAGES 20000  /* each way between two actors of a replica */
#define SOCKET_PEER_MESSAGES 1024   /* on their way to another replica */
#define SOCKET_BACKLOG 1024         /* connections the kernel holds for us */
#define SOCKET_PROBLEM_BYTES 256    /* room for a line */
#define SOCKET_ENDPOINT_BYTES 128   /* room for tcp://host:port */

/* Of connections between replicas. */
enum {
    SOCKET_PEER_UNACKED_MS = 3000, /* sent and not acknowledged by the kernel there: the link is dead */
    SOCKET_PEER_IDLE_S = 2,        /* nothing came for so long: the kernel asks, every so long, ... */
    SOCKET_PROBES = 2,             /* ... so many times */
    /* Whoever greets no faster is cut off, and with it all it has said by then: a second is too short on
     * a machine with forty threads waiting for its cores. */
    SOCKET_HANDSHAKE_MS = 5000,
    SOCKET_CONNECT_TIMEOUT_MS = 1000,
    SOCKET_RECONNECT_MS = 100,
};

static_assert(SOCKET_PAIR_MESSAGES > 2 * (WIRE_API_CALLS_MAX + WIRE_API_DEALS_MAX),
              "a submit and a read of every call fit between API and proposer");

/* Two connected ends. name: of the pair, unique in the context. */
bool socket_pair(void *context, const char *name, void *ends[2], char *problem);

/* A ROUTER bound to host:port. flag: the command-line flag it came from, for the line. Port 0: the
 * kernel chooses. */
void *socket_bind_peers(void *context, const char *flag, const char *address, char *problem);
/* The same of a plain TCP socket that listens and never blocks: its descriptor, or -1. */
int socket_listen(const char *flag, const char *address, char *problem);
/* Judges such a socket by the address that it is bound to, whatever name the flag gave. */
bool socket_is_loopback(int file);

/* A DEALER with that identity, or NULL: without one; not connected yet (actors/net/link.h). */
void *socket_new_peer(void *context, const struct wire_client *identity, char *problem);

/* Becomes readable when the socket's state has changed; not as long as there are messages (ZMQ_FD). */
int socket_descriptor(void *socket);

/* What a bound socket is bound to, as host:port: the chosen port if it was 0. */
void socket_bound_address(void *socket, char address[SOCKET_ENDPOINT_BYTES]);

/* The IP address at the other end of a plain TCP connection, an IPv4 one in its own form. */
void socket_far_number(int file, char number[WIRE_NUMBER_BYTES]);
/* The same in binary, with the port. */
struct wire_client_address socket_far_address(int file);

#endif
