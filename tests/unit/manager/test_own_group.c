/* Orders and steps that change the number of managers. The stand founds three. */
#include <stdio.h>

#include "tests/unit/manager/shape_stand.h"
#include "tests/unit/support/test.h"

static void setup(void)
{
    features = WIRE_FEATURES_KNOWN;
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
}

static struct wire_seat *name_manager(wire_replica replica)
{
    struct wire_seat *seat = name_seat(WIRE_GROUP_MANAGERS, replica);
    snprintf(seat->api, sizeof seat->api, "m%u:1", replica);
    return seat;
}

static enum wire_shape_verdict order_at(uint64_t version, uint8_t managers)
{
    enum wire_shape_verdict verdict = call_shape((struct wire_shape_call){
        .op = WIRE_SHAPE_MANAGERS, .orders = version, .replicas = managers, .seats = named});
    wire_seats_free(&named);
    return verdict;
}

static void grow_to_five(void)
{
    name_manager(3);
    name_manager(4);
    ck_assert_int_eq(order_at(shape.managers.version, 5), WIRE_SHAPE_OK);
}

static struct wire_plan step(enum wire_electorate_op op, struct wire_electorate about)
{
    const struct wire_electorate_call call = {
        .op = op, .partition = WIRE_GROUP_MANAGERS, .electorate = about};
    struct wire_plan_answer answered;
    wire_writer_clear(&body);
    wire_electorate_call_encode(&call, &body);
    ck_assert_int_eq(wire_plan_answer_decode(run_at(0), &answered), WIRE_OK);
    partitions_in_use();
    return answered.plan;
}

TEST_CASE("manager", "own_group", .setup = setup, .teardown = teardown);

TEST(test_order_needs_free_addresses_for_exactly_the_new_managers)
{
    ck_assert_int_eq(order_at(0, 4), WIRE_SHAPE_ILLEGAL);
    name_manager(3);
    ck_assert(order_at(0, 5) == WIRE_SHAPE_MISSING && answer.replica == 4);
    name_manager(3);
    ck_assert_int_eq(order_at(0, 3), WIRE_SHAPE_SURPLUS);
    name_manager(1);
    ck_assert_int_eq(order_at(0, 3), WIRE_SHAPE_ELSEWHERE);
    name_manager(3);
    strcpy(name_manager(4)->api, "s0-0:1");
    ck_assert_int_eq(order_at(0, 5), WIRE_SHAPE_TAKEN);
    ck_assert(shape.managers.version == 0 && shape.seats.count == 0 && figure("map.managers") == 3);
}

TEST(test_order_leaves_the_servers_and_their_clients_alone)
{
    grow_to_five();
    ck_assert(figure("map.managers") == 5 && shape.orders == 0);
}

TEST(test_order_changes_nothing_before_its_feature_is_in_use)
{
    struct wire_writer out = {0};
    const struct smr_moment moment = {.features = features & ~(uint64_t)WIRE_FEATURE_MANAGERS};
    wire_writer_clear(&body);
    wire_shape_call_encode(&(struct wire_shape_call){.op = WIRE_SHAPE_MANAGERS, .replicas = 1},
                           &body);
    ck_assert_int_eq(machine.ops->apply(machine.self, &moment, wire_writer_span(&body), &out),
                     WIRE_STATUS_MALFORMED);
    wire_writer_free(&out);
}

TEST(test_late_copies_undo_nothing)
{
    grow_to_five();
    ck_assert_int_eq(order_at(1, 3), WIRE_SHAPE_OK);
    name_manager(3);
    name_manager(4);
    ck_assert_int_eq(order_at(0, 5), WIRE_SHAPE_STALE);
    struct wire_plan plan = step(WIRE_ELECTORATE_BEGIN, (struct wire_electorate){1, 5, 3, {0}});
    ck_assert(plan.electorate.number == 0 && plan.seats == 3);
}

TEST(test_settle_names_the_disks_and_retire_frees_the_addresses)
{
    grow_to_five();
    step(WIRE_ELECTORATE_BEGIN, (struct wire_electorate){1, 5, 3, {1, 1, 1, 2, 2}});
    struct wire_plan plan =
        step(WIRE_ELECTORATE_SETTLE, (struct wire_electorate){1, 5, 3, {1, 1, 7, 2, 2}});
    ck_assert(plan.electorate.before == 0 && plan.electorate.disks[2] == 7);
    ck_assert_int_eq(order_at(shape.managers.version, 1), WIRE_SHAPE_OK);
    const struct wire_electorate next = {2, 1, 5, {0}};
    ck_assert_uint_eq(step(WIRE_ELECTORATE_BEGIN, next).electorate.disks[2], 7);
    ck_assert_uint_eq(step(WIRE_ELECTORATE_SETTLE, next).seats, 5);
    ck_assert_str_eq(wire_seats_find(&shape.seats, WIRE_GROUP_MANAGERS, 4)->api, "m4:1");
    ck_assert_uint_eq(step(WIRE_ELECTORATE_RETIRE, next).seats, 1);
    ck_assert_str_eq(wire_seats_find(&shape.seats, WIRE_GROUP_MANAGERS, 4)->api, "");
}
