/* Checkpoints, snapshots, and the room that they need: the checkpointer's thread. */
#include <errno.h>

#include "actors/storage/base_private.h"
#include "actors/os/crash.h"
#include "actors/storage/log/store.h"

enum {
    ROOM_EVERY = 16384, /* changes between checks of free space: LMDB may write before a commit */
};

/* --- room ------------------------------------------------------------------------------------- */

struct base_room_file base_sizes(const struct base *self)
{
    return (struct base_room_file){
        .page = self->interface.page_bytes,
        .tree = atomic_load(&self->tree),
        .runs = atomic_load(&self->run_bytes),
        .unused = atomic_load(atomic_load(&self->viewed) ? &self->unpinned : &self->unused)};
}

uint64_t base_need(void *base, size_t bytes, uint64_t *spare)
{
    const struct base_room_file file = base_sizes(base);
    return base_room_need(bytes, &file, spare);
}

uint64_t base_free_bytes(void *base)
{
    return base_room_free(&((const struct base *)base)->room);
}

/* --- checkpoints: the checkpointer's thread --------------------------------------------------- */

void base_begin(void *base)
{
    struct base *self = base;
    base_merge_pay_debt(self);
    base_begin_writing(self, false);
    base_drop_unfinished(self);
    if (self->expiry.changes != NULL)
        base_make_tables(self, EXPIRIES);
}

/* A key that follows the last one without a record between may be the highest of all. */
void base_put_in_tree(struct base *self, struct span key, struct span value, size_t leaf_bytes)
{
    if (self->code != 0)
        return;
    base_room_note_change(&self->room, key, value, leaf_bytes);
    if (value.size == 0)
        base_delete_record(self, self->target, key);
    else
        base_put_record(self, self->target, key, value,
                        self->room.ascending ? BASE_LAST
                        : leaf_bytes == 0    ? BASE_MAYBE_LAST
                                             : BASE_ANYWHERE);
    unsigned copies = self->target == self->current ? base_remove_from_runs(self, key) : 0;
    base_room_note_pages(&self->room, copies);
    base_merge_note_copies(self, copies);
    if (self->code == 0 && self->room.changes % ROOM_EVERY == 0 &&
        !base_room_suffices(&self->room, self->env, 0))
        self->code = ENOSPC;
}

void base_put(void *base, struct span key, struct span value)
{
    struct base *self = base;
    if (self->run.is_open)
        base_collect(self, key, value);
    else
        base_put_in_tree(self, key, value, self->room.page_bytes);
}

/* Commits a transaction that changes nothing. LMDB reuses freed pages only from the second
 * transaction after, and a nearly full disk needs them counted as free now. */
static void pass_room_on(struct base *self)
{
    if (!base_room_has_any(&self->room, self->env))
        return;
    base_begin_writing(self, false);
    base_put_record(self, META, span_text("current"), span_text(base_names[self->target]),
                    BASE_ANYWHERE);
    base_end_transaction(self);
}

void base_note_full(struct base *self, bool full)
{
    bool was_full = atomic_exchange(&self->full, full);
    atomic_fetch_add(&self->fillings, full && !was_full);
}

static enum wire_error end_writing(struct base *self)
{
    bool full = base_end_transaction(self);
    base_note_full(self, full);
    base_measure(self);
    if (full || base_is_short(self)) {
        pass_room_on(self);
        base_measure(self);
    }
    atomic_store(&self->unused, self->room.unused);
    atomic_store(&self->unpinned, self->room.usable);
    if (full)
        compaction_abandon(&self->compaction); /* the next try may need the copy's space */
    base_measure_gaps(self);
    return full ? WIRE_FULL : WIRE_OK;
}

/* Adds a record to META, if the disk has space for it and the rest of the transaction. */
static void put_beside(struct base *self, const char *name, struct span text)
{
    if (self->code == 0 && !base_room_suffices(&self->room, self->env, text.size))
        self->code = ENOSPC;
    base_put_record(self, META, span_text(name), text, BASE_ANYWHERE);
}

enum wire_error base_commit(void *base, struct span image)
{
    struct base *self = base;
    uint64_t run_bytes = self->run.is_open ? base_write_collected(self) : 0;
    base_expiry_write(self);
    put_beside(self, "image", image);
    atomic_store(&self->added, self->room.added);
    crash_at(CRASH_CHECKPOINT_BEFORE);
    enum wire_error error = end_writing(self);
    crash_at(CRASH_CHECKPOINT_AFTER);
    if (error == WIRE_OK)
        base_drop_aside(self);
    if (error == WIRE_OK && run_bytes > 0)
        base_merge_note_run(self, run_bytes);
    return error;
}

/* --- snapshots: the checkpointer's thread --------------------------------------------------------
 */

void base_stage(void *base, bool afresh)
{
    struct base *self = base;
    compaction_abandon(&self->compaction);
    base_begin_writing(self, true);
    if (afresh)
        base_empty_table(self, self->target);
}

enum wire_error base_stage_commit(void *base, struct span mark)
{
    struct base *self = base;
    put_beside(self, "mark", mark);
    crash_at(CRASH_STAGE_BEFORE);
    enum wire_error error = end_writing(self);
    crash_at(CRASH_STAGE_AFTER);
    return error;
}

struct buf *base_staged(void *base)
{
    struct base *self = base;
    base_begin_writing(self, true); /* a transaction of this thread; it changes nothing */
    if (self->code != 0)
        base_die(self, "cannot read", self->code);
    struct buf *mark = base_read_record(self, self->writer, "mark");
    mdb_txn_abort(self->writer);
    self->writer = NULL;
    return mark;
}

/* If there is no room for it, the old pairs stay in the staging table; base_sweep empties it at the
 * next start. */
void base_unstage(void *base)
{
    struct base *self = base;
    base_stage(self, true);
    base_delete_record(self, META, span_text("mark"));
    end_writing(self);
}

enum wire_error base_install(void *base, struct span image)
{
    struct base *self = base;
    compaction_abandon(&self->compaction);
    base_begin_writing(self, true);
    base_expiry_write(self);
    put_beside(self, "image", image);
    put_beside(self, "current", span_text(base_names[self->target]));
    base_delete_record(self, META, span_text("mark"));
    base_delete_record(self, META, span_text(RUNS_NAME));
    base_empty_table(self, RUNS);
    crash_at(CRASH_INSTALL_BEFORE);
    enum wire_error error = end_writing(self);
    crash_at(CRASH_INSTALL_AFTER);
    if (error == WIRE_OK) {
        self->merge.until = 0; /* the runs' numbers begin again */
        atomic_store(&self->merge.debt, 0);
        base_drop_aside(self);
        base_unstage(self); /* drops the old base's pairs */
    }
    return error;
}

void base_sweep(struct base *self)
{
    uint64_t left = 0;
    if (self->is_sorted) {
        base_measure(self);
        return;
    }
    base_begin_writing(self, true);
    if (self->code == 0)
        left = base_count(self, self->tables[self->target]);
    end_writing(self);
    struct buf *mark = base_staged(self);
    if (mark == NULL && left > 0)
        base_unstage(self);
    buf_unref(&mark);
}

/* --- beside sorted files: the checkpointer's thread ------------------------------------------- */

enum wire_error base_put_list(struct base *self, struct span list, struct span image)
{
    base_begin_writing(self, false);
    base_put_record(self, META, span_text(FILES_NAME), list, BASE_ANYWHERE);
    if (image.size > 0)
        base_put_record(self, META, span_text("image"), image, BASE_ANYWHERE);
    bool full = base_end_transaction(self);
    base_measure(self);
    return full ? WIRE_FULL : WIRE_OK;
}

/* The file's allocated space goes first, so that a full disk has room for the transaction. */
bool base_leave_tree(struct base *self)
{
    database_unreserve(self->env);
    base_begin_writing(self, false);
    base_delete_record(self, META, span_text(RUNS_NAME));
    bool full = base_end_transaction(self);
    base_measure(self);
    return !full;
}
