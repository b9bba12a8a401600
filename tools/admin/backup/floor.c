#include "tools/admin/backup/floor.h"

#define NS_PER_S UINT64_C(1000000000)
#define SKEW_NS (60 * NS_PER_S)          /* tolerated between the clocks of two hosts */
#define MARGIN_NS (NS_PER_S * 24 * 3600) /* for what a cluster wrote after its backup */

static_assert(WIRE_BATCH_COMMANDS_MAX <= 1024, "versions rise more slowly than the clock");

struct floor floor_choose(const struct archive *archive, uint64_t now_ns)
{
    uint64_t made_ns = archive->time_s * NS_PER_S;
    uint64_t highest = 0;
    for (uint32_t i = 0; i < archive->partition_count; i++) {
        if (archive->parts[i].version > highest)
            highest = archive->parts[i].version;
    }
    if (now_ns > highest)
        return (struct floor){.version = now_ns, .is_doubtful = now_ns + SKEW_NS < made_ns};
    uint64_t age_ns = now_ns > made_ns ? now_ns - made_ns : 0;
    return (struct floor){.version = highest + age_ns + MARGIN_NS, .is_doubtful = true};
}
