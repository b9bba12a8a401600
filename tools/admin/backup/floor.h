/* The floor of a restore: the version above which the new cluster begins (wire/kv/fill.h).
 *
 * A restore cannot ask the clusters that served before it, and its backup knows nothing of other
 * restores. Only the clock orders them, so the floor is the time in nanoseconds since 1970. A
 * partition uses up WIRE_BATCH_COMMANDS_MAX versions for each slot of its log, so its versions stay
 * behind the clock unless it logs a million slots a second. */
#ifndef MADKV_TOOLS_ADMIN_FLOOR_H
#define MADKV_TOOLS_ADMIN_FLOOR_H

#include "tools/admin/backup/archive.h"

struct floor {
    uint64_t version; /* above all versions of the backup, whatever the clock says */
    bool is_doubtful; /* the backup contradicts the clock, so versions may repeat */
};

/* now_ns: the time since 1970. */
struct floor floor_choose(const struct archive *archive, uint64_t now_ns);

#endif
