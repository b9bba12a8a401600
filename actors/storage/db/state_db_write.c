/* The one writer of the state's data.mdb: the open transaction, its first error, and each change of a
 * table. A change does nothing after an error. A compaction under way hears of every change here, and
 * would lose any other. The checkpointer's thread. */
#include <assert.h>
#include <errno.h>

#include "actors/storage/base_private.h"
#include "actors/storage/lmdb/lock.h"
#include "actors/storage/records/state_record.h"

bool base_is_full(int code)
{
    return code == MDB_MAP_FULL || code == ENOSPC || code == EDQUOT;
}

void base_begin_writing(struct base *self, bool staged)
{
    assert(self->writer == NULL);
    self->code = database_begin(self->env, &self->writer);
    if (self->code != 0)
        return;
    const enum table current = base_current(self, self->writer);
    self->target = !staged ? current : current == KV ? KV2 : KV;
    const uint64_t unused = database_unused(self->writer, self->tables, base_table_count(self));
    base_room_begin(&self->room, staged, mdb_txn_id(self->writer),
                    database_tree(self->writer, self->tables[self->target]) +
                        (staged ? 0 : atomic_load(&self->run_bytes)),
                    unused, atomic_load(&self->viewed));
    self->room.is_retry = !staged && atomic_load(&self->full);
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

/* --- changes ---------------------------------------------------------------------------------- */

/* A compaction copies META in its last step, and is abandoned before a snapshot is staged. */
static void note_change(struct base *self, enum table table, struct span key, size_t value_bytes)
{
    static const enum compaction_table large[BASE_TABLES] = {[KV] = COMPACTION_TREE,
                                                             [KV2] = COMPACTION_TREE,
                                                             [RUNS] = COMPACTION_RUNS,
                                                             [EXPIRIES] = COMPACTION_EXPIRIES};
    if (table != META)
        compaction_note(&self->compaction, large[table], key, value_bytes);
}

void base_put_record(struct base *self, enum table table, struct span key, struct span value,
                     enum base_place place)
{
    if (self->code != 0)
        return;
    const bool may_guard = table != META && base_has_format(self, WIRE_RECORD_FORMAT_EXPIRIES);
    const size_t size = state_record_size(value.size, may_guard);
    MDB_val at = database_val(key);
    MDB_val room = {.mv_size = size};
    note_change(self, table, key, value.size);
    self->code = mdb_put(self->writer, self->tables[table], &at, &room,
                         MDB_RESERVE | (place == BASE_ANYWHERE ? 0 : MDB_APPEND));
    if (self->code == MDB_KEYEXIST && place == BASE_MAYBE_LAST) {
        room = (MDB_val){.mv_size = size};
        self->code = mdb_put(self->writer, self->tables[table], &at, &room, MDB_RESERVE);
    }
    if (self->code == 0)
        state_record_write(table == RUNS ? runs_hashed_key(key) : key, value, room.mv_data, size);
}

void base_delete_record(struct base *self, enum table table, struct span key)
{
    MDB_val at = database_val(key);
    if (self->code != 0)
        return;
    note_change(self, table, key, 0);
    const int code = mdb_del(self->writer, self->tables[table], &at, NULL);
    self->code = code == MDB_NOTFOUND ? 0 : code;
}

int base_delete_from_runs(struct base *self, MDB_cursor *cursor, struct span stored_key)
{
    note_change(self, RUNS, stored_key, 0);
    return mdb_cursor_del(cursor, 0);
}

/* If a table has large values, LMDB reads its pages one by one to drop it. A scan fetches them sooner. */
void base_empty_table(struct base *self, enum table table)
{
    const MDB_dbi handle = self->tables[table];
    struct runs_cursor cursor;
    MDB_stat stat;
    compaction_abandon(&self->compaction);
    if (self->code != 0 || handle == 0)
        return;
    if (mdb_stat(self->writer, handle, &stat) == 0 && stat.ms_overflow_pages > 0) {
        int code = runs_cursor_open(&cursor, &(struct runs){.tree = handle}, self->writer,
                                    span_of(NULL, 0), false);
        for (; code == 0; code = runs_cursor_next(&cursor))
            (void)*(const volatile uint8_t *)cursor.heap[0].record.mv_data;
        runs_cursor_close(&cursor);
    }
    self->code = mdb_drop(self->writer, handle, 0);
}
