/* A server with keys asks the managers for the access list (wire/auth/access.h), and hands each
 * newer one to its store. Leaders and followers ask alike.
 *
 * It lives in the conductor's role, whose client core it shares (server/coordinator/conductor.h).
 * Pure. */
#ifndef MADKV_SERVER_ACCESS_POLL_H
#define MADKV_SERVER_ACCESS_POLL_H

#include "server/coordinator/caller.h"
#include "wire/auth/access.h"

#define ACCESS_POLL_EVERY (1 * WIRE_SECOND)

/* A zero-initialised poll never asks. */
struct access_poll {
    struct wire_access_store store; /* takes each new list */
    uint64_t cluster;               /* this server's cluster; another one's list is dropped */
    uint64_t seen;                  /* the version that was put last */
    bool is_open;                   /* a question is under way */
    wire_time due;                  /* when the next question is due */
};

/* Appends the question, and takes its answer. For a server that has no conductor yet. */
void access_poll_encode(const struct access_poll *self, struct wire_writer *out);
void access_poll_take(struct access_poll *self, struct span bytes);

/* Sends the question if it is due. */
void access_poll_pump(struct access_poll *self, struct caller *caller, wire_time now);
/* Takes an RPC that has ended. Returns false if it was not this question. */
bool access_poll_hear(struct access_poll *self, wire_time now, const struct client_done *done);
wire_time access_poll_deadline(const struct access_poll *self);

#endif
