#include "client/http/consul/waiters.h"
#include "client/http/timer.h"
#include "tests/unit/support/test.h"

static void count(void *owner)
{
    ++*(int *)owner;
}

TEST_CASE("consul", "waiting");

TEST(test_consul_change_wakes_its_key_and_its_prefixes)
{
    static struct waiters all;
    const char *const keys[] = {"a/b", "a/b", "a/b", "a/", "", "a/", "a/bc", "a/bc", "b"};
    const bool are_prefixes[] = {false, false, true, true, true, false, false, true, true};
    struct waiter waiters[9];
    int counts[9] = {0};
    for (size_t i = 0; i < 9; i++) {
        waiters[i] = (struct waiter){.key = span_text(keys[i]),
                                     .is_prefix = are_prefixes[i],
                                     .wake = count,
                                     .owner = &counts[i]};
        waiters_add(&all, &waiters[i]);
    }
    waiters_wake(&all, span_text("a/b"));
    ck_assert_mem_eq(counts, ((int[]){1, 1, 1, 1, 1, 0, 0, 0, 0}), sizeof counts);
    waiters_remove(&all, &waiters[0]);
    waiters_wake_all(&all);
    ck_assert_mem_eq(counts, ((int[]){1, 2, 2, 2, 2, 1, 1, 1, 1}), sizeof counts);
}

TEST(test_http_timers_fire_once_at_their_last_time)
{
    struct timers timers = {0};
    int fired = 0;
    struct timer one = {.fire = count, .owner = &fired}, two = one, three = one;
    timer_set(&timers, &one, 10);
    timer_set(&timers, &two, 30);
    timer_set(&timers, &three, 5);
    timer_set(&timers, &one, 30);
    timer_stop(&timers, &three);
    ck_assert_int_eq(timers_wait_ms(&timers, 0, 20), 20);
    ck_assert_int_eq(timers_wait_ms(&timers, 25, 20), 5);
    ck_assert_int_eq(timers_wait_ms(&timers, 35, 20), 0);
    timers_fire(&timers, 29);
    ck_assert_int_eq(fired, 0);
    timers_fire(&timers, 30);
    timers_fire(&timers, 40);
    ck_assert_int_eq(fired, 2);
}
