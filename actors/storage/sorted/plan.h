/* Chooses merges (README.md). It looks at the sizes of runs and slices, and at a few keys. Pure.
 * Thread: any. */
#ifndef MADKV_SORTED_PLAN_H
#define MADKV_SORTED_PLAN_H

#include "actors/storage/sorted/scan.h"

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

/* A range of keys to merge, in one run and all newer ones. */
struct sorted_range {
    uint64_t oldest;  /* the age of that run, as in struct sorted_choice */
    struct span from; /* the keys, ... */
    struct span to;   /* ... both included; they are valid as long as the list is */
};

/* Returns true if a merge of all runs is due. It goes before the merges under way. */
bool sorted_plan_all(const struct sorted_table *table, const struct sorted_demand *demand,
                     const struct sorted_sizes *sizes);
/* Returns true if a merge of the newest runs is due, and chooses them. */
bool sorted_plan_newest(const struct sorted_table *table, const struct sorted_demand *demand,
                        const struct sorted_sizes *sizes, struct sorted_choice *choice);
/* Returns true if many small slices lie side by side, and chooses their keys. */
bool sorted_plan_fragments(const struct sorted_table *table, const struct sorted_demand *demand,
                           const struct sorted_sizes *sizes, struct sorted_range *range);
/* Returns true if the seeks have taken as long as a merge of their slice does. */
bool sorted_plan_is_paid(const struct sorted_seeks *seeks, const struct sorted_sizes *sizes);
/* Chooses the keys at which those seeks were made. Returns false if their slice has gone. */
bool sorted_plan_seeks(const struct sorted_table *table, const struct sorted_seeks *seeks,
                       struct sorted_range *range);
/* Returns true if the disk has room for merges that free no space. */
bool sorted_plan_may_tidy(const struct sorted_demand *demand, const struct sorted_sizes *sizes);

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
