/* The clock of clients and tools. Any thread. */
#ifndef MADKV_CLIENT_CLOCK_H
#define MADKV_CLIENT_CLOCK_H

#include <assert.h>
#include <time.h>

#include "wire/base/types.h"

/* Microseconds since some moment. It never goes back, and goes on while the machine sleeps. */
static inline wire_time client_clock(void)
{
    struct timespec time;
    int failed = clock_gettime(CLOCK_BOOTTIME, &time);
    assert(!failed);
    return (wire_time)time.tv_sec * WIRE_SECOND + time.tv_nsec / 1000;
}

/* Microseconds since 1970. It may be set back. */
static inline wire_time client_date(void)
{
    struct timespec time;
    int failed = clock_gettime(CLOCK_REALTIME, &time);
    assert(!failed);
    return (wire_time)time.tv_sec * WIRE_SECOND + time.tv_nsec / 1000;
}

#endif
