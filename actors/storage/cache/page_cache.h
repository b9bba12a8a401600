/* How the applier's reads of the state's memory map fare in the kernel's page cache.
 *
 * It counts the reads that wait for the disk, and draws two conclusions from them:
 *
 *     cold     so many lookups wait that they should wait together (smr/base.h, prefetch)
 *     short    pages have been missing lately, so the kernel may be evicting some
 *
 * The map has the advice MADV_RANDOM (actors/storage/records/read_ahead.h). From Linux 6.4 on, the
 * kernel ignores accesses to such a map when it chooses pages to evict. That suits checks, backups
 * and snapshots, whose pages should go first. But it has to know the pages of clients. So while
 * memory is short, the applier reports each of those with MADV_POPULATE_READ, which counts as a use.
 *
 * All of this is advice, which changes no result. The applier's thread, unless a comment says
 * otherwise. */
#ifndef MADKV_ACTORS_PAGE_CACHE_H
#define MADKV_ACTORS_PAGE_CACHE_H

#include <stdatomic.h>

#include "wire/base/span.h"
#include "wire/base/types.h"

enum { PAGE_CACHE_SAMPLE = 64 }; /* lookups between two counts of the waits */

/* Zero-initialised: neither cold nor short. */
struct page_cache {
    uint64_t waits;                        /* of the applier and its workers, at the last count */
    _Atomic uint64_t worker_waits;         /* of the workers, until now; any thread adds to it */
    _Atomic uint64_t misses;               /* all waits since memory was last found to be short */
    _Atomic wire_time short_until;         /* 0: memory is not short */
    unsigned lookups;                      /* since the last count */
    uintptr_t reported[PAGE_CACHE_SAMPLE]; /* some pages that were reported since then */
};

/* Returns how often the calling thread has waited for a page. Any thread. */
uint64_t page_cache_thread_waits(void);
/* Notes waits of a thread that serves no client. Any thread. */
void page_cache_note_misses(struct page_cache *self, uint64_t count);
/* Tells whether the state exceeds the memory, or was read into it whole. Any thread. */
void page_cache_set_short(struct page_cache *self, bool is_short);

static inline bool page_cache_is_short(const struct page_cache *self)
{
    return atomic_load_explicit(&self->short_until, memory_order_relaxed) != 0;
}

/* Call it after each lookup. Updates *is_cold now and then. */
void page_cache_note_lookup(struct page_cache *self, bool *is_cold);
/* A client has used these bytes of the map, which are in memory now. */
void page_cache_note_use(struct page_cache *self, struct span bytes);
/* Returns how often the applier and its workers have waited. */
uint64_t page_cache_waits(const struct page_cache *self);

#endif
