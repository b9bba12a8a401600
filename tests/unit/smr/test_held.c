/* Calls that a machine puts off: here all of them, from a command "p+" to the next "p-". */
#include "smr/applier/applier.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"

static struct smr_machine_ops ops; /* of a counting machine that keeps something */
static enum wire_status (*count_up)(void *, const struct smr_moment *, struct span,
                                    struct wire_writer *);
static enum wire_status (*count_of)(void *, uint64_t, struct span, struct wire_writer *);
static bool keeps;
static uint64_t turns;
static wire_slot slot;   /* the last one fed */
static uint64_t session; /* open */

static bool waits(void *self, struct span body)
{
    (void)self;
    return keeps && !span_equal(body, span_text("p-"));
}

static struct smr_summary summarize(const void *self)
{
    (void)self;
    return (struct smr_summary){.turns = turns};
}

static enum wire_status apply(void *self, const struct smr_moment *moment, struct span body,
                              struct wire_writer *answer)
{
    if (waits(self, body))
        return SMR_NOT_NOW;
    turns += keeps;
    keeps = span_equal(body, span_text("p+"));
    return count_up(self, moment, body, answer);
}

static enum wire_status query(void *self, uint64_t time_ms, struct span body,
                              struct wire_writer *answer)
{
    return keeps ? SMR_NOT_NOW : count_of(self, time_ms, body, answer);
}

/* The replica took these calls itself, or another one did. */
static void feed(bool ours, const struct wire_command *commands, uint32_t count)
{
    struct buf *entries[4];
    struct wire_writer out = {0};
    struct wire_batch head = {.origin = ours ? 0 : 1, .origin_start = 101};
    for (uint32_t i = 0; i < count; i++) {
        wire_command_encode(&commands[i], &out);
        entries[i] = wire_writer_take(&out);
    }
    struct wire_message m = FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = ++slot});
    m.payload = wire_batch_build(&head, entries, count);
    for (uint32_t i = 0; i < count; i++)
        buf_unref(&entries[i]);
    wire_writer_free(&out);
    stand_feed(stand, m);
}

static struct wire_command plain(uint64_t tag, const char *body)
{
    return (struct wire_command){.kind = WIRE_CALL_PLAIN, .tag = tag, .body = span_text(body)};
}

static struct wire_command write_of(uint64_t tag, uint64_t number)
{
    struct wire_command write = {.kind = WIRE_CALL_WRITE, .tag = tag, .body = span_text("w")};
    write.session = session;
    write.number = number;
    write.lowest = 1;
    return write;
}

static void assert_result(uint64_t tag, const char *answer)
{
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_RESULT, WIRE_ROLE_API, 0);
    ck_assert_uint_eq(m->result.tag, tag);
    ck_assert_int_eq(m->result.status, WIRE_STATUS_OK);
    ck_assert(span_equal(buf_span(m->payload), span_text(answer)));
}

static void setup(void)
{
    struct smr_config config = stand_config(3);
    struct smr_machine machine = counting_machine_new();
    config.self = stand_sender(WIRE_ROLE_CLIENT, 0);
    config.self.start = 1;
    ops = *machine.ops;
    count_up = ops.apply;
    count_of = ops.query;
    ops.apply = apply;
    ops.query = query;
    ops.summarize = summarize;
    ops.waits = waits;
    machine.ops = &ops;
    keeps = false;
    slot = turns = 0;
    stand = stand_new(&config, smr_applier_new(&config, machine), (struct smr_log){0});
    feed(true, &(struct wire_command){.kind = WIRE_CALL_OPEN, .tag = 1}, 1);
    session = stand_find(stand, WIRE_MESSAGE_RESULT)->result.session;
    feed(false, &(struct wire_command){.kind = WIRE_CALL_PLAIN, .body = span_text("p+")}, 1);
    stand_forget(stand);
}

TEST_CASE("held", "held", .setup = setup, .teardown = teardown_stand);

TEST(test_held_command_is_ordered_again_once_it_may_go_on)
{
    struct wire_command commands[] = {write_of(5, 1), write_of(6, 2)};
    feed(true, commands, 2);
    feed(true, NULL, 0);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_RESULT), 0);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), 0);
    struct wire_command end = plain(0, "p-");
    feed(false, &end, 1);
    for (uint64_t tag = 5; tag < 7; tag++) {
        const struct wire_message *m =
            stand_sent(stand, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0);
        struct wire_batch entry = {.unread = wire_reader_of(buf_span(m->payload))};
        struct wire_command again;
        ck_assert_uint_eq(m->submit.tag, tag);
        ck_assert(wire_batch_next(&entry, &again));
        ck_assert(again.tag == tag && again.session == session && again.number == tag - 4);
    }
    feed(true, NULL, 0);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), 0);
    feed(true, commands, 1);
    assert_result(5, "3"); /* nothing was remembered of the first time */
    feed(true, commands, 1);
    assert_result(5, "3");
}

TEST(test_held_command_stays_held_if_it_would_wait_again)
{
    struct wire_command commands[] = {write_of(5, 1), plain(0, "p-"), plain(0, "p+")};
    feed(true, commands, 3);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), 0);
    feed(true, &commands[1], 1);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), 1);
}

TEST(test_command_that_another_replica_took_is_not_held)
{
    struct wire_command commands[] = {write_of(5, 1), plain(0, "p-")};
    feed(false, commands, 2);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), 0);
}

TEST(test_held_commands_go_with_the_slots_that_a_snapshot_replaces)
{
    struct wire_command write = write_of(5, 1), end = plain(0, "p-");
    feed(true, &write, 1);
    stand_feed(stand, FROM(CHECKPOINTER, 0, STAGED, .staged = {.slot = 9}));
    stand_feed(stand, FROM(CHECKPOINTER, 0, INSTALLED, .installed = {.slot = 9}));
    stand_find(stand, WIRE_MESSAGE_SKIPPED);
    feed(false, &end, 1);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), 0);
}

/* Behind that batch it would have to wait again. */
TEST(test_read_that_waits_is_answered_amid_a_batch)
{
    struct wire_command commands[] = {plain(0, "p-"), plain(0, "p+")};
    stand_feed(stand, FROM(PROPOSER, 0, READ_AT, .read_at = {.tag = 41, .index = slot},
                           .payload = text_buf("q")));
    feed(true, NULL, 0);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_RESULT), 0);
    feed(true, commands, 2);
    assert_result(0, "2");
    assert_result(41, "2");
}
