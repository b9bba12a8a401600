/* The TCP port of a server: listeners, an epoll set, and the buffered connections
 * (wire/net/stream.h) of the clients that it accepted. The clients' door (actors/net/door.h),
 * madkv-redis and the monitor's HTTP server each have one.
 *
 * The port holds the guards that every server needs: it stops listening when the process has no
 * descriptor left, drops the answers that a client has read, notices a client that does not read,
 * and names the client that takes most memory. The server sets the limits, parses the bytes, and
 * decides whom it admits and closes.
 *
 * The server waits for `set`. An event of a listener carries the port, an event of a client the
 * owner that wire_port_add was given. Thread: one at a time. */
#ifndef MADKV_WIRE_PORT_H
#define MADKV_WIRE_PORT_H

#include <sys/queue.h>

#include "wire/net/stream.h"

#define WIRE_PORT_LISTENERS_MAX 16
#define WIRE_PORT_KEPT_BYTES ((size_t)16 * 1024) /* capacity that a client's empty buffer keeps */

/* Embedded in the server's own struct for a client. */
struct wire_port_client {
    struct wire_stream stream;          /* its connection; stream.owner is that struct */
    TAILQ_ENTRY(wire_port_client) link; /* among the port's clients */
    wire_time moved_at; /* when it last connected, read answers, or had none to read */
    int held;           /* unsent bytes in the kernel at the last check */
    size_t bytes;       /* that the server charged to it last */
};

struct wire_port {
    int set;                                /* epoll; the server may add files of its own */
    int listeners[WIRE_PORT_LISTENERS_MAX]; /* bound, and never block */
    size_t listener_count;                  /* how many */
    bool listens;                           /* else new clients wait in the kernel */
    TAILQ_HEAD(, wire_port_client) clients; /* oldest first */
    uint32_t count;                         /* how many */
    uint64_t bytes;                         /* charged to all of them */
};

/* Takes over the listeners. If no epoll set can be made, closes them and returns false with
 * errno. */
bool wire_port_open(struct wire_port *self, const int *listeners, size_t count);
/* All clients must have been removed. */
void wire_port_close(struct wire_port *self);

/* Turns the events of all listeners on or off. */
void wire_port_listen(struct wire_port *self, bool yes);
/* Accepts a bounded number of waiting connections. `admit` closes each one or passes it to
 * wire_port_add. Returns false if descriptors or memory ran out: the port then stops listening
 * until the server turns it on again. */
bool wire_port_accept(struct wire_port *self, void (*admit)(void *server, int file, wire_time now),
                      void *server, wire_time now);
/* Adds the client to the epoll set. If that fails, closes the file and returns false. */
bool wire_port_add(struct wire_port *self, struct wire_port_client *client, void *owner, int file,
                   wire_time now);
/* Closes the client's connection and frees its buffers. */
void wire_port_remove(struct wire_port *self, struct wire_port_client *client);

/* Writes as much of stream.out as the connection takes. Returns false if the connection is
 * broken. */
bool wire_port_flush(struct wire_port_client *client, wire_time now);
/* Returns true if answers wait for the client, and it has read nothing for longer than
 * `patience`. */
bool wire_port_is_stalled(struct wire_port_client *client, wire_time now, wire_time patience);

/* Sets the memory that is charged to the client. */
static inline void wire_port_charge(struct wire_port *self, struct wire_port_client *client,
                                    size_t bytes)
{
    self->bytes = self->bytes - client->bytes + bytes;
    client->bytes = bytes;
}

/* If all clients together take more than `bytes_max`, returns the owner of the largest one, which
 * the server should close. Else returns NULL. */
void *wire_port_find_surplus(const struct wire_port *self, uint64_t bytes_max);

/* One end of a socket, as 127.0.0.1:5000 or [::1]:5000; ?:0 if the system cannot tell.
 * get: getsockname or getpeername. */
void wire_port_name(int file, int (*get)(int, struct sockaddr *, socklen_t *), char *text,
                    size_t size);

#endif
