#include "client/redis/engine/child/folder.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include "wire/cli/say.h"

#define NAME "madkv-engine-"

enum {
    DEPTH_MAX = 4,    /* folders that are open at a time during a removal */
    REMOVE_TRIES = 3, /* a process that was just killed may still create a file */
};

const char *folder_first_list(bool has_snapshot)
{
    return has_snapshot ? "file " FOLDER_FIRST_SNAPSHOT " seq 1 type b\n"
                          "file " FOLDER_FIRST_LOG " seq 1 type i\n"
                        : "file " FOLDER_FIRST_LOG " seq 1 type i\n";
}

int folder_make(const char *parent, char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s/" NAME "XXXXXX", parent);
    if (mkdtemp(path) == NULL)
        return -1;
    int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder >= 0 && flock(folder, LOCK_EX) == 0 && mkdirat(folder, FOLDER_FILES, 0700) == 0)
        return folder;
    int error = errno;
    if (folder >= 0)
        close(folder);
    rmdir(path);
    errno = error;
    return -1;
}

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status;
    (void)kind;
    (void)place;
    remove(path);
    return 0;
}

void folder_remove(const char *path)
{
    for (int i = 0; i < REMOVE_TRIES && access(path, F_OK) == 0; i++)
        nftw(path, remove_entry, DEPTH_MAX, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}

/* A folder gets FOLDER_FILES only after its lock, so one that is just being made stays. */
static void remove_if_left(const char *path)
{
    struct stat status;
    int folder = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (folder < 0)
        return;
    if (fstat(folder, &status) == 0 && status.st_uid == geteuid() &&
        faccessat(folder, FOLDER_FILES, F_OK, 0) == 0 && flock(folder, LOCK_EX | LOCK_NB) == 0)
        folder_remove(path);
    close(folder);
}

void folder_sweep(const char *parent)
{
    char pattern[PATH_MAX];
    glob_t found;
    snprintf(pattern, sizeof pattern, "%s/" NAME "??????", parent);
    if (glob(pattern, GLOB_NOSORT, NULL, &found) != 0)
        return;
    for (size_t i = 0; i < found.gl_pathc; i++)
        remove_if_left(found.gl_pathv[i]);
    globfree(&found);
}

int folder_create(int folder, const char *name)
{
    return openat(folder, name, O_RDWR | O_CREAT | O_EXCL | O_APPEND | O_CLOEXEC, 0600);
}

bool folder_write(int folder, const char *name, struct span bytes)
{
    int file = folder_create(folder, name);
    if (file < 0)
        return false;
    bool is_written = wire_write_all(file, bytes);
    int error = errno;
    close(file);
    errno = error;
    return is_written;
}
