/* The life cycles of partitions, as the managers' state machine logs them. */
#include "manager/shape.h"
#include "tests/unit/manager/shape_stand.h"
#include "tests/unit/support/test.h"
#include "wire/base/random.h"

enum { PARTITIONS_MAX = 4, RANDOM_STEPS = 250, DISK = 1000 /* later than all bygone ones */ };

static void setup(void)
{
    features = WIRE_FEATURES_KNOWN;
    caller_disk = DISK;
}

static enum wire_stage stage(uint32_t partition)
{
    partitions_in_use();
    return (enum wire_stage)shape.lifecycles[partition].stage;
}

static struct wire_errand errand_now(uint32_t partition)
{
    return errand_of(WIRE_SHAPE_ERRAND, partition, 0, false);
}

static void report(uint32_t partition, const struct wire_fences *fences)
{
    const struct wire_shape_call call = {.op = WIRE_SHAPE_FENCED,
                                         .cluster = CLUSTER,
                                         .partition = partition,
                                         .generation = caller_disk,
                                         .fences = *fences};
    wire_shape_call_encode(&call, &body);
    run_at(0);
}

/* As a mover does, whose partition holds no locks. */
static void fence(uint32_t partition)
{
    struct wire_errand errand = errand_now(partition);
    if (errand.must_fence)
        report(partition, &errand.fences);
}

static void fence_all(void)
{
    for (uint32_t i = partitions_in_use(); i-- > 0;)
        fence(i);
}

static void resize(uint32_t partitions)
{
    wish(partitions);
    fence_all();
    move_all();
    fence_all();
}

static void step_electorate(enum wire_electorate_op op, uint32_t partition,
                            wire_incarnation incarnation, struct wire_electorate about)
{
    const struct wire_electorate_call call = {op, CLUSTER, partition, about, incarnation};
    wire_electorate_call_encode(&call, &body);
    run_at(0);
}

static enum wire_map_verdict join(uint32_t partition, wire_replica replica,
                                  wire_incarnation incarnation)
{
    uint32_t seats;
    return call_map((struct wire_map_call){.op = WIRE_MAP_REGISTER,
                                           .partition = partition,
                                           .replica = replica,
                                           .birth = {shape.bygone[partition] + 1, 5},
                                           .incarnation = incarnation},
                    &seats);
}

static struct wire_plan plan_of(uint32_t partition)
{
    return shape_plan(map_machine_shape(machine), partition);
}

/* As the leader of that partition does. */
static void follow_plan(uint32_t partition, wire_incarnation incarnation)
{
    struct wire_plan plan = plan_of(partition);
    struct wire_electorate next = {.number = plan.electorate.number + 1, .voters = plan.wish};
    if (plan.wish == plan.electorate.voters)
        return;
    for (wire_replica i = 0; i < plan.wish; i++) {
        join(partition, i, shape.lifecycles[partition].incarnation);
        next.disks[i] = shape.bygone[partition] + 1;
    }
    next.before = plan.electorate.voters;
    step_electorate(WIRE_ELECTORATE_BEGIN, partition, incarnation, next);
    step_electorate(WIRE_ELECTORATE_SETTLE, partition, incarnation, next);
    step_electorate(WIRE_ELECTORATE_RETIRE, partition, incarnation, next);
}

static void follow_plans(void)
{
    for (uint32_t i = partitions_in_use(); i-- > 0;)
        follow_plan(i, shape.lifecycles[i].incarnation);
}

static void set_replicas(uint8_t replicas)
{
    ck_assert_int_eq(order((struct wire_shape_call){.replicas = replicas}), WIRE_SHAPE_OK);
    follow_plans();
    partitions_in_use();
    ck_assert_uint_eq(shape.map.server_rf, replicas);
}

TEST_CASE("lifecycle", "lifecycle", .setup = setup, .teardown = teardown, .timeout_s = 120);

TEST(test_partition_goes_through_all_stages_and_returns_as_another_incarnation)
{
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    ck_assert(stage(1) == WIRE_STAGE_SERVING && stage(2) == WIRE_STAGE_UNUSED);
    for (wire_incarnation incarnation = 1; incarnation <= 2; incarnation++) {
        name_partition(2);
        wish(3);
        ck_assert(stage(2) == WIRE_STAGE_STARTING && claim(2).id == 0);
        ck_assert_uint_eq(shape.lifecycles[2].incarnation, incarnation);
        ck_assert_int_eq(join(2, 0, incarnation - 1), WIRE_MAP_STRANGER);
        ck_assert_int_eq(join(2, 0, incarnation), WIRE_MAP_OK);
        fence(2);
        ck_assert(stage(2) == WIRE_STAGE_SERVING && !errand_now(2).must_fence);
        move_all();
        wish(2);
        ck_assert_int_eq(stage(2), WIRE_STAGE_DRAINING);
        move_all();
        ck_assert(stage(2) == WIRE_STAGE_RETIRING && shape.lifecycles[2].awaited == 0);
        ck_assert_uint_eq(errand_now(0).fences.below[2], incarnation + 1);
        fence(0);
        ck_assert(stage(2) == WIRE_STAGE_RETIRING && shape.lifecycles[2].awaited == 1);
        fence(1);
        ck_assert_int_eq(stage(2), WIRE_STAGE_ABSENT);
    }
}

TEST(test_partition_that_holds_a_lock_keeps_only_its_coordinator_from_retiring)
{
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    name_partition(2);
    resize(3);
    wish(1);
    move_all();
    struct wire_fences fences = errand_now(0).fences;
    fences.below[1] = 0;
    report(0, &fences);
    ck_assert(stage(1) == WIRE_STAGE_RETIRING && stage(2) == WIRE_STAGE_ABSENT);
    ck_assert(errand_now(0).must_fence);
    refused((struct wire_shape_call){.partitions = 2}, WIRE_SHAPE_UNDER_WAY, 1, 0);
    fence(0);
    wish(2);
}

static enum wire_seat_verdict replace_at(const char *address)
{
    struct wire_seat_call call = {WIRE_SEAT_MOVE, {.p2p = "new:2"}};
    struct wire_seats listed;
    enum wire_seat_verdict verdict;
    memcpy(call.seat.api, address, strlen(address) + 1);
    wire_seat_call_encode(&call, &body);
    ck_assert_int_eq(wire_seat_answer_decode(run_at(0), &verdict, &listed), WIRE_OK);
    wire_seats_free(&listed);
    return verdict;
}

/* The new server could not start there, and the partition may retire only with its vote. */
TEST_LOOP(test_retiring_partition_keeps_its_addresses_until_it_is_absent, 0, 2)
{
    const char *address = _i == 0 ? "s2-1:1" : "s2-1:2";
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    name_partition(2);
    resize(3);
    wish(1);
    move_all();
    ck_assert_int_eq(replace_at(address), WIRE_SEAT_TAKEN);
    name_seat(0, 3);
    memcpy(name_seat(0, 4)->api, address, strlen(address) + 1);
    refused((struct wire_shape_call){.replicas = 5}, WIRE_SHAPE_TAKEN, 0, 4);
    fence(0);
    ck_assert_int_eq(replace_at(address), WIRE_SEAT_OK);
}

TEST(test_late_reports_neither_retire_nor_start_a_later_incarnation)
{
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    wish(1);
    move_all();
    const struct wire_fences first = errand_now(0).fences;
    fence(0);
    resize(2);
    wish(1);
    move_all();
    report(0, &first);
    ck_assert_int_eq(stage(1), WIRE_STAGE_RETIRING);
    fence(0);
    wish(2);
    report(1, &first);
    ck_assert_int_eq(stage(1), WIRE_STAGE_STARTING);
}

TEST(test_errand_names_the_partitions_that_can_hold_no_lock)
{
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    name_partition(2);
    wish(3);
    fence(2);
    ck_assert_uint_eq(errand_now(0).empty.bits[0], 1 << 2);
    claim(2); /* it may own the slots before the table says so */
    ck_assert_uint_eq(errand_now(0).empty.bits[0], 0);
    move_all();
    resize(1);
    ck_assert_uint_eq(errand_now(0).empty.bits[0], 1 << 1 | 1 << 2);
}

TEST(test_chain_gets_no_slots_before_it_has_all_members)
{
    found(WIRE_PROTOCOL_CHAIN, false);
    name_partition(2);
    wish(3);
    for (wire_replica i = 0; i < 3; i++)
        join(2, i, 1);
    struct wire_chain_call call = {.op = WIRE_CHAIN_CHANGE, .partition = 2, .add = 3};
    wire_chain_call_encode(&call, &body);
    run_at(0);
    struct wire_errand errand = errand_now(2);
    report(2, &errand.fences);
    ck_assert(!errand.must_fence && stage(2) == WIRE_STAGE_STARTING);
    call = (struct wire_chain_call){.op = WIRE_CHAIN_CHANGE, .partition = 2, .epoch = 1, .add = 4};
    wire_chain_call_encode(&call, &body);
    run_at(0);
    call =
        (struct wire_chain_call){.op = WIRE_CHAIN_WHOLE, .partition = 2, .epoch = 2, .replica = 2};
    wire_chain_call_encode(&call, &body);
    run_at(0);
    fence(2);
    ck_assert_int_eq(stage(2), WIRE_STAGE_SERVING);
}

TEST(test_returning_chain_takes_no_seat_whose_disk_is_of_its_earlier_incarnation)
{
    found(WIRE_PROTOCOL_CHAIN, false);
    name_partition(2);
    wish(3);
    join(2, 0, 1);
    resize(2);
    wish(3);
    ck_assert_int_eq(join(2, 1, 2), WIRE_MAP_OK);
    wire_chain_call_encode(
        &(struct wire_chain_call){.op = WIRE_CHAIN_CHANGE, .partition = 2, .add = 3}, &body);
    run_at(0);
    const struct wire_chain *chain = map_machine_chain(machine, 2);
    ck_assert(chain->count == 1 && chain->members[0].replica == 1);
}

TEST(test_partition_returns_with_the_present_number_of_replicas)
{
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    resize(1);
    set_replicas(1);
    name_seat(2, 0);
    wish(3);
    ck_assert(shape.map.server_rf == 1 && plan_of(1).electorate.voters == 1);
    resize(1);
    set_replicas(3);
    refused((struct wire_shape_call){.partitions = 3}, WIRE_SHAPE_MISSING, 2, 1);
}

TEST(test_partition_does_not_return_without_addresses_for_its_peers)
{
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    set_replicas(1);
    name_seat(2, 0)->p2p[0] = '\0';
    resize(3);
    resize(2);
    set_replicas(3);
    name_seat(2, 1);
    name_seat(2, 2);
    refused((struct wire_shape_call){.partitions = 3}, WIRE_SHAPE_MISSING, 2, 0);
}

TEST(test_earlier_incarnation_changes_no_electorate)
{
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    resize(1);
    resize(2);
    ck_assert_int_eq(order((struct wire_shape_call){.replicas = 1}), WIRE_SHAPE_OK);
    follow_plan(1, 0);
    ck_assert_uint_eq(plan_of(1).electorate.voters, 3);
    follow_plan(1, 1);
    ck_assert_uint_eq(plan_of(1).electorate.voters, 1);
}

TEST(test_order_that_made_the_map_of_older_managers_unreadable_is_refused)
{
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    features = WIRE_FEATURES_FORMAT_6;
    wish(1);
    move_all();
    set_replicas(1);
    name_seat(2, 0);
    wire_shape_call_encode(
        &(struct wire_shape_call){
            .op = WIRE_SHAPE_RESHAPE, .orders = shape.orders, .partitions = 3, .seats = named},
        &body);
    wire_seats_free(&named);
    features = WIRE_FEATURES_KNOWN;
    struct wire_shape read = {0};
    ck_assert_int_eq(wire_shape_answer_decode(run_at(0), &answer, &read), WIRE_OK);
    ck_assert(answer.verdict == WIRE_SHAPE_UNDER_WAY && read.wished_partitions == 1);
    wire_shape_free(&read);
}

/* --- clusters that older managers have resized ------------------------------------------------ */

TEST(test_partition_that_older_managers_emptied_retires)
{
    features = WIRE_FEATURES_FORMAT_6;
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    ck_assert(!errand_now(0).must_fence);
    wish(1);
    move_all();
    struct wire_errand errand = errand_now(0);
    ck_assert(stage(1) == WIRE_STAGE_RETIRING && errand.must_fence);
    ck_assert(wire_fences_are_none(&errand.fences)); /* it could still return as it is */
    features = WIRE_FEATURES_KNOWN;
    fence(0);
    ck_assert_int_eq(stage(1), WIRE_STAGE_RETIRING);
    fence(0);
    ck_assert_int_eq(stage(1), WIRE_STAGE_ABSENT);
}

TEST(test_partition_that_older_managers_took_back_with_other_voters_gets_no_slots)
{
    features = WIRE_FEATURES_FORMAT_6;
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    join(1, 0, 0);
    wish(1);
    move_all();
    set_replicas(1);
    wish(2);
    features = WIRE_FEATURES_KNOWN;
    ck_assert_uint_eq(claim(1).id, 0);
    follow_plan(1, 0);
    ck_assert_uint_ne(claim(1).id, 0);
}

TEST(test_order_that_older_managers_could_not_undo_is_undone)
{
    features = WIRE_FEATURES_FORMAT_6;
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    join(1, 0, 0);
    wish(1);
    move_all();
    set_replicas(1);
    wish(2);
    refused((struct wire_shape_call){.partitions = 1}, WIRE_SHAPE_UNDER_WAY, 0, 0);
    features = WIRE_FEATURES_KNOWN;
    resize(1);
    ck_assert(stage(1) == WIRE_STAGE_ABSENT && shape.map.server_rf == 1);
}

/* --- any orders ------------------------------------------------------------------------------- */

static struct wire_fences logged[PARTITIONS_MAX]; /* by partition: what its log has */

static void order_something(struct wire_random *random)
{
    struct wire_shape_call call = {0};
    if (wire_random_below(random, 3) == 0)
        call.replicas = (uint8_t)(1 + 2 * wire_random_below(random, 3));
    else
        call.partitions = 1 + (uint32_t)wire_random_below(random, PARTITIONS_MAX);
    uint32_t partitions = call.partitions != 0 ? call.partitions : shape.wished_partitions;
    uint32_t replicas = call.replicas != 0 ? call.replicas : shape.wished_replicas;
    for (uint32_t i = 0; i < partitions * replicas; i++) {
        if (wire_random_below(random, 20) != 0)
            name_seat(i / replicas, (wire_replica)(i % replicas));
    }
    order(call);
}

static void do_something(struct wire_random *random)
{
    uint32_t partition = (uint32_t)wire_random_below(random, partitions_in_use());
    struct wire_errand errand = errand_now(partition);
    uint64_t choice = wire_random_below(random, 8);
    if (choice == 0)
        order_something(random);
    else if (choice == 1)
        follow_plan(partition, shape.lifecycles[partition].incarnation);
    else if (choice == 2 && errand.must_fence)
        logged[partition] = errand.fences;
    else if (choice <= 4)
        report(partition, &logged[partition]);
    else if (choice == 5)
        claim(partition);
    else
        errand_of(WIRE_SHAPE_MOVED, partition, errand.migration.id,
                  wire_random_below(random, 4) != 0);
}

/* A partition that has or gets slots has logged the fence against each ended incarnation. */
static void check_fences(uint32_t holder)
{
    for (uint32_t i = 0; i < PARTITIONS_MAX; i++) {
        const struct wire_lifecycle *other = &shape.lifecycles[i];
        int ended = other->incarnation + (other->stage == WIRE_STAGE_ABSENT);
        bool was_founded = i < shape.founded_partitions;
        if (i != holder && ended > !was_founded)
            ck_assert_int_ge(logged[holder].below[i], ended);
    }
}

static void check_shape(void)
{
    uint32_t count = partitions_in_use();
    for (uint32_t i = 0; i < count; i++) {
        struct wire_slots owned;
        const struct wire_migration *move = wire_shape_claim(&shape, i);
        enum wire_stage now = (enum wire_stage)shape.lifecycles[i].stage;
        wire_table_slots(&shape.table, i, &owned);
        if (now == WIRE_STAGE_STARTING && move == NULL && wire_slots_count(&owned) == 0)
            continue;
        ck_assert(now == WIRE_STAGE_SERVING || now == WIRE_STAGE_DRAINING);
        check_fences(i);
        if (move != NULL)
            ck_assert_uint_eq(plan_of(i).electorate.voters, shape.wished_replicas);
    }
}

/* Each answer decodes, and once all servers do their work, each order ends. */
TEST_LOOP(test_any_orders_keep_the_rules_and_end, 0, 12)
{
    struct wire_random random = {.state = (uint64_t)_i + 1};
    memset(logged, 0, sizeof logged);
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    for (int step = 0; step < RANDOM_STEPS; step++) {
        do_something(&random);
        check_shape();
    }
    follow_plans();
    fence_all();
    move_all();
    fence_all();
    ck_assert_uint_eq(partitions_in_use(), shape.wished_partitions);
    for (uint32_t i = 0; i < PARTITIONS_MAX; i++) {
        enum wire_stage now = stage(i);
        ck_assert(i < shape.wished_partitions
                      ? now == WIRE_STAGE_SERVING
                      : now == WIRE_STAGE_ABSENT || now == WIRE_STAGE_UNUSED);
    }
}

TEST(test_registration_with_a_stamp_needs_its_feature)
{
    const struct smr_moment moment = {.slot = 1, .features = WIRE_FEATURES_FORMAT_10};
    const struct wire_map_call call = {.op = WIRE_MAP_REGISTER, .birth = {2, 1}, .stamp = 1};
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    wire_map_call_encode(&call, &body);
    ck_assert_uint_eq(machine.ops->describe(wire_writer_span(&body)).needs,
                      WIRE_FEATURE_ONLY_VOTER);
    ck_assert_int_eq(machine.ops->apply(machine.self, &moment, wire_writer_span(&body), &bytes),
                     WIRE_STATUS_MALFORMED);
}
