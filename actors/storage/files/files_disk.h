/* All that the store of sorted files needs of a disk: a folder for the files, a reserve of space,
 * and a record with their list and the image. A replica has its directory and data.mdb for that
 * (actors/storage/real_disk.c), and the simulator has memory.
 *
 * The checkpointer's thread, unless a comment says otherwise. */
#ifndef MADKV_ACTORS_FILES_DISK_H
#define MADKV_ACTORS_FILES_DISK_H

#include "actors/storage/sorted/disk.h"
#include "smr/base.h"

struct files_disk_ops {
    /* These are as in struct sorted_disk_ops. A write may take its space from the reserve. */
    enum wire_error (*create)(void *self, uint64_t id, int *handle);
    enum wire_error (*append)(void *self, int handle, uint64_t offset, struct span bytes);
    enum wire_error (*close)(void *self, int handle, bool keeps);
    enum wire_error (*map)(void *self, uint64_t id, struct span *bytes);
    void (*unmap)(void *self, struct span bytes);
    void (*punch)(void *self, uint64_t id, uint64_t offset, uint64_t bytes);
    void (*read_ahead)(void *self, struct span bytes);
    /* keeps_inode: the reserve may take the file's inode. */
    void (*remove)(void *self, uint64_t id, bool keeps_inode);
    /* Makes the names of new files durable. */
    enum wire_error (*flush_names)(void *self);

    /* The space, on any thread. The first returns UINT64_MAX if the system does not say. */
    uint64_t (*free_bytes)(void *self);
    uint64_t (*reserved_bytes)(void *self);
    /* Returns true if fewer inodes than that are free or reserved. */
    bool (*lacks_inodes)(void *self, unsigned count);
    /* Tells the operator that writes are refused for lack of inodes. */
    void (*note_no_inodes)(void *self);
    /* These three are as in folder.h. */
    bool (*reserve)(void *self, uint64_t bytes, uint64_t left_bytes);
    bool (*release)(void *self, uint64_t bytes);
    void (*reserve_inodes)(void *self, bool is_large);

    /* Makes both durable at once. image: without bytes the last one stays. WIRE_OK or WIRE_FULL. */
    enum wire_error (*store)(void *self, struct span list, struct span image);
    /* Any thread. The first sets *list to the stored list, which is valid until the second. That
     * takes the first's result, and returns the image of the same commit, or NULL. */
    void *(*begin_reading)(void *self, struct span *list);
    struct buf *(*end_reading)(void *self, void *reading);
    /* The state is whole after a checkpoint or an install, so older states may go. */
    void (*note_whole)(void *self);
    /* Gives the record's own space back. Returns when to call it again. */
    wire_time (*tidy)(void *self, wire_time now);
    /* As in smr/base.h. */
    void (*discard)(void *self, bool keeps_state);

    /* Ends the process; any thread. Only the simulator's returns, and it drops all that the process
     * does afterwards. part: of the state, in words. */
    void (*damaged)(void *self, const char *part, const char *what);
    /* The expiry index is damaged, and will be built again. Any thread. */
    void (*note_lost_index)(void *self);
};

struct files_disk {
    const struct files_disk_ops *ops;
    void *self; /* the first argument of each */
};

#endif
