/* A caller (caller.h) that talks to the service itself, through the code of the client library
 * (client/net/net.h): it connects, routes, retries and keeps a session as every program does. Its
 * sockets are in the epoll set of the thread. */
#ifndef MADKV_TOOLS_BENCH_CLIENT_H
#define MADKV_TOOLS_BENCH_CLIENT_H

#include "tools/bench/caller.h"

/* As a bench_open_fn. service: whom to talk to, and the seed. */
struct bench_caller *bench_client_open(const struct client_core_config *service, int epoll,
                                       bench_done_fn *done, void *argument);

#endif
