/* The lookout: a manager's admission check for registrations (manager/registration.h) that come
 * without a key.
 *
 * Checking a server takes time, so the lookout has its own thread. Meanwhile the API answers BUSY,
 * and callers of all versions repeat their call. A proven registration passes for a few seconds;
 * any other is checked again when it is repeated.
 *
 * Thread: `main`; the gate: the API's. */
#ifndef MADKV_MANAGER_LOOKOUT_H
#define MADKV_MANAGER_LOOKOUT_H

#include "actors/net/door.h"

/* own: where this manager's clients connect; the lookout reads the map there. It must outlive the
 * lookout. Ends the process if the system gives no thread. */
struct door_gate lookout_new(const char *own);

#endif
