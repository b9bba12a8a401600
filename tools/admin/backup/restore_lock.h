/* Reads, takes and frees the managers' lock for a restore (wire/cluster/restore.h). Each function
 * blocks, and says in one line why it fails. */
#ifndef MADKV_TOOLS_ADMIN_RESTORE_LOCK_H
#define MADKV_TOOLS_ADMIN_RESTORE_LOCK_H

#include "tools/admin/admin.h"
#include "wire/cluster/restore.h"

/* Reads the state of the lock. */
bool restore_lock_read(const struct admin *admin, struct wire_restore_lock *lock);
/* Returns true if the lock is free, and no restore has taken it since the call that set *turn. The
 * first call passes RESTORE_ANY_TURN there. */
bool restore_lock_stays_free(const struct admin *admin, uint64_t *turn);
/* Likewise, but returns NULL or the reason, and says nothing. */
const char *restore_lock_find_obstacle(const struct admin *admin, uint64_t *turn);
#define RESTORE_ANY_TURN UINT64_MAX
/* Takes the lock for that backup. *lock comes from restore_lock_read, and is updated. */
bool restore_lock_take(const struct admin *admin, uint64_t backup, struct wire_restore_lock *lock);
/* Frees the lock, unless a later restore has taken it. */
bool restore_lock_free(const struct admin *admin, const struct wire_restore_lock *lock);

#endif
