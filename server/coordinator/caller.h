/* RPCs from a server's role to other groups. It wraps the client core (client/core/core.h), which
 * finds leaders and repeats lost messages, and turns the core's messages into effects of the
 * role. */
#ifndef MADKV_SERVER_CALLER_H
#define MADKV_SERVER_CALLER_H

#include "client/core/core.h"
#include "smr/out.h"

struct caller {
    struct client_core *core;  /* finds the leaders */
    struct client_out effects; /* of the core */
    size_t next;               /* index of the first effect that was not carried out */
    enum wire_role to;         /* the role that its messages are addressed to */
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

/* After each function above, call this until it returns false. It appends the messages to send, and
 * returns true with the next RPC that has ended. *done is valid until the next call. */
bool caller_next(struct caller *self, struct client_done *done, struct smr_out *out);

#endif
