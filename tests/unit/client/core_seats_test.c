/* Managers that were moved to other machines, in the client core. */
#include <stdio.h>

#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"
#include "wire/seat.h"

/* What manager 2 says in its STATUS of a group of three, in which manager 0 was moved. */
static void tell(struct world *world, uint32_t group, const char *api)
{
    struct wire_seat seat = {.group = WIRE_GROUP_MANAGERS, .replica = 0, .number = 1};
    struct wire_writer figures = {0};
    struct wire_message status = {.type = WIRE_MESSAGE_STATUS,
                                  .sender = {.role = WIRE_ROLE_API, .group = group, .replica = 2}};
    snprintf(seat.api, sizeof seat.api, "%s", api);
    wire_figure_number(&figures, "map.managers", 3);
    wire_seat_figure(&seat, &figures);
    status.payload = wire_writer_take(&figures);
    wire_writer_free(&figures);
    client_core_receive(world->core, world->now, (struct client_endpoint){WIRE_GROUP_MANAGERS, 0},
                        &status, &world->out);
    wire_message_clear(&status);
    world_carry_out(world);
}

static const char *address_of(const struct world *world, wire_replica manager)
{
    return client_core_address(world->core, (struct client_endpoint){WIRE_GROUP_MANAGERS, manager});
}

TEST_CASE("client", "core_seats");

TEST(test_core_asks_who_was_moved_once_a_manager_does_not_answer)
{
    struct world *world = world_new(1, 3);
    world_call(world, WIRE_KV_GET, "k", NULL);
    ck_assert_uint_eq(world->status_asks, 0);
    for (int i = 0; i < 3; i++) {
        struct sent sent = world_sent(world);
        world_unsent(world, &sent);
        sent_free(&sent);
        world_until_send(world);
    }
    ck_assert_uint_eq(world->status_asks, 3); /* each of them, and not for each call */
    world_forget(world);
    world_free(world);
}

TEST(test_core_finds_a_manager_where_it_was_moved)
{
    struct world *world = world_new(1, 3);
    tell(world, WIRE_GROUP_MANAGERS, "moved:1");
    ck_assert_str_eq(address_of(world, 0), "moved:1");
    ck_assert_str_eq(address_of(world, 1), "b:1");
    ck_assert_ptr_null(address_of(world, 3));
    world_free(world);
}

/* A list that leaves managers out says nothing about who is who. */
TEST(test_core_adds_a_manager_to_a_list_that_does_not_name_all)
{
    struct world *world = world_new(1, 1);
    tell(world, WIRE_GROUP_MANAGERS, "moved:1");
    tell(world, WIRE_GROUP_MANAGERS, "moved:1");
    ck_assert_str_eq(address_of(world, 0), "a:1");
    ck_assert_str_eq(address_of(world, 1), "moved:1");
    ck_assert_ptr_null(address_of(world, 2));
    world_free(world);
}

TEST(test_core_takes_the_word_of_managers_only)
{
    struct world *world = world_new(1, 3);
    tell(world, 0, "moved:1");
    tell(world, WIRE_GROUP_MANAGERS, "no address");
    ck_assert_str_eq(address_of(world, 0), "a:1");
    world_free(world);
}
