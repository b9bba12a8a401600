/* A command with a script goes to the process that runs scripts, and comes back: pure, both ends.
 *
 *     order     time and version of the protocol; the commands; the pairs that were read
 *     report    answers, changes and the commands that scripts missed; or else the keys that a
 *               script uses and no command names
 *
 * The order has all that the commands need, and the report all that came of them. So that process
 * can be killed at any time, and another one takes the next order. Whether what was read is still
 * true when the changes happen is found out as for any command that reads first (work.h). */
#ifndef MADKV_CLIENT_REDIS_WORK_SCRIPT_H
#define MADKV_CLIENT_REDIS_WORK_SCRIPT_H

#include "client/redis/work.h"

/* Of an order or a report: what a command may have read and said, and as much for its answer. */
#define WORK_ERRAND_BYTES_MAX (WORK_VALUES_MAX + (size_t)64 * 1024 * 1024)

/* --- where clients are served ----------------------------------------------------------------- */

void work_write_order(const struct work *self, struct wire_writer *order);
/* Takes the report. False: it is none, and work_lose_report is due. */
bool work_take_report(struct work *self, struct buf *report);
/* None will come: the client gets this error, without the ERR. Nothing was changed. */
void work_lose_report(struct work *self, const char *why);

/* --- where scripts run ------------------------------------------------------------------------ */

/* Does what the order says. False: it is none. */
bool work_run_order(struct span order, struct wire_writer *report);
/* A script wants that key, which has no pair: the order will come again with it. */
void work_want_key(struct work *self, struct span key);
/* A script called a command that it cannot use here. */
void work_lack_command(struct work *self, struct span command);

#endif
