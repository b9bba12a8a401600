/* Prints what a backup holds, as text or as JSON. */
#ifndef MADKV_TOOLS_ADMIN_SUMMARY_H
#define MADKV_TOOLS_ADMIN_SUMMARY_H

#include "tools/admin/admin.h"
#include "tools/admin/backup/archive.h"

/* done: what the command did, such as "restored". took: how long it ran. */
void summary_print(const struct admin *admin, const char *done, const char *path,
                   const struct archive *archive, wire_time took);

#endif
