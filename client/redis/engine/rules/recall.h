/* Reads from the log the replies that a broken link did not deliver. Pure.
 *
 * Begin only when no further record can hold bytes of that link: another owner has taken over, or
 * the same owner has said that it is done with the link. Only whole groups of records are read, so
 * each reply tells of a change that every later owner has.
 *
 * The log has only the replies that clients need (outbox.h), in any order. Each gap between them
 * ends where a frame begins. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_RECALL_H
#define MADKV_CLIENT_REDIS_ENGINE_RECALL_H

#include "client/redis/engine/rules/calls.h"

/* What a madkv-redis has got over one link. */
struct inbox {
    uint64_t link;            /* its id */
    uint64_t received;        /* bytes of the owner's outbox so far */
    uint64_t mark;            /* no record before this one holds any further bytes */
    struct wire_writer bytes; /* received and not passed on yet */
};

/* Set `calls` and `inbox`; the rest is zero. */
struct recall {
    struct calls *calls;      /* to the store; not owned */
    struct inbox *inbox;      /* gets the bytes; not owned */
    uint64_t call;            /* in flight; 0: none */
    wire_time retry_at;       /* no call begins earlier */
    bool knows_end;           /* `fetch` is set */
    struct calls_fetch fetch; /* the records that are left */
    bool has_missed;          /* some of the records were deleted already */
    struct wire_writer parts; /* those of the inbox's link; sorted by offset once all are read */
    size_t passed;            /* parts so far */
};

void recall_free(struct recall *self);
/* Makes the next call, if one is due. Returns when it wants to be called again. */
wire_time recall_work(struct recall *self, wire_time now);
/* Takes the end of a call; those of others are ignored. */
void recall_take(struct recall *self, wire_time now, const struct client_done *done);
/* Returns true once all records are read. */
bool recall_is_done(const struct recall *self);
/* Then appends the next part to the inbox; returns false if none is left. whole_bytes: of the
 * inbox, in whole frames. A gap removes the rest. */
bool recall_pass_on(struct recall *self, size_t whole_bytes);

#endif
