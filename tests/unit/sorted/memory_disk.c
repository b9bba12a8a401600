#include "tests/unit/sorted/memory_disk.h"

#include <assert.h>
#include <stdlib.h>

enum { GARBAGE = 0x5a };

static struct memory_file *find(struct memory_disk *self, uint64_t id)
{
    for (size_t i = 0; i <= self->places && i < MEMORY_FILES_MAX; i++)
        if (self->files[i].id == id)
            return &self->files[i];
    return NULL;
}

/* Returns false if this write finds no room. */
static bool begin_write(struct memory_disk *self)
{
    if (self->on_write != NULL)
        self->on_write(self);
    const uint64_t number = self->writes++;
    return number < self->fails_from || number >= self->fails_until;
}

static void add_bytes(struct memory_disk *self, struct memory_file *file, struct span bytes)
{
    wire_write_raw(&file->bytes, bytes);
    wire_write_raw(&file->holes, bytes);
    if (bytes.size > 0)
        memset(file->holes.data + file->holes.size - bytes.size, 0, bytes.size);
    self->used += bytes.size;
    self->used_max = self->used > self->used_max ? self->used : self->used_max;
}

static void make_hole(struct memory_disk *self, struct memory_file *file, uint64_t at)
{
    self->used -= file->holes.data[at] == 0;
    file->holes.data[at] = 1;
    file->bytes.data[at] = GARBAGE;
}

void memory_disk_remove(struct memory_disk *self, struct memory_file *file)
{
    assert(file->maps == 0);
    for (size_t at = 0; at < file->holes.size; at++)
        self->used -= file->holes.data[at] == 0;
    wire_writer_free(&file->bytes);
    wire_writer_free(&file->holes);
    *file = (struct memory_file){0};
}

/* --- the interface ---------------------------------------------------------------------------- */

static uint64_t room(void *disk, enum sorted_need need)
{
    const struct memory_disk *self = disk;
    const uint64_t taken = self->used + (need == SORTED_OPTIONAL ? self->kept
                                         : need != SORTED_MERGE  ? self->for_merges
                                                                 : 0);
    return self->size > taken ? self->size - taken : 0;
}

static enum wire_error create(void *disk, uint64_t id, int *handle)
{
    struct memory_disk *self = disk;
    if (!begin_write(self))
        return WIRE_FULL;
    struct memory_file *file = find(self, 0);
    assert(file != NULL && find(self, id) == NULL);
    file->id = id;
    *handle = (int)(file - self->files);
    self->places += file == self->files + self->places;
    return WIRE_OK;
}

static enum wire_error append(void *disk, int handle, uint64_t offset, struct span bytes)
{
    struct memory_disk *self = disk;
    struct memory_file *file = &self->files[handle];
    assert(file->id != 0 && offset == file->bytes.size && !file->is_flushed);
    assert(self->used + bytes.size <= self->size);
    const bool has_room = begin_write(self);
    add_bytes(self, file, span_of(bytes.data, has_room ? bytes.size : bytes.size / 2));
    self->written += bytes.size;
    return has_room ? WIRE_OK : WIRE_FULL;
}

static enum wire_error close_file(void *disk, int handle, bool keeps)
{
    struct memory_disk *self = disk;
    if (keeps && !begin_write(self))
        return WIRE_FULL;
    self->files[handle].is_flushed = keeps;
    return WIRE_OK;
}

static enum wire_error map(void *disk, uint64_t id, struct span *bytes)
{
    struct memory_file *file = find(disk, id);
    if (file == NULL || file->bytes.size == 0)
        return WIRE_NOT_FOUND;
    file->bytes.data = wire_realloc(file->bytes.data, file->bytes.size); /* for the sanitizer */
    file->bytes.capacity = file->bytes.size;
    file->maps++;
    *bytes = wire_writer_span(&file->bytes);
    return WIRE_OK;
}

static void unmap(void *disk, struct span bytes)
{
    struct memory_file *file = ((struct memory_disk *)disk)->files;
    while (file->bytes.data != bytes.data)
        file++;
    file->maps--;
}

static void remove_file(void *disk, uint64_t id)
{
    struct memory_file *file = find(disk, id);
    begin_write(disk);
    if (file != NULL && file->bytes.size > 0)
        memset(file->bytes.data, GARBAGE, file->bytes.size);
    if (file != NULL)
        memory_disk_remove(disk, file);
}

static void punch(void *disk, uint64_t id, uint64_t offset, uint64_t bytes)
{
    struct memory_disk *self = disk;
    struct memory_file *file = find(self, id);
    begin_write(self);
    for (uint64_t at = offset; at < offset + bytes && !self->cannot_punch; at++)
        make_hole(self, file, at);
}

void memory_disk_flush_names(struct memory_disk *self)
{
    for (size_t i = 0; i < self->places; i++)
        self->files[i].is_named = self->files[i].id != 0;
}

enum wire_error memory_disk_store(struct memory_disk *self, struct span list, struct span image)
{
    if (!begin_write(self))
        return WIRE_FULL;
    wire_writer_clear(&self->list);
    wire_write_raw(&self->list, list);
    if (image.size > 0) {
        wire_writer_clear(&self->image);
        wire_write_raw(&self->image, image);
    }
    return WIRE_OK;
}

static enum wire_error commit(void *disk, struct sorted_list *list, struct span image)
{
    struct wire_writer bytes = {0};
    sorted_list_encode(list, &bytes);
    const enum wire_error error = memory_disk_store(disk, wire_writer_span(&bytes), image);
    if (error == WIRE_OK)
        memory_disk_flush_names(disk);
    wire_writer_free(&bytes);
    return error;
}

static void damaged(void *disk, enum sorted_table_name table)
{
    ((struct memory_disk *)disk)->damaged[table]++;
}

struct sorted_disk memory_disk_interface(struct memory_disk *self)
{
    static const struct sorted_disk_ops ops = {.room = room,
                                               .create = create,
                                               .append = append,
                                               .close = close_file,
                                               .map = map,
                                               .unmap = unmap,
                                               .remove = remove_file,
                                               .punch = punch,
                                               .commit = commit,
                                               .damaged = damaged};
    return (struct sorted_disk){&ops, self};
}

/* --- for tests -------------------------------------------------------------------------------- */

struct memory_disk *memory_disk_new(uint64_t size)
{
    struct memory_disk *self = wire_calloc(1, sizeof *self);
    self->size = size;
    return self;
}

void memory_disk_free(struct memory_disk **self)
{
    for (size_t i = 0; i < (*self)->places; i++)
        if ((*self)->files[i].id != 0)
            memory_disk_remove(*self, &(*self)->files[i]);
    wire_writer_free(&(*self)->list);
    wire_writer_free(&(*self)->image);
    free(*self);
    *self = NULL;
}

/* A file without a flush keeps some of its size, and loses some of those bytes. */
static void copy_file(struct memory_disk *to, struct memory_file *copy,
                      const struct memory_file *file, struct wire_random *dice)
{
    const size_t size =
        file->is_flushed ? file->bytes.size : wire_random_below(dice, file->bytes.size + 1);
    *copy = (struct memory_file){.id = file->id, .is_flushed = true, .is_named = true};
    add_bytes(to, copy, span_of(file->bytes.data, size));
    for (const uint8_t *hole = size == 0 ? NULL : memchr(file->holes.data, 1, size);
         hole != NULL && hole < file->holes.data + size; hole++)
        if (*hole == 1)
            make_hole(to, copy, (size_t)(hole - file->holes.data));
    if (!file->is_flushed && size > 0)
        memset(copy->bytes.data, 0, wire_random_below(dice, size));
}

struct memory_disk *memory_disk_cut_power(const struct memory_disk *self, struct wire_random *dice)
{
    struct memory_disk *left = memory_disk_new(self->size);
    left->kept = self->kept;
    left->for_merges = self->for_merges;
    left->cannot_punch = self->cannot_punch;
    wire_write_raw(&left->list, wire_writer_span(&self->list));
    wire_write_raw(&left->image, wire_writer_span(&self->image));
    for (const struct memory_file *file = self->files; file < self->files + self->places; file++)
        if (file->id != 0 && (file->is_named || wire_random_below(dice, 2) == 0))
            copy_file(left, &left->files[left->places++], file, dice);
    return left;
}

size_t memory_disk_count(const struct memory_disk *self)
{
    size_t count = 0;
    for (size_t i = 0; i < self->places; i++)
        count += self->files[i].id != 0;
    return count;
}
