#include "client/http/loop.h"

#include <errno.h>
#include <sys/epoll.h>
#include <time.h>

#include "wire/base/error.h"
#include "wire/cli/say.h"

enum { EVENTS_MAX = 256 };

int loop_open(void)
{
    const int loop = epoll_create1(EPOLL_CLOEXEC);
    if (loop < 0)
        wire_say_die(WIRE_EXIT_FAILED, "cannot wait for connections: %s", strerror(errno));
    return loop;
}

bool loop_add(int loop, int descriptor, uint32_t events, struct loop_source *source)
{
    struct epoll_event event = {.events = events, .data.ptr = source};
    return epoll_ctl(loop, EPOLL_CTL_ADD, descriptor, &event) == 0;
}

bool loop_turn(int loop, int timeout_ms)
{
    struct epoll_event events[EVENTS_MAX];
    const int count = epoll_wait(loop, events, EVENTS_MAX, timeout_ms);
    for (int i = 0; i < count; i++) {
        const struct loop_source *source = events[i].data.ptr;
        if (source->wake != NULL)
            source->wake(source->owner);
    }
    return count > 0;
}

int64_t loop_now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}
