/* Serves HTTP/1.1 with libmicrohttpd: connections, bodies, limits, and the orderly end.
 *
 * libmicrohttpd does not look at a suspended connection. So the server also has each socket in its
 * own loop, only to learn that the client is gone. */
#ifndef MADKV_HTTP_SERVER_H
#define MADKV_HTTP_SERVER_H

#include "client/http/request.h"

/* Connections beyond settings.connections that are accepted, only to be refused. */
enum { SERVER_SURPLUS = 64 };

struct server;

/* Takes over the handle and the listening sockets. consul_listener: -1 for none. A failure ends the
 * program. */
struct server *server_new(const struct settings *settings, struct madkv *kv, int listener,
                          int consul_listener);
/* Serves until that descriptor is readable. */
void server_run(struct server *self, int stop);
/* Ends all streams, gives calls and holders two seconds, and frees the server. */
void server_end(struct server **server);

#endif
