/* The electorates of a partition, as the managers keep them. */
#include <stdio.h>

#include "manager/electorates.h"
#include "tests/unit/support/test.h"

enum { CLUSTER = 11 };

static struct shape shape;

static struct wire_birth *disk(wire_replica replica)
{
    return &shape.all.map.servers[replica].birth;
}

/* One partition, whose first disks are registered. */
static void found(uint8_t replicas, enum wire_protocol protocol)
{
    struct wire_map_server servers[WIRE_REPLICA_COUNT_MAX] = {0};
    const struct wire_map map = {CLUSTER, replicas, protocol, replicas, servers};
    for (wire_replica i = 0; i < replicas; i++) {
        snprintf(servers[i].address, sizeof servers[i].address, "s%u:1", i);
        servers[i].birth = (struct wire_birth){1, 1};
    }
    shape_found(&shape, &map, false);
}

static void teardown(void)
{
    shape_free(&shape);
}

/* New seats register their first disks. */
static void wish(uint8_t replicas)
{
    struct wire_shape_call call = {
        .op = WIRE_SHAPE_RESHAPE, .orders = shape.all.orders, .replicas = replicas};
    uint8_t known = shape.all.map.server_rf;
    for (wire_replica i = known; i < replicas; i++) {
        struct wire_seat seat = {.replica = i};
        snprintf(seat.api, sizeof seat.api, "s%u:1", i);
        snprintf(seat.p2p, sizeof seat.p2p, "s%u:2", i);
        wire_seats_put(&call.seats, &seat);
    }
    ck_assert_int_eq(shape_order(&shape, &call).verdict, WIRE_SHAPE_OK);
    wire_shape_call_free(&call);
    for (wire_replica i = known; i < replicas; i++)
        *disk(i) = (struct wire_birth){1, 1};
}

/* The leader has seen first disks in all seats. */
static struct wire_plan step(enum wire_electorate_op op, uint32_t number, uint8_t voters)
{
    const struct wire_electorate_call call = {
        op, CLUSTER, 0, {number, voters, 0, {1, 1, 1, 1, 1, 1, 1, 1, 1}}, 0};
    return electorates_run(&shape, &call).plan;
}

static void assert_plan(struct wire_plan plan, uint32_t number, uint8_t voters, uint8_t before,
                        uint8_t seats)
{
    ck_assert_uint_eq(plan.electorate.number, number);
    ck_assert_uint_eq(plan.electorate.voters, voters);
    ck_assert_uint_eq(plan.electorate.before, before);
    ck_assert_uint_eq(plan.seats, seats);
    ck_assert_uint_eq(shape_replicas(&shape), seats);
}

TEST_CASE("electorates", "electorates", .teardown = teardown);

TEST(test_seats_stay_in_use_until_they_retire_and_late_commands_change_nothing)
{
    found(5, WIRE_PROTOCOL_RAFT);
    assert_plan(step(WIRE_ELECTORATE_BEGIN, 1, 3), 0, 5, 0, 5);
    wish(3);
    assert_plan(step(WIRE_ELECTORATE_BEGIN, 2, 3), 0, 5, 0, 5);
    assert_plan(step(WIRE_ELECTORATE_BEGIN, 1, 3), 1, 3, 5, 5);
    assert_plan(step(WIRE_ELECTORATE_SETTLE, 0, 5), 1, 3, 5, 5);
    assert_plan(step(WIRE_ELECTORATE_SETTLE, 1, 3), 1, 3, 0, 5);
    assert_plan(step(WIRE_ELECTORATE_RETIRE, 0, 5), 1, 3, 0, 5);
    assert_plan(step(WIRE_ELECTORATE_RETIRE, 1, 3), 1, 3, 0, 3);
    assert_plan(step(WIRE_ELECTORATE_SETTLE, 1, 3), 1, 3, 0, 3);
    assert_plan(step(WIRE_ELECTORATE_BEGIN, 1, 3), 1, 3, 0, 3);
}

TEST(test_next_change_waits_until_the_last_is_settled)
{
    found(3, WIRE_PROTOCOL_MULTIPAXOS);
    wish(5);
    step(WIRE_ELECTORATE_BEGIN, 1, 5);
    wish(1);
    assert_plan(step(WIRE_ELECTORATE_BEGIN, 2, 1), 1, 5, 3, 5);
    step(WIRE_ELECTORATE_SETTLE, 1, 5);
    assert_plan(step(WIRE_ELECTORATE_BEGIN, 2, 1), 2, 1, 5, 5);
}

TEST(test_change_needs_the_registered_disks_of_its_voters_and_names_all)
{
    found(5, WIRE_PROTOCOL_MULTIPAXOS);
    wish(3);
    disk(2)->generation = disk(4)->generation = 2;
    assert_plan(step(WIRE_ELECTORATE_BEGIN, 1, 3), 0, 5, 0, 5);
    disk(2)->generation = 1;
    ck_assert_uint_eq(step(WIRE_ELECTORATE_BEGIN, 1, 3).electorate.disks[4], 2);
}

TEST(test_new_disk_waits_while_a_change_is_not_settled_and_while_seats_follow_an_only_voter)
{
    found(1, WIRE_PROTOCOL_MULTIPAXOS);
    ck_assert(electorates_spare(&shape, 0, 0));
    wish(3);
    ck_assert(!electorates_spare(&shape, 0, 0) && electorates_spare(&shape, 0, 1));
    step(WIRE_ELECTORATE_BEGIN, 1, 3);
    ck_assert(!electorates_spare(&shape, 0, 1));
    step(WIRE_ELECTORATE_SETTLE, 1, 3);
    ck_assert(electorates_spare(&shape, 0, 0) && electorates_spare(&shape, 0, 1));
}

TEST(test_only_voter_that_begins_anew_puts_the_other_disks_out_of_date)
{
    found(1, WIRE_PROTOCOL_MULTIPAXOS);
    wish(3);
    wish(1);
    disk(0)->generation = 2;
    electorates_note_new_disk(&shape, 0, 0);
    struct wire_plan plan = step(WIRE_ELECTORATE_ASK, 0, 0);
    assert_plan(plan, 1, 1, 0, 1);
    ck_assert(disk(2)->generation == 2 && plan.electorate.disks[2] == 2);
}

static bool spares(wire_replica replica, uint32_t stamp)
{
    return electorates_spare_only_voter(
        &shape, &(struct wire_map_call){.replica = replica, .stamp = stamp});
}

TEST(test_only_a_leader_that_knows_an_only_voters_new_disk_settles_the_change)
{
    const struct wire_electorate_call settle = {
        WIRE_ELECTORATE_SETTLE, CLUSTER, 0, {1, 1, 3, {2}}, 0};
    found(3, WIRE_PROTOCOL_MULTIPAXOS);
    wish(1);
    step(WIRE_ELECTORATE_BEGIN, 1, 1);
    ck_assert(spares(0, 1) && !spares(1, 1) && !electorates_spare(&shape, 0, 0));
    disk(0)->generation = 2;
    electorates_note_new_disk(&shape, 0, 0);
    assert_plan(step(WIRE_ELECTORATE_SETTLE, 1, 1), 1, 1, 3, 3);
    ck_assert_uint_eq(electorates_run(&shape, &settle).plan.electorate.disks[0], 2);
    ck_assert(!spares(0, 1));
}

TEST(test_only_voter_that_begins_anew_retires_the_other_seats)
{
    found(3, WIRE_PROTOCOL_MULTIPAXOS);
    wish(1);
    step(WIRE_ELECTORATE_BEGIN, 1, 1);
    step(WIRE_ELECTORATE_SETTLE, 1, 1);
    wish(3);
    ck_assert(!spares(0, 2));
    wish(1);
    ck_assert(spares(0, 2));
    disk(0)->generation = 2;
    electorates_note_new_disk(&shape, 0, 0);
    assert_plan(step(WIRE_ELECTORATE_ASK, 0, 0), 2, 1, 0, 1);
}

TEST(test_electorate_of_a_chain_follows_the_wish_and_then_the_members)
{
    struct wire_chain chain = {.epoch = 1,
                               .count = 3,
                               .members = {{0, .whole = true}, {1, .whole = true}, {.replica = 2}}};
    const struct chains chains = {.count = 1, .chains = &chain};
    found(1, WIRE_PROTOCOL_CHAIN);
    wish(3);
    electorates_follow_chains(&shape, &chains);
    assert_plan(step(WIRE_ELECTORATE_SETTLE, 1, 3), 1, 3, 1, 3);
    wish(1);
    electorates_follow_chains(&shape, &chains);
    assert_plan(step(WIRE_ELECTORATE_ASK, 0, 0), 2, 1, 3, 3);
    chain.count = 1;
    electorates_follow_chains(&shape, &chains);
    assert_plan(step(WIRE_ELECTORATE_ASK, 0, 0), 2, 1, 0, 1);
}

TEST(test_another_cluster_or_partition_has_no_plan)
{
    found(3, WIRE_PROTOCOL_MULTIPAXOS);
    const struct wire_electorate_call calls[] = {
        {WIRE_ELECTORATE_ASK, CLUSTER + 1, 0, {0}, 0},
        {WIRE_ELECTORATE_SETTLE, CLUSTER, UINT32_MAX, {0}, 0}};
    for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++)
        ck_assert_uint_eq(electorates_run(&shape, &calls[i]).cluster, 0);
}

TEST(test_checkpoint_keeps_a_change_that_is_under_way)
{
    struct wire_writer out = {0};
    found(5, WIRE_PROTOCOL_MULTIPAXOS);
    wish(3);
    step(WIRE_ELECTORATE_BEGIN, 1, 3);
    step(WIRE_ELECTORATE_SETTLE, 1, 3);
    shape_encode(&shape, &out);
    shape_free(&shape);
    found(5, WIRE_PROTOCOL_MULTIPAXOS);
    struct wire_reader in = wire_reader_of(wire_writer_span(&out));
    ck_assert(shape_decode(&shape, &in));
    assert_plan(step(WIRE_ELECTORATE_ASK, 0, 0), 1, 3, 0, 5);
    wire_writer_free(&out);
}
