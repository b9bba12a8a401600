#include "server/budget.h"

#include "wire/base/limits.h"

enum {
    /* Several servers may share the memory, as those of `just up` do, so the shares are small. */
    CHECKPOINT_SHARE = 128,
    KNOWN_SHARE = 64,
    CHECKPOINT_MB_MIN = WIRE_CHECKPOINT_BYTES >> 20,
    CHECKPOINT_MB_MAX = 2 * CHECKPOINT_MB_MIN, /* a restart replays the log since the last one */
    KNOWN_MB_MIN = 20,
    KNOWN_MB_MAX = 160, /* two million keys */
};

static uint64_t within(uint64_t number, uint64_t min, uint64_t max)
{
    return number < min ? min : number > max ? max : number;
}

/* The tail keeps its lead over the log between two checkpoints. */
struct budget budget_of(uint64_t memory_bytes)
{
    const uint64_t memory_mb = memory_bytes >> 20;
    const uint64_t checkpoint_mb =
        within(memory_mb / CHECKPOINT_SHARE, CHECKPOINT_MB_MIN, CHECKPOINT_MB_MAX);
    const uint64_t more_log_mb =
        WIRE_CHECKPOINT_LOG_BYTES / WIRE_CHECKPOINT_BYTES * (checkpoint_mb - CHECKPOINT_MB_MIN);
    return (struct budget){.checkpoint_mb = checkpoint_mb,
                           .log_tail_mb = (WIRE_TAIL_BYTES >> 20) + more_log_mb,
                           .known_mb = within(memory_mb / KNOWN_SHARE, KNOWN_MB_MIN, KNOWN_MB_MAX)};
}
