/* The states of all partitions of a running cluster at one consistent point (smr/pause.h), each
 * given by one replica and written into a file. `backup` and `dump` are made of them. One thread,
 * which is blocked meanwhile. */
#ifndef MADKV_TOOLS_ADMIN_MOMENT_H
#define MADKV_TOOLS_ADMIN_MOMENT_H

#include "tools/admin/admin.h"
#include "tools/admin/settle.h"

#define MOMENT_RATE_MB 400 /* megabytes that are read in a second, by default */

/* Zero-initialised is empty. */
struct moment {
    struct archive archive; /* what the files hold; its parts lack what `settle` has */
    struct archive_file files[WIRE_PARTITION_COUNT_MAX]; /* by partition; open, and not durable */
    struct settle *settle;                               /* the pairs of deals under way */
};

/* Fetches the states into new files of that place, at most rate_mb megabytes a second. Returns an
 * exit status; anything but 0: a line said why. moment_clear it in any case. *shape is learned anew if hash slots move meanwhile. */
int moment_take(struct moment *moment, const struct admin *admin, struct wire_shape *shape,
                const struct archive_place *place, uint64_t rate_mb);
void moment_clear(struct moment *moment);

#endif
