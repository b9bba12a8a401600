/* The rules of an engine for one madkv-redis: who owns it, what is loaded, when a reply may leave,
 * and when a snapshot replaces the log. Pure: no socket, file, clock or thread. The caller tells it
 * events and the time, and it acts through `struct calls` and `struct role_host`.
 *
 *     following -> claiming -> loading -> starting -> serving,     and from each back to following
 *
 * Takeover. A follower reads the owner pair. If that is absent, one CHECK creates it with a new
 * token, provided that manifest and head are as they were read. Every later call of the owner
 * requires its token, so no earlier owner can write or answer from then on. No clock is trusted.
 *
 * A round (role_round.c):
 *   1. Cut. The host stops relaying commands. The role notes the sizes of the engine's append-only
 *      file and of all outboxes, and pings the engine, until none of them has grown meanwhile. Now
 *      the file and the replies describe the same moment.
 *   2. Commit. The new bytes of the file go into records, and so do the replies. If the file did
 *      not grow, a LOOK with the same guards proves that the replies are current.
 *   3. Release the replies.
 * If a guard fails or an outcome is unknown, the owner ends its engine and drops the held replies.
 *
 * A late round. If the store leaves a commit unanswered for ROLE_LATE_TIME, clients begin to give
 * up, and a job that was popped for one of them would be lost. So no more commands enter the
 * engine. If a client has left whose change is not released, the owner *undoes* the round once the
 * store answers: it sets the head back, and ends its engine. That is safe while its token holds,
 * because no reply has left, and no later owner has read the round.
 *
 * A snapshot (role_snapshot.c) replaces the log in these cases:
 *   - The log is longer than snapshot_bytes and than the last snapshot, or takes half of its room.
 *   - A replay of the log would take 2 s longer than loading the snapshot twice.
 *   - The data have shrunk to half of the snapshot, or have changed while the folder is full.
 * Replaced records stay for keep_time, for processes that have yet to fetch replies, but at most
 * twice keep_bytes of them. On full disks any process deletes them at once. The log has the reply
 * to a read only if its client sent a write before it had that reply (tally.h).
 *
 * The folder. The next owner needs room for the snapshot and the log, so the two never exceed
 * folder_bytes. A round that would not fit is *oversized*: the engine writes a snapshot at its cut,
 * and its group of records stays unfinished until one call moves the head and switches to that
 * snapshot. If that does not fit either, the owner undoes the round by a takeover.
 *
 * Each write also requires the head or the manifest as the owner left it. That stops an owner who
 * finds its token again in a store that was restored to an earlier moment. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_ROLE_H
#define MADKV_CLIENT_REDIS_ENGINE_ROLE_H

#include "client/redis/engine/rules/calls.h"
#include "client/redis/engine/rules/outbox.h"

#define ROLE_SNAPSHOT_BYTES ((uint64_t)32 * 1024 * 1024) /* the usual role_config.snapshot_bytes */
#define ROLE_KEEP_BYTES ((uint64_t)16 * 1024 * 1024)     /* the usual role_config.keep_bytes */
#define ROLE_KEEP_TIME (60 * WIRE_SECOND)                /* the usual role_config.keep_time */
#define ROLE_LATE_TIME (1 * WIRE_SECOND)
#define ROLE_LINE_BYTES 768

enum role_file {
    ROLE_SNAPSHOT, /* the engine's base file */
    ROLE_LOG,      /* its append-only files, as one sequence of bytes */
};

/* What the role needs of its process. No function calls the role, but `stop` may remove outboxes.
 * Those that return a text return NULL, or a line that says what failed and how to mend it. */
struct role_host {
    void *self; /* the first argument of each */
    void (*say)(void *self, bool is_warning, const char *line);
    /* Makes empty files. */
    const char *(*prepare)(void *self);
    const char *(*append)(void *self, enum role_file file, struct span bytes);
    /* Starts the engine on those files; role_take_started follows. */
    const char *(*start)(void *self);
    /* Ends the engine and all links, and removes the files and all outboxes. */
    void (*stop)(void *self);
    uint64_t (*log_size)(void *self);
    /* Reads `size` bytes, which lie in one file. */
    const char *(*read)(void *self, enum role_file file, uint64_t offset, uint8_t *to, size_t size);
    /* Sends the engine a command; role_take_pong follows. rewrites: the command asks for a
     * snapshot, and role_take_new_file comes first. */
    void (*ping)(void *self, bool rewrites);
    /* Moves the replies that the engine has written into the outboxes. */
    void (*drain)(void *self);
    /* The engine is quiet: closes the connections of lost links. Returns true if there were any. */
    bool (*close_lost)(void *self);
    /* Asks whether a restore is under way; role_take_restore follows. */
    void (*ask_restore)(void *self);
};

struct role_config {
    struct engine_owner self;      /* this process; the role chooses the token */
    struct engine_version version; /* of the program that it would start */
    bool only_forwards;            /* it never claims */
    wire_time lease;               /* TTL of the owner pair */
    uint64_t snapshot_bytes;       /* a longer log gets a snapshot, unless the last one is larger */
    uint64_t folder_bytes;         /* snapshot and log together have to fit into these */
    wire_time keep_time;           /* records stay so long behind a snapshot, for recall.h ... */
    uint64_t keep_bytes;           /* ... unless this many bytes of the log follow them */
    uint64_t seed;                 /* of the tokens */
    struct calls *calls;           /* to the store; outlives the role */
    struct role_host host;         /* see above */
};

/* How things stand. */
struct role_view {
    struct engine_owner owner; /* as it was last seen; never an earlier one than before */
    bool is_owner;             /* that is this process */
    bool is_serving;           /* and its engine has loaded */
    bool is_late;              /* commands have waited for the store for ROLE_LATE_TIME */
    bool is_full;              /* the folder is nearly full, so the engine must not grow */
    bool is_unserved;          /* the store has last said that no owner serves */
    uint64_t log_end;  /* of a serving owner: all replies in records before it are released */
    uint64_t rounds;   /* released so far */
    uint64_t renewals; /* of the lease, so far */
    bool has_ended;    /* after role_end or a failure: the lease is given back */
    int status;        /* not 0: the process cannot go on, and exits with this status ... */
    char problem[ROLE_LINE_BYTES]; /* ... and this line */
};

/* What the process knows beside the role. */
struct role_news {
    bool hears_owner;    /* a link to the owner works, so the owner pair needs no close watch */
    bool has_clients;    /* commands wait for an owner; only they cause a new engine */
    bool awaits_writers; /* clients of the last round have yet to send their next commands */
    bool is_full;        /* the store refuses writes for lack of room */
};

struct role;

struct role *role_new(const struct role_config *config);
void role_free(struct role **self);
/* The view belongs to the role, which keeps it current. */
const struct role_view *role_view(const struct role *self);

/* Does what is due; call it after any events. Returns when it wants to be called again. */
wire_time role_work(struct role *self, wire_time now, struct role_news news);
/* is_over: no restore is under way. */
void role_take_restore(struct role *self, bool is_over);
/* Takes the end of a call; those of others are ignored. */
void role_take_answer(struct role *self, wire_time now, const struct client_done *done);
/* Gives the lease back, and takes it no more. */
void role_end(struct role *self);

/* --- events of the engine, between host.prepare and host.stop --------------------------------- */

/* version: as the running engine says. */
void role_take_started(struct role *self, wire_time now, const struct engine_version *version);
void role_take_pong(struct role *self, wire_time now);
/* The engine answered the request for a snapshot. Its current append-only file begins at `offset`,
 * and the snapshot holds the state at that offset. */
void role_take_new_file(struct role *self, uint64_t offset);
/* The snapshot is written, and was loaded on trial. size 0: one of the two failed. */
void role_take_snapshot(struct role *self, wire_time now, uint64_t size);
/* work: the time that the engine has spent on changes since the last call. */
void role_take_figures(struct role *self, const struct engine_figures *figures, wire_time work);
/* The engine has ended or hangs; the line says why, and how to mend it. is_lasting: another start
 * would fail in the same way, so the process ends. */
void role_take_death(struct role *self, wire_time now, const char *line, bool is_lasting);

/* --- links of an owner ------------------------------------------------------------------------ */

void role_add_outbox(struct role *self, struct outbox *outbox);
void role_remove_outbox(struct role *self, struct outbox *outbox);
/* Asks for a round although no reply may be held. */
void role_want_round(struct role *self);
/* Returns true if commands may enter the engine now. */
bool role_admits_commands(const struct role *self);
/* While the role is late: discards all changes that are not released, if it can, by a takeover. */
void role_abandon(struct role *self);

#endif
