#include "actors/os/disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "wire/base/figures.h"

enum {
    DEPTH_MAX = 3,    /* a backer_path, its state, and the copy that a compaction makes there */
    TRIAL_BYTES = 1 << 20,
    BLOCK_BYTES = 512 /* the unit of st_blocks, whatever the file system's own is */
};

static uint64_t sum_files(int directory, int depth)
{
    uint64_t sum = 0;
    int copy = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *list = copy < 0 ? NULL : fdopendir(copy);
    if (list == NULL) {
        if (copy >= 0)
            close(copy);
        return 0;
    }
    for (struct dirent *entry; (entry = readdir(list)) != NULL;) {
        struct stat stat;
        bool itself = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0;
        if (itself || fstatat(directory, entry->d_name, &stat, AT_SYMLINK_NOFOLLOW) != 0)
            continue;
        sum += (uint64_t)stat.st_blocks * BLOCK_BYTES;
        if (!S_ISDIR(stat.st_mode) || depth == DEPTH_MAX)
            continue;
        int inner = openat(directory, entry->d_name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (inner >= 0) {
            sum += sum_files(inner, depth + 1);
            close(inner);
        }
    }
    closedir(list);
    return sum;
}

uint64_t disk_free_bytes(const char *path)
{
    struct statvfs system;
    return statvfs(path, &system) == 0 ? (uint64_t)system.f_bavail * system.f_frsize : UINT64_MAX;
}

uint64_t disk_free_inodes(const char *path)
{
    struct statvfs system;
    return statvfs(path, &system) == 0 && system.f_files > 0 ? system.f_favail : UINT64_MAX;
}

uint64_t disk_fit_file_limit(uint64_t bytes)
{
    const uint64_t unit = 1 << 20;
    struct rlimit limit;
    bool is_limited = getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur < bytes;
    return is_limited ? limit.rlim_cur / unit * unit : bytes;
}

bool disk_allocate(int file, uint64_t offset, uint64_t bytes)
{
    return fallocate(file, FALLOC_FL_KEEP_SIZE, (off_t)offset, (off_t)bytes) == 0 ||
           (errno != ENOSPC && errno != EDQUOT);
}

bool disk_has_room(const char *directory, uint64_t bytes)
{
    if (disk_free_bytes(directory) < bytes)
        return false;
    int file = open(directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    if (file < 0)
        return (errno != ENOSPC && errno != EDQUOT) || disk_free_inodes(directory) == 0;
    bool has_room = disk_allocate(file, 0, bytes < TRIAL_BYTES ? bytes : TRIAL_BYTES);
    close(file);
    return has_room;
}

void disk_figures(int directory, struct wire_writer *out)
{
    struct statvfs system;
    wire_figure_number(out, "disk.used_bytes", sum_files(directory, 1));
    if (fstatvfs(directory, &system) != 0)
        return;
    uint64_t usable = system.f_blocks - system.f_bfree + system.f_bavail;
    wire_figure_number(out, "disk.free_bytes", (uint64_t)system.f_bavail * system.f_frsize);
    wire_figure_number(out, "disk.size_bytes", usable * system.f_frsize);
    if (system.f_files > 0)
        wire_figure_number(out, "disk.free_inodes", system.f_favail);
}
