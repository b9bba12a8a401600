/* The connection of one Redis client: bytes in, bytes out, and the commands under way. Only the
 * loop includes it. */
#ifndef MADKV_CLIENT_REDIS_CONNECTION_H
#define MADKV_CLIENT_REDIS_CONNECTION_H

#include "client/redis/commands/session.h"
#include "wire/net/port.h"

struct chunk;
struct connection;
struct hold;

TAILQ_HEAD(job_queue, job);

/* A command that is under way or waits for its turn, or an answer that waits for earlier ones. */
struct job {
    TAILQ_ENTRY(job) link;         /* among those of the connection, in the order of the commands */
    TAILQ_ENTRY(job) wait;         /* in the queue that waits_in names */
    struct job_queue *waits_in;    /* NULL: none */
    struct connection *connection; /* NULL: it is gone */
    struct execution *execution;   /* NULL: it is done */
    bool is_started;               /* it is under way, or a member of a batch that is */
    wire_time taken_at;            /* when its command was */
    uint64_t newest_hold;          /* at that time: it waits for no newer one (holds.h) */
    wire_time moved_at;            /* when it was started, or a call of its own ended */
    wire_time left_at;             /* that of its connection, once it holds its keys */
    struct hold *hold;             /* of its keys, since its client has left; NULL: none */
    size_t read_bytes;             /* of its execution, as the loop counted them last */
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
    struct session session;    /* what it said of itself */
    struct resp_reader reader; /* of the command at hand */
    struct job_queue jobs;     /* under way */
    size_t job_count;          /* how many */
    STAILQ_HEAD(, chunk)
    ahead;                   /* input behind tcp.stream.in, read while the client does not read */
    size_t ahead_bytes;      /* memory of it */
    size_t *all_ahead_bytes; /* of all connections; the loop's */
    wire_time left_at;       /* when the client closed it, wholly or by half; 0: it has not */
    wire_time overdue_at;    /* when a command of it last timed out */
    unsigned lone_commands;  /* the last so many came one by one: the client awaits each answer */
    wire_time close_at;      /* it is closed unless a command comes before that; 0: it is not */
    bool is_flooded;         /* it missed a message for want of memory, and must be closed */
    wire_time awaits_until;  /* its next command awaits the watch until then; 0: it does not */
    size_t pushed;           /* at most so many bytes of messages wait here */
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
/* Receives up to 64 KiB. They go to tcp.stream.in, or to `ahead` if they have to wait. Once the
 * connection ends they are dropped. */
void connection_fill(struct connection *self, bool waits, wire_time now);
/* Moves the next bytes from `ahead` to tcp.stream.in. Returns false if there are none. */
bool connection_pull(struct connection *self);
/* Drops all input, now and from now on. The connection ends when its jobs have their answers. */
void connection_take_no_more(struct connection *self);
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
    return !TAILQ_EMPTY(&self->jobs) && TAILQ_FIRST(&self->jobs)->execution == NULL;
}
/* Bytes of answers and messages that the socket has not taken. */
size_t connection_count_backlog(const struct connection *self);
size_t connection_count_bytes(const struct connection *self);

#endif
