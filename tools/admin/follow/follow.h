/* madkv-admin backup --follow: receives each partition's log (feed.h), marks moments (mark.h), and
 * makes full backups (full.h), all into one directory (moments.h). */
#ifndef MADKV_TOOLS_ADMIN_FOLLOW_H
#define MADKV_TOOLS_ADMIN_FOLLOW_H

#include "tools/admin/admin.h"

enum { FOLLOW_EVERY_MS_MIN = 100, FOLLOW_EVERY_MS_MAX = 3600 * 1000 };

struct follow_flags {
    uint64_t every_ms; /* between two moments */
    uint64_t keep_ms;  /* so much of the latest time stays */
    uint64_t rate_mb;  /* of a full backup */
};

/* Runs until SIGINT or SIGTERM, until its disk fails and pruning frees nothing, or until another
 * cluster has replaced its own. Returns an exit status. */
int follow(const struct admin *admin, const char *path, const struct follow_flags *flags);

#endif
