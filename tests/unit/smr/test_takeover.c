/* The applier and its base: a snapshot is taken over between two batches, and a checkpoint made for a peer
 * that has no state. */
#include "smr/applier/applier.h"
#include "smr/applier/image.h"
#include "smr/memory/memory_base.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/stand.h"
#include "tests/unit/support/test.h"

static struct smr_base own;

static void setup(void)
{
    own = smr_memory_base_new();
}

static void teardown(void)
{
    smr_memory_base_free(&own);
}

static struct stand *applier_over(struct smr_base *base)
{
    struct smr_config config = stand_config(3);
    struct stand *applier = stand_new(
        &config, smr_applier_new(&config, counting_machine_new_on(base)), (struct smr_log){0});
    stand_forget(applier);
    return applier;
}

static void feed_chosen(struct stand *applier, wire_slot slot)
{
    stand_feed(applier,
               FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = slot}, .payload = batch_of("p")));
    stand_settle(applier);
}

/* A base as a snapshot of that slot would leave it. */
static void become(struct smr_base *base, wire_slot slot, uint64_t count)
{
    struct wire_writer image = {0};
    uint8_t part[8];
    wire_put_u64(part, count);
    struct smr_image head = {.cluster = stand_sender(WIRE_ROLE_APPLIER, 0).cluster,
                             .applied = slot,
                             .log_time_ms = 123,
                             .part = span_of(part, sizeof part)};
    smr_image_encode(&head, &image);
    base->ops->begin(base->self);
    ck_assert_int_eq(base->ops->commit(base->self, wire_writer_span(&image)), WIRE_OK);
    wire_writer_free(&image);
}

TEST_CASE("takeover", "takeover", .setup = setup, .teardown = teardown);

TEST(test_applier_makes_a_checkpoint_for_a_peer_once_it_has_applied_as_much)
{
    struct smr_config config = stand_config(3);
    config.checkpointing = smr_checkpointing_default();
    struct stand *applier = stand_new(
        &config, smr_applier_new(&config, counting_machine_new_on(&own)), (struct smr_log){0});
    feed_chosen(applier, 1);
    stand_forget(applier);
    stand_feed(applier, FROM(STREAMER, 0, SAVE, .save = {.slot = 2}));
    ck_assert_uint_eq(stand_count(applier, WIRE_MESSAGE_CHECKPOINT), 0);
    feed_chosen(applier, 2);
    stand_feed(applier, FROM(STREAMER, 0, SAVE, .save = {.slot = 2}));
    ck_assert_uint_eq(stand_find(applier, WIRE_MESSAGE_CHECKPOINT)->checkpoint.slot, 2);
    feed_chosen(applier, 3);
    stand_forget(applier);
    stand_feed(applier, FROM(STREAMER, 0, SAVE, .save = {.slot = 2})); /* it is being made */
    ck_assert_uint_eq(stand_count(applier, WIRE_MESSAGE_CHECKPOINT), 0);
    ck_assert_uint_eq(smr_applier_counters(applier->role)->checkpoints_for_peers, 1);
    stand_free(applier);
}

TEST(test_applier_stands_still_while_a_snapshot_is_installed)
{
    struct stand *applier = applier_over(&own);
    feed_chosen(applier, 1);
    feed_chosen(applier, 5); /* before its turn, which never comes */
    stand_forget(applier);
    stand_feed(applier, FROM(CHECKPOINTER, 0, STAGED, .staged = {.slot = 9}));
    const struct wire_message *m =
        stand_sent(applier, WIRE_MESSAGE_INSTALL, WIRE_ROLE_CHECKPOINTER, 0);
    ck_assert(m->install.yes);
    feed_chosen(applier, 2); /* not now */
    stand_feed(applier,
               FROM(PROPOSER, 0, READ_AT, .read_at = {.index = 1}, .payload = text_buf("q")));
    stand_nothing(applier);
    become(&own, 9, 77);
    stand_feed(applier, FROM(CHECKPOINTER, 0, INSTALLED, .installed = {.slot = 9}));
    stand_settle(applier);
    stand_find(applier, WIRE_MESSAGE_SKIPPED);
    m = stand_find(applier, WIRE_MESSAGE_RESULT); /* what was skipped may be a later leader's */
    ck_assert_uint_eq(m->result.status, WIRE_STATUS_NOT_LEADER);
    m = stand_find(applier, WIRE_MESSAGE_APPLIED);
    ck_assert_uint_eq(m->applied.slot, 9);
    ck_assert_uint_eq(m->applied.saved, 9);
    ck_assert_uint_eq(stand_figure(applier, "machine.count"), 77);
    ck_assert_uint_eq(stand_figure(applier, "applier.log_time_ms"), 123);
    for (wire_slot slot = 10; slot < 5 + WIRE_FEED_SLOTS; slot++)
        feed_chosen(applier, slot);
    ck_assert_uint_eq(smr_applier_applied(applier->role), 4 + WIRE_FEED_SLOTS);
    stand_free(applier);
}

/* Whatever the applier had changed, and was having saved, is gone with its state. */
TEST(test_applier_has_nothing_unsaved_once_a_snapshot_is_installed)
{
    struct stand *applier = applier_over(&own);
    feed_chosen(applier, 1);
    stand_find(applier, WIRE_MESSAGE_CHECKPOINT); /* which is never answered */
    feed_chosen(applier, 2);
    ck_assert_uint_gt(stand_figure(applier, "applier.unsaved_bytes"), 10);
    stand_feed(applier, FROM(CHECKPOINTER, 0, STAGED, .staged = {.slot = 9}));
    become(&own, 9, 77);
    stand_feed(applier, FROM(CHECKPOINTER, 0, INSTALLED, .installed = {.slot = 9}));
    stand_settle(applier);
    ck_assert_uint_eq(stand_figure(applier, "applier.unsaved_bytes"), 0);
    ck_assert_uint_eq(stand_figure(applier, "checkpoint.under_way"), 0);
    stand_free(applier);
}

TEST(test_applier_says_when_writes_need_not_wait_any_more)
{
    struct smr_config config = stand_config(3);
    config.checkpointing = smr_checkpointing_default();
    config.checkpointing.unsaved_bytes_max = 40; /* four changes; a checkpoint begins with two */
    struct stand *applier = stand_new(
        &config, smr_applier_new(&config, counting_machine_new_on(&own)), (struct smr_log){0});
    for (wire_slot slot = 1; slot <= 4; slot++)
        feed_chosen(applier, slot);
    ck_assert_uint_gt(stand_find(applier, WIRE_MESSAGE_PRESSURE)->pressure.gap, 0);
    ck_assert(stand_find(applier, WIRE_MESSAGE_PRESSURE)->pressure.on);
    stand_feed(applier, FROM(CHECKPOINTER, 0, CHECKPOINTED, .checkpointed = {.slot = 2}));
    stand_settle(applier);
    ck_assert(!stand_find(applier, WIRE_MESSAGE_PRESSURE)->pressure.on);
    stand_free(applier);
}

TEST(test_applier_goes_on_if_nothing_was_installed)
{
    struct stand *applier = applier_over(&own);
    feed_chosen(applier, 1);
    stand_feed(applier, FROM(CHECKPOINTER, 0, STAGED, .staged = {.slot = 9}));
    stand_forget(applier);
    stand_until(applier, WIRE_MESSAGE_INSTALL); /* asked again: it may have got lost */
    stand_feed(applier, FROM(CHECKPOINTER, 0, INSTALLED,
                             .installed = {.slot = 9, .outcome = WIRE_FULL}));
    feed_chosen(applier, 2);
    ck_assert_uint_eq(smr_applier_applied(applier->role), 2);
    stand_forget(applier);
    stand_feed(applier, FROM(CHECKPOINTER, 0, INSTALLED, .installed = {.slot = 9})); /* late */
    ck_assert_uint_eq(smr_applier_applied(applier->role), 2);
    stand_free(applier);
}

TEST(test_applier_turns_a_snapshot_down_that_is_not_ahead)
{
    struct stand *applier = applier_over(&own);
    for (wire_slot slot = 1; slot <= 9; slot++)
        feed_chosen(applier, slot);
    stand_forget(applier);
    stand_feed(applier, FROM(CHECKPOINTER, 0, STAGED, .staged = {.slot = 9}));
    ck_assert(!stand_sent(applier, WIRE_MESSAGE_INSTALL, WIRE_ROLE_CHECKPOINTER, 0)->install.yes);
    feed_chosen(applier, 10);
    ck_assert_uint_eq(smr_applier_applied(applier->role), 10);
    stand_free(applier);
}
