/* Opens the sorted files, and gives them their disk: the state's directory for the files, and LMDB for
 * their list and the image. The checkpointer's thread, or `main` before that begins. */
#include <errno.h>
#include <stdio.h>

#include "actors/os/crash.h"
#include "actors/os/random.h"
#include "actors/storage/base_private.h"
#include "wire/cli/say.h"

#define STEP_EVERY WIRE_MS       /* while there is work */
#define LOOK_EVERY (5 * WIRE_MS) /* while scans may soon ask for a merge ... */
#define LOOK_FOR WIRE_SECOND     /* ... as they do after a checkpoint */

enum {
    NO_CRASH = -1,
    COMMIT_BYTES = 1 << 20, /* that LMDB may need beside the list and the image */
};

static const struct sorted_sizes default_sizes = {.file_bytes_min = 2 << 20,
                                                  .file_bytes_max = 64 << 20,
                                                  .small_bytes = 256 << 10,
                                                  .step_bytes = 2 << 20,
                                                  .cut_keys = 256,
                                                  .piece_bytes = 256 << 10};

/* --- the disk --------------------------------------------------------------------------------- */

static struct base *base_of(void *files)
{
    return ((struct files *)files)->base;
}

_Noreturn void files_damaged(const struct base *self)
{
    base_damaged_in(self, "a sorted file of its state", "the checksum of a record does not fit");
}

/* The tree is still the state during a conversion, which only begins again. */
static void report_damage(void *files, enum sorted_table_name table)
{
    const struct base *self = base_of(files);
    if (table == SORTED_EXPIRIES)
        base_say_index_is_damaged(self);
    else if (self->is_sorted)
        files_damaged(self);
}

static uint64_t room_for(void *files, enum sorted_need need)
{
    return files_room_for(base_of(files), need);
}

static enum wire_error close_file(void *files, int handle, bool keeps)
{
    const enum wire_error error = folder_close_file(files, handle, keeps);
    if (((struct files *)files)->crash_before == CRASH_CHECKPOINT_BEFORE)
        crash_at(CRASH_CHECKPOINT_PART);
    return error;
}

/* A merge on a short disk writes from the reserve, and could use it up between two looks of the
 * applier. So freed space goes there at once, before another program finds it. */
static void remove_file(void *files, uint64_t id)
{
    if (!base_of(files)->is_sorted || !folder_keep_inode(files, id))
        folder_remove(&((struct files *)files)->folder, id);
    files_refill_reserve(files);
}

static void punch_file(void *files, uint64_t id, uint64_t offset, uint64_t bytes)
{
    folder_punch(files, id, offset, bytes);
    files_refill_reserve(files);
}

/* A lack of address space or of descriptors may pass, as that of disk space does. */
static enum wire_error map_file(void *files, uint64_t id, struct span *bytes)
{
    char name[FOLDER_NAME_BYTES];
    struct base *self = base_of(files);
    const enum wire_error error = folder_map(files, id, bytes);
    if (error != WIRE_FAILED)
        return error;
    snprintf(self->problem, sizeof self->problem, "%s cannot be mapped: %s", folder_name(id, name),
             strerror(errno));
    return errno == EIO ? WIRE_DAMAGED : WIRE_FULL;
}

static enum wire_error store_list(struct base *self, const struct sorted_list *list,
                                  struct span image)
{
    struct wire_writer bytes = {0};
    sorted_list_encode(list, &bytes);
    enum wire_error error = base_put_list(self, wire_writer_span(&bytes), image);
    if (error == WIRE_FULL &&
        folder_release(&self->files.folder, bytes.size + image.size + COMMIT_BYTES))
        error = base_put_list(self, wire_writer_span(&bytes), image);
    wire_writer_free(&bytes);
    return error;
}

static void show_readers(struct base *self, struct sorted_list *current,
                         struct sorted_list *committing)
{
    pthread_mutex_lock(&self->read_lock);
    self->files.current = current;
    self->files.committing = committing;
    pthread_mutex_unlock(&self->read_lock);
}

/* A conversion stores only its last list. Each crash point for "before" is followed by its "after". */
static enum wire_error commit_list(void *disk, struct sorted_list *list, struct span image)
{
    struct files *files = disk;
    struct base *self = files->base;
    if (!self->is_sorted && files->conversion.phase != CONVERSION_SWITCHING)
        return WIRE_OK;
    enum wire_error error = folder_flush(&files->folder);
    if (files->crash_before != NO_CRASH)
        crash_at((enum crash_point)files->crash_before);
    show_readers(self, files->current, list);
    if (error == WIRE_OK)
        error = store_list(self, list, image);
    crash_at(files->crash_before == NO_CRASH ? CRASH_MERGE_STEP
                                             : (enum crash_point)(files->crash_before + 1));
    show_readers(self, error == WIRE_OK ? list : files->current, NULL);
    return error;
}

static const struct sorted_disk_ops disk_ops = {.room = room_for,
                                                .create = folder_create,
                                                .append = folder_append,
                                                .close = close_file,
                                                .map = map_file,
                                                .unmap = folder_unmap,
                                                .remove = remove_file,
                                                .punch = punch_file,
                                                .commit = commit_list,
                                                .read_ahead = folder_read_ahead,
                                                .damaged = report_damage};

/* --- open and close --------------------------------------------------------------------------- */

void files_measure(struct base *self)
{
    struct files *files = &self->files;
    const struct sorted_list *list = sorted_newest(files->sorted);
    const struct sorted_figures figures = sorted_figures(files->sorted);
    atomic_store(&files->runs, list->tables[SORTED_PAIRS].count);
    atomic_store(&files->record_bytes, list->tables[SORTED_PAIRS].bytes);
    atomic_store(&files->live_bytes,
                 sorted_live_bytes(list->facts.state.pairs, list->facts.state.bytes));
    atomic_store(&files->index_bytes, list->tables[SORTED_EXPIRIES].bytes);
    atomic_store(&files->file_count, figures.file_count);
    atomic_store(&files->file_bytes, figures.file_bytes);
    atomic_store(&files->merged_bytes, figures.merged_bytes);
    atomic_store(&files->debt_bytes, figures.debt_bytes);
    atomic_store(&files->merge_room, figures.merge_room);
    atomic_store(&files->is_merging, figures.is_merging);
}

enum wire_error files_open_sorted(struct base *self, struct span stored, uint64_t *file_id)
{
    struct files *files = &self->files;
    const struct sorted_config config = {{&disk_ops, files}, files->sizes, random_u64()};
    const enum wire_error error = sorted_open(&config, stored, &files->sorted, file_id);
    if (error == WIRE_OK)
        sorted_set_expiry_of(files->sorted, self->expiry_of);
    return error;
}

static int open_stored(struct base *self, struct span stored)
{
    char name[FOLDER_NAME_BYTES];
    uint64_t id;
    const enum wire_error error = files_open_sorted(self, stored, &id);
    if (error == WIRE_DAMAGED && id == 0)
        snprintf(self->problem, sizeof self->problem,
                 "data.mdb is damaged: its list of files makes no sense");
    else if (error == WIRE_DAMAGED)
        snprintf(self->problem, sizeof self->problem,
                 "%s is damaged: it is missing, cut short, or its last bytes do not fit their "
                 "checksum",
                 folder_name(id, name));
    if (error != WIRE_OK)
        return error == WIRE_DAMAGED ? MDB_CORRUPTED : ENOMEM;
    self->files.current = sorted_newest(self->files.sorted);
    self->is_sorted = self->interface.appends_all = self->files.has_tree = true;
    files_measure(self);
    return 0;
}

/* A crash leaves the files that no list names yet, or any more. */
static void remove_left_over(void *base, uint64_t id)
{
    struct files *files = &((struct base *)base)->files;
    if (files->sorted == NULL || !sorted_needs_file(files->sorted, id))
        folder_remove(files, id);
}

/* Without a checkpoint in LMDB they are not a conversion's, and `salvage` may need them. */
static void refuse_unlisted(void *base, uint64_t id)
{
    struct base *self = base;
    (void)id;
    snprintf(self->problem, sizeof self->problem,
             "data.mdb is damaged: it is missing or empty, but there are sorted files");
}

int files_open(struct base *self, const struct buf *stored, bool has_image)
{
    struct files *files = &self->files;
    const uint64_t largest = database_fit_map(2 * default_sizes.file_bytes_max) / 2;
    files->base = self;
    files->crash_before = NO_CRASH;
    files->sizes = default_sizes;
    files->sizes.file_bytes_max = largest;
    int code = folder_open(&files->folder, self->path);
    if (code == 0 && stored != NULL)
        code = open_stored(self, buf_span(stored));
    if (code != 0)
        return code;
    if (stored != NULL || has_image)
        return folder_list(&files->folder, remove_left_over, self);
    code = folder_list(&files->folder, refuse_unlisted, self);
    return self->problem[0] != '\0' ? MDB_CORRUPTED : code;
}

void files_close(struct base *self)
{
    if (self->files.base == NULL)
        return;
    sorted_close(&self->files.sorted, !self->is_sorted);
    folder_close(&self->files.folder);
}

/* --- checkpoints and snapshots ---------------------------------------------------------------- */

static enum wire_error end_change(struct base *self, enum wire_error error)
{
    self->files.crash_before = NO_CRASH;
    base_note_full(self, error != WIRE_OK);
    files_measure(self);
    return error == WIRE_OK ? WIRE_OK : WIRE_FULL;
}

void files_begin(void *base)
{
    struct files *files = &((struct base *)base)->files;
    sorted_begin(files->sorted, files->pairs, files->bytes);
    files->crash_before = CRASH_CHECKPOINT_BEFORE;
}

void files_put(void *base, struct span key, struct span value)
{
    sorted_put(((struct base *)base)->files.sorted, key, value);
}

enum wire_error files_commit(void *base, struct span image)
{
    struct base *self = base;
    struct files *files = &self->files;
    const enum wire_error error =
        end_change(self, sorted_commit(files->sorted, files->expiries, image));
    files->busy_until = 0;
    if (error == WIRE_OK)
        base_drop_aside(self);
    return error;
}

void files_stage(void *base, bool afresh)
{
    sorted_stage(((struct base *)base)->files.sorted, afresh);
}

enum wire_error files_stage_commit(void *base, struct span mark)
{
    struct base *self = base;
    self->files.crash_before = CRASH_STAGE_BEFORE;
    return end_change(self, sorted_stage_commit(self->files.sorted, mark));
}

struct buf *files_staged(void *base)
{
    const struct span mark = sorted_newest(((struct base *)base)->files.sorted)->facts.mark;
    return mark.size == 0 ? NULL : buf_copy(mark);
}

enum wire_error files_install(void *base, struct span image)
{
    struct base *self = base;
    self->files.crash_before = CRASH_INSTALL_BEFORE;
    const enum wire_error error = end_change(self, sorted_install(self->files.sorted, image));
    if (error == WIRE_OK)
        base_drop_aside(self);
    return error;
}

void files_unstage(void *base)
{
    struct base *self = base;
    end_change(self, sorted_unstage(self->files.sorted));
}

/* --- between them ----------------------------------------------------------------------------- */

/* Returns true if scans have passed dead records since the last call, or paid for a merge. */
static bool take_waste(struct base *self)
{
    struct files *files = &self->files;
    pthread_mutex_lock(&self->read_lock);
    const bool has_grown =
        sorted_take_waste(files->sorted, &files->waste) || files->waste.dead != files->dead_seen;
    files->dead_seen = files->waste.dead;
    pthread_mutex_unlock(&self->read_lock);
    return has_grown;
}

wire_time files_step(void *base, wire_time now)
{
    struct base *self = base;
    struct files *files = &self->files;
    if (files->has_tree)
        files->has_tree = !base_leave_tree(self);
    if (take_waste(self) || files->busy_until == 0)
        files->busy_until = now + LOOK_FOR;
    const enum wire_error error = sorted_step(files->sorted);
    files_measure(self);
    const wire_time compact_at = files->has_tree ? now + WIRE_SECOND : base_compact(self, 0, now);
    if (error == WIRE_OK)
        return now + STEP_EVERY;
    const bool looks = error == WIRE_NOT_FOUND && now < files->busy_until;
    return wire_time_min(now + (looks ? LOOK_EVERY : WIRE_SECOND), compact_at);
}
