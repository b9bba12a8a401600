/* What the commands of madkv-admin share. Each command has its own file and a line in the table of
 * main.c. Commands ask nodes through survey.h, wait through retry.h, and show their progress
 * through progress.h. The program has one thread. */
#ifndef MADKV_TOOLS_ADMIN_ADMIN_H
#define MADKV_TOOLS_ADMIN_ADMIN_H

#include "client/net/cluster.h"
#include "client/net/service.h"
#include "smr/api/quest.h"
#include "wire/cluster/shape.h"

/* The flags that all commands have. */
struct admin {
    const struct wire_program *program; /* for wire_flags_fail */
    const char *manager_addrs;          /* as given */
    struct client_service managers;     /* from --manager_addrs; optional if `offline` */
    struct client_cluster *cluster;     /* the handle for them; NULL if there are none */
    bool json;                          /* print the outcome as a line of JSON */
};

struct admin_command {
    const char *name;               /* as the command line has it: lower-case letters */
    const char *arguments;          /* as help shows them: "DIR"; "": none */
    int argument_min;               /* how many there must be ... */
    int argument_max;               /* ... and may be */
    const char *purpose;            /* one line of help */
    const char *more;               /* further text of `COMMAND --help`; may be NULL */
    const struct wire_flag *flags;  /* besides the common flags; NULL: none */
    size_t flag_count;              /* how many */
    bool offline;                   /* needs no cluster, so --manager_addrs may be missing */
    bool offline_with_argument;     /* likewise, if it is given an argument */
    const char **offline_with_flag; /* likewise, if that flag is given; may be NULL */
    /* Returns an exit status (wire/base/error.h). Unless that is 0, it has said why on stderr. */
    int (*run)(const struct admin *admin, int count, char **arguments);
};

extern const struct admin_command admin_backup;
extern const struct admin_command admin_bootstrap;
extern const struct admin_command admin_check;
extern const struct admin_command admin_checkpoint;
extern const struct admin_command admin_diff;
extern const struct admin_command admin_dump;
extern const struct admin_command admin_finalize;
extern const struct admin_command admin_keep;
extern const struct admin_command admin_keys;
extern const struct admin_command admin_lease;
extern const struct admin_command admin_managers;
extern const struct admin_command admin_partitions;
extern const struct admin_command admin_prefer;
extern const struct admin_command admin_prune;
extern const struct admin_command admin_rebuild;
extern const struct admin_command admin_replace;
extern const struct admin_command admin_replicas;
extern const struct admin_command admin_status;
extern const struct admin_command admin_tags;
extern const struct admin_command admin_topology;
extern const struct admin_command admin_transfer;
extern const struct admin_command admin_unfollow;
extern const struct admin_command admin_verify;
extern const struct admin_command admin_restore;
extern const struct admin_command admin_salvage;

/* Prints a line of JSON, and frees it. */
void admin_print_line(struct wire_writer *line);
/* Prints a JSON object on one line. The arguments are names and texts in turn, ended by a NULL
 * name. A NULL text prints as null. */
void admin_print_texts(const char *name, ...) __attribute__((sentinel));

/* The refusals that a script can mend. tools/docs/errors.md has their numbers and subjects. */
enum admin_refusal { ADMIN_MANAGERS_SILENT = 1, ADMIN_BAD_BEFORE, ADMIN_NEWER_SERVER };
/* With --json, prints the refusal. The caller still says it in words. */
void admin_print_refusal(const struct admin *admin, enum admin_refusal refusal,
                         const char *subject);

/* Formats a reason for a function that returns NULL or what went wrong. The next call overwrites
 * the text, so it must not be an argument of that call. */
const char *admin_problem(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* How long the managers may take to answer. They elect a new leader within this time. */
#define ADMIN_MANAGERS_MS 10000
/* How long a command repeats a call that a leader refuses as unknown. The leader first asks all
 * replicas which features they have, and one of them may answer late or have just been upgraded. */
#define ADMIN_QUEST_TIME (3 * SMR_QUEST_PATIENCE)

/* Reads the cluster's shape from the managers; the caller calls wire_shape_free. On failure says
 * why and returns false. The command stays with that cluster, and follows no restore. */
bool admin_learn_shape(const struct admin *admin, struct wire_shape *shape);

/* Returns why the last call on the handle got no answer: a refusal, another cluster, or else `silence`. */
const char *admin_explain(struct client_cluster *cluster, const char *silence);
/* The problem that admin_ask returns if the managers do not know the call. */
extern const char admin_unknown_call[];
/* Sends a READ or PLAIN call to the managers and appends their answer. While they do not know the
 * call, repeats it for up to `retry_time`. Returns NULL, or what went wrong. */
const char *admin_ask(const struct admin *admin, enum wire_call_kind kind, struct span body,
                      wire_time retry_time, struct wire_writer *answer);

#endif
