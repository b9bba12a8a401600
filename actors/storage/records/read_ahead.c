#include "actors/storage/records/read_ahead.h"

#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "actors/os/clock.h"

#define DISK_TIME_MIN (WIRE_MS / 100) /* a quicker step has not waited for a disk */

enum {
    PAGE_BYTES_MIN = 4096,
    VALUE_BYTES_MIN = 16 * 1024, /* for a smaller value, the advice costs more than it saves */
    ADVICE_BYTES = 128 * 1024,   /* the kernel may ignore what one call asks for beyond this */
    SHORT_WINDOW_BYTES = 16 * 1024,
    LONG_WINDOW_BYTES = 512 * 1024,
    LONG_SCAN_PAGES = 128,
};

static void advise(const uint8_t *from, size_t bytes)
{
    size_t before = (uintptr_t)from % (size_t)sysconf(_SC_PAGESIZE);
    for (size_t done = 0; done < before + bytes; done += ADVICE_BYTES) {
        size_t left = before + bytes - done;
        if (madvise((void *)(from - before + done), left < ADVICE_BYTES ? left : ADVICE_BYTES,
                    MADV_WILLNEED) != 0)
            return;
    }
}

void read_ahead_value(struct span bytes)
{
    if (bytes.size >= VALUE_BYTES_MIN)
        advise(bytes.data, bytes.size);
}

void read_ahead_whole(struct span map)
{
    madvise((void *)(uintptr_t)map.data, map.size, MADV_SEQUENTIAL);
}

void read_ahead_wait(struct span bytes)
{
    const size_t first = PAGE_BYTES_MIN - (uintptr_t)bytes.data % PAGE_BYTES_MIN;
    if (bytes.size > first)
        advise(bytes.data + first, bytes.size - first);
    (void)*(const volatile uint8_t *)bytes.data;
}

/* The clock spares a scan over cached pages the system call. */
static bool has_waited(struct read_ahead *self)
{
    struct rusage usage;
    wire_time before = self->noted_at;
    self->noted_at = clock_now();
    if (before == 0 || self->noted_at - before < DISK_TIME_MIN ||
        getrusage(RUSAGE_THREAD, &usage) != 0)
        return false;
    bool has_more = self->faults != 0 && usage.ru_majflt > self->faults;
    self->faults = usage.ru_majflt;
    return has_more;
}

void read_ahead_note(struct read_ahead *self, const void *address)
{
    uintptr_t page = (uintptr_t)address / PAGE_BYTES_MIN;
    if (page == self->page)
        return;
    self->page = page;
    self->is_long |= ++self->pages > LONG_SCAN_PAGES;
    size_t window = self->is_long ? LONG_WINDOW_BYTES : SHORT_WINDOW_BYTES;
    if (has_waited(self))
        advise((const uint8_t *)address - (uintptr_t)address % window, window);
}

void read_ahead_bytes(struct read_ahead *self, struct span bytes)
{
    if (bytes.size >= VALUE_BYTES_MIN)
        advise(bytes.data, bytes.size);
    else
        read_ahead_note(self, bytes.data);
}
