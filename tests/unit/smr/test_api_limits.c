/* What the API takes at a time. */
#include "smr/api/api.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"

static const struct smr_machine_ops machine = {.describe = counting_machine_describe};

/* It leads. */
static void setup(void)
{
    struct smr_config config = stand_config(3);
    stand = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    stand_feed(stand, FROM(PROPOSER, 0, LEADERSHIP,
                           .leadership = {.leading = true, .ballot = BALLOT(3, 0)}));
}

static void ask_with(uint64_t tag, struct buf *query)
{
    stand_feed(stand, FROM_CLIENT(query, .tag = tag, .kind = WIRE_CALL_READ));
}

static void ask(uint64_t tag)
{
    ask_with(tag, text_buf("q"));
}

static uint64_t read_handed_on(void)
{
    return stand_sent(stand, WIRE_MESSAGE_READ, WIRE_ROLE_PROPOSER, 0)->read.tag;
}

static void answer_with(uint64_t tag, size_t size)
{
    uint8_t *fill;
    struct buf *payload = buf_new(size, &fill);
    memset(fill, 'a', size);
    stand_feed(stand, FROM(APPLIER, 0, RESULT, .result = {.tag = tag, .status = WIRE_STATUS_OK},
                           .payload = payload));
    stand_forget(stand);
}

TEST_CASE("api_limits", "api_limits", .setup = setup, .teardown = teardown_stand);

TEST(test_api_queues_calls_when_it_works_on_too_many_calls)
{
    uint64_t last = 0;
    for (uint64_t i = 0; i < WIRE_API_CALLS_MAX; i++) {
        ask(i);
        last = read_handed_on();
    }
    ask(9999);
    stand_nothing(stand);
    answer_with(last, 0);
    stand_settle(stand);
    read_handed_on();
    stand_nothing(stand);
}

/* The calls of a new client may have such answers, too. */
TEST_LOOP(test_api_queues_calls_when_answers_are_too_large_for_many_calls, 0, 2)
{
    const size_t large = (size_t)WIRE_VALUE_BYTES_MAX,
                 fitting =
                     (_i == 0 ? (size_t)WIRE_API_WORK_BYTES : (size_t)WIRE_API_ANSWER_BYTES_MAX) /
                     large;
    for (uint64_t i = 0; i < 40; i++) {
        ask(i);
        answer_with(read_handed_on(), large);
    }
    ask(0);
    uint64_t tag = read_handed_on();
    for (uint64_t i = 1; i < 1000; i++) {
        struct wire_message m = FROM_CLIENT(text_buf("q"), .tag = i, .kind = WIRE_CALL_READ);
        m.client.bytes[0] += (uint8_t)_i;
        stand_feed(stand, m);
    }
    ck_assert_uint_ge(smr_api_open_calls(stand->role), fitting);
    ck_assert_uint_le(smr_api_open_calls(stand->role), fitting * 11 / 10);
    for (int i = 0; i < 300 && stand_figure(stand, "api.queued_calls") > 0; i++) {
        answer_with(tag, 100); /* more and more begin, once answers are small again */
        stand_settle(stand);
        tag = read_handed_on();
    }
    ck_assert_uint_eq(stand_figure(stand, "api.queued_calls"), 0);
}

/* The API hears that so many bytes of answers were given in all, and says so many times that it
 * took them. */
static void assert_taken(uint64_t given, size_t times)
{
    stand_feed(stand,
               FROM(APPLIER, 0, RESULT, .result = {.given = given}, .payload = text_buf("answer")));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_TAKEN), times);
    if (times > 0)
        ck_assert_uint_eq(stand_sent(stand, WIRE_MESSAGE_TAKEN, WIRE_ROLE_APPLIER, 0)->taken.given,
                          given);
}

TEST(test_api_says_now_and_then_that_it_took_answers_to_reads)
{
    const uint64_t step = WIRE_UNTAKEN_BYTES / 4;
    assert_taken(step - 1, 0);
    assert_taken(step + 5, 1);
    assert_taken(2 * step + 4, 0);
    assert_taken(5 * step, 1);
}

TEST(test_api_queues_calls_when_it_works_on_too_many_bytes)
{
    const uint64_t most = (uint64_t)WIRE_API_BYTES_MAX;
    uint8_t *fill;
    struct buf *large = buf_new((size_t)WIRE_VALUE_BYTES_MAX, &fill);
    memset(fill, 'q', large->size);
    for (uint64_t i = 0; i < most / large->size + 1; i++)
        ask_with(i, buf_ref(large));
    uint64_t first = read_handed_on();
    ck_assert_uint_eq(stand_figure(stand, "api.open_bytes"), most / 2);
    stand_pass(stand, 4 * WIRE_SECOND); /* they seem to wait for locks */
    ck_assert_uint_eq(stand_figure(stand, "api.open_bytes"), most);
    answer_with(first, 0);
    stand_settle(stand);
    read_handed_on();
    buf_unref(&large);
}
