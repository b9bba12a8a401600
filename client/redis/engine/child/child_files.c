/* The engine's settings and files. Redis lists the latter in a manifest of its own:
 *
 *     file appendonly.aof.2.base.rdb seq 2 type b
 *     file appendonly.aof.3.incr.aof seq 3 type i */
#include "client/redis/engine/child/child_inside.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "actors/os/random.h"
#include "client/redis/engine/child/folder.h"
#include "wire/cli/words.h"

#define LIST FOLDER_FILES "/appendonly.aof.manifest"
#define FIRST_SNAPSHOT "appendonly.aof.1.base.rdb"
#define FIRST_LOG "appendonly.aof.1.incr.aof"

/* Each change is in the file before its reply leaves, and a torn file is an error. Only the owner
 * asks for snapshots. A slow script is never interrupted to serve others: its messages could leave
 * before its changes are in the file. Clients may not administer the engine. */
static const char SETTINGS[] =
    "port 0\n"
    "unixsocket " FOLDER_SOCKET "\n"
    "tcp-backlog 4096\n"
    "maxclients 65000\n"
    "loglevel warning\n"
    "save \"\"\n"
    "appendonly yes\n"
    "appendfsync always\n"
    "appenddirname " FOLDER_FILES "\n"
    "aof-load-truncated no\n"
    "auto-aof-rewrite-percentage 0\n"
    "maxmemory-policy noeviction\n"
    "busy-reply-threshold 2000000000\n"
    "user default on nopass ~* &* +@all -acl +acl|whoami -bgrewriteaof -bgsave -client|kill "
    "-client|pause -config|set -config|rewrite -debug -failover -migrate -module -psync -replconf "
    "-replicaof -save -script|debug -shutdown -slaveof -sync\n";

const char *child_fail(struct child *self, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(self->problem, sizeof self->problem, format, arguments);
    va_end(arguments);
    return self->problem;
}

static const char *fail_to_write(struct child *self)
{
    return child_fail(self, "cannot write its files in %s: %s; " CHILD_ROOM_REMEDY,
                      self->config->parent, strerror(errno));
}

static void close_file(int *file)
{
    if (*file >= 0)
        close(*file);
    *file = -1;
}

static uint64_t size_of(int file)
{
    struct stat status;
    int failed = fstat(file, &status);
    assert(failed == 0);
    return (uint64_t)status.st_size;
}

/* --- before the start ------------------------------------------------------------------------- */

const char *child_make_files(struct child *self)
{
    struct child_run *run = &self->run;
    folder_sweep(self->config->parent);
    run->folder = folder_make(self->config->parent, self->path);
    if (run->folder >= 0)
        run->log = (struct child_log){
            .file = folder_create(run->folder, FOLDER_FILES "/" FIRST_LOG), .number = 1};
    return run->log.file < 0 ? fail_to_write(self) : NULL;
}

const char *child_append(struct child *self, enum role_file file, struct span bytes)
{
    struct child_run *run = &self->run;
    if (file == ROLE_SNAPSHOT && run->snapshot < 0)
        run->snapshot = folder_create(run->folder, FOLDER_FILES "/" FIRST_SNAPSHOT);
    int target = file == ROLE_SNAPSHOT ? run->snapshot : run->log.file;
    return target >= 0 && folder_append(target, bytes) ? NULL : fail_to_write(self);
}

const char *child_finish_files(struct child *self)
{
    struct child_run *run = &self->run;
    const struct child_config *config = self->config;
    struct wire_writer settings = {0};
    const char *list = run->snapshot < 0 ? "file " FIRST_LOG " seq 1 type i\n"
                                         : "file " FIRST_SNAPSHOT " seq 1 type b\n"
                                           "file " FIRST_LOG " seq 1 type i\n";
    close_file(&run->snapshot);
    snprintf(run->password, sizeof run->password, "%016" PRIx64 "%016" PRIx64, random_u64(),
             random_u64());
    wire_write_text(&settings, SETTINGS);
    wire_write_format(&settings,
                      "user " CHILD_USER " on >%s +info +slowlog +bgrewriteaof\n"
                      "maxmemory %" PRIu64 "\n"
                      "client-output-buffer-limit normal %zu 0 0\n"
                      "notify-keyspace-events \"%s\"\n",
                      run->password, config->memory_bytes, config->reply_bytes, config->events);
    bool is_written = folder_write(run->folder, LIST, span_text(list)) &&
                      folder_write(run->folder, FOLDER_CONFIG, wire_writer_span(&settings));
    const char *problem = is_written ? NULL : fail_to_write(self);
    wire_writer_free(&settings);
    return problem;
}

void child_remove_files(struct child *self)
{
    struct child_run *run = &self->run;
    close_file(&run->snapshot);
    close_file(&run->log.file);
    close_file(&run->last_log.file);
    if (run->folder >= 0)
        folder_remove(self->path);
    close_file(&run->folder);
}

/* --- while the engine runs -------------------------------------------------------------------- */

/* The files of one type in the engine's list. */
struct listed {
    size_t count;                                  /* 0: none, or the list cannot be read */
    uint64_t number;                               /* of the last one */
    char path[sizeof FOLDER_FILES + NAME_MAX + 1]; /* likewise, within the folder */
};

static struct listed read_list(const struct child *self, char type)
{
    struct listed found = {0};
    char name[NAME_MAX + 1], its_type;
    uint64_t number;
    int file = openat(self->run.folder, LIST, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    FILE *list = file < 0 ? NULL : fdopen(file, "r");
    if (list == NULL) {
        close_file(&file);
        return found;
    }
    while (fscanf(list, " file %255[^/ ] seq %" SCNu64 " type %c%*[^\n]", name, &number,
                  &its_type) == 3) {
        if (its_type != type)
            continue;
        snprintf(found.path, sizeof found.path, FOLDER_FILES "/%s", name);
        found.number = number;
        found.count++;
    }
    fclose(list);
    return found;
}

static int open_listed(const struct child *self, const struct listed *listed)
{
    return openat(self->run.folder, listed->path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
}

/* The engine flushes the old file before it begins the new one, so its size is final. */
const char *child_follow_log(struct child *self)
{
    struct child_run *run = &self->run;
    const struct listed logs = read_list(self, 'i');
    struct child_log next = {
        .file = open_listed(self, &logs), .offset = child_log_size(self), .number = logs.number};
    if (next.file < 0)
        return child_fail(self, "cannot open the engine's append-only file: %s", strerror(errno));
    if (next.number == run->log.number) {
        close_file(&next.file);
        return NULL;
    }
    close_file(&run->last_log.file);
    run->last_log = run->log;
    run->log = next;
    return NULL;
}

/* The snapshot is new only if the engine needs no append-only file but the current one. INFO alone
 * does not tell that: it also says "ok" of a rewrite that was cancelled. */
uint64_t child_open_snapshot(struct child *self)
{
    const struct listed logs = read_list(self, 'i'), snapshots = read_list(self, 'b');
    close_file(&self->run.snapshot);
    if (logs.count == 1 && logs.number == self->run.log.number)
        self->run.snapshot = open_listed(self, &snapshots);
    return self->run.snapshot < 0 ? 0 : size_of(self->run.snapshot);
}

uint64_t child_log_size(const struct child *self)
{
    return self->run.log.offset + size_of(self->run.log.file);
}

/* A file that the engine has replaced takes memory until it is closed here. So each is closed with
 * its last use. */
const char *child_read(struct child *self, enum role_file file, uint64_t offset, uint8_t *to,
                       size_t size)
{
    struct child_run *run = &self->run;
    const struct child_log *log = offset < run->log.offset ? &run->last_log : &run->log;
    ssize_t count = file == ROLE_SNAPSHOT
                        ? pread(run->snapshot, to, size, (off_t)offset)
                        : pread(log->file, to, size, (off_t)(offset - log->offset));
    if (count != (ssize_t)size)
        return child_fail(self, "cannot read the engine's files in %s: %s", self->config->parent,
                          count < 0 ? strerror(errno) : "one is cut short");
    if (file == ROLE_SNAPSHOT && offset + size == size_of(run->snapshot))
        close_file(&run->snapshot);
    if (file == ROLE_LOG && offset + size >= run->log.offset)
        close_file(&run->last_log.file);
    return NULL;
}
