#include "actors/storage/sorted/cursor.h"

#include <assert.h>

#include "wire/base/hash.h"

enum { LARGE_VALUE_BYTES = 16 * 1024 };

/* Returns how many slices of the run end before that key, or with `after` not behind it. */
static size_t count_before(const struct sorted_run *run, struct span key, bool after)
{
    size_t low = 0;
    for (size_t high = run->count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (span_compare(run->slices[middle].last_key, key) < (int)after)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Returns the slice whose keys include that one, or NULL. */
static const struct sorted_slice *slice_with(const struct sorted_run *run, struct span key)
{
    const size_t at = count_before(run, key, false);
    return at < run->count && span_compare(run->slices[at].first_key, key) <= 0 ? &run->slices[at]
                                                                                : NULL;
}

/* It first asks for the buckets of all runs, so that the processor's cache misses overlap. */
enum wire_error sorted_table_look_up(const struct sorted_table *self,
                                     const struct sorted_lookup *lookup,
                                     struct sorted_record *record)
{
    const struct sorted_slice *slices[SORTED_RUNS_MAX];
    size_t count = 0;
    for (const struct sorted_run *run = self->runs; run < self->runs + self->count; run++) {
        slices[count] = slice_with(run, lookup->key);
        if (slices[count] != NULL)
            sorted_slice_prefetch(slices[count++], lookup->hash);
    }
    enum wire_error error = WIRE_NOT_FOUND;
    while (count > 0 && error == WIRE_NOT_FOUND)
        error = sorted_slice_find(slices[--count], lookup, record);
    return error == WIRE_OK && record->value.size == 0 ? WIRE_NOT_FOUND : error;
}

enum wire_error sorted_table_find(const struct sorted_table *self, struct span key,
                                  struct sorted_record *record)
{
    return sorted_table_look_up(self, &(struct sorted_lookup){.key = key, .hash = wire_hash(key)},
                                record);
}

void sorted_table_trace_seek(const struct sorted_table *self, const struct sorted_lookup *lookup)
{
    for (const struct sorted_run *run = self->runs; run < self->runs + self->count; run++) {
        const struct sorted_slice *slice = slice_with(run, lookup->key);
        if (slice != NULL)
            sorted_slice_trace_seek(slice, lookup);
    }
}

/* --- one run ---------------------------------------------------------------------------------- */

static enum wire_error seek(struct sorted_source *source, const struct sorted_walk *walk)
{
    const struct sorted_run *run = source->run;
    size_t at = count_before(run, walk->from, walk->after && !walk->reverse);
    if (!walk->reverse) {
        source->slice = run->slices + at;
        return at == run->count
                   ? WIRE_NOT_FOUND
                   : sorted_slice_seek(source->slice, walk->from, walk->after, &source->record);
    }
    if (at < run->count && span_compare(walk->from, run->slices[at].first_key) >= (int)walk->after)
        at++;
    if (at == 0)
        return WIRE_NOT_FOUND;
    source->slice = run->slices + at - 1;
    return sorted_slice_seek_back(source->slice, walk->from, walk->after, &source->record);
}

static enum wire_error read_at(struct sorted_source *source, uint32_t offset)
{
    return sorted_file_read(source->slice->file, offset, &source->record) ? WIRE_OK : WIRE_DAMAGED;
}

static enum wire_error go_back(struct sorted_source *source)
{
    if (source->record.offset > source->slice->begin)
        return read_at(source, source->record.previous);
    if (source->slice == source->run->slices)
        return WIRE_NOT_FOUND;
    source->slice--;
    return read_at(source, source->slice->last);
}

static bool has_sound_index(const struct sorted_file *file, const struct sorted_walk *walk)
{
    if (walk->read_ahead != NULL)
        walk->read_ahead(walk->context, sorted_file_index(file));
    return sorted_file_has_sound_index(file);
}

static enum wire_error go_forward(struct sorted_source *source, const struct sorted_walk *walk)
{
    if (source->record.offset < source->slice->last)
        return read_at(source, source->record.end);
    if (walk->checks_index && !has_sound_index(source->slice->file, walk))
        return WIRE_DAMAGED;
    if (++source->slice == source->run->slices + source->run->count)
        return WIRE_NOT_FOUND;
    return read_at(source, source->slice->begin);
}

/* --- all runs --------------------------------------------------------------------------------- */

static bool comes_first(const struct sorted_cursor *self, const struct sorted_source *one,
                        const struct sorted_source *other)
{
    const int order = span_compare(one->record.key, other->record.key);
    return order == 0 ? one->run > other->run : (order < 0) != self->walk.reverse;
}

static void sift_down(struct sorted_cursor *self, size_t at)
{
    struct sorted_source **heap = self->heap;
    for (size_t child; (child = 2 * at + 1) < self->count; at = child) {
        child += child + 1 < self->count && comes_first(self, heap[child + 1], heap[child]);
        if (!comes_first(self, heap[child], heap[at]))
            return;
        struct sorted_source *parent = heap[at];
        heap[at] = heap[child];
        heap[child] = parent;
    }
}

/* The damaged record may be the next one, so no other run goes on either. */
static void end_at_damage(struct sorted_cursor *self)
{
    self->is_damaged = true;
    self->count = 0;
}

void sorted_cursor_open(struct sorted_cursor *self, const struct sorted_run *runs, size_t count,
                        const struct sorted_walk *walk)
{
    self->walk = *walk;
    self->is_damaged = false;
    self->replaced = self->replaced_bytes = self->count = 0;
    for (size_t i = 0; i < count && !self->is_damaged; i++) {
        self->sources[i].run = &runs[i];
        const enum wire_error error = seek(&self->sources[i], walk);
        if (error == WIRE_OK)
            self->heap[self->count++] = &self->sources[i];
        else if (error == WIRE_DAMAGED)
            end_at_damage(self);
    }
    for (size_t i = self->count / 2; i-- > 0;)
        sift_down(self, i);
}

static void advance(struct sorted_cursor *self)
{
    struct sorted_source *top = self->heap[0];
    const enum wire_error error = self->walk.reverse ? go_back(top) : go_forward(top, &self->walk);
    if (error == WIRE_OK) {
        __builtin_prefetch(top->record.value.data + top->record.value.size);
        if (self->walk.read_ahead != NULL)
            self->walk.read_ahead(self->walk.context, top->record.key);
    } else if (error == WIRE_NOT_FOUND) {
        self->heap[0] = self->heap[--self->count];
    } else {
        end_at_damage(self);
    }
    sift_down(self, 0);
}

void sorted_cursor_next(struct sorted_cursor *self)
{
    assert(self->count > 0);
    const struct sorted_source *source = self->heap[0];
    const struct span key = source->record.key;
    advance(self);
    while (self->count > 0 && self->heap[0] != source &&
           span_equal(self->heap[0]->record.key, key)) {
        self->replaced++;
        self->replaced_bytes += self->heap[0]->record.end - self->heap[0]->record.offset;
        advance(self);
    }
}

bool sorted_cursor_check_value(struct sorted_cursor *self)
{
    const struct sorted_record *record = &self->heap[0]->record;
    if (self->walk.read_ahead != NULL && record->value.size >= LARGE_VALUE_BYTES)
        self->walk.read_ahead(self->walk.context, record->value);
    if (!sorted_record_is_sound(record))
        end_at_damage(self);
    return !self->is_damaged;
}

const struct sorted_slice *sorted_cursor_lone_slice(const struct sorted_cursor *self)
{
    const struct sorted_slice *slice = self->heap[0]->slice;
    if (self->heap[0]->record.offset != slice->begin)
        return NULL;
    for (size_t i = 1; i < self->count; i++)
        if (span_compare(self->heap[i]->record.key, slice->last_key) <= 0)
            return NULL;
    return slice;
}
