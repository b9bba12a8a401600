/* The list of files (README.md): which slices make up each table. A list never changes, so any thread
 * may read one. The writer's thread changes a *draft*, and makes the next list of it. Pure. */
#ifndef MADKV_SORTED_LIST_H
#define MADKV_SORTED_LIST_H

#include <stdatomic.h>

#include "actors/storage/sorted/file.h"
#include "wire/base/pack.h"

enum sorted_table_name {
    SORTED_PAIRS,    /* the state */
    SORTED_EXPIRIES, /* its keys with a TTL, by time (actors/storage/sorted/expiries.c) */
    SORTED_STAGED,   /* the pairs of a snapshot that is on its way */
    SORTED_TABLES,
};

enum { SORTED_RUNS_MAX = 64 }; /* of a table */

/* The slices of one age. Their keys ascend, and do not overlap. */
struct sorted_run {
    const struct sorted_slice *slices;
    size_t count;   /* of those; at least 1 */
    uint64_t bytes; /* of their records */
};

/* A key's record in the newest run counts. */
struct sorted_table {
    struct sorted_run runs[SORTED_RUNS_MAX]; /* the oldest first */
    size_t count;                            /* of those */
    uint64_t bytes;                          /* of their records */
};

/* The pairs that count in a table. */
struct sorted_contents {
    uint64_t origin; /* a random number, which each snapshot draws anew; never 0 */
    uint64_t pairs;
    uint64_t bytes; /* of their keys and values */
};

/* What a list says beside its slices. */
struct sorted_facts {
    uint64_t sequence;             /* each list has a higher one than the last */
    struct sorted_contents state;  /* of SORTED_PAIRS */
    struct sorted_contents staged; /* of SORTED_STAGED */
    struct span mark;              /* of that snapshot (smr/base.h); no bytes: none is staged */
    bool has_staged_ttl;           /* one of its pairs may have an expiry */
    bool is_indexed;               /* SORTED_EXPIRIES covers all pairs; else only those ... */
    struct span indexed_to;        /* ... up to this key */
};

struct sorted_list {
    struct sorted_facts facts;
    struct sorted_table tables[SORTED_TABLES];
    struct sorted_slice *slices; /* of all tables, by table, age and key */
    size_t count;                /* of those */
    uint8_t *keys;               /* the bytes of all its spans */
    atomic_uint readers;         /* views; they keep it and its files beyond the next commit */
    struct sorted_list *older;   /* for the writer: the next list that it has not freed */
};

/* Its spans must stay valid until the list is made. */
struct sorted_draft {
    struct sorted_facts facts;
    struct wire_writer slices; /* of struct sorted_slice, in any order */
};

/* Some runs of a table, within some keys. */
struct sorted_area {
    enum sorted_table_name table;
    uint64_t oldest;  /* the ages of the runs, ... */
    uint64_t newest;  /* ... both included */
    struct span from; /* the keys, ... */
    struct span to;   /* ... both included */
};

/* Returns a copy of the list, with the next sequence. */
struct sorted_draft sorted_draft_of(const struct sorted_list *list);
void sorted_draft_add(struct sorted_draft *self, const struct sorted_slice *slice);
/* Removes all slices of a table. For the expiry index and a snapshot it resets their facts, too. */
void sorted_draft_drop(struct sorted_draft *self, enum sorted_table_name table);
/* Removes all records of that area. It reads the files, and returns false if one is damaged. */
bool sorted_draft_cut(struct sorted_draft *self, const struct sorted_area *area);
/* Returns the slices, and their number. */
struct sorted_slice *sorted_draft_slices(const struct sorted_draft *self, size_t *count);

/* Consumes the draft. */
struct sorted_list *sorted_list_make(struct sorted_draft *draft);
void sorted_list_free(struct sorted_list *self);

/* The slices follow in the list's order. */
void sorted_list_encode(const struct sorted_list *self, struct wire_writer *out);
/* Returns the file with that id; never NULL. */
typedef struct sorted_file *sorted_find_file(void *context, uint64_t id);
/* Returns false if the bytes are no list. The caller frees the draft's slices in any case. */
bool sorted_draft_decode(struct sorted_draft *self, struct span bytes, sorted_find_file *find,
                         void *context);
/* Returns the sequence of an encoded list. */
uint64_t sorted_list_sequence(struct span bytes);

#endif
