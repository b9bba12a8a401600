/* The hooks of the calls that create, rename or remove a file or directory. Each notes what the
 * name meant before, so that tools/lab/entries.py can take the change back. In MADKV_SHIM_UNDO:
 *
 *     entries              records of seven fields, each of which ends with a NUL
 *     DIRECTORY.kept/FILE  a link to each file that lost a name in that directory since its flush
 *
 *     all                                                 a flush of all directories
 *     flush   DIRECTORY                                   the other fields are empty
 *     change  DIRECTORY NAME OLD                          a creation or a removal
 *     change  DIRECTORY NAME OLD  DIRECTORY NAME OLD      a rename: its target, and its source
 *
 * DIRECTORY, FILE and OLD are ids (shim_identify). OLD is empty if the name was free. A hook writes
 * its record after the call, so a change that a kill interrupts lasts. So does a removal on another
 * file system than that of MADKV_SHIM_UNDO, where no link can keep the file.
 *
 * The C library's own calls pass no hook, so mkdtemp, fopen and their like have hooks, too.
 * shim_test.py fails if a program calls such a function that has none. */
#undef _FILE_OFFSET_BITS /* as in shim.c */
#undef _FORTIFY_SOURCE   /* which defines `open` in a header */
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "tests/shim/shim.h"

/* A name that a call is about to change. */
struct entry {
    bool is_watched;               /* false: the other fields are empty */
    char directory[SHIM_ID_BYTES]; /* the id of its directory */
    char name[NAME_MAX + 1];       /* in that directory */
    char old[SHIM_ID_BYTES];       /* the id of the file or directory that has the name now */
};

/* Held from before a change or a directory's flush until its record is written. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

/* --- records ---------------------------------------------------------------------------------- */

static const char *in_undo(char path[PATH_MAX], const char *name, const char *ending)
{
    (void)snprintf(path, PATH_MAX, "%s/%s%s", getenv("MADKV_SHIM_UNDO"), name, ending);
    return path;
}

static void append(const char *kind, const struct entry *target, const struct entry *source)
{
    char path[PATH_MAX], record[3 * sizeof(struct entry)];
    const int size = snprintf(record, sizeof record, "%s%c%s%c%s%c%s%c%s%c%s%c%s", kind, 0,
                              target->directory, 0, target->name, 0, target->old, 0,
                              source->directory, 0, source->name, 0, source->old);
    const long log = syscall(SYS_openat, AT_FDCWD, in_undo(path, "entries", ""),
                             O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (log < 0 || syscall(SYS_write, log, record, (size_t)size + 1) != size + 1)
        shim_die("cannot note a change of names", path);
    close((int)log);
}

static struct entry look_at(int base, const char *path)
{
    struct entry entry = {0};
    struct shim_file directory;
    char copy[PATH_MAX];
    if (getenv("MADKV_SHIM_UNDO") == NULL || strlen(path) >= sizeof copy)
        return entry;
    (void)snprintf(copy, sizeof copy, "%s", path);
    const int parent =
        (int)syscall(SYS_openat, base, dirname(copy), O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (parent < 0)
        return entry;
    entry.is_watched = shim_is_watched(parent, &directory);
    if (entry.is_watched) {
        (void)snprintf(copy, sizeof copy, "%s", path);
        (void)snprintf(entry.name, sizeof entry.name, "%s", basename(copy));
        shim_identify(parent, "", entry.directory);
        shim_identify(parent, entry.name, entry.old);
    }
    close(parent);
    return entry;
}

/* Takes the mutex if the name is watched; `end` releases it. */
static struct entry begin(int base, const char *path)
{
    const struct entry entry = look_at(base, path);
    if (entry.is_watched)
        pthread_mutex_lock(&mutex);
    return entry;
}

/* source: NULL unless the call was a rename. Leaves errno as it is. */
static void end(const struct entry *target, const struct entry *source, bool has_changed)
{
    const int code = errno;
    if (!target->is_watched)
        return;
    if (has_changed)
        append("change", target, source != NULL ? source : &(struct entry){0});
    pthread_mutex_unlock(&mutex);
    errno = code;
}

static void keep_file(const struct entry *entry, int base, const char *path)
{
    char folder[PATH_MAX], kept[PATH_MAX + SHIM_ID_BYTES];
    if (entry->old[0] != SHIM_ID_FILE)
        return;
    syscall(SYS_mkdirat, AT_FDCWD, in_undo(folder, entry->directory, ".kept"), 0700);
    (void)snprintf(kept, sizeof kept, "%s/%s", folder, entry->old);
    syscall(SYS_linkat, base, path, AT_FDCWD, kept, 0);
}

static void drop_kept_files(const char *directory)
{
    char path[PATH_MAX];
    DIR *kept = opendir(in_undo(path, directory, ".kept"));
    if (kept == NULL)
        return;
    for (const struct dirent *file; (file = readdir(kept)) != NULL;)
        syscall(SYS_unlinkat, dirfd(kept), file->d_name, 0);
    closedir(kept);
}

int shim_entries_flush(int directory, long call)
{
    struct entry entry = {0};
    if (getenv("MADKV_SHIM_UNDO") == NULL)
        return (int)syscall(call, directory);
    pthread_mutex_lock(&mutex);
    const int done = (int)syscall(call, directory);
    const int code = errno;
    if (done == 0) {
        shim_identify(directory, "", entry.directory);
        append("flush", &entry, &(struct entry){0});
        drop_kept_files(entry.directory);
    }
    pthread_mutex_unlock(&mutex);
    errno = code;
    return done;
}

void shim_entries_stop(void)
{
    pthread_mutex_lock(&mutex);
    (void)raise(SIGSTOP);
    pthread_mutex_unlock(&mutex);
}

/* The C library gives the parameters reserved names. */
/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */

/* It leaves the undo logs of bytes as they are. */
int syncfs(int fd)
{
    const int done = (int)syscall(SYS_syncfs, fd);
    if (done == 0 && getenv("MADKV_SHIM_UNDO") != NULL)
        append("all", &(struct entry){0}, &(struct entry){0});
    return done;
}

/* --- removing and renaming -------------------------------------------------------------------- */

int unlinkat(int base, const char *path, int flags)
{
    const struct entry entry = begin(base, path);
    keep_file(&entry, base, path);
    const int done = (int)syscall(SYS_unlinkat, base, path, flags);
    end(&entry, NULL, done == 0);
    return done;
}

int unlink(const char *path)
{
    return unlinkat(AT_FDCWD, path, 0);
}

int rmdir(const char *path)
{
    return unlinkat(AT_FDCWD, path, AT_REMOVEDIR);
}

int remove(const char *path)
{
    const int done = unlink(path);
    return done != 0 && errno == EISDIR ? rmdir(path) : done;
}

int renameat(int from_base, const char *from, int to_base, const char *to)
{
    const struct entry source = look_at(from_base, from), target = begin(to_base, to);
    keep_file(&target, to_base, to);
    const int done = (int)syscall(SYS_renameat2, from_base, from, to_base, to, 0);
    end(&target, &source, done == 0);
    return done;
}

int rename(const char *from, const char *to)
{
    return renameat(AT_FDCWD, from, AT_FDCWD, to);
}

/* --- creating --------------------------------------------------------------------------------- */

int mkdirat(int base, const char *path, mode_t mode)
{
    const struct entry entry = begin(base, path);
    const int done = (int)syscall(SYS_mkdirat, base, path, mode);
    end(&entry, NULL, done == 0);
    return done;
}

int mkdir(const char *path, mode_t mode)
{
    return mkdirat(AT_FDCWD, path, mode);
}

int linkat(int from_base, const char *from, int to_base, const char *to, int flags)
{
    const struct entry entry = begin(to_base, to);
    const int done = (int)syscall(SYS_linkat, from_base, from, to_base, to, flags);
    end(&entry, NULL, done == 0);
    return done;
}

static int open_noted(int base, const char *path, int flags, va_list *more)
{
    const bool has_mode = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE;
    const mode_t mode = has_mode ? va_arg(*more, mode_t) : 0;
    if ((flags & (O_CREAT | O_TRUNC)) == 0)
        return (int)syscall(SYS_openat, base, path, flags, mode);
    const struct entry entry = begin(base, path);
    const bool is_there = entry.old[0] != '\0';
    const int file =
        (int)syscall(SYS_openat, base, path, is_there ? flags & ~O_TRUNC : flags, mode);
    end(&entry, NULL, file >= 0 && !is_there);
    if (file >= 0 && entry.is_watched && (!is_there || (flags & O_TRUNC) != 0))
        shim_empty(file, !is_there);
    return file;
}

#define OPEN(base)                                                                                 \
    va_list more;                                                                                  \
    va_start(more, flags);                                                                         \
    const int file = open_noted(base, path, flags, &more);                                         \
    va_end(more);                                                                                  \
    return file

int openat(int base, const char *path, int flags, ...)
{
    OPEN(base);
}

int open(const char *path, int flags, ...)
{
    OPEN(AT_FDCWD);
}

/* The name is known only after the call. */
static void note_created(const char *path, int file)
{
    struct entry entry = begin(AT_FDCWD, path);
    entry.old[0] = '\0';
    end(&entry, NULL, true);
    if (entry.is_watched && file >= 0)
        shim_empty(file, true);
}

int mkostemp(char *path, int flags)
{
    int (*next)(char *, int);
    *(void **)&next = dlsym(RTLD_NEXT, "mkostemp");
    const int file = next(path, flags);
    if (file >= 0)
        note_created(path, file);
    return file;
}

int mkstemp(char *path)
{
    return mkostemp(path, 0);
}

char *mkdtemp(char *path)
{
    char *(*next)(char *);
    *(void **)&next = dlsym(RTLD_NEXT, "mkdtemp");
    char *made = next(path);
    if (made != NULL)
        note_created(made, -1);
    return made;
}

FILE *fopen(const char *path, const char *mode)
{
    FILE *(*next)(const char *, const char *);
    *(void **)&next = dlsym(RTLD_NEXT, "fopen");
    if (mode[0] != 'r' && strchr(mode, 'x') == NULL && look_at(AT_FDCWD, path).is_watched)
        close(open(path, O_WRONLY | O_CREAT | O_CLOEXEC | (mode[0] == 'w' ? O_TRUNC : 0), 0666));
    return next(path, mode);
}

/* The names of programs that were built with _FILE_OFFSET_BITS=64. */
int open64(const char *path, int flags, ...) __attribute__((alias("open")));
int openat64(int base, const char *path, int flags, ...) __attribute__((alias("openat")));
int mkostemp64(char *path, int flags) __attribute__((alias("mkostemp")));
int mkstemp64(char *path) __attribute__((alias("mkstemp")));
FILE *fopen64(const char *path, const char *mode) __attribute__((alias("fopen")));

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
