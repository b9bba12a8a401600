/* The list of managers' addresses: which ones are added, and which manager is where. */
#include "client/core/managers.h"

#include <stdio.h>

#include "tests/unit/support/test.h"
#include "wire/base/address.h"

static struct client_managers list;

static void give(const char *text)
{
    struct wire_address addresses[WIRE_REPLICA_COUNT_MAX];
    const char *texts[WIRE_REPLICA_COUNT_MAX], *problem;
    char bad_part[WIRE_ADDRESS_TEXT_MAX];
    size_t count = 0;
    ck_assert_int_eq(wire_address_list_parse(text, addresses, WIRE_REPLICA_COUNT_MAX, &count,
                                             &problem, bad_part),
                     WIRE_OK);
    for (size_t i = 0; i < count; i++)
        texts[i] = addresses[i].text;
    client_managers_init(&list, texts, count);
}

/* The STATUS of a group of `total` managers at m0:1, m1:1 and so on. */
static void tell(wire_replica total, wire_time silent_since)
{
    struct wire_writer figures = {0};
    wire_figure_number(&figures, "map.managers", total);
    for (wire_replica i = 0; i < total; i++) {
        struct wire_seat seat = {.group = WIRE_GROUP_MANAGERS, .replica = i};
        snprintf(seat.api, sizeof seat.api, "m%u:1", i);
        wire_topology_figure(&seat, &figures);
    }
    client_managers_read_status(&list, wire_writer_span(&figures), silent_since);
    wire_writer_free(&figures);
}

static void move(wire_replica manager, uint32_t number, const char *address)
{
    struct wire_seat seat = {.group = WIRE_GROUP_MANAGERS, .replica = manager, .number = number};
    snprintf(seat.api, sizeof seat.api, "%s", address);
    client_managers_learn(&list, &(struct wire_seats){&seat, 1}, -1);
}

static void expect_order(const char *expected)
{
    const char *ordered[WIRE_REPLICA_COUNT_MAX];
    char text[256] = "";
    size_t count = client_managers_order(&list, ordered), size = 0;
    for (size_t i = 0; i < count; i++)
        size += (size_t)snprintf(text + size, sizeof text - size, "%s%s", i == 0 ? "" : ",",
                                 ordered[i]);
    ck_assert_str_eq(text, expected);
}

TEST_CASE("client", "managers");

TEST(test_one_manager_names_the_others)
{
    give("tunnel:1");
    client_managers_heard(&list, 0, 1, 0);
    ck_assert_uint_eq(client_managers_place(&list, 0), WIRE_NO_REPLICA);
    tell(3, -1);
    ck_assert(client_managers_are_known(&list));
    expect_order("m0:1,tunnel:1,m2:1");
}

TEST(test_managers_in_another_order_are_sorted_even_if_one_is_down)
{
    give("c:1,a:1,b:1");
    client_managers_heard(&list, 0, 2, 0);
    client_managers_heard(&list, 1, 0, 0);
    tell(3, -1);
    expect_order("a:1,b:1,c:1");
}

TEST(test_whole_list_gets_another_address_only_for_a_manager_that_stays_silent)
{
    give("a:1,b:1,c:1");
    client_managers_heard(&list, 0, 0, 10);
    client_managers_heard(&list, 1, 1, 2);
    tell(3, -1);
    ck_assert_uint_eq(list.count, 3);
    tell(3, 5);
    expect_order("a:1,m1:1,m2:1");
    client_managers_heard(&list, 1, 1, 11); /* it is back at the given address */
    expect_order("a:1,b:1,m2:1");
}

TEST(test_manager_that_is_behind_takes_no_move_back)
{
    give("m0:1,m1:1,m2:1");
    move(1, 2, "second:1");
    move(1, 1, "first:1");
    tell(3, 5);
    expect_order("m0:1,second:1,m2:1");
}

TEST_LOOP(test_list_follows_more_moves_than_it_has_places, 0, 2)
{
    const wire_replica total = _i == 0 ? 3 : WIRE_REPLICA_COUNT_MAX;
    char address[16];
    give("m1:1");
    tell(total, -1);
    for (uint32_t i = 0; i < 5U * total; i++) {
        wire_replica manager = (wire_replica)(i % total);
        snprintf(address, sizeof address, "new%u:1", (unsigned)i);
        move(manager, i / total + 1, address);
        ck_assert(client_managers_are_known(&list));
        ck_assert_str_eq(list.places[client_managers_place(&list, manager)].address, address);
    }
}

/* Released managers say how many they are, but not where. */
TEST(test_list_that_cannot_be_completed_stays_as_given)
{
    give("b:1,a:1");
    client_managers_heard(&list, 0, 1, 0);
    client_managers_restore(&list, &(struct wire_topology){.manager_count = 3}, -1);
    ck_assert(!client_managers_are_known(&list));
    expect_order("b:1,a:1");
}

TEST(test_senseless_numbers_and_addresses_change_nothing)
{
    struct wire_writer figures = {0};
    give("a:1");
    wire_figure_number(&figures, "map.managers", WIRE_REPLICA_COUNT_MAX + 1);
    wire_figure_text(&figures, "manager_1.address", "no address");
    wire_figure_number(&figures, "manager_2.address", 1);
    client_managers_read_status(&list, wire_writer_span(&figures), 5);
    client_managers_heard(&list, 0, WIRE_REPLICA_COUNT_MAX, 0);
    client_managers_heard(&list, 1, 0, 0);
    ck_assert_uint_eq(list.changes, 0);
    wire_writer_free(&figures);
}
