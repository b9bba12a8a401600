/* The state of a child, which the files child*.c share. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_CHILD_INSIDE_H
#define MADKV_CLIENT_REDIS_ENGINE_CHILD_INSIDE_H

#include "client/redis/engine/child/child.h"
#include "client/redis/engine/child/folder.h"
#include "client/redis/engine/child/output.h"
#include "client/redis/engine/rules/amends.h"
#include "wire/cli/say.h"
#include "wire/net/stream.h"

#define CHILD_USER "madkv" /* of the control connection */
#define CHILD_ROOM_REMEDY "make room there, or give --engine_dir another folder in memory"
#define CHILD_OTHER_FILE                                                                           \
    "the engine stopped writing its changes to the file that its owner reads; look for a client "  \
    "that administers it"

enum {
    CHILD_ASKED_MAX = 12, /* more than AUTH, the grants, INFO, a ping and a new limit */
    CHILD_PATH_BYTES = sizeof FOLDER_FILES + NAME_MAX + 1, /* of a file, within the folder */
};

enum child_question {
    CHILD_AUTH,
    CHILD_GRANT,
    CHILD_INFO,
    CHILD_PING,
    CHILD_REWRITE,
    CHILD_AMEND,
    CHILD_WEIGH, /* asks for the size of the data, before the role learns of a pong */
    CHILD_LIMIT, /* sets maxmemory */
};

enum child_trial { CHILD_TRIAL_RUNS, CHILD_TRIAL_PASSED, CHILD_TRIAL_FAILED };

/* One append-only file. */
struct child_log {
    int file;         /* -1: none */
    uint64_t offset;  /* of its first byte, among those of all */
    uint64_t number;  /* in the engine's list of its files */
    uint64_t scanned; /* bytes of it that the amends have taken, or that were loaded */
    uint64_t freed;   /* bytes of it that take no memory any more */
};

/* All that belongs to one engine process, from child_prepare to child_stop. */
struct child_run {
    int folder;                /* its descriptor; -1: there is no run */
    int snapshot;              /* the base file that is loaded or uploaded; -1: none */
    struct child_log log;      /* that the engine appends to */
    struct child_log last_log; /* the one before, which the round in flight may still read */
    int list;                  /* the engine's list of its files, as it was last read; -1: none */
    struct amends amends;      /* for the commands in the log */
    char password[40];         /* of CHILD_USER */

    pid_t keeper;               /* 0: none */
    int lifeline;               /* the keeper's stdin, stdout and stderr; -1: none */
    struct output output;       /* what was printed there */
    bool is_started;            /* the engine was told to start */
    bool is_loaded;             /* and has loaded its files */
    bool is_rewriting;          /* it writes a snapshot */
    bool is_import;             /* the files and their list are a user's */
    bool has_failed;            /* of child_load: `problem` says how */
    pid_t trial;                /* loads the new snapshot; 0: none */
    int statm;                  /* the engine's /proc/PID/statm; -1: none */
    uint64_t snapshot_bytes;    /* of that one */
    struct info info;           /* the last one */
    wire_time complain_at;      /* no line tells of further ones earlier */
    uint64_t weighed_at;        /* the size of the log when the data were last weighed */
    uint64_t loaded_bytes;      /* memory that the data took after the load */
    bool is_full;               /* the engine was told to refuse all growth */
    bool awaits_limit;          /* CHILD_LIMIT is unanswered */
    struct wire_stream control; /* descriptor -1: not connected */
    enum child_question asked[CHILD_ASKED_MAX]; /* unanswered commands, the oldest first */
    size_t asked_count;                         /* how many */
    bool awaits_info;                           /* one of them is INFO */
    wire_time info_at;                          /* the next INFO or connection is due */
    unsigned silent_periods;                    /* of INFO, without its answer */
};

struct child {
    const struct child_config *config; /* not owned */
    int set;                           /* epoll, of the lifeline and the control connection */
    char path[PATH_MAX];               /* of the folder */
    char problem[ROLE_LINE_BYTES];     /* the last one that was returned */
    struct child_run run;              /* the current one */
    struct wire_say_gate gate;         /* of lines about closed connections */
    struct lacks *banned;              /* commands that the log has named as refused */
};

/* Formats self->problem, and returns it. */
const char *child_fail(struct child *self, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Creates the folder with an empty log. */
const char *child_make_files(struct child *self);
/* Writes the settings, and the list of the files that were filled. */
const char *child_finish_files(struct child *self);
void child_remove_files(struct child *self);
/* Goes on with the newest append-only file in the engine's list. */
const char *child_follow_log(struct child *self);
/* Returns NULL if that is still the file that the owner reads. */
const char *child_check_log(struct child *self);
/* Gives the amends the new bytes of that file. */
const char *child_scan_log(struct child *self);
/* Opens the snapshot in that list. Returns its size, or 0 if there is no new one. */
uint64_t child_open_snapshot(struct child *self, char path[CHILD_PATH_BYTES]);
/* Each frees the memory of files that the engine has loaded or written, and reads no more. */
void child_free_snapshot(struct child *self);
void child_free_loaded(struct child *self);

/* Begins to watch the memory of the process at the other end of the control connection. */
void child_watch_memory(struct child *self);
/* Returns true if the data have changed, and may exceed their limit. Then ask CHILD_WEIGH. */
bool child_must_weigh(struct child *self);
/* Returns NULL if data of that size are within their limit. */
const char *child_check_weight(struct child *self, uint64_t data_bytes);

/* `file` is a snapshot within the folder. Returns false if no process starts. */
bool child_begin_trial(struct child *self, char *file);
/* After FAILED self->problem has the checker's words. */
enum child_trial child_look_at_trial(struct child *self);

#endif
