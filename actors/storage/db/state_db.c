#include "actors/storage/db/state_db.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "actors/os/disk.h"
#include "actors/storage/directory/aside.h"
#include "actors/storage/records/state_record.h"

const char *const state_db_names[STATE_DB_TABLES] = {
    [KV] = "kv", [KV2] = "kv2", [META] = "meta", [RUNS] = RUNS_NAME, [EXPIRIES] = EXPIRY_NAME};

/* --- records ---------------------------------------------------------------------------------- */

bool state_db_is_sound(const char *table, struct span key, struct span record)
{
    if (table != NULL && strcmp(table, RUNS_NAME) == 0)
        key = runs_hashed_key(key);
    return state_record_open(key, record, &(struct state_record){0});
}

struct span state_db_open_record(const struct state_db *self, struct span key, struct span record)
{
    struct state_record opened;
    if (!state_record_open(key, record, &opened))
        state_db_damaged(self, "the checksum of a record does not fit");
    return opened.value;
}

struct smr_weight state_db_weigh_record(const struct state_db *self, struct span key,
                                        struct span record)
{
    struct state_record opened;
    if (!state_record_open_head(key, record, &opened))
        state_db_damaged(self, "the checksum of a record does not fit");
    return smr_weight_of(opened.value, opened.hash);
}

struct span state_db_find(const struct state_db *self, MDB_txn *txn, MDB_dbi table, struct span key)
{
    MDB_val at = database_val(key), record;
    int code = mdb_get(txn, table, &at, &record);
    if (code == MDB_NOTFOUND)
        return (struct span){0};
    if (code != 0)
        state_db_die(self, "cannot read", code);
    return state_db_open_record(self, key, database_span(record));
}

struct buf *state_db_read_record(const struct state_db *self, MDB_txn *txn, const char *name)
{
    struct span value = state_db_find(self, txn, self->tables[META], span_text(name));
    return value.data == NULL ? NULL : buf_copy(value);
}

enum table state_db_current(const struct state_db *self, MDB_txn *txn)
{
    struct span word = state_db_find(self, txn, self->tables[META], span_text("current"));
    if (word.data == NULL)
        state_db_damaged(self, "the record that names the base is gone");
    return span_equal(word, span_text(state_db_names[KV2])) ? KV2 : KV;
}

MDB_txn *state_db_read(const struct state_db *self)
{
    MDB_txn *txn;
    const int code = mdb_txn_begin(self->env, NULL, MDB_RDONLY, &txn);
    if (code != 0)
        state_db_die(self, "cannot read", code);
    return txn;
}

struct buf *state_db_image(struct state_db *self)
{
    pthread_mutex_lock(&self->common->read_lock);
    MDB_txn *txn = state_db_read(self);
    struct buf *image = state_db_read_record(self, txn, "image");
    mdb_txn_abort(txn);
    pthread_mutex_unlock(&self->common->read_lock);
    return image;
}

/* --- open and close --------------------------------------------------------------------------- */

uint64_t state_db_count(const struct state_db *self, MDB_dbi table)
{
    MDB_stat stat;
    int code = mdb_stat(self->writer, table, &stat);
    if (code != 0)
        state_db_die(self, "cannot read", code);
    return stat.ms_entries;
}

static bool has_record(const struct state_db *self, const char *name)
{
    return state_db_find(self, self->writer, self->tables[META], span_text(name)).data != NULL;
}

/* A bit that flips in a key hides a record or a table, and then a state would pass for a new one.
 * So there must be no others than those that are known, and no pairs without an image. */
static bool is_whole(const struct state_db *self, MDB_dbi table_of_tables)
{
    bool has_image = has_record(self, "image");
    size_t found = (size_t)has_image + has_record(self, "current") + has_record(self, "mark") +
                   has_record(self, RUNS_NAME) + has_record(self, FILES_NAME);
    return state_db_count(self, table_of_tables) == state_db_table_count(self) &&
           state_db_count(self, self->tables[META]) == found &&
           (has_image ||
            state_db_count(self, self->tables[state_db_current(self, self->writer)]) == 0);
}

/* Before a snapshot was installed for the first time, earlier versions did not write down which
 * table is the base. */
static int name_base(struct state_db *self)
{
    if (!has_record(self, "current"))
        state_db_put(self, META, span_text("current"), span_text(state_db_names[KV]),
                     STATE_DB_ANYWHERE);
    return self->code;
}

static int open_tables(struct state_db *self)
{
    MDB_dbi table_of_tables;
    int code = database_begin(self->env, &self->writer);
    if (code != 0)
        return code;
    for (int i = 0; i < STATE_DB_TABLES && code == 0; i++)
        code = mdb_dbi_open(self->writer, state_db_names[i], i >= RUNS ? 0 : MDB_CREATE,
                            &self->tables[i]);
    if (code == 0 || code == MDB_NOTFOUND)
        code = mdb_dbi_open(self->writer, NULL, 0, &table_of_tables);
    if (code == 0)
        code = name_base(self);
    if (code == 0 && !is_whole(self, table_of_tables)) {
        snprintf(self->problem, sizeof self->problem,
                 "data.mdb is damaged: a table or record of it is not found");
        code = MDB_CORRUPTED;
    }
    MDB_txn *txn = self->writer;
    self->writer = NULL;
    if (code == 0)
        return database_commit(self->env, txn);
    mdb_txn_abort(txn);
    return code;
}

static int open_file(struct state_db *self)
{
    mdb_env_set_userctx(self->env, self);
    mdb_env_set_assert(self->env, state_db_on_assertion);
    switch (database_open(self->env, self->path, MDB_NOTLS | MDB_NORDAHEAD, self->problem,
                          sizeof self->problem)) {
    case WIRE_OK:
        return 0;
    case WIRE_FULL:
        return ENOSPC;
    case WIRE_DAMAGED:
        return MDB_CORRUPTED;
    default:
        return EIO;
    }
}

int state_db_open(struct state_db *self, struct common *common)
{
    const size_t size = strlen(common->directory) + sizeof "/state";
    *self = (struct state_db){.common = common,
                              .path = wire_alloc(size),
                              .reader_id = SIZE_MAX,
                              .has_aside = aside_is_there(common->directory)};
    snprintf(self->path, size, "%s/state", common->directory);
    if (mkdir(self->path, 0700) != 0 && errno != EEXIST)
        return errno;
    int code = mdb_env_create(&self->env);
    if (code == 0)
        code = mdb_env_set_mapsize(self->env, disk_fit_file_limit(STATE_DB_MAP_BYTES));
    if (code == 0)
        code = mdb_env_set_maxdbs(self->env, STATE_DB_TABLES);
    if (code == 0)
        code = open_file(self);
    return code == 0 ? open_tables(self) : code;
}

void state_db_close(struct state_db *self)
{
    compaction_end(&self->compaction);
    if (self->reader != NULL)
        mdb_txn_abort(self->reader);
    if (self->env != NULL)
        mdb_env_close(self->env);
    free(self->path);
}
