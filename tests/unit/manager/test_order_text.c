/* The words in which the managers' leader logs an operator's orders. */
#include "manager/map_machine.h"
#include "tests/unit/support/test.h"
#include "wire/cluster/note.h"
#include "wire/cluster/restore.h"
#include "wire/cluster/shape.h"

static struct wire_writer body;

/* Takes `body`. The answer adds no second line. */
static void assert_named(const char *expected)
{
    const struct smr_machine machine = map_machine_new(NULL);
    struct wire_writer text = {0};
    machine.ops->name_order(wire_writer_span(&body), span_of(NULL, 0), &text);
    machine.ops->name_order(wire_writer_span(&body), span_text("answer"), &text);
    wire_write_raw(&text, span_of("", 1));
    ck_assert_str_eq((const char *)text.data, expected);
    wire_writer_free(&text);
    wire_writer_free(&body);
    machine.ops->destroy(machine.self);
}

TEST_CASE("order_text", "order_text");

TEST(test_log_names_resizes_replacements_and_restores)
{
    const struct wire_seat seat = {.group = 1, .replica = 2, .api = "127.0.0.1:3777"};
    wire_shape_call_encode(&(struct wire_shape_call){WIRE_SHAPE_RESHAPE, .partitions = 3}, &body);
    assert_named("orders `partitions 3`");
    wire_shape_call_encode(&(struct wire_shape_call){WIRE_SHAPE_RESHAPE, .replicas = 5}, &body);
    assert_named("orders `replicas 5`");
    wire_shape_call_encode(&(struct wire_shape_call){WIRE_SHAPE_MANAGERS, .replicas = 3}, &body);
    assert_named("orders `managers 3`");
    wire_seat_call_encode(&(struct wire_seat_call){WIRE_SEAT_MOVE, seat}, &body);
    assert_named("orders the replacement of s1.2 by 127.0.0.1:3777");
    wire_restore_call_encode(&(struct wire_restore_call){WIRE_RESTORE_BEGIN, .backup = 1}, &body);
    assert_named("orders a restore");
}

TEST(test_log_omits_the_renewals_of_the_operators_lease)
{
    wire_note_call_encode(&(struct wire_note_call){WIRE_NOTE_TAKE, "ann", 1}, &body);
    assert_named("");
}
