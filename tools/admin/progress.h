/* How a command shows its progress on stdout: as lines of text, or with --json as objects that each
 * name their "step". */
#ifndef MADKV_TOOLS_ADMIN_PROGRESS_H
#define MADKV_TOOLS_ADMIN_PROGRESS_H

#include "tools/admin/admin.h"

enum { PROGRESS_LINE_BYTES = 400 };

/* How far a move of hash slots is. */
struct progress_pace {
    uint64_t read_bytes, total_bytes; /* of the source partition */
    uint64_t bytes_per_s;             /* 0: not known yet */
};

/* The lines about one subject. The caller sets the first three fields. */
struct progress {
    const struct admin *admin;          /* the command line */
    char partition[WIRE_NODE_TEXT_MAX]; /* "partition" in JSON; empty: null */
    wire_time pause;                    /* least time between two lines of the same step */
    const char *step;                   /* of the last line; NULL: none was printed */
    char text[PROGRESS_LINE_BYTES];     /* of the last line */
    wire_time printed_at;               /* when the last line was printed */
};

/* Prints a line, unless the last one had the same step and either said the same or is younger than
 * the pause. `step` is a static text. `pace` may be NULL. */
void progress_show(struct progress *self, const char *step, const struct progress_pace *pace,
                   const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Prints a single line about the whole cluster; a format and its arguments follow `step`. */
#define PROGRESS_TELL(the_admin, step, ...)                                                        \
    progress_show(&(struct progress){.admin = (the_admin)}, step, NULL, __VA_ARGS__)
/* Says that the command does not wait for the change, and how to watch it. */
void progress_leave(const struct admin *admin, const char *command, uint32_t number);
/* Says on stderr why an order was refused; with --json also as the step "refused". */
void progress_refuse(const struct admin *admin, const char *problem);

#endif
