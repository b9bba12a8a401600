/* The space that the state's file can count on: what it has allocated in advance, what the disk and
 * the map leave it, and which values fit into its free pages. The applier admits writes by it
 * (smr/applier/applier_room.c). */
#include "actors/storage/base_private.h"
#include "actors/storage/gaps.h"

enum {
    STEP_BYTES = 2 << 20,     /* the file reserves a multiple of it, to save system calls */
    FLOOR_BYTES = 6 << 20,    /* it reserves so much on any disk, for the checkpoints of deletes */
    AMPLE_BYTES = 256 << 20,  /* a disk with so much free space can spare any reserve */
    GAP_BYTES_MAX = 32 << 20, /* a trial takes time and memory in proportion */
    MAP_SHARE = 32,           /* deletes need pages, too: new values leave them one such part */
};

static uint64_t smaller(uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

static uint64_t in_steps(uint64_t bytes)
{
    return (bytes / STEP_BYTES + 1) * STEP_BYTES;
}

void base_note_allocated(struct base *self)
{
    uint64_t in_map = self->map_bytes - database_extent(self->env);
    uint64_t reserved = smaller(database_reserved(self->env), in_map);
    atomic_store(&self->reserved, reserved);
    atomic_store(&self->room.bytes_max, atomic_load(&self->is_at_quota) ? 0 : in_map - reserved);
}

/* The less the disk has, the less the file takes: all that the checkpoint may write; or what its
 * free pages may not hold, while the logs keep the space that they need to take writes; or the
 * floor. */
uint64_t base_reserve(void *base, uint64_t bytes)
{
    struct base *self = base;
    const struct base_room_file file = base_sizes(self);
    uint64_t beyond_unused = in_steps(base_room_to_reserve(bytes, &file));
    atomic_store(&self->kept_bytes, 2 * bytes);
    pthread_mutex_lock(&self->read_lock);
    bool is_given = database_reserve(self->env, FLOOR_BYTES, STORE_START_BYTES) &&
                    database_reserve(self->env, beyond_unused, 2 * STORE_LOW_BYTES) &&
                    database_reserve(self->env, in_steps(2 * bytes), AMPLE_BYTES);
    atomic_store(&self->is_at_quota, !is_given);
    base_note_allocated(self);
    pthread_mutex_unlock(&self->read_lock);
    return atomic_load(&self->reserved);
}

static uint64_t fresh_bytes(const struct base *self)
{
    uint64_t in_map = self->map_bytes - self->map_bytes / MAP_SHARE;
    in_map -= smaller(in_map, atomic_load(&self->extent));
    return smaller(base_room_free(&self->room) + atomic_load(&self->reserved), in_map);
}

struct smr_base_space base_space(void *base, uint64_t bytes)
{
    const struct base *self = base;
    const struct base_room_file file = base_sizes(self);
    return (struct smr_base_space){
        .checkpoint_bytes = base_room_pages(bytes, &file),
        .fresh_bytes = fresh_bytes(self),
        .reusable_bytes = file.unused / 2,
        .gap_bytes = atomic_load(&self->gap_bytes),
        .gap_value_bytes = atomic_load(&self->gap_value_bytes),
        .is_viewed = atomic_load(&self->viewed),
    };
}

bool base_is_short(const struct base *self)
{
    return smaller(base_room_free(&self->room), fresh_bytes(self)) < 2 * STORE_LOW_BYTES;
}

static size_t last_transaction(const struct base *self)
{
    MDB_envinfo info = {0};
    mdb_env_info(self->env, &info);
    return info.me_last_txnid;
}

/* Half of the free pages are tried, since a checkpoint also takes single pages out of the gaps. The
 * map cannot change under a view, so no gap counts from the first checkpoint after a view was
 * opened until it is closed. */
void base_measure_gaps(struct base *self)
{
    size_t id = last_transaction(self);
    uint64_t bytes = smaller(atomic_load(&self->unused) / 2, GAP_BYTES_MAX);
    uint64_t value_bytes = 0;
    if (id == self->gaps_id)
        return;
    pthread_mutex_lock(&self->view_lock);
    if (!atomic_load(&self->viewed) && base_is_short(self)) {
        int code =
            gaps_measure(self->env, self->tables[META], &self->read_lock, bytes, &value_bytes);
        if (code != 0)
            base_die(self, "its free pages cannot be measured", code);
        self->gaps_id = id;
    }
    pthread_mutex_unlock(&self->view_lock);
    atomic_store(&self->gap_value_bytes, value_bytes);
    atomic_store(&self->gap_bytes, value_bytes > 0 ? bytes : 0);
}
