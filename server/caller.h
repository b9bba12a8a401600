/* How a role of a server calls other groups: a client's own way of finding who leads them
 * (client/core.h), with what it sends as effects of the role. What gets lost on the way the core
 * sends again. */
#ifndef MADKV_SERVER_CALLER_H
#define MADKV_SERVER_CALLER_H

#include "client/core.h"
#include "smr/out.h"

struct caller {
    struct client_core *core;  /* finds who leads */
    struct client_out effects; /* of the core */
    size_t next;               /* of them, the first that was not carried out yet */
    enum wire_role to;         /* as whom the role's shell knows the groups */
};

void caller_init(struct caller *self, const struct client_core_config *config, enum wire_role to);
void caller_free(struct caller *self);

/* See client_core_ask. */
uint64_t caller_ask(struct caller *self, wire_time now, const struct client_ask *ask);
/* A message came over the connection to that endpoint. */
void caller_receive(struct caller *self, wire_time now, struct client_endpoint from,
                    const struct wire_message *message);
/* See client_core_doubt_shape. */
void caller_doubt_shape(struct caller *self, wire_time now);
void caller_wake(struct caller *self, wire_time now);
wire_time caller_deadline(const struct caller *self);

/* To be called after each of those until it is false: appends what is to be sent, and hands out the
 * next call that has ended. Its result stays the caller's own, good until the next call. */
bool caller_next(struct caller *self, struct client_done *done, struct smr_out *out);

#endif
