/* What a directory takes on its disk, and what is left there; and that its entries are durable. Any thread. */
#ifndef MADKV_ACTORS_DISK_H
#define MADKV_ACTORS_DISK_H

#include "wire/base/pack.h"

/* Appends disk.used_bytes (blocks of all files in the directory and the directories in it),
 * disk.free_bytes, disk.size_bytes and disk.free_inodes (of its file system, as far as we may use it). What the
 * system does not tell is left out. directory: a descriptor. */
void disk_figures(int directory, struct wire_writer *out);

/* Bytes that are free on the file system of that path; UINT64_MAX: the system does not say. */
uint64_t disk_free_bytes(const char *path);
/* How many more files that file system takes; UINT64_MAX: it has no such limit, or does not say. */
uint64_t disk_free_inodes(const char *path);

/* Returns that size for a file or its map, or less if the process may not write so large a file (ulimit -f). */
uint64_t disk_fit_file_limit(uint64_t bytes);

/* Allocates so many bytes of a file from `offset` on, and leaves its size as it is. Returns false if the disk or a quota
 * has no room for them; true also if the file system cannot allocate. */
bool disk_allocate(int file, uint64_t offset, uint64_t bytes);

/* Returns true if that many bytes are free on the file system of the directory. It also tries to allocate the first
 * megabyte, if an inode is free for that, since the free bytes do not show a user's quota. */
bool disk_has_room(const char *directory, uint64_t bytes);

#endif
