/* Small rounds: a call waits for others to share one with, but not for long. */
#include "smr/paxos/proposer.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/smr/paxos/campaign.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"

#define GATHER (1 * WIRE_MS)

static struct wire_ballot ballot; /* of its leadership */

static void setup(void)
{
    struct smr_config config = stand_config(3);
    config.timing.gather = GATHER;
    stand = stand_new(&config, smr_paxos_proposer_new(&config), (struct smr_log){0});
    stand_forget(stand);
    ballot = campaign_open(stand, 0, 0);
}

static void submit(unsigned calls)
{
    for (unsigned i = 0; i < calls; i++) {
        campaign_submit(stand, i, "a");
        stand_settle(stand);
    }
}

static void pass(wire_time time)
{
    stand_pass(stand, time);
    stand_settle(stand);
}

/* The round of that slot is the only one that has begun, with so many calls. */
static void assert_round(wire_slot slot, uint32_t calls)
{
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_ACCEPT), 3);
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_ACCEPT);
    ck_assert_uint_eq(m->accept.slot, slot);
    ck_assert_uint_eq(wire_batch_open(buf_span(m->payload)).count, calls);
    stand_forget(stand);
}

static void choose(wire_slot slot)
{
    for (wire_replica i = 0; i < 2; i++)
        campaign_accepted(stand, i, ballot, slot);
    stand_settle(stand);
    ck_assert_uint_eq(stand_figure(stand, "proposer.chosen_slot"), slot);
    stand_forget(stand);
}

/* A round of four clients, in slot 3, has just been chosen. */
static void answer_four(void)
{
    submit(1);
    stand_forget(stand);
    submit(3);
    choose(2);
    submit(1);
    assert_round(3, 4);
    choose(3);
}

TEST_CASE("gather", "gather", .setup = setup, .teardown = teardown_stand);

TEST(test_gather_lone_call_does_not_wait)
{
    for (wire_slot slot = 2; slot < 5; slot++) {
        submit(1);
        assert_round(slot, 1);
        choose(slot);
    }
}

TEST(test_gather_waits_for_the_clients_of_the_last_round)
{
    submit(1);
    assert_round(2, 1);
    submit(3); /* three more came meanwhile: four clients are at work */
    stand_nothing(stand);
    choose(2);
    submit(1);
    assert_round(3, 4);
    choose(3);
    submit(3);
    stand_nothing(stand);
    submit(1);
    assert_round(4, 4);
}

TEST_LOOP(test_gather_waits_after_a_write_but_not_after_a_command_of_the_node, 0, 2)
{
    const struct wire_command first = {.kind = _i == 0 ? WIRE_CALL_WRITE : WIRE_CALL_PLAIN};
    struct wire_writer bytes = {0};
    wire_command_encode(&first, &bytes);
    stand_feed(stand, FROM(API, 0, SUBMIT, .payload = buf_copy(wire_writer_span(&bytes))));
    stand_settle(stand);
    assert_round(2, 1);
    submit(1);
    campaign_accepted(stand, 1, ballot, 2);
    campaign_accepted(stand, 2, ballot, 2);
    stand_settle(stand);
    if (first.kind == WIRE_CALL_WRITE)
        submit(1);
    assert_round(3, first.kind == WIRE_CALL_WRITE ? 2 : 1);
    wire_writer_free(&bytes);
}

TEST(test_gather_goes_without_those_who_do_not_come)
{
    answer_four();
    submit(2);
    pass(GATHER - 1);
    stand_nothing(stand);
    pass(1);
    assert_round(4, 2);
    choose(4);
    submit(2); /* and next time it does not wait for them */
    assert_round(5, 2);
}

TEST(test_gather_expects_nobody_after_a_pause)
{
    answer_four();
    pass(GATHER);
    submit(1);
    assert_round(4, 1);
}

/* Long rounds, of distant replicas or slow disks, do not make those wait who come in their midst. */
TEST(test_gather_call_joins_no_round_that_takes_long)
{
    submit(1);
    assert_round(2, 1);
    for (wire_slot slot = 3; slot < 2 + WIRE_ROUNDS_MAX; slot++) {
        submit(2);
        pass(GATHER - 1);
        stand_nothing(stand);
        pass(1);
        assert_round(slot, 2);
    }
    submit(2);
    pass(10 * GATHER);
    stand_nothing(stand); /* these are rounds enough */
}

/* Else, after some time of work, a small one would be taken for one too many. */
TEST(test_gather_counts_no_round_that_is_over)
{
    static char large[WIRE_SMALL_ROUNDS_BYTES];
    memset(large, 'a', sizeof large - 1);
    campaign_submit(stand, 1, large);
    stand_settle(stand);
    stand_forget(stand);
    choose(2);
    submit(1);
    assert_round(3, 1);
    submit(1);
    pass(GATHER);
    assert_round(4, 1);
}
