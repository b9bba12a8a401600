/* The sorted files of a state in its directory, and a reserve of disk space for them.
 *
 *     <backer_path>/state/   0123456789abcdef.sorted   actors/storage/sorted/README.md
 *                            reserve                   allocated space, and no data
 *                            reserve.0, reserve.1 ...  empty files, each of which holds an inode
 *
 * A write takes its space from the reserve if the disk is short, and a new file takes its inode. So checkpoints and merges go on after
 * another program has filled the disk, and deletes can free space.
 *
 * Functions with a `void *` are those of struct files_disk_ops, for a pointer to the folder. Thread:
 * the one that writes, unless a comment says otherwise. */
#ifndef MADKV_ACTORS_FOLDER_H
#define MADKV_ACTORS_FOLDER_H

#include <pthread.h>

#include "actors/storage/records/read_ahead.h"
#include "actors/storage/sorted/disk.h"

enum {
    FOLDER_NAME_BYTES = 24,
    FOLDER_INODES = 48, /* that the reserve holds */
};

struct folder {
    const char *path;          /* of the directory, when it was opened */
    int directory;             /* its descriptor, which follows it when it is set aside */
    bool has_new_names;        /* they are not durable yet */
    struct read_ahead ahead;   /* of long reads */
    pthread_mutex_t lock;      /* held while the reserve changes */
    _Atomic uint64_t reserved; /* its bytes, as far as they are allocated */
    _Atomic unsigned inodes;   /* its empty files, which are numbered from 0 */
};

/* path: it must outlive the folder. Changes nothing. Returns 0 or an errno; close it in any case. */
int folder_open(struct folder *self, const char *path);
void folder_close(struct folder *self);

const char *folder_name(uint64_t id, char name[FOLDER_NAME_BYTES]);
/* Returns false if that is not the name of a sorted file. */
bool folder_id(const char *name, uint64_t *id);
/* Calls `visit` for each sorted file, which it may remove. Returns 0 or an errno. */
int folder_list(struct folder *self, void (*visit)(void *context, uint64_t id), void *context);
/* Removes all sorted files and the reserve of the directory at that path. Returns 0 or an errno. */
int folder_empty(const char *path);
/* As folder_release, for a directory that is not open. */
bool folder_give_back(const char *path, uint64_t bytes);
/* Reads all sorted files there, without a memory map. Returns false, and sets `name`, if the disk cannot
 * give one of them. */
bool folder_is_readable(const char *path, char name[FOLDER_NAME_BYTES]);

enum wire_error folder_create(void *folder, uint64_t id, int *handle);
enum wire_error folder_append(void *folder, int handle, uint64_t offset, struct span bytes);
enum wire_error folder_close_file(void *folder, int handle, bool keeps);
/* WIRE_FAILED: errno says why. */
enum wire_error folder_map(void *folder, uint64_t id, struct span *bytes);
void folder_unmap(void *folder, struct span bytes);
void folder_remove(void *folder, uint64_t id);
void folder_punch(void *folder, uint64_t id, uint64_t offset, uint64_t bytes);
void folder_read_ahead(void *folder, struct span bytes);
/* Makes the names of new files durable. */
enum wire_error folder_flush(void *folder);

/* Lets the reserve grow to all its inodes, if the state is large or the disk has fewer than a million.
 * Any thread. */
void folder_reserve_inodes(void *folder, bool is_large);
/* If the reserve lacks an inode, it empties that sorted file and keeps it. Returns true then. */
bool folder_keep_inode(struct folder *self, uint64_t id);
/* Lets the reserve grow to so many bytes, but leaves `left_bytes` of the disk free. Returns false if the
 * file system has refused space that it calls free, as it does at a quota. Any thread. */
bool folder_reserve(void *folder, uint64_t bytes, uint64_t left_bytes);
/* Returns false if the disk or a quota refuses so many bytes more. It holds them only for a moment. */
bool folder_can_allocate(const struct folder *self, uint64_t bytes);
/* Gives the disk up to so many bytes of the reserve. Returns false if that is empty. */
bool folder_release(void *folder, uint64_t bytes);

#endif
