#include "client/http/timer.h"

#include <stddef.h>

static int compare(const struct timer *a, const struct timer *b)
{
    if (a->due_ms != b->due_ms)
        return a->due_ms < b->due_ms ? -1 : 1;
    return ((uintptr_t)a > (uintptr_t)b) - ((uintptr_t)a < (uintptr_t)b);
}

RB_GENERATE_INTERNAL(timers, timer, link, compare, __attribute__((unused)) static)

void timer_set(struct timers *timers, struct timer *timer, int64_t due_ms)
{
    timer_stop(timers, timer);
    timer->due_ms = due_ms;
    timer->is_set = true;
    RB_INSERT(timers, timers, timer);
}

void timer_stop(struct timers *timers, struct timer *timer)
{
    if (timer->is_set)
        RB_REMOVE(timers, timers, timer);
    timer->is_set = false;
}

int timers_wait_ms(struct timers *timers, int64_t now_ms, int wait_ms)
{
    const struct timer *first = RB_MIN(timers, timers);
    if (first == NULL || first->due_ms - now_ms >= wait_ms)
        return wait_ms;
    return first->due_ms > now_ms ? (int)(first->due_ms - now_ms) : 0;
}

void timers_fire(struct timers *timers, int64_t now_ms)
{
    struct timer *first;
    while ((first = RB_MIN(timers, timers)) != NULL && first->due_ms <= now_ms) {
        timer_stop(timers, first);
        first->fire(first->owner);
    }
}
