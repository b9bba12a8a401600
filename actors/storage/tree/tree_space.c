/* The space that the state's file can count on: what it has allocated in advance, what the disk and
 * the map leave it, and which values fit into its free pages. The applier admits writes by it
 * (smr/applier/applier_room.c). */
#include "actors/storage/tree/tree_private.h"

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

void tree_note_allocated(struct tree *self)
{
    uint64_t in_map = self->map_bytes - database_extent(self->db->env);
    uint64_t reserved = smaller(database_reserved(self->db->env), in_map);
    atomic_store(&self->reserved, reserved);
    atomic_store(&self->room.bytes_max,
                 atomic_load(&self->common->is_at_quota) ? 0 : in_map - reserved);
}

/* The less the disk has, the less the file takes: all that the checkpoint may write; or what its
 * free pages may not hold, while the logs keep the space that they need to take writes; or the
 * floor. */
uint64_t tree_reserve(void *tree, uint64_t bytes)
{
    struct tree *self = tree;
    const struct base_room_file file = tree_sizes(self);
    uint64_t beyond_unused = in_steps(base_room_to_reserve(bytes, &file));
    atomic_store(&self->common->kept_bytes, 2 * bytes);
    bool is_given = database_reserve(self->db->env, FLOOR_BYTES, STORE_START_BYTES) &&
                    database_reserve(self->db->env, beyond_unused, 2 * STORE_LOW_BYTES) &&
                    database_reserve(self->db->env, in_steps(2 * bytes), AMPLE_BYTES);
    atomic_store(&self->common->is_at_quota, !is_given);
    tree_note_allocated(self);
    return atomic_load(&self->reserved);
}

static uint64_t fresh_bytes(const struct tree *self)
{
    uint64_t in_map = self->map_bytes - self->map_bytes / MAP_SHARE;
    in_map -= smaller(in_map, atomic_load(&self->extent));
    return smaller(base_room_free(&self->room) + atomic_load(&self->reserved), in_map);
}

struct smr_base_space tree_space(void *tree, uint64_t bytes)
{
    const struct tree *self = tree;
    const struct base_room_file file = tree_sizes(self);
    return (struct smr_base_space){
        .checkpoint_bytes = base_room_pages(bytes, &file),
        .fresh_bytes = fresh_bytes(self),
        .reusable_bytes = file.unused / 2,
        .gap_bytes = atomic_load(&self->gap_bytes),
        .gap_value_bytes = atomic_load(&self->gap_value_bytes),
        .small_value_bytes = self->page_bytes - SMR_BASE_VALUE_HEAD_BYTES,
        .is_viewed = atomic_load(&self->db->viewed),
    };
}

bool tree_is_short(const struct tree *self)
{
    return smaller(base_room_free(&self->room), fresh_bytes(self)) < 2 * STORE_LOW_BYTES;
}

/* --- gaps -------------------------------------------------------------------------------------- */

/* Other threads hold read_lock while they use the map. */
static int set_map(struct tree *self, size_t bytes)
{
    pthread_mutex_lock(&self->common->read_lock);
    int code = mdb_env_set_mapsize(self->db->env, bytes);
    pthread_mutex_unlock(&self->common->read_lock);
    return code;
}

/* Returns 0 if values of that size fit, MDB_MAP_FULL if they do not, or another code of LMDB. */
static int try_size(const struct tree *self, uint64_t total_bytes, size_t value_bytes)
{
    MDB_txn *txn = NULL;
    int code = database_begin(self->db->env, &txn);
    for (uint64_t put = 0; code == 0 && put < total_bytes; put += value_bytes) {
        MDB_val key = {.mv_size = sizeof put, .mv_data = &put};
        MDB_val value = {.mv_size = value_bytes};
        code = mdb_put(txn, self->db->tables[META], &key, &value, MDB_RESERVE);
    }
    database_close(NULL, txn);
    return code;
}

/* Sets *value_bytes to the largest size at which values of `total_bytes` together fit; 0: not even
 * single pages do. It is a binary search that begins with the largest value, which most files take. */
static int search(const struct tree *self, uint64_t total_bytes, uint64_t *value_bytes)
{
    size_t page_bytes = self->room.page_bytes;
    size_t fitting = 0;
    size_t too_many = (size_t)WIRE_VALUE_BYTES_MAX / page_bytes + 2;
    for (size_t pages = too_many - 1; pages > fitting; pages = (fitting + too_many) / 2) {
        int code = try_size(self, total_bytes, pages * page_bytes - SMR_BASE_VALUE_HEAD_BYTES);
        if (code == 0)
            fitting = pages;
        else if (code == MDB_MAP_FULL)
            too_many = pages;
        else
            return code;
    }
    *value_bytes = fitting == 0 ? 0 : fitting * page_bytes - SMR_BASE_VALUE_HEAD_BYTES;
    return 0;
}

/* A value that is larger than a page needs adjacent pages, and LMDB does not tell how its free
 * pages lie. So a trial asks it: the map is made as small as the file, a transaction puts values
 * until LMDB says MDB_MAP_FULL, and that transaction is aborted. Nothing is written. */
static uint64_t largest_fitting(struct tree *self, uint64_t total_bytes)
{
    uint64_t value_bytes = 0;
    int code = set_map(self, database_extent(self->db->env));
    if (code == 0)
        code = search(self, total_bytes, &value_bytes);
    if (code == 0)
        code = set_map(self, self->map_bytes);
    if (code != 0)
        state_db_die(self->db, "its free pages cannot be measured", code);
    return value_bytes;
}

static size_t last_transaction(const struct tree *self)
{
    MDB_envinfo info = {0};
    mdb_env_info(self->db->env, &info);
    return info.me_last_txnid;
}

/* Half of the free pages are tried, since a checkpoint also takes single pages out of the gaps. The
 * map cannot change under a view, so no gap counts from the first checkpoint after a view was
 * opened until it is closed. */
void tree_measure_gaps(struct tree *self)
{
    size_t id = last_transaction(self);
    uint64_t bytes = smaller(atomic_load(&self->unused) / 2, GAP_BYTES_MAX);
    uint64_t value_bytes = 0;
    if (id == self->gaps_id)
        return;
    pthread_mutex_lock(&self->common->view_lock);
    if (!atomic_load(&self->db->viewed) && tree_is_short(self)) {
        value_bytes = largest_fitting(self, bytes);
        self->gaps_id = id;
    }
    pthread_mutex_unlock(&self->common->view_lock);
    atomic_store(&self->gap_value_bytes, value_bytes);
    atomic_store(&self->gap_bytes, value_bytes > 0 ? bytes : 0);
}
