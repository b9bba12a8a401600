/* A command with a script goes to the process that runs scripts, and comes back: pure, both ends.
 *
 *     order     time, version of the protocol and budget; the commands; the pairs that were read
 *     report    answers, changes and the commands that scripts missed; or the keys that a script
 *               uses and no command names; or that a text is missing, or the budget too small
 *
 * An order names a script by its SHA-1, and has the text only if it is new or was missing. The
 * report has all that came of the commands. So that process can be killed at any time, and another
 * one takes the next order. The WRITE round checks that the pairs are still as read (execution.h). */
#ifndef MADKV_CLIENT_REDIS_EXECUTION_SCRIPT_H
#define MADKV_CLIENT_REDIS_EXECUTION_SCRIPT_H

#include "client/redis/commands/execution.h"
#include "client/redis/commands/script_texts.h"

/* Of an order or a report: what a command may have read and said, and as much for its answer. */
#define EXECUTION_ORDER_BYTES_MAX (EXECUTION_VALUES_MAX + (size_t)96 * 1024 * 1024)

/* --- where clients are served ----------------------------------------------------------------- */

void execution_write_order(const struct execution *self, struct wire_writer *order);
/* Takes the report. False: it is none, and execution_lose_report is due. */
bool execution_take_report(struct execution *self, struct buf *report);
/* None will come: the client gets this error, which begins with its code. Nothing was changed. */
void execution_lose_report(struct execution *self, const char *why);

/* --- where scripts run ------------------------------------------------------------------------ */

/* Does what the order says; `texts` keeps its scripts. Returns false if the order is malformed. */
bool execution_run_order(struct script_texts *texts, struct span order, struct wire_writer *report);
/* A script wants that key, which has no pair: the order will come again with it. */
void execution_want_key(struct execution *self, struct span key);
/* A script called a command that it cannot use here. */
void execution_lack_command(struct execution *self, struct span command);

#endif
