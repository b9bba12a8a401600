/* The follower's full backup. It is a process of its own, `madkv-admin backup --replayable`, so that
 * the follower goes on meanwhile. It ends with the follower. */
#ifndef MADKV_TOOLS_ADMIN_FULL_H
#define MADKV_TOOLS_ADMIN_FULL_H

#include <sys/types.h>

#include "tools/admin/admin.h"

/* Returns the process, or 0 after it has said why there is none. */
pid_t full_start(const struct admin *admin, const char *path, uint64_t rate_mb);
/* Returns true, and makes *process 0, if it has ended. */
bool full_has_ended(pid_t *process);
/* Ends it, and makes *process 0. */
void full_stop(pid_t *process);

#endif
