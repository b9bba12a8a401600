/* The API and the lease of its proposer; what it names sessions after. */
#include "smr/api/api.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"

static const struct smr_machine_ops machine = {.describe = counting_machine_describe};

static struct stand *api_new(enum smr_reads reads)
{
    struct smr_config config = stand_config(3);
    config.reads = reads;
    return stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
}

static void leadership(bool leading, uint64_t round, wire_replica replica)
{
    stand_feed(stand, FROM(PROPOSER, 0, LEADERSHIP,
                           .leadership = {.leading = leading, .ballot = BALLOT(round, replica)}));
}

static void setup(void)
{
    stand = api_new(SMR_READS_LEASE);
    leadership(true, 3, 0);
}

static void ask(enum wire_call_kind kind, uint64_t tag, const char *body)
{
    stand_feed(stand, FROM_CLIENT(text_buf(body), .tag = tag, .kind = (uint8_t)kind));
}

static void assert_asks_the_proposer(void)
{
    stand_sent(stand, WIRE_MESSAGE_READ, WIRE_ROLE_PROPOSER, 0);
}

static void lease(uint64_t round, wire_time until, wire_slot floor)
{
    stand_feed(stand, FROM(PROPOSER, 0, LEASE,
                           .lease = {.ballot = BALLOT(round, 0),
                                     .until = (uint64_t)until,
                                     .floor = floor}));
}

/* The read goes to the applier, which waits for that slot; returns the API's name for it. */
static uint64_t read_by_lease(wire_slot floor)
{
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_READ_AT, WIRE_ROLE_APPLIER, 0);
    ck_assert_uint_eq(m->read_at.index, floor);
    ck_assert(span_equal(buf_span(m->payload), span_text("q")));
    return m->read_at.tag;
}

TEST_CASE("api_lease", "api_lease", .setup = setup, .teardown = teardown_stand);

TEST(test_api_reads_under_a_lease_without_the_proposer)
{
    lease(3, stand->now + 1000, 8);
    ask(WIRE_CALL_READ, 1, "q");
    uint64_t tag = read_by_lease(8);
    stand_nothing(stand);
    stand_feed(stand, FROM(APPLIER, 0, RESULT, .result = {.tag = tag}, .payload = text_buf("answer")));
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_REPLY, WIRE_ROLE_CLIENT, 0);
    ck_assert_uint_eq(m->reply.tag, 1);
    ck_assert(span_equal(buf_span(m->payload), span_text("answer")));
    ask(WIRE_CALL_PLAIN, 2, "p");
    stand_sent(stand, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0);
    lease(3, stand->now + 1000, 9);
    ask(WIRE_CALL_READ, 3, "q");
    read_by_lease(9);
    stand_nothing(stand);
    ck_assert_uint_eq(smr_api_counters(stand->role)->lease_reads, 2);
}

TEST(test_api_asks_the_proposer_when_the_lease_is_over)
{
    lease(3, stand->now + 1000, 8);
    stand->now += 999;
    ask(WIRE_CALL_READ, 1, "q");
    read_by_lease(8);
    stand->now += 1;
    ask(WIRE_CALL_READ, 2, "q");
    assert_asks_the_proposer();
    stand_nothing(stand);
}

TEST(test_api_has_a_lease_in_the_ballot_it_leads_in_only)
{
    lease(2, stand->now + 1000, 8); /* the word that it leads in 3 has overtaken nothing */
    ask(WIRE_CALL_READ, 1, "q");
    assert_asks_the_proposer();
    lease(3, stand->now + 1000, 8);
    leadership(true, 3, 0); /* said again */
    ask(WIRE_CALL_READ, 2, "q");
    read_by_lease(8);
    leadership(true, 5, 0);
    stand_forget(stand);
    ask(WIRE_CALL_READ, 3, "q");
    assert_asks_the_proposer();
    lease(5, stand->now + 1000, 9);
    leadership(false, 6, 1);
    leadership(true, 5, 0);
    stand_forget(stand);
    ask(WIRE_CALL_READ, 4, "q");
    assert_asks_the_proposer();
}

TEST(test_api_drops_a_lease_that_is_over_and_says_so)
{
    lease(3, stand->now + 1000, 8);
    for (int i = 0; i < 2; i++) {
        stand_feed(stand, FROM(PROPOSER, 0, LEASE_OVER, .lease_over = {.ballot = BALLOT(3, 0)}));
        assert_ballot(
            stand_sent(stand, WIRE_MESSAGE_LEASE_OVER, WIRE_ROLE_PROPOSER, 0)->lease_over.ballot, 3, 0);
        stand_nothing(stand);
    }
    ask(WIRE_CALL_READ, 1, "q");
    assert_asks_the_proposer();
}

TEST(test_api_orders_reads_though_there_is_a_lease_if_told_to)
{
    stand_free(stand);
    stand = api_new(SMR_READS_LOG);
    leadership(true, 3, 0);
    lease(3, stand->now + 1000, 8);
    ask(WIRE_CALL_READ, 1, "q");
    stand_sent(stand, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0);
}

/* What the session is named after that is opened next. */
static uint64_t opener(void)
{
    ask(WIRE_CALL_OPEN, 1, "");
    struct wire_batch head = {0};
    struct buf *entry = stand_sent(stand, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0)->payload;
    struct buf *bytes = wire_batch_build(&head, &entry, 1);
    struct wire_batch batch = wire_batch_open(buf_span(bytes));
    struct wire_command command = {0};
    ck_assert(wire_batch_next(&batch, &command));
    buf_unref(&bytes);
    return command.session;
}

/* A directory that was put back from a copy counts its starts on from there, and its log grows as it did before. The
 * clients know sessions of the life that had this number first. */
TEST(test_api_names_no_session_as_a_life_before_its_directory_was_put_back)
{
    struct smr_config config = stand_config(3);
    uint64_t before = opener();
    config.seed++; /* drawn at each start */
    stand_free(stand);
    stand = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    leadership(true, 3, 0);
    ck_assert_uint_ne(opener(), before);
}
