/* The client core stays with its cluster, follows a restore of it, and keeps its topology current. */
#include <stdio.h>

#include "client/core/core_watch.h"
#include "client/net/cache.h"
#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"
#include "wire/base/figures.h"
#include "wire/cluster/seat.h"

enum { OTHER = WORLD_CLUSTER + 1, THIRD = WORLD_CLUSTER + 2 };

#define BOTH                                                                                       \
    "this client belongs to cluster 000000000000004d, but its addresses lead to cluster "          \
    "000000000000004e"

static struct world *world;
static struct sent sent; /* the last send that was looked at */

static void teardown(void)
{
    sent_free(&sent);
    world_forget(world);
    world_free(world);
}

static void expect(enum wire_call_kind kind, uint32_t group)
{
    sent_free(&sent);
    world_until_send(world);
    sent = world_sent_kind(world, kind, group);
}

static void finish_get(uint64_t call)
{
    expect(WIRE_CALL_READ, 0);
    world_reply_value(world, &sent, WIRE_KV_GET, NULL);
    world_expect_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
}

/* A client of one partition that has made one call. */
static void connect_with(struct client_core_config config, uint8_t rf)
{
    world = world_new_with(1, rf, config);
    uint64_t call = world_call(world, WIRE_KV_GET, "k", NULL);
    world_give_map(world);
    finish_get(call);
}

static void connect_client(uint8_t rf)
{
    connect_with((struct client_core_config){0}, rf);
}

static struct wire_message reply_from(uint64_t cluster, const struct sent *send,
                                      enum wire_status status)
{
    return (struct wire_message){
        .type = WIRE_MESSAGE_REPLY,
        .sender = {.cluster = cluster, .group = send->to.group, .replica = send->to.replica},
        .reply = {.tag = send->message.request.tag, .status = status, .leader = send->to.replica}};
}

/* Returns true if the core takes the sender for the wrong node. */
static bool deliver(struct client_endpoint from, struct wire_message message)
{
    client_core_receive(world->core, world->now, from, &message, &world->out);
    bool is_wrong = client_core_is_wrong_node(world->core, from, &message);
    wire_message_clear(&message);
    world_carry_out(world);
    return is_wrong;
}

static bool tell_status(uint64_t cluster, struct wire_origin origin)
{
    struct wire_writer figures = {0};
    struct wire_message status = {.type = WIRE_MESSAGE_STATUS, .sender.group = WIRE_GROUP_MANAGERS};
    wire_figure_number(&figures, "map.cluster", cluster);
    wire_origin_figures(&origin, &figures);
    status.payload = wire_writer_take(&figures);
    wire_writer_free(&figures);
    return deliver((struct client_endpoint){WIRE_GROUP_MANAGERS, 0}, status);
}

/* All addresses lead to that cluster for so long, or until the core calls it by its id. Returns
 * true in that case, with the call in `sent`. */
static bool lead_to(uint64_t cluster, struct wire_origin origin, wire_time time)
{
    world->ignores_refreshes = true;
    for (wire_time end = world->now + time; world->now < end;) {
        uint32_t status_asks = world->status_asks;
        world_pass(world, 10 * WIRE_MS);
        while (world->send_count > 0) {
            sent_free(&sent);
            sent = world_sent(world);
            if (sent.to.group == WIRE_GROUP_MANAGERS)
                world_reply_map(world, &sent, cluster, 1, 1);
            else if (sent.message.sender.cluster == cluster)
                return true;
            else
                ck_assert(deliver(sent.to, reply_from(cluster, &sent, WIRE_STATUS_WRONG_GROUP)));
        }
        if (world->status_asks != status_asks)
            tell_status(cluster, origin);
    }
    return false;
}

static void expect_failure(uint64_t call, enum client_reason reason, const char *text)
{
    struct client_done done = world_done(world, call, CLIENT_FAILED, reason);
    ck_assert_str_eq(client_reason_explain(reason, done.result), text);
    buf_unref(&done.result);
}

/* A restore of that cluster which ends just after now. The world's date is its time. */
static struct wire_origin restored_from(uint64_t cluster)
{
    return (struct wire_origin){.cluster = cluster, .date_ms = (uint64_t)world->now / WIRE_MS + 1};
}

static const struct wire_origin NO_ORIGIN;

TEST_CASE("client", "core_home", .teardown = teardown);

/* --- another cluster -------------------------------------------------------------------------- */

TEST(test_calls_fail_and_name_both_clusters_until_their_own_is_back)
{
    connect_client(1);
    uint64_t call = world_call(world, WIRE_KV_PUT, "k", "v");
    ck_assert(!lead_to(OTHER, NO_ORIGIN, CLIENT_ASTRAY_AFTER - 100 * WIRE_MS));
    ck_assert_uint_eq(world->done_count, 0);
    ck_assert_int_eq(client_core_health(world->core).trouble, CLIENT_TROUBLE_OTHER_CLUSTER);
    ck_assert(!lead_to(OTHER, NO_ORIGIN, WIRE_SECOND));
    expect_failure(call, CLIENT_REASON_OTHER_CLUSTER, BOTH);
    ck_assert(tell_status(OTHER, NO_ORIGIN));
    ck_assert(!tell_status(WORLD_CLUSTER, NO_ORIGIN));
    world_call(world, WIRE_KV_GET, "k", NULL);
    ck_assert(!lead_to(OTHER, NO_ORIGIN, WIRE_SECOND));
    ck_assert_uint_eq(world->done_count, 0);
}

/* Both clusters have one manager, so both answer as manager 0. */
TEST(test_other_clusters_manager_does_not_hide_the_own_one)
{
    const struct client_endpoint own = {WIRE_GROUP_MANAGERS, 2};
    connect_client(3);
    client_core_doubt_shape(world->core, world->now, &world->out);
    world_carry_out(world);
    expect(WIRE_CALL_READ, WIRE_GROUP_MANAGERS);
    while (sent.to.replica != 0) {
        world_unsent(world, &sent);
        expect(WIRE_CALL_READ, WIRE_GROUP_MANAGERS);
    }
    for (int tries = 0; sent.to.replica != own.replica; tries++) {
        struct wire_writer figures = {0};
        ck_assert_int_lt(tries, 5);
        wire_figure_number(&figures, "map.managers", 1);
        deliver(own, (struct wire_message){.type = WIRE_MESSAGE_STATUS,
                                           .sender.group = WIRE_GROUP_MANAGERS,
                                           .payload = wire_writer_take(&figures)});
        wire_writer_free(&figures);
        world_reply_map(world, &sent, OTHER, 1, 1);
        expect(WIRE_CALL_READ, WIRE_GROUP_MANAGERS);
    }
}

/* Its own manager is behind, and names an address that the other cluster has taken. */
TEST(test_new_client_joins_no_other_cluster_at_an_address_that_it_has_learned)
{
    const struct wire_seat seat = {.group = WIRE_GROUP_MANAGERS, .number = 1, .api = "former:1"};
    struct wire_writer figures = {0};
    world = world_new(1, 1);
    const uint64_t call = world_call(world, WIRE_KV_PUT, "k", "v");
    wire_figure_number(&figures, "map.cluster", WORLD_CLUSTER);
    wire_figure_number(&figures, "map.managers", 3);
    wire_seat_figure(&seat, &figures);
    deliver((struct client_endpoint){WIRE_GROUP_MANAGERS, 0},
            (struct wire_message){.type = WIRE_MESSAGE_STATUS,
                                  .sender = {.group = WIRE_GROUP_MANAGERS, .replica = 2},
                                  .payload = wire_writer_take(&figures)});
    wire_writer_free(&figures);
    ck_assert(!lead_to(OTHER, NO_ORIGIN, 2 * CLIENT_ASTRAY_AFTER));
    expect_failure(call, CLIENT_REASON_OTHER_CLUSTER, BOTH);
}

TEST(test_timeout_names_both_clusters)
{
    connect_client(1);
    uint64_t call = world_call_for(world, WIRE_KV_GET, "k", NULL, WIRE_SECOND);
    lead_to(OTHER, NO_ORIGIN, 2 * WIRE_SECOND);
    expect_failure(call, CLIENT_REASON_TIMEOUT, BOTH);
}

TEST(test_write_on_its_way_is_not_left_in_doubt)
{
    connect_client(1);
    uint64_t call = world_call(world, WIRE_KV_PUT, "k", "v");
    world_give_session(world, 0, 9);
    world_forget(world);
    world->ignores_refreshes = true;
    for (int i = 0; i < 3; i++, world->now += CLIENT_ASTRAY_AFTER / 2)
        tell_status(OTHER, NO_ORIGIN);
    ck_assert_int_eq(client_core_home(world->core)->astray_since, 1000);
    ck_assert_uint_eq(world->done_count, 0);
    ck_assert(client_core_awaits_write(world->core, sent.to));
    client_core_cancel(world->core, world->now, call, &world->out);
    world_carry_out(world);
    world_expect_done(world, call, CLIENT_UNKNOWN, CLIENT_REASON_CANCELLED);
    ck_assert(!client_core_awaits_write(world->core, sent.to));
}

TEST(test_expected_cluster_is_the_only_one_even_beside_a_restore)
{
    world = world_new_with(1, 1, (struct client_core_config){.cluster = WORLD_CLUSTER});
    uint64_t call = world_call(world, WIRE_KV_GET, "k", NULL);
    ck_assert(!lead_to(OTHER, restored_from(WORLD_CLUSTER), 2 * CLIENT_ASTRAY_AFTER));
    expect_failure(call, CLIENT_REASON_OTHER_CLUSTER, BOTH ", a restored copy");
}

TEST(test_client_that_takes_any_cluster_goes_on)
{
    connect_with((struct client_core_config){.takes_any_cluster = true}, 1);
    world_call(world, WIRE_KV_GET, "k", NULL);
    ck_assert(lead_to(OTHER, NO_ORIGIN, WIRE_SECOND));
}

TEST(test_client_of_servers_stays_with_their_cluster)
{
    world = world_new(0, 1);
    finish_get(world_call(world, WIRE_KV_GET, "k", NULL));
    uint64_t call = world_call(world, WIRE_KV_GET, "k", NULL);
    ck_assert_uint_eq(world->sends[0].message.sender.cluster, WORLD_CLUSTER);
    ck_assert(!lead_to(OTHER, NO_ORIGIN, 2 * CLIENT_ASTRAY_AFTER));
    expect_failure(call, CLIENT_REASON_OTHER_CLUSTER, BOTH);
}

TEST(test_call_passes_one_wrong_address_without_the_managers)
{
    connect_client(3);
    uint64_t call = world_call(world, WIRE_KV_GET, "k", NULL);
    expect(WIRE_CALL_READ, 0);
    wire_replica wrong = sent.to.replica;
    deliver(sent.to, reply_from(OTHER, &sent, WIRE_STATUS_WRONG_GROUP));
    finish_get(call);
    ck_assert_uint_ne(sent.to.replica, wrong);
}

TEST(test_another_replica_of_the_group_is_the_wrong_node)
{
    connect_client(3);
    struct wire_message reply = reply_from(WORLD_CLUSTER, &sent, WIRE_STATUS_NOT_LEADER);
    ck_assert(!deliver(sent.to, reply));
    reply.sender.replica = (wire_replica)((sent.to.replica + 1) % 3);
    ck_assert(deliver(sent.to, reply));
}

/* --- restores --------------------------------------------------------------------------------- */

TEST(test_patient_call_waits_for_the_restore_and_follows_each_one)
{
    connect_client(1);
    world_submit(world, &(struct client_call){
                            .op = WIRE_KV_GET, .key = span_text("k"), .outwaits_others = true});
    ck_assert(!lead_to(OTHER, NO_ORIGIN, 10 * WIRE_SECOND));
    ck_assert(!lead_to(OTHER, restored_from(THIRD), 10 * WIRE_SECOND));
    ck_assert(lead_to(OTHER, restored_from(WORLD_CLUSTER), 2 * WIRE_SECOND));
    ck_assert(lead_to(THIRD, restored_from(WORLD_CLUSTER), 5 * WIRE_SECOND));
}

TEST(test_first_call_after_a_restore_follows_it_and_does_not_fail)
{
    connect_client(1);
    const struct wire_origin origin = restored_from(WORLD_CLUSTER);
    world->now += 3600 * WIRE_SECOND;
    world->ignores_refreshes = true;
    world_call(world, WIRE_KV_GET, "k", NULL);
    ck_assert(!lead_to(OTHER, origin, CLIENT_FOLLOW_AFTER));
    ck_assert(lead_to(OTHER, origin, CLIENT_ASTRAY_AFTER));
}

TEST(test_copy_of_a_cluster_that_served_on_is_not_followed)
{
    connect_client(1);
    const struct wire_origin origin = restored_from(WORLD_CLUSTER);
    world->now += 100 * WIRE_MS;
    finish_get(world_call(world, WIRE_KV_GET, "k", NULL));
    uint64_t call = world_call(world, WIRE_KV_GET, "k", NULL);
    ck_assert(!lead_to(OTHER, origin, 10 * WIRE_SECOND));
    expect_failure(call, CLIENT_REASON_OTHER_CLUSTER,
                   BOTH ", a restored copy that may lack writes");
}

TEST(test_idle_client_learns_from_the_leader_that_its_cluster_serves_on)
{
    connect_client(3);
    const wire_time served = client_core_home(world->core)->served;
    const wire_replica leader = (wire_replica)((sent.to.replica + 1) % 3);
    world->ignores_refreshes = true;
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(client_core_home(world->core)->served, served);
        world_pass(world, client_core_deadline(world->core) - world->now);
        struct wire_message reply = reply_from(WORLD_CLUSTER, &world->refresh, WIRE_STATUS_OK);
        reply.reply.leader = leader;
        reply.reply.serves = world->refresh.to.replica == leader;
        deliver(world->refresh.to, reply);
    }
    ck_assert_int_eq(client_core_home(world->core)->served, world->now);
}

/* The program was busy elsewhere while its cluster was lost and restored. */
TEST(test_answer_that_is_read_late_does_not_keep_a_client_from_the_restore)
{
    connect_client(1);
    uint64_t call = world_call(world, WIRE_KV_GET, "k", NULL);
    const struct wire_origin origin = restored_from(WORLD_CLUSTER);
    world->ignores_refreshes = true;
    world->now += 60 * WIRE_SECOND;
    finish_get(call);
    world_call(world, WIRE_KV_GET, "k", NULL);
    ck_assert(lead_to(OTHER, origin, 5 * WIRE_SECOND));
}

/* --- questions for the topology --------------------------------------------------------------- */

/* Answers the last question with another digest, and with manager 0 at a new address. */
static void tell_move(uint32_t moves)
{
    struct wire_seat seat = {.group = WIRE_GROUP_MANAGERS, .number = moves};
    struct wire_summary summary = {.digest = moves, .manager_count = world->rf};
    struct wire_message reply = reply_from(WORLD_CLUSTER, &world->refresh, WIRE_STATUS_OK);
    struct wire_writer bytes = {0};
    snprintf(seat.api, sizeof seat.api, "moved:%u", moves);
    wire_seats_put(&summary.managers, &seat);
    wire_summary_encode(&summary, &bytes);
    reply.payload = wire_writer_take(&bytes);
    deliver(world->refresh.to, reply);
    wire_writer_free(&bytes);
    wire_seats_free(&summary.managers);
}

static const char *address_of_manager(const struct client_core *core, wire_replica number)
{
    const struct client_managers *list = client_core_managers(core);
    return list->places[client_managers_place(list, number)].address;
}

TEST(test_idle_client_asks_a_server_seldom_and_the_managers_never)
{
    connect_client(3);
    world_pass(world, 100 * CLIENT_REFRESH_IDLE);
    ck_assert_uint_eq(world->refreshes, 100);
    ck_assert_uint_eq(world->send_count + world->status_asks, 0);
}

TEST(test_eager_client_follows_its_cluster_without_a_call)
{
    world = world_new_with(1, 3, (struct client_core_config){.is_eager = true});
    world_until_send(world);
    world_give_map(world);
    world_pass(world, CLIENT_REFRESH_IDLE);
    ck_assert_uint_eq(world->refreshes, 1);
}

TEST(test_busy_client_asks_each_second)
{
    connect_client(3);
    for (int i = 0; i < 100; i++) {
        finish_get(world_call(world, WIRE_KV_GET, "k", NULL));
        world_pass(world, CLIENT_REFRESH_BUSY / 10);
    }
    ck_assert_uint_eq(world->refreshes, 10);
}

TEST(test_broken_connection_quickens_an_idle_client_for_a_while)
{
    connect_client(3);
    world_pass(world, CLIENT_REFRESH_IDLE / 2);
    world->refreshes = 0;
    world_lose(world, sent.to);
    world_pass(world, 100 * CLIENT_REFRESH_IDLE);
    ck_assert_uint_gt(world->refreshes, 120);
    ck_assert_uint_lt(world->refreshes, 140);
}

TEST(test_summary_names_moved_managers_and_each_new_digest_brings_one_shape)
{
    connect_client(3);
    world->ignores_refreshes = true;
    world_pass(world, CLIENT_REFRESH_BUSY);
    tell_move(1);
    ck_assert_str_eq(address_of_manager(world->core, 0), "moved:1");
    world_give_map(world);
    world_pass(world, CLIENT_REFRESH_BUSY);
    tell_move(1);
    world_pass(world, CLIENT_REFRESH_BUSY);
    world_expect_nothing(world);
}

TEST(test_given_addresses_outlast_any_number_of_moves)
{
    connect_client(5);
    world->ignores_refreshes = true;
    world_pass(world, CLIENT_REFRESH_BUSY);
    for (uint32_t moves = 1; moves < 40; moves++)
        tell_move(moves);
    ck_assert_str_eq(address_of_manager(world->core, 0), "moved:39");
    ck_assert_str_eq(client_core_managers(world->core)->places[0].address, "a:1");
}

TEST_LOOP(test_managers_are_asked_if_servers_are_silent_or_released, 0, 2)
{
    connect_client(3);
    world->ignores_refreshes = true;
    for (int i = 0; i < 50 && world->send_count == 0; i++) {
        world_pass(world, CLIENT_REFRESH_BUSY);
        if (_i == 1)
            deliver(world->refresh.to,
                    reply_from(WORLD_CLUSTER, &world->refresh, WIRE_STATUS_MALFORMED));
    }
    ck_assert_uint_gt(world->send_count, 0);
    ck_assert_uint_eq(world->sends[0].to.group, WIRE_GROUP_MANAGERS);
    ck_assert_int_lt(world->now, (_i == 0 ? 4 : 45) * WIRE_SECOND);
}

/* --- several cores ---------------------------------------------------------------------------- */

static void sync_with(struct client_cache *cache, struct client_cache_mark *mark, struct world *one)
{
    one->now = world->now;
    client_cache_sync(cache, mark, one->core, one->now, &one->out);
    world_carry_out(one);
}

TEST(test_second_core_needs_no_manager_and_follows_the_first)
{
    struct client_cache *cache = client_cache_new();
    struct client_cache_mark marks[2] = {{0}};
    struct world *second = world_new(1, 1);
    connect_client(1);
    sync_with(cache, &marks[0], world);
    sync_with(cache, &marks[1], second);
    ck_assert_uint_eq(client_core_shape(second->core)->map.cluster, WORLD_CLUSTER);
    ck_assert_int_eq(client_core_deadline(second->core), WIRE_NEVER);
    world->now += WIRE_SECOND / 2;
    finish_get(world_call(world, WIRE_KV_GET, "k", NULL));
    sync_with(cache, &marks[0], world);
    sync_with(cache, &marks[1], second);
    ck_assert_int_eq(client_core_home(second->core)->served, world->now);
    world_call(world, WIRE_KV_GET, "k", NULL);
    ck_assert(lead_to(OTHER, restored_from(WORLD_CLUSTER), 5 * WIRE_SECOND));
    sync_with(cache, &marks[0], world);
    sync_with(cache, &marks[1], second);
    ck_assert_uint_eq(client_core_shape(second->core)->map.cluster, OTHER);
    world_free(second);
    client_cache_unref(&cache);
}

TEST(test_cores_that_reach_two_clusters_at_once_keep_the_first)
{
    struct client_cache *cache = client_cache_new();
    struct client_cache_mark marks[2] = {{0}};
    connect_client(1);
    sync_with(cache, &marks[0], world);
    struct world *first = world;
    world = world_new(1, 1);
    world_call(world, WIRE_KV_GET, "k", NULL);
    ck_assert(lead_to(OTHER, NO_ORIGIN, WIRE_SECOND));
    sync_with(cache, &marks[1], world);
    sync_with(cache, &marks[0], first);
    ck_assert_uint_eq(client_core_shape(world->core)->map.cluster, WORLD_CLUSTER);
    ck_assert_uint_eq(client_core_shape(first->core)->map.cluster, WORLD_CLUSTER);
    world_free(first);
    client_cache_unref(&cache);
}
