/* What both stores of a replica's state use. It outlasts the conversion from one to the other, so a
 * view of the old store still learns that the new one has no room. */
#ifndef MADKV_ACTORS_COMMON_H
#define MADKV_ACTORS_COMMON_H

#include <pthread.h>

#include "actors/storage/cache/page_cache.h"
#include "actors/storage/common/space.h"

enum {
    COMMON_TOUCHED_BYTES_MAX =
        64 * 1024, /* a prefetch leaves a larger value to the lookup itself */
};

struct common {
    char *directory; /* the replica's */
    /* A compaction holds both locks, in this order, while it replaces data.mdb. So does a
     * conversion while it changes the store. */
    pthread_mutex_t view_lock;     /* held while a view is being opened */
    pthread_mutex_t read_lock;     /* held while the applier reads */
    struct page_cache cache;       /* how the applier's reads fare */
    const _Atomic uint8_t *format; /* of the directory; NULL: unknown */
    _Atomic uint64_t kept_bytes;   /* that the tree's next checkpoint is expected to write */
    atomic_bool full;              /* the last checkpoint or snapshot found no room */
    atomic_uint fillings;          /* how often `full` became true */
    atomic_bool is_at_quota; /* the file system has refused to allocate space that it calls free */
};

/* Older programs refuse a directory only by its format, so it may hold nothing that is newer. */
static inline bool common_has_format(const struct common *self, uint8_t format)
{
    return self->format != NULL && atomic_load(self->format) >= format;
}

/* Tells views whether the last checkpoint or snapshot found no room. */
static inline void common_note_full(struct common *self, bool full)
{
    const bool was_full = atomic_exchange(&self->full, full);
    atomic_fetch_add(&self->fillings, full && !was_full);
}

/* As view_starves of smr/base.h. fillings: that field when the view was opened. */
static inline bool common_starves(const struct common *self, unsigned fillings)
{
    return atomic_load(&self->full) && atomic_load(&self->fillings) != fillings;
}

#endif
