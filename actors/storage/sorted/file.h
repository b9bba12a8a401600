/* Reads one sorted file (README.md): its records by place, by key and in order.
 *
 * No result rests on a byte whose checksum was not verified. So a search returns WIRE_OK,
 * WIRE_NOT_FOUND or WIRE_DAMAGED, and damage never passes for a missing key. Only a record's value
 * is left to the caller, who may not need it (sorted_record_is_sound). Pure. Thread: any. */
#ifndef MADKV_SORTED_FILE_H
#define MADKV_SORTED_FILE_H

#include "wire/base/error.h"
#include "wire/base/limits.h"
#include "wire/base/span.h"

enum {
    SORTED_HEADER_BYTES = 22,                      /* of a record, before its key */
    SORTED_KEY_BYTES_MAX = WIRE_KEY_BYTES_MAX + 8, /* the expiry index puts a time before a key */
    SORTED_RECORDS_MAX = 256 * 1024, /* of a file; its writer keeps 12 bytes of each */
};

/* A key by value. Zero-initialised it lies before all keys. */
struct sorted_key {
    size_t size;
    uint8_t bytes[SORTED_KEY_BYTES_MAX];
};

static inline struct span sorted_key_span(const struct sorted_key *self)
{
    return span_of(self->bytes, self->size);
}

void sorted_key_set(struct sorted_key *self, struct span key);

/* What a file says of itself. */
struct sorted_footer {
    uint32_t record_bytes; /* the records end here */
    uint32_t records;      /* how many, with ... */
    uint32_t tombstones;   /* ... those that remove their key */
    uint32_t buckets;      /* of its hash index; 0: it has none */
    uint32_t fences;       /* of its ordered index */
    uint64_t origin;    /* for `salvage`: the state that its pairs belong to; 0: it has no pairs */
    uint64_t age;       /* likewise: of the newest run that they come from */
    uint64_t index_sum; /* the checksum of both indexes */
};

struct sorted_file {
    uint64_t id;                 /* its name, and the seed of its checksums */
    struct span bytes;           /* all of it */
    struct sorted_footer footer; /* all 0 if that is damaged */
    /* The rest is for the writer's thread (actors/storage/sorted/space.c). */
    struct sorted_file *next; /* among the open files */
    unsigned users;           /* its slices in all lists, and its writer */
    unsigned listed;          /* of them, those in the newest list ... */
    uint32_t listed_bytes;    /* ... and their bytes */
    uint32_t kept_bytes;      /* of its records, those that were not punched out */
};

struct sorted_record {
    struct span key;   /* points into the file */
    struct span value; /* likewise; no bytes: a tombstone. Only SMR_HEAD_BYTES are verified */
    uint64_t hash;     /* as of smr_pair_hash */
    uint32_t offset;   /* where it begins ... */
    uint32_t end;      /* ... and where the next one does */
    uint32_t previous; /* where the one before it does */
};

/* Some adjacent records of a file. The others may be gone. */
struct sorted_slice {
    struct sorted_file *file;
    unsigned table;        /* an enum sorted_table_name */
    uint64_t age;          /* of its run; a higher one is newer */
    uint32_t begin;        /* where its first record begins, ... */
    uint32_t last;         /* ... where its last one does ... */
    uint32_t end;          /* ... and where that one ends */
    struct span first_key; /* of these two records */
    struct span last_key;
};

/* Reads the footer of the file's bytes. Returns false if it is damaged, or the file is cut short. */
bool sorted_file_open(struct sorted_file *self);
/* Returns the bytes of both indexes. */
struct span sorted_file_index(const struct sorted_file *self);
/* Verifies them whole. */
bool sorted_file_has_sound_index(const struct sorted_file *self);
/* Returns false if no sound record begins at that offset. */
bool sorted_file_read(const struct sorted_file *self, uint32_t offset,
                      struct sorted_record *record);
/* Verifies the whole value. */
bool sorted_record_is_sound(const struct sorted_record *self);

/* A search for one key. */
struct sorted_lookup {
    struct span key;
    uint64_t hash; /* wire_hash of the key */
    /* Hears of each part of an index, and each record's head, that the search reads. May be NULL. */
    void (*has_read)(void *context, struct span bytes);
    void *context; /* for it */
};

/* hash: of the lookup that sorted_slice_find will soon get. */
void sorted_slice_prefetch(const struct sorted_slice *self, uint64_t hash);
/* Finds the record with that key. */
enum wire_error sorted_slice_find(const struct sorted_slice *self,
                                  const struct sorted_lookup *lookup, struct sorted_record *record);
/* Finds the first record from that key on, or behind it if `after`. */
enum wire_error sorted_slice_seek(const struct sorted_slice *self, struct span key, bool after,
                                  struct sorted_record *record);
/* Only tells the lookup what such a seek reads of the ordered index. */
void sorted_slice_trace_seek(const struct sorted_slice *self, const struct sorted_lookup *lookup);
/* Finds the last record up to that key, or before it if `before`. */
enum wire_error sorted_slice_seek_back(const struct sorted_slice *self, struct span key,
                                       bool before, struct sorted_record *record);

#endif
