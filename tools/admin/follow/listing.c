#include "tools/admin/follow/listing.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "wire/base/buf.h"

const char *const listing_kinds[LISTING_KINDS] = {"full", "log", "moments"};

/* Returns LISTING_KINDS for any other file. */
static enum listing_kind kind_of(const char *name)
{
    enum listing_kind kind = LISTING_FULL;
    if (strspn(name, "0123456789") != LISTING_DIGITS || name[LISTING_DIGITS] != '-' ||
        strspn(name, "0") == LISTING_DIGITS)
        return LISTING_KINDS;
    while (kind < LISTING_KINDS && strcmp(name + LISTING_DIGITS + 1, listing_kinds[kind]) != 0)
        kind++;
    return kind;
}

static int is_numbered(const struct dirent *entry)
{
    return kind_of(entry->d_name) != LISTING_KINDS;
}

static uint64_t size_of(const char *directory, const char *name)
{
    char path[PATH_MAX];
    struct stat about;
    const bool fits = snprintf(path, sizeof path, "%s/%s", directory, name) < PATH_MAX;
    return fits && stat(path, &about) == 0 ? (uint64_t)about.st_size : 0;
}

/* A directory that cannot be read stays WHOLE, so that its reader names the error. */
static void look_into_full(struct listed *item, const char *parent, const char *name)
{
    char path[PATH_MAX];
    bool has_manifest = false, has_mark = false, has_files = false;
    uint64_t bytes = 0;
    (void)snprintf(path, sizeof path, "%s/%s", parent, name);
    DIR *directory = opendir(path);
    if (directory == NULL && errno != ENOENT && errno != ENOTDIR)
        return;
    for (const struct dirent *entry; directory != NULL && (entry = readdir(directory)) != NULL;) {
        has_manifest |= strcmp(entry->d_name, "manifest") == 0;
        if (strcmp(entry->d_name, "partition-unfinished") == 0) {
            has_mark = true;
        } else if (strncmp(entry->d_name, "partition-", 10) == 0) {
            has_files = true;
            bytes += size_of(path, entry->d_name) + 1; /* an empty file counts, too */
        }
    }
    if (directory != NULL)
        closedir(directory);
    item->bytes[LISTING_FULL] = has_manifest ? bytes + size_of(path, "manifest") : 0;
    if (!has_manifest)
        item->states[LISTING_FULL] = has_mark    ? LISTING_UNFINISHED
                                     : has_files ? LISTING_OPEN
                                                 : LISTING_ABSENT;
}

static void add(struct listing *self, const char *path, const char *name)
{
    const uint64_t number = strtoull(name, NULL, 10);
    const enum listing_kind kind = kind_of(name);
    if (kind == LISTING_KINDS)
        return;
    if (self->count == 0 || self->items[self->count - 1].number != number)
        self->items[self->count++].number = number;
    struct listed *item = &self->items[self->count - 1];
    item->states[kind] = LISTING_WHOLE;
    if (kind == LISTING_FULL)
        look_into_full(item, path, name);
    else
        item->bytes[kind] = size_of(path, name);
}

int listing_read(struct listing *self, const char *path)
{
    struct dirent **entries = NULL;
    const int count = scandir(path, &entries, is_numbered, alphasort);
    *self = (struct listing){0};
    if (count < 0)
        return errno;
    self->items = wire_calloc((size_t)count + 1, sizeof *self->items);
    for (int i = 0; i < count; i++) {
        add(self, path, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    return 0;
}

void listing_free(struct listing *self)
{
    free(self->items);
    *self = (struct listing){0};
}

/* --- decisions -------------------------------------------------------------------------------- */

/* Pruning always stops before such files. */
static bool is_start(const struct listed *item)
{
    return item->states[LISTING_FULL] == LISTING_WHOLE &&
           item->states[LISTING_LOG] != LISTING_ABSENT &&
           item->states[LISTING_MOMENTS] != LISTING_ABSENT;
}

static int count_open(const struct listed *item)
{
    return (item->states[LISTING_LOG] == LISTING_OPEN) +
           (item->states[LISTING_MOMENTS] == LISTING_OPEN);
}

/* Pruning removes a full backup before its log and its list. So only a copy can have it without
 * them, and only the one that pruning has overtaken. */
static void limit_lacks(struct listed *items, size_t count)
{
    for (size_t first = 0, end = 0; first < count; first = end + 1) {
        size_t full_count = 0;
        for (end = first; end < count && items[end].may_lack; end++)
            full_count += items[end].states[LISTING_FULL] == LISTING_WHOLE;
        for (size_t i = first; i < end && full_count > 1; i++)
            items[i].may_lack = items[i].states[LISTING_FULL] != LISTING_WHOLE;
    }
}

/* One open piece amid a series is damage: a copy leaves both open, or none of the next files. */
void listing_excuse(struct listed *items, size_t count)
{
    size_t starts_left = 0;
    bool is_before_start = true, is_at_open_end = false;
    for (size_t i = 0; i < count; i++)
        starts_left += is_start(&items[i]);
    for (size_t i = 0; i < count; i++) {
        struct listed *item = &items[i];
        item->may_follow_gap = is_before_start && starts_left > 0;
        item->may_lack = item->may_follow_gap && !is_start(item);
        starts_left -= is_start(item);
        item->may_be_open =
            i + 1 == count ||
            (starts_left > 0 && count_open(item) + (item[1].number > item->number + 1) >= 2);
        is_before_start = item->may_lack || item->may_be_open;
    }
    limit_lacks(items, count);
    for (size_t i = count; i > 0; i--) {
        struct listed *item = &items[i - 1];
        is_at_open_end |= item->may_be_open && count_open(item) > 0;
        item->may_lack_manifest = item->may_lack || is_at_open_end;
        is_at_open_end &= item->states[LISTING_FULL] == LISTING_ABSENT;
    }
}

bool listing_has_before(const struct listing *self, uint64_t number)
{
    for (size_t i = 0; i < self->count && self->items[i].number < number; i++) {
        for (enum listing_kind kind = LISTING_FULL; kind < LISTING_KINDS; kind++) {
            if (self->items[i].states[kind] != LISTING_ABSENT)
                return true;
        }
    }
    return false;
}

bool listing_is_whole(const struct listing *self, uint64_t first, uint64_t end)
{
    uint64_t count = 0;
    for (size_t i = 0; i < self->count; i++) {
        const struct listed *item = &self->items[i];
        count += item->number >= first && item->number < end &&
                 item->states[LISTING_LOG] == LISTING_WHOLE &&
                 item->states[LISTING_MOMENTS] == LISTING_WHOLE;
    }
    return count == end - first;
}

uint64_t listing_find_loss(const struct listing *before, const struct listing *now,
                           enum listing_kind kind)
{
    static const struct listed nothing;
    uint64_t lost = 0;
    for (size_t i = 0, k = 0; i < before->count; i++) {
        const struct listed *was = &before->items[i];
        while (k < now->count && now->items[k].number < was->number)
            k++;
        const struct listed *is =
            k < now->count && now->items[k].number == was->number ? &now->items[k] : &nothing;
        if (was->states[kind] == LISTING_WHOLE &&
            (is->states[kind] != LISTING_WHOLE || is->bytes[kind] < was->bytes[kind]))
            lost = was->number;
    }
    return lost;
}
