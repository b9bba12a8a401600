/* Serves Redis clients: one thread with a port (wire/net/port.h), all connections, and a client of
 * the store (client/net/net.h).
 *
 * The commands of a connection take effect in their order. So one of them is under way at a time, or
 * one batch of consecutive ones (batch.h).
 *
 * What a connection may cost, and what happens then. The log has a line for each that is closed.
 *   - LOOP_JOBS_MAX commands wait, or some that take LOOP_JOBS_BYTES: it is not read meanwhile.
 *   - It has LOOP_UNREAD_BYTES of answers unread: its commands wait. Its input is still read, since
 *     many clients write a whole pipeline before they read.
 *   - Such input of all connections takes `pipeline_bytes`: no more of it is read. If that does not
 *     make a client read, the one with most gets an error in place of its input, and is closed.
 *   - It has read nothing of its answers, and sent nothing, for LOOP_UNREAD_TIME: closed.
 *   - It has not read LOOP_PUSHED_BYTES of notifications and invalidations: closed.
 *   - What it sends is no command, or too large (resp.h): an error, and closed.
 *   - All clients take two thirds of `connection_bytes`: commands that need much are refused.
 *   - All connections take more than `connection_bytes`: the one that takes most is closed.
 *   - There are too many connections: an error, and closed. */
#ifndef MADKV_CLIENT_REDIS_LOOP_H
#define MADKV_CLIENT_REDIS_LOOP_H

#include "client/net/net.h"
#include "client/redis/commands/session.h"
#include "wire/net/port.h"

#define LOOP_JOBS_MAX 128                            /* commands of a connection that were taken */
#define LOOP_JOBS_BYTES ((size_t)64 * 1024 * 1024)   /* that these take, and the connection */
#define LOOP_UNREAD_BYTES ((size_t)1024 * 1024)      /* answers that it has not read */
#define LOOP_UNREAD_TIME (30 * WIRE_SECOND)          /* likewise */
#define LOOP_PUSHED_BYTES ((size_t)32 * 1024 * 1024) /* messages that it has not read */
#define LOOP_BYTES_MAX ((size_t)384 * 1024 * 1024)   /* the most for connection_bytes */

struct loop_config {
    struct client_net_config net;           /* how to reach the store */
    wire_time timeout;                      /* a command gives up after it; 0: never */
    size_t pipeline_bytes;                  /* of input that is read ahead, for all connections */
    size_t connection_bytes;                /* of all connections, without that input */
    unsigned events;                        /* notify-keyspace-events at first (channels.h) */
    struct host host;                       /* what sessions share; the loop counts there */
    int listeners[WIRE_PORT_LISTENERS_MAX]; /* accept connections; taken over */
    size_t listener_count;                  /* how many */
};

struct loop;

struct loop *loop_new(const struct loop_config *config);
/* Until loop_stop. Then it takes no more commands, and answers those that it has: with an error, if
 * the store does not answer in time. */
void loop_run(struct loop *self);
/* From any thread. */
void loop_stop(struct loop *self);
void loop_free(struct loop **self);

#endif
