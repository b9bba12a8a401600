/* How far a change of the number of partitions is, for the operator: lines of text, or of JSON
 * with --json, each with its "step". */
#ifndef MADKV_TOOLS_ADMIN_PROGRESS_H
#define MADKV_TOOLS_ADMIN_PROGRESS_H

#include "tools/admin/admin.h"

enum { PROGRESS_LINE_BYTES = 400 };

/* The last line about a partition. Zero-initialised: there was none. */
struct progress_line {
    const char *step;               /* static */
    char text[PROGRESS_LINE_BYTES]; /* as it was printed */
    wire_time said_at;              /* when */
};

/* Whether a line is to be printed; then it becomes the last one. It is not, if it is of the same
 * step as the last one and repeats that, or follows it sooner than `pause`. */
bool progress_is_news(struct progress_line *last, const char *step, const char *text,
                      wire_time pause);

/* One line about the whole cluster. */
void progress_tell(const struct admin *admin, const char *step, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* The order was refused: a line on stderr, and with --json a step as well. */
void progress_refuse(const struct admin *admin, const char *problem);

/* Shows the moves until the cluster has so many partitions, and then waits until the emptied ones
 * can be stopped. False: another order came meanwhile, and a line said so. */
bool progress_follow(const struct admin *admin, uint32_t partitions);

#endif
