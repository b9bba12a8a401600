/* Replicas that move to other machines, as the managers' state machine has it. */
#include <stdio.h>

#include "manager/map_machine.h"
#include "tests/unit/support/test.h"
#include "wire/log/feature.h"

static struct smr_machine machine;
static int moves_told;
static int conflicts;

static void note_move(void *context, const struct wire_seat *seat)
{
    ck_assert_ptr_eq(context, &moves_told);
    ck_assert_uint_gt(seat->number, 0);
    moves_told++;
}

static void note_conflict(void *context, const struct wire_map *founded,
                          const struct wire_map *flags)
{
    (void)context;
    (void)founded;
    (void)flags;
    conflicts++;
}

/* Two partitions of three servers each. */
static struct wire_map_call founding(void)
{
    struct wire_map_call call = {.op = WIRE_MAP_FOUND};
    call.map = (struct wire_map){.cluster = 11, .server_rf = 3, .server_count = 6};
    call.map.servers = wire_calloc(6, sizeof *call.map.servers);
    for (unsigned i = 0; i < 6; i++)
        snprintf(call.map.servers[i].address, WIRE_ADDRESS_TEXT_MAX, "old%u:1", i);
    return call;
}

static enum wire_status apply(struct span body, uint64_t features, struct wire_writer *answer)
{
    const struct smr_moment moment = {.slot = 1, .features = features};
    return machine.ops->apply(machine.self, &moment, body, answer);
}

static void found(void)
{
    struct wire_map_call call = founding();
    struct wire_writer body = {0}, answer = {0};
    wire_map_call_encode(&call, &body);
    ck_assert_int_eq(apply(wire_writer_span(&body), 0, &answer), WIRE_STATUS_OK);
    wire_map_call_free(&call);
    wire_writer_free(&body);
    wire_writer_free(&answer);
}

static void setup(void)
{
    struct wire_map_call call = founding();
    const struct map_flags flags = {.map = &call.map,
                                    .manager_count = 3,
                                    .moved = note_move,
                                    .conflict = note_conflict,
                                    .context = &moves_told};
    moves_told = conflicts = 0;
    machine = map_machine_new(&flags);
    wire_map_call_free(&call);
}

static void teardown(void)
{
    machine.ops->destroy(machine.self);
}

static enum wire_seat_verdict move(uint32_t group, wire_replica replica, const char *api,
                                   const char *p2p)
{
    struct wire_seat_call call = {.op = WIRE_SEAT_MOVE,
                                  .seat = {.group = group, .replica = replica}};
    struct wire_writer body = {0}, answer = {0};
    struct wire_seats seats;
    enum wire_seat_verdict verdict;
    snprintf(call.seat.api, sizeof call.seat.api, "%s", api);
    snprintf(call.seat.p2p, sizeof call.seat.p2p, "%s", p2p);
    wire_seat_call_encode(&call, &body);
    ck_assert_int_eq(machine.ops->describe(wire_writer_span(&body)).kind, SMR_BODY_PLAIN);
    ck_assert_uint_eq(machine.ops->describe(wire_writer_span(&body)).needs, WIRE_FEATURE_SEATS);
    ck_assert_int_eq(apply(wire_writer_span(&body), 0, &answer), WIRE_STATUS_MALFORMED);
    ck_assert_int_eq(apply(wire_writer_span(&body), WIRE_FEATURE_SEATS, &answer), WIRE_STATUS_OK);
    ck_assert_int_eq(wire_seat_answer_decode(wire_writer_span(&answer), &verdict, &seats), WIRE_OK);
    wire_seats_free(&seats);
    wire_writer_free(&body);
    wire_writer_free(&answer);
    return verdict;
}

static struct wire_seats list(void)
{
    const struct wire_seat_call call = {.op = WIRE_SEAT_LIST};
    struct wire_writer body = {0}, answer = {0};
    struct wire_seats seats;
    enum wire_seat_verdict verdict;
    wire_seat_call_encode(&call, &body);
    ck_assert_int_eq(machine.ops->query(machine.self, 0, wire_writer_span(&body), &answer),
                     WIRE_STATUS_OK);
    ck_assert_int_eq(wire_seat_answer_decode(wire_writer_span(&answer), &verdict, &seats), WIRE_OK);
    wire_writer_free(&body);
    wire_writer_free(&answer);
    return seats;
}

TEST_CASE("seats", "seats", .setup = setup, .teardown = teardown);

TEST(test_server_is_found_where_it_was_moved)
{
    ck_assert_int_eq(move(1, 2, "new:1", "new:2"), WIRE_SEAT_NOT_FOUNDED);
    found();
    ck_assert_int_eq(move(1, 2, "new:1", "new:2"), WIRE_SEAT_OK);
    ck_assert_str_eq(map_machine_map(machine)->servers[5].address, "new:1");
    ck_assert_int_eq(moves_told, 1);
    struct wire_seats seats = list();
    ck_assert_uint_eq(seats.count, 1);
    ck_assert_uint_eq(seats.seats[0].number, 1);
    ck_assert_str_eq(seats.seats[0].p2p, "new:2");
    ck_assert_str_eq(seats.seats[0].founded, "old5:1");
    wire_seats_free(&seats);
}

TEST(test_a_move_counts_once_however_often_it_is_ordered)
{
    found();
    for (int i = 0; i < 3; i++)
        ck_assert_int_eq(move(WIRE_GROUP_MANAGERS, 1, "new:1", "new:2"), WIRE_SEAT_OK);
    ck_assert_int_eq(move(WIRE_GROUP_MANAGERS, 1, "newer:1", "newer:2"), WIRE_SEAT_OK);
    struct wire_seats seats = list();
    ck_assert_uint_eq(seats.count, 1);
    ck_assert_uint_eq(seats.seats[0].number, 2);
    wire_seats_free(&seats);
}

TEST(test_a_move_that_makes_no_sense_changes_nothing)
{
    found();
    ck_assert_int_eq(move(1, 2, "new:1", "new:2"), WIRE_SEAT_OK);
    uint64_t digest = machine.ops->digest(machine.self);
    ck_assert_int_eq(move(2, 0, "x:1", "x:2"), WIRE_SEAT_UNKNOWN);
    ck_assert_int_eq(move(0, 3, "x:1", "x:2"), WIRE_SEAT_UNKNOWN);
    ck_assert_int_eq(move(0, 0, "old1:1", "x:2"), WIRE_SEAT_TAKEN);
    ck_assert_int_eq(move(0, 0, "x:1", "old1:1"), WIRE_SEAT_TAKEN);
    ck_assert_int_eq(move(0, 0, "new:1", "x:2"), WIRE_SEAT_TAKEN);
    ck_assert_int_eq(move(0, 0, "x:1", "new:2"), WIRE_SEAT_TAKEN);
    ck_assert_uint_eq(machine.ops->digest(machine.self), digest);
    ck_assert_int_eq(move(0, 0, "old5:1", "x:2"), WIRE_SEAT_OK); /* nobody is there any more */
}

/* A manager is started with the flags that the cluster was founded with, whoever was moved since.
 */
TEST(test_flags_are_held_against_the_founding)
{
    found();
    ck_assert_int_eq(move(0, 0, "new:1", "new:2"), WIRE_SEAT_OK);
    ck_assert_int_eq(move(0, 0, "newer:1", "new:2"), WIRE_SEAT_OK);
    found();
    ck_assert_int_eq(conflicts, 0);
}

TEST(test_moves_are_part_of_a_checkpoint)
{
    struct wire_writer part = {0};
    found();
    ck_assert_int_eq(move(0, 0, "new:1", "new:2"), WIRE_SEAT_OK);
    uint64_t digest = machine.ops->digest(machine.self);
    machine.ops->freeze(machine.self, &part);
    teardown();
    setup();
    ck_assert(machine.ops->restore(machine.self, wire_writer_span(&part)));
    ck_assert_uint_eq(machine.ops->digest(machine.self), digest);
    ck_assert_int_eq(moves_told, 1);
    ck_assert_int_eq(conflicts, 0);
    wire_writer_free(&part);
}
