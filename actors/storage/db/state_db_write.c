/* The one writer of the state's data.mdb: the open transaction, its first error, and each change of a
 * table. A change does nothing after an error. A compaction under way hears of every change here, and
 * would lose any other. The checkpointer's thread. */
#include <assert.h>
#include <errno.h>

#include "actors/storage/db/state_db.h"
#include "actors/storage/lmdb/lock.h"
#include "actors/storage/records/state_record.h"

bool state_db_is_full(int code)
{
    return code == MDB_MAP_FULL || code == ENOSPC || code == EDQUOT;
}

void state_db_begin(struct state_db *self)
{
    assert(self->writer == NULL);
    self->code = database_begin(self->env, &self->writer);
}

bool state_db_end(struct state_db *self)
{
    MDB_txn *txn = self->writer;
    self->writer = NULL;
    if (self->code != 0 && txn != NULL) {
        mdb_txn_abort(txn);
    } else if (self->code == 0) {
        self->code = database_commit(self->env, txn);
        if (self->code != 0 && !state_db_is_full(self->code) && !database_is_damage(self->code))
            lock_note(LOCK_STATE_FAILED);
    }
    if (self->code != 0 && !state_db_is_full(self->code))
        state_db_die(self, "a checkpoint or snapshot cannot be written", self->code);
    return self->code != 0;
}

/* Other threads can use a table only after the transaction that opened it, so it gets its own. */
bool state_db_add_table(struct state_db *self)
{
    const size_t next = state_db_table_count(self);
    MDB_dbi table;
    self->code = mdb_dbi_open(self->writer, state_db_names[next], MDB_CREATE, &table);
    if (state_db_end(self))
        return true;
    pthread_mutex_lock(&self->common->view_lock);
    pthread_mutex_lock(&self->common->read_lock);
    self->tables[next] = table;
    pthread_mutex_unlock(&self->common->read_lock);
    pthread_mutex_unlock(&self->common->view_lock);
    return false;
}

/* --- changes ---------------------------------------------------------------------------------- */

/* A compaction copies META in its last step, and is abandoned before a snapshot is staged. */
static void note_change(struct state_db *self, enum table table, struct span key,
                        size_t value_bytes)
{
    static const enum compaction_table large[STATE_DB_TABLES] = {[KV] = COMPACTION_TREE,
                                                                 [KV2] = COMPACTION_TREE,
                                                                 [RUNS] = COMPACTION_RUNS,
                                                                 [EXPIRIES] = COMPACTION_EXPIRIES};
    if (table != META)
        compaction_note(&self->compaction, large[table], key, value_bytes);
}

void state_db_put(struct state_db *self, enum table table, struct span key, struct span value,
                  enum state_db_place place)
{
    if (self->code != 0)
        return;
    const bool may_guard =
        table != META && common_has_format(self->common, WIRE_RECORD_FORMAT_EXPIRIES);
    const size_t size = state_record_size(value.size, may_guard);
    MDB_val at = database_val(key);
    MDB_val room = {.mv_size = size};
    note_change(self, table, key, value.size);
    self->code = mdb_put(self->writer, self->tables[table], &at, &room,
                         MDB_RESERVE | (place == STATE_DB_ANYWHERE ? 0 : MDB_APPEND));
    if (self->code == MDB_KEYEXIST && place == STATE_DB_MAYBE_LAST) {
        room = (MDB_val){.mv_size = size};
        self->code = mdb_put(self->writer, self->tables[table], &at, &room, MDB_RESERVE);
    }
    if (self->code == 0)
        state_record_write(table == RUNS ? runs_hashed_key(key) : key, value, room.mv_data, size);
}

void state_db_delete(struct state_db *self, enum table table, struct span key)
{
    MDB_val at = database_val(key);
    if (self->code != 0)
        return;
    note_change(self, table, key, 0);
    const int code = mdb_del(self->writer, self->tables[table], &at, NULL);
    self->code = code == MDB_NOTFOUND ? 0 : code;
}

int state_db_delete_from_runs(struct state_db *self, MDB_cursor *cursor, struct span stored_key)
{
    note_change(self, RUNS, stored_key, 0);
    return mdb_cursor_del(cursor, 0);
}

/* If a table has large values, LMDB reads its pages one by one to drop it. A scan fetches them sooner. */
void state_db_empty_table(struct state_db *self, enum table table)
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

enum wire_error state_db_put_list(struct state_db *self, struct span list, struct span image)
{
    state_db_begin(self);
    state_db_put(self, META, span_text(FILES_NAME), list, STATE_DB_ANYWHERE);
    if (image.size > 0)
        state_db_put(self, META, span_text("image"), image, STATE_DB_ANYWHERE);
    return state_db_end(self) ? WIRE_FULL : WIRE_OK;
}
