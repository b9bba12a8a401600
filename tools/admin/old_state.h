/* The last checkpoint of a stopped replica as the base of a machine (smr/base.h): it is read, and
 * what the machine saves is kept in memory beside it. Both together become the file of a backup.
 * One thread.
 *
 * madkv-inspect's look at the directory has found it whole before, so it is read as it is. */
#ifndef MADKV_TOOLS_ADMIN_OLD_STATE_H
#define MADKV_TOOLS_ADMIN_OLD_STATE_H

#include "smr/base.h"
#include "tools/admin/settle.h"

struct old_state;

/* backer_path: NULL: there is no checkpoint, and all is empty. Returns NULL if it cannot be opened,
 * and a line said why. */
struct old_state *old_state_open(const char *backer_path);
void old_state_close(struct old_state **state);
/* Good as long as the state is open. */
const struct smr_base *old_state_base(struct old_state *self);
/* Writes all pairs, with what was saved, through settle_write, and adds them to *totals. Returns an
 * exit status. */
int old_state_write(struct old_state *self, struct settle *settle, struct archive_file *file,
                    struct smr_totals *totals);

#endif
