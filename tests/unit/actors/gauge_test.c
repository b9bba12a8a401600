/* What the kernel tells of packets to a machine that takes them, to one that takes small ones only,
 * and to none. */
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "actors/net/gauge.h"
#include "tests/unit/support/test.h"

enum { SMALLEST_ROOM = 1 }; /* the kernel makes it some 2 KB: less than what is sent */

static int listener; /* the peer's; nobody takes up the connections */
static struct wire_dial dial;
static struct gauge gauge;
static wire_time now;

static void begin(int room)
{
    struct sockaddr_in name = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof name;
    char address[WIRE_ADDRESS_TEXT_MAX];
    listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (room > 0)
        ck_assert_int_eq(setsockopt(listener, SOL_SOCKET, SO_RCVBUF, &room, sizeof room), 0);
    ck_assert_int_eq(bind(listener, (struct sockaddr *)&name, sizeof name), 0);
    ck_assert_int_eq(listen(listener, 8), 0);
    ck_assert_int_eq(getsockname(listener, (struct sockaddr *)&name, &size), 0);
    snprintf(address, sizeof address, "127.0.0.1:%u", ntohs(name.sin_port));
    now = WIRE_SECOND;
    wire_dial_begin(&dial, address, now);
    gauge = (struct gauge){0};
}

static void end(void)
{
    gauge_end(&gauge);
    close(listener);
}

/* The peer falls silent once. How often it was said that large packets do not reach it. */
static int measure(void)
{
    int said = 0;
    for (int i = 0; i < 6; i++) {
        said += gauge_look(&gauge, now, i == 0, &dial);
        now += GAUGE_STEP;
    }
    ck_assert_int_eq(gauge.step, GAUGE_IDLE);
    return said;
}

TEST_CASE("gauge", "gauge", .timeout_s = 60);

/* The socket has no room for a large packet, as if it had got lost. */
TEST(test_gauge_finds_that_only_small_packets_arrive)
{
    begin(SMALLEST_ROOM);
    ck_assert_int_eq(measure(), 1);
    ck_assert_int_eq(measure(), 0); /* it rests */
    now += GAUGE_REST;
    ck_assert_int_eq(measure(), 1);
    end();
}

TEST(test_gauge_says_nothing_of_a_process_that_stands_still)
{
    begin(0);
    ck_assert_int_eq(measure(), 0);
    end();
}

TEST(test_gauge_says_nothing_of_a_process_that_has_ended)
{
    begin(0);
    close(listener);
    ck_assert_int_eq(measure(), 0);
    begin(SMALLEST_ROOM);
    gauge_look(&gauge, now, true, &dial);
    now += GAUGE_STEP;
    gauge_look(&gauge, now, false, &dial);
    close(listener); /* while it is measured */
    ck_assert_int_eq(measure(), 0);
    gauge_end(&gauge);
}

TEST(test_gauge_does_nothing_while_the_peer_speaks)
{
    begin(SMALLEST_ROOM);
    for (int i = 0; i < 10; i++, now += GAUGE_STEP)
        ck_assert(!gauge_look(&gauge, now, false, &dial));
    ck_assert(!gauge.is_open);
    end();
}
