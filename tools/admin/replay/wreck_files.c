#include "tools/admin/replay/wreck_files.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "actors/storage/directory/folder.h"

enum { PAGE_BYTES = 4096 };

struct walk {
    struct folder folder;
    sorted_salvage_visit *visit;
    void *context;
    uint64_t places;
    struct wire_writer files; /* without a list: of struct sorted_file, those with pairs */
};

/* It reads by pages and without a map, so a page that the disk cannot give only leaves zeros. The
 * caller frees the bytes. */
static struct span read_file(const struct walk *self, uint64_t id)
{
    char name[FOLDER_NAME_BYTES];
    struct stat status = {0};
    const int file = openat(self->folder.directory, folder_name(id, name), O_RDONLY | O_CLOEXEC);
    const size_t size = file >= 0 && fstat(file, &status) == 0 && status.st_size < UINT32_MAX
                            ? (size_t)status.st_size
                            : 0;
    uint8_t *bytes = wire_calloc(size + 1, 1);
    for (size_t at = 0; at < size; at += PAGE_BYTES) {
        const size_t wanted = size - at < PAGE_BYTES ? size - at : PAGE_BYTES;
        if (pread(file, bytes + at, wanted, (off_t)at) < 0)
            memset(bytes + at, 0, wanted);
    }
    if (file >= 0)
        close(file);
    return span_of(bytes, size);
}

static void walk_slice(struct walk *self, const struct sorted_slice *slice)
{
    slice->file->bytes = read_file(self, slice->file->id);
    self->places += sorted_salvage(slice, self->visit, self->context);
    free((void *)(uintptr_t)slice->file->bytes.data);
}

/* --- without a list --------------------------------------------------------------------------- */

static void add_file(void *walk, uint64_t id)
{
    struct walk *self = walk;
    struct sorted_file file = {.id = id, .bytes = read_file(self, id)};
    const bool has_footer = sorted_file_open(&file);
    self->places += !has_footer;
    if (has_footer && file.footer.origin != 0)
        wire_write_raw(&self->files, span_of(&file, sizeof file));
    free((void *)(uintptr_t)file.bytes.data);
}

static int compare_ages(const void *one, const void *other)
{
    const uint64_t a = ((const struct sorted_file *)one)->footer.age;
    const uint64_t b = ((const struct sorted_file *)other)->footer.age;
    return (a > b) - (a < b);
}

/* Files of another origin are a part of a snapshot, or what a crash has left. */
static uint64_t largest_origin(const struct sorted_file *files, size_t count)
{
    uint64_t origin = 0;
    uint64_t most_bytes = 0;
    for (size_t i = 0; i < count; i++) {
        uint64_t bytes = 0;
        for (size_t k = i; k < count; k++)
            bytes += files[k].footer.origin == files[i].footer.origin ? files[k].bytes.size : 0;
        origin = bytes > most_bytes ? files[i].footer.origin : origin;
        most_bytes = bytes > most_bytes ? bytes : most_bytes;
    }
    return origin;
}

static void walk_unlisted(struct walk *self)
{
    folder_list(&self->folder, add_file, self);
    struct sorted_file *files = (void *)self->files.data;
    const size_t count = self->files.size / sizeof *files;
    const uint64_t origin = largest_origin(files, count);
    if (count > 0)
        qsort(files, count, sizeof *files, compare_ages);
    for (size_t i = 0; i < count; i++)
        if (files[i].footer.origin == origin)
            walk_slice(self, &(struct sorted_slice){.file = &files[i],
                                                    .end = files[i].footer.record_bytes});
    wire_writer_free(&self->files);
}

uint64_t wreck_files_walk(const char *directory, struct span stored, sorted_salvage_visit *visit,
                          void *context)
{
    struct walk self = {.visit = visit, .context = context};
    struct sorted_list *list = stored.size == 0 ? NULL : sorted_salvage_list(stored);
    folder_open(&self.folder, directory); /* if that fails, each file does */
    for (size_t i = 0; list != NULL && i < list->count; i++)
        if (list->slices[i].table == SORTED_PAIRS)
            walk_slice(&self, &list->slices[i]);
    if (list != NULL)
        sorted_salvage_free(list);
    else
        walk_unlisted(&self);
    folder_close(&self.folder);
    return self.places;
}
