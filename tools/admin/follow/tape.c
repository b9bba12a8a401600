#include "tools/admin/follow/tape.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/admin/backup/archive.h"
#include "tools/admin/follow/when.h"
#include "wire/cli/say.h"
#include "wire/log/batch.h"
#include "wire/log/entry.h"

enum { LOCK_TRIES = 200, LOCK_AGAIN_MS = 50 };

/* Passes the entries that continue the position. */
static void advance(struct tape_position *position, struct span entries)
{
    struct wire_reader in = wire_reader_of(entries);
    struct wire_entry entry;
    while (wire_entry_next(&in, &entry)) {
        position->next += entry.slot == position->next;
        if (entry.slot + 1 == position->next)
            position->checksum = wire_batch_checksum(entry.batch);
    }
}

/* --- opening ---------------------------------------------------------------------------------- */

/* A `check` takes a directory that is still empty for a plain backup, and locks it for an instant. */
static bool take_lock(const struct tape *self, bool may_wait)
{
    for (int i = 0; flock(self->lock, LOCK_EX | LOCK_NB) != 0; i++) {
        if (errno != EWOULDBLOCK || !may_wait || i == LOCK_TRIES)
            return false;
        if (i == 0)
            wire_say("waiting for another madkv-admin that has locked '%s'", self->path);
        poll(NULL, 0, LOCK_AGAIN_MS);
    }
    return true;
}

static int lock(struct tape *self, const char *path, bool makes)
{
    *self = (struct tape){.path = path, .lock = -1};
    const bool is_new = makes && !moments_are_in(path);
    if (!makes || mkdir(self->path, 0700) == 0 || errno == EEXIST)
        self->lock = open(self->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (self->lock >= 0 && take_lock(self, is_new))
        return WIRE_EXIT_OK;
    if (errno == EWOULDBLOCK)
        wire_say("'%s' is in use by another madkv-admin", self->path);
    else
        wire_say("'%s' cannot be opened: %s", self->path, strerror(errno));
    return WIRE_EXIT_IDENTITY;
}

int tape_lock(struct tape *self, const char *path)
{
    return lock(self, path, false);
}

static int found_directory(struct tape *self, uint64_t cluster)
{
    static const char *const harmless[] = {".", "..", "lost+found", "follow.new"};
    DIR *directory = opendir(self->path);
    bool is_empty = directory != NULL;
    for (const struct dirent *entry; is_empty && (entry = readdir(directory)) != NULL;) {
        is_empty = false;
        for (size_t i = 0; i < sizeof harmless / sizeof harmless[0]; i++)
            is_empty |= strcmp(entry->d_name, harmless[i]) == 0;
    }
    if (directory != NULL)
        closedir(directory);
    if (is_empty)
        return moments_write_head(self->path,
                                  &(struct moments_head){cluster, when_now_ms(), 0, {0}});
    wire_say("'%s' holds other files: give an empty directory, or that of an earlier --follow",
             self->path);
    return WIRE_EXIT_IDENTITY;
}

/* Moves the positions over a log, and returns it closed. */
static void pass_log(struct tape *self, const struct moments *found, uint64_t number,
                     struct piece *log)
{
    struct moments_slots slots;
    moments_open_piece(found, number, "log", log);
    while (moments_next_slots(log, &slots)) {
        struct tape_position *position = &self->positions[slots.partition];
        if (position->next != 0 && slots.incarnation == position->incarnation)
            advance(position, slots.entries);
    }
    piece_close(log);
}

static int mend_list(const struct moments *found)
{
    struct piece list;
    struct span record;
    moments_open_piece(found, found->newest, "moments", &list);
    while (list.size < found->open_bytes && piece_next(&list, &record))
        continue;
    return piece_mend(&list);
}

/* The run goes on from its last moment. A crash may have torn the newest log behind that; any
 * other flaw is damage, and stays as it is. */
static int resume(struct tape *self, const struct moments *found)
{
    const struct moment *last = found->count == 0 ? NULL : &found->list[found->count - 1];
    struct moment_record record = {0};
    int status = WIRE_EXIT_OK;
    self->goes_on = last != NULL && last->run == self->head.run &&
                    moments_read_record(found, last, &record) == WIRE_EXIT_OK;
    for (uint32_t i = 0; i < record.partition_count && self->goes_on; i++) {
        const struct moment_part *part = &record.parts[i];
        if (part->slot != 0)
            self->positions[i] = (struct tape_position){part->incarnation, part->slot + 1, 0};
    }
    for (uint64_t number = self->goes_on ? last->number : found->newest; number <= found->newest;
         number++) {
        struct piece log;
        pass_log(self, found, number, &log);
        const bool has_all = last == NULL || last->number != number || log.size >= last->log_bytes;
        if (log.state == PIECE_SEALED)
            continue;
        if (number == found->newest && has_all && log.state != PIECE_UNREADABLE) {
            status = piece_mend(&log);
        } else {
            piece_blame(&log);
            self->goes_on = false;
        }
    }
    return status == WIRE_EXIT_OK && found->is_open ? mend_list(found) : status;
}

/* A log whose list is lost must not be overwritten, since a copy may still have that list. */
static void pass_lone_logs(struct tape *self, const struct listing *listing)
{
    for (size_t i = 0; i < listing->count; i++) {
        if (listing->items[i].number > self->number && listing->items[i].bytes[LISTING_LOG] > 0) {
            self->number = listing->items[i].number;
            self->goes_on = false;
        }
    }
}

int tape_open(struct tape *self, const char *path, uint64_t cluster, struct moments *found)
{
    *found = (struct moments){0};
    int status = lock(self, path, true);
    if (status == WIRE_EXIT_OK && !moments_are_in(path))
        status = found_directory(self, cluster);
    if (status == WIRE_EXIT_OK)
        status = moments_read(found, path);
    if (status != WIRE_EXIT_OK)
        return status;
    if (found->head.cluster != cluster) {
        wire_say("'%s' is a backup of cluster %016" PRIx64 ", and this is %016" PRIx64
                 ": move it aside, or give another directory",
                 path, found->head.cluster, cluster);
        return WIRE_EXIT_IDENTITY;
    }
    self->head = found->head;
    self->head.began_ms = self->head.began_ms == 0 ? when_now_ms() : self->head.began_ms;
    self->number = found->newest;
    status = found->newest == 0 ? WIRE_EXIT_OK : resume(self, found);
    pass_lone_logs(self, &found->listing);
    return status;
}

/* --- writing ---------------------------------------------------------------------------------- */

/* A file whose write has failed may end amid a record. The next tape_open mends it. */
int tape_seal(struct tape *self)
{
    int status = WIRE_EXIT_OK;
    const bool is_open = self->list.file != NULL;
    if (is_open && !ferror(self->log.file) && !ferror(self->list.file)) {
        status = piece_seal(&self->log);
        if (status == WIRE_EXIT_OK)
            status = piece_seal(&self->list);
    }
    piece_close(&self->log);
    piece_close(&self->list);
    return status;
}

int tape_close(struct tape *self)
{
    const int status = tape_seal(self);
    if (self->lock >= 0)
        close(self->lock);
    return status;
}

int tape_turn(struct tape *self)
{
    char name[MOMENTS_NAME_BYTES];
    int status = tape_seal(self);
    self->number++;
    self->durable_bytes = 0;
    if (status == WIRE_EXIT_OK && !self->goes_on) {
        self->head.run = self->number;
        status = moments_write_head(self->path, &self->head);
    }
    self->goes_on = true;
    if (status == WIRE_EXIT_OK)
        status = piece_create(&self->log, self->path, moments_name(self->number, "log", name),
                              self->head.cluster);
    if (status == WIRE_EXIT_OK)
        status = piece_create(&self->list, self->path, moments_name(self->number, "moments", name),
                              self->head.cluster);
    return status;
}

int tape_add_slots(struct tape *self, uint32_t partition, struct span entries)
{
    struct tape_position *position = &self->positions[partition];
    advance(position, entries);
    return moments_write_slots(&self->log,
                               &(struct moments_slots){partition, position->incarnation, entries});
}

int tape_sync(struct tape *self)
{
    if (self->durable_bytes == self->log.size)
        return WIRE_EXIT_OK;
    self->durable_bytes = self->log.size;
    return piece_sync(&self->log);
}

int tape_add_moment(struct tape *self, struct moment_record *record)
{
    record->moment.run = self->head.run;
    record->moment.log_bytes = self->log.size;
    record->quiet = self->head.quiet;
    int status = tape_sync(self);
    if (status == WIRE_EXIT_OK)
        status = moments_write_record(&self->list, record);
    return status == WIRE_EXIT_OK ? piece_sync(&self->list) : status;
}

int tape_note_quiet(struct tape *self, struct moment_quiet quiet)
{
    self->head.quiet = quiet;
    return moments_write_head(self->path, &self->head);
}

/* --- pruning ---------------------------------------------------------------------------------- */

static bool remove_full(const struct tape *self, uint64_t number)
{
    char path[PATH_MAX];
    struct stat about;
    if (stat(moments_full_path(self->path, number, path), &about) == 0 ? !S_ISDIR(about.st_mode)
                                                                       : errno == ENOENT)
        return true;
    if (archive_remove_own_files(path, self->awaits_readers) != WIRE_EXIT_OK)
        return false;
    if (access(path, F_OK) == 0)
        wire_warn("'%s' holds other files, which stay", path);
    return true;
}

static bool remove_piece(const struct tape *self, uint64_t number, const char *kind)
{
    char name[MOMENTS_NAME_BYTES];
    /* The flush keeps the order of the removals in a power cut. */
    if (unlinkat(self->lock, moments_name(number, kind, name), 0) == 0 ? fsync(self->lock) == 0
                                                                       : errno == ENOENT)
        return true;
    wire_warn("'%s/%s' cannot be removed: %s", self->path, name, strerror(errno));
    return false;
}

static void tell_removal(const struct tape *self, const struct moments *moments, uint64_t first,
                         uint64_t last)
{
    char when[WHEN_BYTES] = "";
    for (size_t i = 0; i < moments->count && when[0] == '\0'; i++) {
        if (moments_full_for(moments, &moments->list[i], UINT64_MAX)->number > last)
            when_text(moments->list[i].time_ms, when);
    }
    wire_say("removed the files with the numbers %" PRIu64 " to %" PRIu64
             " from '%s', since they are older than all that it is to keep%s%s",
             first, last, self->path, when[0] == '\0' ? "" : "; its oldest moment is now ", when);
}

/* A restore locks its full backup, so the oldest files go first, and a refusal ends it. */
struct tape_pruned tape_remove_before(const struct tape *self, const struct moments *moments,
                                      uint64_t number)
{
    uint64_t first = 0, last = 0;
    bool is_done = true;
    for (size_t i = 0; i < moments->listing.count && is_done; i++) {
        const struct listed *item = &moments->listing.items[i];
        const bool has_files = item->states[LISTING_FULL] != LISTING_ABSENT ||
                               item->states[LISTING_LOG] != LISTING_ABSENT ||
                               item->states[LISTING_MOMENTS] != LISTING_ABSENT;
        if (item->number >= number || !has_files)
            continue;
        is_done = remove_full(self, item->number) && remove_piece(self, item->number, "moments") &&
                  remove_piece(self, item->number, "log");
        first = first == 0 ? item->number : first;
        last = is_done ? item->number : last;
    }
    if (last != 0)
        tell_removal(self, moments, first, last);
    return (struct tape_pruned){last != 0, !is_done};
}

static void remove_useless_full(const struct tape *self, uint64_t number, const char *why,
                                struct tape_pruned *pruned)
{
    char path[PATH_MAX];
    const bool is_removed = remove_full(self, number);
    if (is_removed)
        wire_say("removed '%s', %s", moments_full_path(self->path, number, path), why);
    pruned->has_removed |= is_removed;
    pruned->has_failed |= !is_removed;
}

/* A follower that meets one gap after another would else fill its disk with unused full backups.
 * Only whole logs and lists show that a full backup is unused. */
struct tape_pruned tape_prune(const struct tape *self, const struct moments *moments,
                              uint64_t needed)
{
    struct tape_pruned pruned = tape_remove_before(self, moments, needed);
    size_t next = 0;
    for (size_t i = 0; i + 1 < moments->full_count && !moments->has_damage; i++) {
        const uint64_t number = moments->fulls[i].number;
        while (next < moments->count &&
               moments_full_for(moments, &moments->list[next], UINT64_MAX)->number < number)
            next++;
        if (number >= needed && (next == moments->count || moments->list[next].run > number) &&
            listing_is_whole(&moments->listing, number, moments->fulls[i + 1].number))
            remove_useless_full(self, number, "which leads to no moment", &pruned);
    }
    for (size_t i = 0; i < moments->listing.count; i++) {
        const struct listed *item = &moments->listing.items[i];
        if (item->number >= needed && item->states[LISTING_FULL] == LISTING_UNFINISHED)
            remove_useless_full(self, item->number, "which was never completed", &pruned);
    }
    return pruned;
}
