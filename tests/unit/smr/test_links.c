/* Forwarded calls, and flow control. */
#include "smr/api/api.h"
#include "smr/flow.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"

enum { MEGABYTE = 1024 * 1024 };

static void start_api(wire_replica leader, uint64_t start)
{
    static const struct smr_machine_ops machine = {.describe = counting_machine_describe};
    struct smr_config config = stand_config(3);
    config.self.start = start;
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

/* Returns the leader's answer to a write of a client that may only read. */
static struct wire_message forward_write(void)
{
    struct wire_message m =
        FROM_CLIENT(text_buf("word"), .tag = 5, .kind = WIRE_CALL_WRITE | WIRE_CALL_FORWARDED,
                    .session = 9, .number = 1);
    m.client.right = WIRE_RIGHT_READ;
    memcpy(m.client.prefix, "own/", sizeof "own/");
    start_api(1, 1);
    stand_feed(stand, m);
    m = carry(WIRE_MESSAGE_FORWARD);
    ck_assert_str_eq(m.forward.caller.prefix, "own/");
    start_api(0, 1);
    stand_feed(stand, m);
    return carry(WIRE_MESSAGE_FORWARDED);
}

TEST_CASE("links", "forward", .teardown = teardown_stand);

TEST(test_forwarded_call_has_the_right_of_its_caller)
{
    struct wire_message answer = forward_write();
    start_api(1, 1);
    stand_feed(stand, answer);
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_REPLY, WIRE_ROLE_CLIENT, 0);
    ck_assert_uint_eq(m->reply.status, WIRE_STATUS_DENIED | WIRE_REPLY_FORWARDED);
    ck_assert(m->reply.tag == 5 && m->client.size == 1 && m->client.bytes[0] == 'c');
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
