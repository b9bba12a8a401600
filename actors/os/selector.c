#include "actors/os/selector.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <sys/epoll.h>
#include <unistd.h>

enum { EVENTS_MAX = 64 }; /* of one wait; the kernel reports further ones first in the next */

bool selector_open(struct selector *self)
{
    self->set = epoll_create1(EPOLL_CLOEXEC);
    return self->set >= 0;
}

void selector_close(struct selector *self)
{
    if (self->set >= 0)
        close(self->set);
    self->set = -1;
}

bool selector_add(struct selector *self, const struct pollfd *items, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct epoll_event event = {.events = EPOLLIN, .data.fd = items[i].fd};
        if (items[i].fd != SELECTOR_NONE &&
            epoll_ctl(self->set, EPOLL_CTL_ADD, items[i].fd, &event) != 0 && errno != EEXIST)
            return false;
    }
    return true;
}

bool selector_add_bell(struct selector *self, const struct bell *bell)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLET, .data.fd = bell->descriptor};
    return epoll_ctl(self->set, EPOLL_CTL_ADD, bell->descriptor, &event) == 0;
}

/* epoll_wait counts in milliseconds, and epoll_pwait2 needs Linux 5.11. So ppoll times a short
 * wait. Answers as epoll_wait does. */
static int take_events(const struct selector *self, struct epoll_event *events, wire_time timeout)
{
    if (timeout == 0 || timeout >= SELECTOR_LONG_WAIT)
        return epoll_wait(self->set, events, EVENTS_MAX, (int)((timeout + WIRE_MS - 1) / WIRE_MS));
    struct pollfd set = {.fd = self->set, .events = POLLIN};
    int ready = ppoll(&set, 1, &(struct timespec){.tv_nsec = timeout * 1000}, NULL);
    return ready > 0 ? epoll_wait(self->set, events, EVENTS_MAX, 0) : ready;
}

bool selector_wait(const struct selector *self, struct pollfd *items, size_t count,
                   wire_time timeout)
{
    assert(timeout >= 0 && timeout / WIRE_MS < INT_MAX);
    struct epoll_event events[EVENTS_MAX];
    int ready = take_events(self, events, timeout);
    assert(ready >= 0 || errno == EINTR);
    for (size_t i = 0; i < count; i++) {
        items[i].revents = 0;
        for (int event = 0; event < ready; event++)
            if (events[event].data.fd == items[i].fd)
                items[i].revents = POLLIN;
    }
    return ready > 0;
}
