/* A disk for sorted files (actors/storage/sorted/disk.h) that are temporary. They have no names, so
 * they go with the program however it ends, and they are never flushed. If one cannot be read or
 * written, the program says why and ends. */
#ifndef MADKV_TOOLS_ADMIN_SCRATCH_DISK_H
#define MADKV_TOOLS_ADMIN_SCRATCH_DISK_H

#include "actors/storage/records/read_ahead.h"
#include "actors/storage/sorted/disk.h"

/* The caller sets the directory, and zeroes the rest. */
struct scratch_disk {
    const char *directory;
    struct scratch_file *files; /* only its mapping keeps a finished file */
    struct read_ahead ahead;    /* of merges */
};

/* Once all its files are removed, the disk holds nothing that needs to be freed. */
struct sorted_disk scratch_disk_of(struct scratch_disk *self);
/* Ends the program unless the error is WIRE_OK. */
void scratch_disk_require(const struct scratch_disk *self, enum wire_error error);

#endif
