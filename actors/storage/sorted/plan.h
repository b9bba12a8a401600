/* Chooses merges (README.md). It looks only at the sizes of runs and slices. Pure. Thread: any. */
#ifndef MADKV_SORTED_PLAN_H
#define MADKV_SORTED_PLAN_H

#include "actors/storage/sorted/list.h"

/* Tests make them small. */
struct sorted_sizes {
    uint64_t file_bytes_min; /* a file ends after a sixteenth of its table, within ... */
    uint64_t file_bytes_max; /* ... these bounds */
    uint64_t small_bytes;    /* fewer bytes are not worth a merge */
    uint64_t step_bytes;     /* that one step reads */
    size_t cut_keys;         /* so many deletes in a row may become a cut (deletes.c) */
    size_t piece_bytes;      /* of one write */
};

/* What the choice depends on beside the table. */
struct sorted_demand {
    uint64_t live_bytes; /* that the table's records would take after a merge of all runs */
    uint64_t room;       /* on the disk, for optional writes */
    uint64_t seeks;      /* into more than one run, which scans have made since such a merge */
    uint64_t first_free; /* runs of lower ages are being merged */
    bool is_merged;      /* no checkpoint has followed the last merge of all runs */
    bool is_viewed;      /* a view keeps the files, so a merge frees no space */
};

/* The runs to merge, by their ages, both included. The result has the age `oldest`. If that is 0,
 * nothing lies below it, and it needs no tombstones. */
struct sorted_choice {
    uint64_t oldest;
    uint64_t newest;
};

/* Returns true if a merge of all runs is due. It goes before the merges under way. */
bool sorted_plan_all(const struct sorted_table *table, const struct sorted_demand *demand,
                     const struct sorted_sizes *sizes);
/* Returns true if a merge of the newest runs is due, and chooses them. */
bool sorted_plan_newest(const struct sorted_table *table, const struct sorted_demand *demand,
                        const struct sorted_sizes *sizes, struct sorted_choice *choice);

/* Returns how many dead bytes a table may have: those of replaced records and of tombstones. */
uint64_t sorted_plan_dead_bytes_max(uint64_t live_bytes, uint64_t room,
                                    const struct sorted_sizes *sizes);
/* Returns the size at which a file of such a table ends. */
uint64_t sorted_plan_file_bytes(uint64_t live_bytes, const struct sorted_sizes *sizes);
/* Returns the room with which a merge of all runs gets to its end, on a disk that can punch holes. */
uint64_t sorted_plan_merge_room(const struct sorted_table *table, uint64_t live_bytes,
                                const struct sorted_sizes *sizes);
/* Returns true if the slice is a whole file of a good size. A merge need not copy it. */
bool sorted_plan_is_good(const struct sorted_slice *slice, uint64_t file_bytes);
/* Returns `live_bytes` of a table in which each tombstone removes one record, and no record replaces
 * another one. It is an estimate. */
uint64_t sorted_plan_live_bytes(const struct sorted_table *table);

#endif
