/* A state (smr/base.h) in temporary sorted files (scratch_disk.h), so that a replay needs little
 * memory. If they cannot be read or written, the program says why and ends. */
#ifndef MADKV_TOOLS_ADMIN_SCRATCH_H
#define MADKV_TOOLS_ADMIN_SCRATCH_H

#include "smr/base.h"

/* Returns $TMPDIR, or else /var/tmp. */
const char *scratch_directory(void);
/* The directory's name outlives the state. Its `put` works without `begin`, and in any order, but
 * is quick only while the keys ascend. Reads see it after the next commit. */
struct smr_base *scratch_new(const char *directory);
/* Visits all pairs in order, and gives their room back to the disk meanwhile. No pair can be read
 * afterwards. */
void scratch_drain(struct smr_base *base, smr_base_visit *visit, void *context);
void scratch_free(struct smr_base **base);

#endif
