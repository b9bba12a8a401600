/* Reads the runs of a table as one: the record of a key, or all keys in order. The newest run that has
 * a key gives its record, which may be a tombstone. Pure. Thread: any, while the list lives. */
#ifndef MADKV_SORTED_CURSOR_H
#define MADKV_SORTED_CURSOR_H

#include "actors/storage/sorted/list.h"

/* Finds the key's pair. WIRE_NOT_FOUND: it has none, or a tombstone. Else WIRE_OK or WIRE_DAMAGED. */
enum wire_error sorted_table_find(const struct sorted_table *self, struct span key,
                                  struct sorted_record *record);
/* Likewise, for a caller that wants to hear what the search reads. */
enum wire_error sorted_table_look_up(const struct sorted_table *self,
                                     const struct sorted_lookup *lookup,
                                     struct sorted_record *record);
/* Tells the lookup what a cursor reads of the indexes when it is opened at that key. */
void sorted_table_trace_seek(const struct sorted_table *self, const struct sorted_lookup *lookup);

/* A position in one run. */
struct sorted_source {
    const struct sorted_run *run;
    const struct sorted_slice *slice;
    struct sorted_record record;
};

/* How a cursor goes. */
struct sorted_walk {
    struct span from; /* the first key; in descending order it has bytes */
    bool after;       /* without that key */
    bool reverse;     /* the keys descend */
    bool
        checks_index; /* verifies the indexes of each file that it has read to the end of a slice */
    /* Hears of each key, and of each large value or index before it is read. May be NULL. */
    void (*read_ahead)(void *context, struct span bytes);
    void *context; /* for it */
};

struct sorted_cursor {
    struct sorted_walk walk;
    bool is_damaged;         /* it has met damage, and ended there */
    uint64_t replaced;       /* records that it has passed because a newer run has their key ... */
    uint64_t replaced_bytes; /* ... and their bytes */
    size_t count;            /* of the sources that have not ended */
    struct sorted_source *heap[SORTED_RUNS_MAX]; /* those; the first has the current record */
    struct sorted_source sources[SORTED_RUNS_MAX];
};

/* runs: the oldest first. The cursor needs no closing. */
void sorted_cursor_open(struct sorted_cursor *self, const struct sorted_run *runs, size_t count,
                        const struct sorted_walk *walk);
/* There must be a current record. */
void sorted_cursor_next(struct sorted_cursor *self);

/* Returns the current record, or NULL at the end; then look at `is_damaged`. */
static inline const struct sorted_record *sorted_cursor_record(const struct sorted_cursor *self)
{
    return self->count == 0 ? NULL : &self->heap[0]->record;
}

/* Verifies the current record's value. If that is damaged, the cursor ends, and it returns false. */
bool sorted_cursor_check_value(struct sorted_cursor *self);

/* Returns the slice that begins with the current record, if no other run has a key within it; else NULL.
 * The keys ascend. */
const struct sorted_slice *sorted_cursor_lone_slice(const struct sorted_cursor *self);

#endif
