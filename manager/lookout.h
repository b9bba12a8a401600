/* The lookout: the gate at a manager's door for claims (manager/claim.h) that come without a key.
 *
 * A look at a server takes time, so the lookout's own thread does it. Meanwhile the API answers BUSY,
 * and callers of all versions repeat their call. A claim that held passes for a few seconds; another
 * one is looked at again when it is repeated.
 *
 * Thread: `main`; the gate: the API's. */
#ifndef MADKV_MANAGER_LOOKOUT_H
#define MADKV_MANAGER_LOOKOUT_H

#include "actors/door.h"

/* own: where this manager's clients connect; the lookout reads the map there. It must outlive the
 * lookout. Ends the process if the system gives no thread. */
struct door_gate lookout_new(const char *own);

#endif
