/* The process that runs scripts: this program again, with one socket, no environment, and a seccomp filter. It gets
 * orders (execution_script.h) and answers with reports, one after the other. Between them it keeps only the texts of scripts, and their compiled form.
 *
 *   - It is started when the first script comes, and again when it ended.
 *   - It ends when this process does, however that ends.
 *   - It has SCRIPT_TIME for an order. If it takes longer, or ends, or answers rubbish, the command
 *     whose order it had gets an error, and is not run again: it may be the reason.
 *   - While one is at a script for long, a second one takes the others.
 *
 * Not for several threads. */
#ifndef MADKV_CLIENT_REDIS_SCRIPT_CHILD_H
#define MADKV_CLIENT_REDIS_SCRIPT_CHILD_H

#include "client/redis/commands/execution_script.h"

#define SCRIPT_TIME (5 * WIRE_SECOND)

struct script_children;

/* They join the epoll set, each with a pointer of its own. */
struct script_children *script_children_new(int set);
/* Kills them. */
void script_children_free(struct script_children **self);

/* Runs an execution that is away. It has to stay until script_children_work gives it back, or it is
 * forgotten. */
void script_children_add(struct script_children *self, struct execution *execution);
void script_children_forget(struct script_children *self, struct execution *execution);
/* Something happened to what that pointer of an epoll event stands for. False: it is none of them.
 */
bool script_children_wake(const struct script_children *self, const void *who);
/* Gives back each execution that has its report, or none will come. False: there was none. */
bool script_children_work(struct script_children *self, wire_time now,
                          void (*take)(void *argument, struct execution *execution),
                          void *argument);

#endif
