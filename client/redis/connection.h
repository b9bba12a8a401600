/* The connection of one Redis client: bytes in, bytes out, and the commands under way. Only the
 * loop includes it. */
#ifndef MADKV_CLIENT_REDIS_CONNECTION_H
#define MADKV_CLIENT_REDIS_CONNECTION_H

#include <sys/queue.h>

#include "client/redis/session.h"

struct connection;

TAILQ_HEAD(job_queue, job);

/* A command under way, or one that waits for others to be answered before it. */
struct job {
    TAILQ_ENTRY(job) link;         /* among those of the connection, in the order of the commands */
    TAILQ_ENTRY(job) wait;         /* in the queue that waits_in names */
    struct job_queue *waits_in;    /* NULL: none */
    struct connection *connection; /* NULL: it is gone */
    struct work *work;             /* NULL: it is done */
    bool is_late;                  /* it goes on when those before it have their answers */
    bool is_cached;                /* the client may cache what it reads */
    uint64_t redirect; /* not 0: `answer` holds keys to invalidate at the client with that number */
    struct wire_writer answer; /* of one that is done before others that came earlier */
};

struct connection {
    TAILQ_ENTRY(connection) link;    /* among all */
    TAILQ_ENTRY(connection) touched; /* among those to be looked after in this round */
    bool is_touched;                 /* it is */
    int file;                        /* -1: closed */
    uint32_t events;                 /* that are waited for */
    bool is_over;              /* the client will send no more; what it sent is still answered */
    bool ends;                 /* closed as soon as it has all its answers */
    bool is_parting;           /* it has them, and may send yet: that is dropped */
    bool is_quiet;             /* a command that wants to be alone is under way */
    bool is_waiting;           /* ... or is the next one, and has to wait for others */
    bool has_small_bulk;       /* the last answer of a KIND_BULK was no large one */
    struct session session;    /* what it said of itself */
    struct resp_reader reader; /* of the command at hand */
    struct wire_writer in;     /* received, and no whole command yet, or not begun */
    struct wire_writer out;    /* answers; the first out_begin bytes are written */
    size_t out_begin;          /* likewise */
    wire_time moved;           /* when it last read something, or had nothing to read */
    int unsent;                /* bytes that the system had for it at the last look */
    struct job_queue jobs;     /* under way */
    size_t job_count;          /* how many */
    struct job *held;          /* the last one, not begun: it collides with one before it */
    wire_time awaits_until;    /* its next command awaits the watch until then; 0: it does not */
    size_t pushed;             /* at most so many bytes of messages wait here */
    size_t bytes;              /* memory that it takes, when it was last counted */
};

struct connection *connection_new(int file, const struct host *host, uint64_t number);
/* Closes it; no job may be left. */
void connection_free(struct connection **self);

static inline size_t connection_unread(const struct connection *self)
{
    return self->out.size - self->out_begin;
}
/* Takes what the connection has, some 64 KB at most. */
void connection_fill(struct connection *self);
/* The last answer is written. If the connection were closed while something of the client's is
 * unread, the system would take that answer back. */
void connection_part(struct connection *self);
/* Drops what is before `rest`, which is the end of what was received. */
void connection_keep(struct connection *self, struct span rest);
/* Writes as much as it takes. False: it is broken. */
bool connection_flush(struct connection *self, wire_time now);
/* An answer that needs no work: behind those to the commands before it. */
void connection_answer(struct connection *self, struct span answer);
/* Where to append keys that another client gets once this one has the answers that are due now. */
struct wire_writer *connection_redirect(struct connection *self, uint64_t target);
/* Where the answer of a job goes. */
struct wire_writer *connection_place_of(struct job *job);
/* Frees the first job, which is done. */
void connection_drop_first(struct connection *self);
/* Answers of jobs that are done and have none before them, as far as the client reads them, and up
 * to keys for another client. */
void connection_collect(struct connection *self);
static inline bool connection_has_answer(const struct connection *self)
{
    return !TAILQ_EMPTY(&self->jobs) && TAILQ_FIRST(&self->jobs)->work == NULL;
}
/* Notes whether the client has read something since it was asked last. */
void connection_look(struct connection *self, wire_time now);
/* Bytes of answers and messages that the socket has not taken. */
size_t connection_count_backlog(const struct connection *self);
size_t connection_count_bytes(const struct connection *self);

#endif
