/* Writes checkpoints and snapshots to the sorted files, and commits their lists. The checkpointer's
 * thread. */
#include <assert.h>

#include "actors/os/crash.h"
#include "actors/storage/files/files_private.h"

#define STEP_EVERY WIRE_MS       /* while there is work */
#define LOOK_EVERY (5 * WIRE_MS) /* while scans may soon ask for a merge ... */
#define LOOK_FOR WIRE_SECOND     /* ... as they do after a checkpoint */

/* --- the disk --------------------------------------------------------------------------------- */

void files_damaged(const struct files *self)
{
    self->disk.ops->damaged(self->disk.self, "a sorted file of its state",
                            "the checksum of a record does not fit");
}

/* The tree is still the state during a conversion, which only begins again. */
static void report_damage(void *store, enum sorted_table_name table)
{
    const struct files *self = store;
    if (table == SORTED_EXPIRIES)
        self->disk.ops->note_lost_index(self->disk.self);
    else if (self->is_state)
        files_damaged(self);
}

static uint64_t room_for(void *store, enum sorted_need need)
{
    return files_room_for(store, need);
}

static enum wire_error create_file(void *store, uint64_t id, int *handle)
{
    const struct files *self = store;
    return self->disk.ops->create(self->disk.self, id, handle);
}

static enum wire_error append(void *store, int handle, uint64_t offset, struct span bytes)
{
    const struct files *self = store;
    return self->disk.ops->append(self->disk.self, handle, offset, bytes);
}

static enum wire_error close_file(void *store, int handle, bool keeps)
{
    const struct files *self = store;
    const enum wire_error error = self->disk.ops->close(self->disk.self, handle, keeps);
    if (self->crash_before == CRASH_CHECKPOINT_BEFORE)
        crash_at(CRASH_CHECKPOINT_PART);
    return error;
}

static enum wire_error map_file(void *store, uint64_t id, struct span *bytes)
{
    const struct files *self = store;
    return self->disk.ops->map(self->disk.self, id, bytes);
}

static void unmap_file(void *store, struct span bytes)
{
    const struct files *self = store;
    self->disk.ops->unmap(self->disk.self, bytes);
}

static void read_ahead(void *store, struct span bytes)
{
    const struct files *self = store;
    self->disk.ops->read_ahead(self->disk.self, bytes);
}

/* A merge on a short disk writes from the reserve, and could use it up between two looks of the
 * applier. So freed space goes there at once, before another program finds it. */
static void remove_file(void *store, uint64_t id)
{
    struct files *self = store;
    self->disk.ops->remove(self->disk.self, id, self->is_state);
    files_refill_reserve(self);
}

static void punch_file(void *store, uint64_t id, uint64_t offset, uint64_t bytes)
{
    struct files *self = store;
    self->disk.ops->punch(self->disk.self, id, offset, bytes);
    files_refill_reserve(self);
}

static enum wire_error store_list(struct files *self, const struct sorted_list *list,
                                  struct span image)
{
    struct wire_writer bytes = {0};
    sorted_list_encode(list, &bytes);
    const enum wire_error error =
        self->disk.ops->store(self->disk.self, wire_writer_span(&bytes), image);
    wire_writer_free(&bytes);
    return error;
}

static void show_readers(struct files *self, struct sorted_list *current,
                         struct sorted_list *committing)
{
    pthread_mutex_lock(&self->common->read_lock);
    self->current = current;
    self->committing = committing;
    pthread_mutex_unlock(&self->common->read_lock);
}

/* A conversion stores only its last list. Each crash point for "before" is followed by its "after". */
static enum wire_error commit_list(void *store, struct sorted_list *list, struct span image)
{
    struct files *self = store;
    if (!self->stores_lists)
        return WIRE_OK;
    assert(self->committing == NULL && /* invariant 2 */
           (self->current == NULL || list->facts.sequence > self->current->facts.sequence));
    enum wire_error error = self->disk.ops->flush_names(self->disk.self);
    if (self->crash_before != FILES_NO_CRASH)
        crash_at((enum crash_point)self->crash_before);
    show_readers(self, self->current, list);
    if (error == WIRE_OK)
        error = store_list(self, list, image);
    crash_at(self->crash_before == FILES_NO_CRASH ? CRASH_MERGE_STEP
                                                  : (enum crash_point)(self->crash_before + 1));
    show_readers(self, error == WIRE_OK ? list : self->current, NULL);
    return error;
}

const struct sorted_disk_ops files_sorted_disk_ops = {.room = room_for,
                                                      .create = create_file,
                                                      .append = append,
                                                      .close = close_file,
                                                      .map = map_file,
                                                      .unmap = unmap_file,
                                                      .remove = remove_file,
                                                      .punch = punch_file,
                                                      .commit = commit_list,
                                                      .read_ahead = read_ahead,
                                                      .damaged = report_damage};

/* --- checkpoints and snapshots ---------------------------------------------------------------- */

void files_measure(struct files *self)
{
    const struct sorted_list *list = sorted_newest(self->sorted);
    const struct sorted_figures figures = sorted_figures(self->sorted);
    assert(self->current == list); /* invariant 4 */
    atomic_store(&self->runs, list->tables[SORTED_PAIRS].count);
    atomic_store(&self->record_bytes, list->tables[SORTED_PAIRS].bytes);
    atomic_store(&self->live_bytes,
                 sorted_live_bytes(list->facts.state.pairs, list->facts.state.bytes));
    atomic_store(&self->index_bytes, list->tables[SORTED_EXPIRIES].bytes);
    atomic_store(&self->file_count, figures.file_count);
    atomic_store(&self->file_bytes, figures.file_bytes);
    atomic_store(&self->merged_bytes, figures.merged_bytes);
    atomic_store(&self->debt_bytes, figures.debt_bytes);
    atomic_store(&self->merge_room, figures.merge_room);
    atomic_store(&self->is_merging, figures.is_merging);
}

static enum wire_error end_change(struct files *self, enum wire_error error)
{
    self->crash_before = FILES_NO_CRASH;
    common_note_full(self->common, error != WIRE_OK);
    files_measure(self);
    return error == WIRE_OK ? WIRE_OK : WIRE_FULL;
}

void files_begin(void *store)
{
    struct files *self = store;
    assert(self->is_state); /* invariant 1 */
    sorted_begin(self->sorted, self->pairs, self->bytes);
    self->crash_before = CRASH_CHECKPOINT_BEFORE;
}

void files_put(void *store, struct span key, struct span value)
{
    sorted_put(((struct files *)store)->sorted, key, value);
}

enum wire_error files_commit(void *store, struct span image)
{
    struct files *self = store;
    const enum wire_error error =
        end_change(self, sorted_commit(self->sorted, self->expiries, image));
    self->expiries = NULL;
    self->busy_until = 0;
    if (error == WIRE_OK)
        self->disk.ops->note_whole(self->disk.self);
    return error;
}

void files_stage(void *store, bool afresh)
{
    sorted_stage(((struct files *)store)->sorted, afresh);
}

enum wire_error files_stage_commit(void *store, struct span mark)
{
    struct files *self = store;
    self->crash_before = CRASH_STAGE_BEFORE;
    return end_change(self, sorted_stage_commit(self->sorted, mark));
}

struct buf *files_staged(void *store)
{
    const struct span mark = sorted_newest(((struct files *)store)->sorted)->facts.mark;
    return mark.size == 0 ? NULL : buf_copy(mark);
}

enum wire_error files_install(void *store, struct span image)
{
    struct files *self = store;
    self->crash_before = CRASH_INSTALL_BEFORE;
    const enum wire_error error = end_change(self, sorted_install(self->sorted, image));
    if (error == WIRE_OK)
        self->disk.ops->note_whole(self->disk.self);
    return error;
}

void files_unstage(void *store)
{
    struct files *self = store;
    end_change(self, sorted_unstage(self->sorted));
}

/* --- between them ----------------------------------------------------------------------------- */

/* Returns true if scans have passed dead records since the last call, or paid for a merge. */
static bool take_waste(struct files *self)
{
    pthread_mutex_lock(&self->common->read_lock);
    const bool has_grown =
        sorted_take_waste(self->sorted, &self->waste) || self->waste.dead != self->dead_seen;
    self->dead_seen = self->waste.dead;
    pthread_mutex_unlock(&self->common->read_lock);
    return has_grown;
}

wire_time files_step(void *store, wire_time now)
{
    struct files *self = store;
    if (take_waste(self) || self->busy_until == 0)
        self->busy_until = now + LOOK_FOR;
    const enum wire_error error = sorted_step(self->sorted);
    files_measure(self);
    const wire_time tidy_at = self->disk.ops->tidy(self->disk.self, now);
    if (error == WIRE_OK)
        return now + STEP_EVERY;
    const bool looks = error == WIRE_NOT_FOUND && now < self->busy_until;
    return wire_time_min(now + (looks ? LOOK_EVERY : WIRE_SECOND), tidy_at);
}
