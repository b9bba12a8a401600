/* Writes one sorted file (README.md), in pieces from front to back. Pure. The writer's thread. */
#ifndef MADKV_SORTED_FILE_WRITER_H
#define MADKV_SORTED_FILE_WRITER_H

#include "actors/storage/sorted/disk.h"
#include "actors/storage/sorted/file.h"
#include "wire/base/pack.h"

/* The caller sets the first five fields, and the footer's origin and age. The rest begins as 0. */
struct sorted_file_writer {
    struct sorted_disk disk;
    enum sorted_need need;
    uint64_t id;
    size_t piece_bytes;            /* of one write to the disk */
    bool has_buckets;              /* the file gets a hash index */
    struct sorted_footer footer;   /* so far */
    enum wire_error error;         /* the first one */
    bool is_created;               /* the file exists, and has ... */
    int handle;                    /* ... this handle */
    uint64_t written_bytes;        /* that the disk has got */
    uint32_t last;                 /* where the last record begins */
    uint32_t fence_offset;         /* where the record of the last fence does ... */
    uint32_t fence_records;        /* ... and how many records came before it */
    struct wire_writer piece;      /* the bytes that follow the written ones */
    struct wire_writer places;     /* of each record its key's hash and its offset */
    struct wire_writer fences;     /* as in the file */
    struct wire_writer fence_keys; /* likewise */
};

/* Keys ascend. A value of no bytes is a tombstone. hash: as of smr_pair_hash. Errors go to `error`. */
void sorted_file_writer_add(struct sorted_file_writer *self, struct span key, struct span value,
                            uint64_t hash);
/* Ends the writer, which has a record. keeps: completes the file and makes it durable. Otherwise, and
 * after an error, no file is left. */
enum wire_error sorted_file_writer_end(struct sorted_file_writer *self, bool keeps);

#endif
