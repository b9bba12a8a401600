/* A selector over eventfds, as libzmq's sockets have them. */
#include <errno.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "actors/os/clock.h"
#include "actors/os/selector.h"
#include "tests/unit/support/signals.h"
#include "tests/unit/support/test.h"

enum { ITEMS = 100 }; /* more than one wait reports */

static struct selector selector;
static struct pollfd items[ITEMS];

static void setup(void)
{
    ck_assert(selector_open(&selector));
    for (int i = 0; i < ITEMS; i++)
        items[i] = (struct pollfd){.fd = eventfd(0, EFD_NONBLOCK), .events = POLLIN};
    ck_assert(selector_add(&selector, items, ITEMS));
}

static void teardown(void)
{
    selector_close(&selector);
    for (int i = 0; i < ITEMS; i++)
        close(items[i].fd);
}

static void expect_input_only_at(int place)
{
    for (int i = 0; i < ITEMS; i++)
        ck_assert_int_eq(items[i].revents, i == place ? POLLIN : 0);
}

static const wire_time timeouts[] = {
    0, 1, 300, SELECTOR_LONG_WAIT - 1, SELECTOR_LONG_WAIT, SELECTOR_LONG_WAIT + 999};

TEST_CASE("selector", "all", .setup = setup, .teardown = teardown, .timeout_s = 60);

TEST_EACH(test_selector_reports_input_until_it_is_taken, timeouts)
{
    eventfd_t count;
    ck_assert_int_eq(eventfd_write(items[7].fd, 1), 0);
    for (int look = 0; look < 2; look++) {
        ck_assert(selector_wait(&selector, items, ITEMS, timeouts[_i]));
        expect_input_only_at(7);
    }
    ck_assert_int_eq(eventfd_read(items[7].fd, &count), 0);
    ck_assert(!selector_wait(&selector, items, ITEMS, timeouts[_i]));
    expect_input_only_at(-1);
}

/* A thread that woke too early would find nothing due, and go round until it is. */
TEST_EACH(test_selector_never_ends_a_wait_early, timeouts)
{
    wire_time begun = clock_now();
    ck_assert(!selector_wait(&selector, items, ITEMS, timeouts[_i]));
    ck_assert_int_ge(clock_now() - begun, timeouts[_i]);
}

/* As when the first of two actors on a thread connects to a new peer. */
TEST(test_selector_takes_a_new_descriptor_among_known_ones)
{
    selector_close(&selector);
    ck_assert(selector_open(&selector));
    ck_assert(selector_add(&selector, items, ITEMS - 1));
    struct pollfd known = items[1];
    items[1] = items[ITEMS - 1];
    items[ITEMS - 1] = known;
    ck_assert(selector_add(&selector, items, ITEMS));
    ck_assert_int_eq(eventfd_write(known.fd, 1), 0);
    ck_assert(selector_wait(&selector, items, ITEMS, 0));
    expect_input_only_at(ITEMS - 1);
    ck_assert_int_eq(eventfd_write(items[1].fd, 1), 0);
    ck_assert(selector_wait(&selector, items, ITEMS, 0));
    ck_assert_int_eq(items[1].revents, POLLIN);
}

TEST(test_selector_starves_none_of_many_busy_descriptors)
{
    bool was_reported[ITEMS];
    for (int i = 0; i < ITEMS; i++)
        ck_assert_int_eq(eventfd_write(items[i].fd, 1), 0);
    ck_assert(selector_wait(&selector, items, ITEMS, 0));
    for (int i = 0; i < ITEMS; i++)
        was_reported[i] = items[i].revents != 0;
    ck_assert(selector_wait(&selector, items, ITEMS, 0));
    for (int i = 0; i < ITEMS; i++)
        ck_assert(was_reported[i] || items[i].revents != 0);
}

/* epoll_wait ends so, too, when a stopped process goes on. */
TEST(test_selector_reports_no_input_after_a_signal)
{
    signals_every(1000);
    items[3].revents = POLLIN;
    bool ready = selector_wait(&selector, items, ITEMS, 3600 * WIRE_SECOND);
    signals_every(0);
    ck_assert(!ready);
    expect_input_only_at(-1);
}

TEST(test_selector_passes_on_a_refusal)
{
    ck_assert(!selector_add(&selector, &(struct pollfd){.fd = -1}, 1));
    ck_assert_int_eq(errno, EBADF);
}

TEST(test_selector_hears_an_armed_bell_once)
{
    struct bell bell = {0};
    bell_ring(&bell);
    ck_assert(bell_open(&bell) && selector_add_bell(&selector, &bell));
    ck_assert(selector_add(&selector, &(struct pollfd){.fd = SELECTOR_NONE}, 1));
    for (int i = 0; i < 2; i++) {
        bell_ring(&bell);
        ck_assert(!selector_wait(&selector, items, ITEMS, 0));
        bell_arm(&bell);
        bell_ring(&bell);
        ck_assert(selector_wait(&selector, items, ITEMS, 0));
        expect_input_only_at(-1);
    }
    bell_close(&bell);
}
