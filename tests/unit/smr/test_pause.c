/* A paused group (smr/applier/pause.h), as its applier has it. */
#include "smr/applier/applier.h"
#include "smr/applier/image.h"
#include "smr/memory/memory_base.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/stand.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"
#include "wire/log/feature.h"

enum { ID = 77, OTHER = 78, GIVER = 0, NO_GIVER = 2 };

static struct smr_base base;
static struct stand *stand; /* the applier of replica 0 */
static wire_slot last;      /* slot fed last */

static void begin_life(void)
{
    static const struct smr_checkpointing never = {
        .changed_bytes = SIZE_MAX, .log_bytes = SIZE_MAX, .slots = UINT64_MAX};
    struct smr_config config = stand_config(3);
    config.checkpointing = never;
    struct smr_role applier = smr_applier_new(&config, counting_machine_new_on(&base));
    stand = stand_new(&config, applier, (struct smr_log){0});
    last = smr_applier_applied(applier);
    stand_forget(stand);
}

/* A batch of one command that this replica took. */
static void feed_after(uint64_t elapsed_ms, struct wire_command command)
{
    struct wire_writer out = {0};
    wire_command_encode(&command, &out);
    struct buf *entry = wire_writer_take(&out);
    wire_writer_free(&out);
    struct wire_batch head = {.origin = 0, .origin_start = 101, .elapsed_ms = elapsed_ms};
    struct wire_message m = FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = ++last});
    m.payload = wire_batch_build(&head, &entry, 1);
    buf_unref(&entry);
    stand_feed(stand, m);
}

static void feed(enum wire_call_kind kind, uint64_t session, uint64_t number)
{
    struct wire_command command = {.kind = kind, .tag = 5, .session = session, .number = number};
    if (kind == WIRE_CALL_PLAIN)
        command.body = span_text("p");
    feed_after(1, command);
}

static void setup(void)
{
    base = smr_memory_base_new();
    begin_life();
    feed(WIRE_CALL_USE, 0, WIRE_FEATURE_BACKUP);
    stand_forget(stand);
}

static void teardown(void)
{
    stand_free(stand);
    smr_memory_base_free(&base);
}

static uint64_t answer(void)
{
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_RESULT, WIRE_ROLE_API, 0);
    ck_assert_int_eq(m->result.status, WIRE_STATUS_OK);
    return m->result.slot;
}

static void read_now(void)
{
    stand_feed(stand, FROM(API, 0, READ_AT, .read_at = {.tag = 6}, .payload = text_buf("q")));
}

TEST_CASE("pause", "pause", .setup = setup, .teardown = teardown);

TEST(test_paused_applier_changes_its_state_and_answers_nothing)
{
    feed(WIRE_CALL_PAUSE, ID, NO_GIVER);
    ck_assert_uint_eq(answer(), last);
    wire_slot begun = last;
    feed(WIRE_CALL_PLAIN, 0, 0);
    read_now();
    stand_nothing(stand);
    ck_assert_uint_eq(stand_figure(stand, "machine.count"), 1);
    feed(WIRE_CALL_RESUME, ID, begun);
    ck_assert_uint_eq(answer(), begun);
    stand_find(stand, WIRE_MESSAGE_RESULT); /* of the command ... */
    stand_find(stand, WIRE_MESSAGE_RESULT); /* ... and of the read */
    stand_nothing(stand);
}

/* The coordinator may be gone. Then its point counts for nothing, which it learns if it is not. */
TEST(test_pause_ends_by_log_time_and_is_not_found_any_more)
{
    feed(WIRE_CALL_PAUSE, ID, NO_GIVER);
    wire_slot begun = last;
    stand_forget(stand);
    feed_after(WIRE_PAUSE_MS - 1,
               (struct wire_command){.kind = WIRE_CALL_PLAIN, .body = span_text("p")});
    stand_nothing(stand);
    feed(WIRE_CALL_RESUME, ID, begun);
    ck_assert_uint_eq(answer(), 0);
    stand_find(stand, WIRE_MESSAGE_RESULT);
    stand_nothing(stand);
}

TEST(test_repeated_pause_has_the_slot_of_the_first_and_another_one_waits)
{
    feed(WIRE_CALL_PAUSE, ID, NO_GIVER);
    wire_slot begun = last;
    ck_assert_uint_eq(answer(), begun);
    feed(WIRE_CALL_PAUSE, ID, NO_GIVER);
    ck_assert_uint_eq(answer(), begun);
    feed(WIRE_CALL_PAUSE, OTHER, NO_GIVER);
    ck_assert_uint_eq(answer(), 0);
    feed(WIRE_CALL_RESUME, ID, begun + 1);
    ck_assert_uint_eq(answer(), 0);
    feed(WIRE_CALL_RESUME, ID, begun);
    ck_assert_uint_eq(answer(), begun);
    feed(WIRE_CALL_PAUSE, OTHER, NO_GIVER);
    ck_assert_uint_eq(answer(), last);
}

/* Log time must not stand still while no client writes. */
TEST(test_paused_applier_has_something_ordered_now_and_then)
{
    feed(WIRE_CALL_PAUSE, ID, NO_GIVER);
    stand_settle(stand);
    stand_forget(stand);
    stand_pass(stand, WIRE_PAUSE_MS * WIRE_MS);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_CHORE), 5);
    feed(WIRE_CALL_RESUME, ID, last);
    stand_settle(stand);
    stand_forget(stand);
    stand_pass(stand, WIRE_PAUSE_MS * WIRE_MS);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_CHORE), 0);
}

/* The slot of the checkpoint that was asked for, which then is durable. */
static wire_slot save(void)
{
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_CHECKPOINT);
    struct smr_image image;
    wire_slot slot = m->checkpoint.slot;
    ck_assert_int_eq(smr_image_decode(buf_span(m->payload), &image), WIRE_OK);
    ck_assert_uint_eq(image.applied, slot);
    base.ops->begin(base.self);
    base.ops->commit(base.self, buf_span(m->payload));
    stand_feed(stand, FROM(CHECKPOINTER, 0, CHECKPOINTED, .checkpointed = {.slot = slot}));
    return slot;
}

TEST(test_giver_freezes_the_state_of_the_slot_in_which_the_pause_began)
{
    feed(WIRE_CALL_PLAIN, 0, 0);
    stand_feed(stand, FROM(STREAMER, 0, SAVE, .save = {.slot = last}));
    feed(WIRE_CALL_PAUSE, ID, GIVER);
    wire_slot begun = last;
    feed(WIRE_CALL_PLAIN, 0, 0);
    ck_assert_uint_eq(smr_applier_applied(stand->role),
                      begun); /* an earlier checkpoint is under way */
    ck_assert_uint_eq(save(), begun - 1);
    ck_assert_uint_eq(smr_applier_applied(stand->role), last);
    ck_assert_uint_eq(save(), begun);
}

TEST(test_giver_goes_on_if_the_checkpoint_before_takes_too_long)
{
    stand_feed(stand, FROM(STREAMER, 0, SAVE, .save = {.slot = last}));
    feed(WIRE_CALL_PAUSE, ID, GIVER);
    feed(WIRE_CALL_PLAIN, 0, 0);
    stand_pass(stand, WIRE_PAUSE_MS * WIRE_MS);
    ck_assert_uint_eq(smr_applier_applied(stand->role), last);
}

/* Else the next checkpoint could take the place of the one that is to be read. */
TEST(test_checkpoint_for_a_backup_stays_for_a_moment)
{
    feed(WIRE_CALL_PAUSE, ID, GIVER);
    save();
    feed(WIRE_CALL_PLAIN, 0, 0);
    struct wire_message order = FROM(STREAMER, 0, SAVE, .save = {.slot = last});
    stand_feed(stand, order);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_CHECKPOINT), 0);
    stand_pass(stand, WIRE_SECOND);
    stand_feed(stand, order);
    ck_assert_uint_eq(save(), last);
}

TEST(test_pause_outlives_the_process)
{
    feed(WIRE_CALL_PAUSE, ID, GIVER);
    wire_slot begun = last;
    save();
    uint64_t digest = smr_applier_digest(stand->role);
    stand_free(stand);
    begin_life();
    ck_assert_uint_eq(smr_applier_digest(stand->role), digest);
    read_now();
    stand_nothing(stand);
    feed(WIRE_CALL_RESUME, ID, begun);
    stand_find(stand, WIRE_MESSAGE_RESULT);
}

TEST(test_pause_is_malformed_before_the_feature_is_in_use)
{
    stand_free(stand);
    begin_life();
    feed(WIRE_CALL_PAUSE, ID, GIVER);
    ck_assert_int_eq(stand_find(stand, WIRE_MESSAGE_RESULT)->result.status, WIRE_STATUS_MALFORMED);
    read_now();
    stand_find(stand, WIRE_MESSAGE_RESULT);
}
