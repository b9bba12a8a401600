#include "actors/storage/sorted/file_writer.h"

#include <assert.h>
#include <stdlib.h>

#include "actors/storage/sorted/format.h"

enum {
    BUCKET_KEYS = 6,          /* on average; then about one bucket in twelve is full */
    FENCE_EVERY_RECORDS = 16, /* a seek walks over fewer records than that, ... */
    FENCE_EVERY_BYTES = 4096, /* ... and over about one page */
    PAGE_BYTES = 4096,        /* a piece ends at a multiple, so that no page is written twice */
};

struct place {
    uint32_t hash[2]; /* the low half first */
    uint32_t offset;
};

static void write_out(struct sorted_file_writer *self, size_t bytes)
{
    const struct sorted_disk_ops *ops = self->disk.ops;
    if (self->error == WIRE_OK && ops->room(self->disk.self, self->need) < bytes)
        self->error = WIRE_FULL;
    if (self->error == WIRE_OK && !self->is_created) {
        self->error = ops->create(self->disk.self, self->id, &self->handle);
        self->is_created = self->error == WIRE_OK;
    }
    if (self->error == WIRE_OK)
        self->error = ops->append(self->disk.self, self->handle, self->written_bytes,
                                  span_of(self->piece.data, bytes));
    self->written_bytes += bytes;
    self->piece.size -= bytes;
    memmove(self->piece.data, self->piece.data + bytes, self->piece.size);
}

static void add_fence(struct sorted_file_writer *self, struct span key)
{
    uint8_t fence[FENCE_BYTES];
    wire_write_raw(&self->fence_keys, key);
    wire_put_u32(fence + FENCE_OFFSET, self->footer.record_bytes);
    wire_put_u32(fence + FENCE_KEY_END, (uint32_t)self->fence_keys.size);
    wire_write_raw(&self->fences, span_of(fence, sizeof fence));
    self->fence_offset = self->footer.record_bytes;
    self->fence_records = self->footer.records;
    self->footer.fences++;
}

static void add_place(struct sorted_file_writer *self, struct span key)
{
    const uint64_t hash = wire_hash(key);
    const struct place place = {{(uint32_t)hash, (uint32_t)(hash >> 32)},
                                self->footer.record_bytes};
    wire_write_raw(&self->places, span_of(&place, sizeof place));
}

static void add_record(struct sorted_file_writer *self, struct span key, struct span value,
                       uint64_t hash)
{
    uint8_t header[SORTED_HEADER_BYTES] = {0};
    const size_t begin = self->piece.size;
    wire_put_u32(header + RECORD_PREVIOUS, self->last);
    wire_put_u32(header + RECORD_VALUE_SIZE, (uint32_t)value.size);
    format_put_u16(header + RECORD_KEY_SIZE, key.size);
    wire_put_u64(header + RECORD_PAIR_HASH, hash);
    wire_write_raw(&self->piece, span_of(header, sizeof header));
    wire_write_raw(&self->piece, key);
    wire_write_raw(&self->piece, value);
    uint8_t *at = self->piece.data + begin;
    self->last = self->footer.record_bytes;
    wire_put_u32(at + RECORD_SUM, format_sum(span_of(at, format_head_bytes(key.size, value.size)),
                                             self->id, self->last));
    self->footer.record_bytes += (uint32_t)(self->piece.size - begin);
    self->footer.records++;
    self->footer.tombstones += value.size == 0;
}

void sorted_file_writer_add(struct sorted_file_writer *self, struct span key, struct span value,
                            uint64_t hash)
{
    assert(key.size > 0 && key.size <= SORTED_KEY_BYTES_MAX);
    assert(self->footer.record_bytes + value.size < UINT32_MAX / 2);
    if (self->footer.records - self->fence_records >= FENCE_EVERY_RECORDS ||
        self->footer.record_bytes - self->fence_offset >= FENCE_EVERY_BYTES)
        add_fence(self, key);
    if (self->has_buckets)
        add_place(self, key);
    add_record(self, key, value, hash);
    if (self->piece.size >= self->piece_bytes && self->piece.size >= PAGE_BYTES)
        write_out(self, self->piece.size / PAGE_BYTES * PAGE_BYTES);
}

/* --- the indexes and the footer --------------------------------------------------------------- */

/* filled: the number of keys in each bucket. */
static void put_in_bucket(uint8_t *buckets, uint8_t *filled, uint32_t count,
                          const struct place *place)
{
    const uint64_t hash = place->hash[0] | (uint64_t)place->hash[1] << 32;
    for (unsigned probe = 0; probe < BUCKET_PROBES; probe++) {
        const uint64_t which = format_bucket(hash, count, probe);
        if (filled[which] == BUCKET_PLACES)
            continue;
        uint8_t *bucket = buckets + which * BUCKET_BYTES;
        const size_t at = filled[which]++;
        format_put_u16(bucket + BUCKET_TAGS + 2 * at, format_tag(hash));
        wire_put_u32(bucket + BUCKET_OFFSETS + 4 * at, place->offset);
        return;
    }
}

static void add_buckets(struct sorted_file_writer *self)
{
    const uint32_t count = self->footer.buckets = self->footer.records / BUCKET_KEYS + 1;
    const size_t bytes = (size_t)count * BUCKET_BYTES;
    const struct place *places = (const void *)self->places.data;
    uint8_t *buckets = memset(wire_alloc(bytes), UINT8_MAX, bytes);
    uint8_t *filled = wire_calloc(count, 1);
    for (size_t i = 0; i < self->footer.records; i++)
        put_in_bucket(buckets, filled, count, &places[i]);
    for (size_t at = 0; at < bytes; at += BUCKET_BYTES)
        wire_put_u32(buckets + at + BUCKET_SUM,
                     format_sum(span_of(buckets + at, BUCKET_BYTES), self->id,
                                format_buckets_at(self->footer.record_bytes) + at));
    wire_write_raw(&self->piece, span_of(buckets, bytes));
    free(filled);
    free(buckets);
}

static void add_indexes(struct sorted_file_writer *self)
{
    static const uint8_t zeros[BUCKET_BYTES];
    const size_t begin = self->piece.size;
    const uint32_t record_bytes = self->footer.record_bytes;
    wire_write_raw(&self->piece, span_of(zeros, format_buckets_at(record_bytes) - record_bytes));
    if (self->has_buckets)
        add_buckets(self);
    wire_write_raw(&self->piece, wire_writer_span(&self->fences));
    wire_write_raw(&self->piece, wire_writer_span(&self->fence_keys));
    self->footer.index_sum =
        wire_hash_seeded(span_of(self->piece.data + begin, self->piece.size - begin), self->id);
}

static void add_footer(struct sorted_file_writer *self)
{
    uint8_t at[FOOTER_BYTES];
    const struct sorted_footer *footer = &self->footer;
    wire_put_u32(at + FOOTER_RECORD_BYTES, footer->record_bytes);
    wire_put_u32(at + FOOTER_RECORDS, footer->records);
    wire_put_u32(at + FOOTER_TOMBSTONES, footer->tombstones);
    wire_put_u32(at + FOOTER_BUCKETS, footer->buckets);
    wire_put_u32(at + FOOTER_FENCES, footer->fences);
    wire_put_u64(at + FOOTER_ORIGIN, footer->origin);
    wire_put_u64(at + FOOTER_AGE, footer->age);
    wire_put_u64(at + FOOTER_INDEX_SUM, footer->index_sum);
    wire_put_u64(at + FOOTER_SUM,
                 wire_hash_seeded(span_of(at, FOOTER_SUM),
                                  self->id + self->written_bytes + self->piece.size));
    wire_write_raw(&self->piece, span_of(at, sizeof at));
}

enum wire_error sorted_file_writer_end(struct sorted_file_writer *self, bool keeps)
{
    const struct sorted_disk_ops *ops = self->disk.ops;
    assert(self->footer.records > 0);
    if (keeps && self->error == WIRE_OK) {
        add_indexes(self);
        add_footer(self);
        write_out(self, self->piece.size);
    }
    if (self->is_created &&
        ops->close(self->disk.self, self->handle, keeps && self->error == WIRE_OK) != WIRE_OK)
        self->error = WIRE_FULL;
    if (self->is_created && (!keeps || self->error != WIRE_OK))
        ops->remove(self->disk.self, self->id);
    wire_writer_free(&self->piece);
    wire_writer_free(&self->places);
    wire_writer_free(&self->fences);
    wire_writer_free(&self->fence_keys);
    return self->error;
}
