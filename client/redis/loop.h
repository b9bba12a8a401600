/* Serves Redis clients: one thread with a port (wire/port.h), all connections, and a client of the
 * store (client/net.h).
 *
 * Commands of one connection are begun in the order in which they came, many at a time, and
 * answered in that order. One waits for those before it only if they share a key that one of them
 * changes, or if the table says that it wants to be alone. Commands on different keys may take
 * effect in any order, as those of different connections.
 *
 * What a connection may cost, and what happens then:
 *   - It has LOOP_JOBS_MAX commands under way, or some that take LOOP_JOBS_BYTES, or does not read
 *     its answers: it is not read until that is over.
 *   - It has read nothing of its answers for LOOP_UNREAD_TIME: closed.
 *   - It has not read LOOP_PUSHED_BYTES of notifications and invalidations: closed.
 *   - What it sends is no command, or too large (resp.h): an error, and closed.
 *   - All connections take more than LOOP_BYTES_MAX: the one that takes most is closed.
 *   - There are too many connections: an error, and closed. */
#ifndef MADKV_CLIENT_REDIS_LOOP_H
#define MADKV_CLIENT_REDIS_LOOP_H

#include "client/net.h"
#include "client/redis/session.h"
#include "wire/port.h"

#define LOOP_JOBS_MAX 128                            /* commands of a connection under way */
#define LOOP_JOBS_BYTES ((size_t)64 * 1024 * 1024)   /* that these take, and the connection */
#define LOOP_UNREAD_BYTES ((size_t)1024 * 1024)      /* answers that it has not read */
#define LOOP_UNREAD_TIME (30 * WIRE_SECOND)          /* likewise */
#define LOOP_PUSHED_BYTES ((size_t)32 * 1024 * 1024) /* messages that it has not read */
#define LOOP_BYTES_MAX ((size_t)256 * 1024 * 1024)   /* of all connections */

struct loop_config {
    struct client_net_config net;           /* how to reach the store */
    wire_time timeout;                      /* a command gives up after it; 0: never */
    unsigned events;                        /* notify-keyspace-events at first (channels.h) */
    struct host host;                       /* what sessions share; the loop counts there */
    int listeners[WIRE_PORT_LISTENERS_MAX]; /* accept connections; taken over */
    size_t listener_count;                  /* how many */
};

struct loop;

struct loop *loop_new(const struct loop_config *config);
/* Until loop_stop; then it waits a moment for what is under way. */
void loop_run(struct loop *self);
/* From any thread. */
void loop_stop(struct loop *self);
void loop_free(struct loop **self);

#endif
