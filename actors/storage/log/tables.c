#include "actors/storage/log/tables.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

#include "actors/os/crash.h"
#include "actors/storage/lmdb/database.h"
#include "actors/os/thread.h"
#include "wire/base/hash.h"

enum { LATE = 12 }; /* times that a change waits to be asked for, where there is no thread */

/* --- records ------------------------------------------------------------------------------------
 */

MDB_val tables_key(wire_slot slot, uint8_t bytes[TABLES_KEY_BYTES])
{
    for (int i = 0; i < TABLES_KEY_BYTES; i++)
        bytes[i] = (uint8_t)(slot >> (8 * (TABLES_KEY_BYTES - 1 - i)));
    return (MDB_val){.mv_size = TABLES_KEY_BYTES, .mv_data = bytes};
}

bool tables_slot_of(const MDB_val *key, wire_slot *slot)
{
    const uint8_t *bytes = key->mv_data;
    *slot = 0;
    for (size_t i = 0; i < TABLES_KEY_BYTES && key->mv_size == TABLES_KEY_BYTES; i++)
        *slot = *slot << 8 | bytes[i];
    return *slot > 0;
}

bool tables_is_sound(const char *table, struct span key, struct span value)
{
    MDB_val at = {.mv_size = key.size, .mv_data = (void *)(uintptr_t)key.data};
    struct wire_slot_record record;
    struct wire_place_3 place;
    wire_slot slot;
    if (strcmp(table, "log") != 0)
        return true;
    return tables_slot_of(&at, &slot) && (wire_place_3_decode(value, &place) ||
                                          wire_slot_record_decode(value, slot, &record) == WIRE_OK);
}

uint64_t tables_checksum(const uint8_t prefix[WIRE_SLOT_RECORD_PREFIX])
{
    uint64_t checksum = wire_get_u64(prefix + WIRE_SLOT_RECORD_CHECKSUM);
    return checksum == 0 ? 1 : checksum;
}

static MDB_val name_of(const char *name)
{
    return (MDB_val){.mv_size = strlen(name), .mv_data = (void *)(uintptr_t)name};
}

int tables_get_meta(MDB_txn *txn, MDB_dbi meta, const char *name, struct wire_writer *out)
{
    MDB_val key = name_of(name), value;
    int code = mdb_get(txn, meta, &key, &value);
    if (code == 0)
        wire_write_raw(out, span_of(value.mv_data, value.mv_size));
    return code;
}

int tables_put_meta(MDB_txn *txn, MDB_dbi meta, const char *name, struct span bytes)
{
    MDB_val key = name_of(name);
    MDB_val value = {.mv_size = bytes.size, .mv_data = (void *)(uintptr_t)bytes.data};
    return mdb_put(txn, meta, &key, &value, 0);
}

int tables_put_state(MDB_txn *txn, MDB_dbi meta, const struct wire_hard_state *state)
{
    struct wire_writer record = {0};
    wire_hard_state_encode(state, &record);
    int code = tables_put_meta(txn, meta, "hard_state", wire_writer_span(&record));
    wire_writer_free(&record);
    return code;
}

int tables_put_mark(MDB_txn *txn, MDB_dbi meta, const struct wire_mark *mark)
{
    struct wire_writer record = {0};
    wire_mark_encode(mark, &record);
    int code = tables_put_meta(txn, meta, "journal", wire_writer_span(&record));
    wire_writer_free(&record);
    return code;
}

/* --- one change ------------------------------------------------------------------------------- */

static int put_record(const struct tables *self, MDB_txn *txn, const struct tables_record *record,
                      wire_slot *highest)
{
    uint8_t bytes[TABLES_KEY_BYTES];
    MDB_val key = tables_key(record->slot, bytes);
    MDB_val value = {.mv_size = WIRE_SLOT_RECORD_PREFIX + record->batch->size};
    compaction_note(self->compaction, COMPACTION_TREE, span_of(bytes, sizeof bytes), value.mv_size);
    bool is_last = record->slot > *highest; /* past the end LMDB fills its pages whole */
    int code = mdb_put(txn, self->log, &key, &value, MDB_RESERVE | (is_last ? MDB_APPEND : 0));
    if (code != 0)
        return code;
    uint8_t *to = value.mv_data;
    memcpy(to, record->prefix, WIRE_SLOT_RECORD_PREFIX);
    memcpy(to + WIRE_SLOT_RECORD_PREFIX, record->batch->data, record->batch->size);
    if (is_last)
        *highest = record->slot;
    return 0;
}

/* The pages of slots that went are used again by the slots to come, so the file stops growing. */
static int delete_lowest(const struct tables *self, MDB_txn *txn, size_t count)
{
    MDB_cursor *cursor;
    MDB_val key, value;
    int code = mdb_cursor_open(txn, self->log, &cursor);
    if (code != 0)
        return code;
    for (; code == 0 && count > 0; count--) {
        code = mdb_cursor_get(cursor, &key, &value, MDB_FIRST);
        if (code != 0)
            break;
        compaction_note(self->compaction, COMPACTION_TREE, span_of(key.mv_data, key.mv_size), 0);
        code = mdb_cursor_del(cursor, 0);
    }
    mdb_cursor_close(cursor);
    return code == MDB_NOTFOUND ? MDB_CORRUPTED : code;
}

static int write_all(const struct tables *self, MDB_txn *txn, const struct tables_change *change)
{
    wire_slot highest = change->highest;
    int code = delete_lowest(self, txn, change->delete_count);
    for (size_t i = 0; i < change->record_count && code == 0; i++)
        code = put_record(self, txn, &change->records[i], &highest);
    if (code == 0 && change->has_state)
        code = tables_put_state(txn, self->meta, &change->state);
    return code == 0 ? tables_put_mark(txn, self->meta, &change->mark) : code;
}

int tables_write(const struct tables *self, const struct tables_change *change)
{
    MDB_txn *txn;
    crash_at(CRASH_TABLES_BEFORE);
    int code = database_begin(self->env, &txn);
    if (code != 0)
        return code;
    code = write_all(self, txn, change);
    if (code == 0)
        code = database_commit(self->env, txn);
    else
        mdb_txn_abort(txn); /* after a failed put nothing else may be done with it */
    crash_at(CRASH_TABLES_AFTER);
    return code;
}

void tables_change_free(struct tables_change *change)
{
    for (size_t i = 0; i < change->record_count; i++)
        buf_unref(&change->records[i].batch);
    free(change->records);
    *change = (struct tables_change){0};
}

/* --- the thread ------------------------------------------------------------------------------- */

struct tables_writer {
    const struct tables *tables;        /* whose */
    pthread_t thread;                   /* runs unless the tables are `alone` */
    pthread_mutex_t lock;               /* guards what follows */
    pthread_cond_t turn;                /* some of it has changed */
    const struct tables_change *change; /* to be written; NULL: nothing */
    bool is_done;                       /* it was */
    int code;                           /* with that result */
    int asked;                          /* times, where there is no thread */
    bool ends;                          /* the thread is to end */
};

static void *write_changes(void *context)
{
    struct tables_writer *self = context;
    prctl(PR_SET_NAME, "tables");
    pthread_mutex_lock(&self->lock);
    while (!self->ends || (self->change != NULL && !self->is_done)) {
        if (self->change == NULL || self->is_done) {
            pthread_cond_wait(&self->turn, &self->lock);
            continue;
        }
        pthread_mutex_unlock(&self->lock);
        int code = tables_write(self->tables, self->change);
        pthread_mutex_lock(&self->lock);
        self->code = code;
        self->is_done = true;
        pthread_cond_broadcast(&self->turn);
    }
    pthread_mutex_unlock(&self->lock);
    return NULL;
}

static struct tables_writer *writer_of(struct tables *self)
{
    if (self->writer != NULL)
        return self->writer;
    self->writer = wire_calloc(1, sizeof *self->writer);
    self->writer->tables = self;
    pthread_mutex_init(&self->writer->lock, NULL);
    pthread_cond_init(&self->writer->turn, NULL);
    self->alone = self->alone || thread_begin(&self->writer->thread, write_changes, self->writer) !=
                                     0; /* without a thread it goes on, slower */
    return self->writer;
}

void tables_begin(struct tables *self, const struct tables_change *change)
{
    struct tables_writer *writer = writer_of(self);
    pthread_mutex_lock(&writer->lock);
    assert(writer->change == NULL);
    writer->change = change;
    writer->is_done = false;
    writer->asked = 0;
    pthread_cond_broadcast(&writer->turn);
    pthread_mutex_unlock(&writer->lock);
}

bool tables_end(struct tables *self, bool wait, int *code)
{
    struct tables_writer *writer = self->writer;
    pthread_mutex_lock(&writer->lock);
    assert(writer->change != NULL);
    if (self->alone && (wait || ++writer->asked == LATE)) {
        writer->code = tables_write(self, writer->change);
        writer->is_done = true;
    }
    while (wait && !writer->is_done)
        pthread_cond_wait(&writer->turn, &writer->lock);
    bool is_done = writer->is_done;
    if (is_done) {
        *code = writer->code;
        writer->change = NULL;
    }
    pthread_mutex_unlock(&writer->lock);
    return is_done;
}

void tables_close(struct tables *self)
{
    struct tables_writer *writer = self->writer;
    self->writer = NULL;
    if (writer == NULL)
        return;
    pthread_mutex_lock(&writer->lock);
    writer->ends = true;
    pthread_cond_broadcast(&writer->turn);
    pthread_mutex_unlock(&writer->lock);
    if (!self->alone)
        pthread_join(writer->thread, NULL);
    pthread_mutex_destroy(&writer->lock);
    pthread_cond_destroy(&writer->turn);
    free(writer);
}
