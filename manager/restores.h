/* The lock for a restore (wire/cluster/restore.h) and its origin (wire/cluster/origin.h), as part
 * of the managers' state. Pure bookkeeping. */
#ifndef MADKV_MANAGER_RESTORES_H
#define MADKV_MANAGER_RESTORES_H

#include "wire/cluster/origin.h"
#include "wire/cluster/restore.h"
#include "wire/cluster/shape.h"

/* Runs a call on the lock of a cluster with that shape. */
struct wire_restore_answer restores_run(struct wire_restore_lock *lock,
                                        const struct wire_shape *shape,
                                        const struct wire_restore_call *call);
/* Returns true if the managers must refuse that RESHAPE because a restore has the lock. */
bool restores_exclude(const struct wire_restore_lock *lock, const struct wire_shape *shape,
                      const struct wire_shape_call *order);
/* Notes that a restore has ended. A repeated command keeps the first date. */
void restores_note_origin(struct wire_origin *origin, const struct wire_origin *told);

/* For a checkpoint: the origin; then nil, turn and backup. Each is left out while it is empty, so
 * that the checkpoints of other clusters keep their bytes. */
void restores_encode(const struct wire_restore_lock *lock, const struct wire_origin *origin,
                     struct wire_writer *out);
/* Reads what restores_encode wrote, if anything. The value that follows it must not be nil. */
struct wire_restore_lock restores_read(struct wire_reader *in, struct wire_origin *origin);

#endif
