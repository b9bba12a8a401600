/* What the conductor asks whom, in what order, and what it makes of late, odd and missing
 * answers. */
#include "server/machine/kv_turn.h"
#include "tests/unit/server/conductor_stand.h"
#include "tests/unit/support/test.h"
#include "wire/log/inquiry.h"

TEST_CASE("conductor", "conductor", .teardown = teardown);

TEST(test_parts_are_ended_with_yes_once_the_decision_was_answered)
{
    order_deal();
    decided(WIRE_CHECK_HELD, false);
    expect_end(true);
}

TEST_LOOP(test_parts_are_ended_with_no_if_it_did_not_hold_or_was_decided_before, 0, 2)
{
    order_deal();
    decided(_i == 0 ? WIRE_CHECK_NOT_HELD : WIRE_CHECK_HELD, _i == 1);
    expect_end(false);
}

TEST(test_nothing_is_ended_before_a_new_reign_if_nobody_knows_the_decision)
{
    order_deal();
    ordered(CALL, &(struct wire_ordered_body){.status = WIRE_STATUS_IN_DOUBT}, span_of(NULL, 0));
    expect_api(0, true); /* BEGIN */
    ck_assert_ptr_null(said());
    ck_assert_uint_eq(conductor_open(conductor), 0);
}

TEST(test_busy_deal_is_dropped_and_another_one_made)
{
    struct wire_message try = begin_deal();
    say_tried(&try, WIRE_TRIED_BUSY);
    ck_assert_ptr_null(said()); /* nothing is kept */
    pass(5 * WIRE_MS);
    expect_call(1, WIRE_KV_TRY);
}

/* The home writes the largest value. The other partition tells one: of a read, or a failed guard. */
TEST_LOOP(test_home_votes_if_its_part_leaves_no_room_for_the_value_of_another, 0, 2)
{
    static uint8_t bytes[WIRE_VALUE_BYTES_MAX];
    const struct span large = span_of(bytes, sizeof bytes);
    const enum wire_tried vote = _i == 0 ? WIRE_TRIED_YES : WIRE_TRIED_NO;
    const struct wire_check check = {
        .guard_count = _i,
        .guards = {{WIRE_GUARD_ABSENT, .key = key_of(1)}},
        .effect_count = 2 - _i,
        .effects = {{WIRE_EFFECT_PUT, key_of(0), .value = large}, {.key = key_of(1)}}};
    begin();
    conduct_check((struct wire_conduct_body){.tag = CALL}, &check);
    expect_api(0, true);
    give_reign(REIGN);
    struct wire_message try = expect_call(1, WIRE_KV_TRY);
    say_tried_with(&try, vote, large);
    if (vote == WIRE_TRIED_YES)
        expect_end(false);
    pass(25 * WIRE_MS);
    try = expect_call(0, WIRE_KV_TRY);
    say_tried(&try, WIRE_TRIED_YES);
    try = expect_call(1, WIRE_KV_TRY);
    say_tried_with(&try, vote, large);
    struct wire_message decide = expect_api(CALL, true);
    ck_assert(decide.payload->size > large.size && decide.payload->size <= WIRE_COMMAND_BYTES_MAX);
}

TEST(test_silent_partition_makes_a_call_busy_and_is_told_no_when_it_answers)
{
    struct wire_message try = begin_deal();
    pass(700 * WIRE_MS);
    const struct wire_message *m;
    do
        m = said(); /* TRY is sent again meanwhile */
    while (m != NULL && m->type != WIRE_MESSAGE_CONDUCTED);
    ck_assert_ptr_nonnull(m);
    ck_assert_uint_eq(m->conducted.status, WIRE_STATUS_BUSY);
    while (said() != NULL)
        ;
    say_tried(&try, WIRE_TRIED_YES);
    expect_end(false);
}

TEST(test_partition_of_an_older_version_is_as_if_there_were_no_deals)
{
    struct wire_message try = begin_deal();
    reply(&try, WIRE_STATUS_MALFORMED, 0, span_of(NULL, 0));
    ck_assert_uint_eq(expect_api(CALL, false).conducted.status, WIRE_STATUS_WRONG_GROUP);
    ck_assert_uint_eq(conductor_open(conductor), 0);
}

TEST(test_replica_that_does_not_lead_conducts_no_change)
{
    begin();
    lead(false);
    conduct(CALL, false);
    ck_assert_uint_eq(expect_api(CALL, false).conducted.status, WIRE_STATUS_NOT_LEADER);
    ordered(CALL, &(struct wire_ordered_body){0},
            span_of(NULL, 0)); /* late: of a call that is gone */
    ck_assert_ptr_null(said());
}

/* One answer to a LOOK for each partition, in which the second partition's pair has that version.
 */
static void answer_looks(uint64_t version)
{
    struct wire_message looks[PARTITIONS] = {expect_call(0, WIRE_KV_LOOK),
                                             expect_call(1, WIRE_KV_LOOK)};
    ck_assert_ptr_null(said());
    for (uint32_t i = 0; i < PARTITIONS; i++) {
        struct wire_writer answer = {0};
        wire_checked_begin(&answer, WIRE_CHECK_HELD, 0, 1);
        write_item(&answer, i == 0 ? 1 : version);
        reply(&looks[i], WIRE_STATUS_OK, 0, wire_writer_span(&answer));
        wire_writer_free(&answer);
    }
}

/* Begins a read, whose LOOKs are answered only after that time. Returns true if it had failed by then. */
static bool is_too_late(wire_time time)
{
    struct wire_message looks[PARTITIONS] = {
        0}; /* the first of each; pauses and pings may come before */
    bool has_failed = false;
    wire_time end = now + time;
    conduct(CALL, true);
    pass(time);
    now = end;
    for (const struct wire_message *m; (m = said()) != NULL;) {
        has_failed |= m->type == WIRE_MESSAGE_CONDUCTED;
        if (m->type == WIRE_MESSAGE_REQUEST &&
            wire_kv_op_of(buf_span(m->payload)) == WIRE_KV_LOOK &&
            looks[m->sender.group].payload == NULL)
            looks[m->sender.group] = *m;
    }
    for (uint32_t i = 0; i < PARTITIONS; i++)
        reply(&looks[i], WIRE_STATUS_OK, 0, span_of(NULL, 0));
    while (has_failed && said() != NULL)
        ;
    return has_failed;
}

/* Large answers queue up on a thin link. A read that is given up and begun anew only adds to them. */
TEST(test_read_waits_longer_for_a_partition_whose_answers_come_late)
{
    begin();
    conduct(CALL, true); /* fetches the map */
    answer_looks(1);
    answer_looks(1);
    expect_api(CALL, false);
    int failures = 0;
    while (failures < 10 && is_too_late(5 * WIRE_SECOND))
        failures++;
    ck_assert_int_eq(failures, 4);
}

/* The last reads find the client core full, so they have no RPC whose reply would free them. */
TEST(test_read_that_ends_before_its_first_rpc_is_freed)
{
    enum { READS = CLIENT_CALLS_MAX / PARTITIONS };
    begin();
    for (uint64_t tag = 1; tag <= READS; tag++)
        conduct(tag, true);
    ordered(READS, &(struct wire_ordered_body){.status = WIRE_STATUS_NOT_LEADER}, span_of(NULL, 0));
    pass(5 * WIRE_SECOND);
    ck_assert_uint_eq(conductor_open(conductor), 0);
}

TEST(test_read_is_not_sent_back_whole_while_the_table_is_older_than_a_move)
{
    const struct wire_check read = {.effect_count = 1,
                                    .effects = {{.kind = WIRE_EFFECT_GET, .key = key_of(0)}}};
    begin();
    conduct_check((struct wire_conduct_body){.tag = CALL, .reads = true}, &read);
    ck_assert_uint_eq(expect_api(CALL, false).conducted.status, WIRE_STATUS_BUSY);
    ck_assert_ptr_null(said());
}

TEST(test_read_looks_until_nothing_has_changed)
{
    begin();
    conduct(CALL, true);
    answer_looks(1);
    answer_looks(2);
    answer_looks(2);
    struct wire_message answer = expect_api(CALL, false);
    ck_assert_uint_eq(answer.conducted.status, WIRE_STATUS_OK);
    enum wire_check_outcome outcome;
    size_t which;
    struct wire_item item;
    struct wire_reader items = wire_checked_open(buf_span(answer.payload), &outcome, &which);
    ck_assert(wire_checked_next(&items, &item) && item.version == 1);
    ck_assert(wire_checked_next(&items, &item) && item.version == 2);
    ck_assert_uint_eq(conductor_open(conductor), 0);
}

/* --- every wait ends -------------------------------------------------------------------------- */

enum { QUEUE_MAX = 128 };

/* Partitions whose keys stay locked, and what they and the API were sent. */
struct locked {
    bool is_silent;                       /* the second partition answers nothing */
    struct wire_message queue[QUEUE_MAX]; /* patient TRYs that wait */
    size_t queue_count;                   /* how many */
    int calls[WIRE_KV_OPS];               /* sends, by op */
    enum wire_call_state state; /* it says so of all calls; a silent one never says MISSING */
    int begins;                 /* of reigns */
    int busy;                   /* answers to clients ... */
    uint64_t busy_tag;          /* ... and the call of the last one */
};

static struct wire_kv_call call_of(const struct wire_message *request)
{
    struct wire_kv_call call;
    ck_assert_int_eq(wire_kv_call_decode(buf_span(request->payload), &call), WIRE_OK);
    return call;
}

static void take_try(struct locked *self, const struct wire_message *m)
{
    static struct wire_check part;
    struct wire_try try;
    ck_assert_int_eq(wire_try_decode(call_of(m).value, &try, &part), WIRE_OK);
    if (!try.patient || wire_try_reserves(&try)) { /* as behind a stuck lock */
        say_tried(m, WIRE_TRIED_BUSY);
        return;
    }
    size_t at = 0;
    while (at < self->queue_count && self->queue[at].request.number != m->request.number)
        at++;
    ck_assert_uint_lt(at, QUEUE_MAX);
    self->queue[at] = *m;
    self->queue_count += at == self->queue_count;
}

static void take_withdrawal(struct locked *self, const struct wire_message *m)
{
    struct wire_withdrawal withdrawal;
    ck_assert_int_eq(wire_withdrawal_decode(call_of(m).value, &withdrawal), WIRE_OK);
    reply(m, WIRE_STATUS_OK, 0, span_text("?"));
    for (size_t at = self->queue_count; at-- > 0;) {
        const struct wire_message try = self->queue[at];
        const struct wire_kv_call call = call_of(&try);
        for (size_t i = 0; i < withdrawal.count; i++) {
            if (withdrawal.ids[i] != kv_turn_id(&call))
                continue;
            self->queue[at] = self->queue[--self->queue_count];
            say_tried(&try, WIRE_TRIED_BUSY);
        }
    }
}

/* A LOOK finds no key, so the read becomes a transaction. The second partition offers a move. */
static void answer_read(const struct wire_message *m, enum wire_kv_op op)
{
    struct wire_writer answer = {0};
    const struct wire_share share = {.id = errand.migration.id,
                                     .phase = m->sender.group == 1 ? WIRE_PHASE_OFFERS
                                                                   : WIRE_PHASE_TAKES};
    if (op == WIRE_KV_PAGE) {
        wire_page_answer_encode(&share, &(struct wire_page){0}, &answer);
    } else if (op == WIRE_KV_SHARE) {
        wire_share_write(&share, &answer);
    } else {
        wire_checked_begin(&answer, WIRE_CHECK_HELD, 0, 1);
        wire_checked_add(&answer, &(struct wire_item){0});
    }
    reply(m, WIRE_STATUS_OK, 0, wire_writer_span(&answer));
    wire_writer_free(&answer);
}

static void answer_inquiry(const struct locked *self, const struct wire_message *m)
{
    struct wire_reader in = wire_reader_of(buf_span(m->payload));
    struct wire_writer states = {0};
    for (struct wire_inquiry call; wire_inquiry_next(&in, &call);)
        wire_inquiry_add_state(call.tag, self->state, &states);
    if (!self->is_silent || self->state != WIRE_CALL_MISSING || m->sender.group != 1)
        reply(m, WIRE_STATUS_OK, 0, wire_writer_span(&states));
    wire_writer_free(&states);
}

static void take(struct locked *self, const struct wire_message *m)
{
    if (m->type == WIRE_MESSAGE_CONDUCTED && m->conducted.tag == 0) {
        give_reign(REIGN + (uint64_t)++self->begins);
        return;
    }
    if (m->type == WIRE_MESSAGE_CONDUCTED) {
        ck_assert(!m->conducted.order && m->conducted.status == WIRE_STATUS_BUSY);
        self->busy++;
        self->busy_tag = m->conducted.tag;
        return;
    }
    if (m->request.kind == WIRE_CALL_INQUIRY) {
        answer_inquiry(self, m);
        return;
    }
    enum wire_kv_op op = wire_kv_op_of(buf_span(m->payload));
    self->calls[op]++;
    if (self->is_silent && m->sender.group == 1)
        return;
    if (op == WIRE_KV_TRY)
        take_try(self, m);
    else if (op == WIRE_KV_WITHDRAW)
        take_withdrawal(self, m);
    else if (wire_kv_is_read(op))
        answer_read(m, op);
}

static void live(struct locked *self, wire_time time)
{
    for (wire_time until = now + time; now < until;) {
        for (const struct wire_message *m = said(); m != NULL; m = said()) {
            const struct wire_message copy = *m;
            take(self, &copy);
        }
        wire_time step_end = now + 10 * WIRE_MS;
        pass(step_end - now);
        now = now > step_end ? now : step_end;
    }
}

/* As a client without an answer does. */
static void repeat_for(struct locked *self, bool reads, int seconds)
{
    for (int i = 1; i <= seconds; i++) {
        live(self, CLIENT_TRY_TIMEOUT);
        conduct_as((struct wire_conduct_body){.tag = CALL, .reads = reads, .again = true});
    }
}

/* Else each would lock its keys in turn, and a client that is still there would wait for them all. */
TEST_LOOP(test_transaction_leaves_the_lock_queue_when_its_client_is_gone, 0, 2)
{
    struct locked locked = {0};
    bool reads = _i == 1;
    begin();
    conduct(CALL, reads);
    live(&locked, WIRE_SECOND);
    uint64_t first = locked.queue[0].request.number;
    repeat_for(&locked, reads, 12);
    ck_assert(locked.queue_count == 1);
    ck_assert_uint_eq(locked.queue[0].request.number, first);
    live(&locked, 4 * WIRE_SECOND);
    ck_assert_int_eq(locked.busy, 1);
    ck_assert(locked.queue_count == 0 && conductor_open(conductor) == 0);
    ck_assert_int_eq(locked.begins, 1); /* so no other transaction was disturbed */
}

TEST(test_read_of_another_client_keeps_no_transaction_in_the_lock_queue)
{
    struct locked locked = {0};
    begin();
    conduct(CALL, true);
    live(&locked, 2 * WIRE_SECOND);
    conduct_as((struct wire_conduct_body){.tag = CALL + 1, .reads = true});
    live(&locked, 2 * WIRE_SECOND);
    ck_assert(locked.busy == 1 && locked.busy_tag == CALL);
}

TEST(test_wait_for_a_lock_ends_although_the_client_stays)
{
    struct locked locked = {0};
    begin();
    conduct(CALL, false);
    repeat_for(&locked, false, 19);
    ck_assert_int_eq(locked.busy, 0);
    repeat_for(&locked, false, 2);
    ck_assert(locked.busy == 1 && locked.queue_count == 0 && conductor_open(conductor) == 0);
}

/* The TRY or the END no may never have arrived. So the partition has to learn the fate by HOW. */
TEST_LOOP(test_aborted_transaction_of_a_silent_partition_ends_with_its_reign, 0, 2)
{
    struct locked locked = {.is_silent = true};
    if (_i == 0) {
        begin_deal();
    } else {
        order_deal();
        decided(WIRE_CHECK_NOT_HELD, false);
    }
    live(&locked, 9 * WIRE_SECOND);
    ck_assert(locked.begins == 1 && conductor_open(conductor) == 0);
    locked = (struct locked){.is_silent = true};
    live(&locked, 5 * WIRE_SECOND);
    ck_assert_int_eq(locked.calls[WIRE_KV_TRY] + locked.calls[WIRE_KV_END] + locked.begins, 0);
}

TEST(test_committed_transaction_is_ended_when_its_silent_partition_returns)
{
    struct locked locked = {.is_silent = true};
    order_deal();
    decided(WIRE_CHECK_HELD, false);
    live(&locked, 5 * WIRE_SECOND);
    locked.calls[WIRE_KV_END] = 0;
    live(&locked, 30 * WIRE_SECOND);
    ck_assert(locked.calls[WIRE_KV_END] == 0 && locked.begins == 0);
    locked.is_silent = false;
    live(&locked, WIRE_SECOND);
    ck_assert_int_gt(locked.calls[WIRE_KV_END], 0);
}

/* The home's leader died before it sent END. Unless the participant asks, its keys stay locked. */
TEST_LOOP(test_participant_asks_the_home_about_a_part_that_stays_prepared_and_ends_it, 0, 2)
{
    struct wire_writer decision = {0};
    struct wire_deal ended;
    bool yes;
    begin();
    prepared = (struct wire_deal){.home = 1, .reign = REIGN, .number = 3};
    pass(0);
    ck_assert_ptr_null(said()); /* the END may still come */
    pass(60 * WIRE_MS);
    struct wire_message how = expect_call(1, WIRE_KV_HOW);
    wire_decision_encode(_i == 1 ? WIRE_DECISION_YES : WIRE_DECISION_NO, &decision);
    reply(&how, WIRE_STATUS_OK, 0, wire_writer_span(&decision));
    wire_writer_free(&decision);
    struct wire_message end = expect_call(0, WIRE_KV_END);
    ck_assert_int_eq(wire_end_decode(call_of(&end).value, &ended, &yes), WIRE_OK);
    ck_assert(wire_deal_equal(&ended, &prepared) && yes == (_i == 1));
}

/* The part is one of a read or reservation, of a member, or of an ordinary transaction. */
TEST_LOOP(test_only_a_part_that_never_commits_ends_without_its_home, 0, 3)
{
    const uint64_t numbers[] = {wire_locker_number(3), wire_locker_number(3) + 1, 64};
    bool is_aborted = false, yes = false;
    begin();
    prepared = (struct wire_deal){.home = 1, .reign = REIGN, .number = numbers[_i]};
    for (int i = 0; i < 20; i++) {
        pass(60 * WIRE_MS);
        for (const struct wire_message *m; (m = said()) != NULL;)
            is_aborted |=
                wire_kv_op_of(buf_span(m->payload)) == WIRE_KV_END &&
                wire_end_decode(call_of(m).value, &(struct wire_deal){0}, &yes) == WIRE_OK;
    }
    ck_assert(is_aborted == (_i == 0) && !yes);
}

TEST(test_transaction_leaves_the_queue_at_home_when_its_next_partition_is_silent)
{
    struct locked locked = {.is_silent = true};
    begin_patient_deal();
    for (int i = 1; i <= 2; i++) { /* these find the partition silent */
        conduct(CALL + i, false);
        live(&locked, 1500 * WIRE_MS);
    }
    ck_assert_int_eq(locked.busy, 3);
}

TEST_LOOP(test_transaction_waits_for_a_busy_partition_but_not_for_a_stuck_one, 0, 2)
{
    struct locked locked = {.is_silent = true,
                            .state = _i == 0 ? WIRE_CALL_QUEUED : WIRE_CALL_PENDING};
    begin_deal();
    repeat_for(&locked, false, 10);
    ck_assert_int_eq(locked.busy, _i);
    ck_assert_int_eq(locked.calls[WIRE_KV_TRY], 0); /* after the first one */
}

TEST(test_no_transaction_begins_while_its_partition_is_silent)
{
    struct locked locked = {.is_silent = true};
    begin_deal();
    live(&locked, 5 * WIRE_SECOND);
    locked = (struct locked){.is_silent = true};
    conduct(CALL + 1, false);
    live(&locked, WIRE_SECOND);
    ck_assert(locked.calls[WIRE_KV_TRY] == 0 && locked.busy == 1);
    locked.is_silent = false;
    conduct(CALL + 2, false);
    live(&locked, WIRE_SECOND);
    ck_assert(locked.calls[WIRE_KV_TRY] > 0 && locked.busy == 1);
}

/* The lock may wait for a dead partition. With one place left, nobody has to go. */
TEST_LOOP(test_transactions_that_wait_long_for_a_lock_keep_half_of_the_places, 0, 2)
{
    enum { PLACES = 8 };
    struct locked locked = {0};
    begin();
    conductor_bound(conductor, PLACES + (size_t)_i);
    for (uint64_t i = 0; i < PLACES; i++)
        conduct(CALL + i, false);
    live(&locked, 500 * WIRE_MS);
    ck_assert_int_eq(locked.busy, 0);
    live(&locked, 1500 * WIRE_MS);
    ck_assert_int_eq(locked.busy, _i == 0 ? PLACES / 2 : 0);
    ck_assert(_i == 1 || locked.busy_tag == CALL + PLACES - 1);
}

TEST_LOOP(test_calls_for_a_silent_partition_leave_a_quarter_of_the_places, 0, 2)
{
    enum { PLACES = 8 };
    struct locked locked = {.is_silent = true};
    begin();
    conductor_bound(conductor, PLACES);
    conduct(CALL, false);
    live(&locked, 2 * WIRE_SECOND);
    locked.busy = 0;
    for (uint64_t i = 1; i <= PLACES; i++)
        conduct(CALL + i, _i == 1);
    live(&locked, 20 * WIRE_MS);
    ck_assert_int_eq(locked.busy, PLACES / 4);
}

TEST(test_transactions_leave_the_mover_its_places)
{
    struct locked locked = {0};
    begin();
    live(&locked, 900 * WIRE_MS);
    for (uint64_t i = 0; i < CLIENT_CALLS_MAX / PARTITIONS; i++)
        conduct(CALL + i, true);
    polls = 0;
    pass(200 * WIRE_MS);
    while (said() != NULL)
        continue;
    ck_assert_int_eq(polls, 1);
}

/* The waiting TRYs have all numbers of their session's window, and further ones stay with the coordinator. */
TEST(test_transactions_in_the_lock_queue_hold_up_no_move)
{
    struct locked locked = {0};
    begin();
    for (uint64_t i = 0; i < WIRE_SESSION_WINDOW + 8; i++)
        conduct(CALL + i, false);
    live(&locked, 500 * WIRE_MS);
    ck_assert_uint_eq(locked.queue_count, WIRE_SESSION_WINDOW);
    errand = (struct wire_errand){.migration = {.id = 1, .source = 1}, .is_wanted = true};
    wire_slots_add(&errand.migration.slots, WIRE_HASH_SLOT_COUNT - 1);
    live(&locked, 1200 * WIRE_MS);
    ck_assert(locked.calls[WIRE_KV_COPY] > 0 && locked.busy == 0);
}

/* --- reservations ----------------------------------------------------------------------------- */

enum { CONTENDERS = 2 };

static struct wire_try try_of(const struct wire_message *m)
{
    static struct wire_check part;
    struct wire_try try;
    ck_assert_int_eq(wire_try_decode(call_of(m).value, &try, &part), WIRE_OK);
    return try;
}

/* Returns the TRY of their reservation to the second partition. */
static struct wire_message contend(void)
{
    struct wire_message m = begin_deal();
    for (uint64_t i = 1; i < CONTENDERS; i++) {
        say_tried(&m, WIRE_TRIED_BUSY);
        conduct(CALL + i, false);
        m = expect_call(1, WIRE_KV_TRY);
    }
    say_tried(&m, WIRE_TRIED_BUSY);
    m = expect_call(0, WIRE_KV_TRY);
    const struct wire_try try = try_of(&m);
    ck_assert(try.patient && wire_try_reserves(&try));
    say_tried(&m, WIRE_TRIED_YES);
    return expect_call(1, WIRE_KV_TRY);
}

TEST(test_transactions_on_hot_keys_begin_together_and_are_decided_in_order)
{
    const struct wire_message reservation = contend();
    struct wire_message tries[WIRE_MEMBERS_MAX];
    for (uint64_t i = CONTENDERS; i <= WIRE_MEMBERS_MAX; i++) /* one too many */
        conduct(CALL + i, false);
    ck_assert_ptr_null(said());
    say_tried(&reservation, WIRE_TRIED_YES);
    for (size_t i = 0; i < WIRE_MEMBERS_MAX; i++) {
        tries[i] = expect_call(1, WIRE_KV_TRY);
        ck_assert_uint_eq(try_of(&tries[i]).reservation, try_of(&reservation).deal.number);
    }
    for (size_t i = WIRE_MEMBERS_MAX; i-- > 0;) {
        ck_assert_ptr_null(said());
        say_tried(&tries[i], WIRE_TRIED_YES);
    }
    for (uint64_t i = 0; i < WIRE_MEMBERS_MAX; i++)
        expect_api(CALL + i, true);
    for (uint64_t i = 0; i < WIRE_MEMBERS_MAX; i++) {
        ck_assert_ptr_null(said());
        ordered(CALL + i, &(struct wire_ordered_body){.repeated = true}, span_of(NULL, 0));
        expect_end(false);
    }
    expect_call(0, WIRE_KV_END);
    expect_end(false);
    expect_call(1, WIRE_KV_TRY);
}

TEST(test_transactions_run_alone_if_a_partition_knows_no_reservations)
{
    struct wire_message m = contend();
    reply(&m, WIRE_STATUS_MALFORMED, 0, span_of(NULL, 0));
    expect_call(0, WIRE_KV_END);
    pass(0);
    for (int i = 0; i < CONTENDERS; i++) {
        m = expect_call(1, WIRE_KV_TRY);
        ck_assert_uint_eq(try_of(&m).reservation, 0);
    }
}

/* --- every partition counts ------------------------------------------------------------------- */

/* Each partition answers its LOOK with two items. `odd` stands at that position of the four. */
static void answer_looks_with(const struct wire_item *odd, int position)
{
    const struct wire_message looks[] = {expect_call(0, WIRE_KV_LOOK),
                                         expect_call(1, WIRE_KV_LOOK)};
    const struct wire_item usual = {.found = true, .version = 1};
    for (int i = 0; i < PARTITIONS; i++) {
        struct wire_writer answer = {0};
        wire_checked_begin(&answer, WIRE_CHECK_HELD, 0, 2);
        wire_checked_add(&answer, position == 2 * i ? odd : &usual);
        wire_checked_add(&answer, position == 2 * i + 1 ? odd : &usual);
        reply(&looks[i], WIRE_STATUS_OK, 0, wire_writer_span(&answer));
        wire_writer_free(&answer);
    }
}

TEST_LOOP(test_read_looks_again_if_any_key_has_changed, 0, 4)
{
    begin();
    conduct(CALL, true);
    answer_looks_with(NULL, -1);
    answer_looks_with(&(struct wire_item){.found = true, .version = 2}, _i);
    expect_call(0, WIRE_KV_LOOK);
}

/* A read finds no key at that position, and older partitions take no snapshot. So each gets a TRY. */
static void read_with_locks(int position, struct wire_message tries[PARTITIONS])
{
    begin();
    conduct(CALL, true);
    answer_looks_with(&(struct wire_item){0}, position);
    pass(0);
    const struct wire_message marks[] = {expect_call(0, WIRE_KV_READ_PART),
                                         expect_call(1, WIRE_KV_READ_PART)};
    for (int i = 0; i < PARTITIONS; i++)
        reply(&marks[i], WIRE_STATUS_MALFORMED, 0, span_of(NULL, 0));
    pass(0);
    expect_api(0, true);
    give_reign(REIGN);
    for (uint32_t i = 0; i < PARTITIONS; i++)
        tries[i] = expect_call(i, WIRE_KV_TRY);
    const struct wire_try try = try_of(&tries[0]);
    ck_assert(wire_deal_only_locks(&try.deal));
}

TEST_LOOP(test_read_begins_anew_if_any_partition_has_lost_its_locks, 0, 4)
{
    struct wire_message tries[PARTITIONS];
    read_with_locks(_i, tries);
    for (int i = 0; i < PARTITIONS; i++)
        say_tried(&tries[i], WIRE_TRIED_YES);
    for (int i = 0; i < PARTITIONS; i++) {
        struct wire_writer answer = {0};
        struct wire_message end = expect_call((uint32_t)i, WIRE_KV_END);
        wire_kv_answer_encode(WIRE_KV_END, &(struct wire_kv_answer){.found = i != _i / 2}, &answer);
        reply(&end, WIRE_STATUS_OK, 0, wire_writer_span(&answer));
        wire_writer_free(&answer);
    }
    pass(5 * WIRE_MS);
    expect_call(0, WIRE_KV_TRY);
}

TEST_LOOP(test_read_is_answered_at_once_if_any_partition_votes_no, 0, PARTITIONS)
{
    struct wire_message tries[PARTITIONS];
    read_with_locks(0, tries);
    for (int i = 0; i < PARTITIONS; i++)
        say_tried(&tries[i], i == _i ? WIRE_TRIED_NO : WIRE_TRIED_YES);
    ck_assert_uint_eq(expect_api(CALL, false).conducted.status, WIRE_STATUS_OK);
}

/* The other partition answers only once the read has ended. */
TEST_LOOP(test_failed_read_stays_until_each_partition_has_answered, 0, PARTITIONS)
{
    begin();
    conduct(CALL, true);
    const struct wire_message looks[] = {expect_call(0, WIRE_KV_LOOK),
                                         expect_call(1, WIRE_KV_LOOK)};
    reply(&looks[_i], WIRE_STATUS_MALFORMED, 0, span_of(NULL, 0));
    expect_api(CALL, false);
    ck_assert_uint_eq(conductor_open(conductor), 1);
    reply(&looks[1 - _i], WIRE_STATUS_MALFORMED, 0, span_of(NULL, 0));
    ck_assert_uint_eq(conductor_open(conductor), 0);
}

TEST(test_decision_needs_each_vote_and_names_each_partition)
{
    static struct wire_check part;
    struct wire_decide decide;
    struct wire_message try = begin_patient_deal();
    say_tried(&try, WIRE_TRIED_BUSY);
    pass(50 * WIRE_MS);
    try = expect_call(0, WIRE_KV_TRY);
    say_tried(&try, WIRE_TRIED_YES);
    try = expect_call(1, WIRE_KV_TRY);
    say_tried(&try, WIRE_TRIED_YES);
    struct wire_message order = expect_api(CALL, true);
    ck_assert_int_eq(wire_decide_decode(call_of(&order).value, &decide, &part), WIRE_OK);
    ck_assert_uint_eq(decide.partitions.bits[0], 3);
}

/* Other reads show that the last partition answers. */
TEST_LOOP(test_call_is_busy_if_only_its_first_partition_is_silent, 0, 2)
{
    struct wire_message tries[PARTITIONS];
    bool is_busy = false;
    if (_i == 0)
        read_with_locks(0, tries);
    else
        begin_patient_deal();
    for (uint64_t i = 1; i <= 25; i++) {
        conduct(CALL + i, true);
        for (const struct wire_message *m = said(); m != NULL; m = said()) {
            if (m->type == WIRE_MESSAGE_CONDUCTED)
                is_busy |= m->conducted.tag == CALL && m->conducted.status == WIRE_STATUS_BUSY;
            else if (m->sender.group == 1 && m->request.kind == WIRE_CALL_READ)
                reply(m, WIRE_STATUS_OK, 0, span_text("?"));
        }
        pass(100 * WIRE_MS);
    }
    ck_assert(is_busy);
}
