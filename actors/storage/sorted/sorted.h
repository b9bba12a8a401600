/* A state in sorted files (README.md): its checkpoints, snapshots and merges.
 *
 * Each change ends with one commit of a new list (struct sorted_disk_ops), and readers only ever see
 * lists (cursor.h, scan.h). A change that returns an error leaves the last list as it is: WIRE_FULL
 * for lack of room, WIRE_DAMAGED after `damaged` was called.
 *
 * Pure. One thread, the writer's, unless a comment says otherwise. */
#ifndef MADKV_SORTED_H
#define MADKV_SORTED_H

#include "actors/storage/sorted/disk.h"
#include "actors/storage/sorted/plan.h"
#include "actors/storage/sorted/scan.h"

struct sorted;

struct sorted_config {
    struct sorted_disk disk;
    struct sorted_sizes sizes;
    uint64_t seed; /* of the files' ids; each start needs another one */
};

/* stored: the list that was committed last; without bytes the state is new. Changes nothing on the
 * disk. WIRE_DAMAGED: the list or a file of the pairs is, and *file_id names that file, or is 0.
 * WIRE_FULL: a file cannot be mapped. It does without an expiry index or a snapshot that lacks a file. */
enum wire_error sorted_open(const struct sorted_config *config, struct span stored,
                            struct sorted **opened, uint64_t *file_id);
/* No view may be open. removes: all files go, since no list of them was ever stored. */
void sorted_close(struct sorted **self, bool removes);
/* time_of returns a value's expiry, or 0. Without it the expiry index is never built. */
void sorted_set_expiry_of(struct sorted *self, uint64_t (*time_of)(struct span head));

/* The list that was committed last; valid until the next change. */
struct sorted_list *sorted_newest(const struct sorted *self);
/* Returns false for a file that is left over from before the start, and can be removed. */
bool sorted_needs_file(const struct sorted *self, uint64_t id);

/* A checkpoint: begin, puts in ascending order of the keys, and commit. It leaves so many pairs with
 * so many bytes. A value of no bytes removes its key. It sorts `expiries`; NULL drops that index. */
void sorted_begin(struct sorted *self, uint64_t pairs, uint64_t bytes);
void sorted_put(struct sorted *self, struct span key, struct span value);
enum wire_error sorted_commit(struct sorted *self, const struct smr_expiry_changes *expiries,
                              struct span image);
/* Commits a list that says the same as the last one. */
enum wire_error sorted_commit_again(struct sorted *self);

/* A snapshot, as in smr/base.h; sorted_put adds its pairs. */
void sorted_stage(struct sorted *self, bool afresh);
enum wire_error sorted_stage_commit(struct sorted *self, struct span mark);
enum wire_error sorted_install(struct sorted *self, struct span image);
enum wire_error sorted_unstage(struct sorted *self);

/* Takes over the merges that scans have paid for. Returns true if one of them may begin. */
bool sorted_take_waste(struct sorted *self, struct sorted_waste *waste);
/* Gives disk space back, and does a short step of a merge or of the expiry index. Returns WIRE_OK if
 * another step may follow at once, and WIRE_NOT_FOUND if none was due. */
enum wire_error sorted_step(struct sorted *self);

/* The expiry index is damaged or wrong: the next step drops it, and later ones build it anew. Until
 * then the second function returns true, and nobody may scan it. Both on any thread. */
void sorted_lose_expiries(struct sorted *self);
bool sorted_has_lost_expiries(const struct sorted *self);

/* Returns the bytes that the records of such pairs take in a table without dead ones. Any thread. */
static inline uint64_t sorted_live_bytes(uint64_t pairs, uint64_t bytes)
{
    return bytes + pairs * SORTED_HEADER_BYTES;
}

struct sorted_figures {
    uint64_t file_count;   /* with those that only a view keeps */
    uint64_t file_bytes;   /* that they take on the disk */
    uint64_t merged_bytes; /* that merges have written since the start */
    uint64_t debt_bytes;   /* that merges must read before the next checkpoint */
    uint64_t merge_room;   /* that SORTED_CHECKPOINT must leave on the disk */
    bool is_merging;
};

struct sorted_figures sorted_figures(const struct sorted *self);

#endif
