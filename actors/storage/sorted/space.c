/* The open files and the lists that use them. A file goes when no list has a slice of it any more, and
 * the parts of a file that no list has are punched out. Both happen only after the commit of a list
 * that does without them, and while no view reads them. */
#include <assert.h>
#include <stdlib.h>

#include "actors/storage/sorted/sorted_private.h"

enum { SHORT_FILES = 16 }; /* about so many inputs of a merge are passed in part at one time */

enum wire_error sorted_open_file(struct sorted *self, uint64_t id, struct sorted_file **file)
{
    struct sorted_file *opened = *file = wire_calloc(1, sizeof *opened);
    opened->id = id;
    opened->next = self->files;
    self->files = opened;
    const enum wire_error error = self->disk.ops->map(self->disk.self, id, &opened->bytes);
    if (error == WIRE_FULL)
        return error;
    if (error != WIRE_OK || !sorted_file_open(opened))
        return WIRE_DAMAGED;
    opened->kept_bytes = opened->footer.record_bytes;
    return WIRE_OK;
}

/* Closes the first file of that chain. */
static void close_file(struct sorted *self, struct sorted_file **chain, bool removes)
{
    struct sorted_file *file = *chain;
    *chain = file->next;
    if (file->bytes.size > 0)
        self->disk.ops->unmap(self->disk.self, file->bytes);
    if (removes)
        self->disk.ops->remove(self->disk.self, file->id);
    free(file);
}

bool sorted_needs_file(const struct sorted *self, uint64_t id)
{
    const struct sorted_file *file = self->files;
    while (file != NULL && file->id != id)
        file = file->next;
    return file != NULL;
}

/* --- lists ------------------------------------------------------------------------------------ */

struct sorted_list *sorted_newest(const struct sorted *self)
{
    return self->list;
}

void sorted_adopt(struct sorted *self, struct sorted_list *list)
{
    for (struct sorted_file *file = self->files; file != NULL; file = file->next)
        file->listed = file->listed_bytes = 0;
    for (size_t i = 0; i < list->count; i++) {
        const struct sorted_slice *slice = &list->slices[i];
        slice->file->users++;
        slice->file->listed++;
        slice->file->listed_bytes += slice->end - slice->begin;
    }
    list->older = self->list;
    self->list = list;
}

enum wire_error sorted_publish(struct sorted *self, struct sorted_draft *draft, struct span image)
{
    struct sorted_list *list = sorted_list_make(draft);
    const enum wire_error error = self->disk.ops->commit(self->disk.self, list, image);
    if (error == WIRE_OK)
        sorted_adopt(self, list);
    else
        sorted_list_free(list);
    return error;
}

/* Frees the first list of that chain. */
static void free_list(struct sorted_list **chain)
{
    struct sorted_list *list = *chain;
    *chain = list->older;
    for (size_t i = 0; i < list->count; i++)
        list->slices[i].file->users--;
    sorted_list_free(list);
}

bool sorted_is_viewed(const struct sorted *self)
{
    const struct sorted_list *list = self->list;
    while (list != NULL && atomic_load(&list->readers) == 0)
        list = list->older;
    return list != NULL;
}

/* --- holes ------------------------------------------------------------------------------------ */

bool sorted_is_short(const struct sorted *self)
{
    const struct sorted_contents *state = &self->list->facts.state;
    const uint64_t file_bytes =
        sorted_plan_file_bytes(sorted_live_bytes(state->pairs, state->bytes), &self->sizes);
    return sorted_room(self, SORTED_OPTIONAL) < SHORT_FILES * file_bytes;
}

static bool is_merging(const struct sorted *self)
{
    size_t count = 0;
    for (size_t table = 0; table < SORTED_TABLES; table++)
        count += self->merges[table].count;
    return count > 0;
}

static bool has_holes_due(const struct sorted_file *file, uint64_t bytes_min)
{
    return file->users == file->listed && file->listed_bytes + bytes_min <= file->kept_bytes;
}

/* Returns the file's first slice in the newest list from that offset on, or NULL. */
static const struct sorted_slice *slice_from(const struct sorted *self,
                                             const struct sorted_file *file, uint32_t offset)
{
    const struct sorted_slice *found = NULL;
    for (size_t i = 0; i < self->list->count; i++) {
        const struct sorted_slice *slice = &self->list->slices[i];
        if (slice->file == file && slice->begin >= offset &&
            (found == NULL || slice->begin < found->begin))
            found = slice;
    }
    return found;
}

static void punch_file(const struct sorted *self, struct sorted_file *file)
{
    for (uint32_t begin = 0; begin < file->footer.record_bytes;) {
        const struct sorted_slice *slice = slice_from(self, file, begin);
        const uint32_t end = slice != NULL ? slice->begin : file->footer.record_bytes;
        if (begin < end)
            self->disk.ops->punch(self->disk.self, file->id, begin, end - begin);
        begin = slice != NULL ? slice->end : end;
    }
    file->kept_bytes = file->listed_bytes;
}

/* A merge soon removes the files that it is passing, so it punches them only if the disk is short.
 * Then it needs no more room than its own file takes. */
static void punch_files(struct sorted *self)
{
    const bool is_short = sorted_is_short(self);
    if (!is_short && is_merging(self))
        return;
    for (struct sorted_file *file = self->files; file != NULL; file = file->next)
        if (has_holes_due(file, is_short ? 1 : self->sizes.small_bytes))
            punch_file(self, file);
}

void sorted_collect(struct sorted *self)
{
    bool has_holes = false;
    for (struct sorted_list **chain = &self->list->older; *chain != NULL;) {
        if (atomic_load(&(*chain)->readers) > 0)
            chain = &(*chain)->older;
        else
            free_list(chain);
    }
    for (struct sorted_file **chain = &self->files; *chain != NULL;) {
        if ((*chain)->users == 0) {
            close_file(self, chain, true);
        } else {
            has_holes |= has_holes_due(*chain, 1);
            chain = &(*chain)->next;
        }
    }
    if (has_holes)
        punch_files(self);
}

void sorted_close_files(struct sorted *self, bool removes)
{
    assert(self->list == NULL || !sorted_is_viewed(self));
    while (self->list != NULL)
        free_list(&self->list);
    while (self->files != NULL)
        close_file(self, &self->files, removes);
}

struct sorted_figures sorted_figures(const struct sorted *self)
{
    struct sorted_figures figures = {.merged_bytes = self->merged_bytes,
                                     .debt_bytes = self->debt_bytes,
                                     .is_merging = is_merging(self)};
    const struct sorted_contents *state = &self->list->facts.state;
    figures.merge_room =
        sorted_plan_merge_room(&self->list->tables[SORTED_PAIRS],
                               sorted_live_bytes(state->pairs, state->bytes), &self->sizes);
    for (const struct sorted_file *file = self->files; file != NULL; file = file->next) {
        figures.file_count++;
        figures.file_bytes += file->bytes.size - (file->footer.record_bytes - file->kept_bytes);
    }
    return figures;
}
