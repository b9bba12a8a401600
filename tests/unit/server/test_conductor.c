/* The conductor of partition 0 of two: what it asks whom, in what order, and what it makes of late,
 * odd and missing answers. */
#include "server/conductor.h"

#include <stdio.h>
#include "tests/unit/support/test.h"
#include "wire/deal.h"
#include "wire/hash.h"
#include "wire/kv.h"
#include "wire/map.h"

enum { PARTITIONS = 2, CALL = 7, REIGN = 77 };

static struct smr_role conductor;
static struct smr_out out;
static size_t next; /* effect that no test has looked at */
static wire_time now;

/* --- the world
 * ------------------------------------------------------------------------------------ */

static void receive(struct wire_message *m)
{
    conductor.ops->receive(conductor.self, now, m, &out);
    wire_message_clear(m);
}

static void pass(wire_time time)
{
    for (wire_time until = now + time; conductor.ops->deadline(conductor.self) <= until;) {
        now = conductor.ops->deadline(conductor.self) > now
                  ? conductor.ops->deadline(conductor.self)
                  : now + 1;
        conductor.ops->wake(conductor.self, now, &out);
    }
}

/* The answer of a partition, or of the managers, to what was sent to it. */
static void reply(const struct wire_message *request, enum wire_status status, uint64_t session,
                  struct span body)
{
    struct client_endpoint from = {request->sender.group, 0};
    struct wire_message m = {.type = WIRE_MESSAGE_REPLY,
                             .sender = {.role = WIRE_ROLE_API, .group = from.group},
                             .client = conductor_connection(from)};
    m.reply.tag = request->request.tag;
    m.reply.status = (uint8_t)status;
    m.reply.leader = 0;
    m.reply.ballot = (struct wire_ballot){.round = 1};
    m.reply.session = session;
    m.payload = buf_copy(body);
    receive(&m);
}

static void give_map(const struct wire_message *request)
{
    struct wire_map_server servers[PARTITIONS] = {{.address = "s0:1"}, {.address = "s1:1"}};
    struct wire_map map = {
        .cluster = 7, .server_rf = 1, .server_count = PARTITIONS, .servers = servers};
    struct wire_writer answer = {0};
    wire_map_answer_encode(WIRE_MAP_OK, &map, &answer);
    reply(request, WIRE_STATUS_OK, 0, wire_writer_span(&answer));
    wire_writer_free(&answer);
}

/* The next message to the API, or call on a partition; the map, sessions and questions what is
 * known are seen to here. NULL: there is none. */
static const struct wire_message *said(void)
{
    static struct wire_message kept;
    while (next < out.count) {
        kept = out.effects[next++].message;
        bool is_known = kept.type == WIRE_MESSAGE_REQUEST && kept.payload->size > 0 &&
                        kept.sender.group != WIRE_GROUP_MANAGERS &&
                        wire_kv_op_of(buf_span(kept.payload)) == WIRE_KV_DEALS;
        if (kept.type == WIRE_MESSAGE_REQUEST && kept.sender.group == WIRE_GROUP_MANAGERS)
            give_map(&kept);
        else if (kept.type == WIRE_MESSAGE_REQUEST && kept.request.kind == WIRE_CALL_OPEN)
            reply(&kept, WIRE_STATUS_OK, 5, span_of(NULL, 0));
        else if (!is_known)
            return &kept;
    }
    return NULL;
}

/* The next one, which must be that call on that partition. */
static struct wire_message expect_call(uint32_t partition, enum wire_kv_op op)
{
    const struct wire_message *m = said();
    ck_assert_ptr_nonnull(m);
    ck_assert_int_eq(m->type, WIRE_MESSAGE_REQUEST);
    ck_assert_uint_eq(m->sender.group, partition);
    ck_assert_int_eq(wire_kv_op_of(buf_span(m->payload)), op);
    return *m;
}

static struct wire_message expect_api(uint64_t tag, bool orders)
{
    const struct wire_message *m = said();
    ck_assert_ptr_nonnull(m);
    ck_assert_int_eq(m->type, WIRE_MESSAGE_CONDUCTED);
    ck_assert_uint_eq(m->conducted.tag, tag);
    ck_assert(m->conducted.order == orders);
    return *m;
}

static void lead(bool leads)
{
    struct wire_message m = {.type = WIRE_MESSAGE_LEADERSHIP, .sender.role = WIRE_ROLE_API};
    m.leadership.leading = leads;
    receive(&m);
}

static void begin(void)
{
    static const char *const managers[] = {"m:1"};
    struct smr_config config = {.self = {.cluster = 7},
                                .replica_count = 1,
                                .seed = 1,
                                .conducts = PARTITIONS,
                                .timing = smr_timing_default()};
    now = WIRE_SECOND;
    next = 0;
    conductor = conductor_new(&config, managers, 1);
    lead(true);
}

static void teardown(void)
{
    smr_out_free(&out);
    conductor.ops->destroy(conductor.self);
}

/* --- calls
 * ---------------------------------------------------------------------------------------- */

static struct span key_of(uint32_t partition)
{
    static char keys[PARTITIONS][16];
    for (int i = 0;; i++) {
        snprintf(keys[partition], sizeof keys[partition], "key%d", i);
        if (wire_map_partition(wire_hash_slot(span_text(keys[partition])), PARTITIONS) == partition)
            return span_text(keys[partition]);
    }
}

/* A CHECK that adds to a key of each partition, or a LOOK at both. */
static void conduct(uint64_t tag, bool reads)
{
    struct wire_check check = {.effect_count = PARTITIONS};
    struct wire_writer body = {0}, call = {0};
    for (uint32_t i = 0; i < PARTITIONS; i++)
        check.effects[i] = (struct wire_effect){
            .kind = reads ? WIRE_EFFECT_GET : WIRE_EFFECT_ADD, .key = key_of(i), .amount = 1};
    wire_check_encode(&check, &body);
    wire_kv_call_encode(&(struct wire_kv_call){.op = reads ? WIRE_KV_LOOK : WIRE_KV_CHECK,
                                               .value = wire_writer_span(&body)},
                        &call);
    struct wire_message m = {.type = WIRE_MESSAGE_CONDUCT, .sender.role = WIRE_ROLE_API};
    m.conduct.tag = tag;
    m.conduct.reads = reads;
    m.payload = wire_writer_take(&call);
    receive(&m);
    wire_writer_free(&body);
    wire_writer_free(&call);
}

static void ordered(uint64_t tag, const struct wire_ordered_body *result, struct span answer)
{
    struct wire_message m = {
        .type = WIRE_MESSAGE_ORDERED, .sender.role = WIRE_ROLE_API, .ordered = *result};
    m.ordered.tag = tag;
    m.payload = buf_copy(answer);
    receive(&m);
}

static void give_reign(uint64_t reign)
{
    struct wire_writer answer = {0};
    wire_begun_encode(reign, &answer);
    ordered(0, &(struct wire_ordered_body){0}, wire_writer_span(&answer));
    wire_writer_free(&answer);
    pass(0);
}

static void write_item(struct wire_writer *answer, uint64_t version)
{
    wire_checked_add(
        answer, &(struct wire_item){
                    .found = true, .version = version, .has_value = true, .value = span_text("1")});
}

static void say_tried(const struct wire_message *request, enum wire_tried tried)
{
    struct wire_writer checked = {0}, answer = {0};
    if (tried == WIRE_TRIED_YES) {
        wire_checked_begin(&checked, WIRE_CHECK_HELD, 0, 1);
        write_item(&checked, 1);
    }
    wire_tried_encode(tried, wire_writer_span(&checked), &answer);
    reply(request, WIRE_STATUS_OK, 0, wire_writer_span(&answer));
    wire_writer_free(&checked);
    wire_writer_free(&answer);
}

/* The client's answer, as the home's log has it. */
static void decided(enum wire_check_outcome outcome, bool repeated)
{
    struct wire_writer answer = {0};
    wire_checked_begin(&answer, outcome, 0, outcome == WIRE_CHECK_HELD ? 2 : 0);
    for (int i = 0; i < 2 && outcome == WIRE_CHECK_HELD; i++)
        write_item(&answer, 1);
    ordered(CALL, &(struct wire_ordered_body){.repeated = repeated}, wire_writer_span(&answer));
    wire_writer_free(&answer);
}

/* The next message, which must be an END of that kind. */
static void expect_end(bool expected)
{
    struct wire_kv_call call;
    struct wire_deal deal;
    bool yes;
    struct wire_message m = expect_call(1, WIRE_KV_END);
    ck_assert_int_eq(wire_kv_call_decode(buf_span(m.payload), &call), WIRE_OK);
    ck_assert_int_eq(wire_end_decode(call.value, &deal, &yes), WIRE_OK);
    ck_assert_uint_eq(deal.reign, REIGN);
    ck_assert(yes == expected);
}

/* A call whose other part is asked for. */
static struct wire_message begin_deal(void)
{
    begin();
    conduct(CALL, false);
    expect_api(0, true);
    give_reign(REIGN);
    return expect_call(1, WIRE_KV_TRY);
}

/* ... and which was ordered then. */
static void order_deal(void)
{
    struct wire_message try = begin_deal();
    say_tried(&try, WIRE_TRIED_YES);
    struct wire_message decide = expect_api(CALL, true);
    ck_assert_int_eq(wire_kv_op_of(buf_span(decide.payload)), WIRE_KV_DECIDE);
    ck_assert_ptr_null(said()); /* nothing is ended before the decision is known */
}

/* --- tests
 * ---------------------------------------------------------------------------------------- */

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

/* The waiting TRY may stop the session's window, and wait for what the other deal keeps. */
TEST(test_deal_gives_way_while_another_waits_in_line_at_its_partition)
{
    struct wire_message try = begin_deal();
    for (int i = 0; i < 3; i++) { /* then it is patient, and begins with its own part */
        say_tried(&try, WIRE_TRIED_BUSY);
        pass(25 * WIRE_MS);
        try = expect_call(i < 2 ? 1 : 0, WIRE_KV_TRY);
    }
    say_tried(&try, WIRE_TRIED_YES);
    uint64_t number = expect_call(1, WIRE_KV_TRY).request.number;
    uint64_t highest = number;
    for (int i = 0; i < 15; i++) {
        if (i == 7)
            conduct(CALL + 1, false);
        pass(100 * WIRE_MS);
        for (const struct wire_message *m = said(); m != NULL; m = said()) {
            ck_assert_int_eq(m->type, WIRE_MESSAGE_REQUEST);
            if (m->request.kind == WIRE_CALL_WRITE && m->request.number > highest)
                highest = m->request.number;
            if (m->request.kind == WIRE_CALL_READ) /* so the partition is not silent */
                reply(m, WIRE_STATUS_OK, 0, span_text("?"));
        }
    }
    ck_assert_uint_eq(highest, number + 2);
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
