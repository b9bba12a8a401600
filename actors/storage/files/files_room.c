/* The disk space of the sorted files: what their writes may take, and what the applier admits writes by
 * (smr/applier/applier_room.c). A checkpoint takes no more of the disk than its changes take of the
 * memory. Any thread, but for files_reserve: the applier's. */
#include <assert.h>

#include "actors/storage/files/files_private.h"
#include "wire/base/figures.h"

enum {
    STEP_BYTES = 2 << 20,    /* the reserve grows by multiples of it, to save system calls */
    FLOOR_BYTES = 4 << 20,   /* the reserve has so much for deletes on any disk */
    LATER_BYTES = 2 << 20,   /* the applier leaves so much to later checkpoints */
    DELETES_BYTES = 1 << 20, /* only a checkpoint that shrinks the state takes these */
    LAST_SHARE = 4,          /* that checkpoint may also take a quarter of the merges' room */
    LAST_BYTES = 512 * 1024, /* no file takes these, since the commit needs some */
    LARGE_BYTES = 16 << 20,  /* a state of this size reserves inodes on any disk */
    SMALL_VALUE_BYTES = 4096 - SMR_BASE_VALUE_HEAD_BYTES, /* a nearly full disk still takes it */
};

/* With fewer inodes, free or reserved, a write of that kind has no room. */
static const unsigned inodes_min[] = {[SORTED_OPTIONAL] = 8,
                                      [SORTED_CHECKPOINT] = 8,
                                      [SORTED_DELETES] = 4,
                                      [SORTED_MERGE] = 0,
                                      [SORTED_ADMISSION] = 32};

static uint64_t less(uint64_t bytes, uint64_t taken)
{
    return bytes > taken ? bytes - taken : 0;
}

static uint64_t merge_room(const struct files *self)
{
    return atomic_load(&self->merge_room);
}

static uint64_t free_of(const struct files *self)
{
    return atomic_load(&self->common->is_at_quota) ? 0
                                                   : self->disk.ops->free_bytes(self->disk.self);
}

static uint64_t reserved_of(const struct files *self)
{
    return self->disk.ops->reserved_bytes(self->disk.self);
}

static bool lacks_inodes(const struct files *self, enum sorted_need need)
{
    return self->disk.ops->lacks_inodes(self->disk.self, inodes_min[need]);
}

/* A conversion can wait, and leaves the tree what its checkpoints need. At a quota the free space is
 * unknown, so a small checkpoint or merge is tried all the same. */
uint64_t files_room_for(const struct files *self, enum sorted_need need)
{
    const uint64_t for_logs = space_left_to_logs(self->log_spare);
    if (!self->is_state)
        return less(free_of(self), for_logs + atomic_load(&self->common->kept_bytes));
    if (lacks_inodes(self, need))
        return 0;
    const uint64_t free_bytes = free_of(self);
    const uint64_t for_merges = merge_room(self);
    const uint64_t room = free_bytes == UINT64_MAX ? free_bytes : free_bytes + reserved_of(self);
    const uint64_t floor = atomic_load(&self->common->is_at_quota) ? FLOOR_BYTES + for_merges : 0;
    const uint64_t all = less(room > floor ? room : floor, LAST_BYTES);
    const uint64_t beside_merges = less(all, for_merges);
    const uint64_t rooms[] = {
        [SORTED_OPTIONAL] = less(room, for_logs + for_merges),
        [SORTED_CHECKPOINT] = less(beside_merges, DELETES_BYTES),
        [SORTED_DELETES] = beside_merges > all / LAST_SHARE ? beside_merges : all / LAST_SHARE,
        [SORTED_MERGE] = all,
        [SORTED_ADMISSION] = less(room, for_merges),
    };
    for (int i = SORTED_OPTIONAL; i < SORTED_MERGE; i++)
        assert(rooms[i] <= rooms[i + 1]); /* invariant 5 */
    return rooms[need];
}

/* It counts the changes twice, since about as many more arrive while a checkpoint saves them. */
uint64_t files_need(void *store, size_t bytes, uint64_t *spare)
{
    *spare = 0;
    return 2 * bytes + LATER_BYTES + merge_room(store);
}

uint64_t files_free_bytes(void *store)
{
    return free_of(store);
}

struct smr_base_size files_size(void *store, uint64_t live_bytes)
{
    const struct files *self = store;
    const uint64_t room = files_room_for(self, SORTED_OPTIONAL);
    return (struct smr_base_size){
        .file_bytes = atomic_load(&self->record_bytes),
        .limit_bytes = live_bytes + sorted_plan_dead_bytes_max(live_bytes, room, &self->sizes),
        .data_bytes = atomic_load(&self->live_bytes)};
}

/* Dead records count as no room: merges free them before the disk is short. */
struct smr_base_space files_space(void *store, uint64_t bytes)
{
    const struct files *self = store;
    return (struct smr_base_space){.checkpoint_bytes = 2 * bytes,
                                   .fresh_bytes = files_room_for(self, SORTED_ADMISSION),
                                   .small_value_bytes = SMALL_VALUE_BYTES,
                                   .is_viewed = atomic_load(&self->views) > 0};
}

static uint64_t in_steps(uint64_t bytes)
{
    return (bytes / STEP_BYTES + 1) * STEP_BYTES;
}

bool files_refill_reserve(struct files *self)
{
    return self->disk.ops->reserve(self->disk.self, atomic_load(&self->least_reserve),
                                   STORE_START_BYTES);
}

static void tell_of_inodes(struct files *self)
{
    const bool lacks = lacks_inodes(self, SORTED_ADMISSION);
    if (lacks && !self->lacks_inodes)
        self->disk.ops->note_no_inodes(self->disk.self);
    self->lacks_inodes = lacks;
}

/* It takes what accepted writes, deletes and merges need on any disk, since the logs have to leave that
 * anyway. For writes in flight it takes only what the logs can spare. On an ample disk it keeps what the
 * largest checkpoint has needed, which saves system calls. */
uint64_t files_reserve(void *store, uint64_t bytes)
{
    struct files *self = store;
    const uint64_t floor = FLOOR_BYTES + merge_room(self);
    const uint64_t accepted = less(bytes, WIRE_WINDOW_BYTES / 2) / STEP_BYTES * STEP_BYTES;
    atomic_store(&self->least_reserve, floor + accepted);
    self->disk.ops->reserve_inodes(self->disk.self, atomic_load(&self->file_bytes) >= LARGE_BYTES);
    tell_of_inodes(self);
    const bool is_given = files_refill_reserve(self) &&
                          self->disk.ops->reserve(self->disk.self, in_steps(floor + bytes),
                                                  space_left_to_logs(self->log_spare));
    atomic_store(&self->common->is_at_quota, !is_given);
    if (bytes > self->reserved_for ||
        self->disk.ops->free_bytes(self->disk.self) < 2 * STORE_LOW_BYTES)
        self->reserved_for = bytes;
    const uint64_t excess = less(reserved_of(self), floor + self->reserved_for);
    if (excess > FLOOR_BYTES)
        self->disk.ops->release(self->disk.self, excess - STEP_BYTES);
    return reserved_of(self);
}

void files_figures(const void *store, struct wire_writer *out)
{
    const struct files *self = store;
    if (lacks_inodes(store, SORTED_ADMISSION))
        wire_figure_number(out, "state.lacks_inodes", 1);
    wire_figure_number(out, "state.files", atomic_load(&self->file_count));
    wire_figure_number(out, "state.file_bytes", atomic_load(&self->file_bytes));
    wire_figure_number(out, "state.runs", atomic_load(&self->runs));
    wire_figure_number(out, "state.run_bytes", atomic_load(&self->record_bytes));
    wire_figure_number(out, "state.merging", atomic_load(&self->is_merging));
    wire_figure_number(out, "state.merged_bytes", atomic_load(&self->merged_bytes));
    wire_figure_number(out, "state.merge_debt_bytes", atomic_load(&self->debt_bytes));
    wire_figure_number(out, "state.expiry_index_bytes", atomic_load(&self->index_bytes));
}
