#include "wire/cli/flush.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

int wire_flush_directory(const char *path)
{
    const int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int code = directory < 0 || fsync(directory) != 0 ? errno : 0;
    if (directory >= 0)
        close(directory);
    return code;
}

static int flush_file_system(const char *path)
{
    const int file = open(path, O_RDONLY | O_CLOEXEC);
    const int code = file < 0 || syncfs(file) != 0 ? errno : 0;
    if (file >= 0)
        close(file);
    return code;
}

int wire_flush_path(const char *path)
{
    char real[PATH_MAX];
    struct stat own, above;
    bool is_parent = true;
    if (realpath(path, real) == NULL || stat(real, &own) != 0)
        return errno == EACCES ? flush_file_system(path) : errno;
    for (char *directory = real; strcmp(directory, "/") != 0;) {
        directory = dirname(directory);
        if (stat(directory, &above) == 0 && above.st_dev != own.st_dev)
            return 0;
        const int code = wire_flush_directory(directory);
        if (code == EACCES && is_parent)
            return flush_file_system(path);
        if (code != 0 && code != EACCES && code != EINVAL)
            return code;
        is_parent = false;
    }
    return 0;
}
