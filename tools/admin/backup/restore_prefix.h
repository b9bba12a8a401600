/* madkv-admin restore --prefix: brings some keys of a backup back into a serving cluster. It reads the
 * backup as `dump` does (merge.h), and writes as `load` does (client/cli/loader.h). So to the cluster it
 * is one more client. */
#ifndef MADKV_TOOLS_ADMIN_RESTORE_PREFIX_H
#define MADKV_TOOLS_ADMIN_RESTORE_PREFIX_H

#include "tools/admin/admin.h"

struct restore_prefix_flags {
    const char *prefix;
    bool replaces, is_dry;
};

/* Returns an exit status. */
int restore_prefix(const struct admin *admin, const char *path,
                   const struct restore_prefix_flags *flags);

#endif
