/* Finds the keys whose values differ between two replicas of a partition.
 *
 * It reads a checkpoint of each, as a backup does, and so needs the right admin. The two are seldom
 * of the same slot, so a key may differ just because a client wrote it in between. Such a key has
 * two versions, and differs no longer, or in another way, in later checkpoints. So a key counts if
 * both have the same version of it, or if a second pass finds the same two values. */
#ifndef MADKV_TOOLS_ADMIN_DIFFERENCES_H
#define MADKV_TOOLS_ADMIN_DIFFERENCES_H

#include "tools/monitor/picture.h"

/* Appends a line for each key that differs, up to `shown_max`, and a line that sums up. Both
 * replicas are up. deadline: by client_clock. Returns false, and appends nothing, if it could not
 * read both states by then. */
bool differences_describe(const struct picture_replica *one, const struct picture_replica *other,
                          size_t shown_max, wire_time deadline, struct wire_writer *out);

#endif
