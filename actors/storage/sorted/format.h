/* The places of all bytes in a sorted file, for its reader (file.c) and its writer (file_writer.c).
 * README.md draws them. Numbers are little-endian. */
#ifndef MADKV_SORTED_FORMAT_H
#define MADKV_SORTED_FORMAT_H

#include "actors/storage/sorted/file.h"
#include "smr/base.h"
#include "wire/base/hash.h"

enum {                        /* a record */
       RECORD_SUM = 0,        /* u32 */
       RECORD_PREVIOUS = 4,   /* u32 */
       RECORD_VALUE_SIZE = 8, /* u32 */
       RECORD_KEY_SIZE = 12,  /* u16 */
       RECORD_PAIR_HASH = 14, /* u64 */
};

enum { /* a bucket */
       BUCKET_PLACES = 10,
       BUCKET_SUM = 0,      /* u32 */
       BUCKET_TAGS = 4,     /* u16 each */
       BUCKET_OFFSETS = 24, /* u32 each; UINT32_MAX: this place and the later ones are empty */
       BUCKET_BYTES = 64,
       BUCKET_PROBES = 2, /* a key that finds so many buckets full is in none */
};

enum {                    /* a fence */
       FENCE_OFFSET = 0,  /* u32 */
       FENCE_KEY_END = 4, /* u32 */
       FENCE_BYTES = 8,
};

enum {                          /* the footer */
       FOOTER_RECORD_BYTES = 0, /* u32, and so are the next four */
       FOOTER_RECORDS = 4,
       FOOTER_TOMBSTONES = 8,
       FOOTER_BUCKETS = 12,
       FOOTER_FENCES = 16,
       FOOTER_ORIGIN = 20, /* u64, and so is the rest */
       FOOTER_AGE = 28,
       FOOTER_INDEX_SUM = 36,
       FOOTER_SUM = 44,
       FOOTER_BYTES = 52,
};

static inline uint16_t format_get_u16(const uint8_t *at)
{
    return (uint16_t)(at[0] | at[1] << 8);
}

static inline void format_put_u16(uint8_t *at, size_t number)
{
    at[0] = (uint8_t)number;
    at[1] = (uint8_t)(number >> 8);
}

/* The checksum in the first four of these bytes, which stand at that offset of that file. So bytes
 * that a disk has written to a wrong place do not fit it either. */
static inline uint32_t format_sum(struct span bytes, uint64_t id, uint64_t offset)
{
    return (uint32_t)wire_hash_seeded(span_of(bytes.data + 4, bytes.size - 4), id + offset);
}

/* Returns how many bytes of a record its checksum covers. */
static inline size_t format_head_bytes(size_t key_size, size_t value_size)
{
    return SORTED_HEADER_BYTES + key_size +
           (value_size < SMR_HEAD_BYTES ? value_size : SMR_HEAD_BYTES);
}

/* Returns where the buckets begin: each lies in one cache line. */
static inline uint64_t format_buckets_at(uint64_t record_bytes)
{
    return (record_bytes + BUCKET_BYTES - 1) / BUCKET_BYTES * BUCKET_BYTES;
}

/* Returns the bucket of a key with that wire_hash. probe: from 0 to BUCKET_PROBES - 1. */
static inline uint64_t format_bucket(uint64_t hash, uint32_t buckets, unsigned probe)
{
    const uint64_t bucket = ((hash & UINT32_MAX) * buckets >> 32) + probe;
    return bucket < buckets ? bucket : 0;
}

static inline uint16_t format_tag(uint64_t hash)
{
    return (uint16_t)(hash >> 48);
}

#endif
