/* madkv-admin restore --prefix: brings some keys of a backup back into a serving cluster. It reads the
 * backup as `dump` does (merge.h), and writes as `load` does (client/cli/loader.h). So to the cluster it
 * is one more client. */
#ifndef MADKV_TOOLS_ADMIN_RESTORE_PREFIX_H
#define MADKV_TOOLS_ADMIN_RESTORE_PREFIX_H

#include "tools/admin/admin.h"

struct restore_prefix_flags {
    const char *prefix;
    const char *locks; /* NULL: not given */
    bool replaces, replaces_held, skips_expired, is_dry, is_confirmed;
};

/* Ends the program on bad input. */
void restore_prefix_check(const struct admin *admin, const struct restore_prefix_flags *flags);
/* The handle has learned the cluster's shape. Returns an exit status. */
int restore_prefix(const struct admin *admin, const char *path,
                   const struct restore_prefix_flags *flags);

#endif
