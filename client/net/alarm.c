#include "client/net/alarm.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "client/net/clock.h"
#include "wire/base/buf.h"

struct client_alarm {
    int set;         /* the epoll set */
    int clock;       /* a timerfd in it */
    wire_time rings; /* what the clock is set to */
};

struct client_alarm *client_alarm_new(void)
{
    struct client_alarm *self = wire_calloc(1, sizeof *self);
    struct epoll_event event = {.events = EPOLLIN};
    int set = epoll_create1(EPOLL_CLOEXEC);
    int clock = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
    event.data.fd = clock;
    if (set < 0 || clock < 0 || epoll_ctl(set, EPOLL_CTL_ADD, clock, &event) != 0) {
        free(self);
        if (set >= 0)
            close(set);
        if (clock >= 0)
            close(clock);
        return NULL;
    }
    *self = (struct client_alarm){.set = set, .clock = clock, .rings = WIRE_NEVER};
    return self;
}

void client_alarm_destroy(struct client_alarm **self_p)
{
    struct client_alarm *self = *self_p;
    *self_p = NULL;
    if (self == NULL)
        return;
    close(self->set);
    close(self->clock);
    free(self);
}

int client_alarm_descriptor(const struct client_alarm *self)
{
    return self->set;
}

void client_alarm_add(struct client_alarm *self, int descriptor)
{
    struct epoll_event event = {.events = EPOLLIN, .data.fd = descriptor};
    int failed = epoll_ctl(self->set, EPOLL_CTL_ADD, descriptor, &event);
    assert(!failed);
}

void client_alarm_remove(struct client_alarm *self, int descriptor)
{
    int failed = epoll_ctl(self->set, EPOLL_CTL_DEL, descriptor, NULL);
    assert(!failed);
}

void client_alarm_set(struct client_alarm *self, wire_time when)
{
    /* Leave an earlier timer that has not fired yet: one needless wake-up costs less than setting
     * the timer for each call. A timer that has fired stays readable, and must be set. */
    if (when == self->rings || (when > self->rings && self->rings > client_clock()))
        return;
    self->rings = when;
    struct itimerspec time = {{0}, {0}}; /* off */
    if (when != WIRE_NEVER) {
        wire_time moment = when > 0 ? when : 1; /* 0 would turn it off */
        time.it_value.tv_sec = moment / WIRE_SECOND;
        time.it_value.tv_nsec = moment % WIRE_SECOND * 1000;
    }
    int failed = timerfd_settime(self->clock, TFD_TIMER_ABSTIME, &time, NULL);
    assert(!failed);
}
