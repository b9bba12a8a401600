/* Other numbers of replicas and partitions, as the managers' state machine has them. Each command is
 * followed by a checkpoint, and a new machine goes on from that. */
#include <stdio.h>

#include "manager/map_machine.h"
#include "tests/unit/support/test.h"
#include "wire/feature.h"
#include "wire/shape.h"

enum { CLUSTER = 11, HOUR_MS = 3600 * 1000 };

static struct smr_machine machine;
static struct wire_map_call founding;   /* two partitions of three servers each */
static struct wire_shape shape;         /* of the last answer */
static struct wire_shape_answer answer; /* likewise */
static struct wire_seats named;         /* for the next RESHAPE */
static uint32_t caller_disk;            /* the generation of a server that claims a move */
static struct wire_writer body, bytes;  /* of the last call, and its answer */

static void fail_on_conflict(void *context, const struct wire_map *founded,
                             const struct wire_map *flags)
{
    (void)context, (void)founded, (void)flags;
    ck_abort_msg("the flags are held against another shape than the founded one");
}

static struct smr_machine new_machine(void)
{
    const struct map_flags flags = {.map = &founding.map, .conflict = fail_on_conflict};
    return map_machine_new(&flags);
}

static void restart(void)
{
    struct wire_writer part = {0};
    struct smr_machine next = new_machine();
    machine.ops->freeze(machine.self, &part);
    ck_assert(next.ops->restore(next.self, wire_writer_span(&part)));
    ck_assert_uint_eq(next.ops->digest(next.self), machine.ops->digest(machine.self));
    machine.ops->destroy(machine.self);
    machine = next;
    wire_writer_free(&part);
}

static struct span run_at(uint64_t time_ms)
{
    const struct smr_moment moment = {.slot = 1, .features = WIRE_FEATURES_KNOWN};
    struct span call = wire_writer_span(&body);
    wire_writer_clear(&bytes);
    if (machine.ops->classify(call) == SMR_BODY_QUERY) {
        ck_assert_int_eq(machine.ops->query(machine.self, time_ms, call, &bytes), WIRE_STATUS_OK);
    } else {
        ck_assert_int_eq(machine.ops->apply(machine.self, &moment, call, &bytes), WIRE_STATUS_OK);
        restart();
    }
    wire_writer_clear(&body);
    return wire_writer_span(&bytes);
}

/* *seats: how many the answer's map has. */
static enum wire_map_verdict call_map(struct wire_map_call call, uint32_t *seats)
{
    enum wire_map_verdict verdict;
    struct wire_map map;
    wire_map_call_encode(&call, &body);
    ck_assert_int_eq(wire_map_answer_decode(run_at(0), &verdict, &map), WIRE_OK);
    *seats = map.server_count;
    wire_map_free(&map);
    return verdict;
}

static enum wire_shape_verdict call_shape(struct wire_shape_call call)
{
    wire_shape_free(&shape);
    wire_shape_call_encode(&call, &body);
    ck_assert_int_eq(wire_shape_answer_decode(run_at(0), &answer, &shape), WIRE_OK);
    return answer.verdict;
}

static uint32_t partitions_in_use(void)
{
    ck_assert_int_eq(call_shape((struct wire_shape_call){.op = WIRE_SHAPE_GET}), WIRE_SHAPE_OK);
    return wire_map_partition_count(&shape.map);
}

static void found(enum wire_protocol protocol, bool has_tags)
{
    uint32_t seats;
    founding = (struct wire_map_call){.op = WIRE_MAP_FOUND, .has_tags = has_tags};
    founding.map =
        (struct wire_map){CLUSTER, 3, protocol, 6, wire_calloc(6, sizeof(struct wire_map_server))};
    for (unsigned i = 0; i < 6; i++)
        snprintf(founding.map.servers[i].address, WIRE_ADDRESS_TEXT_MAX, "s%u-%u:1", i / 3, i % 3);
    machine = new_machine();
    ck_assert_int_eq(call_shape((struct wire_shape_call){.op = WIRE_SHAPE_GET}),
                     WIRE_SHAPE_NOT_FOUNDED);
    ck_assert_int_eq(call_map(founding, &seats), WIRE_MAP_OK);
    ck_assert_uint_eq(partitions_in_use(), 2);
}

static void teardown(void)
{
    caller_disk = 0;
    machine.ops->destroy(machine.self);
    wire_map_call_free(&founding);
    wire_shape_free(&shape);
    wire_writer_free(&body);
    wire_writer_free(&bytes);
}

static struct wire_seat *name_seat(uint32_t partition, wire_replica replica)
{
    struct wire_seat seat = {.group = partition, .replica = replica};
    snprintf(seat.api, sizeof seat.api, "s%u-%u:1", partition, replica);
    snprintf(seat.p2p, sizeof seat.p2p, "s%u-%u:2", partition, replica);
    wire_seats_put(&named, &seat);
    return wire_seats_find(&named, partition, replica);
}

static void name_partition(uint32_t partition)
{
    for (wire_replica i = 0; i < 3; i++)
        name_seat(partition, i);
}

static enum wire_shape_verdict order(struct wire_shape_call call)
{
    call.op = WIRE_SHAPE_RESHAPE;
    call.orders += shape.orders;
    call.seats = named;
    enum wire_shape_verdict verdict = call_shape(call);
    wire_seats_free(&named);
    return verdict;
}

static void wish(uint32_t partitions)
{
    ck_assert_int_eq(order((struct wire_shape_call){.partitions = partitions}), WIRE_SHAPE_OK);
}

static struct wire_errand errand_of(enum wire_shape_op op, uint32_t partition, uint64_t id,
                                    bool is_owned)
{
    const struct wire_shape_call call = {.op = op,
                                         .cluster = CLUSTER,
                                         .partition = partition,
                                         .id = id,
                                         .is_owned = is_owned,
                                         .generation = caller_disk};
    struct wire_errand errand;
    wire_shape_call_encode(&call, &body);
    ck_assert_int_eq(wire_errand_answer_decode(run_at(0), &answer, &errand), WIRE_OK);
    return errand;
}

static struct wire_claim claim(uint32_t partition)
{
    return errand_of(WIRE_SHAPE_CLAIM, partition, 0, false).claim;
}

static void move_all(void)
{
    uint32_t count;
    for (uint32_t i = 0; (count = partitions_in_use()) > 0 && wire_shape_is_moving(&shape); i++) {
        uint32_t partition = i % count;
        ck_assert_uint_lt(i, 100);
        errand_of(WIRE_SHAPE_MOVED, partition, claim(partition).id, true);
    }
}

static enum wire_map_verdict register_disk(uint32_t partition, uint32_t generation, uint32_t *seats)
{
    return call_map((struct wire_map_call){.op = WIRE_MAP_REGISTER,
                                           .partition = partition,
                                           .birth = {generation, 100 + generation}},
                    seats);
}

static uint64_t figure(const char *name)
{
    struct wire_figure found;
    wire_writer_clear(&bytes);
    machine.ops->figures(machine.self, &bytes);
    ck_assert(wire_figure_find(wire_writer_span(&bytes), name, &found));
    return found.number;
}

TEST_CASE("shape", "shape", .teardown = teardown, .timeout_s = 60);

TEST(test_shape_stays_the_founded_one_for_released_programs)
{
    enum wire_seat_verdict verdict;
    struct wire_seats listed;
    uint32_t seats;
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    ck_assert_int_eq(register_disk(2, 1, &seats), WIRE_MAP_STRANGER);
    name_partition(2);
    wish(3);
    ck_assert_str_eq(wire_shape_address(&shape, 2, 1), "s2-1:1");
    ck_assert_str_eq(wire_seats_find(&shape.seats, 2, 1)->p2p, "s2-1:2");
    ck_assert(register_disk(2, 1, &seats) == WIRE_MAP_OK && seats == 9);
    ck_assert(register_disk(1, 1, &seats) == WIRE_MAP_OK && seats == 6);
    ck_assert(call_map((struct wire_map_call){.op = WIRE_MAP_GET}, &seats) == WIRE_MAP_OK &&
              seats == 6);
    struct wire_seat_call move = {WIRE_SEAT_MOVE, {.group = 2, .api = "new:1", .p2p = "new:2"}};
    wire_seat_call_encode(&move, &body);
    ck_assert_int_eq(wire_seat_answer_decode(run_at(0), &verdict, &listed), WIRE_OK);
    ck_assert(verdict == WIRE_SEAT_OK && listed.count == 0);
    ck_assert_uint_eq(partitions_in_use(), 3);
    ck_assert_str_eq(wire_shape_address(&shape, 2, 0), "new:1");
    wish(1);
    move_all();
    ck_assert_uint_eq(partitions_in_use(), 1);
    ck_assert_str_eq(wire_shape_address(&shape, 1, 2), "s1-2:1");
    ck_assert(call_map((struct wire_map_call){.op = WIRE_MAP_SHOW}, &seats) == WIRE_MAP_OK &&
              seats == 6);
}

static void refused(struct wire_shape_call call, enum wire_shape_verdict verdict, uint32_t group,
                    wire_replica replica)
{
    uint64_t digest = machine.ops->digest(machine.self);
    ck_assert_int_eq(order(call), verdict);
    ck_assert(answer.group == group && answer.replica == replica);
    ck_assert_uint_eq(machine.ops->digest(machine.self), digest);
}

TEST(test_shape_refuses_bad_orders_and_changes_nothing)
{
    const struct wire_shape_call three = {.partitions = 3};
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    refused((struct wire_shape_call){.replicas = 4}, WIRE_SHAPE_ILLEGAL, 0, 0);
    refused((struct wire_shape_call){.partitions = 257}, WIRE_SHAPE_ILLEGAL, 0, 0);
    refused((struct wire_shape_call){.replicas = 5, .partitions = 3}, WIRE_SHAPE_ILLEGAL, 0, 0);
    name_seat(2, 0);
    refused(three, WIRE_SHAPE_MISSING, 2, 1);
    name_partition(3);
    refused(three, WIRE_SHAPE_SURPLUS, 3, 0);
    name_partition(2);
    strcpy(name_seat(2, 1)->api, "s0-0:1");
    refused(three, WIRE_SHAPE_TAKEN, 2, 1);
    name_partition(2);
    strcpy(name_seat(2, 1)->p2p, "s2-2:2");
    refused(three, WIRE_SHAPE_TAKEN, 2, 1);
    strcpy(name_seat(1, 1)->api, "new:1");
    refused(three, WIRE_SHAPE_ELSEWHERE, 1, 1);
    name_partition(2);
    refused((struct wire_shape_call){.partitions = 3, .orders = 1}, WIRE_SHAPE_STALE, 0, 0);
    name_partition(2);
    wish(3);
    name_partition(2);
    refused((struct wire_shape_call){.partitions = 3, .orders = 1}, WIRE_SHAPE_OK, 0, 0);
    refused((struct wire_shape_call){.replicas = 5}, WIRE_SHAPE_UNDER_WAY, 0, 0);
    ck_assert_int_eq(call_shape((struct wire_shape_call){.op = WIRE_SHAPE_TAGS}),
                     WIRE_SHAPE_SEVERAL);
    errand_of(WIRE_SHAPE_CLAIM, 3, 0, false);
    ck_assert_int_eq(answer.verdict, WIRE_SHAPE_STRANGER);
}

TEST(test_shape_needs_its_feature_for_commands_only)
{
    const struct smr_moment moment = {.slot = 1, .features = WIRE_FEATURE_SEATS};
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    for (enum wire_shape_op op = WIRE_SHAPE_GET; op < WIRE_SHAPE_OPS; op++) {
        bool asks = op == WIRE_SHAPE_GET || op == WIRE_SHAPE_ERRAND;
        wire_writer_clear(&body);
        wire_shape_call_encode(&(struct wire_shape_call){.op = op}, &body);
        ck_assert_int_eq(machine.ops->apply(machine.self, &moment, wire_writer_span(&body), &bytes),
                         asks ? WIRE_STATUS_OK : WIRE_STATUS_MALFORMED);
    }
}

TEST_LOOP(test_shape_keeps_a_partition_in_one_move_until_that_is_reported, 0, 2)
{
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    name_partition(2);
    wish(3);
    ck_assert(!errand_of(WIRE_SHAPE_ERRAND, 0, 0, false).is_due);
    ck_assert(errand_of(WIRE_SHAPE_ERRAND, 2, 0, false).is_due);
    struct wire_claim first = claim(2);
    ck_assert(first.id == 1 && first.source == 0 && first.target == 2);
    ck_assert_uint_eq(claim(2).id, 1);
    ck_assert(errand_of(WIRE_SHAPE_ERRAND, 0, 0, false).is_wanted);
    wish(2);
    ck_assert_uint_eq(partitions_in_use(), 3);
    ck_assert(!errand_of(WIRE_SHAPE_ERRAND, 2, 0, false).is_wanted);
    ck_assert_uint_eq(errand_of(WIRE_SHAPE_MOVED, 2, 7, true).claim.id, 1);
    ck_assert_uint_eq(errand_of(WIRE_SHAPE_MOVED, 2, 1, _i == 1).claim.id, 0);
    ck_assert_uint_eq(partitions_in_use(), 2 + (uint32_t)_i);
    if (_i == 1) { /* it was too late to break off: they move back */
        struct wire_claim back = claim(0);
        ck_assert(back.id == 2 && back.source == 2 && wire_slots_equal(&back.slots, &first.slots));
        errand_of(WIRE_SHAPE_MOVED, 2, 1, true); /* a copy that comes late */
        move_all();
    }
    ck_assert(partitions_in_use() == 2 && !wire_shape_is_moving(&shape));
}

TEST(test_shape_lets_one_source_give_to_one_target_at_a_time)
{
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    wish(1);
    move_all();
    name_partition(2);
    wish(3);
    ck_assert_uint_ne(claim(1).id, 0);
    ck_assert_uint_eq(claim(2).id, 0);
    move_all();
    ck_assert_uint_eq(wire_table_reach(&shape.table), 3);
}

TEST_LOOP(test_shape_remembers_the_disks_of_a_partition_that_comes_back, 0, 2)
{
    uint32_t seats;
    found(WIRE_PROTOCOL_CHAIN, false);
    name_partition(2);
    wish(3);
    ck_assert_ptr_nonnull(map_machine_chain(machine, 2));
    ck_assert_int_eq(register_disk(2, 4, &seats), WIRE_MAP_OK);
    wire_chain_call_encode(
        &(struct wire_chain_call){.op = WIRE_CHAIN_CHANGE, .partition = 2, .add = 1}, &body);
    run_at(0);
    wish(2);
    ck_assert_int_eq(register_disk(2, 5, &seats), WIRE_MAP_STRANGER);
    name_partition(2);
    ck_assert_int_eq(order((struct wire_shape_call){.partitions = 3, .is_fresh = _i == 1}),
                     WIRE_SHAPE_OK);
    ck_assert_uint_eq(shape.bygone[2], _i == 1 ? 5 : 0);
    ck_assert_uint_eq(map_machine_chain(machine, 2)->epoch, _i == 1 ? 0 : 1);
    ck_assert_int_eq(register_disk(2, 4, &seats), _i == 1 ? WIRE_MAP_REBORN : WIRE_MAP_OK);
    ck_assert_int_eq(register_disk(2, 1, &seats), WIRE_MAP_REBORN);
    ck_assert_int_eq(claim(2).id == 0, _i == 1); /* by a server of its earlier life */
}

TEST(test_seat_that_is_added_to_a_partition_founded_anew_counts_its_disks_from_there)
{
    uint32_t seats;
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    for (int life = 0; life < 2; life++) {
        wish(2);
        name_partition(2);
        ck_assert_int_eq(order((struct wire_shape_call){.partitions = 3, .is_fresh = true}),
                         WIRE_SHAPE_OK);
        ck_assert_int_eq(register_disk(2, shape.bygone[2] + 1, &seats), WIRE_MAP_OK);
    }
    caller_disk = shape.bygone[2] + 1;
    move_all();
    for (uint32_t partition = 0; partition < 3; partition++) {
        name_seat(partition, 3);
        name_seat(partition, 4);
    }
    ck_assert_int_eq(order((struct wire_shape_call){.replicas = 5}), WIRE_SHAPE_OK);
    ck_assert_uint_eq(shape.bygone[2], 2);
    ck_assert_uint_eq(shape.map.servers[2 * 5 + 3].birth.generation, 2);
    ck_assert_uint_eq(shape.map.servers[1 * 5 + 3].birth.generation, 0);
}

TEST_LOOP(test_shape_has_tags_from_its_founding_or_from_a_single_partition_on, 0, 2)
{
    uint32_t seats;
    found(WIRE_PROTOCOL_MULTIPAXOS, _i == 1);
    ck_assert_int_eq(shape.has_tags, _i == 1);
    /* A released server would hash whole keys. */
    ck_assert_int_eq(register_disk(0, 1, &seats), _i == 1 ? WIRE_MAP_STRANGER : WIRE_MAP_OK);
    wish(1);
    move_all();
    ck_assert_int_eq(call_shape((struct wire_shape_call){.op = WIRE_SHAPE_TAGS}), WIRE_SHAPE_OK);
    ck_assert(shape.has_tags && shape.founded_tags == (_i == 1));
    ck_assert(errand_of(WIRE_SHAPE_ERRAND, 0, 0, false).has_tags);
}

TEST(test_shape_counts_older_clients_for_an_hour)
{
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    for (uint64_t i = 0; i < 3; i++) {
        wire_map_call_encode(&(struct wire_map_call){.op = WIRE_MAP_GET}, &body);
        run_at(i * HOUR_MS / 3);
    }
    ck_assert_uint_eq(figure("map.old_calls_hour"), 3);
    wire_shape_call_encode(&(struct wire_shape_call){.op = WIRE_SHAPE_GET}, &body);
    run_at(HOUR_MS + HOUR_MS / 2);
    ck_assert_uint_eq(figure("map.old_calls_hour"), 1);
    ck_assert_uint_eq(figure("map.old_calls"), 3);
}
