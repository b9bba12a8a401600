/* Reads that the machine puts off: "not now". */
#include "smr/applier/applier.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"

static struct smr_machine_ops ops; /* of a counting machine that puts reads off ... */
static wire_slot answers_after;    /* ... until so many batches are applied */
static unsigned asked;             /* how often it was asked */
static uint64_t asked_ms;          /* and last with that time */

static enum wire_status query(void *self, uint64_t time_ms, struct span body,
                              struct wire_writer *answer)
{
    (void)self, (void)body;
    asked++;
    asked_ms = time_ms;
    wire_write_raw(answer, span_text("yes"));
    return smr_applier_applied(stand->role) < answers_after ? SMR_NOT_NOW : WIRE_STATUS_OK;
}

static void setup(void)
{
    struct smr_config config = stand_config(3);
    struct smr_machine machine = counting_machine_new();
    ops = *machine.ops;
    ops.query = query;
    machine.ops = &ops;
    asked = 0;
    asked_ms = 0;
    answers_after = 3;
    stand = stand_new(&config, smr_applier_new(&config, machine), (struct smr_log){0});
    stand_settle(stand);
    stand_pass(stand, 1);
    stand_forget(stand);
}

/* An empty batch, of this replica if it is ours. */
static void feed(wire_slot slot, uint64_t elapsed_ms, bool ours)
{
    struct wire_batch head = {
        .elapsed_ms = elapsed_ms, .origin = ours ? 0 : 1, .origin_start = 101};
    stand_feed(stand, FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = slot},
                           .payload = wire_batch_build(&head, NULL, 0)));
}

static void read_at(wire_slot index, bool follows)
{
    struct wire_read_at_body read = {.tag = 7, .index = index, .follows = follows};
    stand_feed(stand, FROM(API, 0, READ_AT, .read_at = read, .payload = text_buf("q")));
}

static void assert_result(enum wire_status status, bool is_for_leader)
{
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_RESULT, WIRE_ROLE_API, 0);
    ck_assert_uint_eq(m->result.tag, 7);
    ck_assert_int_eq(m->result.status, status);
    ck_assert(m->result.is_for_leader == is_for_leader);
    ck_assert_uint_eq(buf_span(m->payload).size, status == WIRE_STATUS_OK ? 3 : 0);
}

TEST_CASE("put_off", "put_off", .setup = setup, .teardown = teardown_stand);

TEST(test_applier_asks_again_after_each_batch_with_the_time_of_the_read)
{
    feed(1, 5, true);
    stand_pass(stand, 20 * WIRE_MS);
    read_at(1, false);
    stand_nothing(stand);
    ck_assert_uint_eq(asked_ms, 25);
    stand_feed(stand, FROM(API, 0, TAKEN, .taken = {.given = 0}));
    ck_assert_uint_eq(asked, 1); /* nothing has changed */
    feed(2, 100, true);
    stand_nothing(stand);
    ck_assert_uint_eq(asked, 2);
    feed(3, 100, true);
    assert_result(WIRE_STATUS_OK, false);
    ck_assert_uint_eq(asked, 3);
    ck_assert_uint_eq(asked_ms, 25);
    feed(4, 1, true);
    stand_nothing(stand);
}

/* However long nothing was ordered: a batch adds no more. */
/* However late it learned that the batch is chosen. */
TEST(test_applier_time_of_a_read_counts_from_when_the_last_batch_was_made)
{
    struct wire_batch head = {.elapsed_ms = 5, .origin = 1, .origin_start = 101};
    struct wire_chosen_body chosen = {.slot = 1, .made = (uint64_t)stand->now};
    answers_after = 0;
    stand_pass(stand, 80 * WIRE_MS);
    stand_feed(stand, FROM(ACCEPTOR, 0, CHOSEN, .chosen = chosen,
                           .payload = wire_batch_build(&head, NULL, 0)));
    stand_pass(stand, 10 * WIRE_MS);
    read_at(1, false);
    ck_assert_uint_eq(asked_ms, 95);
}

TEST(test_applier_time_of_a_read_is_what_the_next_batch_can_reach)
{
    answers_after = 0;
    stand_pass(stand, WIRE_SECOND / 2); /* no batch was applied yet */
    read_at(0, false);
    ck_assert_uint_eq(asked_ms, 0);
    feed(1, 5, true);
    read_at(1, false);
    ck_assert_uint_eq(asked_ms, 5);
    stand_pass(stand, 100 * WIRE_SECOND);
    read_at(1, false);
    ck_assert_uint_eq(asked_ms, 5 + WIRE_LOG_TIME_STEP_MS_MAX);
}

/* It can have no batch ordered. */
TEST(test_applier_that_follows_sends_a_read_that_is_put_off_to_the_leader)
{
    feed(1, 5, false);
    read_at(1, true);
    assert_result(WIRE_STATUS_NOT_LEADER, true);
    feed(2, 5, false);
    feed(3, 5, false);
    stand_nothing(stand);
    ck_assert_uint_eq(asked, 1);
}

/* The slots that it waits for are not its own index. */
TEST(test_applier_turns_down_a_read_that_is_overtaken_while_it_is_put_off)
{
    feed(1, 5, true);
    read_at(1, false);
    feed(2, 5, false);
    assert_result(WIRE_STATUS_NOT_LEADER, false);
    ck_assert_uint_eq(asked, 1);
}

static struct smr_traits describe_starving(struct span body)
{
    (void)body;
    return (struct smr_traits){.kind = SMR_BODY_QUERY, .may_starve = true};
}

static bool has_place(void *self, struct span body)
{
    (void)self, (void)body;
    return asked < 10;
}

TEST(test_applier_orders_a_read_that_starves_unless_the_machine_keeps_its_turn)
{
    ops.describe = describe_starving;
    ops.waits = has_place;
    answers_after = 100;
    read_at(0, false);
    for (wire_slot slot = 1; slot < 30; slot++)
        feed(slot, 1, true);
    ck_assert_uint_eq(asked, 16);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), 1);
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_SUBMIT)->submit.tag, 7);
    stand_forget(stand);
}
