/* The directory, its lock and its files. What the records in them mean is for log.c and state.c.
 *
 * The lock of a serving process is asked for, shared, and held while we read; LMDB is opened
 * read-only and without locks of its own, so that no byte of the directory changes. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "actors/storage/lmdb/database.h"
#include "tools/inspect/guard.h"
#include "tools/inspect/report.h"

enum {
    TABLE_NAME_BYTES = 64,
    MAP_BYTES = 1 << 20, /* LMDB maps what the file has in use, if that is more */
};

/* --- files ------------------------------------------------------------------------------------ */

/* What the tables take whose names the table of tables holds. */
static void measure(void *context)
{
    const struct inspect_tables *tables = context;
    MDB_dbi found[DATABASE_TABLES_MAX], names;
    MDB_cursor *cursor;
    MDB_val key, value;
    size_t count = 0;
    if (mdb_dbi_open(tables->txn, NULL, 0, &names) != 0 || mdb_cursor_open(tables->txn, names, &cursor) != 0)
        return;
    while (count < DATABASE_TABLES_MAX && mdb_cursor_get(cursor, &key, &value, MDB_NEXT) == 0) {
        char name[TABLE_NAME_BYTES];
        snprintf(name, sizeof name, "%.*s", (int)key.mv_size, (const char *)key.mv_data);
        count += mdb_dbi_open(tables->txn, name, 0, &found[count]) == 0;
    }
    mdb_cursor_close(cursor);
    tables->size->live_bytes = database_extent(tables->env) - database_unused(tables->txn, found, count);
}

/* An environment to be opened. */
struct opening {
    struct inspect_tables *tables; /* to be filled */
    const char *directory;         /* where */
    enum wire_error error;         /* how it went */
    char problem[DATABASE_PROBLEM_BYTES]; /* in words */
};

static void open_tables(void *context)
{
    struct opening *self = context;
    struct inspect_tables *tables = self->tables;
    int code = mdb_env_create(&tables->env);
    if (code == 0) {
        inspect_guard_assertions(tables->env);
        code = mdb_env_set_maxdbs(tables->env, DATABASE_TABLES_MAX);
    }
    if (code == 0)
        code = mdb_env_set_mapsize(tables->env, MAP_BYTES);
    if (code == 0)
        self->error =
            database_open(tables->env, self->directory, MDB_RDONLY | MDB_NOLOCK | MDB_NOTLS,
                          self->problem, sizeof self->problem);
    if (code == 0 && self->error != WIRE_OK)
        return;
    if (code == 0)
        code = mdb_txn_begin(tables->env, NULL, MDB_RDONLY, &tables->txn);
    if (code == 0)
        return;
    self->error = database_is_damage(code) ? WIRE_DAMAGED : WIRE_FAILED;
    snprintf(self->problem, sizeof self->problem, "data.mdb cannot be opened: %s", mdb_strerror(code));
}

/* A first page that says that the file is larger than anything can be is damaged; LMDB only says that it gets no
 * memory. So: could as much as there is be mapped? */
static bool can_be_mapped(const char *path, uint64_t bytes)
{
    int file = open(path, O_RDONLY | O_CLOEXEC);
    void *map = file < 0 ? MAP_FAILED : mmap(NULL, bytes + MAP_BYTES, PROT_READ, MAP_SHARED, file, 0);
    if (file >= 0)
        close(file);
    return map != MAP_FAILED && munmap(map, bytes + MAP_BYTES) == 0;
}

/* WIRE_OK: tables->size says whether there is a file and how well it is. WIRE_FAILED: it cannot be read for a reason
 * that is no fault of the file's, and `problem` says which. */
static enum wire_error open_file(struct inspect_report *report, struct inspect_tables *tables,
                                 const char *directory, char *problem)
{
    struct opening self = {.tables = tables, .directory = directory};
    struct stat status = {0};
    char path[4200];
    snprintf(path, sizeof path, "%s/data.mdb", directory);
    if (stat(path, &status) != 0 && errno != ENOENT) {
        snprintf(problem, INSPECT_TEXT_BYTES, "cannot be read: %s: %s", tables->file, strerror(errno));
        return WIRE_FAILED;
    }
    tables->size->there = status.st_size > 0;
    tables->size->bytes = (uint64_t)status.st_size;
    if (!tables->size->there)
        return WIRE_OK;
    const char *stopped = inspect_guard(open_tables, &self);
    if (stopped == NULL && self.error == WIRE_FAILED && !can_be_mapped(path, tables->size->bytes)) {
        snprintf(problem, INSPECT_TEXT_BYTES, "cannot be read: %s", self.problem);
        return WIRE_FAILED;
    }
    tables->size->whole = stopped == NULL && self.error == WIRE_OK;
    if (tables->size->whole)
        stopped = inspect_guard(measure, tables);
    if (stopped != NULL || !tables->size->whole)
        inspect_note_file(report, tables->file, stopped != NULL ? stopped : self.problem, inspect_advice_on(report, tables));
    tables->size->whole = tables->size->whole && stopped == NULL;
    return WIRE_OK;
}

/* --- the directory ---------------------------------------------------------------------------- */

/* The lock's descriptor; -1: it is held by somebody else, or (*error WIRE_OK) there is none. */
static int lock_directory(const char *path, enum wire_error *error, char *problem)
{
    char name[4200], owner[32] = "";
    snprintf(name, sizeof name, "%s/LOCK", path);
    int lock = open(name, O_RDONLY | O_CLOEXEC);
    *error = lock < 0 && errno != ENOENT ? WIRE_FAILED : WIRE_OK;
    if (lock < 0 || flock(lock, LOCK_SH | LOCK_NB) == 0) {
        if (*error != WIRE_OK)
            snprintf(problem, INSPECT_TEXT_BYTES, "cannot be read: the file LOCK in it: %s", strerror(errno));
        return lock;
    }
    *error = WIRE_IN_USE;
    ssize_t size = pread(lock, owner, sizeof owner - 1, 0);
    owner[size < 0 ? 0 : size] = '\0';
    snprintf(problem, INSPECT_TEXT_BYTES,
             "is in use by process %ld: stop it first, or ask it with madkv-monitor",
             strtol(owner, NULL, 10));
    close(lock);
    return -1;
}

static enum wire_error check_directory(const char *path, char *problem)
{
    struct stat status;
    char name[4200];
    int written = snprintf(name, sizeof name, "%s/data.mdb", path);
    int code = written >= (int)sizeof name - 64 ? ENAMETOOLONG
               : stat(path, &status) != 0       ? errno
                                                : 0;
    if (code == 0 && !S_ISDIR(status.st_mode))
        code = ENOTDIR;
    if (code == 0 && access(path, X_OK) != 0)
        code = errno;
    if (code == EACCES) {
        snprintf(problem, INSPECT_TEXT_BYTES, "cannot be read: %s", strerror(code));
        return WIRE_FAILED;
    }
    if (code != 0) {
        snprintf(problem, INSPECT_TEXT_BYTES,
                 "cannot be looked at: %s; expected the directory of a server or manager",
                 strerror(code));
        return WIRE_IDENTITY;
    }
    if (stat(name, &status) == 0)
        return WIRE_OK;
    snprintf(
        problem, INSPECT_TEXT_BYTES,
        "is not a directory of MadKV: %s; expected what --backer_path of a server or manager said",
        errno == ENOENT ? "no data.mdb is in it" : strerror(errno));
    return WIRE_IDENTITY;
}

/* Another program's database is no damage, nor is another format. */
static enum wire_error check_format(const struct inspect_report *report,
                                    const struct inspect_tables *tables, char *problem)
{
    struct inspect_report aside = {.path = report->path};
    struct span value;
    if (!tables->size->whole)
        return WIRE_OK;
    bool found = inspect_get(&aside, tables, "meta", "identity", &value);
    unsigned format = found ? wire_record_format(value) : 0;
    bool foreign = format != 0 && format != WIRE_RECORD_FORMAT;
    if (format == WIRE_RECORD_FORMAT_BEFORE)
        snprintf(problem, INSPECT_TEXT_BYTES,
                 "has format %u, this program reads format %d only; start its server or manager, which converts it, or "
                 "use the program that made it",
                 format, WIRE_RECORD_FORMAT);
    else if (foreign)
        snprintf(problem, INSPECT_TEXT_BYTES,
                 "has format %u, this program reads format %d only; nothing in it was changed; use "
                 "the program that made it",
                 format, WIRE_RECORD_FORMAT);
    else if (!found && aside.damage_count == 0)
        snprintf(problem, INSPECT_TEXT_BYTES,
                 "holds a database of another program, or one of a process that died before its "
                 "first commit");
    return foreign || (!found && aside.damage_count == 0) ? WIRE_IDENTITY : WIRE_OK;
}

static enum wire_error look_at_state(struct inspect_report *report, struct wire_writer *value, char *problem)
{
    char path[4200];
    struct inspect_tables state = {.file = "state/data.mdb", .size = &report->state, .value = value};
    snprintf(path, sizeof path, "%s/%s", report->path, inspect_state_folder(report));
    enum wire_error error = open_file(report, &state, path, problem);
    if (error == WIRE_OK && report->state.whole)
        inspect_state(report, &state);
    if (error == WIRE_OK)
        inspect_compare(report);
    database_close(state.env, state.txn);
    return error;
}

static enum wire_error look_at_files(struct inspect_report *report, char *problem)
{
    char state_path[4200];
    struct wire_writer value = {0};
    struct inspect_tables log = {.file = "data.mdb", .size = &report->log, .value = &value};
    snprintf(state_path, sizeof state_path, "%s/state", report->path);
    enum wire_error error = open_file(report, &log, report->path, problem);
    if (error == WIRE_OK && !report->log.there) {
        snprintf(problem, INSPECT_TEXT_BYTES, "%s: its data.mdb is empty",
                 database_is_there(state_path) ? "has a state and has lost its log" : "holds nothing yet");
        error = WIRE_IDENTITY;
    }
    if (error == WIRE_OK && report->log.whole)
        error = check_format(report, &log, problem);
    if (error == WIRE_OK) {
        inspect_log(report, &log);
        error = look_at_state(report, &value, problem);
    }
    database_close(log.env, log.txn);
    wire_writer_free(&value);
    return error;
}

enum wire_error inspect_look(struct inspect_report *report, char problem[INSPECT_TEXT_BYTES])
{
    enum wire_error error = check_directory(report->path, problem);
    if (error != WIRE_OK)
        return error;
    int lock = lock_directory(report->path, &error, problem);
    if (error == WIRE_OK)
        error = look_at_files(report, problem);
    if (lock >= 0)
        close(lock);
    return error;
}

void inspect_report_free(struct inspect_report *report)
{
    wire_writer_free(&report->topology);
}
