/* The link of this madkv-redis to the owner (link.h), whoever that is, and its ticket. One thread.
 *
 * When a link that had clients breaks, the uplink waits until no further record can hold replies
 * for it, reads those replies from the log (recall.h), and only then reports the loss. So a client
 * gets the reply to each of its commands that changed data, and none to any other that a takeover
 * has undone. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_UPLINK_H
#define MADKV_CLIENT_REDIS_ENGINE_UPLINK_H

#include "client/redis/engine/links/relay.h"

/* All of these outlive the uplink. */
struct uplink_config {
    const char *name;             /* of the engine, for lines */
    struct wire_keys *keys;       /* of this process; the uplink sets the owner's key in them */
    struct calls *calls;          /* to the store */
    const struct role_view *view; /* names the owner */
    struct relay *relay;          /* of this process, if that is the owner */
    wire_time lease;              /* a dead owner stays in the store about so long */
};

enum uplink_event {
    UPLINK_NOTHING,
    UPLINK_FRAME, /* bytes for a client; none: the engine has closed its connection */
    UPLINK_LOST,  /* all clients that were forwarded so far get no more bytes */
};

struct uplink;

struct uplink *uplink_new(const struct uplink_config *config);
void uplink_free(struct uplink **self);
/* Is readable when uplink_receive has work. */
int uplink_descriptor(const struct uplink *self);
void uplink_receive(struct uplink *self, wire_time now);
/* Takes the end of a call; those of others are ignored. */
void uplink_take_answer(struct uplink *self, wire_time now, const struct client_done *done);
/* Connects, recalls and sends. Returns when it wants to be called again. */
wire_time uplink_work(struct uplink *self, wire_time now);

/* Takes the next event. The bytes are good until the next call of any function here. */
enum uplink_event uplink_next(struct uplink *self, uint64_t *id, struct span *bytes);
/* Returns true if an owner serves, and takes frames. */
bool uplink_is_open(const struct uplink *self);
/* Returns true if it is open, and few frames wait to be sent. */
bool uplink_has_room(const struct uplink *self);
/* Sends a frame of at most LINK_FRAME_BYTES; the uplink must be open. */
void uplink_send(struct uplink *self, uint64_t id, struct span bytes);
/* No forwarded client is left, so no reply needs to be recalled. */
void uplink_forget_clients(struct uplink *self);
/* Sends no more frames. The owner answers those that it has relayed, and ends all clients. */
void uplink_leave(struct uplink *self);
/* Returns when a serving owner was last heard; 0: never. */
wire_time uplink_heard_at(const struct uplink *self);

#endif
