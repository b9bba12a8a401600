/* Writes the directory of a backup that follows its cluster (moments.h), and removes its old files.
 * A function that returns an int returns an exit status, and has said why unless that is 0. */
#ifndef MADKV_TOOLS_ADMIN_TAPE_H
#define MADKV_TOOLS_ADMIN_TAPE_H

#include "tools/admin/follow/moments.h"

/* How far the logs have a partition. */
struct tape_position {
    wire_incarnation incarnation;
    wire_slot next;    /* the first slot that they lack; 0: they have nothing of it */
    uint64_t checksum; /* of the batch before that; 0: not known */
};

struct tape {
    const char *path;
    int lock; /* the directory's descriptor */
    struct moments_head head;
    uint64_t number;        /* of the newest files */
    struct piece log, list; /* those, once tape_turn has made them */
    uint64_t durable_bytes; /* of the log */
    bool awaits_readers;    /* pruning waits for a full backup that is in use, and does not fail */
    bool goes_on;           /* the run in the head has no gap, and ... */
    struct tape_position positions[WIRE_PARTITION_COUNT_MAX]; /* ... has come so far */
};

/* Makes or locks the directory, completes the files that a crash has left open, and finds out
 * whether the last run can go on. Fills *found. The caller always calls moments_free and
 * tape_close. */
int tape_open(struct tape *self, const char *path, uint64_t cluster, struct moments *found);
/* Only locks an existing directory, for tape_remove_before. The caller always calls tape_close. */
int tape_lock(struct tape *self, const char *path);
/* Completes and closes the newest files. */
int tape_seal(struct tape *self);
/* Likewise, and unlocks the directory. */
int tape_close(struct tape *self);

/* Completes the newest files, and makes the next ones. They begin a run unless `goes_on` is set. */
int tape_turn(struct tape *self);
/* Appends checked entries, which begin with the partition's next slot and leave none out. */
int tape_add_slots(struct tape *self, uint32_t partition, struct span entries);
/* Makes all slots durable. */
int tape_sync(struct tape *self);
/* Adds a moment whose slots the logs have, durably. It fills in the run, the bytes and `quiet`. */
int tape_add_moment(struct tape *self, struct moment_record *record);
int tape_note_quiet(struct tape *self, struct moment_quiet quiet);

/* These two need no room on the disk, and log what they remove. Call moments_keep_restorable first. */
struct tape_pruned {
    bool has_removed, has_failed;
};

/* Removes all files with a lower number. The caller has a proof of that number (proof.h). */
struct tape_pruned tape_remove_before(const struct tape *self, const struct moments *moments,
                                      uint64_t number);
/* Likewise, and the later full backups that are of no use. No full backup is under way. */
struct tape_pruned tape_prune(const struct tape *self, const struct moments *moments,
                              uint64_t needed);

#endif
