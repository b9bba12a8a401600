#include <arpa/inet.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/unit/support/test.h"
#include "wire/net/dial.h"

#define BEGIN (100 * WIRE_SECOND)

static struct wire_dial dial;
static char old[WIRE_ENDPOINT_BYTES];

TEST_CASE("dial", "all");

TEST(test_dial_knows_numbers_at_once)
{
    wire_dial_begin(&dial, "10.1.2.3:3777", BEGIN);
    ck_assert_str_eq(dial.endpoint, "tcp://10.1.2.3:3777");
    ck_assert(!wire_dial_is_name(dial.address));
    wire_dial_begin(&dial, "[fe80::1]:3777", BEGIN);
    ck_assert_str_eq(dial.endpoint, "tcp://[fe80::1]:3777");
    ck_assert(!wire_dial_is_name(dial.address));
}

TEST(test_dial_finds_the_number_of_a_name)
{
    wire_dial_begin(&dial, "localhost:3777", BEGIN);
    ck_assert(wire_dial_is_name(dial.address));
    while (dial.endpoint[0] == '\0') /* on a busy machine the look-up takes its time */
        wire_dial_down(&dial, BEGIN, old);
    ck_assert_ptr_nonnull(strstr(dial.endpoint, "127.0.0.1:3777"));
}

/* Else it might be given the port that it wants to reach, and meet itself there. */
TEST(test_dial_comes_from_another_address_than_it_leads_to)
{
    wire_dial_begin(&dial, "127.0.0.1:3777", BEGIN);
    ck_assert_str_eq(dial.endpoint, "tcp://127.0.0.2:0;127.0.0.1:3777");
}

TEST(test_dial_begins_afresh_what_is_down_for_long)
{
    wire_dial_begin(&dial, "10.1.2.3:3777", BEGIN);
    ck_assert(!wire_dial_down(&dial, BEGIN + WIRE_DIAL_PATIENCE - 1, old));
    ck_assert(wire_dial_down(&dial, BEGIN + WIRE_DIAL_PATIENCE, old));
    ck_assert_str_eq(old, dial.endpoint);
    ck_assert(!wire_dial_down(&dial, BEGIN + WIRE_DIAL_PATIENCE + 1, old));
    wire_dial_up(&dial);
    ck_assert(!wire_dial_down(&dial, BEGIN + 9 * WIRE_DIAL_PATIENCE, old));
    ck_assert(wire_dial_down(&dial, BEGIN + 10 * WIRE_DIAL_PATIENCE, old));
}

TEST(test_dial_tells_a_port_that_refuses_from_one_that_listens)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    char text[32];
    int file = socket(AF_INET, SOCK_STREAM, 0);
    int yes = 1;
    setsockopt(file, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    ck_assert_int_eq(bind(file, (struct sockaddr *)&address, sizeof address), 0);
    ck_assert_int_eq(getsockname(file, (struct sockaddr *)&address, &size), 0);
    snprintf(text, sizeof text, "127.0.0.1:%u", (unsigned)ntohs(address.sin_port));
    ck_assert(wire_dial_is_free_here(text, 10000));
    ck_assert_int_eq(listen(file, 1), 0);
    ck_assert(!wire_dial_is_free_here(text, 10000));
    close(file);
}
