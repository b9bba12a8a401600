/* A disk in memory for sorted files (actors/storage/sorted/disk.h). It knows what a power cut would take,
 * has a size, and fails when it is told to. A punched or removed byte is garbage at once. */
#ifndef MADKV_TESTS_SORTED_MEMORY_DISK_H
#define MADKV_TESTS_SORTED_MEMORY_DISK_H

#include "actors/storage/sorted/disk.h"
#include "wire/base/random.h"

enum { MEMORY_FILES_MAX = 2048 };

struct memory_file {
    uint64_t id;              /* 0: the place is free */
    struct wire_writer bytes; /* all that was written */
    struct wire_writer holes; /* one byte for each of those; 1: it is punched out */
    bool is_flushed;          /* its bytes are durable */
    bool is_named;            /* its name is */
    unsigned maps;            /* that are open */
};

struct memory_disk {
    struct memory_file files[MEMORY_FILES_MAX];
    size_t places;            /* no later one of those was ever used */
    struct wire_writer list;  /* of the last commit */
    struct wire_writer image; /* likewise */
    uint64_t size;            /* of the disk */
    uint64_t kept;            /* optional writes leave so many bytes */
    uint64_t for_merges;      /* and checkpoints so many */
    uint64_t used;            /* by the files, ... */
    uint64_t used_max;        /* ... and the most so far */
    uint64_t written;         /* bytes, so far */
    uint64_t writes;          /* calls that change the disk, so far */
    uint64_t fails_from;      /* those with numbers from this one ... */
    uint64_t fails_until;     /* ... to before this one find no room */
    bool cannot_punch;
    unsigned damaged[SORTED_TABLES]; /* how often each was reported */
    void (*on_write)(
        struct memory_disk *self); /* is called before each of those calls; may be NULL */
    void *owner;                   /* for on_write */
};

struct memory_disk *memory_disk_new(uint64_t size);
void memory_disk_free(struct memory_disk **self);
struct sorted_disk memory_disk_interface(struct memory_disk *self);

/* The two halves of its `commit`. The second is one write. */
void memory_disk_flush_names(struct memory_disk *self);
enum wire_error memory_disk_store(struct memory_disk *self, struct span list, struct span image);

/* Returns what a power cut now might leave. */
struct memory_disk *memory_disk_cut_power(const struct memory_disk *self, struct wire_random *dice);
void memory_disk_remove(struct memory_disk *self, struct memory_file *file);
size_t memory_disk_count(const struct memory_disk *self);

#endif
