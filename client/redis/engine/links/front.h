/* The Redis clients of this madkv-redis. It checks their password (password.h), and passes their
 * bytes to the owner (uplink.h) and back. One thread.
 *
 * It never answers for the engine. A client's connection is closed if
 *   - its link to the owner was lost, after all replies that are in the log;
 *   - it has sent a command, and no owner was heard for `timeout`. If none of its commands has left
 *     this process, and the store says that no owner serves, it first gets an error;
 *   - unread replies of all clients take `pipeline_bytes`, and its own take most. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_FRONT_H
#define MADKV_CLIENT_REDIS_ENGINE_FRONT_H

#include "client/redis/engine/links/uplink.h"
#include "client/redis/loop/loop.h"

struct front;

/* Takes over the config's listeners. The other arguments outlive it.
 * waits_for_store: the timeout does not count while the link to the owner is open. A worker may
 * have popped a job just before an outage, and lose it with its connection. */
struct front *front_new(const struct loop_config *config, const char *name, struct uplink *uplink,
                        bool waits_for_store);
void front_free(struct front **self);
/* Is readable when front_receive has work. */
int front_descriptor(const struct front *self);
void front_receive(struct front *self, wire_time now);

/* What the process knows beside the front. */
struct front_news {
    bool is_unserved;    /* see struct role_view */
    bool has_failed;     /* this process ends, because it cannot serve the engine */
    uint64_t held_bytes; /* of `pipeline_bytes`, which the relay takes */
};

/* Passes on the uplink's replies, and the commands that waited. Returns when it wants to be called
 * again. */
wire_time front_work(struct front *self, wire_time now, struct front_news news);
/* Returns true if commands wait for the uplink. */
bool front_has_commands(const struct front *self);
/* Returns true if commands wait although the uplink has room again. */
bool front_can_forward(const struct front *self);
/* Accepts no more clients, and forwards no more commands. */
void front_leave(struct front *self);
/* Returns true if no client can get a further reply. */
bool front_is_done(const struct front *self);

#endif
