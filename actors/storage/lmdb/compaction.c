#include "actors/storage/lmdb/compaction.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "actors/os/crash.h"
#include "actors/os/disk.h"
#include "actors/os/random.h"
#include "actors/storage/lmdb/runs.h"
#include "actors/storage/common/space.h"
#include "actors/os/thread.h"
#include "wire/cli/say.h"

#define LOOK_EVERY WIRE_SECOND    /* while there is nothing to copy */
#define STEP_EVERY (20 * WIRE_MS) /* while there is */

enum {
    MEGABYTE = 1000 * 1000,
    RECORD_BYTES = 256,           /* a step counts this overhead for each record */
    LAST_BYTES = 1024 * 1024,     /* disk space that even the smallest copy leaves free */
    COPY_SLACK_BYTES = 131072,    /* of a copy: LMDB's own pages */
    TRANSACTION_BYTES = 16 << 20, /* of the copy; LMDB holds them in memory */
    AMPLE_BYTES = 512 << 20,      /* of disk space: writes go on without any free page in a file */
};

/* --- when -------------------------------------------------------------------------------------- */

/* A copy leaves the logs on its disk the space that they need to go on. A copy of a single step may
 * take more, since it frees the old file at once. */
static uint64_t bytes_to_leave(const struct compaction_file *file)
{
    return file->copy_bytes <= file->step_bytes ? LAST_BYTES
                                                : STORE_RESERVE_BYTES + (uint64_t)WIRE_SPARED_BYTES;
}

static bool is_worth_it(const struct compaction_file *file, uint64_t free_bytes)
{
    uint64_t bytes = database_extent(*file->env);
    if (bytes <= file->limit_bytes || bytes <= file->copy_bytes)
        return false;
    return free_bytes >= file->enough_bytes ||
           free_bytes + bytes >= file->copy_bytes + file->enough_bytes;
}

/* Replicas on one disk see the same writes. Chance keeps them from acting together. */
static wire_time up_to(wire_time most)
{
    return (wire_time)(random_u64() % (uint64_t)most);
}

/* It begins with a third more to spare than what ends it. */
static bool is_due(struct compaction *self, const struct compaction_file *file, wire_time now)
{
    uint64_t free_bytes = disk_free_bytes(file->directory);
    uint64_t need = file->copy_bytes + COPY_SLACK_BYTES + bytes_to_leave(file) / 3 * 4;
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

/* Records keep their checksums, so a damaged one is still recognised in the copy. */
static int copy_record(const struct step *step, const struct compaction_file *file, size_t table,
                       MDB_dbi to, MDB_val key, MDB_val record, unsigned flags)
{
    if (file->is_sound != NULL &&
        !file->is_sound(file->names[table], database_span(key), database_span(record)))
        return MDB_CORRUPTED;
    return mdb_put(step->writer, to, &key, &record, flags);
}

/* A large table while it is copied. */
struct part {
    const struct compaction_file *file;
    size_t table; /* its index there */
    MDB_dbi to;
    struct compaction_progress *progress;
};

/* Copies keys again until they may have changed so many bytes of pages, and takes those off *left. */
static int copy_changed(const struct step *step, const struct part *part, int64_t *left)
{
    struct compaction_progress *progress = part->progress;
    struct wire_reader keys = wire_reader_of(wire_writer_span(&progress->changed));
    size_t page_bytes = database_page_bytes(*part->file->env);
    int code = 0;
    if (progress->changed_done > 0)
        keys.at += progress->changed_done;
    while (code == 0 && *left > 0 && wire_read_more(&keys)) {
        MDB_val key = database_val(wire_read_bin(&keys, WIRE_KEY_BYTES_MAX));
        MDB_val value = {0};
        code = mdb_get(step->reader, part->file->tables[part->table], &key, &value);
        if (code == 0)
            code = copy_record(step, part->file, part->table, part->to, key, value, 0);
        else if (code == MDB_NOTFOUND)
            code = mdb_del(step->writer, part->to, &key, NULL);
        code = code == MDB_NOTFOUND ? 0 : code;
        *left -= (int64_t)(page_bytes + value.mv_size);
    }
    if (!wire_read_more(&keys))
        wire_writer_clear(&progress->changed);
    progress->changed_done =
        progress->changed.size == 0 ? 0 : (size_t)(keys.at - progress->changed.data);
    return code;
}

static struct span copied_key(const struct compaction_progress *progress)
{
    return span_of(progress->key, progress->key_size);
}

/* Copies about so many bytes more, and takes them off *left. MDB_NOTFOUND: it has reached the end. */
static int copy_more(const struct step *step, const struct part *part, int64_t *left)
{
    struct compaction_progress *progress = part->progress;
    struct runs_cursor cursor;
    const struct runs plain = {.tree = part->file->tables[part->table]};
    int code =
        runs_cursor_open(&cursor, &plain, step->reader, copied_key(progress), progress->has_begun);
    while (code == 0 && *left > 0) {
        MDB_val key = database_val(cursor.heap[0].key);
        MDB_val value = cursor.heap[0].record;
        code = copy_record(step, part->file, part->table, part->to, key, value, MDB_APPEND);
        if (code != 0)
            break;
        assert(key.mv_size <= sizeof progress->key); /* LMDB has taken it */
        memcpy(progress->key, key.mv_data, key.mv_size);
        progress->key_size = key.mv_size;
        progress->has_begun = true;
        *left -= (int64_t)(key.mv_size + value.mv_size + RECORD_BYTES);
        code = runs_cursor_next(&cursor);
    }
    runs_cursor_close(&cursor);
    return code;
}

typedef int part_copier(const struct step *step, const struct part *part, int64_t *left);

/* One transaction, which copies about so many bytes of the large tables. MDB_NOTFOUND: `copy` has
 * reached the end of all of them. */
static int copy_parts(struct compaction *self, const struct compaction_file *file,
                      part_copier *copy, uint64_t bytes)
{
    struct step step = {0};
    int64_t left = (int64_t)bytes;
    size_t ended = 0;
    int code = begin_step(self, file, &step);
    for (size_t i = 0; i < file->large_count && code == 0; i++) {
        struct part part = {.file = file, .table = file->large[i], .progress = &self->large[i]};
        code = mdb_dbi_open(step.writer, file->names[part.table], MDB_CREATE, &part.to);
        if (code == 0)
            code = copy(&step, &part, &left);
        ended += code == MDB_NOTFOUND;
        code = code == MDB_NOTFOUND ? 0 : code;
    }
    code = end_step(self, &step, code);
    return code == 0 && ended == file->large_count ? MDB_NOTFOUND : code;
}

static bool has_changed_keys(const struct compaction *self)
{
    for (size_t i = 0; i < COMPACTION_TABLES; i++)
        if (self->large[i].changed.size > 0)
            return true;
    return false;
}

/* A step also copies as much as was written ahead of it, so that it catches up under any load. */
static int copy_step(struct compaction *self, const struct compaction_file *file, bool *caught_up)
{
    int code = file->drops_large ? MDB_NOTFOUND : 0;
    while (code == 0 && has_changed_keys(self))
        code = copy_parts(self, file, copy_changed, TRANSACTION_BYTES);
    for (uint64_t left = file->step_bytes + self->behind_bytes; code == 0 && left > 0;) {
        uint64_t bytes = left < TRANSACTION_BYTES ? left : TRANSACTION_BYTES;
        code = copy_parts(self, file, copy_more, bytes);
        left -= bytes;
    }
    self->behind_bytes = 0;
    *caught_up = code == MDB_NOTFOUND;
    return *caught_up ? 0 : code;
}

static int copy_small_table(const struct step *step, const struct compaction_file *file,
                            size_t table, MDB_dbi to)
{
    MDB_cursor *cursor;
    MDB_val key;
    MDB_val value;
    int code = mdb_cursor_open(step->reader, file->tables[table], &cursor);
    if (code != 0)
        return code;
    while (code == 0 && (code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == 0)
        code = copy_record(step, file, table, to, key, value, MDB_APPEND);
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

static bool is_large(const struct compaction_file *file, size_t table)
{
    for (size_t i = 0; i < file->large_count; i++)
        if (table == file->large[i])
            return true;
    return false;
}

static int complete(const struct compaction *self, const struct compaction_file *file)
{
    struct step step = {0};
    int code = begin_step(self, file, &step);
    for (size_t i = 0; i < file->count && code == 0; i++) {
        MDB_dbi table;
        code = mdb_dbi_open(step.writer, file->names[i], MDB_CREATE, &table);
        if (code == 0 && !is_large(file, i))
            code = copy_small_table(&step, file, i, table);
        if (code == 0 && !(file->drops_large && is_large(file, i)))
            code = compare_counts(&step, file->tables[i], table);
    }
    return end_step(self, &step, code);
}

/* --- beginning and ending ---------------------------------------------------------------------- */

/* A copy that outgrows the old file is of no use, so its map ends there. */
static int begin(struct compaction *self, const struct compaction_file *file)
{
    self->directory = file->directory;
    int code = database_open_making(file->directory, database_extent(*file->env), &self->copy);
    if (code == 0)
        database_reserve(self->copy, file->copy_bytes, 0);
    return code;
}

static void close_copy(struct compaction *self)
{
    database_close(self->copy, NULL);
    self->copy = NULL;
    self->behind_bytes = 0;
    self->begin_at = 0;
    for (size_t i = 0; i < COMPACTION_TABLES; i++) {
        wire_writer_free(&self->large[i].changed);
        self->large[i] = (struct compaction_progress){0};
    }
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
    close_copy(self);
    database_drop_making(file->directory);
    if (database_is_damage(code))
        file->failed(*file->env, "a compaction has met a damaged record or page");
    wire_say("'%s/data.mdb' was not compacted: %s; it stays as it is, and is tried again later",
             file->directory, code == MDB_MAP_FULL ? "it has filled again" : mdb_strerror(code));
    self->begin_at = now + COMPACTION_RETRY + up_to(COMPACTION_RETRY) + COMPACTION_PATIENCE;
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

void compaction_note(struct compaction *self, enum compaction_table table, struct span key,
                     size_t value_bytes)
{
    struct compaction_progress *progress = &self->large[table];
    if (self->copy == NULL)
        return;
    if (progress->has_begun && span_compare(key, copied_key(progress)) <= 0)
        wire_write_bin(&progress->changed, key);
    else if (value_bytes > 0)
        self->behind_bytes += key.size + value_bytes + RECORD_BYTES;
}

[[noreturn]] static void die(const struct compaction_file *file, const char *why)
{
    wire_say_die(WIRE_EXIT_STORAGE,
                 "'%s/data.mdb' cannot be replaced by its compacted copy: %s; exiting: nothing is "
                 "lost, repair the disk, then start again",
                 file->directory, why);
}

bool compaction_replace(struct compaction *self, const struct compaction_file *file, wire_time now)
{
    assert(self->copy != NULL && !has_changed_keys(self) && self->behind_bytes == 0);
    int code = complete(self, file);
    close_copy(self);
    database_trim_making(file->directory);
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
        code = mdb_env_set_maxdbs(*file->env, DATABASE_TABLES_MAX);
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
    unsigned flags = 0;
    mdb_env_get_flags(*file->env, &flags);
    join_closer(self);
    mdb_env_get_fd(*file->env, &old_file);
    self->old_file = fcntl(old_file, F_DUPFD_CLOEXEC, 0);
    int code = replace_environment(file);
    if (code == 0 &&
        database_reopen(*file->env, file->directory, flags & (MDB_NOTLS | MDB_NORDAHEAD), problem,
                        sizeof problem) != WIRE_OK)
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

void compaction_wait_for_space(struct compaction *self, const struct compaction_file *file)
{
    if (disk_free_bytes(file->directory) < AMPLE_BYTES)
        join_closer(self);
}

void compaction_end(struct compaction *self)
{
    compaction_abandon(self);
    join_closer(self);
}
