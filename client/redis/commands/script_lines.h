/* Scripts for the same keys take turns: pure. If all of them ran at once, each change would make
 * the others run again. So they run together, one after the other on the same pairs, and one change
 * brings what all of them did. Those that come while that is under way wait in line.
 *
 * If it fails with nothing changed, because of one of them or of their size, each runs by itself.
 * And nobody waits for long: if the first ones take their time, the next ones run beside them.
 * Commands that are no scripts, and other hosts, still come in between: then all run again. */
#ifndef MADKV_CLIENT_REDIS_SCRIPT_LINES_H
#define MADKV_CLIENT_REDIS_SCRIPT_LINES_H

#include "client/redis/commands/execution.h"

#define SCRIPTS_TOGETHER_BYTES_MAX ((size_t)1024 * 1024) /* of commands that run together */

struct script_lines;

struct script_lines *script_lines_new(void);
void script_lines_free(struct script_lines **self);

/* Puts a new execution at the end of its line. False: it needs none. */
bool script_lines_add(struct script_lines *self, struct execution *execution);
/* Whose turn it is: a new execution for those that were added, which has no owner yet, or one of them
 * that runs by itself. NULL: nobody's. */
struct execution *script_lines_next(struct script_lines *self, wire_time now);
/* That execution has read its pairs: those that came since then join it. */
void script_lines_join(struct execution *several, wire_time now);
/* It is done, or does not wait any more; nothing if it is in no line. */
void script_lines_leave(struct script_lines *self, struct execution *execution);
/* What that execution for several failed with is of no use: each of them is to run by itself. */
void script_lines_part(struct script_lines *self, struct execution *several);
/* Time has passed: call it now and then. */
void script_lines_hurry(struct script_lines *self, wire_time now);

#endif
