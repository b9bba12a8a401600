/* What managers without keys believe about a server's machine, at real ports of the loopback. */
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "actors/placard.h"
#include "manager/registration.h"
#include "tests/unit/support/test.h"
#include "wire/cluster/seat.h"

static const char ELSEWHERE[] = "192.0.2.1"; /* only compared, never connected to */
static const struct wire_birth NEW = {.generation = 3, .nonce = 77};

static int holder; /* keeps the port from other processes */
static struct wire_map_server servers[3];
static struct wire_map map = {.cluster = 7, .server_count = 3, .servers = servers};
static char line[REGISTRATION_LINE_BYTES];

static void setup(void)
{
    struct sockaddr_in name = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof name;
    int yes = 1;
    holder = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq(setsockopt(holder, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes), 0);
    ck_assert_int_eq(bind(holder, (struct sockaddr *)&name, size), 0);
    ck_assert_int_eq(getsockname(holder, (struct sockaddr *)&name, &size), 0);
    snprintf(servers[1].address, sizeof servers[1].address, "127.0.0.1:%d", ntohs(name.sin_port));
    servers[1].birth = (struct wire_birth){.generation = 2, .nonce = 5};
    map.server_rf = 3;
}

static void teardown(void)
{
    close(holder);
}

/* Frees the body. */
static bool passes(struct wire_writer *body, const char *from)
{
    struct span bytes = wire_writer_span(body);
    bool holds =
        !registration_needs_proof(bytes) || registration_is_proven(&map, bytes, from, line);
    wire_writer_free(body);
    return holds;
}

static bool registers(struct wire_birth birth, const char *from)
{
    struct wire_writer body = {0};
    wire_map_call_encode(
        &(struct wire_map_call){.op = WIRE_MAP_REGISTER, .replica = 1, .birth = birth}, &body);
    return passes(&body, from);
}

static bool moves(uint32_t group, wire_replica replica)
{
    struct wire_writer body = {0};
    const struct wire_seat to = {.group = group, .replica = replica, .api = "a:1", .p2p = "a:2"};
    wire_seat_call_encode(&(struct wire_seat_call){.op = WIRE_SEAT_MOVE, .seat = to}, &body);
    return passes(&body, ELSEWHERE);
}

TEST_CASE("keys", "claims", .setup = setup, .teardown = teardown, .timeout_s = 120);

TEST(test_new_disk_counts_once_it_is_shown_at_the_listed_address)
{
    ck_assert(!registers(NEW, ELSEWHERE));
    ck_assert_ptr_nonnull(strstr(line, "--trust_new_disks"));
    struct placard *placard = placard_raise(servers[1].address, NEW, NULL);
    ck_assert(!registers((struct wire_birth){.generation = 3, .nonce = 78}, ELSEWHERE));
    ck_assert(!registers((struct wire_birth){.generation = 4, .nonce = 77}, ELSEWHERE));
    int looks = 1; /* a look may run out of time on a busy machine */
    while (!registers(NEW, ELSEWHERE))
        ck_assert_int_lt(looks++, 10);
    placard_lower(&placard);
    ck_assert(!registers(NEW, ELSEWHERE));
}

TEST(test_released_server_registers_from_its_machine_while_its_port_is_vacant)
{
    ck_assert(registers(NEW, "127.0.0.1"));
    ck_assert(registers(NEW, "127.0.0.2"));
    ck_assert_int_eq(listen(holder, 1), 0); /* as a node that stands still */
    ck_assert(!registers(NEW, "127.0.0.1"));
    ck_assert_ptr_nonnull(strstr(line, "another process answers"));
}

TEST(test_disk_that_is_not_later_needs_no_look)
{
    ck_assert(registers(servers[1].birth, ELSEWHERE));
    ck_assert(registers((struct wire_birth){.generation = 1, .nonce = 1}, ELSEWHERE));
}

TEST(test_disk_of_a_seat_that_may_yet_be_added_does_not_count)
{
    map.server_rf = 1;
    ck_assert(!registers(NEW, "127.0.0.1"));
}

TEST(test_server_that_is_alone_in_its_group_is_not_moved)
{
    ck_assert(moves(0, 1));
    ck_assert(moves(9, 0)); /* the machine refuses it */
    map.server_rf = 1;
    ck_assert(!moves(1, 0));
    ck_assert(moves(WIRE_GROUP_MANAGERS, 0));
}
