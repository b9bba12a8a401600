/* madkv-admin check, for a backup that follows its cluster. */
#ifndef MADKV_TOOLS_ADMIN_REVIEW_H
#define MADKV_TOOLS_ADMIN_REVIEW_H

#include "tools/admin/admin.h"

/* Reads all files, names the damaged ones, and lists the times that the others can restore.
 * Returns an exit status. */
int review_moments(const struct admin *admin, const char *path);

#endif
