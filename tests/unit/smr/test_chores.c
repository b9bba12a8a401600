/* Chores: what a machine wants ordered, from its applier by way of the API to the proposer. */
#include "smr/api/api.h"
#include "smr/applier/applier.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"

static enum smr_urge urge; /* of the machine */

static struct smr_summary summarize(const void *self)
{
    (void)self;
    return (struct smr_summary){.urge = urge};
}

static void chore_of(void *self, bool for_reads, struct wire_writer *command)
{
    (void)self;
    wire_write_raw(command, span_text(for_reads ? "p!" : "p"));
}

static struct smr_machine_ops ops; /* of a counting machine that has chores */

static void setup(void)
{
    struct smr_config config = stand_config(3);
    struct smr_machine machine = counting_machine_new();
    ops = *machine.ops;
    ops.summarize = summarize;
    ops.chore = chore_of;
    machine.ops = &ops;
    urge = SMR_URGE_NONE;
    stand = stand_new(&config, smr_applier_new(&config, machine), (struct smr_log){0});
    stand_settle(stand);
    stand_forget(stand);
}

static size_t chores(void)
{
    stand_settle(stand);
    size_t count = stand_count(stand, WIRE_MESSAGE_CHORE);
    stand_forget(stand);
    return count;
}

/* In steps, as the role settles after each. */
static size_t chores_within(wire_time time)
{
    size_t count = 0;
    for (wire_time step = 10 * WIRE_MS; time > 0; time -= step) {
        stand_pass(stand, step);
        count += chores();
    }
    return count;
}

TEST_CASE("chores", "chores", .setup = setup, .teardown = teardown_stand);

TEST(test_applier_asks_for_a_chore_each_half_second_while_there_are_any)
{
    ck_assert_uint_eq(chores_within(2 * WIRE_SECOND), 0);
    urge = SMR_URGE_SOON;
    ck_assert_uint_eq(chores(), 0);
    ck_assert_uint_eq(chores_within(490 * WIRE_MS), 0);
    ck_assert_uint_eq(chores_within(20 * WIRE_MS), 1);
    ck_assert_uint_eq(chores_within(2 * WIRE_SECOND), 4);
    urge = SMR_URGE_NONE;
    ck_assert_uint_eq(chores_within(2 * WIRE_SECOND), 0);
}

TEST(test_applier_does_an_urgent_chore_at_once)
{
    urge = SMR_URGE_NOW;
    stand_settle(stand);
    const struct wire_message *chore = stand_sent(stand, WIRE_MESSAGE_CHORE, WIRE_ROLE_API, 0);
    ck_assert(span_equal(buf_span(chore->payload), span_text("p")));
}

/* And the chore of each half second goes on as if there were none. */
TEST(test_applier_has_time_ordered_once_for_all_reads_that_wait_at_a_slot)
{
    urge = SMR_URGE_SOON;
    chores();
    for (wire_slot slot = 1; slot <= 3; slot++) {
        struct buf *batch = wire_batch_build(&(struct wire_batch){0}, NULL, 0);
        stand_feed(stand, FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = slot}, .payload = batch));
        urge = SMR_URGE_READ;
        stand_settle(stand);
        ck_assert(
            span_equal(buf_span(stand_find(stand, WIRE_MESSAGE_CHORE)->payload), span_text("p!")));
        ck_assert_uint_eq(chores_within(100 * WIRE_MS), 0);
    }
    urge = SMR_URGE_SOON;
    ck_assert_uint_eq(chores_within(190 * WIRE_MS), 0);
    ck_assert_uint_eq(chores_within(20 * WIRE_MS), 1);
}

/* The state may be that of one slot or another. */
TEST(test_applier_has_no_chores_while_a_snapshot_is_installed)
{
    urge = SMR_URGE_NOW;
    stand_feed(stand, FROM(CHECKPOINTER, 0, STAGED, .staged = {.slot = 9}));
    ck_assert_uint_eq(chores_within(WIRE_SECOND), 0);
    stand_feed(stand,
               FROM(CHECKPOINTER, 0, INSTALLED, .installed = {.slot = 9, .outcome = WIRE_FULL}));
    ck_assert_uint_eq(chores(), 1);
}

static struct stand *api;

static void feed_chore(void)
{
    stand_feed(api, FROM(APPLIER, 0, CHORE, .payload = text_buf("p")));
}

static void lead(uint64_t round)
{
    struct wire_leadership_body leads = {.leading = true, .ballot = BALLOT(round, 0)};
    stand_feed(api, FROM(PROPOSER, 0, LEADERSHIP, .leadership = leads));
}

/* The API's name for the chore that it has ordered; another one at once is not. */
static uint64_t ordered(void)
{
    feed_chore();
    const struct wire_message *m = stand_sent(api, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0);
    struct buf *batch = wire_batch_build(&(struct wire_batch){0}, &m->payload, 1);
    uint64_t tag = m->submit.tag;
    assert_batch(batch, "p");
    buf_unref(&batch);
    feed_chore();
    stand_nothing(api);
    return tag;
}

/* While nothing can be ordered they would pile up. */
TEST(test_api_has_chores_ordered_one_at_a_time_while_it_leads)
{
    static const struct smr_machine_ops machine = {.describe = counting_machine_describe};
    struct smr_config config = stand_config(3);
    api = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    feed_chore();
    stand_nothing(api);
    lead(3);
    uint64_t tag = ordered();
    stand_feed(api, FROM(APPLIER, 0, RESULT, .result = {.tag = tag}, .payload = no_bytes()));
    tag = ordered();
    stand_feed(api, FROM(PROPOSER, 0, REFUSED, .refused = {.tag = tag}));
    ordered();
    stand_feed(api, FROM(APPLIER, 0, SKIPPED, .skipped = {.slot = 9}));
    ordered();
    lead(4);
    ordered();
    ck_assert_uint_eq(smr_api_counters(api->role)->results_unclaimed, 0);
    stand_free(api);
}

/* A paused applier sends empty chores. Its pause ends by log time, which only batches advance. */
TEST(test_api_orders_a_tick_for_an_empty_chore_while_it_leads)
{
    static const struct smr_machine_ops machine = {.describe = counting_machine_describe};
    struct smr_config config = stand_config(3);
    struct wire_command tick;
    api = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    stand_feed(api, FROM(APPLIER, 0, CHORE, .payload = no_bytes()));
    stand_nothing(api);
    lead(3);
    stand_feed(api, FROM(APPLIER, 0, CHORE, .payload = no_bytes()));
    const struct wire_message *m = stand_sent(api, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0);
    struct buf *bytes = wire_batch_build(&(struct wire_batch){0}, &m->payload, 1);
    struct wire_batch batch = wire_batch_open(buf_span(bytes));
    ck_assert(wire_batch_next(&batch, &tick));
    ck_assert(tick.kind == WIRE_CALL_RESUME && tick.session == 0); /* it names no pause */
    buf_unref(&bytes);
    stand_free(api);
}
