/* The owner's end of the links (link.h). It gives each forwarded client a connection of its own to
 * the engine, relays commands while the role allows it, and puts all replies into outboxes. Only
 * the role releases them from there. One thread.
 *
 * While the role is late, no command enters the engine. A client that ends its input has left then:
 * its commands that wait are dropped. If the role holds a reply to one of its changes, the relay
 * asks the role to abandon all that it holds.
 *
 * What links may cost, and what happens then. Each has an equal share of `command_bytes`.
 *   - Its waiting commands take its share: the link is not read meanwhile. While the role is late
 *     it has a share of `reply_bytes` instead, so that the relay learns which clients leave.
 *   - As many were relayed since the last cut, or as many replies wait: its commands wait.
 *   - The replies of all take `reply_bytes`: on links beyond their share, connections that go on
 *     producing many are closed. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_RELAY_H
#define MADKV_CLIENT_REDIS_ENGINE_RELAY_H

#include "client/redis/engine/child/child.h"

/* All of these outlive the relay. */
struct relay_config {
    const char *name;             /* of the engine, for lines */
    int listener;                 /* accepts links; taken over */
    const struct wire_keys *keys; /* of this process */
    struct calls *calls;          /* checks tickets */
    struct role *role;            /* holds the outboxes */
    const struct child *child;    /* the engine */
    size_t command_bytes;         /* see above */
    size_t reply_bytes;           /* likewise */
    uint64_t connections_max;     /* to the engine */
};

struct relay;

struct relay *relay_new(const struct relay_config *config);
void relay_free(struct relay **self);

/* Is readable when relay_receive has work. */
int relay_links_descriptor(const struct relay *self);
/* Accepts links, and takes their commands. */
void relay_receive(struct relay *self, wire_time now);
/* Is readable when relay_drain has work. */
int relay_engine_descriptor(const struct relay *self);
/* Relays commands, and sends the replies that are released; call it after the role has worked. */
void relay_send(struct relay *self, wire_time now);
/* Returns the bytes of the replies that wait for all links. */
uint64_t relay_held_bytes(const struct relay *self);
/* See struct role_news. */
bool relay_awaits_writers(struct relay *self);
/* Takes the end of a call; those of others are ignored. */
void relay_take_answer(struct relay *self, wire_time now, const struct client_done *done);
/* Opens a link for this process's own clients. Returns their end of it, or -1 with errno. */
int relay_open_own(struct relay *self, wire_time now);

/* These do what struct role_host says. */
void relay_drain(struct relay *self);
bool relay_close_lost(struct relay *self);
void relay_stop(struct relay *self);
/* Call it just before each ping. */
void relay_note_ping(struct relay *self);

#endif
