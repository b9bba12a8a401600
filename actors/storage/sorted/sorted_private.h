/* What the files of a state in sorted files (sorted.h) share. sorted.c has its checkpoints and
 * snapshots, and steps.c decides what to do between them. They call deletes.c, merge.c and expiries.c, which call
 * output.c and space.c. */
#ifndef MADKV_SORTED_PRIVATE_H
#define MADKV_SORTED_PRIVATE_H

#include "actors/storage/sorted/file_writer.h"
#include "actors/storage/sorted/sorted.h"
#include "wire/base/random.h"

enum {
    SORTED_MERGES_MAX = 6, /* under way in a table; one of them is kept for an urgent one */
    /* A checkpoint adds no run to so many. Each merge may add one before it removes others. */
    SORTED_RUNS_FULL = SORTED_RUNS_MAX - SORTED_MERGES_MAX,
};

/* New records of one run, in as many files as they need. The caller sets the first six fields. */
struct sorted_output {
    enum sorted_table_name table;
    enum sorted_need need;
    uint64_t age;                     /* of the run */
    uint64_t newest;                  /* as the footer's age */
    uint64_t origin;                  /* as in the footer */
    uint64_t file_bytes;              /* a file ends once its records take so many */
    enum wire_error error;            /* the first one */
    struct sorted_file_writer writer; /* of the next file, if it has records */
    struct wire_writer files;         /* the finished ones, as struct sorted_slice */
};

/* A merge under way. It commits its work from time to time. */
struct sorted_merge {
    struct sorted_choice runs;
    uint64_t age;           /* of its result: that of `runs.oldest`, or of the table's oldest run */
    struct sorted_key next; /* it goes on from this key ... */
    bool has_passed;        /* ... or behind it */
    struct sorted_key to;   /* the last key; no bytes: all */
    struct sorted_key first;     /* of those read since the last commit; no bytes: none was */
    uint64_t read_bytes;         /* since then */
    struct sorted_output output; /* what has become of them */
    uint64_t checkpoints;        /* the state's, when it began */
    bool is_urgent;              /* scans pass dead records there, so no other merge goes first */
    bool spends_credit;          /* its bytes count against the state's credit */
};

/* The merges of one table. Only the last one goes on; the others wait for its end. */
struct sorted_merges {
    struct sorted_merge stack[SORTED_MERGES_MAX];
    size_t count;
    uint64_t merged_at; /* the state's checkpoints when the last finished merge of all runs began */
};

/* The deletes of the checkpoint under way. Keys are msgpack's bins. */
struct sorted_deletes {
    struct wire_writer keys; /* the last ones, which are not judged yet ... */
    size_t count;            /* ... and their number */
    struct sorted_key from;  /* the range that they may extend; no bytes: none */
    struct sorted_key to;
    struct wire_writer ranges; /* the first and last key of each range before it */
};

struct sorted {
    struct sorted_disk disk;
    struct sorted_sizes sizes;
    struct wire_random ids;                /* of new files, and origins */
    uint64_t (*time_of)(struct span head); /* or NULL */
    struct sorted_list *list;              /* the newest; it leads to older ones */
    struct sorted_file *files;             /* all open ones */
    struct sorted_output change;           /* of the checkpoint or snapshot under way ... */
    struct sorted_contents contents;       /* ... and what its table has afterwards */
    struct sorted_deletes deletes;         /* of that checkpoint */
    bool is_afresh;                        /* that snapshot replaces the staged one, ... */
    bool has_ttl;                          /* ... and one of its pairs may have an expiry */
    uint64_t checkpoints;                  /* since the start, plus one */
    struct sorted_merges merges[SORTED_TABLES];
    struct sorted_waste waste; /* that no merge has ended yet */
    uint64_t debt_bytes;       /* as in struct sorted_figures */
    uint64_t merged_bytes;     /* likewise */
    int64_t credit_bytes;      /* that merges of ranges may still write (steps.c) */
    atomic_bool is_index_lost; /* see sorted_lose_expiries */
};

static inline uint64_t sorted_room(const struct sorted *self, enum sorted_need need)
{
    return self->disk.ops->room(self->disk.self, need);
}

/* --- space.c ---------------------------------------------------------------------------------- */

/* Maps a file and reads its footer. *file is set also after an error, and goes if it finds no user. */
enum wire_error sorted_open_file(struct sorted *self, uint64_t id, struct sorted_file **file);
/* Makes the list the newest, without a commit. */
void sorted_adopt(struct sorted *self, struct sorted_list *list);
/* Consumes the draft, and commits its list. image: as for the disk. */
enum wire_error sorted_publish(struct sorted *self, struct sorted_draft *draft, struct span image);
/* Frees the older lists that no view reads, and the disk space that no list needs. */
void sorted_collect(struct sorted *self);
bool sorted_is_viewed(const struct sorted *self);
/* Returns true if the disk has too little room for merges to leave their inputs whole. */
bool sorted_is_short(const struct sorted *self);
/* Frees all lists, and closes all files. */
void sorted_close_files(struct sorted *self, bool removes);

/* --- output.c --------------------------------------------------------------------------------- */

/* As sorted_file_writer_add. */
void sorted_output_add(struct sorted *self, struct sorted_output *output, struct span key,
                       struct span value, uint64_t hash);
/* Ends the output, and adds its files to the draft unless there was an error. Call it before the
 * draft's commit, without a sorted_collect between. draft NULL: the files are given up. */
enum wire_error sorted_output_end(struct sorted *self, struct sorted_output *output,
                                  struct sorted_draft *draft);

/* --- merge.c ---------------------------------------------------------------------------------- */

/* Returns the bytes of a table's records that count. */
uint64_t sorted_live_of(const struct sorted *self, enum sorted_table_name table);
/* Begins a merge of all keys of these runs. */
struct sorted_merge *sorted_merge_push(struct sorted *self, enum sorted_table_name table,
                                       struct sorted_choice runs);
/* Goes on with the table's last merge. After an error that merge is given up. */
enum wire_error sorted_merge_step(struct sorted *self, enum sorted_table_name table);
/* Commits what the table's merges have written so far. After an error they are given up. */
enum wire_error sorted_merge_commit_all(struct sorted *self, enum sorted_table_name table);
/* The area is being cut out. Merges give up what they have read of it and not committed. */
void sorted_merge_forget(struct sorted *self, const struct sorted_area *area);
/* Gives the table's merges up. What they have committed stays. */
void sorted_merge_cancel(struct sorted *self, enum sorted_table_name table);

/* --- deletes.c -------------------------------------------------------------------------------- */

void sorted_deletes_add(struct sorted *self, struct span key);
/* Call it before a put with a value, and before the end. */
void sorted_deletes_flush(struct sorted *self);
/* Cuts the ranges out of the draft, unless that is NULL. Returns false if a file is damaged. */
bool sorted_deletes_end(struct sorted *self, struct sorted_draft *draft);

/* --- expiries.c ------------------------------------------------------------------------------- */

/* Adds a checkpoint's changes of the index to its draft, or drops the index there. */
void sorted_index_changes(struct sorted *self, const struct smr_expiry_changes *changes,
                          struct sorted_draft *draft);
/* Drops a lost index, or extends a partial one. Returns as sorted_step does. */
enum wire_error sorted_index_step(struct sorted *self);

/* --- steps.c ---------------------------------------------------------------------------------- */

/* Does the merging that has to precede a checkpoint. */
void sorted_pay_debt(struct sorted *self);
/* The newest list is that of a checkpoint. */
void sorted_add_debt(struct sorted *self);
/* A checkpoint or a snapshot has added so many bytes to the newest list. */
void sorted_add_credit(struct sorted *self, uint64_t bytes);

#endif
