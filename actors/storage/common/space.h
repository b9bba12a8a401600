/* The free disk space that the log and the state leave to each other. */
#ifndef MADKV_ACTORS_SPACE_H
#define MADKV_ACTORS_SPACE_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

/* A commit that would leave less than this free on the file system is refused before it is begun: a
 * file system that fills up in the middle of a write gives errors that look like a broken disk. Of a part of it a
 * checkpoint can be made still, so that slots can be cut; and commits that cut, which make room, may leave no
 * more than an eighth. */
#define STORE_RESERVE_BYTES ((uint64_t)8 << 20)
/* Less than this free on the file system, or the last eighth of the map in use: little room is left, and
 * nothing that can wait should be added (smr/log.h). Above the reserve there is room for the batches of all rounds, which
 * may be on their way already, and for what goes on all the same (WIRE_SPARED_BYTES). Half as much again ends it. */
#define STORE_LOW_BYTES ((uint64_t)20 << 20)
/* Free bytes that a start gets on a full disk, and that no allocation in advance takes. */
#define STORE_START_BYTES ((uint64_t)2 << 20)

/* Returns the bytes of the disk that work which can wait, such as a snapshot, leaves to the logs on
 * it. log_spare: what the replica's log can use without the disk; NULL: unknown. Any thread. */
static inline uint64_t space_left_to_logs(const _Atomic uint64_t *log_spare)
{
    const uint64_t spare = log_spare == NULL ? 0 : atomic_load(log_spare);
    return 2 * STORE_LOW_BYTES - (spare < STORE_LOW_BYTES ? spare : STORE_LOW_BYTES);
}

#endif
