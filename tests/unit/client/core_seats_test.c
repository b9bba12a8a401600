/* Managers that were moved to other machines, in the client core. */
#include <stdio.h>

#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"
#include "wire/cluster/seat.h"

/* What manager 2 says in its STATUS of a group of three, in which manager 0 was moved. */
static void tell(struct world *world, uint32_t group, const char *api)
{
    struct wire_seat seat = {.group = WIRE_GROUP_MANAGERS, .replica = 0, .number = 1};
    struct wire_writer figures = {0};
    wire_replica from = world->rf == 1 ? 0 : 2;
    struct wire_message status = {.type = WIRE_MESSAGE_STATUS,
                                  .sender = {.role = WIRE_ROLE_API, .group = group, .replica = 2}};
    snprintf(seat.api, sizeof seat.api, "%s", api);
    wire_figure_number(&figures, "map.managers", 3);
    wire_seat_figure(&seat, &figures);
    status.payload = wire_writer_take(&figures);
    wire_writer_free(&figures);
    client_core_receive(world->core, world->now,
                        (struct client_endpoint){WIRE_GROUP_MANAGERS, from}, &status, &world->out);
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
    const struct client_managers *list = client_core_managers(world->core);
    ck_assert_str_eq(address_of(world, client_managers_place(list, 0)), "moved:1");
    ck_assert_str_eq(address_of(world, client_managers_place(list, 1)), "b:1");
    ck_assert_ptr_null(address_of(world, 4));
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

TEST(test_core_follows_a_hint_to_the_address_that_a_follower_names)
{
    struct world *world = world_new(1, 1);
    world_call(world, WIRE_KV_GET, "k", NULL);
    struct sent sent = world_sent_kind(world, WIRE_CALL_READ, WIRE_GROUP_MANAGERS);
    struct wire_message reply = {.type = WIRE_MESSAGE_REPLY,
                                 .sender = {.group = WIRE_GROUP_MANAGERS, .replica = 2}};
    reply.reply = (struct wire_reply_body){.tag = sent.message.request.tag,
                                           .status = WIRE_STATUS_NOT_LEADER,
                                           .leader = 0,
                                           .ballot = {.round = 7}};
    tell(world, WIRE_GROUP_MANAGERS, "leader:1");
    client_core_receive(world->core, world->now, sent.to, &reply, &world->out);
    world_carry_out(world);
    sent_free(&sent);
    sent = world_sent_kind(world, WIRE_CALL_READ, WIRE_GROUP_MANAGERS);
    ck_assert_str_eq(client_core_address(world->core, sent.to), "leader:1");
    sent_free(&sent);
    world_free(world);
}

TEST(test_core_asks_the_leader_for_the_shape_although_an_older_follower_refused_it)
{
    struct world *world = world_new(1, 3);
    world_call(world, WIRE_KV_GET, "k", NULL);
    struct sent sent = world_sent(world);
    world_reply(world, &sent, WIRE_STATUS_MALFORMED);
    sent_free(&sent);
    sent = world_sent(world);
    ck_assert_int_ne(wire_shape_op_of(buf_span(sent.message.payload)), WIRE_SHAPE_GET);
    world_hint(world, &sent, (wire_replica)((sent.to.replica + 1) % 3), 7);
    sent_free(&sent);
    sent = world_sent(world);
    ck_assert_int_eq(wire_shape_op_of(buf_span(sent.message.payload)), WIRE_SHAPE_GET);
    sent_free(&sent);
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

/* After a lost connection the address may lead to another cluster, whose managers would obey. */
TEST(test_tool_sends_each_order_behind_the_shape_of_its_cluster)
{
    struct world *world = world_new_with(
        1, 3, (struct client_core_config){.cluster = WORLD_CLUSTER, .is_tool = true});
    const struct client_ask order = {.kind = WIRE_CALL_PLAIN, .body = span_text("order")};
    client_core_ask(world->core, world->now, &order, &world->out);
    world_carry_out(world);
    for (unsigned i = 0; i < 4; i++) {
        const bool is_own = i % 2 == 0;
        world_until_send(world);
        struct sent question = world_sent_kind(world, WIRE_CALL_READ, WIRE_GROUP_MANAGERS);
        world_reply_map(world, &question, WORLD_CLUSTER + !is_own, 1, 3);
        sent_free(&question);
        if (is_own) {
            struct sent sent = world_sent_kind(world, WIRE_CALL_PLAIN, WIRE_GROUP_MANAGERS);
            ck_assert_uint_eq(sent.to.replica, question.to.replica);
            world_lose(world, sent.to);
            sent_free(&sent);
        }
        world_expect_nothing(world);
    }
    world_free(world);
}
