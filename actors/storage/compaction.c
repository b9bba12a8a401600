#include "actors/storage/compaction.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "actors/os/crash.h"
#include "actors/os/disk.h"
#include "actors/storage/store.h"
#include "actors/os/thread.h"
#include "wire/cli/say.h"

#define LOOK_EVERY WIRE_SECOND    /* while there is nothing to copy */
#define STEP_EVERY (20 * WIRE_MS) /* while there is */

enum {
    MEGABYTE = 1000 * 1000,
    RECORD_BYTES = 256,        /* a step counts this overhead for each record */
    LAST_BYTES = 1024 * 1024,  /* disk space that even the smallest copy leaves free */
    COPY_SLACK_BYTES = 131072, /* of a copy: LMDB's own pages */
};

/* --- when -------------------------------------------------------------------------------------- */

/* A copy leaves the logs on its disk the space that they need to go on. A copy of a single step may
 * take more, since it frees the old file at once. */
static uint64_t bytes_to_leave(const struct compaction_file *file)
{
    return file->copy_bytes <= file->step_bytes ? LAST_BYTES
                                                : STORE_RESERVE_BYTES + (uint64_t)WIRE_SPARED_BYTES;
}

/* Free pages inside its files let a replica take writes on a disk that would otherwise count as
 * full. So a file is not compacted if the disk would still be nearly full afterwards. */
static bool is_worth_it(const struct compaction_file *file, uint64_t free_bytes)
{
    uint64_t bytes = database_extent(*file->env);
    if (bytes <= file->limit_bytes || bytes <= file->copy_bytes)
        return false;
    return free_bytes >= 2 * STORE_LOW_BYTES ||
           free_bytes + (bytes - file->copy_bytes) >= 2 * STORE_LOW_BYTES;
}

static bool is_due(struct compaction *self, const struct compaction_file *file, wire_time now)
{
    uint64_t free_bytes = disk_free_bytes(file->directory);
    uint64_t need = file->copy_bytes + COPY_SLACK_BYTES + bytes_to_leave(file);
    if (!is_worth_it(file, free_bytes)) {
        self->begin_at = 0;
        return false;
    }
    if (self->begin_at == 0)
        self->begin_at = now + COMPACTION_PATIENCE;
    if (now < self->begin_at)
        return false;
    if (free_bytes < need && !self->said_wait)
        wire_say("'%s/data.mdb' can shrink from %" PRIu64 " MB to about %" PRIu64
                 " MB once %" PRIu64 " MB are free on the disk; new data reuse its free pages",
                 file->directory, database_extent(*file->env) / MEGABYTE,
                 file->copy_bytes / MEGABYTE, need / MEGABYTE + 1);
    self->said_wait = free_bytes < need;
    return free_bytes >= need;
}

/* --- copying ----------------------------------------------------------------------------------- */

/* One transaction on each file. */
struct step {
    MDB_txn *reader; /* of the old file */
    MDB_txn *writer; /* of the copy */
};

static int begin_step(const struct compaction *self, const struct compaction_file *file,
                      struct step *step)
{
    int code = mdb_txn_begin(*file->env, NULL, MDB_RDONLY, &step->reader);
    return code == 0 ? mdb_txn_begin(self->copy, NULL, 0, &step->writer) : code;
}

/* Flushes the copy each time, so that the last step has little to flush. */
static int end_step(const struct compaction *self, const struct step *step, int code)
{
    database_close(NULL, step->reader);
    if (code == 0)
        return database_commit(self->copy, step->writer);
    database_close(NULL, step->writer);
    return code;
}

static int copy_changed(struct compaction *self, const struct step *step, MDB_dbi table)
{
    struct wire_reader keys = wire_reader_of(wire_writer_span(&self->changed));
    int code = 0;
    while (code == 0 && wire_read_more(&keys)) {
        struct span name = wire_read_bin(&keys, WIRE_KEY_BYTES_MAX);
        MDB_val key = {.mv_size = name.size, .mv_data = (void *)(uintptr_t)name.data};
        MDB_val value;
        code = mdb_get(step->reader, table, &key, &value);
        if (code == 0)
            code = mdb_put(step->writer, self->table, &key, &value, 0);
        else if (code == MDB_NOTFOUND)
            code = mdb_del(step->writer, self->table, &key, NULL);
        code = code == MDB_NOTFOUND ? 0 : code;
    }
    wire_writer_clear(&self->changed);
    return code;
}

static struct span copied_key(const struct compaction *self)
{
    return span_of(self->key, self->key_size);
}

/* Moves the cursor to the first record that is not copied yet. */
static int seek(struct compaction *self, MDB_cursor *cursor, MDB_val *key, MDB_val *value)
{
    *key = (MDB_val){.mv_size = self->key_size, .mv_data = self->key};
    int code = mdb_cursor_get(cursor, key, value, self->key_size == 0 ? MDB_FIRST : MDB_SET_RANGE);
    if (code == 0 && span_equal(span_of(key->mv_data, key->mv_size), copied_key(self)))
        code = mdb_cursor_get(cursor, key, value, MDB_NEXT);
    return code;
}

/* Copies about so many bytes more of the large table. MDB_NOTFOUND: it has reached the end. Records
 * keep their checksums, so a damaged one is still recognised in the copy. */
static int copy_more(struct compaction *self, const struct step *step, MDB_dbi table,
                     uint64_t bytes)
{
    MDB_cursor *cursor;
    MDB_val key;
    MDB_val value;
    int code = mdb_cursor_open(step->reader, table, &cursor);
    if (code != 0)
        return code;
    code = seek(self, cursor, &key, &value);
    for (uint64_t copied = 0; code == 0 && copied < bytes;) {
        code = mdb_put(step->writer, self->table, &key, &value, MDB_APPEND);
        if (code != 0)
            break;
        assert(key.mv_size <= sizeof self->key); /* LMDB has taken it */
        memcpy(self->key, key.mv_data, key.mv_size);
        self->key_size = key.mv_size;
        copied += key.mv_size + value.mv_size + RECORD_BYTES;
        code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
    }
    mdb_cursor_close(cursor);
    return code;
}

/* A step also copies as much as was written ahead of it, so that it catches up under any load. */
static int copy_step(struct compaction *self, const struct compaction_file *file, bool *caught_up)
{
    struct step step = {0};
    MDB_dbi table = file->tables[file->large];
    int code = begin_step(self, file, &step);
    if (code == 0)
        code = mdb_dbi_open(step.writer, file->names[file->large], MDB_CREATE, &self->table);
    if (code == 0)
        code = copy_changed(self, &step, table);
    if (code == 0)
        code = copy_more(self, &step, table, file->step_bytes + self->behind_bytes);
    self->behind_bytes = 0;
    *caught_up = code == MDB_NOTFOUND;
    return end_step(self, &step, *caught_up ? 0 : code);
}

static int copy_small_table(const struct step *step, MDB_dbi from, MDB_dbi to)
{
    MDB_cursor *cursor;
    MDB_val key;
    MDB_val value;
    int code = mdb_cursor_open(step->reader, from, &cursor);
    if (code != 0)
        return code;
    while (code == 0 && (code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == 0)
        code = mdb_put(step->writer, to, &key, &value, MDB_APPEND);
    mdb_cursor_close(cursor);
    return code == MDB_NOTFOUND ? 0 : code;
}

/* A damaged index can hide records from the cursor. */
static int compare_counts(const struct step *step, MDB_dbi from, MDB_dbi to)
{
    MDB_stat old;
    MDB_stat copy;
    int code = mdb_stat(step->reader, from, &old);
    if (code == 0)
        code = mdb_stat(step->writer, to, &copy);
    return code == 0 && old.ms_entries != copy.ms_entries ? MDB_CORRUPTED : code;
}

static int complete(const struct compaction *self, const struct compaction_file *file)
{
    struct step step = {0};
    int code = begin_step(self, file, &step);
    for (size_t i = 0; i < file->count && code == 0; i++) {
        MDB_dbi table;
        code = mdb_dbi_open(step.writer, file->names[i], MDB_CREATE, &table);
        if (code == 0 && i != file->large)
            code = copy_small_table(&step, file->tables[i], table);
        if (code == 0)
            code = compare_counts(&step, file->tables[i], table);
    }
    return end_step(self, &step, code);
}

/* --- beginning and ending ---------------------------------------------------------------------- */

/* A copy that outgrows the old file is of no use, so its map ends there. */
static int begin(struct compaction *self, const struct compaction_file *file)
{
    self->directory = file->directory;
    return database_open_making(file->directory, database_extent(*file->env), &self->copy);
}

static void close_copy(struct compaction *self)
{
    database_close(self->copy, NULL);
    self->copy = NULL;
    self->key_size = 0;
    self->behind_bytes = 0;
    self->begin_at = 0;
    wire_writer_free(&self->changed);
}

void compaction_abandon(struct compaction *self)
{
    if (self->copy == NULL)
        return;
    close_copy(self);
    database_drop_making(self->directory);
}

static void fail(struct compaction *self, const struct compaction_file *file, int code,
                 wire_time now)
{
    wire_say("'%s/data.mdb' was not compacted: %s; it stays as it is, and is tried again later",
             file->directory, code == MDB_MAP_FULL ? "it has filled again" : mdb_strerror(code));
    close_copy(self);
    database_drop_making(file->directory);
    self->begin_at = now + COMPACTION_RETRY + COMPACTION_PATIENCE;
}

wire_time compaction_rest(struct compaction *self, wire_time now)
{
    self->begin_at = 0;
    self->next_at = now + LOOK_EVERY;
    return self->next_at;
}

bool compaction_step(struct compaction *self, const struct compaction_file *file, wire_time now)
{
    bool caught_up = false;
    self->next_at = now + LOOK_EVERY;
    if (self->copy == NULL && !is_due(self, file, now))
        return false;
    int code = self->copy == NULL ? begin(self, file) : 0;
    if (code == 0 && disk_free_bytes(file->directory) < bytes_to_leave(file))
        code = ENOSPC;
    if (code == 0)
        code = copy_step(self, file, &caught_up);
    crash_at(CRASH_COMPACT_STEP);
    if (code != 0)
        fail(self, file, code, now);
    else if (!caught_up)
        self->next_at = now + STEP_EVERY;
    return code == 0 && caught_up;
}

void compaction_note(struct compaction *self, struct span key, size_t value_bytes)
{
    if (self->copy == NULL)
        return;
    if (span_compare(key, copied_key(self)) <= 0) {
        wire_write_bin(&self->changed, key);
    } else if (value_bytes > 0) {
        self->behind_bytes += key.size + value_bytes + RECORD_BYTES;
    }
}

static _Noreturn void die(const struct compaction_file *file, const char *why)
{
    wire_say_die(WIRE_EXIT_STORAGE,
                 "'%s/data.mdb' cannot be replaced by its compacted copy: %s; exiting: nothing is "
                 "lost, repair the disk, then start again",
                 file->directory, why);
}

bool compaction_replace(struct compaction *self, const struct compaction_file *file, wire_time now)
{
    assert(self->copy != NULL && self->changed.size == 0 && self->behind_bytes == 0);
    int code = complete(self, file);
    close_copy(self);
    if (code == 0) {
        crash_at(CRASH_COMPACT_COPIED);
        code = database_take_place(file->directory);
    }
    if (code != 0 && !database_is_making(file->directory))
        die(file, mdb_strerror(code));
    if (code != 0) {
        fail(self, file, code, now);
        return false;
    }
    crash_at(CRASH_COMPACT_PLACED);
    return true;
}

/* --- the new file ------------------------------------------------------------------------------ */

static void *close_old_file(void *context)
{
    close(((const struct compaction *)context)->old_file);
    return NULL;
}

static void join_closer(struct compaction *self)
{
    if (self->has_closer)
        pthread_join(self->closer, NULL);
    self->has_closer = false;
}

/* An environment with the settings of the old one, which is closed. */
static int replace_environment(const struct compaction_file *file)
{
    MDB_envinfo info;
    void *context = mdb_env_get_userctx(*file->env);
    int code = mdb_env_info(*file->env, &info);
    mdb_env_close(*file->env);
    if (code == 0)
        code = mdb_env_create(file->env);
    if (code == 0)
        code = mdb_env_set_mapsize(*file->env, info.me_mapsize);
    if (code == 0)
        code = mdb_env_set_maxreaders(*file->env, info.me_maxreaders);
    if (code == 0)
        code = mdb_env_set_maxdbs(*file->env, (MDB_dbi)file->count);
    if (code == 0)
        code = mdb_env_set_userctx(*file->env, context);
    return code == 0 ? mdb_env_set_assert(*file->env, file->failed) : code;
}

static int open_tables(const struct compaction_file *file)
{
    MDB_txn *txn = NULL;
    int code = mdb_txn_begin(*file->env, NULL, MDB_RDONLY, &txn);
    for (size_t i = 0; i < file->count && code == 0; i++)
        code = mdb_dbi_open(txn, file->names[i], 0, &file->tables[i]);
    if (code == 0)
        return mdb_txn_commit(txn); /* which keeps the handles open */
    database_close(NULL, txn);
    return code;
}

/* The last close of the old file frees its blocks, which no reader or commit should wait for. */
void compaction_reopen(struct compaction *self, const struct compaction_file *file)
{
    char problem[DATABASE_PROBLEM_BYTES];
    uint64_t old_bytes = database_extent(*file->env);
    int old_file = -1;
    join_closer(self);
    mdb_env_get_fd(*file->env, &old_file);
    self->old_file = fcntl(old_file, F_DUPFD_CLOEXEC, 0);
    int code = replace_environment(file);
    if (code == 0 &&
        database_open(*file->env, file->directory, MDB_NOTLS, problem, sizeof problem) != WIRE_OK)
        die(file, problem);
    if (code == 0)
        code = open_tables(file);
    if (code != 0)
        die(file, mdb_strerror(code));
    self->has_closer =
        self->old_file >= 0 && thread_begin(&self->closer, close_old_file, self) == 0;
    if (!self->has_closer && self->old_file >= 0)
        close(self->old_file);
    wire_say("'%s/data.mdb' was compacted from %" PRIu64 " MB to %" PRIu64 " MB", file->directory,
             old_bytes / MEGABYTE, database_extent(*file->env) / MEGABYTE);
}

void compaction_end(struct compaction *self)
{
    compaction_abandon(self);
    join_closer(self);
}
