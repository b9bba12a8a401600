#include <signal.h>
#include <sys/time.h>

#include "tests/unit/monitor/canned.h"
#include "tests/unit/support/test.h"
#include "tools/monitor/poller.h"

enum { ROUNDS = 300, SIGNAL_EVERY_US = 50 };

static void hear(int number)
{
    (void)number;
}

static void send_signals(suseconds_t every_us)
{
    struct itimerval timer = {{0, every_us}, {0, every_us}};
    ck_assert_int_eq(setitimer(ITIMER_REAL, &timer, NULL), 0);
}

TEST_CASE("poller", "poller", .timeout_s = 60);

/* czmq takes a signal for the thread's word that it has begun or ended. */
TEST(test_poller_begins_and_ends_amid_signals)
{
    struct gather_targets nobody = {0};
    struct sigaction action = {.sa_handler = hear}, before;
    sigaction(SIGALRM, &action, &before);
    send_signals(SIGNAL_EVERY_US);
    for (int i = 0; i < ROUNDS; i++) {
        zactor_t *poller = poller_new(&nobody, 1000);
        poller_destroy(&poller);
        ck_assert_ptr_null(poller);
    }
    send_signals(0);
    sigaction(SIGALRM, &before, NULL);
}
