/* Presents the last checkpoint of a stopped replica as a state store (smr/base.h). The checkpoint
 * is only read; changes stay in memory. Both together become one file of a backup.
 *
 * This code trusts the checkpoint: remains_add has checked the directory before. */
#ifndef MADKV_TOOLS_ADMIN_OLD_STATE_H
#define MADKV_TOOLS_ADMIN_OLD_STATE_H

#include "smr/base.h"
#include "tools/admin/backup/settle.h"

struct old_state;

/* With a NULL backer_path the state is empty. On failure says why and returns NULL. */
struct old_state *old_state_open(const char *backer_path);
void old_state_close(struct old_state **state);
/* The result is valid until old_state_close. */
const struct smr_base *old_state_base(struct old_state *self);
/* Passes all pairs, including the changes, to settle_write, and adds them to *totals. Returns an
 * exit status. */
int old_state_write(struct old_state *self, struct settle *settle, struct archive_file *file,
                    struct smr_totals *totals);

#endif
