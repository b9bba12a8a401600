#include "tests/unit/server/conductor_stand.h"

#include <check.h>
#include <stdio.h>
#include "wire/base/hash.h"
#include "wire/cluster/map.h"

struct smr_role conductor;
static struct smr_out out;
static size_t next; /* the first effect that no test has looked at */
wire_time now;
struct wire_errand errand;
int polls;
struct wire_deal prepared;

/* --- the world
 * ------------------------------------------------------------------------------------ */

static void receive(struct wire_message *m)
{
    conductor.ops->receive(conductor.self, now, m, &out);
    wire_message_clear(m);
}

void pass(wire_time time)
{
    for (wire_time until = now + time; conductor.ops->deadline(conductor.self) <= until;) {
        now = conductor.ops->deadline(conductor.self) > now
                  ? conductor.ops->deadline(conductor.self)
                  : now + 1;
        conductor.ops->wake(conductor.self, now, &out);
    }
}

void reply(const struct wire_message *request, enum wire_status status, uint64_t session,
           struct span body)
{
    struct client_endpoint from = {request->sender.group, 0};
    struct wire_message m = {
        .type = WIRE_MESSAGE_REPLY,
        .sender = {.role = WIRE_ROLE_API, .cluster = request->sender.cluster, .group = from.group},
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
    bool is_poll = wire_shape_op_of(buf_span(request->payload)) == WIRE_SHAPE_ERRAND;
    polls += is_poll;
    if (is_poll)
        wire_errand_answer_encode(&(struct wire_shape_answer){0}, &errand, &answer);
    else
        wire_map_answer_encode(WIRE_MAP_OK, &map, &answer);
    reply(request, WIRE_STATUS_OK, 0, wire_writer_span(&answer));
    wire_writer_free(&answer);
}

static void list_prepared(const struct wire_message *request)
{
    struct wire_writer answer = {0};
    wire_deals_begin(&answer, 0, 0, 1);
    wire_deals_add(&answer, &(struct wire_known_deal){.deal = prepared});
    reply(request, WIRE_STATUS_OK, 0, wire_writer_span(&answer));
    wire_writer_free(&answer);
}

const struct wire_message *said(void)
{
    static struct wire_message kept;
    while (next < out.count) {
        kept = out.effects[next++].message;
        bool is_known = kept.type == WIRE_MESSAGE_REQUEST && kept.payload->size > 0 &&
                        kept.sender.group != WIRE_GROUP_MANAGERS &&
                        wire_kv_op_of(buf_span(kept.payload)) == WIRE_KV_DEALS;
        if (kept.type == WIRE_MESSAGE_STATUS_ASK || kept.type == WIRE_MESSAGE_TOPOLOGY)
            continue;
        if (kept.type == WIRE_MESSAGE_REQUEST && kept.sender.group == WIRE_GROUP_MANAGERS)
            give_map(&kept);
        else if (kept.type == WIRE_MESSAGE_REQUEST && kept.request.kind == WIRE_CALL_OPEN)
            reply(&kept, WIRE_STATUS_OK, 5, span_of(NULL, 0));
        else if (!is_known)
            return &kept;
        else if (prepared.reign != 0)
            list_prepared(&kept);
    }
    return NULL;
}

struct wire_message expect_call(uint32_t partition, enum wire_kv_op op)
{
    const struct wire_message *m = said();
    ck_assert_ptr_nonnull(m);
    ck_assert_int_eq(m->type, WIRE_MESSAGE_REQUEST);
    ck_assert_uint_eq(m->sender.group, partition);
    ck_assert_int_eq(wire_kv_op_of(buf_span(m->payload)), op);
    return *m;
}

struct wire_message expect_api(uint64_t tag, bool orders)
{
    const struct wire_message *m = said();
    ck_assert_ptr_nonnull(m);
    ck_assert_int_eq(m->type, WIRE_MESSAGE_CONDUCTED);
    ck_assert_uint_eq(m->conducted.tag, tag);
    ck_assert(m->conducted.order == orders);
    return *m;
}

void lead(bool leads)
{
    struct wire_message m = {.type = WIRE_MESSAGE_LEADERSHIP, .sender.role = WIRE_ROLE_API};
    m.leadership.leading = leads;
    receive(&m);
}

void begin(void)
{
    static const char *const managers[] = {"m:1"};
    struct smr_config config = {.self = {.cluster = 7},
                                .replica_count = 1,
                                .seed = 1,
                                .conducts = PARTITIONS,
                                .timing = smr_timing_default()};
    now = WIRE_SECOND;
    next = 0;
    errand = (struct wire_errand){0};
    prepared = (struct wire_deal){0};
    conductor = conductor_new(&config, managers, 1);
    lead(true);
}

void teardown(void)
{
    smr_out_free(&out);
    conductor.ops->destroy(conductor.self);
}

/* --- calls
 * ---------------------------------------------------------------------------------------- */

struct span key_of(uint32_t partition)
{
    static char keys[PARTITIONS][16];
    for (int i = 0;; i++) {
        snprintf(keys[partition], sizeof keys[partition], "key%d", i);
        if (wire_map_partition(wire_hash_slot(span_text(keys[partition])), PARTITIONS) == partition)
            return span_text(keys[partition]);
    }
}

void conduct_check(struct wire_conduct_body how, const struct wire_check *check)
{
    struct wire_writer body = {0}, call = {0};
    wire_check_encode(check, &body);
    wire_kv_call_encode(&(struct wire_kv_call){.op = how.reads ? WIRE_KV_LOOK : WIRE_KV_CHECK,
                                               .value = wire_writer_span(&body)},
                        &call);
    struct wire_message m = {.type = WIRE_MESSAGE_CONDUCT, .sender.role = WIRE_ROLE_API};
    m.conduct = how;
    m.payload = wire_writer_take(&call);
    receive(&m);
    wire_writer_free(&body);
    wire_writer_free(&call);
}

void conduct_as(struct wire_conduct_body how)
{
    struct wire_check check = {.effect_count = PARTITIONS};
    for (uint32_t i = 0; i < PARTITIONS; i++)
        check.effects[i] = (struct wire_effect){
            .kind = how.reads ? WIRE_EFFECT_GET : WIRE_EFFECT_ADD, .key = key_of(i), .amount = 1};
    conduct_check(how, &check);
}

void conduct(uint64_t tag, bool reads)
{
    conduct_as((struct wire_conduct_body){.tag = tag, .reads = reads});
}

void ordered(uint64_t tag, const struct wire_ordered_body *result, struct span answer)
{
    struct wire_message m = {
        .type = WIRE_MESSAGE_ORDERED, .sender.role = WIRE_ROLE_API, .ordered = *result};
    m.ordered.tag = tag;
    m.payload = buf_copy(answer);
    receive(&m);
}

void give_reign(uint64_t reign)
{
    struct wire_writer answer = {0};
    wire_begun_encode(reign, &answer);
    ordered(0, &(struct wire_ordered_body){0}, wire_writer_span(&answer));
    wire_writer_free(&answer);
    pass(0);
}

void write_item(struct wire_writer *answer, uint64_t version)
{
    wire_checked_add(
        answer, &(struct wire_item){
                    .found = true, .version = version, .has_value = true, .value = span_text("1")});
}

void say_tried_with(const struct wire_message *request, enum wire_tried tried, struct span value)
{
    struct wire_writer checked = {0}, answer = {0};
    if (tried != WIRE_TRIED_BUSY) {
        bool holds = tried == WIRE_TRIED_YES;
        wire_checked_begin(&checked, holds ? WIRE_CHECK_HELD : WIRE_CHECK_NOT_HELD, 0, 1);
        wire_checked_add(
            &checked,
            &(struct wire_item){.found = true, .version = 1, .has_value = true, .value = value});
    }
    wire_tried_encode(tried, wire_writer_span(&checked), (struct wire_dependencies){0}, &answer);
    reply(request, WIRE_STATUS_OK, 0, wire_writer_span(&answer));
    wire_writer_free(&checked);
    wire_writer_free(&answer);
}

void say_tried(const struct wire_message *request, enum wire_tried tried)
{
    say_tried_with(request, tried, span_text("1"));
}

void decided(enum wire_check_outcome outcome, bool repeated)
{
    struct wire_writer answer = {0};
    wire_checked_begin(&answer, outcome, 0, outcome == WIRE_CHECK_HELD ? 2 : 0);
    for (int i = 0; i < 2 && outcome == WIRE_CHECK_HELD; i++)
        write_item(&answer, 1);
    ordered(CALL, &(struct wire_ordered_body){.repeated = repeated}, wire_writer_span(&answer));
    wire_writer_free(&answer);
}

void expect_end(bool expected)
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

struct wire_message begin_deal(void)
{
    begin();
    conduct(CALL, false);
    expect_api(0, true);
    give_reign(REIGN);
    return expect_call(1, WIRE_KV_TRY);
}

void order_deal(void)
{
    struct wire_message try = begin_deal();
    say_tried(&try, WIRE_TRIED_YES);
    struct wire_message decide = expect_api(CALL, true);
    ck_assert_int_eq(wire_kv_op_of(buf_span(decide.payload)), WIRE_KV_DECIDE);
    ck_assert_ptr_null(said()); /* nothing is ended before the decision is known */
}

struct wire_message begin_patient_deal(void)
{
    struct wire_message try = begin_deal();
    for (int i = 0; i < 3; i++) {
        say_tried(&try, WIRE_TRIED_BUSY);
        pass(25 * WIRE_MS);
        try = expect_call(i < 2 ? 1 : 0, WIRE_KV_TRY);
    }
    return try;
}
