/* Opens the sorted files of a simulated node, cuts their power and damages them. */
#include "tests/sim/sim_files.h"

#include <stdlib.h>

#include "server/store/kv_value.h"
#include "tests/sim/sim.h"

#define STEP_LATE_MAX (200 * WIRE_MS)

enum { IMAGE_PLACE = 1000 }; /* as of smr_memory_base_damage */

static struct sorted_sizes draw_sizes(const struct sim *sim)
{
    const uint64_t file_bytes = sim_draw_between(sim, "file bytes", 100, 1500);
    const size_t scale = sim->workload.large > 0 ? 500 : 1;
    return (struct sorted_sizes){
        .file_bytes_min = file_bytes * scale,
        .file_bytes_max = 4 * file_bytes * scale,
        .small_bytes = sim_draw_between(sim, "small merges", 50, 500),
        .step_bytes = sim_draw_between(sim, "step bytes", 100, 2000) * scale,
        .cut_keys = sim_draw_between(sim, "cut keys", 2, 4),
        .piece_bytes = sim_draw_between(sim, "write bytes", 200, 2000) * scale};
}

/* The checkpointer's thread has to wait for a processor and for the disk. So checkpoints, snapshots
 * and crashes come amid merges, although those are tiny. */
static wire_time step_late(void *store, wire_time now)
{
    struct sim_files *self = store;
    const uint64_t merged = atomic_load(&self->files.merged_bytes);
    const wire_time at = self->step(store, now);
    self->sim->happenings->merge_steps += atomic_load(&self->files.merged_bytes) > merged;
    return at + (wire_time)wire_random_below(&self->dice, STEP_LATE_MAX);
}

static void before_write(struct memory_disk *disk)
{
    struct sim_files *self = disk->owner;
    if (self->writes_left == 0 || --self->writes_left > 0)
        return;
    self->left = memory_disk_cut_power(disk, &self->dice);
    self->news.has_lost_power = true;
}

static void remove_left_over(struct sim_files *self)
{
    struct memory_disk *disk = self->disk;
    for (struct memory_file *file = disk->files; file < disk->files + disk->places; file++)
        if (file->id != 0 && !sorted_needs_file(self->files.sorted, file->id))
            memory_disk_remove(disk, file);
}

static enum wire_error open_list(struct sim_files *self)
{
    uint64_t id;
    return files_open(&self->files, wire_writer_span(&self->disk->list),
                      wire_random_next(&self->dice), &id);
}

/* A real process that cannot open its files ends, and the next one begins without them. */
static struct smr_base open_on(struct sim_files *self, struct memory_disk *disk)
{
    const struct sorted_sizes sizes = draw_sizes(self->sim);
    struct smr_base base = files_init(&self->files, (struct files_disk){&sim_files_disk_ops, self},
                                      &self->common, &sizes);
    self->disk = disk;
    self->plain = memory_disk_interface(disk);
    self->common.full = self->common.is_at_quota = false;
    files_set_expiry_of(&self->files, kv_value_expiry);
    if (open_list(self) != WIRE_OK) {
        self->news.is_lost = true;
        self->news.why = "its files cannot be opened";
        wire_writer_clear(&disk->list);
        wire_writer_clear(&disk->image);
        open_list(self);
    }
    remove_left_over(self);
    if (!self->files.is_state && files_become_state(&self->files) != WIRE_OK)
        sim_fail(self->sim, "new sorted files cannot store their list");
    disk->on_write = before_write;
    disk->owner = self;

    self->ops = *base.ops;
    self->compaction = *base.ops->compaction;
    self->step = self->compaction.step;
    self->compaction.step = step_late;
    self->ops.compaction = &self->compaction;
    base.ops = &self->ops;
    return base;
}

static void close_files(struct sim_files *self)
{
    self->writes_left = 0;
    files_close(&self->files);
    memory_disk_free(&self->disk);
}

struct smr_base sim_files_new(struct sim *sim, const struct sim_files *from)
{
    struct sim_files *self = wire_calloc(1, sizeof *self);
    self->sim = sim;
    self->dice.state = sim_draw(sim, "disks of sorted files", UINT64_MAX) + sim->disks_made++;
    self->dice.state = wire_random_next(&self->dice);
    self->no_room_since = WIRE_NEVER;
    self->has_flipped_bit = from != NULL && from->has_flipped_bit;
    pthread_mutex_init(&self->common.read_lock, NULL);
    struct memory_disk *disk =
        from != NULL ? memory_disk_cut_power(from->disk, &self->dice) : memory_disk_new(UINT64_MAX);
    disk->cannot_punch = wire_random_below(&self->dice, 4) == 0;
    return open_on(self, disk);
}

void sim_files_free(struct sim_files *self)
{
    close_files(self);
    if (self->left != NULL)
        memory_disk_free(&self->left);
    pthread_mutex_destroy(&self->common.read_lock);
    free(self);
}

void sim_files_restart(struct sim_files *self)
{
    struct memory_disk *left =
        self->left != NULL ? self->left : memory_disk_cut_power(self->disk, &self->dice);
    self->sim->happenings->power_cuts_amid_merges += atomic_load(&self->files.is_merging);
    self->left = NULL;
    self->news.has_lost_power = false;
    close_files(self);
    open_on(self, left);
    if (self->is_hollow)
        left->fails_until = UINT64_MAX;
}

/* A bit flips at that part of all bytes on the disk. It may hit a record, an index or a footer, of
 * the pairs, the expiry index or a snapshot. */
bool sim_files_damage(struct sim_files *self, unsigned place)
{
    struct memory_disk *disk = self->disk;
    if (place >= IMAGE_PLACE) {
        self->is_image_damaged = disk->image.size > 0;
        return self->is_image_damaged;
    }
    uint64_t bytes = 0;
    for (size_t i = 0; i < disk->places; i++)
        bytes += disk->files[i].bytes.size;
    if (bytes == 0)
        return false;
    uint64_t at = bytes * place / IMAGE_PLACE;
    struct memory_file *file = disk->files;
    for (; at >= file->bytes.size; file++)
        at -= file->bytes.size;
    file->bytes.data[at] ^= (uint8_t)(1U << wire_random_below(&self->dice, 8));
    self->has_flipped_bit = true;
    self->sim->happenings->bits_flipped_in_files++;
    return true;
}
