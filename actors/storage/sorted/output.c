/* Writes the new records of a run, and begins another file whenever one is large enough. */
#include "actors/storage/sorted/sorted_private.h"

/* It reads the first and the last record back, for their keys. */
static enum wire_error add_file(struct sorted *self, struct sorted_output *output, uint32_t last)
{
    struct sorted_file *file;
    struct sorted_record ends[2];
    const enum wire_error error = sorted_open_file(self, output->writer.id, &file);
    if (error == WIRE_FULL)
        return error;
    if (error != WIRE_OK || !sorted_file_read(file, 0, &ends[0]) ||
        !sorted_file_read(file, last, &ends[1])) {
        self->disk.ops->damaged(self->disk.self, output->table);
        return WIRE_DAMAGED;
    }
    const struct sorted_slice slice = {.file = file,
                                       .table = output->table,
                                       .age = output->age,
                                       .last = last,
                                       .end = ends[1].end,
                                       .first_key = ends[0].key,
                                       .last_key = ends[1].key};
    wire_write_raw(&output->files, span_of(&slice, sizeof slice));
    file->users++;
    return WIRE_OK;
}

static void end_file(struct sorted *self, struct sorted_output *output, bool keeps)
{
    if (output->writer.footer.records == 0)
        return;
    output->error = sorted_file_writer_end(&output->writer, keeps);
    if (keeps && output->error == WIRE_OK)
        output->error = add_file(self, output, output->writer.last);
    output->writer = (struct sorted_file_writer){0};
}

void sorted_output_add(struct sorted *self, struct sorted_output *output, struct span key,
                       struct span value, uint64_t hash)
{
    struct sorted_file_writer *writer = &output->writer;
    if (output->error != WIRE_OK)
        return;
    if (writer->footer.records == 0)
        *writer = (struct sorted_file_writer){
            .disk = self->disk,
            .need = output->need,
            .id = wire_random_next(&self->ids),
            .piece_bytes = self->sizes.piece_bytes,
            .has_buckets = output->table != SORTED_EXPIRIES,
            .footer = {.origin = output->origin, .age = output->newest}};
    sorted_file_writer_add(writer, key, value, hash);
    if (writer->error != WIRE_OK || writer->footer.record_bytes >= output->file_bytes ||
        writer->footer.records == SORTED_RECORDS_MAX)
        end_file(self, output, true);
}

enum wire_error sorted_output_end(struct sorted *self, struct sorted_output *output,
                                  struct sorted_draft *draft)
{
    end_file(self, output, draft != NULL);
    const enum wire_error error = output->error;
    const struct sorted_slice *slices = (const void *)output->files.data;
    for (size_t i = 0; i < output->files.size / sizeof *slices; i++) {
        slices[i].file->users--;
        if (draft != NULL && error == WIRE_OK)
            sorted_draft_add(draft, &slices[i]);
    }
    wire_writer_free(&output->files);
    *output = (struct sorted_output){0};
    return error;
}
