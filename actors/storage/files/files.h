/* The default store of the state: its pairs are in sorted files. It carries out what
 * actors/storage/sorted/ decides, on a disk that it is given (files_disk.h).
 *
 * files.c opens it and has its table of operations, files_read.c reads, files_write.c writes, and
 * files_room.c counts disk space.
 *
 * Its invariants, which assertions name by their numbers:
 *
 * 1. Until the files are the state, only the conversion reads them, and no list of them is stored.
 * 2. The disk stores one list at a time, and each has a higher number than the last.
 * 3. A stored list names only files whose bytes and names are durable. The simulator and the tests
 *    of power cuts check this one.
 * 4. Between two changes, readers see the newest list. During a commit they see the one before, and
 *    a view sees the list that the disk has stored with its image.
 * 5. Each kind of write leaves room for the more urgent kinds. From the least urgent on, those are
 *    snapshots, checkpoints, checkpoints that delete, and merges.
 * 6. No view is open when the store is closed. */
#ifndef MADKV_ACTORS_FILES_H
#define MADKV_ACTORS_FILES_H

#include "actors/storage/common/common.h"
#include "actors/storage/files/files_disk.h"
#include "actors/storage/sorted/sorted.h"

struct files {
    struct files_disk disk;
    struct common *common;
    struct sorted_sizes sizes;
    const _Atomic uint64_t *log_spare;       /* as of space_left_to_logs */
    uint64_t (*expiry_of)(struct span head); /* or NULL */
    struct sorted *sorted;                   /* NULL while the files are closed */
    atomic_bool is_state;                    /* false while a conversion fills the files */
    /* read_lock guards the next six. */
    struct sorted_list *current;    /* what readers see */
    struct sorted_list *committing; /* what the disk may hold already, or NULL */
    struct sorted_waste waste;      /* of the applier's scans */
    unsigned short_reads;           /* the applier's writes and scans while memory was short */
    bool lacks_inodes;              /* the applier has logged that the disk does */
    uint64_t reserved_for;          /* the most bytes that the applier has asked the reserve for */
    /* The applier tells the checkpointer. */
    _Atomic uint64_t least_reserve; /* what accepted writes, deletes and merges need reserved */
    /* The checkpointer's own. */
    uint64_t pairs;                            /* as announced for the next checkpoint */
    uint64_t bytes;                            /* likewise */
    const struct smr_expiry_changes *expiries; /* likewise, or NULL */
    int crash_before;                          /* an enum crash_point of the next commit, or -1 */
    uint64_t dead_seen;                        /* waste.dead at the last step */
    wire_time busy_until;                      /* steps look for waste often until then */
    bool stores_lists;                         /* the files are the state, or are about to be */
    /* What the checkpointer tells other threads. */
    _Atomic uint64_t runs;         /* of the pairs */
    _Atomic uint64_t record_bytes; /* of those runs' records */
    _Atomic uint64_t live_bytes;   /* of the records that count */
    _Atomic uint64_t index_bytes;  /* of the expiry index's records */
    _Atomic uint64_t file_count;   /* this and the next five as in struct sorted_figures */
    _Atomic uint64_t file_bytes;
    _Atomic uint64_t merged_bytes;
    _Atomic uint64_t debt_bytes;
    _Atomic uint64_t merge_room;
    atomic_bool is_merging;
    atomic_uint views; /* of the files, that are open */
};

/* Returns the store, whose operations take their locks as actors/storage/switch.c says. Use it only
 * once the files are the state. */
struct smr_base files_init(struct files *self, struct files_disk disk, struct common *common,
                           const struct sorted_sizes *sizes);
/* As sorted_open. With a stored list the files are the state at once. The caller removes the files
 * that sorted_needs_file rejects. */
enum wire_error files_open(struct files *self, struct span stored, uint64_t seed,
                           uint64_t *file_id);
/* Stores the first list, which makes the files the state. WIRE_OK, or WIRE_FULL: they are not. */
enum wire_error files_become_state(struct files *self);
/* Files that are not the state are removed. A store that is all zeroes may be closed, too. */
void files_close(struct files *self);
void files_set_expiry_of(struct files *self, uint64_t (*expiry_of)(struct span head));

/* Returns how many bytes such a write may take. Each write of the store asks this function, and so
 * does the admission of clients' writes. Any thread. */
uint64_t files_room_for(const struct files *self, enum sorted_need need);

#endif
