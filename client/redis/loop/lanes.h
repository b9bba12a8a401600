/* Several clients of the store side by side: each has at most WIRE_SESSION_WINDOW writes to a
 * partition under way. One after the other is used as those before it are busy, so that calls
 * travel together while there are few. A further one takes calls only once it has the cluster map.
 */
#ifndef MADKV_CLIENT_REDIS_LANES_H
#define MADKV_CLIENT_REDIS_LANES_H

#include "client/net/net.h"

struct lanes;

/* They join the epoll set, each with a pointer of its own. */
struct lanes *lanes_new(const struct client_net_config *config, int set);
void lanes_free(struct lanes **self);

/* Something happened to what that pointer of an epoll event stands for. False: it is none of them.
 */
bool lanes_wake(struct lanes *self, const void *who);

/* Whether another call can be begun. */
bool lanes_have_room(const struct lanes *self);
/* Begins it; it leaves with lanes_work.
 *
 * A WATCH is a call that ends, too. Its value is a place in the history of its key, or empty. It ends
 * with the present place as its value, and with `found` if the key was written or removed since the
 * given place, or if the servers no longer know. Its context is not NULL.
 *
 * Returns a name for the next three functions; of a WATCH 0. */
uint64_t lanes_submit(struct lanes *self, const struct client_call *call);
/* As client_core_cancel and client_core_may_apply. Both ignore 0, and calls that have ended. */
void lanes_cancel(struct lanes *self, uint64_t call);
bool lanes_may_apply(struct lanes *self, uint64_t call);
/* That write has just ended UNKNOWN. Begins an ask with that context, which ends when the write has
 * taken effect or never will. The write is not sent again. */
void lanes_settle(struct lanes *self, uint64_t call, const struct client_done *done, void *context);
/* Cancels all calls but WATCH. */
void lanes_cancel_all(struct lanes *self);
/* Returns when the oldest of them began; WIRE_NEVER: there is none. */
wire_time lanes_oldest(const struct lanes *self);
/* Calls under way. */
size_t lanes_calls(const struct lanes *self);

/* The client that has the watch, for one call on it. lanes_work hands out its DONEs, too, whose context is NULL.
 */
struct client_net *lanes_for_watch(struct lanes *self);

/* Sends what was begun, and hands out each call that has ended. False: there was nothing of either.
 */
bool lanes_work(struct lanes *self, void (*take)(void *argument, struct client_done *done),
                void *argument);
/* Last thing before the epoll set is waited on. */
void lanes_arm(struct lanes *self);

/* NULL: not known yet, or there are no managers. */
const struct wire_map *lanes_map(const struct lanes *self);
/* Likewise the whole shape. */
const struct wire_shape *lanes_shape(const struct lanes *self);
/* What all lanes know of their cluster. */
struct client_cache *lanes_cache(const struct lanes *self);

#endif
