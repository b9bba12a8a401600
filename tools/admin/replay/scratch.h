/* A state (smr/base.h) in a temporary file, so that a replay needs little memory. The file has no
 * name and is never flushed. If it cannot be read or written, the program says why and ends. */
#ifndef MADKV_TOOLS_ADMIN_SCRATCH_H
#define MADKV_TOOLS_ADMIN_SCRATCH_H

#include "smr/base.h"

/* Returns $TMPDIR, or else /var/tmp. */
const char *scratch_directory(void);
/* The directory's name outlives the state. Its `put` works at any time, in any order. */
struct smr_base *scratch_new(const char *directory);
void scratch_free(struct smr_base **base);

#endif
