#include "actors/storage/directory/retired.h"

#include <errno.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "actors/storage/directory/marks_file.h"
#include "wire/base/figures.h"
#include "wire/cli/flush.h"
#include "wire/cli/say.h"

#define OUTDATED "outdated"
#define DIVERGED "diverged"
#define OVERRULED "overruled"
#define ORDER ".new" /* the order is a folder with this ending, into which the files move */

enum { FOLDER_MODE = 0700, OPEN_FOLDERS_MAX = 8 };

/* A path that does not fit is left empty, which every system call refuses. */
static const char *join(char path[PATH_MAX], const char *directory, const char *name)
{
    if (snprintf(path, PATH_MAX, "%s/%s", directory, name) >= PATH_MAX)
        path[0] = '\0';
    return path;
}

int retired_order(const char *directory, enum wire_error why)
{
    char order[PATH_MAX];
    join(order, directory,
         why == WIRE_OUTDATED   ? OUTDATED ORDER
         : why == WIRE_DIVERGED ? DIVERGED ORDER
                                : OVERRULED ORDER);
    if (mkdir(order, FOLDER_MODE) != 0 && errno != EEXIST)
        return errno;
    return wire_flush_directory(directory);
}

/* The state goes first: a state without a log looks like damage (actors/node.c). */
static int move_files(const char *directory, const char *order, bool keeps_log)
{
    static const char *const names[] = {"state",    "state.damaged", "journal",
                                        "data.mdb", "lock.mdb",      MARKS_FILE};
    size_t count = keeps_log ? 1 : sizeof names / sizeof names[0];
    char from[PATH_MAX], to[PATH_MAX];
    int code = 0;
    for (size_t i = 0; code == 0 && i < count; i++) {
        if (rename(join(from, directory, names[i]), join(to, order, names[i])) != 0 &&
            errno != ENOENT)
            return errno;
        code = wire_flush_directory(order); /* a process that died may have moved the file */
    }
    return code;
}

/* Renames the order to the first free number in the folder. */
static int file_away(const char *order, const char *folder, char target[PATH_MAX])
{
    char name[16];
    unsigned number = 0;
    if (mkdir(folder, FOLDER_MODE) != 0 && errno != EEXIST)
        return errno;
    int code = wire_flush_path(folder);
    if (code != 0)
        return code;
    do
        snprintf(name, sizeof name, "%u", ++number);
    while (access(join(target, folder, name), F_OK) == 0);
    return rename(order, target) != 0 ? errno : wire_flush_directory(folder);
}

static int finish(const char *directory, const char *order_name, const char *folder_name,
                  bool keeps_log)
{
    char order[PATH_MAX], folder[PATH_MAX], target[PATH_MAX];
    if (access(join(order, directory, order_name), F_OK) != 0)
        return errno == ENOENT ? 0 : errno;
    int code = move_files(directory, order, keeps_log);
    if (code == 0 && strcmp(folder_name, OUTDATED) == 0)
        code = marks_file_write(directory, &(struct wire_marks){.has_gone_back = true});
    if (code == 0)
        code = file_away(order, join(folder, directory, folder_name), target);
    if (code != 0)
        return code;
    wire_warn("the old %s set aside in '%s'",
              keeps_log ? "state of this replica is" : "log and state of this replica are", target);
    return 0;
}

int retired_finish(const char *directory)
{
    int code = finish(directory, OVERRULED ORDER, DIVERGED, true);
    if (code == 0)
        code = finish(directory, DIVERGED ORDER, DIVERGED, false);
    return code != 0 ? code : finish(directory, OUTDATED ORDER, OUTDATED, false);
}

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status;
    (void)kind;
    (void)place;
    return remove(path);
}

bool retired_remove_outdated(const char *directory, const char *why)
{
    char folder[PATH_MAX];
    if (nftw(join(folder, directory, OUTDATED), remove_entry, OPEN_FOLDERS_MAX,
             FTW_DEPTH | FTW_PHYS | FTW_MOUNT) != 0)
        return false;
    wire_say("'%s' is removed: %s", folder, why);
    return true;
}

void retired_figures(int directory, struct wire_writer *out)
{
    if (faccessat(directory, DIVERGED, F_OK, 0) == 0)
        wire_figure_number(out, "disk.has_diverged", 1);
}
