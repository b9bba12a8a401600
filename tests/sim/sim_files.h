/* The default store of the state, actors/storage/files/, on a disk in memory. Its files are tiny, so a
 * few pairs make it merge. The simulator reaches it through sim_base.h, which explains each function.
 *
 * Each disk has its own random numbers, so the store changes no other draw of a seed. */
#ifndef MADKV_TESTS_SIM_SIM_FILES_H
#define MADKV_TESTS_SIM_SIM_FILES_H

#include "actors/storage/files/files.h"
#include "tests/sim/sim_base.h"
#include "tests/unit/sorted/memory_disk.h"

struct sim_files {
    struct files files; /* the first field, so a pointer to the store is one to this struct */
    struct common common;
    struct smr_base_ops ops;              /* the store's own, but for ... */
    struct smr_compaction_ops compaction; /* ... `step`, which comes late now and then */
    wire_time (*step)(void *store, wire_time now);
    struct sim *sim;
    struct wire_random dice;
    struct memory_disk *disk;
    struct sorted_disk plain; /* that disk's interface */

    /* The space. */
    enum sim_space space;
    uint64_t reserved; /* bytes */
    bool is_hollow;    /* the file system calls the reserve allocated, but may refuse writes */
    unsigned inodes;   /* free or reserved, while the space is SIM_SPACE_NO_INODES */
    wire_time no_room_since; /* no checkpoint has fitted since then; WIRE_NEVER: one may */
    bool is_crowded;

    /* The process. */
    unsigned writes_left;     /* the power fails before the last of them; 0: it does not */
    struct memory_disk *left; /* what that power cut has left, or NULL */
    bool is_image_damaged;
    bool has_flipped_bit;
    struct sim_base_news news;
    char why[200]; /* for news.why */
};

/* from: the new disk holds what a power cut would leave of that one; NULL: it is empty. */
struct smr_base sim_files_new(struct sim *sim, const struct sim_files *from);
void sim_files_free(struct sim_files *self);
void sim_files_restart(struct sim_files *self);
bool sim_files_damage(struct sim_files *self, unsigned place);

/* --- sim_files_disk.c ------------------------------------------------------------------------- */

extern const struct files_disk_ops sim_files_disk_ops; /* for a struct sim_files */

void sim_files_set_space(struct sim_files *self, enum sim_space space);

#endif
