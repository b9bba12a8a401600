/* Checkpoints, snapshots, and the room that they need: the checkpointer's thread. */
#include <assert.h>
#include <errno.h>

#include "actors/storage/base_private.h"
#include "actors/os/crash.h"
#include "actors/storage/lock.h"
#include "actors/storage/store.h"

enum {
    ROOM_EVERY = 16384, /* changes between checks of free space: LMDB may write before a commit */
};

int base_delete_record(const struct base *self, MDB_dbi table, struct span key)
{
    MDB_val at = database_val(key);
    int code = mdb_del(self->writer, table, &at, NULL);
    return code == MDB_NOTFOUND ? 0 : code;
}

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

void base_begin_writing(struct base *self, bool staged)
{
    assert(self->writer == NULL);
    self->code = database_begin(self->env, &self->writer);
    if (self->code != 0)
        return;
    enum table current = base_current(self, self->writer);
    self->target = !staged ? current : current == KV ? KV2 : KV;
    uint64_t unused = database_unused(self->writer, self->tables, base_table_count(self));
    base_room_begin(&self->room, staged, mdb_txn_id(self->writer),
                    database_tree(self->writer, self->tables[self->target]) +
                        (staged ? 0 : atomic_load(&self->run_bytes)),
                    unused, atomic_load(&self->viewed));
    self->room.is_retry = !staged && atomic_load(&self->full);
}

/* Other threads can use a table only after the transaction that opened it, so it gets its own. */
void base_make_tables(struct base *self, enum table last)
{
    for (size_t next; self->code == 0 && (next = base_table_count(self)) <= last;) {
        MDB_dbi table;
        self->code = mdb_dbi_open(self->writer, base_names[next], MDB_CREATE, &table);
        if (base_end_transaction(self))
            return;
        pthread_mutex_lock(&self->view_lock);
        pthread_mutex_lock(&self->read_lock);
        self->tables[next] = table;
        pthread_mutex_unlock(&self->read_lock);
        pthread_mutex_unlock(&self->view_lock);
        base_begin_writing(self, false);
    }
}

void base_begin(void *base)
{
    struct base *self = base;
    base_merge_pay_debt(self);
    base_begin_writing(self, false);
    base_drop_unfinished(self);
    if (self->expiry.changes != NULL)
        base_make_tables(self, EXPIRIES);
}

/* A key that follows the last one without a record between may be the highest of all. Appending it
 * leaves full pages behind, where a split would leave them half empty. */
static int put_pair(const struct base *self, struct span key, struct span value, bool may_be_last)
{
    MDB_dbi table = self->tables[self->target];
    if (!self->room.ascending && !may_be_last)
        return base_put_record(self, table, key, value, 0);
    int code = base_put_record(self, table, key, value, MDB_APPEND);
    return code == MDB_KEYEXIST && !self->room.ascending
               ? base_put_record(self, table, key, value, 0)
               : code;
}

void base_put_in_tree(struct base *self, struct span key, struct span value, size_t leaf_bytes)
{
    if (self->code != 0)
        return;
    base_room_note_change(&self->room, key, value, leaf_bytes);
    compaction_note(&self->compaction, COMPACTION_TREE, key, value.size);
    self->code = value.size == 0 ? base_delete_record(self, self->tables[self->target], key)
                                 : put_pair(self, key, value, leaf_bytes == 0);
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

bool base_is_full(int code)
{
    return code == MDB_MAP_FULL || code == ENOSPC || code == EDQUOT;
}

bool base_end_transaction(struct base *self)
{
    MDB_txn *txn = self->writer;
    self->writer = NULL;
    if (self->code != 0 && txn != NULL) {
        mdb_txn_abort(txn);
    } else if (self->code == 0) {
        self->code = database_commit(self->env, txn);
        if (self->code != 0 && !base_is_full(self->code) && !database_is_damage(self->code))
            lock_note(LOCK_STATE_FAILED);
    }
    if (self->code != 0 && !base_is_full(self->code))
        base_die(self, "a checkpoint or snapshot cannot be written", self->code);
    return self->code != 0;
}

void base_commit_part(struct base *self)
{
    if (!base_end_transaction(self))
        base_begin_writing(self, false);
}

/* Commits a transaction that changes nothing. LMDB reuses freed pages only from the second
 * transaction after, and a nearly full disk needs them counted as free now. */
static void pass_room_on(struct base *self)
{
    if (!base_room_has_any(&self->room, self->env))
        return;
    base_begin_writing(self, false);
    if (self->code == 0)
        self->code = base_put_record(self, self->tables[META], span_text("current"),
                                     span_text(base_names[self->target]), 0);
    base_end_transaction(self);
}

static enum wire_error end_writing(struct base *self)
{
    bool full = base_end_transaction(self);
    bool was_full = atomic_exchange(&self->full, full);
    atomic_fetch_add(&self->fillings, full && !was_full);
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
    if (self->code == 0)
        self->code = base_put_record(self, self->tables[META], span_text(name), text, 0);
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

/* If a table has large values, LMDB reads its pages one by one to drop it. A scan fetches them sooner. */
static int drop_table(const struct base *self, MDB_dbi table)
{
    struct runs_cursor cursor;
    MDB_stat stat;
    if (mdb_stat(self->writer, table, &stat) == 0 && stat.ms_overflow_pages > 0) {
        int code = runs_cursor_open(&cursor, &(struct runs){.tree = table}, self->writer,
                                    span_of(NULL, 0), false);
        for (; code == 0; code = runs_cursor_next(&cursor))
            (void)*(const volatile uint8_t *)cursor.heap[0].record.mv_data;
        runs_cursor_close(&cursor);
    }
    return mdb_drop(self->writer, table, 0);
}

void base_stage(void *base, bool afresh)
{
    struct base *self = base;
    compaction_abandon(&self->compaction);
    base_begin_writing(self, true);
    if (self->code == 0 && afresh)
        self->code = drop_table(self, self->tables[self->target]);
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
    if (self->code == 0)
        self->code = base_delete_record(self, self->tables[META], span_text("mark"));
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
    if (self->code == 0)
        self->code = base_delete_record(self, self->tables[META], span_text("mark"));
    if (self->code == 0)
        self->code = base_delete_record(self, self->tables[META], span_text(RUNS_NAME));
    if (self->code == 0 && self->tables[RUNS] != 0)
        self->code = drop_table(self, self->tables[RUNS]);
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
    base_begin_writing(self, true);
    if (self->code == 0)
        left = base_count(self, self->tables[self->target]);
    end_writing(self);
    struct buf *mark = base_staged(self);
    if (mark == NULL && left > 0)
        base_unstage(self);
    buf_unref(&mark);
}
