/* Carries out the tasks of the starter (starter.h) on a manager's directory and network. A
 * refusal ends the process.
 *
 * One for the process. Thread: `main`, before anything is served. */
#ifndef MADKV_MANAGER_START_H
#define MADKV_MANAGER_START_H

#include "actors/node.h"
#include "manager/founding.h"

/* Call it before node_open, which then runs the starter's first steps. shape: as
 * stored_resolve_flags returned it. It and the flags must last until start_finish returns. */
void start_prepare(struct node *node, const struct founding *flags, const struct wire_shape *shape);
/* Runs the other steps on the open directory. is_rebuilt: `madkv-admin rebuild` made it. */
void start_finish(struct node *node, bool is_rebuilt);
/* Asks the servers again. Returns true if this manager awaited a bootstrap, and they have a
 * cluster. */
bool start_finds_servers(void);

#endif
