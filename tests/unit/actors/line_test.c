/* What a machine says of a process that may have ended, at both kinds of addresses. */
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "actors/net/line.h"
#include "actors/net/socket.h"
#include "tests/unit/support/test.h"

static const char *const hosts[] = {"127.0.0.1", "[::1]"};

static int listener; /* the process there */
static struct wire_dial dial;
static wire_time now; /* made up: a millisecond passes with each look */
static struct line line;

/* It has the same place in both kinds of addresses. */
static unsigned port_of(int descriptor)
{
    struct sockaddr_in6 name = {0};
    socklen_t size = sizeof name;
    ck_assert_int_eq(getsockname(descriptor, (struct sockaddr *)&name, &size), 0);
    return ntohs(name.sin6_port);
}

/* Listens at that host, and was connected to. False: this machine has no such address. */
static bool begin(const char *host)
{
    char problem[SOCKET_PROBLEM_BYTES], address[WIRE_ADDRESS_TEXT_MAX];
    snprintf(address, sizeof address, "%s:0", host);
    listener = socket_listen("--listen", address, problem);
    if (listener < 0)
        return false;
    snprintf(address, sizeof address, "%s:%u", host, port_of(listener));
    now = WIRE_SECOND;
    wire_dial_begin(&dial, address, now);
    line = (struct line){0};
    ck_assert(!line_look(&line, now, true, &dial));
    return true;
}

/* Looks, without a connection, until there is nothing more to look for. True: it was refused. */
static bool look_to_the_end(void)
{
    bool changed;
    do {
        changed = line_look(&line, now, false, &dial);
        ck_assert(changed == line.refused);
        poll(NULL, 0, 1);
        now += WIRE_MS;
    } while (line_is_tried(&line));
    return changed;
}

TEST_CASE("line", "line", .timeout_s = 60);

TEST_LOOP(test_line_of_a_process_that_has_ended_is_refused, 0, 2)
{
    if (!begin(hosts[_i]))
        return;
    close(listener);
    wire_time ended = now;
    ck_assert(look_to_the_end());
    ck_assert_int_lt(now - ended, WIRE_SECOND);
    ck_assert(!line_look(&line, now, false, &dial)); /* said once */
    ck_assert(line_look(&line, now, true, &dial));
    ck_assert(!line.refused);
}

/* As long as it listens, even if it takes up nothing, it may go on. */
TEST_LOOP(test_line_of_a_process_that_stands_still_is_not_refused, 0, 2)
{
    if (!begin(hosts[_i]))
        return;
    ck_assert(!look_to_the_end());
    close(listener);
    ck_assert(!line_look(&line, now, false, &dial)); /* by now its silence tells */
}

TEST(test_line_that_never_was_is_not_tried)
{
    ck_assert(begin(hosts[0]));
    close(listener);
    line = (struct line){0};
    ck_assert(!look_to_the_end());
    ck_assert(!line.is_trying);
}
