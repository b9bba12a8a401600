#include "actors/storage/sorted/salvage.h"

#include <stdlib.h>

uint64_t sorted_salvage(const struct sorted_slice *slice, sorted_salvage_visit *visit,
                        void *context)
{
    struct sorted_record record;
    uint64_t places = 0;
    bool is_lost = false;
    for (uint32_t offset = slice->begin; offset < slice->end;) {
        const bool is_sound = sorted_file_read(slice->file, offset, &record);
        places += !is_sound && !is_lost;
        is_lost = !is_sound;
        if (is_sound)
            visit(context, &record);
        offset = is_sound ? record.end : offset + 1;
    }
    return places;
}

static struct sorted_file *new_file(void *context, uint64_t id)
{
    struct sorted_file *file = wire_calloc(1, sizeof *file);
    (void)context;
    file->id = id;
    return file;
}

struct sorted_list *sorted_salvage_list(struct span stored)
{
    struct sorted_draft draft;
    const bool is_list = sorted_draft_decode(&draft, stored, new_file, NULL);
    struct sorted_list *list = sorted_list_make(&draft);
    if (is_list)
        return list;
    sorted_salvage_free(list);
    return NULL;
}

void sorted_salvage_free(struct sorted_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        free(list->slices[i].file);
    sorted_list_free(list);
}
