/* The private folder of one engine, on a file system in memory. It holds nothing that lasts: each
 * owner fills a new one from the store. Its process holds a lock on it, so that the next start can
 * tell the folders of killed processes, and remove them. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_FOLDER_H
#define MADKV_CLIENT_REDIS_ENGINE_FOLDER_H

#include <limits.h>

#include "wire/base/span.h"

#define FOLDER_CONFIG "engine.conf" /* the engine's settings */
#define FOLDER_FILES "files"        /* holds the snapshot and the append-only files */
#define FOLDER_SOCKET "socket"      /* where the engine listens */

/* Among FOLDER_FILES, before the engine starts. The names are those that Redis would choose. */
#define FOLDER_LIST "appendonly.aof.manifest"
#define FOLDER_FIRST_SNAPSHOT "appendonly.aof.1.base.rdb"
#define FOLDER_FIRST_LOG "appendonly.aof.1.incr.aof"

/* Returns the text of FOLDER_LIST for those files. */
const char *folder_first_list(bool has_snapshot);

/* Makes a folder below `parent`, and returns its descriptor, or -1 with errno. */
int folder_make(const char *parent, char path[PATH_MAX]);
void folder_remove(const char *path);
/* Removes this user's folders below `parent` that no process holds. */
void folder_sweep(const char *parent);

/* Creates a file in the folder, and returns its descriptor, or -1 with errno. */
int folder_create(int folder, const char *name);
/* Returns false with errno. */
bool folder_write(int folder, const char *name, struct span bytes);

#endif
