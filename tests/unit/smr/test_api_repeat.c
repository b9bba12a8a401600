/* Writes that a client sends again while the first copy is under way. */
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

/* A write of session 1024. */
static void write_as(uint64_t tag, uint64_t number)
{
    stand_feed(stand, FROM_CLIENT(text_buf("word"), .tag = tag, .kind = WIRE_CALL_WRITE,
                                  .session = 1024, .number = number));
}

/* The tag of the command that is to be ordered now. */
static uint64_t ordered(void)
{
    return stand_sent(stand, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0)->submit.tag;
}

static void assert_answer(uint64_t command, uint64_t tag)
{
    stand_feed(stand, FROM(APPLIER, 0, RESULT, .result = {.tag = command, .status = WIRE_STATUS_OK},
                           .payload = text_buf("yes")));
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_REPLY, WIRE_ROLE_CLIENT, 0);
    ck_assert_uint_eq(m->reply.tag, tag);
    ck_assert_uint_eq(m->reply.status, WIRE_STATUS_OK);
}

TEST_CASE("api_repeat", "api_repeat", .setup = setup, .teardown = teardown_stand);

TEST(test_api_orders_a_write_once_that_is_sent_again_meanwhile)
{
    write_as(5, 8);
    uint64_t first = ordered();
    write_as(6, 8);
    stand_nothing(stand);
    write_as(7, 9);
    ordered();
    assert_answer(first, 6);
    stand_nothing(stand);
    write_as(8, 8); /* its answer was lost */
    ordered();
    ck_assert_uint_eq(smr_api_counters(stand->role)->requests_joined, 1);
}

TEST(test_api_orders_a_write_again_that_may_have_been_lost)
{
    write_as(5, 8);
    ordered();
    stand_pass(stand, 10 * WIRE_SECOND);
    write_as(6, 8);
    assert_answer(ordered(), 6);
}
