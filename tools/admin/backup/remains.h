/* Merges the logs in the directories of one partition's stopped replicas.
 *
 * A slot is *known* if a replica recorded that its value was chosen. All other slots are guesses:
 * the lost replicas may have chosen another value, or more slots. */
#ifndef MADKV_TOOLS_ADMIN_REMAINS_H
#define MADKV_TOOLS_ADMIN_REMAINS_H

#include "wire/base/buf.h"
#include "wire/base/limits.h"
#include "wire/log/record.h"

#define REMAINS_MAX 64 /* directories */

/* A directory. */
struct remains_directory {
    const char *path;              /* as it was given */
    struct wire_identity identity; /* of its replica */
    wire_slot chosen;              /* its log holds the chosen values up to this slot */
    uint8_t seats;                 /* replicas of its group, as far as it knows */
    bool is_intact;                /* nothing in it is damaged, and its replica could vote */
    wire_slot cut;                 /* records up to it may be values that lost to a snapshot */
    wire_slot written;             /* `chosen`, or the end of a damaged log; at least `applied` */
    const char *state_folder;      /* the name of the folder in it that has the best state */
    bool has_state;                /* the image of its last checkpoint is intact */
    wire_slot applied;             /* the last slot in that checkpoint */
};

/* A record of a log. */
struct remains_record {
    wire_slot slot;            /* where */
    struct wire_ballot ballot; /* under which it was accepted */
    bool known;                /* the value is known to be chosen */
    size_t order;              /* position among the records of its directory */
    struct buf *batch;         /* the value; one reference */
};

struct remains {
    struct remains_directory directories[REMAINS_MAX]; /* as they were given */
    size_t directory_count;                            /* how many */
    struct remains_record *records; /* of all directories; remains_sort orders them */
    size_t record_count;            /* how many */
    size_t capacity;                /* room at records */
};

/* Reads a directory without changing it. Returns an exit status, and says why unless it is 0. */
int remains_add(struct remains *self, const char *path);
/* Moves the directories and records of `from` to `self`. Both belong to the same partition. */
void remains_join(struct remains *self, struct remains *from);
/* Drops the records up to slot `above`. Sorts the others by slot, the best record of a slot
 * first. */
void remains_sort(struct remains *self, wire_slot above);
/* After remains_sort: returns a slot for which two directories know different values, or 0. Such
 * directories come from different histories. */
wire_slot remains_conflict(const struct remains *self);
/* After remains_sort: returns true if each replica of the partition has an intact directory here, and no log goes beyond slot `last`. */
bool remains_are_complete(const struct remains *self, wire_slot last);
void remains_free(struct remains *self);

#endif
