/* State and functions that the files of the loop share. Only they include it.
 *
 *   loop.c              the epoll set, the clock, and the order of a round
 *   loop_connections.c  sockets: admit, write, limit, close
 *   loop_leaving.c      the commands of clients that have left
 *   loop_commands.c     received bytes become jobs, in an order that the client can rely on
 *   loop_jobs.c         jobs become calls and scripts, and their ends become answers
 *   loop_news.c         the watch of all keys: its events become messages to clients
 *
 * Each of the last five calls the ones below it, never one above: a job tells its connection of
 * an answer with loop_touch. */
#ifndef MADKV_CLIENT_REDIS_LOOP_INSIDE_H
#define MADKV_CLIENT_REDIS_LOOP_INSIDE_H

#include <stdatomic.h>

#include "client/redis/loop/census.h"
#include "client/redis/loop/connection.h"
#include "client/redis/commands/batch.h"
#include "client/redis/commands/gather.h"
#include "client/redis/loop/holds.h"
#include "client/redis/commands/refusals.h"
#include "client/redis/loop/lanes.h"
#include "client/redis/loop/loop.h"
#include "client/redis/script/script_child.h"
#include "client/redis/commands/key_lines.h"
#include "wire/cli/say.h"

TAILQ_HEAD(connection_queue, connection);

/* The watch of all keys, and the clients that hear of its events. */
struct news {
    uint64_t watch;             /* its id; 0: there is none */
    bool owes_resume;           /* its events were taken in this round */
    wire_time asked_at;         /* since when it owes a CURRENT; WIRE_NEVER: it owes none */
    enum client_reason failure; /* that the log told last */
    struct channels channels;   /* subscriptions */
    struct tracking tracking;   /* caches */
    struct wire_writer message; /* scratch */
};

struct loop {
    struct loop_config config;
    struct host *host;               /* in config */
    struct session_list sessions;    /* of all connections */
    struct refusals refusals;        /* that the log has named */
    struct lanes *lanes;             /* the store's clients */
    struct gather *gather;           /* reads that are about to leave */
    struct script_children *scripts; /* run those of clients */
    struct key_lines *lines;         /* in which writers of a key wait for each other */
    struct job_queue joined;         /* executions for several commands, which no connection has */
    struct wire_port port;           /* all connections, and the epoll set */
    int bell;                        /* an eventfd: loop_stop rings it */
    atomic_bool stops;               /* loop_stop was called */
    struct connection_queue touched; /* something became of them in this round */
    struct job_queue waiting;        /* for room among the calls */
    struct job_queue orphans;        /* their connection is gone, and an answer is still to come */
    struct holds holds;              /* of writes that no client waits for */
    struct job_queue held;           /* by these, or have been given up there */
    bool needs_checks;               /* jobs are held, or their clients have left */
    wire_time checked_at;            /* when loop_check_leavers last ran */
    wire_time stalled_at;            /* when it last gave up a connection */
    struct wire_say_gate leaving_gate; /* of the line about that */
    bool gives_up;                     /* the process ends now: no job makes another call */
    struct wire_writer room;           /* scratch, of calls */
    struct wire_writer answer;         /* scratch */
    wire_time now;                     /* of this round */
    bool is_brisk[2];   /* the last wait ended within LONE_SPIN: for a command, for an answer */
    uint64_t unix_ms;   /* likewise, time of day */
    wire_time sweep_at; /* next look at who does not read */
    wire_time swept_at; /* the last one ... */
    uint64_t swept_commands;         /* ... and how many commands there were by then */
    struct census *census;           /* counts pairs */
    struct job_queue counting;       /* want to know how many */
    struct job_queue counting_next;  /* likewise, but came after the running count began */
    size_t ahead_bytes;              /* of input that was read ahead, of all connections */
    size_t read_bytes;               /* execution_read_bytes of all jobs */
    wire_time singles_until;         /* no batch begins before it: a server knows no transactions */
    struct wire_say_gate crowd_gate; /* of the line about too many clients */
    struct news news;                /* see above */
    bool has_remarked[SESSION_REMARKS]; /* the log has that line */
};

/* --- loop.c ----------------------------------------------------------------------------------- */

/* Has this round look after the connection. */
void loop_touch(struct loop *self, struct connection *connection);
/* Logs a line. */
void loop_say(struct loop *self, const char *line);
/* Logs why the connection is closed. */
void loop_say_closed(struct loop *self, const struct connection *connection, const char *why);
/* Counts these bytes for the connection now, ahead of the count at the end of its turn. */
static inline void loop_charge(struct loop *self, struct connection *connection, size_t bytes)
{
    wire_port_charge(&self->port, &connection->tcp, connection->tcp.bytes + bytes);
}

/* --- loop_connections.c ----------------------------------------------------------------------- */

/* Closes and frees the connection. */
void loop_close_connection(struct loop *self, struct connection *connection);
/* Makes a connection of an accepted file, or refuses it; for wire_port_accept. */
void loop_admit(void *loop, int file, wire_time now);
/* Takes the epoll events of a connection; may close it. */
void loop_wake_connection(struct loop *self, struct connection *connection, uint32_t events);
/* Takes the commands and writes the answers of each touched connection; may close it. */
void loop_look_after_touched(struct loop *self);
/* From now on no connection takes a command, and each is closed when it has its answers. */
void loop_end_connections(struct loop *self);
/* After that: returns true if one of them still lacks an answer. */
bool loop_owes_answers(const struct loop *self);
/* Closes the largest connections until all fit in config.connection_bytes. */
void loop_make_room(struct loop *self);
/* Closes connections whose clients have not read, or not left, for too long. */
void loop_close_stalled(struct loop *self);

/* --- loop_leaving.c --------------------------------------------------------------------------- */

/* The client has closed the connection, wholly or by half. */
void loop_note_leaving(struct loop *self, struct connection *connection);
/* Gives up the commands of such clients that wait in vain, and lets held jobs time out. Call it often
 * while self->needs_checks. */
void loop_check_leavers(struct loop *self);

/* --- loop_commands.c -------------------------------------------------------------------------- */

/* Whether the connection may begin a command: its client reads, and it has room for a job. */
bool loop_is_open(const struct connection *connection);
/* Begins the commands that the connection has received, as long as it is open. */
void loop_take_commands(struct loop *self, struct connection *connection);

/* --- loop_jobs.c ------------------------------------------------------------------------------ */

/* Takes all jobs from a connection; those with calls under way become orphans. */
void loop_abandon_jobs(struct loop *self, struct connection *connection);
/* The connection has left: its jobs hold their keys. */
void loop_hold_keys(struct loop *self, struct connection *connection);
/* Goes on with the held jobs whose holds have ended, or whose time is over. */
void loop_release_held(struct loop *self);
/* Frees the jobs that have no connection. The lanes must be gone. */
void loop_free_orphans(struct loop *self);
/* Begins to count pairs. False: there is no cluster map yet. */
bool loop_begin_census(struct loop *self);
/* Asks the store for the next thing that the job needs, or finishes the job. */
void loop_advance_job(struct loop *self, struct job *job);
/* Returns true if the connection's next job waits for nothing but loop_start_jobs. */
bool loop_has_due_job(const struct connection *connection);
/* Begins that job, in a batch with the following ones if it can. */
void loop_start_jobs(struct loop *self, struct connection *connection);
/* Call it with the answer to EXEC or to a COMMAND_CURSOR. Closes the connection of a client that
 * cannot read the error in it. */
void loop_guard_error(struct loop *self, struct connection *connection, bool is_exec,
                      struct span answer);
/* Hands a finished count to the jobs that wait for it. */
void loop_take_census(struct loop *self);
/* Sends calls and scripts, and takes their ends. True: call it again. */
bool loop_work_on_jobs(struct loop *self);

/* --- loop_news.c ------------------------------------------------------------------------------ */

void loop_begin_news(struct loop *self);
/* All connections must be closed. */
void loop_end_news(struct loop *self);
/* Begins the watch if there is none, and touches the connection when it is current or has failed.
 */
void loop_await_watch(struct loop *self, struct connection *connection);
/* Takes a DONE of the watch. */
void loop_take_news(struct loop *self, const struct client_done *done);
/* Asks for more events. Once a round, so that a flood of changes leaves time for the sockets. */
void loop_resume_watch(struct loop *self);
/* Ends the watch if no client needs it, and notices when it is late. */
void loop_sweep_news(struct loop *self);
/* The job has its answer: invalidates the keys that it changed. */
void loop_tell_written(struct loop *self, struct job *job);
/* Hands on the connection's next invalidations for another client, if their time has come. */
void loop_redirect(struct loop *self, struct connection *connection);

#endif
