#include "actors/storage/cache/page_cache.h"

#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "actors/os/clock.h"

/* Longer than from one hourly check to the next, which renews it if pages are still missing. */
#define SHORT_TIME (2L * 3600 * WIRE_SECOND)

enum {
    COLD_WAITS_MIN = 4,    /* in one sample; for fewer, the workers cost more than they save */
    SHORT_MISSES_MIN = 64, /* fewer may be pages of the program itself */
};

uint64_t page_cache_thread_waits(void)
{
    struct rusage usage;
    return getrusage(RUSAGE_THREAD, &usage) == 0 ? (uint64_t)usage.ru_majflt : 0;
}

uint64_t page_cache_waits(const struct page_cache *self)
{
    return page_cache_thread_waits() + atomic_load(&self->worker_waits);
}

void page_cache_set_short(struct page_cache *self, bool is_short)
{
    atomic_store(&self->misses, 0);
    atomic_store(&self->short_until, is_short ? clock_now() + SHORT_TIME : 0);
}

void page_cache_note_misses(struct page_cache *self, uint64_t count)
{
    if (atomic_fetch_add(&self->misses, count) + count >= SHORT_MISSES_MIN)
        page_cache_set_short(self, true);
}

void page_cache_note_lookup(struct page_cache *self, bool *is_cold)
{
    if (++self->lookups < PAGE_CACHE_SAMPLE)
        return;
    const uint64_t waits = page_cache_waits(self);
    *is_cold = waits - self->waits >= COLD_WAITS_MIN;
    page_cache_note_misses(self, waits - self->waits);
    self->waits = waits;
    self->lookups = 0;
    wire_time until = atomic_load(&self->short_until);
    if (until == 0)
        return;
    memset(self->reported, 0, sizeof self->reported);
    if (until < clock_now())
        atomic_compare_exchange_strong(&self->short_until, &until, 0);
}

/* Two uses make a page hot. So the records of one page count once, as when a scan passes them. */
void page_cache_note_use(struct page_cache *self, struct span bytes)
{
    if (!page_cache_is_short(self))
        return;
    const size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    const size_t before = (uintptr_t)bytes.data % page_bytes;
    const uintptr_t page = (uintptr_t)bytes.data / page_bytes;
    if (self->reported[page % PAGE_CACHE_SAMPLE] == page && before + bytes.size <= page_bytes)
        return;
    self->reported[page % PAGE_CACHE_SAMPLE] = page;
    madvise((void *)(bytes.data - before), before + bytes.size, MADV_POPULATE_READ);
}
