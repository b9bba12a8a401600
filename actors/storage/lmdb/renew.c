#include "actors/storage/lmdb/renew.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "actors/os/crash.h"
#include "actors/storage/lmdb/database.h"
#include "actors/os/disk.h"
#include "wire/cli/say.h"

enum {
    STEP_BYTES = 8 << 20,  /* copied in one transaction: a longer one takes more memory */
    SPARE_BYTES = 1 << 20, /* the copy may be larger by so much ... */
    SPARE_PART = 50,       /* ... and a fiftieth: its index is less dense */
    MEGABYTE = 1000 * 1000,
};

struct copy {
    const struct renewal *file;
    MDB_env *from, *to;
    MDB_txn *reader;            /* of the old file */
    MDB_txn *writer;            /* of the new one */
    struct database_tables old; /* tables of the old file */
    uint64_t need;              /* bytes that the new one takes, at the most */
    uint64_t copied;            /* bytes, in all ... */
    uint64_t committed;         /* ... and when the last transaction was committed */
};

static struct span span_of_val(MDB_val val)
{
    return span_of(val.mv_data, val.mv_size);
}

static const char *reason(const struct renewal *file)
{
    return file->miscounted ? "LMDB's list of its free pages is wrong" : "a flush of it failed";
}

/* --- copying ---------------------------------------------------------------------------------- */

static int open_old(struct copy *self)
{
    char problem[DATABASE_PROBLEM_BYTES];
    enum wire_error error = WIRE_OK;
    int code = mdb_env_create(&self->from);
    if (code == 0)
        code = mdb_env_set_maxdbs(self->from, DATABASE_TABLES_MAX);
    if (code == 0)
        error = database_open(self->from, self->file->directory,
                              MDB_RDONLY | MDB_NOLOCK | MDB_NOTLS, problem, sizeof problem);
    if (error != WIRE_OK)
        return error == WIRE_DAMAGED ? MDB_CORRUPTED : EIO;
    if (code == 0)
        code = mdb_txn_begin(self->from, NULL, MDB_RDONLY, &self->reader);
    if (code == 0)
        code = database_open_tables(self->reader, &self->old);
    if (code != 0)
        return code;
    uint64_t unused = database_unused(self->reader, self->old.tables, self->old.count);
    uint64_t used = database_extent(self->from) - unused;
    self->need = ((used + used / SPARE_PART) / SPARE_BYTES + 1) * SPARE_BYTES; /* whole pages */
    return 0;
}

static int open_new(struct copy *self)
{
    int code = database_open_making(self->file->directory, 2 * self->need, &self->to);
    return code == 0 ? mdb_txn_begin(self->to, NULL, 0, &self->writer) : code;
}

static int commit(struct copy *self)
{
    MDB_txn *txn = self->writer;
    self->writer = NULL;
    self->committed = self->copied;
    wire_say_fleeting("writing '%s/data.mdb' anew: %" PRIu64 " MB", self->file->directory,
                      self->copied / MEGABYTE);
    return database_commit(self->to, txn);
}

static int copy_record(struct copy *self, const char *name, MDB_dbi table, MDB_val key,
                       MDB_val value)
{
    const struct renewal *file = self->file;
    if (file->miscounted && !file->is_sound(name, span_of_val(key), span_of_val(value)))
        return MDB_CORRUPTED;
    int code = mdb_put(self->writer, table, &key, &value, MDB_APPEND);
    self->copied += key.mv_size + value.mv_size;
    if (code != 0 || self->copied - self->committed < STEP_BYTES)
        return code;
    code = commit(self);
    return code == 0 ? mdb_txn_begin(self->to, NULL, 0, &self->writer) : code;
}

static int copy_table(struct copy *self, const char *name, MDB_dbi old)
{
    MDB_dbi table;
    MDB_cursor *cursor;
    MDB_val key, value;
    unsigned flags;
    int code = mdb_dbi_flags(self->reader, old, &flags);
    if (code == 0)
        code = mdb_dbi_open(self->writer, name, flags | MDB_CREATE, &table);
    if (code == 0)
        code = mdb_cursor_open(self->reader, old, &cursor);
    if (code != 0)
        return code;
    while (code == 0 && (code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == 0)
        code = copy_record(self, name, table, key, value);
    mdb_cursor_close(cursor);
    return code == MDB_NOTFOUND ? 0 : code;
}

static int copy_all(struct copy *self)
{
    int code = open_new(self);
    for (size_t i = 0; i < self->old.count && code == 0; i++)
        code = copy_table(self, self->old.names[i], self->old.tables[i]);
    return code == 0 ? commit(self) : code;
}

static void close_all(struct copy *self)
{
    database_close(self->to, self->writer);
    database_close(self->from, self->reader);
}

/* --- the interface ---------------------------------------------------------------------------- */

static enum wire_error refuse(const struct copy *self, int code, char *problem, size_t room)
{
    const char *why = reason(self->file);
    if (code == ENOSPC || code == EDQUOT) {
        snprintf(problem, room,
                 "data.mdb has to be written anew, since %s, and for that %" PRIu64
                 " MB have to be free on the disk; make room",
                 why, self->need / MEGABYTE + 1);
        return WIRE_FULL;
    }
    if (database_is_damage(code)) {
        snprintf(problem, room, "data.mdb is damaged: %s, and the rest is not whole", why);
        return WIRE_DAMAGED;
    }
    snprintf(problem, room, "data.mdb cannot be written anew, which it has to be, since %s: %s",
             why, mdb_strerror(code));
    return WIRE_FAILED;
}

static enum wire_error renew(const struct renewal *file, char *problem, size_t room)
{
    struct copy self = {.file = file};
    int code = open_old(&self);
    if (code == 0)
        code = disk_free_bytes(file->directory) >= self.need ? copy_all(&self) : ENOSPC;
    close_all(&self);
    crash_at(CRASH_RENEW_COPIED);
    if (code == 0)
        code = database_take_place(file->directory);
    crash_at(CRASH_RENEW_PLACED);
    if (code != 0) {
        database_drop_making(file->directory);
        return refuse(&self, code, problem, room);
    }
    wire_say("'%s/data.mdb' was written anew, since %s; it has all its records", file->directory,
             reason(file));
    return WIRE_OK;
}

enum wire_error renew_file(struct renewal *self, char *problem, size_t room)
{
    enum wire_error error = database_check(self->directory, self->in_doubt || self->is_due,
                                           &self->miscounted, problem, room);
    if (error != WIRE_OK)
        return error;
    if (self->miscounted)
        lock_note(self->note);
    if ((self->miscounted || self->is_due) && database_is_there(self->directory))
        error = renew(self, problem, room);
    if (error == WIRE_OK)
        lock_forget(self->note);
    return error;
}
