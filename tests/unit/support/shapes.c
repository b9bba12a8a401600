/* Good inputs of the decoders of wire/cluster/shape.h, and how each is run. */
#include "tests/unit/support/shapes.h"

#include <stdio.h>

#include "tests/unit/support/seeds.h"
#include "wire/cluster/origin.h"
#include "wire/cluster/topology.h"

static struct wire_seats some_seats(struct wire_random *random)
{
    struct wire_seats seats = {0};
    for (uint64_t i = wire_random_below(random, 3); i > 0; i--) {
        struct wire_seat seat = {.group = (uint32_t)i, .number = 1, .api = "a:1", .p2p = "b:2"};
        wire_seats_put(&seats, &seat);
    }
    return seats;
}

void seed_shape_call(struct wire_random *random, struct wire_writer *out)
{
    struct wire_shape_call call = {.seats = some_seats(random)};
    call.op = WIRE_SHAPE_GET + wire_random_below(random, WIRE_SHAPE_OPS - WIRE_SHAPE_GET);
    call.partition = call.partitions = (uint32_t)wire_random_below(random, 5);
    call.fences.below[2] = (wire_incarnation)wire_random_below(random, 3);
    call.id = wire_random_below(random, UINT64_MAX);
    wire_shape_call_encode(&call, out);
    wire_shape_call_free(&call);
}

void seed_shape_answer(struct wire_random *random, struct wire_writer *out)
{
    struct wire_shape_answer answer = {.verdict = wire_random_below(random, WIRE_SHAPE_VERDICTS)};
    struct wire_map map = {.cluster = 1, .server_rf = 1, .server_count = 2};
    struct wire_shape shape;
    map.servers = wire_calloc(map.server_count, sizeof *map.servers);
    for (uint32_t i = 0; i < map.server_count; i++)
        snprintf(map.servers[i].address, WIRE_ADDRESS_TEXT_MAX, "s%u:1", (unsigned)i);
    wire_shape_of_map(&shape, &map);
    shape.seats = some_seats(random);
    shape.bygone[1] = (uint32_t)wire_random_below(random, 3);
    shape.has_lifecycles = wire_random_below(random, 4) != 0;
    for (uint32_t i = 0; i < shape.founded_partitions; i++)
        shape.lifecycles[i] = (struct wire_lifecycle){
            .incarnation = (wire_incarnation)wire_random_below(random, 3),
            .stage = (uint8_t)(1 + wire_random_below(random, WIRE_STAGE_COUNT - 1))};
    if (shape.has_lifecycles && wire_random_below(random, 2) != 0)
        shape.managers = (struct wire_managers){
            .version = 2, .founders = 3, .wish = 5, .electorate = {1, 5, 3, {1, 1, 2}}};
    shape.claims = wire_calloc(1, sizeof *shape.claims);
    shape.claims[0] = (struct wire_migration){.id = 1, .target = 1};
    shape.claim_count = (uint32_t)wire_random_below(random, 2);
    wire_shape_answer_encode(&answer, &shape, out);
    wire_shape_free(&shape);
}

void seed_topology(struct wire_random *random, struct wire_writer *out)
{
    const struct wire_seat manager = {.group = WIRE_GROUP_MANAGERS, .replica = 1, .api = "m:1"};
    struct wire_topology topology = {.manager_count = 3};
    struct wire_shape_answer answer;
    struct wire_writer bytes = {0};
    wire_seats_put(&topology.managers, &manager);
    seed_shape_answer(random, &bytes);
    wire_shape_answer_decode(wire_writer_span(&bytes), &answer, &topology.shape);
    wire_topology_encode(&topology, out);
    wire_topology_free(&topology);
    wire_writer_free(&bytes);
}

void seed_summary(struct wire_random *random, struct wire_writer *out)
{
    const struct wire_seat manager = {.group = WIRE_GROUP_MANAGERS, .replica = 1, .api = "m:1"};
    struct wire_summary summary = {.digest = wire_random_next(random), .manager_count = 3};
    wire_seats_put(&summary.managers, &manager);
    wire_summary_encode(&summary, out);
    wire_seats_free(&summary.managers);
}

void seed_origin(struct wire_random *random, struct wire_writer *out)
{
    struct wire_origin origin = {.cluster = wire_random_next(random) | 1};
    origin.date_ms = wire_random_next(random);
    wire_origin_encode(&origin, out);
}

void seed_errand(struct wire_random *random, struct wire_writer *out)
{
    struct wire_shape_answer answer = {.verdict = wire_random_below(random, WIRE_SHAPE_VERDICTS)};
    struct wire_errand errand = {.migration = {.id = wire_random_below(random, 2), .target = 1}};
    errand.fences.below[1] = (wire_incarnation)wire_random_below(random, 3);
    errand.empty.bits[0] = wire_random_below(random, 8);
    wire_errand_answer_encode(&answer, &errand, out);
}

enum wire_error run_shape_call(struct span input)
{
    struct wire_shape_call call;
    struct wire_writer out = {0};
    if (wire_shape_call_decode(input, &call) != WIRE_OK)
        return WIRE_MALFORMED;
    wire_shape_call_encode(&call, &out);
    enum wire_shape_op again = wire_shape_op_of(wire_writer_span(&out));
    assert(again == call.op);
    wire_writer_free(&out);
    wire_shape_call_free(&call);
    return WIRE_OK;
}

/* A client relies on finding the servers of every key. */
enum wire_error run_shape_answer(struct span input)
{
    struct wire_shape_answer answer;
    struct wire_shape shape;
    if (wire_shape_answer_decode(input, &answer, &shape) != WIRE_OK)
        return WIRE_MALFORMED;
    assert(answer.verdict == WIRE_SHAPE_NOT_FOUNDED ||
           wire_map_has(&shape.map, wire_table_reach(&shape.table) - 1, 0));
    wire_shape_free(&shape);
    return WIRE_OK;
}

enum wire_error run_topology(struct span input)
{
    struct wire_topology topology;
    if (wire_topology_decode(input, &topology) != WIRE_OK)
        return WIRE_MALFORMED;
    assert(topology.managers.count <= WIRE_REPLICA_COUNT_MAX);
    wire_topology_free(&topology);
    return WIRE_OK;
}

enum wire_error run_summary(struct span input)
{
    struct wire_summary summary;
    enum wire_error error = wire_summary_decode(input, &summary);
    assert(summary.managers.count <= WIRE_REPLICA_COUNT_MAX);
    wire_seats_free(&summary.managers);
    return error;
}

enum wire_error run_origin(struct span input)
{
    struct wire_origin origin;
    enum wire_error error = wire_origin_decode(input, &origin);
    assert(error != WIRE_OK || origin.cluster != 0);
    return error;
}

enum wire_error run_errand(struct span input)
{
    struct wire_shape_answer answer;
    struct wire_errand errand;
    if (wire_errand_answer_decode(input, &answer, &errand) != WIRE_OK)
        return WIRE_MALFORMED;
    assert(errand.migration.id == 0 || errand.migration.source != errand.migration.target);
    return WIRE_OK;
}
