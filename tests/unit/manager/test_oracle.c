/* The oracle that changes the chains in the managers' state. */
#include "manager/oracle.h"

#include "tests/unit/manager/three.h"
#include "tests/unit/support/test.h"

static struct smr_overseer oracle; /* of the partition of three.h */

/* Has its wish carried out, if it has one; returns which, or WIRE_CHAIN_OPS. */
static enum wire_chain_op grant(wire_time now)
{
    struct wire_writer body = {0}, answer = {0};
    struct wire_chain_call call = {.op = WIRE_CHAIN_OPS};
    oracle.ops->wish(oracle.self, now, &body);
    if (body.size > 0) {
        ck_assert_int_eq(wire_chain_call_decode(wire_writer_span(&body), &call), WIRE_OK);
        struct wire_chain_answer answered = chains_run(&chains, &map, &call);
        wire_chain_answer_encode(&answered, &answer);
        oracle.ops->done(oracle.self, now, WIRE_STATUS_OK, wire_writer_span(&answer));
    }
    wire_writer_free(&body);
    wire_writer_free(&answer);
    return call.op;
}

/* Whom each replica reaches, how often it was started, and the lease that it asks for. */
static uint64_t reached[3] = {7, 7, 7};
static uint64_t starts[3] = {1, 1, 1};
static uint32_t lease_ms[3];

static bool pulse_from(wire_time now, wire_replica replica, struct wire_birth birth, uint64_t flags)
{
    struct wire_writer body = {0}, answer = {0};
    struct wire_chain_call call = {.op = WIRE_CHAIN_PULSE,
                                   .cluster = 7,
                                   .replica = replica,
                                   .birth = birth,
                                   .start = starts[replica],
                                   .lease_ms = lease_ms[replica],
                                   .epoch = chains.chains[0].epoch,
                                   .flags = flags,
                                   .reached = reached[replica]};
    wire_chain_call_encode(&call, &body);
    oracle.ops->asked(oracle.self, now, wire_writer_span(&body));
    struct wire_chain_answer answered = chains_run(&chains, &map, &call);
    wire_chain_answer_encode(&answered, &answer);
    bool said = oracle.ops->answered(oracle.self, now, wire_writer_span(&answer));
    wire_writer_free(&body);
    wire_writer_free(&answer);
    return said;
}

static bool pulse(wire_time now, wire_replica replica, uint64_t flags)
{
    return pulse_from(now, replica, map.servers[replica].birth, flags);
}

/* Lets time pass, in which those replicas (bit each) ask, with these flags; stops at the first
 * change. */
static wire_time pass_saying(wire_time from, wire_time until, unsigned alive, uint64_t flags)
{
    uint64_t epoch = chains.chains[0].epoch;
    wire_time now = from;
    for (; now < until && chains.chains[0].epoch == epoch; now += SMR_CHAIN_PULSE) {
        for (wire_replica i = 0; i < 3; i++) {
            if ((alive >> i & 1) != 0)
                pulse(now, i, flags);
        }
        grant(now);
    }
    return now;
}

static wire_time pass(wire_time from, wire_time until, unsigned alive)
{
    return pass_saying(from, until, alive, WIRE_PULSE_WHOLE);
}

static void setup(void)
{
    begin_three();
    oracle = oracle_new(1, 3, 1);
}

static void teardown(void)
{
    for (int i = 0; i < 3; i++) {
        reached[i] = 7;
        starts[i] = 1;
        lease_ms[i] = 0;
    }
    oracle.ops->destroy(oracle.self);
    end_three();
}

/* The oracle leads, and has formed a chain of all three, which hold everything. Returns when. */
static wire_time begin_formed(void)
{
    oracle.ops->lead(oracle.self, 0, true);
    ck_assert_int_eq(grant(0), WIRE_CHAIN_TAKE);
    return pass(100 * WIRE_MS, WIRE_SECOND, 7);
}

TEST_CASE("oracle", "oracle", .setup = setup, .teardown = teardown);

TEST(test_oracle_cuts_a_silent_member_out_after_its_lease)
{
    oracle.ops->lead(oracle.self, 0, true);
    ck_assert(!pulse(0, 0, 0)); /* no term is taken yet */
    ck_assert_int_eq(grant(0), WIRE_CHAIN_TAKE);
    wire_time formed = pass(100 * WIRE_MS, WIRE_SECOND, 7);
    ck_assert_uint_eq(chains.chains[0].epoch, 1);
    wire_time cut = pass(formed, formed + 10 * WIRE_SECOND, 3);
    ck_assert_uint_eq(chains.chains[0].count, 2);
    ck_assert_int_ge(cut - formed, SMR_CHAIN_LEASE_MAX);
    ck_assert_int_lt(cut - formed, 3 * WIRE_SECOND);
}

/* The answer would renew the lease whose end the change has waited for. */
TEST(test_oracle_holds_back_the_answer_to_a_member_that_it_is_cutting_out)
{
    struct wire_writer change = {0};
    wire_time now = begin_formed();
    for (; change.size == 0 && now < 20 * WIRE_SECOND; now += SMR_CHAIN_PULSE) {
        ck_assert(pulse(now, 0, WIRE_PULSE_WHOLE) && pulse(now, 1, WIRE_PULSE_WHOLE));
        oracle.ops->wish(oracle.self, now, &change);
    }
    ck_assert(!pulse(now, 2, WIRE_PULSE_WHOLE));
    ck_assert(pulse(now, 0, WIRE_PULSE_WHOLE));
    wire_writer_free(&change);
}

TEST(test_oracle_changes_nothing_when_all_are_silent)
{
    wire_time formed = begin_formed();
    pass(formed, formed + 60 * WIRE_SECOND, 0);
    ck_assert_uint_eq(chains.chains[0].epoch, 1);
    ck_assert_uint_eq(oracle_counters(oracle)->all_silent, 1);
}

TEST(test_oracle_leaves_a_chain_to_one_that_says_it_holds_everything)
{
    wire_time now = begin_formed();
    now = pass_saying(now, now + 60 * WIRE_SECOND, 1, 0); /* it has started again */
    ck_assert_uint_eq(chains.chains[0].epoch, 1);
    pass(now, now + 10 * WIRE_SECOND, 1);
    ck_assert_uint_eq(chains.chains[0].epoch, 2);
    ck_assert_uint_eq(chains.chains[0].count, 1);
}

/* One that was wiped is cut out as who it was, and comes back as one that holds nothing. */
TEST(test_oracle_cuts_out_a_wiped_member_and_takes_it_back_as_a_joiner)
{
    wire_time now = begin_formed();
    struct wire_birth old = map.servers[0].birth;
    register_next(0);
    wire_time cut = pass(now, now + 10 * WIRE_SECOND, 7);
    const struct wire_chain *chain = &chains.chains[0];
    ck_assert_uint_eq(chain->epoch, 2);
    ck_assert_int_eq(wire_chain_place(chain, 0), -1);
    ck_assert_int_ge(cut - now, SMR_CHAIN_LEASE_MAX);
    ck_assert_int_lt(cut - now, 3 * WIRE_SECOND);
    pass_saying(cut, cut + 10 * WIRE_SECOND, 7, WIRE_PULSE_WHOLE | WIRE_PULSE_READY);
    ck_assert_uint_eq(chain->epoch, 3);
    ck_assert_int_eq(wire_chain_place(chain, 0), 2);
    ck_assert(!birth_equal(chain->members[2].birth, old));
    ck_assert(!chain->members[2].whole);
}

TEST(test_oracle_leaves_no_chain_to_a_disk_that_took_the_place_of_another)
{
    wire_time now = begin_formed();
    register_next(0);
    register_next(1);
    register_next(2);
    pass(now, now + 60 * WIRE_SECOND, 7); /* they say that they hold everything */
    ck_assert_uint_eq(chains.chains[0].epoch, 1);
    ck_assert_uint_eq(chains_lost(&chains, &map), 1);
}

/* Another process was started on an empty disk, was registered, and ended; the first one knows
 * nothing of it. */
TEST(test_oracle_cuts_out_a_member_that_lives_on_a_disk_whose_place_was_taken)
{
    wire_time now = begin_formed();
    struct wire_birth old = map.servers[0].birth;
    register_next(0);
    wire_time from = now;
    for (; chains.chains[0].epoch == 1 && now < from + 10 * WIRE_SECOND; now += SMR_CHAIN_PULSE) {
        pulse_from(now, 0, old, WIRE_PULSE_WHOLE);
        pulse(now, 1, WIRE_PULSE_WHOLE);
        pulse(now, 2, WIRE_PULSE_WHOLE);
        grant(now);
    }
    ck_assert_int_eq(wire_chain_place(&chains.chains[0], 0), -1);
    ck_assert_int_ge(now - from, SMR_CHAIN_LEASE_MAX);
}

TEST(test_oracle_hears_no_disk_that_another_one_took_the_place_of)
{
    wire_time now = begin_formed();
    struct wire_birth old = map.servers[0].birth;
    register_next(0);
    struct wire_birth next = map.servers[0].birth;
    for (wire_time until = now + 3 * WIRE_SECOND; now < until; now += SMR_CHAIN_PULSE) {
        map.servers[0].birth = old; /* a process on it that has not ended yet */
        pulse(now, 0, WIRE_PULSE_WHOLE);
        map.servers[0].birth = next;
        for (wire_replica i = 0; i < 3; i++)
            pulse(now, i, WIRE_PULSE_WHOLE);
        grant(now);
    }
    ck_assert_uint_eq(chains.chains[0].epoch, 2);
    ck_assert_int_eq(wire_chain_place(&chains.chains[0], 0), -1);
}

/* Replica 2 is silent, cut out, and back as the tail. */
static wire_time rejoin_last(wire_time now)
{
    now = pass(now, now + 10 * WIRE_SECOND, 3);
    return pass_saying(now, now + WIRE_SECOND, 4, WIRE_PULSE_READY);
}

TEST(test_oracle_calls_a_joiner_whole_once_it_says_so)
{
    wire_time now = begin_formed();
    now = rejoin_last(now);
    const struct wire_chain *chain = &chains.chains[0];
    ck_assert_uint_eq(chain->epoch, 3);
    pass_saying(now, now + WIRE_SECOND, 7, 0);
    ck_assert(!chain->members[2].whole);
    pass(now + WIRE_SECOND, now + 2 * WIRE_SECOND, 7);
    ck_assert(chain->members[2].whole);
}

TEST(test_oracle_calls_no_joiner_whole_on_the_word_of_its_next_disk)
{
    wire_time now = begin_formed();
    now = rejoin_last(now);
    register_next(2);
    pass(now, now + WIRE_SECOND, 7);
    ck_assert_uint_eq(chains.chains[0].count, 3);
    ck_assert(!chains.chains[0].members[2].whole);
}

TEST(test_oracle_renews_a_chain_of_one_after_the_lease_of_its_old_disk)
{
    map.server_rf = 1;
    oracle.ops->destroy(oracle.self);
    oracle = oracle_new(1, 1, 1);
    oracle.ops->lead(oracle.self, 0, true);
    ck_assert_int_eq(grant(0), WIRE_CHAIN_TAKE);
    wire_time now = pass(100 * WIRE_MS, WIRE_SECOND, 1);
    register_next(0);
    wire_time renewed = pass(now, now + 10 * WIRE_SECOND, 1);
    ck_assert_uint_eq(chains.chains[0].epoch, 2);
    ck_assert_int_ge(renewed - now, SMR_CHAIN_LEASE_MAX);
    ck_assert(birth_equal(chains.chains[0].members[0].birth, map.servers[0].birth));
}

/* A chain of three that has gone on for longer than a lease of an earlier manager. */
static wire_time formed(void)
{
    wire_time now = begin_formed();
    now = pass(now, now + 3 * WIRE_SECOND, 7);
    ck_assert_uint_eq(chains.chains[0].epoch, 1);
    return now;
}

TEST(test_oracle_cuts_out_at_once_who_leaves)
{
    wire_time now = formed();
    pulse(now, 1, WIRE_PULSE_LEAVING);
    wire_time left = pass(now, now + WIRE_SECOND, 5);
    ck_assert_int_lt(left - now, WIRE_SECOND);
    ck_assert_uint_eq(chains.chains[0].count, 2);
    ck_assert_int_eq(wire_chain_place(&chains.chains[0], 1), -1);
    ck_assert_uint_eq(oracle_counters(oracle)->members_left, 1);
}

TEST(test_oracle_keeps_those_that_leave_together)
{
    wire_time now = formed();
    for (wire_replica i = 0; i < 2; i++)
        pulse(now, i, WIRE_PULSE_LEAVING);
    now = pass(now, now + 2 * WIRE_SECOND, 4);
    ck_assert_uint_eq(chains.chains[0].epoch, 1);
    pulse(now, 2, WIRE_PULSE_LEAVING);
    pass(now, now + 60 * WIRE_SECOND, 0);
    ck_assert_uint_eq(chains.chains[0].epoch, 1);
}

/* A later life holds leases, whatever comes late from an earlier one. */
TEST(test_oracle_hears_of_no_leaving_that_a_later_life_knows_nothing_of)
{
    wire_time now = formed();
    pulse(now, 1, WIRE_PULSE_LEAVING);
    starts[1] = 2;
    now = pass(now, now + WIRE_SECOND, 7);
    starts[1] = 1;
    pulse(now, 1, WIRE_PULSE_LEAVING);
    starts[1] = 2;
    now = pass(now, now + WIRE_SECOND, 5);
    pass(now, now + 2 * WIRE_SECOND, 7);
    ck_assert_uint_eq(chains.chains[0].epoch, 1);
}

/* The directory was put back from a copy, and its lives count from there; 0: the same number again.
 */
TEST_LOOP(test_oracle_hears_the_lives_of_a_directory_that_was_put_back, 0, 2)
{
    starts[1] = 3;
    wire_time now = formed();
    for (wire_replica i = 0; i < 2; i++) /* together, so it stays a member */
        pulse(now, i, WIRE_PULSE_LEAVING | WIRE_PULSE_WHOLE);
    starts[1] = 3 - (uint64_t)_i;
    now = pass(now, now + 10 * WIRE_SECOND, 7);
    ck_assert_uint_eq(chains.chains[0].epoch, 1); /* it lives, and has leases */
    pass(now, now + 10 * WIRE_SECOND, 2);
    ck_assert_uint_eq(chains.chains[0].epoch, 2); /* and is believed */
    ck_assert_int_eq(wire_chain_place(&chains.chains[0], 1), 0);
}

/* Whoever gets an answer has a lease, believed or not. */
TEST(test_oracle_waits_for_the_lease_of_a_life_that_it_does_not_believe)
{
    starts[1] = 3;
    wire_time now = formed();
    pulse(now, 1, WIRE_PULSE_WHOLE);
    starts[1] = 2;
    wire_time over = now + smr_lease_granted(SMR_CHAIN_LEASE_MAX);
    pass(now, over - 1, 5);
    pulse(over - 1, 1, WIRE_PULSE_WHOLE);
    pass(over, over + WIRE_SECOND, 5);
    ck_assert_uint_eq(chains.chains[0].epoch, 1);
    pass(over + WIRE_SECOND, over + 3 * WIRE_SECOND, 5);
    ck_assert_uint_eq(chains.chains[0].epoch, 2);
}

TEST(test_oracle_of_a_new_term_waits_for_leases_also_of_who_leaves)
{
    wire_time now = formed();
    oracle.ops->lead(oracle.self, now, false);
    oracle.ops->lead(oracle.self, now, true);
    ck_assert_int_eq(grant(now), WIRE_CHAIN_TAKE);
    pulse(now, 1, WIRE_PULSE_LEAVING);
    now = pass(now, now + 2 * WIRE_SECOND, 5);
    ck_assert_uint_eq(chains.chains[0].epoch, 1);
    pass(now, now + WIRE_SECOND, 5);
    ck_assert_uint_eq(chains.chains[0].epoch, 2);
}

/* Replica 2 asks for the last time at `now`, and from then on the others say that its process has
 * ended, for so long. How long it is a member still. */
static wire_time outlive(wire_time now, wire_time said)
{
    const wire_time step = 20 * WIRE_MS;
    wire_time from = now;
    pulse(now, 2, WIRE_PULSE_WHOLE);
    for (; chains.chains[0].epoch == 1 && now < from + 10 * WIRE_SECOND; now += step) {
        pulse(now, 0, WIRE_PULSE_WHOLE);
        pulse(now, 1, WIRE_PULSE_WHOLE);
        if (now > from && now < from + said) {
            reached[0] = 4;
            pulse(now, 0, WIRE_PULSE_ENDED);
            reached[0] = 7;
        }
        grant(now);
    }
    ck_assert_int_eq(wire_chain_place(&chains.chains[0], 2), -1);
    return now - step - from;
}

TEST(test_oracle_cuts_out_a_member_that_has_ended_when_the_lease_it_asked_for_is_over)
{
    wire_time now = formed();
    now += 3 * WIRE_SECOND; /* its longer leases are over, too */
    for (int i = 0; i < 3; i++)
        lease_ms[i] = 400;
    now = pass(now, now + 3 * WIRE_SECOND, 7);
    wire_time took = outlive(now, 10 * WIRE_SECOND);
    ck_assert_int_ge(took, smr_lease_granted(400 * WIRE_MS));
    ck_assert_int_lt(took, smr_lease_granted(400 * WIRE_MS) + 50 * WIRE_MS);
    ck_assert_uint_eq(oracle_counters(oracle)->members_ended, 1);
}

/* Members of commit c9a539e say no length, and reckon with the longest. */
TEST(test_oracle_waits_for_the_longest_lease_of_a_member_that_asked_for_none)
{
    wire_time now = formed();
    lease_ms[0] = lease_ms[1] = 400;
    ck_assert_int_ge(outlive(now, 10 * WIRE_SECOND), smr_lease_granted(SMR_CHAIN_LEASE_MAX));
}

/* It ran an older program a moment ago. */
TEST(test_oracle_waits_for_the_longest_of_all_leases_that_a_member_asked_for)
{
    wire_time now = formed();
    wire_time asked = now;
    pulse(now, 2, WIRE_PULSE_WHOLE);
    lease_ms[2] = 400;
    now += 100 * WIRE_MS;
    wire_time took = outlive(now, 10 * WIRE_SECOND);
    ck_assert_int_ge(now + took - asked, smr_lease_granted(SMR_CHAIN_LEASE_MAX));
    ck_assert_int_lt(now + took - asked, smr_lease_granted(SMR_CHAIN_LEASE_MAX) + 50 * WIRE_MS);
}

/* All were killed, one a moment before the other: they are members when they return. */
TEST(test_oracle_forgets_word_of_an_end_that_is_not_repeated)
{
    wire_time now = formed();
    now += 3 * WIRE_SECOND;
    for (int i = 0; i < 3; i++)
        lease_ms[i] = 400;
    now = pass(now, now + 3 * WIRE_SECOND, 7);
    ck_assert_int_ge(outlive(now, 100 * WIRE_MS), smr_lease_granted(SMR_CHAIN_LEASE_MAX));
}

/* A firewall refuses connections between members, and each speaks with the managers. */
TEST(test_oracle_cuts_out_nobody_that_asks_whatever_others_say)
{
    wire_time now = formed();
    for (wire_time until = now + 10 * WIRE_SECOND; now < until; now += 50 * WIRE_MS) {
        for (wire_replica i = 0; i < 3; i++)
            pulse(now, i, WIRE_PULSE_WHOLE);
        pulse(now, 0, WIRE_PULSE_ENDED); /* all of them */
        grant(now);
    }
    ck_assert_uint_eq(chains.chains[0].epoch, 1);
}

/* The head speaks with the managers and with nobody else. */
TEST(test_oracle_cuts_out_who_reaches_nobody)
{
    wire_time now = formed();
    reached[0] = 1;
    ck_assert(pulse(now, 0, WIRE_PULSE_WHOLE));
    grant(now);
    ck_assert(!pulse(now, 0, WIRE_PULSE_WHOLE)); /* that would be a lease */
    wire_time cut = pass(now, now + 5 * WIRE_SECOND, 7);
    ck_assert_int_ge(cut - now, SMR_CHAIN_LEASE_MAX);
    ck_assert_uint_eq(chains.chains[0].count, 2);
    ck_assert_int_eq(wire_chain_place(&chains.chains[0], 0), -1);
    now = pass_saying(cut, cut + 2 * WIRE_SECOND, 7, WIRE_PULSE_READY | WIRE_PULSE_WHOLE);
    ck_assert_uint_eq(chains.chains[0].epoch, 2); /* not back before it reaches everybody */
    reached[0] = 7;
    pass_saying(now, now + 2 * WIRE_SECOND, 7, WIRE_PULSE_READY | WIRE_PULSE_WHOLE);
    ck_assert_uint_eq(chains.chains[0].count, 3);
}

/* One link is cut, and in one direction only. */
TEST(test_oracle_cuts_out_the_further_one_of_two_that_miss_each_other)
{
    wire_time now = formed();
    reached[0] = 5;
    pass(now, now + 5 * WIRE_SECOND, 7);
    ck_assert_uint_eq(chains.chains[0].count, 2);
    ck_assert_int_eq(wire_chain_place(&chains.chains[0], 1), -1);
}

TEST(test_oracle_forgets_what_was_mended_in_time)
{
    wire_time now = formed();
    reached[0] = 1;
    now = pass(now, now + WIRE_SECOND, 7);
    reached[0] = 7;
    pass(now, now + 5 * WIRE_SECOND, 7);
    ck_assert_uint_eq(chains.chains[0].epoch, 1);
    ck_assert(pulse(now, 0, WIRE_PULSE_WHOLE));
}

/* What it ordered may be applied later still, so that an answer might grant a lease to one it
 * drops. */
TEST(test_oracle_takes_a_new_term_after_a_command_in_doubt)
{
    struct wire_writer body = {0};
    oracle.ops->lead(oracle.self, 0, true);
    oracle.ops->wish(oracle.self, 0, &body);
    ck_assert_uint_gt(body.size, 0);
    oracle.ops->done(oracle.self, 0, WIRE_STATUS_IN_DOUBT, span_of(NULL, 0));
    ck_assert_int_eq(grant(WIRE_SECOND), WIRE_CHAIN_TAKE);
    for (wire_replica i = 0; i < 3; i++)
        ck_assert(pulse(WIRE_SECOND, i, 0));
    wire_writer_clear(&body);
    oracle.ops->wish(oracle.self, WIRE_SECOND + 500 * WIRE_MS, &body); /* to form the chain */
    ck_assert_uint_gt(body.size, 0);
    oracle.ops->done(oracle.self, 2 * WIRE_SECOND, WIRE_STATUS_IN_DOUBT, span_of(NULL, 0));
    ck_assert(!pulse(2 * WIRE_SECOND, 0, 0));
    ck_assert_int_eq(grant(3 * WIRE_SECOND), WIRE_CHAIN_TAKE);
    pass(3 * WIRE_SECOND, 4 * WIRE_SECOND, 7);
    ck_assert_uint_eq(chains.chains[0].count, 3);
    wire_writer_free(&body);
}

/* The head can speak and hears nobody, not even that it was cut out or who was: it has no lease,
 * and says so. */
TEST(test_oracle_cuts_out_of_two_that_miss_each_other_the_one_without_a_lease)
{
    wire_time now = formed();
    now = pass(now, now + 10 * WIRE_SECOND, 3);
    ck_assert_uint_eq(chains.chains[0].count, 2);
    reached[0] = 1;
    reached[1] = 2;
    for (wire_time until = now + 10 * WIRE_SECOND; now < until && chains.chains[0].count == 2;
         now += SMR_CHAIN_PULSE) {
        pulse(now, 0, 0);
        pulse(now, 1, WIRE_PULSE_WHOLE);
        grant(now);
    }
    ck_assert_uint_eq(chains.chains[0].count, 1);
    ck_assert_int_eq(wire_chain_place(&chains.chains[0], 1), 0);
}

/* The way between the managers and all members was cut, and is open to one of them a little sooner.
 */
TEST(test_oracle_cuts_out_nobody_when_all_are_heard_again_one_after_the_other)
{
    wire_time now = begin_formed();
    now = pass(now, now + 10 * WIRE_SECOND, 0);
    now = pass(now, now + SMR_CHAIN_PULSE, 1);
    pass(now, now + 10 * WIRE_SECOND, 7);
    ck_assert_uint_eq(chains.chains[0].epoch, 1);
}

/* The manager's process stood still. What was said meanwhile it hears one by one. */
TEST(test_oracle_cuts_out_nobody_because_it_did_not_listen)
{
    wire_time now = begin_formed();
    now = pass(now + 10 * WIRE_SECOND, now + 10 * WIRE_SECOND + SMR_CHAIN_PULSE, 1);
    pass(now, now + 10 * WIRE_SECOND, 7);
    ck_assert_uint_eq(chains.chains[0].epoch, 1);
}

/* The first disk's process was not to be seen when another one was registered, and lives on. */
TEST(test_oracle_cuts_out_a_member_whose_process_lives_on_beside_that_of_its_next_disk)
{
    wire_time now = begin_formed();
    struct wire_birth old = map.servers[0].birth;
    register_next(0);
    wire_time from = now;
    for (; chains.chains[0].epoch == 1 && now < from + 60 * WIRE_SECOND; now += SMR_CHAIN_PULSE) {
        pulse(now, 0, 0);
        pulse_from(now, 0, old, WIRE_PULSE_WHOLE);
        pulse(now, 1, WIRE_PULSE_WHOLE);
        pulse(now, 2, WIRE_PULSE_WHOLE);
        grant(now);
    }
    ck_assert_uint_eq(chains.chains[0].epoch, 2);
    ck_assert_int_eq(wire_chain_place(&chains.chains[0], 0), -1);
    ck_assert_int_ge(now - from, SMR_CHAIN_LEASE_MAX);
}

/* A process of another cluster, with a directory that was founded there, asks these managers once.
 */
TEST(test_oracle_cuts_out_nobody_because_a_stranger_spoke_in_its_name)
{
    wire_time now = begin_formed();
    pulse_from(now, 0, (struct wire_birth){.generation = 2, .nonce = 99}, 0);
    pass(now, now + 60 * WIRE_SECOND, 7); /* all live, and each gets its leases */
    ck_assert_uint_eq(chains.chains[0].epoch, 1);
}

/* The manager hands over while what it ordered is on its way to its applier, and a question of the
 * member that it cuts out was answered there before. That answer would be a lease. */
TEST(test_oracle_lets_out_no_lease_for_who_is_cut_out_when_it_leads_no_more)
{
    wire_time now = begin_formed();
    struct wire_writer body = {0};
    struct wire_chain_call call;
    for (wire_time until = now + 10 * WIRE_SECOND; body.size == 0 && now < until;
         now += SMR_CHAIN_PULSE) {
        pulse(now, 0, WIRE_PULSE_WHOLE);
        pulse(now, 1, WIRE_PULSE_WHOLE);
        oracle.ops->wish(oracle.self, now, &body);
    }
    ck_assert_int_eq(wire_chain_call_decode(wire_writer_span(&body), &call), WIRE_OK);
    ck_assert_int_eq(call.op, WIRE_CHAIN_CHANGE);
    ck_assert_uint_eq(call.drop, 4);
    ck_assert(!pulse(now, 2, WIRE_PULSE_WHOLE)); /* it is there again, and gets no lease */
    oracle.ops->lead(oracle.self, now, false);
    ck_assert(!pulse(now, 2, WIRE_PULSE_WHOLE));
    wire_writer_free(&body);
}

TEST(test_oracle_forms_a_chain_although_an_earlier_partition_refuses_its_change)
{
    struct wire_chain_call call = {0};
    oracle.ops->lead(oracle.self, 0, true);
    ck_assert_int_eq(grant(0), WIRE_CHAIN_TAKE);
    for (wire_time now = 0; now < 10 * WIRE_SECOND && call.partition == 0; now += SMR_CHAIN_PULSE) {
        struct wire_writer body = {0};
        struct wire_chain_answer answer = {.term = chains.term};
        for (uint32_t i = 0; i < 2 * 3; i++) {
            answer.partition = i / 3;
            answer.replica = (wire_replica)(i % 3);
            answer.birth = map.servers[answer.replica].birth;
            wire_chain_answer_encode(&answer, &body);
            oracle.ops->answered(oracle.self, now, wire_writer_span(&body));
            wire_writer_clear(&body);
            wire_chain_call_encode(&(struct wire_chain_call){.op = WIRE_CHAIN_PULSE,
                                                             .cluster = 7,
                                                             .start = 1,
                                                             .reached = 7,
                                                             .partition = answer.partition,
                                                             .replica = answer.replica,
                                                             .birth = answer.birth,
                                                             .flags = WIRE_PULSE_WHOLE},
                                   &body);
            oracle.ops->asked(oracle.self, now, wire_writer_span(&body));
            wire_writer_clear(&body);
        }
        oracle.ops->wish(oracle.self, now, &body);
        if (body.size > 0) {
            ck_assert_int_eq(wire_chain_call_decode(wire_writer_span(&body), &call), WIRE_OK);
            wire_writer_clear(&body);
            answer.verdict = WIRE_CHAIN_REFUSED;
            wire_chain_answer_encode(&answer, &body);
            oracle.ops->done(oracle.self, now, WIRE_STATUS_OK, wire_writer_span(&body));
        }
        wire_writer_free(&body);
    }
    ck_assert_uint_eq(call.partition, 1);
}
