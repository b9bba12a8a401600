/* The sorted files that a checkpoint's list names (actors/storage/sorted/README.md): first each file by
 * itself, and then the pairs that count. */
#include <errno.h>
#include <inttypes.h>
#include <limits.h>

#include "actors/storage/directory/folder.h"
#include "actors/storage/sorted/cursor.h"
#include "actors/storage/sorted/salvage.h"
#include "tools/inspect/guard.h"
#include "tools/inspect/report.h"

static const char index_advice[] = "start the replica and order 'madkv-admin verify': it builds "
                                   "this index of TTLs anew from its pairs";

struct look {
    struct inspect_report *report;
    struct sorted_list *list;
    const struct sorted_slice *slice; /* that is being checked */
    bool is_broken;                   /* damage may hide a pair's newest record */
};

/* Keys are their owners' business: damage names a place, not a key. */
static void note(const struct look *self, const char *what)
{
    char file[INSPECT_FILE_BYTES];
    char name[FOLDER_NAME_BYTES];
    snprintf(file, sizeof file, "state/%s", folder_name(self->slice->file->id, name));
    inspect_note_file(self->report, file, what,
                      self->slice->table == SORTED_EXPIRIES ? index_advice : inspect_state_advice);
}

static void note_broken(struct look *self, const char *what)
{
    note(self, what);
    self->is_broken |= self->slice->table == SORTED_PAIRS;
}

static void check_value(void *look, const struct sorted_record *record)
{
    char what[INSPECT_TEXT_BYTES];
    if (sorted_record_is_sound(record))
        return;
    snprintf(what, sizeof what,
             "the record at byte %" PRIu32 ", its key %zu bytes: the checksum does not fit",
             record->offset, record->key.size);
    note(look, what);
}

static void check_slice(void *look)
{
    struct look *self = look;
    char what[INSPECT_TEXT_BYTES];
    if (!sorted_file_open(self->slice->file)) {
        note_broken(self, "it is cut short, or its last bytes do not fit their checksum");
        return;
    }
    if (!sorted_file_has_sound_index(self->slice->file))
        note(self, "its index: the checksum does not fit");
    const uint64_t places = sorted_salvage(self->slice, check_value, self);
    snprintf(what, sizeof what, "its records, at %" PRIu64 " place%s: the checksum does not fit",
             places, places == 1 ? "" : "s");
    if (places > 0)
        note_broken(self, what);
}

static void look_at_slice(struct look *self, struct folder *folder)
{
    struct sorted_file *file = self->slice->file;
    const enum wire_error error = folder_map(folder, file->id, &file->bytes);
    if (error == WIRE_OK)
        read_ahead_whole(file->bytes);
    const char *problem = error == WIRE_OK       ? inspect_guard(check_slice, self)
                          : error == WIRE_FAILED ? strerror(errno)
                                                 : "it is missing or empty";
    if (problem != NULL)
        note_broken(self, problem);
    self->report->sorted_bytes += self->slice->end - self->slice->begin;
}

static void take_pairs(void *look)
{
    const struct look *self = look;
    const struct sorted_table *table = &self->list->tables[SORTED_PAIRS];
    struct sorted_cursor cursor;
    sorted_cursor_open(&cursor, table->runs, table->count, &(struct sorted_walk){0});
    for (const struct sorted_record *record; (record = sorted_cursor_record(&cursor)) != NULL;
         sorted_cursor_next(&cursor)) {
        if (record->value.size > 0)
            inspect_take_pair(self->report, record->key, record->value,
                              sorted_record_is_sound(record));
    }
}

void inspect_files(struct inspect_report *report, struct span stored)
{
    struct look self = {.report = report, .list = sorted_salvage_list(stored)};
    struct folder folder;
    char path[PATH_MAX];
    if (self.list == NULL) {
        inspect_note_file(report, "state/data.mdb", "its list of files makes no sense",
                          inspect_state_advice);
        return;
    }
    snprintf(path, sizeof path, "%s/%s", report->path, inspect_state_folder(report));
    folder_open(&folder, path); /* if that fails, each file does */
    report->is_sorted = true;
    for (size_t i = 0; i < self.list->count; i++) {
        self.slice = &self.list->slices[i];
        look_at_slice(&self, &folder);
    }
    report->state.whole &= !self.is_broken && inspect_guard(take_pairs, &self) == NULL;
    for (size_t i = 0; i < self.list->count; i++)
        if (self.list->slices[i].file->bytes.size > 0)
            folder_unmap(&folder, self.list->slices[i].file->bytes);
    sorted_salvage_free(self.list);
    folder_close(&folder);
}
