#include "tools/admin/replay/scratch.h"

#include <stdlib.h>

#include "actors/storage/sorted/sorted.h"
#include "smr/machine.h"
#include "tools/admin/replay/scratch_disk.h"

enum { DRAIN_BYTES = 1 << 20 }; /* a drain gives room back after so many */

struct scratch {
    struct smr_base base; /* first, so that both have one address */
    struct scratch_disk disk;
    struct sorted *sorted;
    struct sorted_key last; /* of the run that is being written; no bytes: none is */
    uint64_t pairs, bytes;  /* as announced, with all puts since: merges are planned by them */
    struct buf *image;      /* or NULL */
};

static const struct sorted_table *table_of(const struct scratch *self)
{
    return &sorted_newest(self->sorted)->tables[SORTED_PAIRS];
}

static void require_sound(const struct scratch *self, bool is_sound)
{
    scratch_disk_require(&self->disk, is_sound ? WIRE_OK : WIRE_DAMAGED);
}

/* --- reading ---------------------------------------------------------------------------------- */

static bool find(const struct scratch *self, struct span key, struct sorted_record *record)
{
    const enum wire_error error = sorted_table_find(table_of(self), key, record);
    require_sound(self, error != WIRE_DAMAGED);
    return error == WIRE_OK;
}

static struct buf *get(void *scratch, struct span key)
{
    struct sorted_record record;
    if (!find(scratch, key, &record))
        return NULL;
    read_ahead_value(record.value);
    require_sound(scratch, sorted_record_is_sound(&record));
    return buf_copy(record.value);
}

static struct smr_weight weigh(void *scratch, struct span key)
{
    struct sorted_record record;
    return find(scratch, key, &record) ? smr_weight_of(record.value, record.hash)
                                       : (struct smr_weight){0};
}

static void look_ahead(void *ahead, struct span bytes)
{
    read_ahead_bytes(ahead, bytes);
}

static void walk(const struct scratch *self, struct sorted_walk how, struct sorted_visitor visitor)
{
    struct read_ahead ahead = {0};
    how.read_ahead = look_ahead;
    how.context = &ahead;
    require_sound(self, sorted_scan(sorted_newest(self->sorted), &how, &visitor));
}

static void scan_except(void *scratch, struct span from, bool after, smr_base_skip *skip,
                        smr_base_visit *visit, void *context)
{
    walk(scratch, (struct sorted_walk){.from = from, .after = after},
         (struct sorted_visitor){skip, visit, context, NULL});
}

static void scan(void *scratch, struct span from, bool after, smr_base_visit *visit, void *context)
{
    scan_except(scratch, from, after, NULL, visit, context);
}

static void scan_reverse(void *scratch, struct span from, bool after, smr_base_skip *skip,
                         smr_base_visit *visit, void *context)
{
    walk(scratch, (struct sorted_walk){.from = from, .after = after, .reverse = true},
         (struct sorted_visitor){skip, visit, context, NULL});
}

static struct buf *image(void *scratch)
{
    const struct scratch *self = scratch;
    return self->image == NULL ? NULL : buf_ref(self->image);
}

/* --- draining --------------------------------------------------------------------------------- */

static void punch(struct scratch *self, const struct sorted_slice *slice, uint32_t end)
{
    const struct sorted_disk disk = scratch_disk_of(&self->disk);
    disk.ops->punch(disk.self, slice->file->id, slice->begin, end - slice->begin);
}

/* Frees the records that the cursor has passed. *done: the cursor's key at the last call. */
static void free_passed(struct scratch *self, const struct sorted_cursor *cursor,
                        struct sorted_key *done)
{
    const struct sorted_list *list = sorted_newest(self->sorted);
    const struct span key = sorted_cursor_record(cursor)->key;
    for (const struct sorted_slice *slice = list->slices; slice < list->slices + list->count;
         slice++) {
        if (span_compare(slice->last_key, key) < 0 &&
            span_compare(slice->last_key, sorted_key_span(done)) >= 0)
            punch(self, slice, slice->end);
    }
    for (size_t i = 0; i < cursor->count; i++)
        punch(self, cursor->heap[i]->slice, cursor->heap[i]->record.offset);
    sorted_key_set(done, key);
}

void scratch_drain(struct smr_base *base, smr_base_visit *visit, void *context)
{
    struct scratch *self = base->self;
    struct read_ahead ahead = {.is_long = true};
    const struct sorted_walk how = {.read_ahead = look_ahead, .context = &ahead};
    const struct sorted_record *record;
    struct sorted_cursor cursor;
    struct sorted_key done = {0};
    size_t bytes = 0;
    sorted_cursor_open(&cursor, table_of(self)->runs, table_of(self)->count, &how);
    while ((record = sorted_cursor_record(&cursor)) != NULL && sorted_cursor_check_value(&cursor) &&
           (record->value.size == 0 || visit(context, record->key, record->value))) {
        bytes += record->end - record->offset;
        if (bytes >= DRAIN_BYTES) {
            free_passed(self, &cursor, &done);
            bytes = 0;
        }
        sorted_cursor_next(&cursor);
    }
    require_sound(self, !cursor.is_damaged);
}

/* --- writing ---------------------------------------------------------------------------------- */

static void announce(void *scratch, uint64_t pairs, uint64_t bytes)
{
    struct scratch *self = scratch;
    self->pairs = pairs;
    self->bytes = bytes;
}

static void begin(void *scratch)
{
    (void)scratch;
}

static void end_run(struct scratch *self)
{
    if (self->last.size > 0)
        scratch_disk_require(&self->disk, sorted_commit(self->sorted, NULL, span_of(NULL, 0)));
    self->last.size = 0;
}

static void put(void *scratch, struct span key, struct span value)
{
    struct scratch *self = scratch;
    if (span_compare(key, sorted_key_span(&self->last)) <= 0)
        end_run(self);
    if (self->last.size == 0)
        sorted_begin(self->sorted, self->pairs, self->bytes);
    sorted_put(self->sorted, key, value);
    sorted_key_set(&self->last, key);
    self->pairs++;
    self->bytes += key.size + value.size;
}

static enum wire_error commit(void *scratch, struct span bytes)
{
    struct scratch *self = scratch;
    buf_unref(&self->image);
    self->image = bytes.size == 0 ? NULL : buf_copy(bytes);
    end_run(self);
    return WIRE_OK;
}

/* No write is ever refused for lack of room: the program ends. */
static uint64_t need(void *scratch, size_t bytes, uint64_t *spare)
{
    (void)scratch;
    (void)bytes;
    *spare = 0;
    return 0;
}

static uint64_t room(void *scratch)
{
    (void)scratch;
    return UINT64_MAX;
}

/* --- the whole -------------------------------------------------------------------------------- */

const char *scratch_directory(void)
{
    const char *directory = getenv("TMPDIR");
    return directory == NULL || directory[0] == '\0' ? "/var/tmp" : directory;
}

struct smr_base *scratch_new(const char *directory)
{
    static const struct smr_base_ops ops = {.get = get,
                                            .weigh = weigh,
                                            .scan = scan,
                                            .scan_except = scan_except,
                                            .scan_reverse = scan_reverse,
                                            .image = image,
                                            .announce = announce,
                                            .begin = begin,
                                            .put = put,
                                            .commit = commit,
                                            .need = need,
                                            .room = room};
    struct scratch *self = wire_calloc(1, sizeof *self);
    *self = (struct scratch){.base = {.ops = &ops, .self = self}, .disk.directory = directory};
    const struct sorted_config config = {.disk = scratch_disk_of(&self->disk),
                                         .sizes = {.file_bytes_min = 16 << 20,
                                                   .file_bytes_max = 64 << 20,
                                                   .small_bytes = 256 << 10,
                                                   .step_bytes = 2 << 20,
                                                   .cut_keys = 256,
                                                   .piece_bytes = 256 << 10}};
    scratch_disk_require(&self->disk,
                         sorted_open(&config, span_of(NULL, 0), &self->sorted, &(uint64_t){0}));
    return &self->base;
}

void scratch_free(struct smr_base **base)
{
    struct scratch *self = *base == NULL ? NULL : (*base)->self;
    *base = NULL;
    if (self == NULL)
        return;
    sorted_close(&self->sorted, true);
    buf_unref(&self->image);
    free(self);
}
