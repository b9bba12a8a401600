#include "tests/unit/manager/shape_stand.h"

#include <stdio.h>

#include "tests/unit/support/test.h"

struct smr_machine machine;
struct wire_map_call founding;
struct wire_shape shape;
struct wire_shape_answer answer;
struct wire_seats named;
uint32_t caller_disk;
struct wire_writer body, bytes;
uint64_t features;

static void fail_on_conflict(void *context, const struct wire_map *founded,
                             const struct wire_map *flags)
{
    (void)context, (void)founded, (void)flags;
    ck_abort_msg("the flags are held against another shape than the founded one");
}

static struct smr_machine new_machine(void)
{
    const struct map_flags flags = {
        .map = &founding.map, .manager_count = 3, .conflict = fail_on_conflict};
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

struct span run_at(uint64_t time_ms)
{
    const struct smr_moment moment = {.slot = 1, .features = features};
    struct span call = wire_writer_span(&body);
    wire_writer_clear(&bytes);
    if (machine.ops->describe(call).kind == SMR_BODY_QUERY) {
        ck_assert_int_eq(machine.ops->query(machine.self, time_ms, call, &bytes), WIRE_STATUS_OK);
    } else {
        ck_assert_int_eq(machine.ops->apply(machine.self, &moment, call, &bytes), WIRE_STATUS_OK);
        restart();
    }
    wire_writer_clear(&body);
    return wire_writer_span(&bytes);
}

/* *seats: how many the answer's map has. */
enum wire_map_verdict call_map(struct wire_map_call call, uint32_t *seats)
{
    enum wire_map_verdict verdict;
    struct wire_map map;
    wire_map_call_encode(&call, &body);
    ck_assert_int_eq(wire_map_answer_decode(run_at(0), &verdict, &map), WIRE_OK);
    *seats = map.server_count;
    wire_map_free(&map);
    return verdict;
}

enum wire_shape_verdict call_shape(struct wire_shape_call call)
{
    wire_shape_free(&shape);
    wire_shape_call_encode(&call, &body);
    ck_assert_int_eq(wire_shape_answer_decode(run_at(0), &answer, &shape), WIRE_OK);
    return answer.verdict;
}

uint32_t partitions_in_use(void)
{
    ck_assert_int_eq(call_shape((struct wire_shape_call){.op = WIRE_SHAPE_GET}), WIRE_SHAPE_OK);
    return wire_map_partition_count(&shape.map);
}

void found(enum wire_protocol protocol, bool has_tags)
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

void teardown(void)
{
    caller_disk = 0;
    machine.ops->destroy(machine.self);
    wire_map_call_free(&founding);
    wire_shape_free(&shape);
    wire_writer_free(&body);
    wire_writer_free(&bytes);
}

struct wire_seat *name_seat(uint32_t partition, wire_replica replica)
{
    struct wire_seat seat = {.group = partition, .replica = replica};
    snprintf(seat.api, sizeof seat.api, "s%u-%u:1", partition, replica);
    snprintf(seat.p2p, sizeof seat.p2p, "s%u-%u:2", partition, replica);
    wire_seats_put(&named, &seat);
    return wire_seats_find(&named, partition, replica);
}

void name_partition(uint32_t partition)
{
    for (wire_replica i = 0; i < 3; i++)
        name_seat(partition, i);
}

enum wire_shape_verdict order(struct wire_shape_call call)
{
    call.op = WIRE_SHAPE_RESHAPE;
    call.orders += shape.orders;
    call.seats = named;
    enum wire_shape_verdict verdict = call_shape(call);
    wire_seats_free(&named);
    return verdict;
}

void wish(uint32_t partitions)
{
    ck_assert_int_eq(order((struct wire_shape_call){.partitions = partitions}), WIRE_SHAPE_OK);
}

struct wire_errand errand_of(enum wire_shape_op op, uint32_t partition, uint64_t id, bool is_owned)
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

struct wire_migration claim(uint32_t partition)
{
    return errand_of(WIRE_SHAPE_CLAIM, partition, 0, false).migration;
}

void move_all(void)
{
    uint32_t count;
    for (uint32_t i = 0; (count = partitions_in_use()) > 0 && wire_shape_is_moving(&shape); i++) {
        uint32_t partition = i % count;
        ck_assert_uint_lt(i, 100);
        errand_of(WIRE_SHAPE_MOVED, partition, claim(partition).id, true);
    }
}

enum wire_map_verdict register_disk(uint32_t partition, uint32_t generation, uint32_t *seats)
{
    return call_map((struct wire_map_call){.op = WIRE_MAP_REGISTER,
                                           .partition = partition,
                                           .birth = {generation, 100 + generation}},
                    seats);
}

uint64_t figure(const char *name)
{
    struct wire_figure found;
    wire_writer_clear(&bytes);
    machine.ops->figures(machine.self, &bytes);
    ck_assert(wire_figure_find(wire_writer_span(&bytes), name, &found));
    return found.number;
}

void refused(struct wire_shape_call call, enum wire_shape_verdict verdict, uint32_t group,
             wire_replica replica)
{
    uint64_t digest = machine.ops->digest(machine.self);
    ck_assert_int_eq(order(call), verdict);
    ck_assert(answer.group == group && answer.replica == replica);
    ck_assert_uint_eq(machine.ops->digest(machine.self), digest);
}
