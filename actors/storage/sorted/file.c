#include "actors/storage/sorted/file.h"

#include <assert.h>

#include "actors/storage/sorted/format.h"
#include "smr/machine.h"

static_assert(RECORD_PAIR_HASH + 8 == SORTED_HEADER_BYTES, "the key follows the pair's hash");

void sorted_key_set(struct sorted_key *self, struct span key)
{
    assert(key.size <= sizeof self->bytes);
    self->size = key.size;
    if (key.size > 0)
        memmove(self->bytes, key.data, key.size);
}

/* --- the parts of a file ---------------------------------------------------------------------- */

static uint64_t fences_at(const struct sorted_footer *footer)
{
    return format_buckets_at(footer->record_bytes) + (uint64_t)footer->buckets * BUCKET_BYTES;
}

static uint64_t fence_keys_at(const struct sorted_footer *footer)
{
    return fences_at(footer) + (uint64_t)footer->fences * FENCE_BYTES;
}

bool sorted_file_open(struct sorted_file *self)
{
    if (self->bytes.size < FOOTER_BYTES)
        return false;
    const size_t offset = self->bytes.size - FOOTER_BYTES;
    const uint8_t *at = self->bytes.data + offset;
    const struct sorted_footer footer = {.record_bytes = wire_get_u32(at + FOOTER_RECORD_BYTES),
                                         .records = wire_get_u32(at + FOOTER_RECORDS),
                                         .tombstones = wire_get_u32(at + FOOTER_TOMBSTONES),
                                         .buckets = wire_get_u32(at + FOOTER_BUCKETS),
                                         .fences = wire_get_u32(at + FOOTER_FENCES),
                                         .origin = wire_get_u64(at + FOOTER_ORIGIN),
                                         .age = wire_get_u64(at + FOOTER_AGE),
                                         .index_sum = wire_get_u64(at + FOOTER_INDEX_SUM)};
    if (wire_hash_seeded(span_of(at, FOOTER_SUM), self->id + offset) !=
            wire_get_u64(at + FOOTER_SUM) ||
        fence_keys_at(&footer) > offset || footer.records == 0)
        return false;
    self->footer = footer;
    return true;
}

struct span sorted_file_index(const struct sorted_file *self)
{
    const size_t begin = self->footer.record_bytes;
    return span_of(self->bytes.data + begin, self->bytes.size - FOOTER_BYTES - begin);
}

bool sorted_file_has_sound_index(const struct sorted_file *self)
{
    return wire_hash_seeded(sorted_file_index(self), self->id) == self->footer.index_sum;
}

bool sorted_file_read(const struct sorted_file *self, uint32_t offset, struct sorted_record *record)
{
    if ((uint64_t)offset + SORTED_HEADER_BYTES > self->bytes.size)
        return false;
    const uint8_t *at = self->bytes.data + offset;
    const size_t key_size = format_get_u16(at + RECORD_KEY_SIZE);
    const size_t value_size = wire_get_u32(at + RECORD_VALUE_SIZE);
    const uint64_t end = (uint64_t)offset + SORTED_HEADER_BYTES + key_size + value_size;
    if (key_size == 0 || key_size > SORTED_KEY_BYTES_MAX || end > self->bytes.size ||
        format_sum(span_of(at, format_head_bytes(key_size, value_size)), self->id, offset) !=
            wire_get_u32(at + RECORD_SUM))
        return false;
    *record = (struct sorted_record){
        .key = span_of(at + SORTED_HEADER_BYTES, key_size),
        .value = span_of(at + SORTED_HEADER_BYTES + key_size, value_size),
        .hash = wire_get_u64(at + RECORD_PAIR_HASH),
        .offset = offset,
        .end = (uint32_t)end,
        .previous = wire_get_u32(at + RECORD_PREVIOUS),
    };
    return true;
}

bool sorted_record_is_sound(const struct sorted_record *self)
{
    return self->value.size <= SMR_HEAD_BYTES ||
           smr_pair_hash(self->key, self->value) == self->hash;
}

static void tell(const struct sorted_lookup *lookup, const uint8_t *from, size_t bytes)
{
    if (lookup->has_read != NULL)
        lookup->has_read(lookup->context, span_of(from, bytes));
}

/* --- the ordered index ------------------------------------------------------------------------ */

/* Returns the offset of the last fence whose key is not above that one, or 0. Damage makes it return
 * any number, so the caller verifies the record there. */
static uint32_t fence_before(const struct sorted_file *self, const struct sorted_lookup *lookup)
{
    const uint8_t *fences = self->bytes.data + fences_at(&self->footer);
    const uint8_t *keys = self->bytes.data + fence_keys_at(&self->footer);
    const size_t key_bytes = self->bytes.size - FOOTER_BYTES - fence_keys_at(&self->footer);
    uint32_t offset = 0;
    for (size_t low = 0, high = self->footer.fences; low < high;) {
        const size_t middle = low + (high - low) / 2;
        const uint8_t *fence = fences + middle * FENCE_BYTES;
        const size_t begin = middle == 0 ? 0 : wire_get_u32(fence - FENCE_BYTES + FENCE_KEY_END);
        const size_t end = wire_get_u32(fence + FENCE_KEY_END);
        if (begin > end || end > key_bytes)
            return UINT32_MAX;
        tell(lookup, fence, FENCE_BYTES);
        tell(lookup, keys + begin, end - begin);
        if (span_compare(span_of(keys + begin, end - begin), lookup->key) > 0) {
            high = middle;
        } else {
            offset = wire_get_u32(fence + FENCE_OFFSET);
            low = middle + 1;
        }
    }
    return offset;
}

void sorted_slice_trace_seek(const struct sorted_slice *self, const struct sorted_lookup *lookup)
{
    const uint32_t offset = fence_before(self->file, lookup);
    if (offset >= self->begin && offset <= self->last)
        tell(lookup, self->file->bytes.data + offset, SORTED_HEADER_BYTES);
}

/* The walk begins at a verified record that is not above the key, and each record leads to the next.
 * So it passes no record unseen, whatever the fences hold. */
enum wire_error sorted_slice_seek(const struct sorted_slice *self, struct span key, bool after,
                                  struct sorted_record *record)
{
    if (span_compare(self->last_key, key) < (int)after)
        return WIRE_NOT_FOUND;
    uint32_t offset = span_compare(key, self->first_key) <= 0
                          ? 0
                          : fence_before(self->file, &(struct sorted_lookup){.key = key});
    offset = offset > self->begin ? offset : self->begin;
    if (offset > self->last || !sorted_file_read(self->file, offset, record) ||
        (offset > self->begin && span_compare(record->key, key) > 0))
        return WIRE_DAMAGED;
    while (span_compare(record->key, key) < (int)after)
        if (record->end > self->last || !sorted_file_read(self->file, record->end, record))
            return WIRE_DAMAGED;
    return WIRE_OK;
}

enum wire_error sorted_slice_seek_back(const struct sorted_slice *self, struct span key,
                                       bool before, struct sorted_record *record)
{
    if (span_compare(key, self->first_key) < (int)before)
        return WIRE_NOT_FOUND;
    const enum wire_error error = sorted_slice_seek(self, key, !before, record);
    if (error == WIRE_DAMAGED)
        return error;
    const uint32_t offset = error == WIRE_OK ? record->previous : self->last;
    return sorted_file_read(self->file, offset, record) ? WIRE_OK : WIRE_DAMAGED;
}

/* --- the hash index --------------------------------------------------------------------------- */

static uint64_t bucket_at(const struct sorted_footer *footer, uint64_t hash, unsigned probe)
{
    return format_buckets_at(footer->record_bytes) +
           format_bucket(hash, footer->buckets, probe) * BUCKET_BYTES;
}

void sorted_slice_prefetch(const struct sorted_slice *self, uint64_t hash)
{
    __builtin_prefetch(self->file->bytes.data + bucket_at(&self->file->footer, hash, 0));
}

/* Returns WIRE_FULL if the bucket lacks the key and has no empty place. */
static enum wire_error find_in_bucket(const struct sorted_slice *self, uint64_t at,
                                      const struct sorted_lookup *lookup,
                                      struct sorted_record *record)
{
    const uint8_t *bucket = self->file->bytes.data + at;
    const uint16_t tag = format_tag(lookup->hash);
    tell(lookup, bucket, BUCKET_BYTES);
    if (format_sum(span_of(bucket, BUCKET_BYTES), self->file->id, at) !=
        wire_get_u32(bucket + BUCKET_SUM))
        return WIRE_DAMAGED;
    for (size_t place = 0; place < BUCKET_PLACES; place++) {
        if (format_get_u16(bucket + BUCKET_TAGS + 2 * place) != tag)
            continue;
        const uint32_t offset = wire_get_u32(bucket + BUCKET_OFFSETS + 4 * place);
        if (offset < self->begin || offset > self->last)
            continue;
        if (!sorted_file_read(self->file, offset, record))
            return WIRE_DAMAGED;
        tell(lookup, self->file->bytes.data + offset,
             format_head_bytes(record->key.size, record->value.size));
        if (span_equal(record->key, lookup->key))
            return WIRE_OK;
    }
    return wire_get_u32(bucket + BUCKET_BYTES - 4) == UINT32_MAX ? WIRE_NOT_FOUND : WIRE_FULL;
}

/* Keys that share their hash only cost a search of the fences. */
enum wire_error sorted_slice_find(const struct sorted_slice *self,
                                  const struct sorted_lookup *lookup, struct sorted_record *record)
{
    const struct span key = lookup->key;
    const struct sorted_footer *footer = &self->file->footer;
    enum wire_error error = WIRE_FULL;
    for (unsigned probe = 0; probe < BUCKET_PROBES && footer->buckets > 0 && error == WIRE_FULL;
         probe++)
        error = find_in_bucket(self, bucket_at(footer, lookup->hash, probe), lookup, record);
    if (error != WIRE_FULL)
        return error;
    error = sorted_slice_seek(self, key, false, record);
    return error == WIRE_OK && !span_equal(record->key, key) ? WIRE_NOT_FOUND : error;
}
