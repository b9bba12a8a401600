/* Other numbers of replicas and partitions, as the managers apply them in a log without the feature
 * LIFE_CYCLE. test_lifecycle.c has what that feature changes. */
#include "manager/shape.h"
#include "tests/unit/manager/shape_stand.h"
#include "tests/unit/support/test.h"

enum { HOUR_MS = 3600 * 1000 };

static void setup(void)
{
    features = WIRE_FEATURES_FORMAT_6;
}

TEST_CASE("shape", "shape", .setup = setup, .teardown = teardown, .timeout_s = 60);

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
        /* REBUILD comes before any feature, and changes nothing in a founded cluster. */
        bool asks = op == WIRE_SHAPE_GET || op == WIRE_SHAPE_ERRAND || op == WIRE_SHAPE_REBUILD;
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
    struct wire_migration first = claim(2);
    ck_assert(first.id == 1 && first.source == 0 && first.target == 2);
    ck_assert_uint_eq(claim(2).id, 1);
    ck_assert(errand_of(WIRE_SHAPE_ERRAND, 0, 0, false).is_wanted);
    wish(2);
    ck_assert_uint_eq(partitions_in_use(), 3);
    ck_assert(!errand_of(WIRE_SHAPE_ERRAND, 2, 0, false).is_wanted);
    ck_assert_uint_eq(errand_of(WIRE_SHAPE_MOVED, 2, 7, true).migration.id, 1);
    ck_assert_uint_eq(errand_of(WIRE_SHAPE_MOVED, 2, 1, _i == 1).migration.id, 0);
    ck_assert_uint_eq(partitions_in_use(), 2 + (uint32_t)_i);
    if (_i == 1) { /* it was too late to break off: they move back */
        struct wire_migration back = claim(0);
        ck_assert(back.id == 2 && back.source == 2 && wire_slots_equal(&back.slots, &first.slots));
        errand_of(WIRE_SHAPE_MOVED, 2, 1, true); /* a copy that comes late */
        move_all();
    }
    ck_assert(partitions_in_use() == 2 && !wire_shape_is_moving(&shape));
}

/* Returns true if a manager would accept a snapshot with that shape. */
static bool is_accepted(const struct shape *sent)
{
    struct wire_writer image = {0};
    struct shape read = {0};
    struct wire_map founded = shape_founded_map(sent);
    shape_encode(sent, &image);
    struct wire_reader in = wire_reader_of(wire_writer_span(&image));
    shape_found(&read, &founded, false);
    bool accepted = shape_decode(&read, &in);
    shape_free(&read);
    wire_map_free(&founded);
    wire_writer_free(&image);
    return accepted;
}

TEST_LOOP(test_shape_refuses_a_snapshot_that_breaks_an_invariant, 0, 3)
{
    features = WIRE_FEATURES_KNOWN;
    found(WIRE_PROTOCOL_MULTIPAXOS, false);
    wish(1);
    const struct wire_migration move = claim(0);
    struct shape broken = *map_machine_shape(machine); /* shares the machine's arrays */
    ck_assert(move.id != 0 && is_accepted(&broken));
    if (_i == 0)
        broken.last_claim = 0;
    else if (_i == 1)
        wire_table_assign(&broken.all.table, &move.slots, move.target);
    else
        broken.all.lifecycles[0].stage = WIRE_STAGE_ABSENT;
    ck_assert(!is_accepted(&broken));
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
