/* What the commands of madkv-admin share. Each command is in a file of its own and has a line in
 * the table of main.c. */
#ifndef MADKV_TOOLS_ADMIN_ADMIN_H
#define MADKV_TOOLS_ADMIN_ADMIN_H

#include "client/service.h"
#include "wire/shape.h"

/* What the flags of every command said. */
struct admin {
    const struct wire_program *program; /* for wire_flags_fail */
    struct client_service managers; /* of --manager_addrs; none only if the command is `offline` */
    bool json;                      /* print the outcome as a line of JSON */
};

struct admin_command {
    const char *name;              /* as the command line has it: lower-case letters */
    const char *arguments;         /* as help shows them: "DIR"; "": none */
    int argument_min;              /* how many there must be ... */
    int argument_max;              /* ... and may be */
    const char *purpose;           /* one line of help */
    const char *more;              /* further text of `COMMAND --help`; may be NULL */
    const struct wire_flag *flags; /* its own, beside those of all commands; NULL: none */
    size_t flag_count;             /* how many */
    bool offline;                  /* needs no cluster, so --manager_addrs may be missing */
    /* Returns an exit status (wire/error.h); said why on stderr if it is not 0. */
    int (*run)(const struct admin *admin, int count, char **arguments);
};

extern const struct admin_command admin_backup;
extern const struct admin_command admin_check;
extern const struct admin_command admin_checkpoint;
extern const struct admin_command admin_dump;
extern const struct admin_command admin_keys;
extern const struct admin_command admin_partitions;
extern const struct admin_command admin_prefer;
extern const struct admin_command admin_prune;
extern const struct admin_command admin_replace;
extern const struct admin_command admin_replicas;
extern const struct admin_command admin_status;
extern const struct admin_command admin_tags;
extern const struct admin_command admin_transfer;
extern const struct admin_command admin_restore;
extern const struct admin_command admin_salvage;

/* Prints a line of JSON, and frees it. */
void admin_print_line(struct wire_writer *line);
/* Prints an object of JSON on a line: names and texts in turn, up to a name that is NULL. A text
 * that is NULL is null. */
void admin_print_texts(const char *name, ...) __attribute__((sentinel));

/* How long the managers may take to answer: a new leader of theirs is elected within it. */
#define ADMIN_MANAGERS_MS 10000

/* The cluster's shape, as the managers have it; wire_shape_free it. False: there is none, and a
 * line said why. */
bool admin_learn_shape(const struct admin *admin, struct wire_shape *shape);
/* Has the managers log an order. Returns NULL, and their answer is appended; or why there is none,
 * which is `unknown` if they do not know the order. */
const char *admin_order(const struct admin *admin, struct span order, const char *unknown,
                        struct wire_writer *answer);

#endif
