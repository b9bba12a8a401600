/* Budgets that count what a command does: its answer, and the values that it copies. */
#include "smr/api/api.h"
#include "smr/applier/applier.h"
#include "smr/calls.h"
#include "smr/memory/memory_base.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/stand.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"
#include "wire/log/feature.h"

enum {
    FITTING = (size_t)WIRE_UNTAKEN_BYTES / COUNTING_LARGE_BYTES, /* large answers on their way */
    COMMANDS = 2 * FITTING + 3,                                  /* of a batch */
    WEIGHT = WIRE_BATCH_WEIGHT_MAX / 2,                          /* of a command that copies */
    UNSAVED_MAX = 4 * COMMANDS * 10,                             /* changes of four batches */
};

static struct smr_base base;
static struct smr_machine_ops ops;
static struct stand *stand;
static uint64_t session;
static uint64_t scanned_bytes;
static uint64_t number; /* of the last write */

/* "wc" copies a small value, and "wcl" a large one. */
static struct smr_traits describe(struct span body)
{
    struct smr_traits traits = counting_machine_describe(body);
    traits.frees_room = traits.copies = body.size > 1 && body.data[1] == 'c';
    traits.weight = traits.copies ? WEIGHT : 0;
    traits.scan_weight = body.size > 1 && body.data[1] == 's' ? WEIGHT : 0;
    return traits;
}

static struct smr_copies weigh_copies(void *self, struct span body, size_t growth_bytes)
{
    (void)self;
    bool is_small = body.size == 2;
    return (struct smr_copies){.value_bytes = body.size,
                               .are_little = is_small,
                               .weight = is_small ? (uint32_t)growth_bytes : WEIGHT};
}

static struct buf *entry_of(const struct wire_command *command)
{
    struct wire_writer out = {0};
    wire_command_encode(command, &out);
    struct buf *entry = wire_writer_take(&out);
    wire_writer_free(&out);
    return entry;
}

/* Feeds a batch of this replica that has the command so many times. Each gets a number as tag. */
static void feed(wire_slot slot, struct wire_command command, uint32_t count)
{
    struct buf *entries[COMMANDS];
    for (uint32_t i = 0; i < count; i++) {
        if (command.kind == WIRE_CALL_WRITE)
            command.tag = command.number = command.lowest = ++number;
        entries[i] = entry_of(&command);
    }
    struct wire_message m = FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = slot});
    m.payload = wire_batch_build(&(struct wire_batch){.origin_start = 101}, entries, count);
    for (uint32_t i = 0; i < count; i++)
        buf_unref(&entries[i]);
    stand_forget(stand);
    stand_feed(stand, m);
}

static struct wire_command write_of(const char *body)
{
    return (struct wire_command){
        .kind = WIRE_CALL_WRITE, .session = session, .body = span_text(body)};
}

static void take(uint64_t answers)
{
    stand_forget(stand);
    stand_feed(stand, FROM(API, 0, TAKEN, .taken = {.given = answers * COUNTING_LARGE_BYTES}));
}

/* An applier whose first slot has opened a session. */
static void setup(void)
{
    base = smr_memory_base_new();
    struct smr_machine machine = counting_machine_new_on(&base);
    struct smr_config config = stand_config(3);
    ops = *machine.ops;
    ops.describe = describe;
    ops.weigh_copies = weigh_copies;
    ops.features = WIRE_FEATURES_KNOWN;
    machine.ops = &ops;
    machine.scanned_bytes = &scanned_bytes;
    scanned_bytes = 0;
    config.checkpointing = smr_checkpointing_default();
    config.checkpointing.unsaved_bytes_max = UNSAVED_MAX;
    stand = stand_new(&config, smr_applier_new(&config, machine), (struct smr_log){0});
    number = 0;
    feed(1, (struct wire_command){.kind = WIRE_CALL_OPEN}, 1);
    session = stand_find(stand, WIRE_MESSAGE_RESULT)->result.session;
}

static void teardown(void)
{
    stand_free(stand);
    smr_memory_base_free(&base);
}

TEST_CASE("budget", "budget", .setup = setup, .teardown = teardown);

TEST(test_batch_waits_until_the_api_takes_its_large_answers)
{
    feed(2, write_of("wl"), COMMANDS);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_RESULT), FITTING);
    feed(3, write_of("w"), 1);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_RESULT), 0);
    take(FITTING);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_RESULT), FITTING);
    ck_assert_uint_eq(smr_applier_applied(stand->role), 1);
    take(2 * (uint64_t)FITTING);
    for (uint64_t tag = 2 * FITTING + 1; tag <= COMMANDS + 1; tag++)
        ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_RESULT)->result.tag, tag);
    ck_assert_uint_eq(smr_applier_applied(stand->role), 3);
    ck_assert_uint_eq(stand_figure(stand, "machine.count"), COMMANDS + 1);
}

/* "qs" reads much, and returns nothing. */
static enum wire_status scan(void *self, uint64_t time_ms, struct span body,
                             struct wire_writer *answer)
{
    (void)self, (void)time_ms, (void)answer;
    scanned_bytes += describe(body).scan_weight;
    return WIRE_STATUS_OK;
}

static enum wire_status apply_scan(void *self, const struct smr_moment *moment, struct span body,
                                   struct wire_writer *answer)
{
    return scan(self, moment->log_time_ms, body, answer);
}

TEST_LOOP(test_applier_takes_other_messages_between_two_long_scans, 0, 2)
{
    ops.query = scan;
    ops.apply = apply_scan;
    stand_forget(stand);
    for (uint64_t tag = 1; tag <= 3 && _i == 0; tag++)
        stand_feed(stand,
                   FROM(API, 0, READ_AT, .read_at = {.tag = tag}, .payload = text_buf("qs")));
    if (_i == 1)
        feed(2, write_of("ws"), 3);
    stand_feed(stand, FROM(API, 0, READ_AT, .read_at = {.tag = 9}, .payload = text_buf("q")));
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_RESULT)->result.scanned, WEIGHT);
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_RESULT)->result.tag, 9);
    for (uint64_t tag = 2; tag <= 3; tag++) {
        ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_RESULT), 0);
        ck_assert_int_le(stand->role.ops->deadline(stand->role.self), stand->now);
        stand->role.ops->wake(stand->role.self, stand->now, &stand->out);
        ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_RESULT)->result.tag, tag);
    }
}

TEST_LOOP(test_replay_yields_between_two_long_scans_only_in_a_replica, 0, 2)
{
    struct buf *entries[] = {
        entry_of(&(struct wire_command){.kind = WIRE_CALL_PLAIN, .body = span_text("ps")}), NULL};
    struct wire_message m = FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = 2});
    entries[1] = entries[0];
    m.payload = wire_batch_build(&(struct wire_batch){.origin = 1}, entries, 2);
    buf_unref(&entries[0]);
    ops.query = scan;
    ops.apply = apply_scan;
    if (_i == 1)
        smr_applier_serve(stand->role);
    stand_forget(stand);
    stand_feed(stand, m);
    ck_assert_uint_eq(scanned_bytes, _i == 1 ? WEIGHT : 2 * WEIGHT);
    if (_i == 0)
        return;
    stand_feed(stand, FROM(API, 0, READ_AT, .read_at = {.index = 2}, .payload = text_buf("q")));
    for (wire_slot slot = 3; slot <= WIRE_FEED_SLOTS; slot++)
        feed(slot, write_of("w"), 0);
    ck_assert_uint_eq(scanned_bytes, WEIGHT);
    for (int step = 0; step < 2; step++)
        stand->role.ops->wake(stand->role.self, stand->now, &stand->out);
    ck_assert_uint_eq(smr_applier_applied(stand->role), WIRE_FEED_SLOTS);
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_RESULT)->result.scanned,
                      0); /* it pays for no scan */
}

static size_t prefetches[4], prefetch_count; /* how many bodies each one had */

static void note_prefetch(void *self, const struct span *bodies, size_t count)
{
    (void)self, (void)bodies;
    ck_assert_uint_lt(prefetch_count, 4);
    prefetches[prefetch_count++] = count;
}

TEST(test_reads_of_one_step_wait_for_a_cold_base_together)
{
    enum { READS = SMR_PREFETCH_MAX + 3 };
    ops.prefetch = note_prefetch;
    prefetch_count = 0;
    base.is_cold = true;
    stand_forget(stand);
    for (uint64_t tag = 0; tag < READS; tag++)
        stand_feed(stand, FROM(API, 0, READ_AT, .read_at = {.tag = tag}, .payload = text_buf("q")));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_RESULT), 0);
    stand_settle(stand);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_RESULT), READS);
    feed(2, write_of("w"), 5);
    ck_assert(prefetches[0] == SMR_PREFETCH_MAX && prefetches[1] == 3);
    ck_assert_uint_eq(prefetches[2], 5);
}

TEST(test_open_batch_gets_into_no_checkpoint_and_no_digest)
{
    stand_pass(stand, WIRE_SECOND / 2);
    feed(2, write_of("wl"), COMMANDS);
    stand_feed(stand, FROM(API, 0, ADMIN, .admin = {.action = WIRE_ADMIN_CHECKPOINT}));
    stand_pass(stand, WIRE_SECOND * 9 / 10);
    ck_assert(smr_applier_is_amid_batch(stand->role));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_CHECKPOINT), 0);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_DIGEST), 0);
}

TEST(test_due_checkpoint_begins_between_two_batches_that_both_wait)
{
    feed(2, write_of("w"), COMMANDS);
    feed(3, write_of("wl"), COMMANDS);
    feed(4, write_of("wl"), COMMANDS);
    take(FITTING);
    take(2 * (uint64_t)FITTING);
    ck_assert(smr_applier_is_amid_batch(stand->role));
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_CHECKPOINT)->checkpoint.slot, 3);
}

/* The API never says that it has taken the answers. */
TEST(test_small_writes_do_not_prolong_the_wait_for_room)
{
    for (int i = 0; i <= FITTING; i++) {
        stand_forget(stand);
        stand_feed(stand,
                   FROM(API, 0, READ_AT, .read_at = {.index = 1}, .payload = text_buf("ql")));
    }
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_RESULT), 0);
    stand_pass(stand, WIRE_SECOND * 3 / 4);
    feed(2, write_of("w"), 1);
    ck_assert_uint_gt(stand_find(stand, WIRE_MESSAGE_RESULT)->payload->size, 0);
    stand_forget(stand);
    stand_pass(stand, WIRE_SECOND / 2);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_RESULT), 1);
}

TEST(test_silent_api_gets_the_large_answers_a_few_at_a_time)
{
    feed(2, write_of("wl"), COMMANDS);
    stand_forget(stand);
    stand_pass(stand, WIRE_SECOND * 3 / 2);
    stand_pass(stand, WIRE_SECOND / 4);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_RESULT), FITTING);
}

TEST(test_pause_keeps_few_large_answers_back)
{
    feed(2, (struct wire_command){.kind = WIRE_CALL_USE, .number = WIRE_FEATURE_BACKUP}, 1);
    feed(3, (struct wire_command){.kind = WIRE_CALL_PAUSE, .session = 7, .number = 2}, 1);
    feed(4, write_of("wl"), COMMANDS);
    feed(5, (struct wire_command){.kind = WIRE_CALL_RESUME, .session = 7, .number = 3}, 1);
    stand_find(stand, WIRE_MESSAGE_RESULT);
    for (int i = 0; i < COMMANDS; i++)
        ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_RESULT)->result.status,
                          i < FITTING ? WIRE_STATUS_OK : WIRE_STATUS_IN_DOUBT);
}

TEST(test_heavy_batch_waits_for_the_checkpoint_and_a_light_one_does_not)
{
    feed(2, write_of("wc"), COMMANDS);
    feed(3, write_of("wc"), COMMANDS);
    stand_settle(stand);
    struct wire_checkpoint_body asked = stand_find(stand, WIRE_MESSAGE_CHECKPOINT)->checkpoint;
    feed(4, write_of("w"), 1);
    feed(5, write_of("wc"), 1);
    feed(6, write_of("wcl"), 1);
    ck_assert_uint_eq(smr_applier_applied(stand->role), 5);
    stand_feed(stand, FROM(CHECKPOINTER, 0, CHECKPOINTED,
                           .checkpointed = {.slot = asked.slot, .attempt = asked.attempt}));
    ck_assert_uint_eq(smr_applier_applied(stand->role), 6);
}

/* Without the feature, the replicas of a group must all go on ending sessions. */
TEST_LOOP(test_large_answers_are_trimmed_only_with_the_feature, 0, 2)
{
    enum { KEPT = (size_t)WIRE_SESSION_ANSWER_BYTES / COUNTING_LARGE_BYTES + 1 };
    struct wire_command write = write_of("wl");
    write.lowest = 1;
    feed(2, (struct wire_command){.kind = WIRE_CALL_USE, .number = _i ? WIRE_FEATURE_TRIM : 0}, 1);
    for (write.number = 1; write.number <= KEPT; write.number++) {
        struct buf *entry = entry_of(&write);
        struct buf *batch = wire_batch_build(&(struct wire_batch){.origin = 1}, &entry, 1);
        stand_feed(stand, FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = 2 + write.number},
                               .payload = batch));
        buf_unref(&entry);
    }
    ck_assert_int_eq(
        stand_figure(stand, "applier.session_bytes") <= (size_t)WIRE_SESSION_ANSWER_BYTES, _i);
}

TEST(test_batch_takes_commands_up_to_its_weight)
{
    static const uint32_t weights[] = {WEIGHT, 0, WEIGHT, 0, 1, 3 * WEIGHT, 0};
    static const uint32_t counts[] = {4, 1, 2};
    static struct smr_batcher batcher;
    struct smr_counters counters = {0};
    struct smr_calls queue = {0};
    struct smr_call call = {.body = entry_of(&(struct wire_command){.kind = WIRE_CALL_OPEN})};
    smr_batcher_init(&batcher, &stand->config.self, &counters);
    for (size_t i = 0; i < sizeof weights / sizeof weights[0]; i++) {
        call.weight = weights[i];
        smr_calls_push(&queue, &call);
    }
    ck_assert(smr_calls_fill_batch(&queue));
    for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++) {
        struct buf *batch = smr_batcher_next(&batcher, 0, &queue, NULL);
        ck_assert_uint_eq(wire_batch_open(buf_span(batch)).count, counts[i]);
        buf_unref(&batch);
    }
    buf_unref(&call.body);
    smr_calls_free(&queue);
}

static struct stand *leading_api(void)
{
    struct smr_config config = stand_config(3);
    struct stand *api = stand_new(&config, smr_api_new(&config, &ops), (struct smr_log){0});
    stand_feed(api, FROM(PROPOSER, 0, LEADERSHIP,
                         .leadership = {.leading = true, .ballot = BALLOT(3, 0)}));
    stand_forget(api);
    return api;
}

static void pass_on(struct stand *from, enum wire_type type, struct stand *to)
{
    struct wire_message message = *stand_find(from, type);
    buf_ref(message.payload);
    stand_forget(to);
    stand_feed(to, message);
}

TEST_LOOP(test_full_disk_takes_a_command_that_copies_only_if_the_values_are_small, 0, 2)
{
    struct stand *api = leading_api();
    stand_feed(api, FROM_CLIENT(text_buf(_i == 0 ? "wc" : "wcl"), .kind = WIRE_CALL_WRITE,
                                .session = session, .number = 1, .lowest = 1));
    struct wire_submit_body first = stand_find(api, WIRE_MESSAGE_SUBMIT)->submit;
    ck_assert(!first.frees && first.weight == WEIGHT);
    stand_feed(
        api, FROM(PROPOSER, 0, REFUSED, .refused = {.tag = first.tag, .status = WIRE_STATUS_FULL}));
    ck_assert_uint_eq(stand_count(api, WIRE_MESSAGE_REPLY), 0);
    pass_on(api, WIRE_MESSAGE_SUBMIT, stand);
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0);
    ck_assert(m->submit.frees == (_i == 0) && m->submit.weight == WEIGHT &&
              m->submit.tag == first.tag);
    ck_assert_uint_eq(m->submit.value_bytes, 2 + (unsigned)_i);
    stand_feed(
        api, FROM(PROPOSER, 0, REFUSED, .refused = {.tag = first.tag, .status = WIRE_STATUS_FULL}));
    ck_assert_uint_eq(stand_find(api, WIRE_MESSAGE_REPLY)->reply.status, WIRE_STATUS_FULL);
    stand_free(api);
}

static void ask_write(struct stand *api, uint64_t in_session, uint64_t ahead)
{
    stand_forget(api);
    stand_feed(api, FROM_CLIENT(text_buf("w"), .kind = WIRE_CALL_WRITE, .session = in_session,
                                .number = 1 + ahead, .lowest = 1));
}

TEST(test_client_with_large_answers_runs_only_so_far_ahead_as_they_are_kept)
{
    enum { KEPT = (size_t)WIRE_SESSION_ANSWER_BYTES / COUNTING_LARGE_BYTES };
    uint8_t *fill;
    struct stand *api = leading_api();
    ask_write(api, 5, 0);
    uint64_t tag = stand_find(api, WIRE_MESSAGE_SUBMIT)->submit.tag;
    stand_feed(api, FROM(APPLIER, 0, RESULT, .result = {.tag = tag},
                         .payload = buf_new(COUNTING_LARGE_BYTES, &fill)));
    ask_write(api, 5, KEPT);
    ck_assert_uint_eq(stand_find(api, WIRE_MESSAGE_REPLY)->reply.status, WIRE_STATUS_BUSY);
    ask_write(api, 5, KEPT / 2);
    stand_find(api, WIRE_MESSAGE_SUBMIT);
    ask_write(api, 6, KEPT);
    stand_find(api, WIRE_MESSAGE_SUBMIT);
    stand_free(api);
}

static enum smr_reach reach_of(struct span body, uint32_t groups, struct span division)
{
    (void)groups, (void)division;
    return body.size > 1 ? SMR_REACH_OTHERS : SMR_REACH_OWN;
}

/* Else a conductor's reads would be refused for ever, because of the calls that wait for them. */
TEST(test_large_answers_limit_conducted_calls_but_leave_room_for_their_parts)
{
    struct smr_config config = stand_config(3);
    uint8_t *fill;
    config.conducts = 2;
    ops.reach = reach_of;
    struct stand *api = stand_new(&config, smr_api_new(&config, &ops), (struct smr_log){0});
    stand_feed(api, FROM(PROPOSER, 0, LEADERSHIP,
                         .leadership = {.leading = true, .ballot = BALLOT(3, 0)}));
    for (int i = 0; i < 500; i++)
        stand_feed(api, FROM_CLIENT(text_buf("qq"), .kind = WIRE_CALL_READ));
    ck_assert_uint_eq(smr_api_open_calls(api->role), 500);
    stand_forget(api);
    stand_feed(api, FROM_CLIENT(text_buf("q"), .kind = WIRE_CALL_READ));
    const uint64_t tag = stand_find(api, WIRE_MESSAGE_READ)->read.tag;
    stand_feed(api, FROM(APPLIER, 0, RESULT, .result = {.tag = tag},
                         .payload = buf_new((size_t)8 * COUNTING_LARGE_BYTES, &fill)));
    stand_feed(api, FROM_CLIENT(text_buf("qq"), .kind = WIRE_CALL_READ));
    ck_assert_uint_eq(smr_api_open_calls(api->role), 500);
    stand_feed(api, FROM_CLIENT(text_buf("q"), .kind = WIRE_CALL_READ));
    ck_assert_uint_eq(smr_api_open_calls(api->role), 501);
    stand_free(api);
}

TEST_LOOP(test_only_the_answer_to_a_read_may_be_replaced_at_the_door, 0, 2)
{
    struct stand *api = leading_api();
    stand_feed(
        api, FROM_CLIENT(text_buf(_i ? "q" : "p"), .kind = _i ? WIRE_CALL_READ : WIRE_CALL_PLAIN));
    uint64_t tag = _i ? stand_find(api, WIRE_MESSAGE_READ)->read.tag
                      : stand_find(api, WIRE_MESSAGE_SUBMIT)->submit.tag;
    stand_feed(api, FROM(APPLIER, 0, RESULT, .result = {.tag = tag}, .payload = no_bytes()));
    ck_assert_int_eq(stand_find(api, WIRE_MESSAGE_REPLY)->client.is_read, _i);
    stand_free(api);
}
