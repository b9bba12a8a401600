/* A directory that holds backups, each in a directory of its own. */
#ifndef MADKV_TOOLS_ADMIN_SHELF_H
#define MADKV_TOOLS_ADMIN_SHELF_H

#include <stdint.h>

/* Removes what killed backups of this host have left, and says so. */
void shelf_tidy(const char *path);

/* What became of a directory. */
enum shelf_fate {
    SHELF_KEPT,    /* it holds one of the newest whole backups */
    SHELF_REMOVED, /* it held an older one */
    SHELF_BROKEN,  /* it holds no whole backup, or cannot be removed, and stays; a line said why */
};

typedef void shelf_tell(const char *path, enum shelf_fate fate);

/* Removes all whole backups but the newest `kept`. Only those whose names begin with a date, such
 * as 2026-12-24, are looked at, and names say which is newer. Returns an exit status. */
int shelf_prune(const char *path, uint64_t kept, shelf_tell *tell);

#endif
