/* The API tells the conductor whenever this partition may keep a part of a deal, and
 * whenever a client repeats a call that it conducts. */
#include "smr/api/api.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"
#include "wire/log/feature.h"

static const struct smr_machine_ops machine = {.describe = counting_machine_describe,
                                               .conduct_needs = WIRE_FEATURE_DEALS};

static void lead(bool leading, uint64_t round)
{
    stand_feed(stand, FROM(PROPOSER, 0, LEADERSHIP,
                           .leadership = {.leading = leading, .ballot = BALLOT(round, 0)}));
    stand_forget(stand);
}

static void start(const struct smr_machine_ops *ops, uint32_t groups)
{
    struct smr_config config = stand_config(3);
    config.conducts = groups;
    stand = stand_new(&config, smr_api_new(&config, ops), (struct smr_log){0});
}

static bool chore_reminds_conductor(const char *command)
{
    stand_pass(stand, WIRE_SECOND / 2);
    stand_forget(stand);
    stand_feed(stand, FROM(APPLIER, 0, CHORE, .payload = text_buf(command)));
    return stand_count(stand, WIRE_MESSAGE_PART) > 0;
}

TEST_CASE("api_parts", "api_parts", .teardown = teardown_stand);

static void assert_topology(enum wire_status status, bool serves)
{
    stand_forget(stand);
    stand_feed(stand, FROM_CLIENT(text_buf(""), .kind = WIRE_CALL_TOPOLOGY));
    const struct wire_message *reply = stand_find(stand, WIRE_MESSAGE_REPLY);
    ck_assert_int_eq(reply->reply.status, status);
    ck_assert_uint_eq(reply->reply.serves, serves);
    ck_assert_uint_eq(reply->payload->size, status == WIRE_STATUS_OK ? strlen("summary") : 0);
}

TEST_LOOP(test_any_server_tells_the_topology_and_whether_its_group_serves, 0, 2)
{
    struct smr_config config = stand_config(3);
    config.protocol = _i == 0 ? WIRE_PROTOCOL_RAFT : WIRE_PROTOCOL_CHAIN;
    stand = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
    assert_topology(WIRE_STATUS_MALFORMED, false);
    stand_feed(stand, FROM(CONDUCTOR, 0, TOPOLOGY, .payload = text_buf("summary")));
    assert_topology(WIRE_STATUS_OK, false);
    lead(true, 3);
    assert_topology(WIRE_STATUS_OK, true);
    stand_pass(stand, 10 * WIRE_SECOND);
    assert_topology(WIRE_STATUS_OK, _i == 0);
    ck_assert_uint_eq(smr_api_counters(stand->role)->requests, 0);
}

TEST(test_conductor_hears_nothing_of_a_plain_write)
{
    start(&machine, 2);
    stand_feed(stand, FROM(APPLIER, 0, FEATURES, .features = {.used = WIRE_FEATURE_DEALS}));
    lead(true, 3);
    stand_feed(stand, FROM_CLIENT(text_buf("word"), .tag = 5, .kind = WIRE_CALL_WRITE,
                                  .session = 1024, .number = 1));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), 1);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_PART), 0);
    uint64_t tag = stand_find(stand, WIRE_MESSAGE_SUBMIT)->submit.tag;
    stand_feed(stand, FROM(APPLIER, 0, RESULT, .result = {.tag = tag}, .payload = text_buf("yes")));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_PART), 0);
}

TEST(test_each_chore_of_a_leader_reminds_its_conductor_of_parts)
{
    start(&machine, 2);
    ck_assert(!chore_reminds_conductor("plain"));
    lead(true, 3);
    ck_assert(chore_reminds_conductor("plain"));
    ck_assert(chore_reminds_conductor("plain")); /* the first one is still under way */
    ck_assert(chore_reminds_conductor(""));      /* as on a full disk */
}

TEST(test_only_group_is_reminded_of_parts_once_it_was_divided)
{
    start(&machine, 1);
    lead(true, 3);
    ck_assert(!chore_reminds_conductor("plain"));
    stand_feed(stand, FROM(APPLIER, 0, DIVISION, .payload = text_buf("half")));
    ck_assert(chore_reminds_conductor("plain"));
}

static enum smr_reach reach_others(struct span body, uint32_t partitions, struct span division)
{
    (void)body;
    (void)partitions;
    (void)division;
    return SMR_REACH_OTHERS;
}

static struct wire_conduct_body conduct_write(uint64_t client_tag)
{
    stand_forget(stand);
    stand_feed(stand, FROM_CLIENT(text_buf("word"), .tag = client_tag, .kind = WIRE_CALL_WRITE,
                                  .session = 1024, .number = 1));
    return stand_find(stand, WIRE_MESSAGE_CONDUCT)->conduct;
}

static void lead_one_of_two(void)
{
    static const struct smr_machine_ops divided = {.describe = counting_machine_describe,
                                                   .conduct_needs = WIRE_FEATURE_DEALS,
                                                   .reach = reach_others};
    start(&divided, 2);
    stand_feed(stand, FROM(APPLIER, 0, FEATURES, .features = {.used = WIRE_FEATURES_KNOWN}));
    lead(true, 3);
}

TEST(test_conductor_hears_that_a_client_still_waits)
{
    lead_one_of_two();
    struct wire_conduct_body first = conduct_write(5);
    struct wire_conduct_body second = conduct_write(6);
    ck_assert(!first.again && second.again && second.tag == first.tag);
}

TEST_LOOP(test_command_of_the_conductor_that_is_too_large_fails_alone, 0, 2)
{
    static uint8_t bytes[WIRE_LARGE_COMMAND_BYTES_MAX + 1];
    lead_one_of_two();
    uint64_t tag = conduct_write(5).tag;
    stand_feed(stand, FROM(CONDUCTOR, 0, CONDUCTED, .conducted = {.tag = tag, .order = true},
                           .payload = buf_copy(span_of(bytes, WIRE_LARGE_COMMAND_BYTES_MAX + _i))));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SUBMIT), _i == 0);
    if (_i == 0)
        return;
    ck_assert_int_eq(stand_find(stand, WIRE_MESSAGE_ORDERED)->ordered.status,
                     WIRE_STATUS_MALFORMED);
    ck_assert_int_eq(stand_find(stand, WIRE_MESSAGE_REPLY)->reply.status, WIRE_STATUS_MALFORMED);
}
