/* An overloaded API: its queue, copies of calls, and inquiries. */
#include "smr/api/api.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"
#include "wire/log/inquiry.h"

#define LARGE ((size_t)WIRE_VALUE_BYTES_MAX)
#define AGAIN(tag) ((tag) + (UINT64_C(1) << WIRE_PLACE_BITS))

enum { SCAN_WEIGHT = WIRE_API_WORK_BYTES / 4 };

/* A query of two bytes is a scan. */
static struct smr_traits describe(struct span body)
{
    struct smr_traits traits = counting_machine_describe(body);
    traits.scan_weight = body.size == 2 ? SCAN_WEIGHT : 0;
    return traits;
}

static const struct smr_machine_ops machine = {.describe = describe};

static uint8_t removed; /* the client whose key is no longer listed; 0: none */

static bool judge(const void *context, struct wire_client *client)
{
    (void)context;
    return removed == 0 || client->bytes[0] != removed;
}

/* The effects are those of this round alone. */
static void feed(struct wire_message m)
{
    stand_forget(stand);
    stand_feed(stand, m);
    stand_settle(stand);
}

static void lead(uint32_t calls_max)
{
    struct smr_config config = stand_config(3);
    config.api_calls_max = calls_max;
    config.admission.judge = judge;
    removed = 0;
    stand = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    feed(FROM(PROPOSER, 0, LEADERSHIP, .leadership = {.leading = true, .ballot = BALLOT(3, 0)}));
    stand_pass(stand, WIRE_SECOND);
}

static struct buf *filled(char letter, size_t size)
{
    uint8_t *fill;
    struct buf *bytes = buf_new(size, &fill);
    memset(fill, letter, size);
    return bytes;
}

static void call(int client, uint64_t tag, uint8_t kind, struct buf *body)
{
    struct wire_message m = FROM_CLIENT(body, .tag = tag, .kind = kind);
    m.client.bytes[0] = (uint8_t)client;
    feed(m);
}

static void get(int client, uint64_t tag)
{
    call(client, tag, WIRE_CALL_READ, text_buf("q"));
}

static void put(int client, uint64_t tag, size_t size)
{
    call(client, tag, WIRE_CALL_WRITE, filled('w', size));
}

/* Returns the API's tag of the call that it has handed on. */
static uint64_t begun(void)
{
    return stand_count(stand, WIRE_MESSAGE_READ) > 0
               ? stand_find(stand, WIRE_MESSAGE_READ)->read.tag
               : stand_find(stand, WIRE_MESSAGE_SUBMIT)->submit.tag;
}

static void finish(uint64_t tag, size_t size)
{
    feed(FROM(APPLIER, 0, RESULT, .result = {.tag = tag}, .payload = filled('a', size)));
}

static const struct wire_message *assert_reply(uint64_t tag, enum wire_status status)
{
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_REPLY);
    ck_assert_uint_eq(m->reply.tag, tag);
    ck_assert_uint_eq(m->reply.status, status);
    return m;
}

static enum wire_call_state inquire(int client, struct wire_inquiry about)
{
    struct wire_writer bytes = {0};
    enum wire_call_state state;
    uint64_t tag;
    wire_inquiry_add(&about, &bytes);
    call(client, 0, WIRE_CALL_INQUIRY, wire_writer_take(&bytes));
    wire_writer_free(&bytes);
    struct wire_reader in = wire_reader_of(buf_span(assert_reply(0, WIRE_STATUS_OK)->payload));
    ck_assert(wire_inquiry_next_state(&in, &tag, &state) && tag == about.tag);
    return state;
}

static enum wire_call_state state_of(int client, uint64_t tag)
{
    return inquire(client, (struct wire_inquiry){tag, WIRE_NO_TIMEOUT, 0});
}

/* Returns the tag of a read that takes the API's only place. */
static uint64_t lead_and_fill(void)
{
    lead(1);
    get('a', 1);
    return begun();
}

TEST_CASE("api_queue", "api_queue", .teardown = teardown_stand);

TEST(test_one_call_passes_the_many_of_another_client)
{
    const uint64_t open = lead_and_fill();
    for (uint64_t tag = 2; tag < 50; tag++)
        get('a', tag);
    get('b', 99);
    stand_nothing(stand);
    finish(open, 0);
    finish(begun(), 0);
    assert_reply(99, WIRE_STATUS_OK);
}

TEST(test_scans_wait_for_each_other_but_not_for_ever_and_hold_up_no_get)
{
    lead(0);
    for (int client = 0; client < 6; client++)
        call(client, 1, WIRE_CALL_READ, text_buf("qq"));
    ck_assert_uint_eq(smr_api_open_calls(stand->role), 4);
    get(0, 2);
    finish(begun(), 0);
    stand_pass(stand, WIRE_SECOND * 5 / 4); /* the first ones wait for a lock */
    ck_assert_uint_eq(smr_api_open_calls(stand->role), 6);
}

TEST(test_inquiry_tells_busy_from_stuck_and_from_lost)
{
    const uint64_t open = lead_and_fill();
    get('a', 2);
    get('a', 3);
    ck_assert_int_eq(state_of('a', 1), WIRE_CALL_PENDING);
    ck_assert_int_eq(state_of('b', 1), WIRE_CALL_MISSING);
    finish(open, 0);
    stand_pass(stand, WIRE_SECOND / 2);
    ck_assert_int_eq(state_of('a', 1), WIRE_CALL_MISSING);
    ck_assert_int_eq(state_of('a', 3), WIRE_CALL_QUEUED);
    ck_assert_uint_eq(stand_figure(stand, "api.overload_ms"), 500);
    stand_pass(stand, 2 * WIRE_SECOND);
    ck_assert_int_eq(state_of('a', 3), WIRE_CALL_PENDING);
    ck_assert_uint_eq(stand_figure(stand, "api.overload_ms"), 0);
}

/* The copy may be a new read, which must not get an answer from before it began. */
TEST(test_damaged_inquiry_invites_no_write)
{
    struct wire_writer bytes = {0};
    lead(1);
    wire_inquiry_add(&(struct wire_inquiry){7, WIRE_NO_TIMEOUT, 1}, &bytes);
    wire_write_uint(&bytes, 8);
    call('a', 0, WIRE_CALL_INQUIRY, wire_writer_take(&bytes));
    wire_writer_free(&bytes);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_REPLY), 1);
    assert_reply(0, WIRE_STATUS_MALFORMED);
}

TEST(test_copy_of_a_read_costs_no_work_and_gets_no_old_answer)
{
    lead(0);
    get('a', 1);
    const uint64_t open = begun();
    stand_pass(stand, WIRE_SECOND);
    get('a', AGAIN(1));
    stand_nothing(stand);
    get('a', 2); /* another call of the same keys */
    begun();
    finish(open, 1);
    assert_reply(1, WIRE_STATUS_OK);
    assert_reply(AGAIN(1), WIRE_STATUS_BUSY);
}

TEST(test_copy_of_a_queued_call_takes_over_its_turn)
{
    const uint64_t open = lead_and_fill();
    get('a', 2);
    get('a', 3);
    get('a', AGAIN(2));
    assert_reply(2, WIRE_STATUS_BUSY);
    finish(open, 0);
    finish(begun(), 0);
    assert_reply(AGAIN(2), WIRE_STATUS_OK);
}

TEST_LOOP(test_queued_call_that_would_be_in_vain_never_begins, 0, 4)
{
    const uint64_t open = lead_and_fill();
    put('b', 2, 1);
    if (_i == 0) {
        stand->role.ops->hang_up(stand->role.self, &(struct wire_client){.size = 1, .bytes = "b"});
    } else if (_i == 1) {
        inquire('b', (struct wire_inquiry){.tag = 2, .left_ms = 0});
    } else if (_i == 2) {
        stand_pass(stand, 6 * WIRE_SECOND);
        ck_assert(assert_reply(2, WIRE_STATUS_BUSY)->reply.was_dropped);
    } else {
        feed(FROM(PROPOSER, 0, LEADERSHIP,
                  .leadership = {.ballot = BALLOT(4, 1), .answering = true}));
        assert_reply(2, WIRE_STATUS_NOT_LEADER);
    }
    finish(open, 0);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), 0);
    ck_assert_uint_eq(stand_figure(stand, "api.queued_bytes"), 0);
}

TEST(test_queued_write_never_begins_once_its_key_is_removed)
{
    const uint64_t open = lead_and_fill();
    put('b', 2, 1);
    removed = 'b';
    finish(open, 0);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), 0);
    ck_assert_uint_eq(stand_figure(stand, "api.queued_calls"), 0);
}

TEST(test_call_gives_way_if_its_timeout_comes_before_its_result)
{
    const uint64_t open = lead_and_fill();
    get('b', 2);
    get('c', 3);
    inquire('b', (struct wire_inquiry){.tag = 2, .left_ms = 410});
    stand_pass(stand, 400 * WIRE_MS);
    finish(open, 0);
    assert_reply(1, WIRE_STATUS_OK);
    assert_reply(2, WIRE_STATUS_BUSY);
    begun();
}

TEST_LOOP(test_announced_write_is_invited_and_has_its_room_kept_for_a_while, 0, 3)
{
    const uint64_t open = lead_and_fill();
    ck_assert_int_eq(inquire('b', (struct wire_inquiry){2, WIRE_NO_TIMEOUT, 100}),
                     WIRE_CALL_PENDING);
    finish(open, 0);
    assert_reply(1, WIRE_STATUS_OK);
    ck_assert(!assert_reply(2, WIRE_STATUS_BUSY)->reply.was_dropped);
    put('c', 3, 100);
    stand_nothing(stand);
    if (_i == 0)
        put('b', AGAIN(2), 100);
    else if (_i == 1)
        stand_pass(stand, 2 * WIRE_SECOND);
    else
        stand->role.ops->hang_up(stand->role.self, &(struct wire_client){.size = 1, .bytes = "b"});
    stand_settle(stand);
    finish(begun(), 0);
    assert_reply(_i == 0 ? AGAIN(2) : 3, WIRE_STATUS_OK);
}

TEST(test_full_queue_keeps_turns_without_their_bodies)
{
    lead_and_fill();
    for (int client = 0; client < 100; client++) {
        put(client, 2, LARGE);
        stand_nothing(stand);
    }
    ck_assert_uint_eq(stand_figure(stand, "api.queued_calls"), 100);
    ck_assert_uint_lt(stand_figure(stand, "api.queued_bytes"), (size_t)WIRE_API_BYTES_MAX + LARGE);
}

TEST(test_large_reads_wait_while_answers_do_not_leave)
{
    lead(0);
    get('a', 1);
    finish(begun(), LARGE);
    stand->role.ops->congestion(stand->role.self, true);
    get('a', 2);
    stand_nothing(stand);
    get('b', 3);
    begun();
    stand->role.ops->congestion(stand->role.self, false);
    stand_pass(stand, 1);
    begun();
}

static void forward(uint64_t tag, uint8_t kind)
{
    feed(FROM(ACCEPTOR, 0, FORWARD, .payload = text_buf("q"),
              .forward = {.peer = 1,
                          .caller = {.size = 1},
                          .request = {.tag = tag, .kind = kind, .number = LARGE}}));
}

/* An older follower sends no receipts. */
TEST_LOOP(test_forwarded_large_reads_wait_for_the_receipts_of_earlier_ones, 0, 2)
{
    lead(0);
    if (_i == 0)
        forward(0, WIRE_CALL_RECEIPT);
    for (uint64_t tag = 0; tag < (size_t)WIRE_FORWARDED_BYTES / LARGE; tag++) {
        forward(tag, WIRE_CALL_READ);
        finish(begun(), LARGE);
    }
    forward(9, WIRE_CALL_READ);
    if (_i == 0) {
        stand_nothing(stand);
        forward(0, WIRE_CALL_RECEIPT);
    }
    begun();
}
