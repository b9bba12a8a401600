/* Timers of the loop's thread, exact to a millisecond. */
#ifndef MADKV_HTTP_TIMER_H
#define MADKV_HTTP_TIMER_H

#include <bsd/sys/tree.h>
#include <stdint.h>

struct timer {
    void (*fire)(void *owner); /* called once, when the time has come */
    void *owner;               /* its argument */
    int64_t due_ms;            /* by loop_now_ms */
    bool is_set;               /* it is in the tree */
    RB_ENTRY(timer) link;      /* in struct timers */
};

/* Zero-initialised, it is empty. */
RB_HEAD(timers, timer);

/* Replaces the timer's earlier time. The timer must not move until it fires or is stopped. */
void timer_set(struct timers *timers, struct timer *timer, int64_t due_ms);
void timer_stop(struct timers *timers, struct timer *timer);
/* Returns `wait_ms`, or less if a timer is due before that. */
int timers_wait_ms(struct timers *timers, int64_t now_ms, int wait_ms);
void timers_fire(struct timers *timers, int64_t now_ms);

#endif
