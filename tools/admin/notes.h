/* Calls on the managers' notes (wire/cluster/note.h). */
#ifndef MADKV_TOOLS_ADMIN_NOTES_H
#define MADKV_TOOLS_ADMIN_NOTES_H

#include "tools/admin/admin.h"

/* Tells the managers of a complete backup that was made at that time. A failure is a warning, since
 * the backup is good all the same. */
void notes_tell_backup(const struct admin *admin, uint64_t time_s);

#endif
