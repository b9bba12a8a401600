/* QuePaxa's recorder: its register, what is durable before it answers, and how it learns. */
#include "smr/group.h"
#include "smr/memory/memory_log.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"
#include "wire/log/register.h"

enum { AUTHOR = 5, PHASE_0 = WIRE_STEP_FIRST, PHASE_1, PHASE_2, PHASE_3, NEXT_ROUND };

static void setup(void)
{
    struct smr_config config = stand_config(3);
    config.protocol = WIRE_PROTOCOL_QUEPAXA;
    config.is_elastic = true;
    struct smr_log log = smr_memory_log_new();
    log.ops->put_state(log.self, &(struct wire_hard_state){.admitted = true});
    log.ops->commit(log.self);
    stand = stand_new(&config, smr_group_keeper(&config, log), log);
    stand_pass(stand, 5 * WIRE_SECOND); /* no peer has said that the disk went back in time */
}

static void ask(struct wire_record_body request, const char *text)
{
    stand_forget(stand);
    request.author = AUTHOR;
    stand_feed(stand,
               FROM(PROPOSER, 1, RECORD, .record = request, .payload = batch_by(AUTHOR, text)));
}

/* Proposes `text` in slot 1. The recorder must then hold `held`. Returns its register. */
static struct wire_register propose(uint32_t step, uint32_t priority, const char *text,
                                    const char *held)
{
    ask((struct wire_record_body){.slot = 1, .step = step, .priority = priority}, text);
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_RECORDED);
    ck_assert_int_eq(stand->out.effects[stand->seen - 1].kind, SMR_SEND_DURABLE);
    ck_assert_uint_eq(m->recorded.asked, step);
    if (strcmp(text, held) == 0)
        ck_assert_uint_eq(m->payload->size, 0);
    else
        assert_batch(m->payload, held);
    return wire_register_unpack(m->recorded.summary);
}

static void assert_register(struct wire_register have, uint32_t step, uint32_t priority,
                            uint32_t prior)
{
    ck_assert_uint_eq(have.step, step);
    ck_assert_uint_eq(have.priority, priority);
    ck_assert_uint_eq(have.prior, prior);
}

static void decide(uint64_t author, wire_slot chosen, wire_slot wins)
{
    stand_forget(stand);
    stand_feed(stand, FROM(PROPOSER, 1, DECIDED,
                           .decided = {.author = author, .chosen = chosen, .wins = wins}));
}

static struct wire_highest_body barrier(void)
{
    stand_forget(stand);
    stand_feed(stand, FROM(PROPOSER, 2, BARRIER, .barrier = {.number = 9}));
    return stand_find(stand, WIRE_MESSAGE_HIGHEST)->highest;
}

TEST_CASE("quepaxa_recorder", "quepaxa_recorder", .setup = setup, .teardown = teardown_stand);

TEST(test_recorder_holds_the_first_proposal_of_phase_0)
{
    struct wire_register first = propose(PHASE_0, 0, "a", "a");
    ck_assert(first.priority > 0 && first.priority < WIRE_PRIORITY_TOP);
    assert_register(propose(PHASE_0, WIRE_PRIORITY_TOP, "b", "a"), PHASE_0, first.priority, 0);
}

TEST(test_recorder_grants_the_top_priority_only_in_the_first_step)
{
    assert_register(propose(PHASE_0, WIRE_PRIORITY_TOP, "a", "a"), PHASE_0, WIRE_PRIORITY_TOP, 0);
    ck_assert_uint_lt(propose(NEXT_ROUND, WIRE_PRIORITY_TOP, "a", "a").priority, WIRE_PRIORITY_TOP);
}

TEST(test_recorder_ends_each_drawn_priority_with_its_seat)
{
    stand->config.self.replica = 2;
    stand_restart_acceptor(stand, false);
    stand_pass(stand, 5 * WIRE_SECOND);
    for (uint32_t round = 1; round < 20; round++)
        ck_assert_uint_eq(propose(round * WIRE_PHASES, 0, "a", "a").priority % 16, 2);
}

TEST(test_recorder_holds_the_best_proposal_of_phases_1_and_2)
{
    assert_register(propose(PHASE_1, 20, "a", "a"), PHASE_1, 20, 0);
    assert_register(propose(PHASE_1, 10, "b", "a"), PHASE_1, 20, 0);
    assert_register(propose(PHASE_1, 30, "c", "c"), PHASE_1, 30, 0);
    assert_register(propose(PHASE_2, 10, "b", "b"), PHASE_2, 10, 30);
    assert_register(propose(PHASE_2, 20, "a", "a"), PHASE_2, 20, 30);
}

TEST(test_recorder_keeps_the_best_of_phase_2_throughout_phase_3)
{
    propose(PHASE_2, 20, "a", "a");
    assert_register(propose(PHASE_3, 10, "b", "a"), PHASE_3, 20, 20);
    assert_register(propose(PHASE_3, 30, "c", "a"), PHASE_3, 20, 20);
}

TEST(test_recorder_that_skips_a_step_keeps_nothing_of_earlier_ones)
{
    propose(PHASE_1, 30, "a", "a");
    assert_register(propose(PHASE_3, 10, "b", "b"), PHASE_3, 10, 0);
}

TEST(test_recorder_answers_an_earlier_step_with_its_own)
{
    propose(PHASE_2, 20, "a", "a");
    assert_register(propose(PHASE_1, 30, "b", "a"), PHASE_2, 20, 0);
}

TEST(test_recorder_has_its_whole_register_after_a_crash)
{
    propose(PHASE_1, 30, "a", "a");
    propose(PHASE_2, 20, "b", "b");
    stand_commit(stand);
    stand_restart_acceptor(stand, true);
    stand_pass(stand, 5 * WIRE_SECOND);
    assert_register(propose(PHASE_2, 10, "c", "b"), PHASE_2, 20, 30);
}

TEST(test_recorder_is_silent_about_a_damaged_record)
{
    propose(PHASE_2, 20, "a", "a");
    stand_commit(stand);
    smr_memory_log_damage(stand->log, 1);
    stand_restart_acceptor(stand, true);
    stand_pass(stand, 5 * WIRE_SECOND);
    ask((struct wire_record_body){.slot = 1, .step = PHASE_0}, "b");
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_RECORDED), 0);
}

TEST(test_recorder_learns_a_slot_only_from_a_batch_that_has_won_it)
{
    propose(PHASE_0, 0, "a", "a");
    decide(AUTHOR + 1, 1, 1);
    ck_assert_uint_eq(barrier().chosen, 0);
    decide(AUTHOR, 2, 1); /* the author has won slot 2 only */
    ck_assert_uint_eq(barrier().chosen, 0);
    decide(AUTHOR, 2, 2);
    ck_assert_uint_eq(barrier().chosen, 1);
}

TEST(test_recorder_answers_for_a_chosen_slot_with_its_batch_and_no_register)
{
    propose(PHASE_0, 0, "a", "a");
    decide(AUTHOR, 1, 1);
    ask((struct wire_record_body){.slot = 1, .step = PHASE_1, .priority = 30}, "b");
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_RECORDED);
    ck_assert_uint_eq(m->recorded.summary, 0);
    assert_batch(m->payload, "a");
}

TEST(test_barrier_sees_a_slot_from_the_moment_that_it_is_durable)
{
    ask((struct wire_record_body){.slot = 3, .step = PHASE_0}, "a");
    ck_assert_uint_eq(barrier().slot, 0);
    stand_commit(stand);
    ck_assert_uint_eq(barrier().slot, 3);
    stand_restart_acceptor(stand, true);
    stand_pass(stand, 5 * WIRE_SECOND);
    ck_assert_uint_eq(barrier().slot, 3);
}

TEST(test_recorder_does_not_expect_a_stall_of_its_disk_again)
{
    stand_feed(stand, FROM(PROPOSER, 0, RECORD, .record = {.slot = 1, .step = PHASE_0},
                           .payload = batch_by(AUTHOR, "a")));
    stand->now += 8 * WIRE_SECOND;
    stand_commit(stand);
    ck_assert(!barrier().bids);
    ck_assert_uint_lt(barrier().commit, WIRE_SECOND);
}

TEST(test_recorder_serves_no_proposer_of_an_older_configuration)
{
    stand_feed(stand, FROM(PROPOSER, 2, ELECTORATE,
                           .electorate = {.known = {.number = 1, .voters = 5, .before = 3}}));
    stand_commit(stand);
    ask((struct wire_record_body){.slot = 1, .step = PHASE_0}, "a");
    stand_feed(stand, FROM(PROPOSER, 1, BARRIER, .barrier = {.number = 9}));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_RECORDED), 0);
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_HIGHEST), 0);
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_ELECTORATE)->electorate.known.number, 1);
}

TEST(test_recorder_tells_an_old_leader_of_the_new_one)
{
    stand_feed(stand, FROM(PROPOSER, 1, HEARTBEAT, .heartbeat = {.ballot = BALLOT(9, 1)}));
    stand_feed(stand, FROM(PROPOSER, 2, HEARTBEAT, .heartbeat = {.ballot = BALLOT(4, 2)}));
    assert_ballot(stand_find(stand, WIRE_MESSAGE_NACK)->nack.promised, 9, 1);
}

TEST(test_recorder_ignores_requests_that_no_proposer_makes)
{
    const struct wire_record_body requests[] = {
        {.slot = 1, .step = PHASE_0 - 1},
        {.slot = 1, .step = WIRE_STEP_MAX + 1},
        {.slot = 1, .step = PHASE_1, .priority = WIRE_PRIORITY_TOP + 1},
        {.slot = 1, .step = PHASE_0, .chosen = 1},
    };
    for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++) {
        ask(requests[i], "a");
        stand_nothing(stand);
    }
}

/* Salvage (tools/admin/backup/remains.c) takes the record with the highest rank. */
TEST(test_loser_that_reached_phase_3_ranks_below_the_decided_proposal)
{
    const struct wire_register decided = {.step = PHASE_2, .priority = 30},
                               loser = {.step = PHASE_3, .priority = 20, .prior = 20},
                               later = {.step = NEXT_ROUND, .priority = 10};
    ck_assert_uint_gt(wire_register_rank(decided), wire_register_rank(loser));
    ck_assert_uint_gt(wire_register_rank(later), wire_register_rank(decided));
}

/* The leader's heartbeats wait behind the question while the recorder commits. */
TEST(test_recorder_names_its_own_leader_after_a_long_commit)
{
    stand_feed(stand, FROM(PROPOSER, 0, HEARTBEAT, .heartbeat = {.ballot = BALLOT(9, 0)}));
    propose(PHASE_0, 0, "a", "a");
    stand->now += 4 * stand->config.timing.heartbeat;
    stand_commit(stand);
    assert_ballot(barrier().leads, 9, 0);
    stand->now += 4 * stand->config.timing.heartbeat;
    ck_assert(ballot_is_none(barrier().leads));
}
