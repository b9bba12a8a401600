/* A directory that holds backups, each in a directory of its own. */
#ifndef MADKV_TOOLS_ADMIN_BACKUP_DIR_H
#define MADKV_TOOLS_ADMIN_BACKUP_DIR_H

#include <stdint.h>

/* Removes the leftovers of this host's killed backups, and names each one. */
void backup_dir_tidy(const char *path);

/* What became of a directory. */
enum backup_dir_fate {
    BACKUP_DIR_KEPT,    /* it holds one of the newest whole backups */
    BACKUP_DIR_REMOVED, /* it held an older one */
    BACKUP_DIR_BROKEN,  /* it stays: its backup is incomplete or cannot be removed */
    BACKUP_DIR_PARTIAL, /* it stays, but does not count: it lacks a partition */
};

typedef void backup_dir_tell(const char *path, enum backup_dir_fate fate);

/* Removes all complete backups but the newest `kept` of each cluster. Considers only names that
 * begin with a date, such as 2026-12-24, and orders them by name. Returns an exit status. */
int backup_dir_prune(const char *path, uint64_t kept, backup_dir_tell *tell);

#endif
