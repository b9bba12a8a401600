/* A small HTTP/1.1 server, for the monitor's metrics and a node's probes. It answers one GET on a
 * connection with plain text, and closes it. It bounds the number of connections, their lifetime
 * and the size of a request.
 *
 * Thread: one at a time. */
#ifndef MADKV_WIRE_HTTP_H
#define MADKV_WIRE_HTTP_H

#include "wire/net/port.h"

#define WIRE_HTTP_OK "200 OK"
#define WIRE_HTTP_NOT_FOUND "404 Not Found"
#define WIRE_HTTP_UNAVAILABLE "503 Service Unavailable"

struct wire_http {
    /* Appends the text for a path, which has no query, and returns a status such as those above. */
    const char *(*get)(void *context, const char *path, struct wire_writer *body);
    void *context;            /* the first argument of `get` */
    wire_time (*clock)(void); /* a monotonic clock */
    struct wire_port port;    /* the listener and its clients; wire_http_open sets it */
};

/* Listens on host:port, or ends the process with a line that names the flag. */
void wire_http_open(struct wire_http *self, const char *flag, const char *address);
/* Waits up to timeout_ms for clients, and serves them as far as they have come. */
void wire_http_serve(struct wire_http *self, int timeout_ms);
void wire_http_close(struct wire_http *self);

#endif
