/* The disk below the sorted files of a simulated node: how much room it has, and its faults.
 *
 * Other programs decide the free space, since the files are tiny. On a full disk the store has only its
 * reserve, which its writes use up and its merges refill. A full disk is one of four kinds, each as
 * likely. The reserve is whole; it is used up; it is hollow, as on a file system that copies on write;
 * or it is within a few kilobytes of what the store keeps back for merges or for deletes. */
#include "actors/os/crash.h"
#include "tests/sim/sim.h"
#include "tests/sim/sim_files.h"

#define AMPLE_BYTES ((uint64_t)1 << 40)
#define LOW_BYTES (STORE_LOW_BYTES - STORE_START_BYTES)

enum {
    INODES_MAX = 40,        /* that are left when they run out */
    HOLLOW_WRITES_MAX = 8,  /* that a hollow reserve still takes */
    TIGHT_BYTES_MAX = 4000, /* that a tight reserve still takes */
};

enum full_disk { WHOLE, USED_UP, HOLLOW, TIGHT, FULL_DISKS };

/* --- the space -------------------------------------------------------------------------------- */

static void note_room(struct sim_files *self)
{
    const bool has_none = (self->space == SIM_SPACE_NONE && self->reserved == 0) ||
                          (self->space == SIM_SPACE_NO_INODES && self->inodes == 0);
    self->no_room_since =
        has_none ? wire_time_min(self->no_room_since, self->sim->now) : WIRE_NEVER;
}

/* It asks the store what that keeps back, so the next few writes cross one of its thresholds. */
static void make_tight(struct sim_files *self)
{
    const enum sorted_need need =
        wire_random_below(&self->dice, 2) == 0 ? SORTED_CHECKPOINT : SORTED_MERGE;
    const uint64_t room = files_room_for(&self->files, need);
    const uint64_t left = wire_random_below(&self->dice, TIGHT_BYTES_MAX);
    if (room > left && room <= self->reserved)
        self->reserved -= room - left;
}

/* The store puts freed bytes into its reserve before another program finds them. */
static void note_freed(struct sim_files *self, uint64_t used_before)
{
    if (self->space == SIM_SPACE_NONE && self->reserved > 0)
        self->reserved += used_before - self->disk->used;
}

void sim_files_set_space(struct sim_files *self, enum sim_space space)
{
    struct memory_disk *disk = self->disk;
    if (space == self->space)
        return;
    const enum full_disk kind = (enum full_disk)wire_random_below(&self->dice, FULL_DISKS);
    self->space = space;
    self->is_hollow = space == SIM_SPACE_NONE && kind == HOLLOW;
    if (space == SIM_SPACE_NONE && kind == USED_UP)
        self->reserved = 0;
    if (space == SIM_SPACE_NONE && kind == TIGHT)
        make_tight(self);
    self->inodes = kind == USED_UP ? 0 : (unsigned)wire_random_below(&self->dice, INODES_MAX);
    disk->fails_from = disk->writes + wire_random_below(&self->dice, HOLLOW_WRITES_MAX);
    disk->fails_until = self->is_hollow ? UINT64_MAX : 0;
    note_room(self);
}

static uint64_t free_bytes(void *files)
{
    const struct sim_files *self = files;
    if (self->space == SIM_SPACE_NONE)
        return 0;
    if (self->space == SIM_SPACE_LOW || self->is_crowded)
        return self->reserved < LOW_BYTES ? LOW_BYTES - self->reserved : 0;
    return AMPLE_BYTES;
}

static uint64_t reserved_bytes(void *files)
{
    return ((const struct sim_files *)files)->reserved;
}

static bool lacks_inodes(void *files, unsigned count)
{
    const struct sim_files *self = files;
    return self->space == SIM_SPACE_NO_INODES && self->inodes < count;
}

static bool reserve(void *files, uint64_t bytes, uint64_t left_bytes)
{
    struct sim_files *self = files;
    const uint64_t free = free_bytes(self);
    const uint64_t most = self->reserved + (free > left_bytes ? free - left_bytes : 0);
    if (bytes > self->reserved)
        self->reserved = bytes < most ? bytes : most;
    return true;
}

static bool release(void *files, uint64_t bytes)
{
    struct sim_files *self = files;
    const bool had_some = self->reserved > 0;
    self->reserved -= bytes < self->reserved ? bytes : self->reserved;
    note_room(self);
    return had_some;
}

/* --- the folder ------------------------------------------------------------------------------- */

static enum wire_error count_refusal(const struct sim_files *self, enum wire_error error)
{
    self->sim->happenings->file_writes_refused += error != WIRE_OK;
    return error;
}

static enum wire_error create(void *files, uint64_t id, int *handle)
{
    struct sim_files *self = files;
    if (lacks_inodes(self, 1))
        return count_refusal(self, WIRE_FULL);
    const enum wire_error error = self->plain.ops->create(self->disk, id, handle);
    self->inodes -= self->inodes > 0;
    note_room(self);
    return count_refusal(self, error);
}

static enum wire_error append(void *files, int handle, uint64_t offset, struct span bytes)
{
    struct sim_files *self = files;
    if (self->space == SIM_SPACE_NONE) {
        if (bytes.size > self->reserved)
            sim_fail(self->sim, "sorted files write more than their disk has room for");
        release(self, bytes.size);
        self->sim->happenings->writes_from_reserve++;
    }
    return count_refusal(self, self->plain.ops->append(self->disk, handle, offset, bytes));
}

static enum wire_error close_file(void *files, int handle, bool keeps)
{
    const struct sim_files *self = files;
    return count_refusal(self, self->plain.ops->close(self->disk, handle, keeps));
}

static enum wire_error map(void *files, uint64_t id, struct span *bytes)
{
    const struct sim_files *self = files;
    return self->plain.ops->map(self->disk, id, bytes);
}

static void unmap(void *files, struct span bytes)
{
    const struct sim_files *self = files;
    self->plain.ops->unmap(self->disk, bytes);
}

static void punch(void *files, uint64_t id, uint64_t offset, uint64_t bytes)
{
    struct sim_files *self = files;
    const uint64_t used = self->disk->used;
    self->plain.ops->punch(self->disk, id, offset, bytes);
    note_freed(self, used);
}

static void remove_file(void *files, uint64_t id, bool keeps_inode)
{
    struct sim_files *self = files;
    const uint64_t used = self->disk->used;
    self->plain.ops->remove(self->disk, id);
    note_freed(self, used);
    self->inodes += keeps_inode;
    note_room(self);
}

static enum wire_error flush_names(void *files)
{
    memory_disk_flush_names(((struct sim_files *)files)->disk);
    return WIRE_OK;
}

/* --- the list and the image ------------------------------------------------------------------- */

static uint64_t staged_bytes(const struct sorted_list *list)
{
    return list == NULL ? 0 : list->tables[SORTED_STAGED].bytes;
}

static enum wire_error store(void *files, struct span list, struct span image)
{
    struct sim_files *self = files;
    const bool has_staged =
        self->files.crash_before == CRASH_STAGE_BEFORE &&
        staged_bytes(self->files.committing) > staged_bytes(self->files.current);
    if (has_staged && free_bytes(self) < STORE_LOW_BYTES)
        sim_fail(self->sim, "a snapshot takes the last disk space, which the log needs");
    const enum wire_error error = memory_disk_store(self->disk, list, image);
    if (error == WIRE_OK && image.size > 0 && self->left == NULL)
        self->is_image_damaged = false;
    self->sim->happenings->snapshots_staged_in_files += has_staged;
    return count_refusal(self, error);
}

static void *begin_reading(void *files, struct span *list)
{
    *list = wire_writer_span(&((struct sim_files *)files)->disk->list);
    return NULL;
}

static struct buf *end_reading(void *files, void *reading)
{
    struct sim_files *self = files;
    (void)reading;
    self->news.is_lost |= self->is_image_damaged;
    if (self->is_image_damaged || self->disk->image.size == 0)
        return NULL;
    return buf_copy(wire_writer_span(&self->disk->image));
}

static void note_whole(void *files)
{
    ((struct sim_files *)files)->is_crowded = false;
}

static void discard(void *files, bool keeps_state)
{
    struct sim_files *self = files;
    self->news.is_discarded |= self->disk->image.size > 0 && !keeps_state && !self->is_crowded;
    self->news.is_lost |= self->news.is_discarded;
    self->news.has_made_room |= self->is_crowded;
    self->is_crowded = false;
}

static void damaged(void *files, const char *part, const char *what)
{
    struct sim_files *self = files;
    (void)part;
    if (!self->news.is_lost)
        self->news.why = strncpy(self->why, what, sizeof self->why - 1);
    self->news.is_lost = true;
}

/* The store would build it again, and so hide the bug that made it wrong. */
static void note_lost_index(void *files)
{
    const struct sim_files *self = files;
    if (!self->has_flipped_bit && !self->news.is_lost)
        sim_fail(self->sim, "sorted files give up their expiry index, though no bit has flipped");
}

/* --- what only a real disk needs -------------------------------------------------------------- */

static void read_ahead(void *files, struct span bytes)
{
    (void)files, (void)bytes;
}

static void reserve_inodes(void *files, bool is_large)
{
    (void)files, (void)is_large;
}

static wire_time tidy(void *files, wire_time now)
{
    (void)files, (void)now;
    return WIRE_NEVER;
}

static void tell_nobody(void *files)
{
    (void)files;
}

const struct files_disk_ops sim_files_disk_ops = {
    .create = create,
    .append = append,
    .close = close_file,
    .map = map,
    .unmap = unmap,
    .punch = punch,
    .read_ahead = read_ahead,
    .remove = remove_file,
    .flush_names = flush_names,
    .free_bytes = free_bytes,
    .reserved_bytes = reserved_bytes,
    .lacks_inodes = lacks_inodes,
    .note_no_inodes = tell_nobody,
    .reserve = reserve,
    .release = release,
    .reserve_inodes = reserve_inodes,
    .store = store,
    .begin_reading = begin_reading,
    .end_reading = end_reading,
    .note_whole = note_whole,
    .tidy = tidy,
    .discard = discard,
    .damaged = damaged,
    .note_lost_index = note_lost_index,
};
