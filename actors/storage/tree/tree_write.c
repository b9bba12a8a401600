/* Checkpoints, snapshots, and the room that they need: the checkpointer's thread. */
#include <errno.h>

#include "actors/storage/tree/tree_private.h"
#include "actors/os/crash.h"

enum {
    ROOM_EVERY = 16384, /* changes between checks of free space: LMDB may write before a commit */
};

/* --- room ------------------------------------------------------------------------------------- */

struct base_room_file tree_sizes(const struct tree *self)
{
    return (struct base_room_file){
        .page = self->page_bytes,
        .tree = atomic_load(&self->tree),
        .runs = atomic_load(&self->run_bytes),
        .unused = atomic_load(atomic_load(&self->db->viewed) ? &self->unpinned : &self->unused)};
}

uint64_t tree_need(void *tree, size_t bytes, uint64_t *spare)
{
    const struct base_room_file file = tree_sizes(tree);
    return base_room_need(bytes, &file, spare);
}

uint64_t tree_free_bytes(void *tree)
{
    return base_room_free(&((const struct tree *)tree)->room);
}

/* --- transactions ----------------------------------------------------------------------------- */

void tree_begin_writing(struct tree *self, bool staged)
{
    state_db_begin(self->db);
    if (self->db->code != 0)
        return;
    const enum table current = state_db_current(self->db, self->db->writer);
    self->target = !staged ? current : current == KV ? KV2 : KV;
    const uint64_t unused =
        database_unused(self->db->writer, self->db->tables, state_db_table_count(self->db));
    base_room_begin(&self->room, staged, mdb_txn_id(self->db->writer),
                    database_tree(self->db->writer, self->db->tables[self->target]) +
                        (staged ? 0 : atomic_load(&self->run_bytes)),
                    unused, atomic_load(&self->db->viewed));
    self->room.is_retry = !staged && atomic_load(&self->common->full);
}

void tree_commit_part(struct tree *self)
{
    if (!state_db_end(self->db))
        tree_begin_writing(self, false);
}

void tree_make_tables(struct tree *self, enum table last)
{
    while (self->db->code == 0 && state_db_table_count(self->db) <= last &&
           !state_db_add_table(self->db))
        tree_begin_writing(self, false);
}

/* --- checkpoints: the checkpointer's thread --------------------------------------------------- */

void tree_begin(void *tree)
{
    struct tree *self = tree;
    tree_merge_pay_debt(self);
    tree_begin_writing(self, false);
    tree_drop_unfinished(self);
    if (self->expiry.changes != NULL)
        tree_make_tables(self, EXPIRIES);
}

/* A key that follows the last one without a record between may be the highest of all. */
void tree_put_in_tree(struct tree *self, struct span key, struct span value, size_t leaf_bytes)
{
    if (self->db->code != 0)
        return;
    base_room_note_change(&self->room, key, value, leaf_bytes);
    if (value.size == 0)
        state_db_delete(self->db, self->target, key);
    else
        state_db_put(self->db, self->target, key, value,
                     self->room.ascending ? STATE_DB_LAST
                     : leaf_bytes == 0    ? STATE_DB_MAYBE_LAST
                                          : STATE_DB_ANYWHERE);
    unsigned copies = self->target == self->current ? tree_remove_from_runs(self, key) : 0;
    base_room_note_pages(&self->room, copies);
    tree_merge_note_copies(self, copies);
    if (self->db->code == 0 && self->room.changes % ROOM_EVERY == 0 &&
        !base_room_suffices(&self->room, self->db->env, 0))
        self->db->code = ENOSPC;
}

void tree_put(void *tree, struct span key, struct span value)
{
    struct tree *self = tree;
    if (self->run.is_open)
        tree_collect(self, key, value);
    else
        tree_put_in_tree(self, key, value, self->room.page_bytes);
}

/* Commits a transaction that changes nothing. LMDB reuses freed pages only from the second
 * transaction after, and a nearly full disk needs them counted as free now. */
static void pass_room_on(struct tree *self)
{
    if (!base_room_has_any(&self->room, self->db->env))
        return;
    tree_begin_writing(self, false);
    state_db_put(self->db, META, span_text("current"), span_text(state_db_names[self->target]),
                 STATE_DB_ANYWHERE);
    state_db_end(self->db);
}

static enum wire_error end_writing(struct tree *self)
{
    bool full = state_db_end(self->db);
    common_note_full(self->common, full);
    tree_measure(self);
    if (full || tree_is_short(self)) {
        pass_room_on(self);
        tree_measure(self);
    }
    atomic_store(&self->unused, self->room.unused);
    atomic_store(&self->unpinned, self->room.usable);
    if (full)
        compaction_abandon(&self->db->compaction); /* the next try may need the copy's space */
    tree_measure_gaps(self);
    return full ? WIRE_FULL : WIRE_OK;
}

/* Adds a record to META, if the disk has space for it and the rest of the transaction. */
static void put_beside(struct tree *self, const char *name, struct span text)
{
    if (self->db->code == 0 && !base_room_suffices(&self->room, self->db->env, text.size))
        self->db->code = ENOSPC;
    state_db_put(self->db, META, span_text(name), text, STATE_DB_ANYWHERE);
}

enum wire_error tree_commit(void *tree, struct span image)
{
    struct tree *self = tree;
    uint64_t run_bytes = self->run.is_open ? tree_write_collected(self) : 0;
    tree_expiry_write(self);
    put_beside(self, "image", image);
    atomic_store(&self->added, self->room.added);
    crash_at(CRASH_CHECKPOINT_BEFORE);
    enum wire_error error = end_writing(self);
    crash_at(CRASH_CHECKPOINT_AFTER);
    if (error == WIRE_OK)
        state_db_drop_aside(self->db);
    if (error == WIRE_OK && run_bytes > 0)
        tree_merge_note_run(self, run_bytes);
    return error;
}

/* --- snapshots: the checkpointer's thread --------------------------------------------------------
 */

void tree_stage(void *tree, bool afresh)
{
    struct tree *self = tree;
    compaction_abandon(&self->db->compaction);
    tree_begin_writing(self, true);
    if (afresh)
        state_db_empty_table(self->db, self->target);
}

enum wire_error tree_stage_commit(void *tree, struct span mark)
{
    struct tree *self = tree;
    put_beside(self, "mark", mark);
    crash_at(CRASH_STAGE_BEFORE);
    enum wire_error error = end_writing(self);
    crash_at(CRASH_STAGE_AFTER);
    return error;
}

struct buf *tree_staged(void *tree)
{
    struct tree *self = tree;
    tree_begin_writing(self, true); /* a transaction of this thread; it changes nothing */
    if (self->db->code != 0)
        state_db_die(self->db, "cannot read", self->db->code);
    struct buf *mark = state_db_read_record(self->db, self->db->writer, "mark");
    mdb_txn_abort(self->db->writer);
    self->db->writer = NULL;
    return mark;
}

/* If there is no room for it, the old pairs stay in the staging table; tree_sweep empties it at the
 * next start. */
void tree_unstage(void *tree)
{
    struct tree *self = tree;
    tree_stage(self, true);
    state_db_delete(self->db, META, span_text("mark"));
    end_writing(self);
}

enum wire_error tree_install(void *tree, struct span image)
{
    struct tree *self = tree;
    compaction_abandon(&self->db->compaction);
    tree_begin_writing(self, true);
    tree_expiry_write(self);
    put_beside(self, "image", image);
    put_beside(self, "current", span_text(state_db_names[self->target]));
    state_db_delete(self->db, META, span_text("mark"));
    state_db_delete(self->db, META, span_text(RUNS_NAME));
    state_db_empty_table(self->db, RUNS);
    crash_at(CRASH_INSTALL_BEFORE);
    enum wire_error error = end_writing(self);
    crash_at(CRASH_INSTALL_AFTER);
    if (error == WIRE_OK) {
        self->merge.until = 0; /* the runs' numbers begin again */
        atomic_store(&self->merge.debt, 0);
        state_db_drop_aside(self->db);
        tree_unstage(self); /* drops the old base's pairs */
    }
    return error;
}

void tree_sweep(struct tree *self)
{
    uint64_t left = 0;
    tree_begin_writing(self, true);
    if (self->db->code == 0)
        left = state_db_count(self->db, self->db->tables[self->target]);
    end_writing(self);
    struct buf *mark = tree_staged(self);
    if (mark == NULL && left > 0)
        tree_unstage(self);
    buf_unref(&mark);
}
