/* Slows the clock of the processes whose costs tools/costs/run counts, and tells callgrind when to
 * count. That tool preloads this library (LD_PRELOAD). No program of MadKV links it.
 *
 * Under callgrind a server works about a hundred times slower. By the real clock its heartbeats
 * would then cost more than its calls, clients would repeat calls, and all counts would follow the
 * machine's load. So CLOCK_BOOTTIME, the clock of MadKV's timers, runs slower, and each timeout
 * lasts as much longer.
 *
 * MADKV_CLOCK_FILE names a file that holds a struct orders. Any thread. */
#include <assert.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>
#include <valgrind/callgrind.h>

#define SECOND_NS INT64_C(1000000000)

/* The tool writes these numbers, in the machine's byte order. */
struct orders {
    _Atomic int64_t slowdown; /* real seconds for one second of the slow clock */
    _Atomic int64_t since_ns; /* the real time from which the clock is slow; INT64_MAX: not yet */
    _Atomic int64_t marks;    /* rises when counting begins, and when it ends */
};

enum { DESCRIPTORS_MAX = 1024 };

static const struct orders *orders;
static struct timespec rings[DESCRIPTORS_MAX]; /* the time of each timer, by the slow clock */

static struct {
    int (*clock_gettime)(clockid_t, struct timespec *);
    int (*epoll_wait)(int, struct epoll_event *, int, int);
    int (*poll)(struct pollfd *, nfds_t, int);
    int (*ppoll)(struct pollfd *, nfds_t, const struct timespec *, const sigset_t *);
    int (*timerfd_settime)(int, int, const struct itimerspec *, struct itimerspec *);
} real;

/* Each function calls this first, since another library's constructor may run before ours. */
__attribute__((constructor)) static void start(void)
{
    if (orders != NULL)
        return;
    *(void **)&real.clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    *(void **)&real.epoll_wait = dlsym(RTLD_NEXT, "epoll_wait");
    *(void **)&real.poll = dlsym(RTLD_NEXT, "poll");
    *(void **)&real.ppoll = dlsym(RTLD_NEXT, "ppoll");
    *(void **)&real.timerfd_settime = dlsym(RTLD_NEXT, "timerfd_settime");
    const char *path = getenv("MADKV_CLOCK_FILE");
    assert(path != NULL);
    const int file = open(path, O_RDONLY | O_CLOEXEC);
    orders = mmap(NULL, sizeof *orders, PROT_READ, MAP_SHARED, file, 0);
    assert(orders != MAP_FAILED);
    close(file);
}

/* Multiplies the time that has passed since `origin_ns` by `times`, and divides it by `parts`. */
static struct timespec scale(struct timespec time, int64_t origin_ns, int64_t times, int64_t parts)
{
    int64_t ns = time.tv_sec * SECOND_NS + time.tv_nsec;
    if (ns > origin_ns)
        ns = origin_ns + (ns - origin_ns) * times / parts;
    return (struct timespec){ns / SECOND_NS, ns % SECOND_NS};
}

static int64_t slowdown(void)
{
    return orders->since_ns == INT64_MAX ? 1 : orders->slowdown;
}

static int stretch(int timeout_ms)
{
    const int64_t longer_ms = timeout_ms > 0 ? timeout_ms * slowdown() : timeout_ms;
    return longer_ms > INT_MAX ? INT_MAX : (int)longer_ms;
}

static int set_timer(int timer)
{
    const struct itimerspec later = {
        .it_value = scale(rings[timer], orders->since_ns, orders->slowdown, 1)};
    return real.timerfd_settime(timer, TFD_TIMER_ABSTIME, &later, NULL);
}

/* A process reads its clock before any new work, so the orders need no signal. */
static void follow_orders(void)
{
    static atomic_bool is_slow;
    static _Atomic int64_t passed;
    if (!is_slow && slowdown() > 1 && !atomic_exchange(&is_slow, true)) {
        CALLGRIND_START_INSTRUMENTATION;
        for (int timer = 0; timer < DESCRIPTORS_MAX; timer++)
            if (rings[timer].tv_sec != 0)
                set_timer(timer); /* it would ring early, and its thread would not sleep again */
    }
    for (int64_t last = passed; last < orders->marks; last = passed)
        if (atomic_compare_exchange_strong(&passed, &last, last + 1))
            CALLGRIND_DUMP_STATS;
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): glibc's names are reserved */
int clock_gettime(clockid_t clock, struct timespec *time)
{
    start();
    follow_orders();
    const int failed = real.clock_gettime(clock, time);
    if (!failed && clock == CLOCK_BOOTTIME)
        *time = scale(*time, orders->since_ns, 1, orders->slowdown);
    return failed;
}

int epoll_wait(int set, struct epoll_event *events, int count, int timeout_ms)
{
    start();
    return real.epoll_wait(set, events, count, stretch(timeout_ms));
}

int poll(struct pollfd *items, nfds_t count, int timeout_ms)
{
    start();
    return real.poll(items, count, stretch(timeout_ms));
}

int ppoll(struct pollfd *items, nfds_t count, const struct timespec *timeout, const sigset_t *mask)
{
    start();
    if (timeout == NULL)
        return real.ppoll(items, count, NULL, mask);
    const struct timespec longer = scale(*timeout, 0, slowdown(), 1);
    return real.ppoll(items, count, &longer, mask);
}

/* MadKV's timers ring once, at a time of CLOCK_BOOTTIME. */
int timerfd_settime(int timer, int flags, const struct itimerspec *time, struct itimerspec *old)
{
    start();
    assert(flags == TFD_TIMER_ABSTIME && old == NULL && timer < DESCRIPTORS_MAX);
    rings[timer] = time->it_value;
    return set_timer(timer);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
