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
#include "wire/cli/say.h"
#include "wire/cli/words.h"

#define LIST FOLDER_FILES "/" FOLDER_LIST
#define FREED_BYTES ((uint64_t)256 * 1024) /* of the log, at a time */

/* Each change is in the file before its reply leaves, and a torn file is an error. Only the owner
 * asks for snapshots. A slow script is never interrupted to serve others: its messages could leave
 * before its changes are in the file. Clients may not administer the engine, whatever commands a
 * later version has for that; the exceptions only look, or concern single connections. */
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
    "user default on nopass ~* &* +@all -@admin -acl +acl|whoami -migrate -script|debug "
    "+client|list +client|no-evict +client|unblock +client|unpause +config|get +config|resetstat "
    "+lastsave +latency|doctor +latency|graph +latency|histogram +latency|history +latency|latest "
    "+latency|reset +monitor +pfdebug +pfselftest +role +slowlog|get +slowlog|len +slowlog|reset\n";

/* Redis would pass over a command that fails, and trust the inside of values without a checksum. */
static const char IMPORT_SETTINGS[] = "propagation-error-behavior panic\n"
                                      "crash-memcheck-enabled no\n"
                                      "sanitize-dump-payload yes\n";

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
            .file = folder_create(run->folder, FOLDER_FILES "/" FOLDER_FIRST_LOG), .number = 1};
    return run->log.file < 0 ? fail_to_write(self) : NULL;
}

const char *child_append(struct child *self, enum role_file file, struct span bytes)
{
    struct child_run *run = &self->run;
    if (file == ROLE_SNAPSHOT && run->snapshot < 0)
        run->snapshot = folder_create(run->folder, FOLDER_FILES "/" FOLDER_FIRST_SNAPSHOT);
    int target = file == ROLE_SNAPSHOT ? run->snapshot : run->log.file;
    return target >= 0 && wire_write_all(target, bytes) ? NULL : fail_to_write(self);
}

const char *child_finish_files(struct child *self)
{
    struct child_run *run = &self->run;
    const struct child_config *config = self->config;
    struct wire_writer settings = {0};
    const char *list = folder_first_list(run->snapshot >= 0);
    run->log.scanned = size_of(run->log.file);
    snprintf(run->password, sizeof run->password, "%016" PRIx64 "%016" PRIx64, random_u64(),
             random_u64());
    wire_write_text(&settings, SETTINGS);
    if (run->is_import)
        wire_write_text(&settings, IMPORT_SETTINGS);
    wire_write_format(&settings,
                      "user " CHILD_USER " on >%s ~* +@all\n"
                      "maxmemory %" PRIu64 "\n"
                      "client-output-buffer-limit normal %zu 0 0\n"
                      "maxmemory-clients %zu\n"
                      "notify-keyspace-events \"%s\"\n",
                      run->password, config->memory_bytes, config->reply_bytes,
                      config->clients_bytes, config->events);
    if (config->string_bytes != 0)
        wire_write_format(&settings, "proto-max-bulk-len %zu\n", config->string_bytes);
    bool is_written = (run->is_import || folder_write(run->folder, LIST, span_text(list))) &&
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
    close_file(&run->list);
    close_file(&run->statm);
    amends_free(&run->amends);
    if (run->folder >= 0)
        folder_remove(self->path);
    close_file(&run->folder);
}

/* --- while the engine runs -------------------------------------------------------------------- */

/* The files of one type in the engine's list. */
struct listed {
    size_t count;                /* 0: none, or the list cannot be read */
    uint64_t number;             /* of the last one */
    char path[CHILD_PATH_BYTES]; /* likewise, within the folder */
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
    return openat(self->run.folder, listed->path, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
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

/* Redis replaces its list before it goes on in another file. */
const char *child_check_log(struct child *self)
{
    struct child_run *run = &self->run;
    struct stat status;
    if (run->list >= 0 && fstat(run->list, &status) == 0 && status.st_nlink > 0)
        return NULL;
    close_file(&run->list);
    run->list = openat(run->folder, LIST, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    const struct listed logs = read_list(self, 'i');
    if (logs.count == 0)
        return child_fail(self, "cannot read the list of the engine's files in %s",
                          self->config->parent);
    return logs.number == run->log.number ? NULL : child_fail(self, CHILD_OTHER_FILE);
}

const char *child_scan_log(struct child *self)
{
    struct child_run *run = &self->run;
    uint8_t bytes[32 * 1024];
    for (ssize_t size = sizeof bytes; size == sizeof bytes; run->log.scanned += (uint64_t)size) {
        size = pread(run->log.file, bytes, sizeof bytes, (off_t)run->log.scanned);
        if (size < 0)
            return child_fail(self, "cannot read the engine's files in %s: %s",
                              self->config->parent, strerror(errno));
        amends_take(&run->amends, span_of(bytes, (size_t)size));
    }
    return NULL;
}

/* The snapshot is new only if the engine needs no append-only file but the current one. INFO alone
 * does not tell that: it also says "ok" of a rewrite that was cancelled. */
uint64_t child_open_snapshot(struct child *self, char path[CHILD_PATH_BYTES])
{
    const struct listed logs = read_list(self, 'i'), snapshots = read_list(self, 'b');
    close_file(&self->run.snapshot);
    if (logs.count == 1 && logs.number == self->run.log.number)
        self->run.snapshot = open_listed(self, &snapshots);
    memcpy(path, snapshots.path, CHILD_PATH_BYTES);
    return self->run.snapshot < 0 ? 0 : size_of(self->run.snapshot);
}

uint64_t child_log_size(const struct child *self)
{
    return self->run.log.offset + size_of(self->run.log.file);
}

/* Redis reads its files only when it starts, and the store has these bytes. The file keeps its
 * size. A file system that cannot do this only needs more room. */
static void free_bytes(int file, uint64_t end)
{
    if (file >= 0 && end > 0)
        fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, (off_t)end);
}

void child_free_snapshot(struct child *self)
{
    struct child_run *run = &self->run;
    free_bytes(run->snapshot, run->snapshot < 0 ? 0 : size_of(run->snapshot));
    close_file(&run->snapshot);
}

void child_free_loaded(struct child *self)
{
    child_free_snapshot(self);
    free_bytes(self->run.log.file, self->run.log.scanned);
}

/* Each byte is read once, and takes no memory afterwards. */
const char *child_read(struct child *self, enum role_file file, uint64_t offset, uint8_t *to,
                       size_t size)
{
    struct child_run *run = &self->run;
    struct child_log *log = offset < run->log.offset ? &run->last_log : &run->log;
    ssize_t count = file == ROLE_SNAPSHOT
                        ? pread(run->snapshot, to, size, (off_t)offset)
                        : pread(log->file, to, size, (off_t)(offset - log->offset));
    if (count != (ssize_t)size)
        return child_fail(self, "cannot read the engine's files in %s: %s", self->config->parent,
                          count < 0 ? strerror(errno) : "one is cut short");
    if (file == ROLE_SNAPSHOT && offset + size == size_of(run->snapshot))
        child_free_snapshot(self);
    if (file == ROLE_LOG && offset + size - log->offset >= log->freed + FREED_BYTES) {
        log->freed = offset + size - log->offset;
        free_bytes(log->file, log->freed);
    }
    if (file == ROLE_LOG && offset + size >= run->log.offset)
        close_file(&run->last_log.file);
    return NULL;
}
