/* How far a change of the number of partitions is, for the operator: lines of text, or of JSON
 * with --json, each with its "step". */
#ifndef MADKV_TOOLS_ADMIN_PROGRESS_H
#define MADKV_TOOLS_ADMIN_PROGRESS_H

#include "tools/admin/admin.h"

/* One line about the whole cluster. */
void progress_tell(const struct admin *admin, const char *step, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* The order was refused: a line on stderr, and with --json a step as well. */
void progress_refuse(const struct admin *admin, const char *problem);

/* Shows the moves until the cluster has so many partitions, and then waits until the emptied ones
 * can be stopped. False: another order came meanwhile, and a line said so. */
bool progress_follow(const struct admin *admin, uint32_t partitions);

#endif
