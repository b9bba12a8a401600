/* The path to a group, and the doubt about a request, without the core around them. */
#include "client/core/path.h"
#include "client/core/sends.h"
#include "tests/unit/support/test.h"

enum { LEADER, RELAY, OTHER };

enum event {
    LEADER_ANSWERS,
    LEADER_IS_SILENT,
    RELAY_ANSWERS,
    RELAY_REFUSES,
    RELAY_BREAKS,
    LEADER_BREAKS,
    OTHER_IS_NAMED,
    RESET,
    EVENTS
};

static struct client_counters counters;
static struct path_config config = {WIRE_SECOND, WIRE_SECOND, WIRE_MS, WIRE_SECOND, {1}, &counters};
static struct path path;
static wire_time now;

static void stay_silent(void)
{
    path_expect_answer(&path, now, LEADER);
    for (int i = 0; i < 2 && path_ping_due(&path, true) != WIRE_NEVER; i++)
        path_ping(&path, now = path_ping_due(&path, true), 0);
}

static struct path_change happen(enum event event)
{
    static const struct path_reply replies[EVENTS] = {
        [LEADER_ANSWERS] = {PATH_OF_PING, LEADER, LEADER, .ballot = {1, LEADER}},
        [RELAY_ANSWERS] = {PATH_OF_PING, RELAY, LEADER, .is_forwarded = true,
                           .ballot = {1, LEADER}},
        [RELAY_REFUSES] = {PATH_OF_CALL, RELAY, RELAY, .is_relay_refusal = true,
                           .status = WIRE_STATUS_NOT_LEADER, .leader = WIRE_NO_REPLICA},
        [OTHER_IS_NAMED] = {PATH_OF_QUESTION, RELAY, RELAY, .leader = OTHER, .ballot = {2, OTHER}},
    };
    if (event == LEADER_IS_SILENT)
        stay_silent();
    else if (event == RESET)
        path_reset(&path);
    else if (event == RELAY_BREAKS || event == LEADER_BREAKS)
        return path_lose(&path, event == RELAY_BREAKS ? RELAY : LEADER);
    else
        return path_hear(&path, now, &replies[event]);
    return (struct path_change){0};
}

/* The first three events lead through the states in their order. */
static void reach(enum path_state state)
{
    now = WIRE_SECOND;
    path_init(&path, &config, 3);
    for (int i = 0; i < (int)state; i++)
        happen((enum event)i);
    ck_assert_int_eq(path.state, state);
}

TEST_CASE("client", "core_path");

TEST_LOOP(test_path_makes_each_transition, 0, EVENTS)
{
    /* The columns are the states before: SEEKING, DIRECT, SUSPECT and RELAYED. */
    static const enum path_state after[EVENTS][PATH_RELAYED + 1] = {
        [LEADER_ANSWERS] = {PATH_DIRECT, PATH_DIRECT, PATH_DIRECT, PATH_DIRECT},
        [LEADER_IS_SILENT] = {PATH_SEEKING, PATH_SUSPECT, PATH_SUSPECT, PATH_RELAYED},
        [RELAY_ANSWERS] = {PATH_DIRECT, PATH_DIRECT, PATH_RELAYED, PATH_RELAYED},
        [RELAY_REFUSES] = {PATH_SEEKING, PATH_DIRECT, PATH_SUSPECT, PATH_SUSPECT},
        [RELAY_BREAKS] = {PATH_SEEKING, PATH_DIRECT, PATH_SUSPECT, PATH_SUSPECT},
        [LEADER_BREAKS] = {PATH_SEEKING, PATH_DIRECT, PATH_SUSPECT, PATH_RELAYED},
        [OTHER_IS_NAMED] = {PATH_DIRECT, PATH_DIRECT, PATH_DIRECT, PATH_DIRECT},
        [RESET] = {PATH_SEEKING, PATH_SEEKING, PATH_SEEKING, PATH_SEEKING},
    };
    for (enum path_state before = PATH_SEEKING; before <= PATH_RELAYED; before++) {
        reach(before);
        happen((enum event)_i);
        ck_assert_msg(path.state == after[_i][before], "state %d became %d", before, path.state);
        ck_assert_int_eq(path_next_hop(&path, LEADER), path.state == PATH_RELAYED ? RELAY : LEADER);
    }
}

TEST(test_path_names_the_sends_to_repeat)
{
    reach(PATH_SUSPECT);
    ck_assert_uint_eq(happen(LEADER_BREAKS).lost, 1u << LEADER);
    ck_assert_uint_eq(happen(RELAY_ANSWERS).calls, 1u << LEADER);
    ck_assert_uint_eq(happen(LEADER_BREAKS).lost, 0);
    ck_assert_uint_eq(happen(RELAY_BREAKS).lost, 1u << LEADER | 1u << RELAY);
    ck_assert_uint_eq(happen(OTHER_IS_NAMED).calls, ~(1u << OTHER));
    reach(PATH_RELAYED);
    const struct path_change change = happen(LEADER_ANSWERS);
    ck_assert(change.calls == 0 && change.watches == 1u << LEADER);
}

TEST_LOOP(test_path_leaves_its_target_after_a_timeout_only_if_that_is_silent, 0, 2)
{
    reach(PATH_DIRECT);
    const wire_time sent = ++now;
    happen(_i == 0 ? LEADER_ANSWERS : LEADER_IS_SILENT);
    path_time_out(&path, now = sent + WIRE_SECOND, path.epoch, LEADER, sent);
    ck_assert_int_eq(path.target != LEADER, _i);
    ck_assert_int_eq(path.not_before > now, _i);
}

/* The last status is one that no version has. */
TEST_LOOP(test_write_is_in_doubt_until_each_send_is_refused, 0, WIRE_STATUS_COUNT + 1)
{
    const enum wire_status status = (enum wire_status)_i;
    struct sends sends = {0};
    sends_add(&sends, (struct send){.serial = 1, .kind = WIRE_CALL_WRITE});
    sends_note_answer(&sends, 1, status);
    ck_assert_int_eq(sends_may_apply(&sends),
                     status == WIRE_STATUS_OK || status == WIRE_STATUS_IN_DOUBT ||
                         status == WIRE_STATUS_STALE || status == WIRE_STATUS_COUNT);
    sends_add(&sends, (struct send){.serial = 2, .kind = WIRE_CALL_WRITE});
    sends_note_answer(&sends, 1, status);
    ck_assert(sends_may_apply(&sends));
    sends_add(&sends, (struct send){.serial = 3, .kind = WIRE_CALL_WRITE});
    sends_note_answer(&sends, 3, status);
    ck_assert(sends_may_apply(&sends));
    sends_note_moved(&sends);
    ck_assert(!sends_may_apply(&sends));
}
