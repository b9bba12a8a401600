#include "actors/storage/sorted/list.h"

#include <assert.h>
#include <stdlib.h>

/* --- drafts ----------------------------------------------------------------------------------- */

struct sorted_draft sorted_draft_of(const struct sorted_list *list)
{
    struct sorted_draft draft = {.facts = list->facts};
    draft.facts.sequence++;
    wire_write_raw(&draft.slices, span_of(list->slices, list->count * sizeof *list->slices));
    return draft;
}

struct sorted_slice *sorted_draft_slices(const struct sorted_draft *self, size_t *count)
{
    *count = self->slices.size / sizeof(struct sorted_slice);
    return (void *)self->slices.data;
}

void sorted_draft_add(struct sorted_draft *self, const struct sorted_slice *slice)
{
    wire_write_raw(&self->slices, span_of(slice, sizeof *slice));
}

void sorted_draft_drop(struct sorted_draft *self, enum sorted_table_name table)
{
    size_t count;
    size_t kept = 0;
    struct sorted_slice *slices = sorted_draft_slices(self, &count);
    for (size_t i = 0; i < count; i++)
        if (slices[i].table != table)
            slices[kept++] = slices[i];
    self->slices.size = kept * sizeof *slices;
    if (table == SORTED_EXPIRIES) {
        self->facts.is_indexed = false;
        self->facts.indexed_to = span_of(NULL, 0);
    } else if (table == SORTED_STAGED) {
        self->facts.staged = (struct sorted_contents){0};
        self->facts.mark = span_of(NULL, 0);
        self->facts.has_staged_ttl = false;
    }
}

static bool overlaps(const struct sorted_slice *slice, const struct sorted_area *area)
{
    return slice->table == area->table && slice->age >= area->oldest &&
           slice->age <= area->newest && span_compare(slice->first_key, area->to) <= 0 &&
           span_compare(slice->last_key, area->from) >= 0;
}

/* Adds what the slice has before the area, and what it has behind it. */
static bool add_outside(struct sorted_draft *self, const struct sorted_slice *slice,
                        const struct sorted_area *area)
{
    struct sorted_record record;
    const enum wire_error before = sorted_slice_seek_back(slice, area->from, true, &record);
    if (before == WIRE_OK) {
        struct sorted_slice part = *slice;
        part.last = record.offset;
        part.end = record.end;
        part.last_key = record.key;
        sorted_draft_add(self, &part);
    }
    const enum wire_error behind = sorted_slice_seek(slice, area->to, true, &record);
    if (behind == WIRE_OK) {
        struct sorted_slice part = *slice;
        part.begin = record.offset;
        part.first_key = record.key;
        sorted_draft_add(self, &part);
    }
    return before != WIRE_DAMAGED && behind != WIRE_DAMAGED;
}

bool sorted_draft_cut(struct sorted_draft *self, const struct sorted_area *area)
{
    size_t count;
    struct sorted_slice *slices = sorted_draft_slices(self, &count);
    struct wire_writer before = self->slices;
    bool is_sound = true;
    self->slices = (struct wire_writer){0};
    for (size_t i = 0; i < count; i++) {
        if (overlaps(&slices[i], area))
            is_sound &= add_outside(self, &slices[i], area);
        else
            sorted_draft_add(self, &slices[i]);
    }
    wire_writer_free(&before);
    return is_sound;
}

/* --- lists ------------------------------------------------------------------------------------ */

static int compare_slices(const void *one, const void *other)
{
    const struct sorted_slice *a = one;
    const struct sorted_slice *b = other;
    if (a->table != b->table)
        return a->table < b->table ? -1 : 1;
    if (a->age != b->age)
        return a->age < b->age ? -1 : 1;
    return span_compare(a->first_key, b->first_key);
}

/* Copies the bytes to *to, and advances that. */
static void keep(struct span *bytes, uint8_t **to)
{
    if (bytes->size > 0)
        bytes->data = memcpy(*to, bytes->data, bytes->size);
    *to += bytes->size;
}

static void keep_spans(struct sorted_list *self)
{
    size_t bytes = self->facts.mark.size + self->facts.indexed_to.size;
    for (size_t i = 0; i < self->count; i++)
        bytes += self->slices[i].first_key.size + self->slices[i].last_key.size;
    uint8_t *to = self->keys = wire_alloc(bytes + 1);
    keep(&self->facts.mark, &to);
    keep(&self->facts.indexed_to, &to);
    for (size_t i = 0; i < self->count; i++) {
        keep(&self->slices[i].first_key, &to);
        keep(&self->slices[i].last_key, &to);
    }
}

static void add_to_table(struct sorted_table *table, const struct sorted_slice *slice)
{
    if (table->count > 0 && slice[-1].age == slice->age) {
        assert(span_compare(slice[-1].last_key, slice->first_key) < 0);
    } else {
        assert(table->count < SORTED_RUNS_MAX);
        table->runs[table->count++].slices = slice;
    }
    struct sorted_run *run = &table->runs[table->count - 1];
    run->count++;
    run->bytes += slice->end - slice->begin;
    table->bytes += slice->end - slice->begin;
}

struct sorted_list *sorted_list_make(struct sorted_draft *draft)
{
    struct sorted_list *self = wire_calloc(1, sizeof *self);
    self->facts = draft->facts;
    self->slices = sorted_draft_slices(draft, &self->count);
    draft->slices = (struct wire_writer){0};
    if (self->count > 0)
        qsort(self->slices, self->count, sizeof *self->slices, compare_slices);
    keep_spans(self);
    for (size_t i = 0; i < self->count; i++)
        add_to_table(&self->tables[self->slices[i].table], &self->slices[i]);
    return self;
}

void sorted_list_free(struct sorted_list *self)
{
    free(self->slices);
    free(self->keys);
    free(self);
}

/* --- as bytes --------------------------------------------------------------------------------- */

static void write_contents(struct wire_writer *out, const struct sorted_contents *contents)
{
    wire_write_uint(out, contents->origin);
    wire_write_uint(out, contents->pairs);
    wire_write_uint(out, contents->bytes);
}

static void read_contents(struct wire_reader *in, struct sorted_contents *contents)
{
    contents->origin = wire_read_uint(in, UINT64_MAX);
    contents->pairs = wire_read_uint(in, UINT64_MAX);
    contents->bytes = wire_read_uint(in, UINT64_MAX);
}

void sorted_list_encode(const struct sorted_list *self, struct wire_writer *out)
{
    wire_write_uint(out, self->facts.sequence);
    write_contents(out, &self->facts.state);
    write_contents(out, &self->facts.staged);
    wire_write_bin(out, self->facts.mark);
    wire_write_bool(out, self->facts.has_staged_ttl);
    wire_write_bool(out, self->facts.is_indexed);
    wire_write_bin(out, self->facts.indexed_to);
    for (size_t i = 0; i < self->count; i++) {
        const struct sorted_slice *slice = &self->slices[i];
        wire_write_uint(out, slice->table);
        wire_write_uint(out, slice->age);
        wire_write_uint(out, slice->begin);
        wire_write_uint(out, slice->last);
        wire_write_uint(out, slice->end);
        wire_write_bin(out, slice->first_key);
        wire_write_bin(out, slice->last_key);
        wire_write_uint(out, slice->file->id);
    }
}

bool sorted_draft_decode(struct sorted_draft *self, struct span bytes, sorted_find_file *find,
                         void *context)
{
    struct wire_reader in = wire_reader_of(bytes);
    *self = (struct sorted_draft){.facts.sequence = wire_read_uint(&in, UINT64_MAX)};
    read_contents(&in, &self->facts.state);
    read_contents(&in, &self->facts.staged);
    self->facts.mark = wire_read_bin(&in, bytes.size);
    self->facts.has_staged_ttl = wire_read_bool(&in);
    self->facts.is_indexed = wire_read_bool(&in);
    self->facts.indexed_to = wire_read_bin(&in, WIRE_KEY_BYTES_MAX);
    while (wire_read_more(&in)) {
        struct sorted_slice slice = {.table = (unsigned)wire_read_uint(&in, SORTED_TABLES - 1)};
        slice.age = wire_read_uint(&in, self->facts.sequence);
        slice.begin = (uint32_t)wire_read_uint(&in, UINT32_MAX);
        slice.last = (uint32_t)wire_read_uint(&in, UINT32_MAX);
        slice.end = (uint32_t)wire_read_uint(&in, UINT32_MAX);
        slice.first_key = wire_read_bin(&in, SORTED_KEY_BYTES_MAX);
        slice.last_key = wire_read_bin(&in, SORTED_KEY_BYTES_MAX);
        const uint64_t id = wire_read_uint(&in, UINT64_MAX);
        if (in.bad)
            return false;
        slice.file = find(context, id);
        sorted_draft_add(self, &slice);
    }
    return wire_read_end(&in) == WIRE_OK;
}

uint64_t sorted_list_sequence(struct span bytes)
{
    struct wire_reader in = wire_reader_of(bytes);
    return wire_read_uint(&in, UINT64_MAX);
}
