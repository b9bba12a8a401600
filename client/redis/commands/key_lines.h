/* Executions that read a key and then write it take turns: pure. If all of them ran at once, each
 * write would make the others read again.
 *
 * A script joins the line of its keys before it begins. The scripts of a line run together, one
 * after the other on the same pairs, and share one commit. If that fails with nothing changed,
 * because of one of them or of their size, each runs by itself.
 *
 * Any other command, and EXEC, begins at once. So it never waits unless its key is contended. It
 * joins the line of one key if it has lost a race for that key, or is about to change a key that has
 * a line. So does a script whose rivals name other keys, too. In its turn it runs by itself, so that
 * each write stays a change of its own for notifications and WATCH.
 *
 * Lines only save work: the guards of the write keep it correct. Direct writes, batches and other
 * hosts still come in between. If a turn takes long, the next one begins beside it. */
#ifndef MADKV_CLIENT_REDIS_KEY_LINES_H
#define MADKV_CLIENT_REDIS_KEY_LINES_H

#include "client/redis/commands/execution.h"

#define SCRIPTS_TOGETHER_BYTES_MAX ((size_t)1024 * 1024) /* of commands that run together */

struct key_lines;

struct key_lines *key_lines_new(void);
void key_lines_free(struct key_lines **self);

/* Puts a new script at the end of its line. Returns false if the execution may begin at once. */
bool key_lines_add(struct key_lines *self, struct execution *execution);
/* Call it before an execution makes a call or a step. Returns true if it has to wait until
 * key_lines_next returns it. It then has no call under way, and has changed nothing. */
bool key_lines_hold(struct key_lines *self, struct execution *execution);
/* Returns the execution that may go on now, or NULL. If it has no owner, it is a new one for several
 * scripts. */
struct execution *key_lines_next(struct key_lines *self, wire_time now);
/* Returns true if key_lines_next has work to do. */
bool key_lines_are_due(const struct key_lines *self);
/* That execution has read its pairs: the scripts that came since then join it. */
void key_lines_join(struct execution *several, wire_time now);
/* Ends the execution's turn, or removes it from the line in which it waits: key_lines_next will not
 * return it. Does nothing if it is in no line. */
void key_lines_leave(struct key_lines *self, struct execution *execution);
/* That execution for several has failed without a change: each member is to run by itself. */
void key_lines_part(struct key_lines *self, struct execution *several);
/* Ends the turns that have taken long. The executions that gave way then go on without a turn, as
 * each of them may wait for the same silent partition. Call it now and then. */
void key_lines_hurry(struct key_lines *self, wire_time now);

#endif
