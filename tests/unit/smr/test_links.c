/* Forwarded calls, and flow control. */
#include "smr/api/api.h"
#include "smr/flow.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"

enum { MEGABYTE = 1024 * 1024 };

static enum wire_right listed; /* the right that the leader's list has; KEYLESS: none */

static bool judge(const void *context, struct wire_client *client)
{
    (void)context;
    client->right = (uint8_t)listed;
    return listed != WIRE_RIGHT_KEYLESS;
}

static struct smr_traits describe(struct span body)
{
    return (struct smr_traits){.kind = counting_machine_describe(body).kind,
                               .right = WIRE_RIGHT_WRITE};
}

static void start_api(wire_replica leader, uint64_t start)
{
    static const struct smr_machine_ops machine = {.describe = describe};
    struct smr_config config = stand_config(3);
    config.self.start = start;
    config.admission.judge = judge;
    stand = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    stand_feed(stand, FROM(PROPOSER, 0, LEADERSHIP,
                           .leadership = {.leading = leader == 0, .ballot = BALLOT(3, leader)}));
}

/* Ends the API. Returns its message for a peer, as that peer decodes it. */
static struct wire_message carry(enum wire_type type)
{
    struct wire_writer head = {0};
    struct wire_message decoded;
    const struct wire_message *sent = stand_sent(stand, type, WIRE_ROLE_ACCEPTOR, 0);
    wire_message_encode(sent, &head);
    ck_assert_int_eq(wire_message_decode(wire_writer_span(&head), &decoded), WIRE_OK);
    decoded.payload = buf_ref(sent->payload);
    wire_writer_free(&head);
    stand_free(stand);
    return decoded;
}

/* Hands the leader a call of a client that may write by the follower's list. */
static void forward(enum wire_call_kind kind, enum wire_right at_leader)
{
    struct wire_message m = FROM_CLIENT(
        text_buf("word"), .tag = 5, .kind = kind | WIRE_CALL_FORWARDED, .session = 9, .number = 1);
    m.client.right = WIRE_RIGHT_WRITE;
    listed = at_leader;
    memcpy(m.client.prefix, "own/", sizeof "own/");
    start_api(1, 1);
    stand_feed(stand, m);
    m = carry(WIRE_MESSAGE_FORWARD);
    ck_assert_str_eq(m.forward.caller.prefix, "own/");
    ck_assert_int_eq(m.forward.caller.right, WIRE_RIGHT_WRITE);
    start_api(0, 1);
    stand_feed(stand, m);
}

/* Returns the leader's answer to a write of a client that may only read by the leader's list. */
static struct wire_message forward_write(void)
{
    forward(WIRE_CALL_WRITE, WIRE_RIGHT_READ);
    return carry(WIRE_MESSAGE_FORWARDED);
}

TEST_CASE("links", "forward", .teardown = teardown_stand);

TEST(test_forwarded_call_has_the_right_of_its_caller)
{
    struct wire_message answer = forward_write();
    start_api(1, 1);
    stand_feed(stand, answer);
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_REPLY, WIRE_ROLE_CLIENT, 0);
    ck_assert_uint_eq(m->reply.status, WIRE_STATUS_DENIED);
    ck_assert(m->reply.is_forwarded);
    ck_assert(m->reply.tag == 5 && m->client.size == 1 && m->client.bytes[0] == 'c');
}

TEST_LOOP(test_leader_takes_neither_call_nor_ping_of_a_key_that_it_does_not_list, 0, 2)
{
    forward(_i == 0 ? WIRE_CALL_WRITE : WIRE_CALL_TOPOLOGY, WIRE_RIGHT_KEYLESS);
    stand_nothing(stand);
}

TEST_LOOP(test_forwarded_call_gets_no_answer_once_its_key_is_removed, 0, 2)
{
    forward(WIRE_CALL_WRITE, WIRE_RIGHT_WRITE);
    const uint64_t tag = stand_find(stand, WIRE_MESSAGE_SUBMIT)->submit.tag;
    listed = _i == 0 ? WIRE_RIGHT_KEYLESS : WIRE_RIGHT_ADMIN;
    stand_feed(stand, FROM(APPLIER, 0, RESULT, .result.tag = tag, .payload = text_buf("secret")));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_FORWARDED), _i);
}

TEST_LOOP(test_coordinator_commits_only_while_the_key_may_write, WIRE_RIGHT_KEYLESS,
          WIRE_RIGHT_NODE)
{
    forward(WIRE_CALL_WRITE, WIRE_RIGHT_WRITE);
    const uint64_t tag = stand_find(stand, WIRE_MESSAGE_SUBMIT)->submit.tag;
    listed = (enum wire_right)_i;
    stand_feed(stand, FROM(CONDUCTOR, 0, CONDUCTED, .conducted = {.tag = tag, .order = true},
                           .payload = text_buf("word")));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), listed >= WIRE_RIGHT_WRITE);
}

TEST(test_forwarded_answer_reaches_no_client_of_the_next_process)
{
    struct wire_message answer = forward_write();
    start_api(1, 2);
    stand_feed(stand, answer);
    stand_nothing(stand);
}

TEST(test_call_for_another_cluster_is_not_forwarded)
{
    struct wire_message m =
        FROM_CLIENT(text_buf("word"), .kind = WIRE_CALL_WRITE | WIRE_CALL_FORWARDED);
    m.sender.cluster++;
    start_api(1, 1);
    stand_feed(stand, m);
    ck_assert_uint_eq(stand_sent(stand, WIRE_MESSAGE_REPLY, WIRE_ROLE_CLIENT, 0)->reply.status,
                      WIRE_STATUS_WRONG_GROUP);
}

TEST(test_acceptor_confirms_signs_of_life_only_of_its_leader)
{
    stand = stand_acceptor(3);
    stand_feed(stand, FROM(PROPOSER, 1, HEARTBEAT, .heartbeat.ballot = BALLOT(3, 1)));
    stand_pass(stand, 2 * WIRE_SECOND);
    stand_feed(stand, FROM(LEARNER, 1, ALIVE, .alive.ballot = BALLOT(2, 1)));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_ALIVE), 0);
    stand_feed(stand, FROM(LEARNER, 1, ALIVE, .alive.ballot = BALLOT(3, 1)));
    stand_find(stand, WIRE_MESSAGE_ALIVE);
    stand_feed(stand, FROM(PROPOSER, 0, ATTACH, .attach = {0}));
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_HEARD);
    ck_assert(m->heard.heard_ago == 0 && m->heard.leased == 0);
}

TEST_CASE("links", "flow");

/* Returns the window after some rounds in which it was full. */
static size_t window_at(struct smr_flow *flow, wire_time round_trip, wire_time bytes_a_ms)
{
    for (wire_slot slot = 1; slot < 20; slot++) {
        size_t bytes = slot == 1 ? 0 : flow->window;
        smr_flow_note_sent(flow, 0, slot, bytes);
        smr_flow_note_chosen(flow, round_trip + (wire_time)bytes * WIRE_MS / bytes_a_ms, slot,
                             SMR_FLOW_DELAY);
    }
    return flow->window;
}

TEST_LOOP(test_window_follows_the_rate_at_any_distance, 0, 2)
{
    struct smr_flow flow;
    smr_flow_init(&flow);
    ck_assert_uint_eq((window_at(&flow, _i * SMR_FAR_MAX, 3000) + 500) / 1000, 750);
    ck_assert_uint_eq(window_at(&flow, _i * SMR_FAR_MAX, 1000000), (size_t)WIRE_WINDOW_BYTES);
    ck_assert_uint_eq(window_at(&flow, _i * SMR_FAR_MAX, 100), SMR_FLOW_WINDOW_MIN);
}

TEST(test_small_calls_pass_all_large_ones_but_the_oldest)
{
    static struct smr_batcher batcher;
    struct smr_counters counters = {0};
    struct smr_calls queue = {0};
    for (uint64_t tag = 0; tag < 5; tag++) {
        struct smr_call call = {.tag = tag, .body = batch_of_size(tag < 3 ? MEGABYTE / 2 : 10)};
        smr_calls_push(&queue, &call);
        buf_unref(&call.body);
    }
    batcher.counters = &counters;
    smr_flow_choose_calls(&(struct smr_flow){.window = SMR_FLOW_WINDOW_MIN}, &queue);
    struct buf *batch = smr_batcher_next(&batcher, 0, &queue, NULL);
    ck_assert(queue.count == 2 && queue.bytes > MEGABYTE && queue.calls[queue.first].tag == 1);
    buf_unref(&batch);
    smr_calls_free(&queue);
}

static struct smr_traits describe_order(struct span body)
{
    return (struct smr_traits){.kind = describe(body).kind, .right = WIRE_RIGHT_ADMIN};
}

static void name_order(struct span body, struct span answer, struct wire_writer *out)
{
    wire_write_raw(out, answer.size == 0 ? body : answer);
}

TEST(test_leader_knows_the_address_of_a_forwarded_caller)
{
    static const struct smr_machine_ops machine = {.describe = describe_order,
                                                   .name_order = name_order};
    const struct smr_config config = stand_config(3);
    struct wire_message m = FROM_CLIENT(text_buf("word"),
                                        .kind = WIRE_CALL_WRITE | WIRE_CALL_FORWARDED),
                        sent[2];
    m.client.address = (struct wire_client_address){{[10] = 255, 255, 10, 0, 0, 7}, {0, 80}};
    start_api(1, 1);
    stand_forget(stand);
    stand_feed(stand, m);
    for (int i = 0; i < 2; i++) {
        sent[i] = stand->out.effects[i].message;
        sent[i].forward.caller.address = (struct wire_client_address){0};
        buf_ref(sent[i].payload);
    }
    stand_free(stand);
    stand = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    stand_feed(stand, FROM(PROPOSER, 0, LEADERSHIP,
                           .leadership = {.leading = true, .ballot = BALLOT(3, 0)}));
    stand_feed(stand, sent[0]);
    stand_feed(stand, sent[1]);
    stand_said(stand, "audit: a client at 10.0.0.7:80 word");
}
