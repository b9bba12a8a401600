#include "actors/storage/lmdb/database.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "actors/os/disk.h"
#include "actors/storage/lmdb/lock.h"
#include "wire/cli/flush.h"
#include "wire/cli/say.h"
#include "wire/base/span.h"

enum {
    FILE_MODE = 0600,
    DIRECTORY_MODE = 0700,
    CHILD_DAMAGED = 40, /* exit statuses of a child that reads */
    CHILD_FAILED = 41,
    CHILD_MISCOUNTED = 42,
    FULL_BYTES = 1 << 20, /* a disk with less room is full */
    BLOCK_BYTES = 512,    /* the unit of st_blocks */
};

#define MAKING "making" /* a directory that a new file is made in */

static bool path_of(const char *directory, const char *name, char path[PATH_MAX])
{
    int size = snprintf(path, PATH_MAX, "%s/%s", directory, name);
    return size > 0 && size < PATH_MAX;
}

bool database_is_there(const char *directory)
{
    char path[PATH_MAX];
    struct stat status;
    if (!path_of(directory, "data.mdb", path))
        return false;
    return stat(path, &status) == 0 ? status.st_size > 0 : errno != ENOENT;
}

bool database_is_damage(int code)
{
    switch (code) {
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND: /* a page number behind the last one */
    case MDB_INVALID:       /* a first page that is none */
    case MDB_INCOMPATIBLE:  /* a table that became one of another kind, or a plain record */
    case MDB_KEYEXIST: /* a table whose last key is not its highest: nothing is put but by key, or
                          in order */
    case MDB_CURSOR_FULL: /* a tree deeper than any: a page that leads back to one above it */
    case MDB_PAGE_FULL:   /* a page that has less room than was found in it */
    case MDB_MAP_RESIZED: /* a last page behind all the room there ever was */
        return true;
    default:
        return false;
    }
}

/* --- making and replacing the file ------------------------------------------------------------ */

static int replace_file(const char *directory)
{
    char making[PATH_MAX], made[PATH_MAX], path[PATH_MAX];
    if (!path_of(directory, MAKING, making) || !path_of(directory, MAKING "/data.mdb", made) ||
        !path_of(directory, "data.mdb", path))
        return ENAMETOOLONG;
    int file = open(made, O_RDONLY | O_CLOEXEC);
    int code = file < 0 || fsync(file) != 0 ? errno : 0;
    if (file >= 0)
        close(file);
    if (code == 0 && rename(made, path) != 0)
        code = errno;
    if (code != 0)
        return code;
    rmdir(making);
    /* The lock file counts the transactions of the old file. LMDB would keep that count while another
     * process, such as `mdb_stat`, has the lock file open. */
    if (path_of(directory, "lock.mdb", path) && unlink(path) != 0 && errno != ENOENT)
        return errno;
    return wire_flush_directory(directory);
}

/* LMDB maps the lock file, so a page of it without space on the disk is a SIGBUS. The next one gets
 * its space first, if the file system can do that, and stays empty. */
int database_take_place(const char *directory)
{
    enum { LOCK_BYTES = 8192 }; /* enough for the default number of readers */
    char unnamed[32], path[PATH_MAX];
    int lock = open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, FILE_MODE);
    if (lock < 0)
        return replace_file(directory);
    int code = fallocate(lock, FALLOC_FL_KEEP_SIZE, 0, LOCK_BYTES) == 0 ? 0 : errno;
    if (code != ENOSPC && code != EDQUOT)
        code = replace_file(directory);
    snprintf(unnamed, sizeof unnamed, "/proc/self/fd/%d", lock);
    if (code == 0 && path_of(directory, "lock.mdb", path) &&
        linkat(AT_FDCWD, unnamed, AT_FDCWD, path, AT_SYMLINK_FOLLOW) != 0)
        wire_say("cannot reserve space for '%s': %s", path, strerror(errno));
    close(lock);
    return code;
}

bool database_is_making(const char *directory)
{
    char made[PATH_MAX];
    return path_of(directory, MAKING "/data.mdb", made) && access(made, F_OK) == 0;
}

void database_trim_making(const char *directory)
{
    char made[PATH_MAX];
    struct stat status;
    if (path_of(directory, MAKING "/data.mdb", made) && stat(made, &status) == 0 &&
        truncate(made, status.st_size) != 0)
        wire_say("'%s' keeps the space that it has reserved: %s", made, strerror(errno));
}

int database_clear_making(const char *directory, char making[PATH_MAX])
{
    char made[PATH_MAX];
    if (!path_of(directory, MAKING, making) || !path_of(directory, MAKING "/data.mdb", made))
        return ENAMETOOLONG;
    if (mkdir(making, DIRECTORY_MODE) != 0 && errno != EEXIST)
        return errno;
    return unlink(made) != 0 && errno != ENOENT ? errno : 0;
}

int database_open_making(const char *directory, size_t map_bytes, MDB_env **env)
{
    char making[PATH_MAX];
    int code = database_clear_making(directory, making);
    if (code == 0)
        code = mdb_env_create(env);
    if (code == 0)
        code = mdb_env_set_maxdbs(*env, DATABASE_TABLES_MAX);
    if (code == 0)
        code = mdb_env_set_mapsize(*env, map_bytes);
    return code == 0 ? mdb_env_open(*env, making, MDB_NOLOCK | MDB_NOSYNC | MDB_NOTLS, FILE_MODE)
                     : code;
}

/* LMDB would make the file in its place, and if the power went before the first flush its first
 * pages might be missing ever after. 0, a code of LMDB or an errno. */
static int make(const char *directory)
{
    char making[PATH_MAX];
    MDB_env *env;
    int code = database_clear_making(directory, making);
    if (code == 0)
        code = mdb_env_create(&env);
    if (code != 0)
        return code;
    code = mdb_env_open(env, making, MDB_NOLOCK, FILE_MODE);
    mdb_env_close(env);
    return code == 0 ? database_take_place(directory) : code;
}

void database_drop_making(const char *directory)
{
    char making[PATH_MAX], made[PATH_MAX];
    if (!path_of(directory, MAKING, making) || !path_of(directory, MAKING "/data.mdb", made))
        return;
    unlink(made);
    rmdir(making);
}

/* --- opening ---------------------------------------------------------------------------------- */

/* Bytes that the file has; 0: not known. */
static uint64_t bytes_of(MDB_env *env)
{
    int file;
    struct stat status;
    return mdb_env_get_fd(env, &file) == 0 && fstat(file, &status) == 0 ? (uint64_t)status.st_size
                                                                        : 0;
}

static void explain(int code, char *problem, size_t room)
{
    struct rlimit limit;
    if (code == ENOMEM && getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY)
        snprintf(problem, room,
                 "data.mdb cannot be mapped: the limit of address space, %llu bytes, is too low; "
                 "raise it (ulimit -v)",
                 (unsigned long long)limit.rlim_cur);
    else if (code == EMFILE)
        snprintf(
            problem, room,
            "data.mdb cannot be opened: the limit of open files is reached; raise it (ulimit -n)");
    else if (code == MDB_INVALID)
        snprintf(problem, room, "data.mdb is damaged: its first pages are not LMDB's");
    else if (code == MDB_VERSION_MISMATCH)
        snprintf(problem, room, "data.mdb has a format that this LMDB (%s) does not know",
                 mdb_version(NULL, NULL, NULL));
    else if (code == ENOSPC || code == EDQUOT)
        snprintf(problem, room, "no room left on the disk (cannot open data.mdb); make room");
    else
        snprintf(problem, room, "data.mdb cannot be opened: %s", mdb_strerror(code));
}

static enum wire_error error_of(int code)
{
    if (code == 0)
        return WIRE_OK;
    if (code == ENOSPC || code == EDQUOT || code == MDB_MAP_FULL)
        return WIRE_FULL;
    return database_is_damage(code) ? WIRE_DAMAGED : WIRE_FAILED;
}

/* LMDB writes whole pages, and need not write the last ones. It would read zeros in the rest of a
 * page that is cut. */
static bool is_cut(MDB_env *env)
{
    MDB_stat stat;
    uint64_t bytes = bytes_of(env);
    return bytes < database_extent(env) && mdb_env_stat(env, &stat) == 0 &&
           bytes % stat.ms_psize != 0;
}

enum wire_error database_open(MDB_env *env, const char *directory, unsigned flags, char *problem,
                              size_t room)
{
    bool writes = (flags & MDB_RDONLY) == 0;
    int code = writes && !database_is_there(directory) ? make(directory) : 0;
    /* A process that put the file there may have died before its name was durable. */
    if (code == 0 && writes)
        code = wire_flush_directory(directory);
    if (code == 0)
        return database_reopen(env, directory, flags, problem, room);
    explain(code, problem, room);
    return error_of(code);
}

enum wire_error database_reopen(MDB_env *env, const char *directory, unsigned flags, char *problem,
                                size_t room)
{
    int code = mdb_env_open(env, directory, flags | MDB_NOMETASYNC, FILE_MODE);
    if (code != 0)
        explain(code, problem, room);
    if (code != 0 || !is_cut(env))
        return error_of(code);
    snprintf(problem, room,
             "data.mdb is damaged: it is cut short and ends in the middle of a page");
    return WIRE_DAMAGED;
}

void database_close(MDB_env *env, MDB_txn *txn)
{
    if (txn != NULL)
        mdb_txn_abort(txn);
    if (env != NULL)
        mdb_env_close(env);
}

/* --- a look by a child process ---------------------------------------------------------------- */

/* Reads each byte, since any page may be one that the disk cannot give. */
static void touch(const MDB_val *bytes)
{
    const volatile uint8_t *at = bytes->mv_data;
    for (size_t i = 0; i < bytes->mv_size; i++)
        (void)at[i];
}

/* A cursor goes from one record to the next, past an index that would lead a search astray. */
static bool is_found(MDB_txn *txn, MDB_dbi table, MDB_val key, const MDB_val *value)
{
    MDB_val found;
    return mdb_get(txn, table, &key, &found) == 0 && found.mv_data == value->mv_data;
}

/* 0: the table has as many records as it says, in the order of their keys. Else a code of LMDB. */
static int read_table(MDB_txn *txn, MDB_dbi table)
{
    MDB_cursor *cursor;
    MDB_stat stat;
    MDB_val key, value;
    uint8_t last[512];
    size_t last_size = 0, count = 0;
    int code = mdb_stat(txn, table, &stat);
    if (code == 0)
        code = mdb_cursor_open(txn, table, &cursor);
    if (code != 0)
        return code;
    while (count <= stat.ms_entries &&
           (code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == 0) {
        struct span name = span_of(key.mv_data, key.mv_size);
        if (name.size == 0 || name.size > sizeof last ||
            span_compare(span_of(last, last_size), name) >= 0 || !is_found(txn, table, key, &value))
            return MDB_CORRUPTED;
        memcpy(last, name.data, last_size = name.size);
        touch(&value);
        count++;
    }
    mdb_cursor_close(cursor);
    return code == MDB_NOTFOUND && count == stat.ms_entries ? 0
           : code == 0 || code == MDB_NOTFOUND              ? MDB_CORRUPTED
                                                            : code;
}

/* Keys of the main table are names of tables. */
int database_open_tables(MDB_txn *txn, struct database_tables *all)
{
    MDB_dbi main;
    MDB_cursor *cursor;
    MDB_val key, value;
    all->count = 0;
    int code = mdb_dbi_open(txn, NULL, 0, &main);
    if (code == 0)
        code = mdb_cursor_open(txn, main, &cursor);
    if (code != 0)
        return code;
    while ((code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == 0) {
        if (all->count == DATABASE_TABLES_MAX || key.mv_size >= DATABASE_NAME_BYTES) {
            code = MDB_CORRUPTED;
            break;
        }
        snprintf(all->names[all->count++], DATABASE_NAME_BYTES, "%.*s", (int)key.mv_size,
                 (const char *)key.mv_data);
    }
    mdb_cursor_close(cursor);
    code = code == MDB_NOTFOUND ? 0 : code;
    for (size_t i = 0; i < all->count && code == 0; i++)
        code = mdb_dbi_open(txn, all->names[i], 0, &all->tables[i]);
    return code == MDB_NOTFOUND ? MDB_CORRUPTED : code;
}

static int read_tables(MDB_txn *txn)
{
    struct database_tables all;
    int code = database_open_tables(txn, &all);
    for (size_t i = 0; i < all.count && code == 0; i++)
        code = read_table(txn, all.tables[i]);
    return code;
}

static void on_assertion(MDB_env *env, const char *text)
{
    (void)env, (void)text;
    _exit(CHILD_DAMAGED);
}

static int open_to_read(const char *directory, MDB_env **env)
{
    int code = mdb_env_create(env);
    if (code != 0)
        return code;
    mdb_env_set_assert(*env, on_assertion);
    code = mdb_env_set_maxdbs(*env, DATABASE_TABLES_MAX);
    return code == 0 ? mdb_env_open(*env, directory, MDB_RDONLY | MDB_NOLOCK | MDB_NOTLS, FILE_MODE)
                     : code;
}

/* Reads the list of free pages, too, of which LMDB tells nothing. A compacting copy counts them and
 * the pages in use. *miscounted: together they are not all that there are. */
static int read_free_pages(MDB_env *env, bool *miscounted)
{
    int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
    int code = nowhere < 0 ? errno : mdb_env_copyfd2(env, nowhere, MDB_CP_COMPACT);
    *miscounted = code == MDB_INCOMPATIBLE;
    return *miscounted ? 0 : code;
}

/* In a child. Nothing is to be said or dumped of a death that is expected. */
static int begin_to_read(const char *directory, MDB_txn **txn)
{
    MDB_env *env;
    prctl(PR_SET_PDEATHSIG, SIGKILL); /* it has the lock of the directory, too */
    signal(SIGBUS, SIG_DFL);
    signal(SIGSEGV, SIG_DFL);
    setrlimit(RLIMIT_CORE, &(struct rlimit){0});
    int code = open_to_read(directory, &env);
    return code == 0 ? mdb_txn_begin(env, NULL, MDB_RDONLY, txn) : code;
}

/* A value that database_get_apart is asked for. */
struct wanted {
    const char *table;
    const char *key;
    size_t bytes_max;
};

[[noreturn]] static void write_and_exit(const char *directory, const struct wanted *wanted, int to)
{
    MDB_txn *txn;
    MDB_dbi table;
    MDB_val key = {.mv_size = strlen(wanted->key), .mv_data = (void *)(uintptr_t)wanted->key},
            value;
    bool found = begin_to_read(directory, &txn) == 0 &&
                 mdb_dbi_open(txn, wanted->table, 0, &table) == 0 &&
                 mdb_get(txn, table, &key, &value) == 0 && value.mv_size <= wanted->bytes_max;
    _exit(found && write(to, value.mv_data, value.mv_size) == (ssize_t)value.mv_size
              ? 0
              : CHILD_DAMAGED);
}

[[noreturn]] static void read_and_exit(const char *directory)
{
    MDB_txn *txn;
    bool miscounted = false;
    int code = begin_to_read(directory, &txn);
    if (code == 0)
        code = read_tables(txn);
    if (code == 0)
        code = read_free_pages(mdb_txn_env(txn), &miscounted);
    if (code != 0)
        _exit(database_is_damage(code) ? CHILD_DAMAGED : CHILD_FAILED);
    _exit(miscounted ? CHILD_MISCOUNTED : 0);
}

/* Whether the file is shorter than it says. 0 or a code of LMDB: it cannot be opened. */
static int look_at_size(const char *directory, bool *is_short)
{
    MDB_env *env = NULL;
    int code = open_to_read(directory, &env);
    *is_short = code == 0 && bytes_of(env) < database_extent(env);
    if (env != NULL)
        mdb_env_close(env);
    return code;
}

enum wire_error database_check(const char *directory, bool closely, bool *miscounted, char *problem,
                               size_t room)
{
    int status;
    bool is_short;
    *miscounted = false;
    if (!database_is_there(directory))
        return WIRE_OK;
    int code = look_at_size(directory, &is_short);
    if (code != 0)
        explain(code, problem, room);
    if (code != 0 || (!closely && !is_short))
        return error_of(code);
    pid_t child = fork();
    if (child == 0)
        read_and_exit(directory);
    while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR)
        continue;
    if (child < 0 || (WIFEXITED(status) && WEXITSTATUS(status) == CHILD_FAILED)) {
        snprintf(problem, room, "data.mdb cannot be checked: %s",
                 child < 0 ? strerror(errno) : "it cannot be read");
        return WIRE_FAILED;
    }
    *miscounted = WIFEXITED(status) && WEXITSTATUS(status) == CHILD_MISCOUNTED;
    if (*miscounted || (WIFEXITED(status) && WEXITSTATUS(status) == 0))
        return WIRE_OK;
    snprintf(problem, room, "data.mdb is damaged: %s",
             WIFEXITED(status) ? "a table lacks records or has them out of order"
                               : "a page is malformed, or the disk cannot read it");
    return WIRE_DAMAGED;
}

size_t database_get_apart(const char *directory, const char *table, const char *key, uint8_t *bytes,
                          size_t room)
{
    int ends[2], status;
    size_t size = 0;
    if (pipe2(ends, O_CLOEXEC) != 0)
        return 0;
    pid_t child = fork();
    if (child == 0)
        write_and_exit(directory, &(struct wanted){table, key, room}, ends[1]);
    close(ends[1]);
    ssize_t more = 1;
    while (child > 0 && more > 0) {
        more = read(ends[0], bytes + size, room - size);
        size += more > 0 ? (size_t)more : 0;
    }
    close(ends[0]);
    while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR)
        continue;
    return size;
}

/* --- pages that are lost while they are used -------------------------------------------------- */

static const char *watched; /* the directory, for the line */

/* Only memory that is a file's can raise it, so the process is in the middle of reading a page, and
 * nothing that the line needs is half done. */
static void on_bad_page(int signal_number)
{
    (void)signal_number;
    lock_note(LOCK_PAGE_LOST);
    wire_say_die(WIRE_EXIT_STORAGE,
                 "backer_path '%s': a page of a file in it cannot be read: the file is cut "
                 "short or the disk fails; the next start checks its files",
                 watched);
}

void database_watch(const char *path)
{
    struct sigaction action = {.sa_handler = on_bad_page};
    watched = path;
    sigaction(SIGBUS, &action, NULL);
}

/* --- transactions and sizes ------------------------------------------------------------------- */

int database_begin(MDB_env *env, MDB_txn **txn)
{
    int code = mdb_reader_check(env, NULL);
    return code != 0 ? code : mdb_txn_begin(env, NULL, 0, txn);
}

/* UINT64_MAX: the system does not say. */
static uint64_t free_bytes_of(MDB_env *env)
{
    int file;
    struct statvfs system;
    return mdb_env_get_fd(env, &file) == 0 && fstatvfs(file, &system) == 0
               ? (uint64_t)system.f_bavail * system.f_frsize
               : UINT64_MAX;
}

/* Its meta page could not be written: LMDB begins no transaction any more. */
static bool is_broken(MDB_env *env)
{
    MDB_txn *txn;
    int code = mdb_txn_begin(env, NULL, 0, &txn);
    if (code == 0)
        mdb_txn_abort(txn);
    return code != 0;
}

/* Ends the file there, and allocates so many bytes behind that. */
static void shorten(int file, uint64_t size, uint64_t allocated_bytes)
{
    uint64_t end = disk_fit_file_limit(size + allocated_bytes);
    if (ftruncate(file, (off_t)size) == 0 && end > size)
        fallocate(file, FALLOC_FL_KEEP_SIZE, (off_t)size, (off_t)(end - size));
}

/* LMDB says EIO of a write that the end of the disk or of a quota has cut short. */
static bool has_run_out(MDB_env *env)
{
    const char *directory;
    return mdb_env_get_path(env, &directory) == 0 && !disk_has_room(directory, FULL_BYTES) &&
           !is_broken(env);
}

/* Nothing of a transaction without room counts, so it can be tried again. No other transaction
 * needs the pages that it has written behind the last one. */
int database_commit(MDB_env *env, MDB_txn *txn)
{
    int file;
    uint64_t reserved = database_reserved(env);
    int code = mdb_txn_commit(txn);
    if (code == 0)
        return mdb_env_sync(env, 1) != 0 ? EIO : 0;
    if (code == EIO && has_run_out(env))
        code = ENOSPC;
    if ((code == ENOSPC || code == EDQUOT) && bytes_of(env) > database_extent(env) &&
        !is_broken(env) && mdb_env_get_fd(env, &file) == 0)
        shorten(file, database_extent(env), reserved);
    return code;
}

uint64_t database_reserved(MDB_env *env)
{
    int file;
    struct stat status;
    if (mdb_env_get_fd(env, &file) != 0 || fstat(file, &status) != 0)
        return 0;
    uint64_t allocated = (uint64_t)status.st_blocks * BLOCK_BYTES;
    uint64_t extent = database_extent(env);
    return allocated > extent ? allocated - extent : 0;
}

bool database_reserve(MDB_env *env, uint64_t bytes, uint64_t left_bytes)
{
    int file;
    uint64_t extent = database_extent(env), reserved = database_reserved(env);
    if (bytes > database_map_bytes(env) - extent)
        bytes = database_map_bytes(env) - extent;
    uint64_t free_bytes = reserved < bytes ? free_bytes_of(env) : 0;
    if (free_bytes <= left_bytes || mdb_env_get_fd(env, &file) != 0)
        return true;
    if (bytes - reserved > free_bytes - left_bytes)
        bytes = reserved + (free_bytes - left_bytes);
    return disk_allocate(file, extent, bytes);
}

void database_unreserve(MDB_env *env, uint64_t kept_bytes)
{
    int file;
    if (database_reserved(env) >= kept_bytes + FULL_BYTES && mdb_env_get_fd(env, &file) == 0)
        shorten(file, bytes_of(env), kept_bytes);
}

bool database_give_back(const char *directory, uint64_t bytes)
{
    char path[PATH_MAX];
    struct stat status;
    int file = path_of(directory, "data.mdb", path) ? open(path, O_WRONLY | O_CLOEXEC) : -1;
    if (file < 0)
        return false;
    uint64_t allocated = fstat(file, &status) == 0 ? (uint64_t)status.st_blocks * BLOCK_BYTES : 0;
    bool has_them = allocated >= bytes && allocated - bytes >= (uint64_t)status.st_size;
    if (has_them)
        shorten(file, (uint64_t)status.st_size, allocated - bytes - (uint64_t)status.st_size);
    close(file);
    return has_them;
}

size_t database_map_bytes(MDB_env *env)
{
    MDB_envinfo info;
    int code = mdb_env_info(env, &info);
    assert(code == 0);
    return info.me_mapsize;
}

size_t database_page_bytes(MDB_env *env)
{
    MDB_stat stat;
    int code = mdb_env_stat(env, &stat);
    assert(code == 0);
    return stat.ms_psize;
}

uint64_t database_extent(MDB_env *env)
{
    MDB_envinfo info;
    int code = mdb_env_info(env, &info);
    assert(code == 0);
    return ((uint64_t)info.me_last_pgno + 1) * database_page_bytes(env);
}

static uint64_t bytes_in(const MDB_stat *stat)
{
    return (uint64_t)(stat->ms_branch_pages + stat->ms_leaf_pages + stat->ms_overflow_pages) *
           stat->ms_psize;
}

uint64_t database_table_bytes(MDB_txn *txn, MDB_dbi table)
{
    MDB_stat stat;
    return mdb_stat(txn, table, &stat) == 0 ? bytes_in(&stat) : 0;
}

uint64_t database_tree(MDB_txn *txn, MDB_dbi table)
{
    MDB_stat stat;
    if (mdb_stat(txn, table, &stat) != 0)
        return 0;
    return (uint64_t)(stat.ms_branch_pages + stat.ms_leaf_pages) * stat.ms_psize;
}

uint64_t database_unused(MDB_txn *txn, const MDB_dbi *tables, size_t count)
{
    MDB_stat stat;
    MDB_env *env = mdb_txn_env(txn);
    uint64_t extent = database_extent(env), used = 0;
    if (mdb_env_stat(env, &stat) == 0) /* of the table of tables */
        used += bytes_in(&stat);
    for (size_t i = 0; i < count; i++)
        used += database_table_bytes(txn, tables[i]);
    return extent > used ? extent - used : 0;
}
