/* Decisions of a fetch that need a rare past. test_snapshot.c runs whole fetches. */
#include "smr/memory/memory_base.h"
#include "smr/refill.h"
#include "smr/snapshot/fetch.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/smr/snapshot_states.h"
#include "tests/unit/support/test.h"

static struct smr_base base;
static struct smr_counters counters;
static struct smr_fetch fetch;
static struct smr_out out;

static void want(wire_time now)
{
    smr_fetch_want(&fetch, now,
                   &FROM(ACCEPTOR, 0, FETCH,
                         .fetch = {.from = SLOT, .leader = WIRE_NO_REPLICA, .known.voters = 3}),
                   &out);
}

static void setup(void)
{
    const struct smr_config config = stand_config(3);
    base = smr_memory_base_new();
    counters = (struct smr_counters){0};
    smr_fetch_init(&fetch, &config, (struct smr_machine){.base = &base}, &counters);
    want(0);
}

static void teardown(void)
{
    smr_fetch_free(&fetch);
    smr_out_free(&out);
    smr_memory_base_free(&base);
}

TEST_CASE("snapshot", "fetch", .setup = setup, .teardown = teardown);

/* The first peer has been very slow before. */
TEST_LOOP(test_silent_peer_gets_no_extra_time_if_nothing_has_come_and_another_offers, 0, 2)
{
    fetch.least_wait[1] = 16 * fetch.timing.silence;
    fetch.offers = _i == 0 ? 0 : 1U << 2;
    fetch.has_idle_offer = _i == 1;
    while (fetch.deadline < 2 * fetch.timing.silence && counters.servers_given_up == 0) {
        want(fetch.deadline);
        smr_fetch_wake(&fetch, fetch.deadline, &out);
    }
    ck_assert_uint_eq(fetch.peer, _i == 0 ? 1 : 2);
}

TEST(test_begun_snapshot_is_given_up_once_each_peer_has_been_silent)
{
    fetch.at.snapshot = SLOT;
    while (counters.servers_given_up < 2) {
        ck_assert_uint_eq(counters.fetches_restarted, 0);
        want(fetch.deadline);
        smr_fetch_wake(&fetch, fetch.deadline, &out);
    }
    ck_assert_uint_eq(counters.fetches_restarted, 1);
}

static void offer(wire_replica peer, wire_time now)
{
    smr_fetch_denied(
        &fetch, now,
        &FROM(ACCEPTOR, 0, SNAPSHOT_DENIED,
              .snapshot_denied = {.peer = peer, .snapshot = WIRE_SNAPSHOT_PROBE, .newest = SLOT}),
        &out);
}

/* Replica 1 has sent pieces for three seconds. Replica 2 goes on answering probes, or falls silent. */
TEST_LOOP(test_fetch_leaves_a_silent_peer_for_one_that_still_answers, 0, 2)
{
    fetch.replica_count = 5;
    fetch.at.snapshot = SLOT;
    fetch.spent = 3 * WIRE_SECOND;
    offer(2, 1);
    while (counters.servers_given_up == 0) {
        const wire_time now = fetch.deadline;
        want(now);
        smr_fetch_wake(&fetch, now, &out);
        offer(3, now);
        if (_i == 0)
            offer(2, now);
    }
    ck_assert_uint_eq(fetch.peer, _i == 0 ? 2 : 3);
}

/* No peer reaches the fetch for five seconds. Then an offer arrives just before the piece. */
TEST(test_own_outage_does_not_count_as_the_slowness_of_a_peer)
{
    fetch.at.snapshot = SLOT;
    while (counters.servers_given_up == 0) {
        const wire_time now = fetch.deadline;
        want(now);
        if (now >= 5 * WIRE_SECOND)
            offer(2, now);
        smr_fetch_wake(&fetch, now, &out);
    }
    smr_fetch_take(&fetch, fetch.asked + 1,
                   &FROM(ACCEPTOR, 0, SNAPSHOT, .snapshot = {.peer = 1, .snapshot = SLOT}), &out);
    ck_assert_int_eq(fetch.least_wait[1], 2 * fetch.timing.piece);
}

/* Replica 1 is busy, or has nothing new enough yet. All others are dead. */
TEST_LOOP(test_fetch_returns_to_a_peer_that_has_denied_and_now_offers, 0, 2)
{
    fetch.replica_count = 5;
    smr_fetch_denied(
        &fetch, 1,
        &FROM(ACCEPTOR, 0, SNAPSHOT_DENIED,
              .snapshot_denied = {.peer = 1, .newest = _i == 1 ? SLOT : 0, .busy = _i == 1}),
        &out);
    ck_assert_uint_eq(fetch.peer, 2);
    offer(1, 2);
    while (counters.servers_given_up == 0)
        smr_fetch_wake(&fetch, fetch.deadline, &out);
    ck_assert_int_eq(fetch.state, SMR_FETCH_ASKING);
    ck_assert_uint_eq(fetch.peer, 1);
}

/* Both peers have offered a snapshot, for which the disk had no room. */
TEST_LOOP(test_state_that_has_become_as_new_as_the_snapshot_is_not_discarded, 0, 2)
{
    snapshot_fill(&base,
                  &(struct snapshot_state){.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = 1});
    fetch.needs_room = true;
    fetch.offers = 1U << 1 | 1U << 2;
    if (_i == 1)
        smr_fetch_note_saved(&fetch, SLOT);
    smr_fetch_wake(&fetch, fetch.deadline, &out);
    ck_assert(smr_memory_base_is_discarded(base) == (_i == 0));
    ck_assert((fetch.state == SMR_FETCH_IDLE) == (_i == 1));
}

TEST(test_files_that_were_set_aside_make_room_but_a_state_that_is_to_stay_does_not)
{
    snapshot_fill(&base,
                  &(struct snapshot_state){.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = 1});
    smr_memory_base_set_crowded(base, true);
    for (int i = 0; i < 2; i++) {
        smr_fetch_want(&fetch, fetch.deadline,
                       &FROM(ACCEPTOR, 0, FETCH,
                             .fetch = {.from = SLOT, .known.voters = 3, .keeps_state = true}),
                       &out);
        fetch.needs_room = true;
        fetch.offers = 1U << 1 | 1U << 2;
        smr_fetch_wake(&fetch, fetch.deadline, &out);
        ck_assert(smr_memory_base_take_made_room(base) == (i == 0));
        ck_assert(!smr_memory_base_is_discarded(base));
    }
}

static bool can_refill(uint8_t voters, uint8_t before, wire_replica own, unsigned sound)
{
    return smr_can_refill(&(struct wire_electorate){.voters = voters, .before = before}, own,
                          sound);
}

TEST(test_only_a_majority_of_the_other_voters_can_refill_a_replica)
{
    ck_assert(can_refill(3, 0, 0, 0x6) && can_refill(5, 0, 1, 0x15));
    ck_assert(!can_refill(3, 0, 0, 0x3));  /* it is no witness for itself */
    ck_assert(!can_refill(3, 0, 0, 0x1a)); /* seats 3 and 4 do not vote */
    ck_assert(!can_refill(4, 0, 0, 0x6) && !can_refill(2, 0, 0, 0x3) && !can_refill(0, 0, 0, 0x6));
    ck_assert(can_refill(3, 0, 4, 0x3)); /* it does not vote itself */
}

TEST(test_old_and_new_voters_must_both_be_able_to_refill_a_replica)
{
    ck_assert(can_refill(5, 3, 0, 0xe) && can_refill(3, 5, 0, 0xe));
    ck_assert(!can_refill(5, 3, 0, 0x1c) && !can_refill(3, 5, 0, 0x1c));
    ck_assert(!can_refill(5, 3, 0, 0x6) && !can_refill(3, 5, 0, 0x6));
}
