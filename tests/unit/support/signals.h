/* Sends a test's process signals that interrupt its system calls. */
#ifndef MADKV_TESTS_SUPPORT_SIGNALS_H
#define MADKV_TESTS_SUPPORT_SIGNALS_H

#include <check.h>
#include <signal.h>
#include <sys/time.h>

static inline void signals_take(int number)
{
    (void)number;
}

/* From now on a signal comes every so many microseconds; 0: no more. */
static inline void signals_every(long interval_us)
{
    struct sigaction action = {.sa_handler = signals_take};
    struct itimerval often = {.it_interval.tv_usec = interval_us, .it_value.tv_usec = interval_us};
    ck_assert_int_eq(sigaction(SIGALRM, &action, NULL), 0);
    ck_assert_int_eq(setitimer(ITIMER_REAL, &often, NULL), 0);
}

#endif
