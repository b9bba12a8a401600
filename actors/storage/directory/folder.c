#include "actors/storage/directory/folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "actors/os/disk.h"
#include "actors/storage/common/space.h"
#include "wire/cli/say.h"

#define ENDING ".sorted"
#define RESERVE "reserve"

enum {
    ID_DIGITS = 16,
    FILE_MODE = 0600,
    BLOCK_BYTES = 4096,      /* a hole frees only whole blocks */
    SLACK_BYTES = 64 * 1024, /* that a file system may need beside a write's own bytes */
    READ_BYTES = 1024 * 1024,
    STAT_BLOCK_BYTES = 512, /* the unit of st_blocks */
    LEFT_INODES = 16,       /* that the reserve leaves to the replica's small files */
    AMPLE_INODES = 1000000, /* no program takes so many between two looks of the applier */
};

/* Returns WIRE_FULL if errno says so. Any other error ends the process. */
static enum wire_error full_or_die(const struct folder *self, const char *what)
{
    if (errno != ENOSPC && errno != EDQUOT)
        wire_say_die(WIRE_EXIT_STORAGE, "the state in %s: %s: %s", self->path, what,
                     strerror(errno));
    return WIRE_FULL;
}

/* --- the directory ---------------------------------------------------------------------------- */

/* A copy by `cp`, `rsync` or `tar` may have holes in place of the reserve's blocks. */
static uint64_t allocated_bytes(const struct stat *status)
{
    const uint64_t allocated = (uint64_t)status->st_blocks * STAT_BLOCK_BYTES;
    return allocated < (uint64_t)status->st_size ? allocated : (uint64_t)status->st_size;
}

static const char *inode_name(unsigned number, char name[FOLDER_NAME_BYTES])
{
    snprintf(name, FOLDER_NAME_BYTES, RESERVE ".%u", number);
    return name;
}

int folder_open(struct folder *self, const char *path)
{
    struct stat status;
    char name[FOLDER_NAME_BYTES];
    *self = (struct folder){.path = path, .ahead.is_long = true};
    pthread_mutex_init(&self->lock, NULL);
    self->directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (self->directory < 0)
        return errno;
    if (fstatat(self->directory, RESERVE, &status, 0) == 0)
        self->reserved = allocated_bytes(&status);
    while (fstatat(self->directory, inode_name(self->inodes, name), &status, 0) == 0)
        self->inodes++;
    return 0;
}

void folder_close(struct folder *self)
{
    if (self->directory >= 0)
        close(self->directory);
    pthread_mutex_destroy(&self->lock);
}

const char *folder_name(uint64_t id, char name[FOLDER_NAME_BYTES])
{
    snprintf(name, FOLDER_NAME_BYTES, "%016" PRIx64 ENDING, id);
    return name;
}

bool folder_id(const char *name, uint64_t *id)
{
    if (strspn(name, "0123456789abcdef") != ID_DIGITS || strcmp(name + ID_DIGITS, ENDING) != 0)
        return false;
    *id = strtoull(name, NULL, ID_DIGITS);
    return true;
}

int folder_list(struct folder *self, void (*visit)(void *context, uint64_t id), void *context)
{
    const int copy = openat(self->directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *listing = copy < 0 ? NULL : fdopendir(copy);
    int code = listing == NULL ? errno : 0;
    for (uint64_t id; listing != NULL;) {
        errno = 0;
        const struct dirent *entry = readdir(listing);
        code = errno;
        if (entry == NULL)
            break;
        if (folder_id(entry->d_name, &id))
            visit(context, id);
    }
    if (listing != NULL)
        closedir(listing);
    else if (copy >= 0)
        close(copy);
    return code;
}

int folder_empty(const char *path)
{
    struct folder folder;
    char name[FOLDER_NAME_BYTES];
    int code = folder_open(&folder, path);
    if (code == 0)
        code = folder_list(&folder, folder_remove, &folder);
    for (unsigned i = 0; i < FOLDER_INODES && code == 0; i++)
        unlinkat(folder.directory, inode_name(i, name), 0);
    if (code == 0 && unlinkat(folder.directory, RESERVE, 0) != 0)
        code = errno;
    folder_close(&folder);
    return code == ENOENT ? 0 : code;
}

bool folder_give_back(const char *path, uint64_t bytes)
{
    struct folder folder;
    const bool has_given = folder_open(&folder, path) == 0 && folder_release(&folder, bytes);
    folder_close(&folder);
    return has_given;
}

struct reading {
    struct folder folder;
    uint8_t *room; /* of READ_BYTES */
    char *name;    /* of the file that has failed, or empty */
};

static void read_whole(void *context, uint64_t id)
{
    struct reading *self = context;
    char name[FOLDER_NAME_BYTES];
    const int file = openat(self->folder.directory, folder_name(id, name), O_RDONLY | O_CLOEXEC);
    ssize_t got = file < 0 ? -1 : 1;
    while (got > 0)
        got = read(file, self->room, READ_BYTES);
    if (got < 0 && errno == EIO)
        folder_name(id, self->name);
    if (file >= 0)
        close(file);
}

bool folder_is_readable(const char *path, char name[FOLDER_NAME_BYTES])
{
    struct reading reading = {.room = wire_alloc(READ_BYTES), .name = name};
    name[0] = '\0';
    if (folder_open(&reading.folder, path) == 0)
        folder_list(&reading.folder, read_whole, &reading);
    folder_close(&reading.folder);
    free(reading.room);
    return name[0] == '\0';
}

/* --- the reserve ------------------------------------------------------------------------------ */

/* Returns true if the reserve lacks an inode, and the disk's free ones are within these bounds. */
static bool wants_inode(const struct folder *self, uint64_t free_min, uint64_t free_end)
{
    if (atomic_load(&self->inodes) >= FOLDER_INODES)
        return false;
    const uint64_t free_inodes = disk_free_inodes(self->path);
    return free_inodes >= free_min && free_inodes < free_end;
}

void folder_reserve_inodes(void *folder, bool is_large)
{
    struct folder *self = folder;
    char name[FOLDER_NAME_BYTES];
    if (!wants_inode(self, FOLDER_INODES + LEFT_INODES, is_large ? UINT64_MAX : AMPLE_INODES))
        return;
    pthread_mutex_lock(&self->lock);
    for (int file = 0; file >= 0 && self->inodes < FOLDER_INODES;) {
        file = openat(self->directory, inode_name(self->inodes, name),
                      O_WRONLY | O_CREAT | O_CLOEXEC, FILE_MODE);
        if (file >= 0) {
            close(file);
            self->inodes++;
        }
    }
    pthread_mutex_unlock(&self->lock);
}

/* Makes a file of that name from one of the reserve. A rename leaves another program no moment to
 * take the inode. Returns its descriptor, or -1 and an errno. */
static int take_inode(struct folder *self, const char *name)
{
    char spare[FOLDER_NAME_BYTES];
    bool is_taken = false;
    pthread_mutex_lock(&self->lock);
    errno = ENOSPC;
    while (!is_taken && self->inodes > 0) {
        is_taken = renameat(self->directory, inode_name(self->inodes - 1, spare), self->directory,
                            name) == 0;
        if (!is_taken && errno != ENOENT)
            break;
        self->inodes--;
    }
    pthread_mutex_unlock(&self->lock);
    if (is_taken)
        return openat(self->directory, name, O_WRONLY | O_TRUNC | O_CLOEXEC);
    errno = ENOSPC;
    return -1;
}

bool folder_keep_inode(struct folder *self, uint64_t id)
{
    char name[FOLDER_NAME_BYTES];
    char spare[FOLDER_NAME_BYTES];
    if (!wants_inode(self, 0, AMPLE_INODES))
        return false;
    pthread_mutex_lock(&self->lock);
    const int file = openat(self->directory, folder_name(id, name), O_WRONLY | O_CLOEXEC);
    const bool is_kept =
        self->inodes < FOLDER_INODES && file >= 0 && ftruncate(file, 0) == 0 &&
        renameat(self->directory, name, self->directory, inode_name(self->inodes, spare)) == 0;
    self->inodes += is_kept;
    if (file >= 0)
        close(file);
    pthread_mutex_unlock(&self->lock);
    return is_kept;
}

static bool grow_reserve(struct folder *self, uint64_t to)
{
    struct stat status;
    const int file = openat(self->directory, RESERVE, O_WRONLY | O_CREAT | O_CLOEXEC, FILE_MODE);
    const bool is_whole = file >= 0 && fstat(file, &status) == 0 &&
                          allocated_bytes(&status) == (uint64_t)status.st_size &&
                          (uint64_t)status.st_size < to;
    const uint64_t from = is_whole ? (uint64_t)status.st_size : 0;
    const bool is_given = (file >= 0 && fallocate(file, 0, (off_t)from, (off_t)(to - from)) == 0) ||
                          (errno != ENOSPC && errno != EDQUOT);
    if (file >= 0 && fstat(file, &status) == 0)
        atomic_store(&self->reserved, allocated_bytes(&status));
    if (file >= 0)
        close(file);
    return is_given;
}

bool folder_reserve(void *folder, uint64_t bytes, uint64_t left_bytes)
{
    struct folder *self = folder;
    if (atomic_load(&self->reserved) >= bytes)
        return true;
    pthread_mutex_lock(&self->lock);
    const uint64_t reserved = atomic_load(&self->reserved);
    const uint64_t free_bytes = disk_free_bytes(self->path);
    const uint64_t spare = free_bytes > left_bytes ? free_bytes - left_bytes : 0;
    const uint64_t goal = disk_fit_file_limit(bytes - reserved < spare ? bytes : reserved + spare);
    const bool is_given = goal <= reserved || grow_reserve(self, goal);
    pthread_mutex_unlock(&self->lock);
    return is_given;
}

bool folder_can_allocate(const struct folder *self, uint64_t bytes)
{
    const int file = openat(self->directory, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, FILE_MODE);
    if (file < 0)
        return errno != ENOSPC && errno != EDQUOT;
    const bool can = disk_allocate(file, 0, disk_fit_file_limit(bytes));
    close(file);
    return can;
}

/* The caller holds the lock. */
static bool shrink_reserve(struct folder *self, uint64_t bytes)
{
    const uint64_t reserved = atomic_load(&self->reserved);
    const uint64_t goal = reserved > bytes ? reserved - bytes : 0;
    const int file = reserved == 0 ? -1 : openat(self->directory, RESERVE, O_WRONLY | O_CLOEXEC);
    struct stat status;
    const bool has_shrunk =
        file >= 0 && ftruncate(file, (off_t)goal) == 0 && fstat(file, &status) == 0;
    atomic_store(&self->reserved, has_shrunk ? allocated_bytes(&status) : 0);
    if (file >= 0)
        close(file);
    return has_shrunk;
}

bool folder_release(void *folder, uint64_t bytes)
{
    struct folder *self = folder;
    pthread_mutex_lock(&self->lock);
    const bool has_shrunk = shrink_reserve(self, bytes);
    pthread_mutex_unlock(&self->lock);
    return has_shrunk;
}

/* --- writing ---------------------------------------------------------------------------------- */

enum wire_error folder_create(void *folder, uint64_t id, int *handle)
{
    struct folder *self = folder;
    char name[FOLDER_NAME_BYTES];
    const int flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC;
    *handle = openat(self->directory, folder_name(id, name), flags, FILE_MODE);
    if (*handle < 0 && (errno == ENOSPC || errno == EDQUOT) && folder_release(self, SLACK_BYTES))
        *handle = openat(self->directory, name, flags, FILE_MODE);
    if (*handle < 0 && (errno == ENOSPC || errno == EDQUOT))
        *handle = take_inode(self, name);
    self->has_new_names = true;
    if (*handle < 0 && (errno == EMFILE || errno == ENFILE))
        return WIRE_FULL; /* clients may give descriptors back */
    return *handle >= 0 ? WIRE_OK : full_or_die(self, "a sorted file cannot be made");
}

/* Returns false, and leaves errno, if not all bytes were written. */
static bool write_all(int file, uint64_t offset, struct span bytes)
{
    for (size_t done = 0; done < bytes.size;) {
        const ssize_t more =
            pwrite(file, bytes.data + done, bytes.size - done, (off_t)(offset + done));
        if (more < 0 && errno != EINTR)
            return false;
        done += more > 0 ? (size_t)more : 0;
    }
    return true;
}

/* The logs take no writes on a disk with little free space, so there the reserve goes first. Each piece
 * starts on its way to the disk at once, and waits for the one before. So a flush of the log never
 * waits behind much of a file. */
enum wire_error folder_append(void *folder, int handle, uint64_t offset, struct span bytes)
{
    struct folder *self = folder;
    const size_t needed = bytes.size + SLACK_BYTES;
    if (disk_free_bytes(self->path) < 2 * STORE_LOW_BYTES + needed)
        folder_release(self, needed);
    bool is_written = write_all(handle, offset, bytes);
    if (!is_written && (errno == ENOSPC || errno == EDQUOT) && folder_release(self, 2 * needed))
        is_written = write_all(handle, offset, bytes);
    if (is_written &&
        (sync_file_range(handle, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) == 0 ||
         errno == ENOSYS))
        return WIRE_OK;
    return full_or_die(self, "a sorted file cannot be written");
}

enum wire_error folder_close_file(void *folder, int handle, bool keeps)
{
    const enum wire_error error = !keeps || fdatasync(handle) == 0
                                      ? WIRE_OK
                                      : full_or_die(folder, "a sorted file cannot be flushed");
    close(handle);
    return error;
}

enum wire_error folder_flush(void *folder)
{
    struct folder *self = folder;
    if (self->has_new_names && fsync(self->directory) != 0)
        return full_or_die(self, "the names of its files cannot be flushed");
    self->has_new_names = false;
    return WIRE_OK;
}

/* A file that stays is removed at the next start. */
void folder_remove(void *folder, uint64_t id)
{
    const struct folder *self = folder;
    char name[FOLDER_NAME_BYTES];
    unlinkat(self->directory, folder_name(id, name), 0);
}

void folder_punch(void *folder, uint64_t id, uint64_t offset, uint64_t bytes)
{
    const struct folder *self = folder;
    char name[FOLDER_NAME_BYTES];
    const uint64_t begin = (offset + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
    const uint64_t end = (offset + bytes) / BLOCK_BYTES * BLOCK_BYTES;
    const int file =
        begin >= end ? -1 : openat(self->directory, folder_name(id, name), O_WRONLY | O_CLOEXEC);
    if (file < 0)
        return;
    fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)begin, (off_t)(end - begin));
    close(file);
}

/* --- reading ---------------------------------------------------------------------------------- */

/* A map needs no descriptor, so the number of files costs clients no connections. */
enum wire_error folder_map(void *folder, uint64_t id, struct span *bytes)
{
    const struct folder *self = folder;
    char name[FOLDER_NAME_BYTES];
    struct stat status = {0};
    void *map = MAP_FAILED;
    const int file = openat(self->directory, folder_name(id, name), O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return errno == ENOENT ? WIRE_NOT_FOUND : WIRE_FAILED;
    const bool has_size = fstat(file, &status) == 0;
    if (has_size && status.st_size > 0)
        map = mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_SHARED, file, 0);
    const int code = errno;
    close(file);
    errno = code;
    if (map == MAP_FAILED)
        return has_size && status.st_size == 0 ? WIRE_NOT_FOUND : WIRE_FAILED;
    madvise(map, (size_t)status.st_size, MADV_RANDOM);
    *bytes = span_of(map, (size_t)status.st_size);
    return WIRE_OK;
}

void folder_unmap(void *folder, struct span bytes)
{
    (void)folder;
    munmap((void *)(uintptr_t)bytes.data, bytes.size);
}

void folder_read_ahead(void *folder, struct span bytes)
{
    read_ahead_bytes(&((struct folder *)folder)->ahead, bytes);
}
