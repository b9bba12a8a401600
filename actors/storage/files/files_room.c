/* The disk space of the sorted files: what their writes may take, and what the applier admits writes by
 * (smr/applier/applier_room.c). A checkpoint takes no more of the disk than its changes take of the
 * memory. Any thread, but for files_reserve: the applier's. */
#include "actors/os/disk.h"
#include "actors/storage/base_private.h"
#include "wire/base/figures.h"
#include "wire/cli/say.h"

enum {
    STEP_BYTES = 2 << 20,    /* the reserve grows by multiples of it, to save system calls */
    FLOOR_BYTES = 4 << 20,   /* it has so much on any disk for deletes, and the merges' room */
    LATER_BYTES = 2 << 20,   /* a checkpoint leaves so much to those that follow */
    DELETES_BYTES = 1 << 20, /* of those, it never takes these unless it leaves fewer bytes */
    LAST_SHARE = 4, /* such a one also gets one such part of what is left of the merges' room */
    LAST_BYTES = 512 * 1024, /* no file takes these, since the commit needs some */
    INODES_MIN = 32,         /* with fewer, free or reserved, it admits no writes */
    MERGE_INODES = 4, /* only merges take the last so many, and only deletes as many before them */
    LARGE_BYTES = 16 << 20, /* such a state reserves inodes on any disk */
};

static uint64_t less(uint64_t bytes, uint64_t taken)
{
    return bytes > taken ? bytes - taken : 0;
}

static uint64_t merge_room(const struct base *self)
{
    return atomic_load(&self->files.merge_room);
}

static uint64_t free_of(const struct base *self)
{
    return atomic_load(&self->is_at_quota) ? 0 : disk_free_bytes(self->path);
}

static uint64_t with_reserve(const struct base *self)
{
    const uint64_t free_bytes = free_of(self);
    return free_bytes == UINT64_MAX ? free_bytes
                                    : free_bytes + atomic_load(&self->files.folder.reserved);
}

/* Returns true if fewer inodes than that are free or reserved. */
static bool lacks_inodes(const struct base *self, unsigned count)
{
    const unsigned reserved = atomic_load(&self->files.folder.inodes);
    return reserved < count && disk_free_inodes(self->path) < count - reserved;
}

/* A conversion can wait, and leaves the tree what its checkpoints need. At a quota the free space is
 * unknown, so a small checkpoint or merge is tried all the same. */
uint64_t files_room_for(const struct base *self, enum sorted_need need)
{
    const uint64_t for_logs = base_room_left_to_logs(&self->room);
    if (!self->is_sorted)
        return less(free_of(self), for_logs + atomic_load(&self->kept_bytes));
    if (need != SORTED_MERGE &&
        lacks_inodes(self, need == SORTED_DELETES ? MERGE_INODES : 2 * MERGE_INODES))
        return 0;
    const uint64_t room = with_reserve(self);
    if (need == SORTED_OPTIONAL)
        return less(room, for_logs + merge_room(self));
    const uint64_t floor = atomic_load(&self->is_at_quota) ? FLOOR_BYTES + merge_room(self) : 0;
    const uint64_t all = less(room > floor ? room : floor, LAST_BYTES);
    const uint64_t beside_merges = less(all, merge_room(self));
    if (need == SORTED_CHECKPOINT)
        return less(beside_merges, DELETES_BYTES);
    if (need == SORTED_DELETES)
        return beside_merges > all / LAST_SHARE ? beside_merges : all / LAST_SHARE;
    return all;
}

/* It counts the changes twice, since about as many more arrive while a checkpoint saves them. */
uint64_t files_need(void *base, size_t bytes, uint64_t *spare)
{
    *spare = 0;
    return 2 * bytes + LATER_BYTES + merge_room(base);
}

uint64_t files_free_bytes(void *base)
{
    return free_of(base);
}

struct smr_base_size files_size(void *base, uint64_t live_bytes)
{
    const struct base *self = base;
    const struct files *files = &self->files;
    const uint64_t room = files_room_for(self, SORTED_OPTIONAL);
    return (struct smr_base_size){
        .file_bytes = atomic_load(&files->record_bytes),
        .limit_bytes = live_bytes + sorted_plan_dead_bytes_max(live_bytes, room, &files->sizes),
        .data_bytes = atomic_load(&files->live_bytes)};
}

/* Dead records count as no room: merges free them before the disk is short. */
struct smr_base_space files_space(void *base, uint64_t bytes)
{
    const struct base *self = base;
    return (struct smr_base_space){.checkpoint_bytes = 2 * bytes,
                                   .fresh_bytes = lacks_inodes(self, INODES_MIN)
                                                      ? 0
                                                      : less(with_reserve(self), merge_room(self)),
                                   .is_viewed = atomic_load(&self->files.is_viewed)};
}

static uint64_t in_steps(uint64_t bytes)
{
    return (bytes / STEP_BYTES + 1) * STEP_BYTES;
}

bool files_refill_reserve(struct files *files)
{
    return folder_reserve(&files->folder, atomic_load(&files->least_reserve), STORE_START_BYTES);
}

static void tell_of_inodes(struct base *self)
{
    const bool lacks = lacks_inodes(self, INODES_MIN);
    if (lacks && !self->files.lacks_inodes)
        wire_warn("backer_path '%s': the disk has no free inodes left; remove other programs' "
                  "files there",
                  self->directory);
    self->files.lacks_inodes = lacks;
}

/* It takes what accepted writes, deletes and merges need on any disk, since the logs have to leave that
 * anyway. For writes in flight it takes only what the logs can spare. On an ample disk it keeps what the
 * largest checkpoint has needed, which saves system calls. */
uint64_t files_reserve(void *base, uint64_t bytes)
{
    struct base *self = base;
    struct files *files = &self->files;
    struct folder *folder = &files->folder;
    const uint64_t floor = FLOOR_BYTES + merge_room(self);
    const uint64_t accepted = less(bytes, WIRE_WINDOW_BYTES / 2) / STEP_BYTES * STEP_BYTES;
    atomic_store(&files->least_reserve, floor + accepted);
    folder_reserve_inodes(folder, atomic_load(&files->file_bytes) >= LARGE_BYTES);
    tell_of_inodes(self);
    const bool is_given =
        files_refill_reserve(files) &&
        folder_reserve(folder, in_steps(floor + bytes), base_room_left_to_logs(&self->room));
    atomic_store(&self->is_at_quota, !is_given);
    if (bytes > files->reserved_for || disk_free_bytes(self->path) < 2 * STORE_LOW_BYTES)
        files->reserved_for = bytes;
    const uint64_t excess = less(atomic_load(&folder->reserved), floor + files->reserved_for);
    if (excess > FLOOR_BYTES)
        folder_release(folder, excess - STEP_BYTES);
    return atomic_load(&folder->reserved);
}

void files_figures(const void *base, struct wire_writer *out)
{
    const struct files *files = &((const struct base *)base)->files;
    if (lacks_inodes(base, INODES_MIN))
        wire_figure_number(out, "state.lacks_inodes", 1);
    wire_figure_number(out, "state.files", atomic_load(&files->file_count));
    wire_figure_number(out, "state.file_bytes", atomic_load(&files->file_bytes));
    wire_figure_number(out, "state.runs", atomic_load(&files->runs));
    wire_figure_number(out, "state.run_bytes", atomic_load(&files->record_bytes));
    wire_figure_number(out, "state.merging", atomic_load(&files->is_merging));
    wire_figure_number(out, "state.merged_bytes", atomic_load(&files->merged_bytes));
    wire_figure_number(out, "state.merge_debt_bytes", atomic_load(&files->debt_bytes));
    wire_figure_number(out, "state.expiry_index_bytes", atomic_load(&files->index_bytes));
}
