/* All that the sorted files need of a disk (actors/storage/sorted/README.md).
 *
 * A file has a random number, its id, for a name. It is written once, from front to back, and then
 * only read. A function that returns an error returns WIRE_FULL: any other failure of a write ends
 * the process. One thread, the writer's. */
#ifndef MADKV_SORTED_DISK_H
#define MADKV_SORTED_DISK_H

#include "actors/storage/sorted/list.h"

/* Which part of the disk a write may take. */
enum sorted_need {
    SORTED_OPTIONAL,   /* what the logs do not need: for a snapshot, a conversion or an index */
    SORTED_CHECKPOINT, /* also the reserve, but not what deletes and merges need to go on */
    SORTED_DELETES,    /* for a checkpoint that leaves fewer bytes: also the deletes' part */
    SORTED_MERGE,      /* all of it, since only merges give space back */
    SORTED_ADMISSION,  /* for new writes of clients: what merges leave; only files/ asks for it */
};

struct sorted_disk_ops {
    /* Returns how many bytes such a write may take. */
    uint64_t (*room)(void *self, enum sorted_need need);
    /* Makes an empty file. The caller ends *handle with `close`. */
    enum wire_error (*create)(void *self, uint64_t id, int *handle);
    /* Appends the bytes at that offset, which is the file's size. */
    enum wire_error (*append)(void *self, int handle, uint64_t offset, struct span bytes);
    /* keeps: makes the file's bytes durable first. Its name may still be lost until `commit`. */
    enum wire_error (*close)(void *self, int handle, bool keeps);
    /* Gives all bytes of a file, until `unmap`. WIRE_NOT_FOUND: it is gone. */
    enum wire_error (*map)(void *self, uint64_t id, struct span *bytes);
    void (*unmap)(void *self, struct span bytes);
    void (*remove)(void *self, uint64_t id);
    /* Frees the disk space of these bytes, which nobody reads any more. It may do nothing. */
    void (*punch)(void *self, uint64_t id, uint64_t offset, uint64_t bytes);
    /* Makes the names of all files durable, and then the list together with the image. Readers use
     * that list from then on. image: without bytes the last one stays. */
    enum wire_error (*commit)(void *self, struct sorted_list *list, struct span image);
    /* A merge or another long read will read these bytes of a mapped file, and go on behind them. */
    void (*read_ahead)(void *self, struct span bytes);
    /* A file of that table is damaged. Unless it is SORTED_EXPIRIES, this need not return. Any thread. */
    void (*damaged)(void *self, enum sorted_table_name table);
};

struct sorted_disk {
    const struct sorted_disk_ops *ops;
    void *self; /* the first argument of each */
};

#endif
