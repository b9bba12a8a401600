/* The managers' lease for `apply`, and the time of the last backup. Each command is followed by a
 * checkpoint, and a new machine goes on from that. */
#include "manager/map_machine.h"
#include "tests/unit/support/test.h"
#include "wire/base/figures.h"
#include "wire/cluster/note.h"
#include "wire/cluster/restore.h"
#include "wire/log/feature.h"

static struct smr_machine machine;
static struct smr_moment moment;
static struct wire_writer body, bytes; /* the last call, and its answer */

static void setup(void)
{
    machine = map_machine_new(NULL);
    moment = (struct smr_moment){.log_time_ms = 1000, .features = machine.ops->features};
}

static void teardown(void)
{
    machine.ops->destroy(machine.self);
    wire_writer_free(&body);
    wire_writer_free(&bytes);
}

static enum wire_status apply(void)
{
    struct wire_writer part = {0};
    struct smr_machine next = map_machine_new(NULL);
    wire_writer_clear(&bytes);
    enum wire_status status =
        machine.ops->apply(machine.self, &moment, wire_writer_span(&body), &bytes);
    machine.ops->freeze(machine.self, &part);
    ck_assert(next.ops->restore(next.self, wire_writer_span(&part)));
    ck_assert_uint_eq(next.ops->digest(next.self), machine.ops->digest(machine.self));
    machine.ops->destroy(machine.self);
    machine = next;
    wire_writer_free(&part);
    wire_writer_clear(&body);
    return status;
}

static struct wire_notes call(struct wire_note_call sent)
{
    struct wire_notes notes;
    wire_note_call_encode(&sent, &body);
    ck_assert_int_eq(apply(), WIRE_STATUS_OK);
    ck_assert_int_eq(wire_notes_decode(wire_writer_span(&bytes), &notes), WIRE_OK);
    return notes;
}

static const struct wire_note_call ann = {WIRE_NOTE_TAKE, "ann", 1},
                                   bob = {WIRE_NOTE_TAKE, "bob", 2};

static void assert_holder(struct wire_note_call sent, const struct wire_note_call *holder,
                          uint64_t turn)
{
    const struct wire_notes notes = call(sent);
    ck_assert_str_eq(notes.holder, holder->holder);
    ck_assert_uint_eq(notes.file, holder->number);
    ck_assert_uint_eq(notes.turn, turn);
}

TEST_CASE("notes", "notes", .setup = setup, .teardown = teardown);

TEST(test_lease_lasts_from_its_last_renewal)
{
    assert_holder(ann, &ann, 1);
    for (int i = 0; i < 2; i++) {
        moment.log_time_ms += WIRE_NOTE_LEASE_MS - 1;
        assert_holder(bob, &ann, 1);
        assert_holder(ann, &ann, 1);
    }
    moment.log_time_ms += WIRE_NOTE_LEASE_MS;
    assert_holder(bob, &bob, 2);
    assert_holder(ann, &bob, 2);
}

TEST(test_only_the_holder_frees_the_lease_and_its_file_stays_noted)
{
    call(ann);
    call((struct wire_note_call){WIRE_NOTE_FREE, "bob", 0});
    assert_holder(bob, &ann, 1);
    assert_holder((struct wire_note_call){WIRE_NOTE_FREE, "ann", 0}, &ann, 1);
    assert_holder(bob, &bob, 2);
}

TEST(test_backup_is_noted_beside_the_lock_of_a_restore)
{
    struct wire_figure figure;
    uint64_t before = machine.ops->digest(machine.self);
    call((struct wire_note_call){WIRE_NOTE_BACKUP, "", 77});
    ck_assert_uint_ne(machine.ops->digest(machine.self), before);
    wire_restore_call_encode(&(struct wire_restore_call){WIRE_RESTORE_BEGIN, 0, 5}, &body);
    ck_assert_int_eq(apply(), WIRE_STATUS_OK);
    machine.ops->figures(machine.self, &body);
    ck_assert(wire_figure_find(wire_writer_span(&body), "map.restoring", &figure));
    ck_assert(wire_figure_find(wire_writer_span(&body), "map.backup_time_s", &figure));
    ck_assert_uint_eq(figure.number, 77);
}

TEST(test_origin_needs_its_feature_and_keeps_the_date_of_the_first_restore)
{
    wire_origin_encode(&(struct wire_origin){5, 100}, &body);
    ck_assert_int_eq(machine.ops->describe(wire_writer_span(&body)).right, WIRE_RIGHT_ADMIN);
    moment.features &= ~(uint64_t)WIRE_FEATURE_ORIGIN;
    ck_assert_int_eq(apply(), WIRE_STATUS_MALFORMED);
    moment.features = machine.ops->features;
    call((struct wire_note_call){WIRE_NOTE_BACKUP, "", 77});
    for (uint64_t date_ms = 200; date_ms <= 300; date_ms += 100) {
        wire_origin_encode(&(struct wire_origin){5, date_ms}, &body);
        ck_assert_int_eq(apply(), WIRE_STATUS_OK);
    }
    machine.ops->figures(machine.self, &body);
    const struct wire_origin origin = wire_origin_of_figures(wire_writer_span(&body));
    ck_assert_uint_eq(origin.cluster, 5);
    ck_assert_uint_eq(origin.date_ms, 200);
}

TEST_LOOP(test_commands_need_the_feature_and_the_right_admin, WIRE_NOTE_ASK, WIRE_NOTE_OPS)
{
    struct wire_note_call sent = {.op = (enum wire_note_op)_i};
    bool asks = _i == WIRE_NOTE_ASK;
    sent.holder[0] = asks || _i == WIRE_NOTE_BACKUP ? '\0' : 'a';
    wire_note_call_encode(&sent, &body);
    const struct smr_traits traits = machine.ops->describe(wire_writer_span(&body));
    ck_assert_int_eq(traits.kind, asks ? SMR_BODY_QUERY : SMR_BODY_PLAIN);
    ck_assert_int_eq(traits.right, asks ? WIRE_RIGHT_READ : WIRE_RIGHT_ADMIN);
    moment.features &= ~(uint64_t)WIRE_FEATURE_NOTES;
    ck_assert_int_eq(apply(), asks ? WIRE_STATUS_OK : WIRE_STATUS_MALFORMED);
}

TEST_LOOP(test_holder_must_be_a_printable_name, 0, 2)
{
    const struct wire_note_call bad[] = {{WIRE_NOTE_TAKE, "", 1}, {WIRE_NOTE_TAKE, "a\033[2J", 1}};
    wire_note_call_encode(&bad[_i], &body);
    ck_assert_int_eq(apply(), WIRE_STATUS_MALFORMED);
}
