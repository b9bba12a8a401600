/* What one Redis client has said of itself, and how its commands are taken: which are answered at
 * once, which are kept between MULTI and EXEC, and which become work for the store. Pure. */
#ifndef MADKV_CLIENT_REDIS_SESSION_H
#define MADKV_CLIENT_REDIS_SESSION_H

#include <sys/queue.h>

#include "client/redis/commands/channels.h"
#include "client/redis/commands/command.h"
#include "client/redis/base/lacks.h"
#include "client/redis/commands/script_texts.h"
#include "client/redis/commands/tracking.h"

#define SESSION_NAME_BYTES 128 /* of a client's name, with its NUL */
#define SESSION_QUEUE_MAX 4096 /* commands between MULTI and EXEC; more: an error */
#define SESSION_QUEUE_BYTES_MAX ((size_t)16 * 1024 * 1024) /* of them; likewise */
#define SESSION_VERSION "7.0.15" /* of the Redis whose answers these are */

#define SESSION_REFUSAL_BYTES 192 /* of an error, with a NUL */
#define SESSION_ADDRESS_BYTES 64  /* of host and port, with a NUL */

TAILQ_HEAD(session_list, session);

/* What all sessions of the process share. */
struct host {
    struct cursors *cursors;       /* of SCAN */
    struct script_texts *scripts;  /* that EVALSHA knows */
    struct session_list *sessions; /* all of them, in the order in which they came */
    struct channels *channels;     /* their subscriptions */
    struct tracking *tracking;     /* the keys that they may have in caches */
    bool keeps_all;                /* FLUSHDB and FLUSHALL are refused */
    const char *password;          /* NULL: none is asked for */
    wire_time began;               /* when the process did */
    uint16_t port;                 /* that it listens on */
    uint64_t clients;              /* connected now */
    uint64_t accepted;             /* since it began */
    uint64_t commands;             /* likewise */
    uint64_t clients_max;          /* more are not taken */
    uint64_t rate;                 /* commands in the last second */
    int64_t pairs;                 /* in the store, at the last count; below 0: not known */
    int64_t expiring;              /* of them, those that have an end; likewise */
};

/* What a client chose for its connection. */
struct session_choices {
    bool is_3;                     /* version 3 of the protocol */
    bool is_known;                 /* it said the password, or there is none */
    unsigned database;             /* of its commands */
    char name[SESSION_NAME_BYTES]; /* that it gave itself */
};

/* Bytes that a client takes, when they were last counted. */
struct session_memory {
    size_t in;   /* received, and not begun */
    size_t room; /* for more of them */
    size_t out;  /* of answers */
    size_t all;  /* with what is under way */
};

/* A line that the log should have, once. */
enum session_remark {
    SESSION_REMARK_NONE,
    SESSION_REMARK_CHANNEL, /* a client wanted a channel that is not served */
    SESSION_REMARK_EVENTS,  /* a client subscribed while notifications are off */
    SESSION_REMARKS
};

struct session {
    TAILQ_ENTRY(session) link;               /* in host->sessions */
    const struct host *host;                 /* see above */
    uint64_t number;                         /* of the client; never used again */
    char address[SESSION_ADDRESS_BYTES];     /* where it is ... */
    char own_address[SESSION_ADDRESS_BYTES]; /* ... and where it connected to */
    wire_time began;                         /* when it did */
    struct session_memory memory;            /* see above */
    const struct command *last;              /* command that it said; NULL: none yet */
    bool wants_count; /* it was told how many pairs there are: time to count them again */
    char lacks[LACKS_NAME_BYTES];  /* a command that it wanted, and there is none; "": none */
    wire_time now;                 /* of the command at hand */
    uint64_t unix_ms;              /* likewise, time of day */
    bool ends;                     /* it said QUIT */
    struct session_choices chosen; /* see above */
    struct session_choices before; /* while the commands of an EXEC run: as it was */
    struct session_choices after;  /* then: what they chose, if the EXEC happens */

    struct subscriber subscriber; /* its channels and patterns */
    struct tracker tracker;       /* its cache */
    enum session_remark remark;   /* of the command at hand */
    bool awaits_watch; /* that command did nothing: take it again when the watch is current ... */
    enum client_reason no_watch; /* ... or with the reason why it will not be */
    bool is_cached;              /* the client may cache what the execution of that command reads */

    bool in_multi;          /* commands are kept */
    unsigned kept_database; /* of the next one: SELECT may be among them */
    bool is_spoiled;        /* one of them was none: EXEC will do nothing */
    char refusal
        [SESSION_REFUSAL_BYTES]; /* why madkv-redis spoiled it where Redis would not; or "" */
    uint64_t *keys;          /* hashes of the keys of these commands and of the watches; owned */
    size_t key_count;        /* how many */
    struct statement **kept; /* since MULTI; owned */
    size_t kept_count;       /* how many */
    size_t kept_bytes;       /* of them */
    struct watch *watches;   /* by WATCH; owned */
    size_t watch_count;      /* how many */
};

void session_begin(struct session *self, const struct host *host, uint64_t number);
void session_end(struct session *self);

/* The client with that number; NULL: there is none. */
struct session *session_find(const struct host *host, uint64_t number);

/* Takes a command. Returns work for the store, or NULL: then it is answered, or awaits the watch.
 */
struct execution *session_take(struct session *self, const struct command *command,
                               const struct resp_reader *reader, const struct resp_answer *answer);
/* That execution has done all it had to do. */
void session_learn(struct session *self, const struct execution *execution);
/* Whether nothing else of the client may be under way when the command begins, nor begin before it
 * ends. */
bool session_wants_quiet(const struct session *self, const struct command *command);

/* The commands of an EXEC run between these, more than once, perhaps: what they choose for the
 * connection holds when session_learn hears that it has happened. */
void session_try(struct session *self);
void session_end_try(struct session *self);

/* For the table of commands. */
void session_forget(struct session *self); /* what was kept since MULTI, and all watches */
void session_reset(struct session *self);
/* The client called a command or a subcommand that is missing. Returns true if Redis has it. */
bool session_lacks(struct session *self, struct span name, struct span subcommand);
/* Whether the client will hear of every change from now on. If not, the command must do nothing:
 * it awaits the watch, or has an error as its answer. */
bool session_has_watch(struct session *self, const struct resp_answer *answer);
/* Whether the client can only change its subscriptions, as in version 2 while it has any. */
bool session_only_listens(const struct session *self);
/* Whether that is the password. */
bool session_unlock(struct session *self, struct span name, struct span password);

#endif
