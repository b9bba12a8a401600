#include "tools/admin/backup/backup_dir.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "tools/admin/backup/archive.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"

static int is_visible(const struct dirent *entry)
{
    return entry->d_name[0] != '.';
}

static int is_dated(const struct dirent *entry)
{
    static const char pattern[] = "dddd-dd-dd";
    for (size_t i = 0; pattern[i] != '\0'; i++) {
        bool is_digit = entry->d_name[i] >= '0' && entry->d_name[i] <= '9';
        if (pattern[i] == 'd' ? !is_digit : entry->d_name[i] != pattern[i])
            return 0;
    }
    return 1;
}

/* Lists the wanted entries of a directory, sorted by name. Returns their number, or -1 with errno
 * set. */
static int list(const char *path, int (*wants)(const struct dirent *), char ***paths)
{
    struct dirent **entries = NULL;
    int count = scandir(path, &entries, wants, alphasort);
    *paths = count <= 0 ? NULL : wire_calloc((size_t)count, sizeof **paths);
    for (int i = 0; i < count; i++) {
        size_t size = strlen(path) + strlen(entries[i]->d_name) + 2;
        (*paths)[i] = wire_alloc(size);
        snprintf((*paths)[i], size, "%s/%s", path, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    return count;
}

void backup_dir_tidy(const char *path)
{
    char **paths;
    int count = list(path, is_visible, &paths);
    for (int i = 0; i < count; i++) {
        if (archive_is_leftover(paths[i]) && archive_remove(paths[i]) == WIRE_EXIT_OK)
            wire_say("removed '%s', which an interrupted backup had left", paths[i]);
        free(paths[i]);
    }
    free(paths);
}

/* Returns KEPT if the directory holds a complete backup of all partitions, and then sets *cluster. */
static enum backup_dir_fate look_at(const char *path, uint64_t *cluster)
{
    struct archive *archive = wire_calloc(1, sizeof *archive);
    struct archive_place place;
    enum backup_dir_fate fate = BACKUP_DIR_BROKEN;
    if (archive_open(path, &place, archive) == WIRE_EXIT_OK) {
        if (archive_has_files(&place, archive) &&
            archive_check_access(&place, archive) == WIRE_EXIT_OK)
            fate = archive_is_partial(archive) ? BACKUP_DIR_PARTIAL : BACKUP_DIR_KEPT;
        *cluster = archive->cluster;
        archive_close(&place);
    }
    free(archive);
    return fate;
}

static uint64_t count_equal(const uint64_t *clusters, size_t count, uint64_t cluster)
{
    uint64_t equal = 0;
    for (size_t i = 0; i < count; i++)
        equal += clusters[i] == cluster;
    return equal;
}

int backup_dir_prune(const char *path, uint64_t kept, backup_dir_tell *tell)
{
    char **paths;
    size_t whole = 0;
    int count = list(path, is_dated, &paths);
    if (count < 0)
        wire_say("'%s' cannot be read: %s", path, strerror(errno));
    else if (count == 0)
        wire_say("'%s' holds nothing whose name begins with a date, such as 2026-12-24", path);
    if (count <= 0)
        return WIRE_EXIT_IDENTITY;
    uint64_t *clusters = wire_calloc((size_t)count, sizeof *clusters); /* of the backups kept */
    for (int i = count - 1; i >= 0; i--) {
        uint64_t cluster = 0;
        enum backup_dir_fate fate = look_at(paths[i], &cluster);
        if (fate == BACKUP_DIR_KEPT && count_equal(clusters, whole, cluster) < kept)
            clusters[whole++] = cluster;
        else if (fate == BACKUP_DIR_KEPT)
            fate =
                archive_remove(paths[i]) == WIRE_EXIT_OK ? BACKUP_DIR_REMOVED : BACKUP_DIR_BROKEN;
        tell(paths[i], fate);
        free(paths[i]);
    }
    free(clusters);
    free(paths);
    return WIRE_EXIT_OK;
}
