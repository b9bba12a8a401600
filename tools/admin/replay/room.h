/* Judges before a replay whether the temporary directory (scratch.h) has room for it. */
#ifndef MADKV_TOOLS_ADMIN_REPLAY_ROOM_H
#define MADKV_TOOLS_ADMIN_REPLAY_ROOM_H

#include "tools/admin/backup/archive.h"
#include "tools/admin/follow/moments.h"

/* full: the backup with that number, from which the replay begins. Returns false, and says why, if
 * its pairs do not fit. If the logs may not fit it only warns, since their writes may replace each
 * other. */
bool room_for_replay(const struct moments *moments, const struct moment *goal,
                     const struct archive *full, uint64_t number);

#endif
