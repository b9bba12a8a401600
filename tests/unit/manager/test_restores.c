/* The managers' lock for a restore. Each command is followed by a checkpoint, and a new machine
 * goes on from that. */
#include "manager/map_machine.h"
#include "tests/unit/support/test.h"
#include "wire/log/feature.h"
#include "wire/cluster/restore.h"
#include "wire/cluster/shape.h"

enum { BACKUP = 7, OTHER_BACKUP = 8 };

static struct smr_machine machine;
static struct smr_moment moment;
static struct wire_writer body, bytes; /* of the last call, and its answer */
static struct wire_restore_lock lock;  /* of the last answer about it */

static void restart(void)
{
    struct wire_writer part = {0};
    struct smr_machine next = map_machine_new(NULL);
    machine.ops->freeze(machine.self, &part);
    ck_assert(next.ops->restore(next.self, wire_writer_span(&part)));
    ck_assert_uint_eq(next.ops->digest(next.self), machine.ops->digest(machine.self));
    machine.ops->destroy(machine.self);
    machine = next;
    wire_writer_free(&part);
}

static enum wire_status apply(void)
{
    wire_writer_clear(&bytes);
    enum wire_status status =
        machine.ops->apply(machine.self, &moment, wire_writer_span(&body), &bytes);
    wire_writer_clear(&body);
    restart();
    return status;
}

static enum wire_restore_verdict call(enum wire_restore_op op, uint64_t turn, uint64_t backup)
{
    struct wire_restore_answer answer;
    wire_restore_call_encode(&(struct wire_restore_call){op, turn, backup}, &body);
    ck_assert_int_eq(apply(), WIRE_STATUS_OK);
    ck_assert_int_eq(wire_restore_answer_decode(wire_writer_span(&bytes), &answer), WIRE_OK);
    lock = answer.lock;
    return answer.verdict;
}

/* The cluster's first order. */
static enum wire_shape_verdict order_partitions(uint32_t count)
{
    struct wire_shape_answer answer;
    struct wire_shape shape;
    wire_shape_call_encode(&(struct wire_shape_call){.op = WIRE_SHAPE_RESHAPE, .partitions = count},
                           &body);
    ck_assert_int_eq(apply(), WIRE_STATUS_OK);
    ck_assert_int_eq(wire_shape_answer_decode(wire_writer_span(&bytes), &answer, &shape), WIRE_OK);
    wire_shape_free(&shape);
    return answer.verdict;
}

/* Two partitions of one server each. */
static void setup(void)
{
    struct wire_map_server servers[] = {{.address = "a:1"}, {.address = "b:1"}};
    const struct wire_map map = {
        .cluster = 11, .server_rf = 1, .server_count = 2, .servers = servers};
    machine = map_machine_new(NULL);
    moment = (struct smr_moment){.slot = 1, .features = WIRE_FEATURES_KNOWN};
    wire_map_call_encode(&(struct wire_map_call){.op = WIRE_MAP_FOUND, .map = map}, &body);
    ck_assert_int_eq(apply(), WIRE_STATUS_OK);
}

static void teardown(void)
{
    machine.ops->destroy(machine.self);
    wire_writer_free(&body);
    wire_writer_free(&bytes);
}

TEST_CASE("restores", "restores", .setup = setup, .teardown = teardown);

TEST(test_restore_excludes_another_number_of_partitions_until_it_ends)
{
    ck_assert_int_eq(call(WIRE_RESTORE_BEGIN, 0, BACKUP), WIRE_RESTORE_OK);
    ck_assert_int_eq(order_partitions(1), WIRE_SHAPE_RESTORING);
    ck_assert_int_eq(order_partitions(2), WIRE_SHAPE_OK); /* changes nothing */
    ck_assert_int_eq(call(WIRE_RESTORE_END, lock.turn, 0), WIRE_RESTORE_OK);
    ck_assert_int_eq(order_partitions(1), WIRE_SHAPE_OK);
}

TEST(test_another_number_of_partitions_excludes_a_restore)
{
    ck_assert_int_eq(order_partitions(1), WIRE_SHAPE_OK);
    ck_assert_int_eq(call(WIRE_RESTORE_BEGIN, 0, BACKUP), WIRE_RESTORE_MOVING);
    ck_assert_uint_eq(lock.backup, 0);
}

TEST(test_restore_can_be_repeated_and_excludes_that_of_another_backup)
{
    ck_assert_int_eq(call(WIRE_RESTORE_BEGIN, 0, BACKUP), WIRE_RESTORE_OK);
    ck_assert_int_eq(call(WIRE_RESTORE_BEGIN, 0, BACKUP), WIRE_RESTORE_OK);
    ck_assert_int_eq(call(WIRE_RESTORE_BEGIN, lock.turn, OTHER_BACKUP), WIRE_RESTORE_OTHER);
    ck_assert_int_eq(call(WIRE_RESTORE_ASK, 0, 0), WIRE_RESTORE_OK);
    ck_assert_uint_eq(lock.backup, BACKUP);
}

TEST(test_late_copies_neither_take_nor_free_the_lock)
{
    call(WIRE_RESTORE_BEGIN, 0, BACKUP);
    call(WIRE_RESTORE_END, 1, 0);
    ck_assert_int_eq(call(WIRE_RESTORE_BEGIN, 0, BACKUP), WIRE_RESTORE_STALE);
    ck_assert_uint_eq(lock.backup, 0);
    ck_assert_int_eq(call(WIRE_RESTORE_BEGIN, 1, OTHER_BACKUP), WIRE_RESTORE_OK);
    ck_assert_int_eq(call(WIRE_RESTORE_END, 1, 0), WIRE_RESTORE_STALE);
    ck_assert_uint_eq(lock.backup, OTHER_BACKUP);
}

TEST(test_lock_is_refused_until_all_managers_know_it)
{
    moment.features &= ~(uint64_t)WIRE_FEATURE_RESTORE;
    wire_restore_call_encode(&(struct wire_restore_call){WIRE_RESTORE_BEGIN, 0, BACKUP}, &body);
    ck_assert_int_eq(apply(), WIRE_STATUS_MALFORMED);
    ck_assert_int_eq(order_partitions(1), WIRE_SHAPE_OK);
}

TEST(test_begin_without_a_backup_is_malformed)
{
    wire_restore_call_encode(&(struct wire_restore_call){.op = WIRE_RESTORE_BEGIN}, &body);
    ck_assert_int_eq(apply(), WIRE_STATUS_MALFORMED);
}
