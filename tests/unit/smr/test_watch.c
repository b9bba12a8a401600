/* Watches at the API and the applier, with a machine to which a query that begins with qw is one.
 */
#include "smr/api/api.h"
#include "smr/applier/applier.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"

static struct smr_machine_ops machine_ops;
static size_t due_count; /* as the machine says */
static uint64_t work;    /* likewise */

static bool is_watch(struct span body)
{
    return body.size > 1 && body.data[1] == 'w';
}

static void reach(void *self, wire_slot applied)
{
    (void)self;
    (void)applied;
}

static size_t due(void *self, wire_time now)
{
    (void)self;
    (void)now;
    return due_count;
}

static uint64_t take(void *self, struct wire_writer *query)
{
    (void)self;
    wire_write_raw(query, span_text("qw"));
    return due_count--;
}

static wire_time deadline(const void *self)
{
    (void)self;
    return due_count > 0 ? 0 : WIRE_NEVER;
}

static uint64_t work_done(const void *self)
{
    (void)self;
    return work;
}

static const struct smr_watch_ops watch_ops = {.is_watch = is_watch,
                                               .reach = reach,
                                               .due = due,
                                               .take = take,
                                               .deadline = deadline,
                                               .work = work_done};

/* --- the API ---------------------------------------------------------------------------------- */

static void lead(bool leading, bool answering)
{
    stand_feed(
        stand,
        FROM(PROPOSER, 0, LEADERSHIP,
             .leadership = {.leading = leading, .ballot = BALLOT(3, 0), .answering = answering}));
}

/* It leads, has room for one call, and orders reads like writes. */
static void setup_api(void)
{
    struct smr_config config = stand_config(3);
    config.api_calls_max = 1;
    config.reads = SMR_READS_LOG;
    machine_ops =
        (struct smr_machine_ops){.describe = counting_machine_describe, .watches = &watch_ops};
    stand = stand_new(&config, smr_api_new(&config, &machine_ops), (struct smr_log){0});
    lead(true, false);
}

static void ask(uint8_t client, uint64_t number, uint64_t tag, const char *query)
{
    stand_feed(stand, (struct wire_message){
                          .type = WIRE_MESSAGE_REQUEST,
                          .sender = {.cluster = 7, .role = WIRE_ROLE_CLIENT},
                          .client = {.size = 1, .bytes = {client}},
                          .request = {.tag = tag, .kind = WIRE_CALL_READ, .number = number},
                          .payload = text_buf(query)});
}

static struct wire_park_body parked(void)
{
    return stand_sent(stand, WIRE_MESSAGE_PARK, WIRE_ROLE_APPLIER, 0)->park;
}

static void wake(uint64_t tag)
{
    stand_feed(stand, FROM(APPLIER, 0, WOKEN, .woken.tag = tag, .payload = text_buf("qw, later")));
}

static void assert_reply(uint64_t tag, enum wire_status status)
{
    const struct wire_message *m = stand_sent(stand, WIRE_MESSAGE_REPLY, WIRE_ROLE_CLIENT, 0);
    ck_assert_uint_eq(m->reply.tag, tag);
    ck_assert_uint_eq(m->reply.status, status);
}

TEST_CASE("watch", "api", .setup = setup_api, .teardown = teardown_stand);

TEST_LOOP(test_api_has_a_woken_watch_judged_like_a_new_read, 0, 2)
{
    ask('a', 0, 5, "qw");
    uint64_t tag = parked().tag;
    ask('a', 0, 6, "q");
    stand_sent(stand, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER, 0); /* the watch took no room */
    wake(tag);
    const struct wire_message *read = stand_sent(stand, WIRE_MESSAGE_READ, WIRE_ROLE_PROPOSER, 0);
    ck_assert(read->read.tag == tag && span_equal(buf_span(read->payload), span_text("qw, later")));
    stand_feed(stand, FROM(APPLIER, 0, RESULT, .result = {.tag = tag, .until = _i == 0 ? 0 : 1},
                           .payload = text_buf("news")));
    assert_reply(5, _i == 0 ? WIRE_STATUS_OK
                            : WIRE_STATUS_NOT_LEADER); /* after the time that was lent */
    ck_assert_uint_eq(stand_figure(stand, "api.watches"), 0);
}

TEST(test_api_gives_a_watch_that_is_asked_again_the_same_seat)
{
    ask('a', 0, 5, "qw");
    struct wire_park_body first = parked();
    for (uint8_t other = 1; other < 100; other++) {
        ask(other % 2 == 0 ? 'a' : 'b', other / 2, 6, "qw");
        ck_assert_uint_ne(parked().seat, first.seat);
    }
    ask('a', 0, 7, "qw");
    struct wire_park_body second = parked();
    ck_assert_uint_eq(second.seat, first.seat);
    wake(first.tag);
    stand_nothing(stand);
    wake(second.tag);
    stand_sent(stand, WIRE_MESSAGE_READ, WIRE_ROLE_PROPOSER, 0);
    ask('a', 0, 8, "qw"); /* a read that is under way is older than this question */
    ck_assert_uint_ne(parked().seat, first.seat);
}

TEST(test_api_holds_no_more_watches_than_its_bound)
{
    for (uint64_t number = 0; number < WIRE_API_WATCHES_MAX; number++) {
        ask('a', number, 5, "qw");
        stand_forget(stand);
    }
    ask('b', 0, 6, "qw");
    assert_reply(6, WIRE_STATUS_BUSY);
    ask('a', 9, 7, "qw");
    parked();
    ask('b', 0, 8, "xw");
    assert_reply(8, WIRE_STATUS_MALFORMED);
}

/* Also where the proposer still answers the calls that it has: it has no watch that waits. */
TEST_LOOP(test_api_sends_watchers_elsewhere_when_it_stops_leading, 0, 2)
{
    ask('a', 0, 5, "qw");
    uint64_t tag = parked().tag;
    lead(false, _i == 1);
    assert_reply(5, WIRE_STATUS_NOT_LEADER);
    wake(tag);
    stand_nothing(stand);
    ask('a', 0, 6, "qw");
    assert_reply(6, WIRE_STATUS_NOT_LEADER);
}

/* --- the applier ------------------------------------------------------------------------------ */

static void setup_applier(void)
{
    struct smr_config config = stand_config(3);
    struct smr_machine machine = counting_machine_new();
    machine_ops = *machine.ops;
    machine_ops.watches = &watch_ops;
    machine.ops = &machine_ops;
    due_count = work = 0;
    stand = stand_new(&config, smr_applier_new(&config, machine), (struct smr_log){0});
}

/* How many of 10,000 watches are woken in 10 ms, with such a read and so much work in each. */
static size_t woken_beside(const char *query, uint64_t bytes)
{
    stand_pass(stand, WIRE_SECOND);
    due_count = 10000;
    for (int ms = 0; ms < 10; ms++) {
        stand_feed(stand, FROM(API, 0, READ_AT, .read_at.tag = 1, .payload = text_buf(query)));
        stand_settle(stand);
        work += bytes;
        stand_pass(stand, WIRE_MS);
        stand_forget(stand);
    }
    size_t woken = 10000 - due_count;
    due_count = 0;
    return woken;
}

TEST_CASE("watch", "applier", .setup = setup_applier, .teardown = teardown_stand);

TEST(test_applier_wakes_watchers_slowly_while_others_are_at_work)
{
    size_t alone = woken_beside("qw", 0), beside = woken_beside("q", 0),
           costly = woken_beside("q", 1 << 20);
    ck_assert_uint_ge(alone, 1000);
    ck_assert_uint_ge(beside, 50); /* all have their turn before their clients ask again */
    ck_assert_uint_le(beside, 100);
    ck_assert_uint_le(costly, beside / 2);
    ck_assert_uint_gt(costly, 0);
}
