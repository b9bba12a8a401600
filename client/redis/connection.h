/* The connection of one Redis client: bytes in, bytes out, and the commands under way. Only the
 * loop includes it. */
#ifndef MADKV_CLIENT_REDIS_CONNECTION_H
#define MADKV_CLIENT_REDIS_CONNECTION_H

#include "client/redis/session.h"
#include "wire/port.h"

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
    struct wire_port_client tcp;     /* its `in`: no whole command yet, or one not begun */
    TAILQ_ENTRY(connection) touched; /* among those to be looked after in this round */
    bool is_touched;                 /* it is */
    bool is_over;              /* the client will send no more; what it sent is still answered */
    bool ends;                 /* closed as soon as it has all its answers */
    bool is_parting;           /* it has them, and may send yet: that is dropped */
    bool is_quiet;             /* a command that wants to be alone is under way */
    bool is_waiting;           /* ... or is the next one, and has to wait for others */
    bool has_small_bulk;       /* the last answer of a KIND_BULK was no large one */
    struct session session;    /* what it said of itself */
    struct resp_reader reader; /* of the command at hand */
    struct job_queue jobs;     /* under way */
    size_t job_count;          /* how many */
    struct job *held;          /* the last one, not begun: it collides with one before it */
    wire_time awaits_until;    /* its next command awaits the watch until then; 0: it does not */
    size_t pushed;             /* at most so many bytes of messages wait here */
};

/* Its number is host->accepted. NULL: the port refuses the file, and has closed it. */
struct connection *connection_new(struct wire_port *port, int file, const struct host *host,
                                  wire_time now);
/* Closes it; no job may be left. */
void connection_free(struct connection **self, struct wire_port *port);

static inline size_t connection_unread(const struct connection *self)
{
    return wire_stream_unsent(&self->tcp.stream);
}
/* Takes what the connection has, some 64 KB at most. */
void connection_fill(struct connection *self);
/* The last answer is written. If the connection were closed while something of the client's is
 * unread, the system would take that answer back. */
void connection_part(struct connection *self);
/* Drops what is before `rest`, which is the end of what was received. */
void connection_keep(struct connection *self, struct span rest);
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
/* Bytes of answers and messages that the socket has not taken. */
size_t connection_count_backlog(const struct connection *self);
size_t connection_count_bytes(const struct connection *self);

#endif
