#include "tools/admin/replay/scratch_disk.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "actors/os/disk.h"
#include "wire/cli/say.h"

struct scratch_file {
    struct scratch_file *next;
    uint64_t id;
    int descriptor; /* while it is written, else -1 */
    uint8_t *bytes; /* afterwards */
    size_t size;
};

static void require(const struct scratch_disk *self, bool is_done)
{
    if (!is_done)
        wire_say_die(WIRE_EXIT_STORAGE, "a temporary file in '%s' has failed: %s", self->directory,
                     strerror(errno));
}

void scratch_disk_require(const struct scratch_disk *self, enum wire_error error)
{
    if (error == WIRE_OK)
        return;
    errno = error == WIRE_FULL ? ENOSPC : EIO;
    require(self, false);
}

/* Returns the link to that file, which exists. */
static struct scratch_file **find(struct scratch_disk *self, uint64_t id)
{
    struct scratch_file **link = &self->files;
    while ((*link)->id != id)
        link = &(*link)->next;
    return link;
}

static struct scratch_file *find_open(const struct scratch_disk *self, int descriptor)
{
    struct scratch_file *file = self->files;
    while (file->descriptor != descriptor)
        file = file->next;
    return file;
}

static uint64_t room(void *disk, enum sorted_need need)
{
    (void)need;
    return disk_free_bytes(((const struct scratch_disk *)disk)->directory);
}

static enum wire_error create(void *disk, uint64_t id, int *handle)
{
    struct scratch_disk *self = disk;
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/partition-XXXXXX", self->directory);
    *handle = mkstemp(path);
    require(self, *handle >= 0 && unlink(path) == 0);
    struct scratch_file *file = wire_alloc(sizeof *file);
    *file = (struct scratch_file){.next = self->files, .id = id, .descriptor = *handle};
    self->files = file;
    return WIRE_OK;
}

static enum wire_error append(void *disk, int handle, uint64_t offset, struct span bytes)
{
    require(disk, wire_write_all(handle, bytes));
    find_open(disk, handle)->size = offset + bytes.size;
    return WIRE_OK;
}

/* Without the advice, the kernel would read up to megabytes for each key that a command looks up.
 * The mapping is writable only because `punch` needs that. */
static enum wire_error finish(void *disk, int handle, bool keeps)
{
    struct scratch_file *file = find_open(disk, handle);
    if (keeps) {
        file->bytes = mmap(NULL, file->size, PROT_READ | PROT_WRITE, MAP_SHARED, handle, 0);
        require(disk, file->bytes != MAP_FAILED);
        (void)madvise(file->bytes, file->size, MADV_RANDOM);
    }
    file->descriptor = -1;
    require(disk, close(handle) == 0);
    return WIRE_OK;
}

static enum wire_error map(void *disk, uint64_t id, struct span *bytes)
{
    const struct scratch_file *file = *find(disk, id);
    *bytes = span_of(file->bytes, file->size);
    return WIRE_OK;
}

static void unmap(void *disk, struct span bytes)
{
    (void)disk;
    munmap((void *)bytes.data, bytes.size);
}

static void forget(void *disk, uint64_t id)
{
    struct scratch_file **link = find(disk, id), *file = *link;
    *link = file->next;
    free(file);
}

static void punch(void *disk, uint64_t id, uint64_t offset, uint64_t bytes)
{
    const uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    const uint64_t begin = (offset + page - 1) / page * page, end = (offset + bytes) / page * page;
    if (begin < end)
        (void)madvise((*find(disk, id))->bytes + begin, end - begin, MADV_REMOVE);
}

static enum wire_error commit(void *disk, struct sorted_list *list, struct span image)
{
    (void)disk;
    (void)list;
    (void)image;
    return WIRE_OK;
}

static void read_ahead(void *disk, struct span bytes)
{
    read_ahead_bytes(&((struct scratch_disk *)disk)->ahead, bytes);
}

static void damaged(void *disk, enum sorted_table_name table)
{
    (void)table;
    scratch_disk_require(disk, WIRE_DAMAGED);
}

struct sorted_disk scratch_disk_of(struct scratch_disk *self)
{
    static const struct sorted_disk_ops ops = {.room = room,
                                               .create = create,
                                               .append = append,
                                               .close = finish,
                                               .map = map,
                                               .unmap = unmap,
                                               .remove = forget,
                                               .punch = punch,
                                               .commit = commit,
                                               .read_ahead = read_ahead,
                                               .damaged = damaged};
    return (struct sorted_disk){&ops, self};
}
