/* Slow replicas: when a replica finds itself slow, and what a leader, a follower and a member of a
 * chain do then. The simulator's sim_slow.c runs whole groups. */
#include "smr/chain/forwarder.h"
#include "smr/lag/lag.h"
#include "smr/paxos/proposer.h"
#include "tests/unit/smr/chain/members.h"
#include "tests/unit/smr/fixture.h"
#include "tests/unit/smr/paxos/campaign.h"
#include "tests/unit/support/test.h"

enum { REPLICAS = 3, ANSWERS_MAX = 64 };
#define STEP (10 * WIRE_MS)
#define QUICK WIRE_MS
#define SLOW (50 * WIRE_MS)
#define EVIDENCE (SMR_WAITS_SLICES * SMR_WAITS_SLICE) /* how long a wait is remembered */

/* What the role's siblings, peers and managers answer. */
static struct {
    wire_time commit;     /* how long a commit of this replica takes */
    wire_time checkpoint; /* how long one takes while writes wait for it; 0: none wait */
    bool lacks_calls;     /* no client calls the replica */
    bool is_stuck;        /* the own acceptor answers nothing */
    wire_time trip;       /* the round trip to each peer */
    struct wire_pong_body peers[REPLICAS]; /* what each says of itself */
    unsigned silent;                       /* bit per peer that answers nothing */
    unsigned unknown;        /* bit per peer whose program the acceptor does not know */
    bool uses_new_feature;   /* the group uses one that programs without PING lack */
    struct wire_chain chain; /* the managers' view */
} world;

/* What the role has sent last. */
static struct {
    wire_replica successor;          /* WIRE_NO_REPLICA: it has told none */
    struct wire_leadership_body api; /* the last message to its API */
    struct wire_chain_call pulse;    /* the last call to the managers, about itself ... */
    uint64_t ended;                  /* ... and of members that have ended */
    wire_time pinged_api;            /* when it has sent its API a PING */
    bool has_paused;                 /* as it has told its acceptor, which tells the peers */
    unsigned heartbeats;             /* how many it has sent to replica 1 */
    unsigned peer_pings;             /* how many it has sent to replica 1 */
    uint64_t reason;                 /* in the last of them */
} sent;

static struct wire_message pong_to(const struct smr_effect *ping)
{
    struct wire_message m = {.type = WIRE_MESSAGE_PONG,
                             .sender = stand_sender(ping->to, ping->to_replica),
                             .pong = world.peers[ping->to_replica]};
    m.pong.at = ping->message.ping.at - (ping->to_replica == 0 ? 0 : (uint64_t)world.trip);
    if (ping->to_replica == 0)
        m.pong.commit = (uint64_t)(ping->to == WIRE_ROLE_APPLIER ? world.checkpoint : world.commit);
    m.pong.pingable = ping->to == WIRE_ROLE_APPLIER ? world.uses_new_feature
                                                    : ((1U << REPLICAS) - 2) & ~world.unknown;
    return m;
}

static struct wire_message view_for(const struct wire_message *pulse)
{
    struct wire_chain_call call;
    struct wire_writer out = {0};
    ck_assert_int_eq(wire_chain_call_decode(buf_span(pulse->payload), &call), WIRE_OK);
    sent.ended = call.flags == WIRE_PULSE_ENDED ? call.reached : 0;
    if (call.flags != WIRE_PULSE_ENDED)
        sent.pulse = call;
    wire_chain_answer_encode(
        &(struct wire_chain_answer){.term = 1, .birth = call.birth, .chain = world.chain}, &out);
    struct buf *view = wire_writer_take(&out);
    wire_writer_free(&out);
    return FROM(COURIER, 0, VIEW, .view = {.number = pulse->pulse.number}, .payload = view);
}

/* Returns a message of type NONE if the effect needs no answer. */
static struct wire_message answer_to(const struct smr_effect *effect)
{
    const struct wire_message *m = &effect->message;
    wire_replica to = effect->to_replica;
    if (!smr_is_send(effect->kind) || (world.silent >> to & 1) != 0 ||
        (world.is_stuck && to == 0 && effect->to == WIRE_ROLE_ACCEPTOR))
        return (struct wire_message){0};
    switch (m->type) {
    case WIRE_MESSAGE_PING:
        if (effect->to == WIRE_ROLE_API)
            sent.pinged_api = stand->now;
        sent.has_paused |= m->ping.has_paused;
        sent.peer_pings += to == 1;
        sent.reason = to == 1 ? m->ping.threads : sent.reason;
        return pong_to(effect);
    case WIRE_MESSAGE_HEARTBEAT:
        sent.heartbeats += to == 1;
        return FROM(
            ACCEPTOR, to, HEARTBEAT_ACK,
            .heartbeat_ack = {m->heartbeat.ballot, m->heartbeat.round, .chosen = 1, .ready = true});
    case WIRE_MESSAGE_LEASE_OVER:
        return FROM(API, 0, LEASE_OVER, .lease_over = m->lease_over);
    case WIRE_MESSAGE_RELEASE:
        return FROM(ACCEPTOR, to, RELEASED, .released = {m->release.ballot, .chosen = 1});
    case WIRE_MESSAGE_ATTACH:
        return FROM(ACCEPTOR, 0, HEARD, .heard = {.leader = sent.api.ballot, .fit = true});
    case WIRE_MESSAGE_PREPARE:
        return FROM(ACCEPTOR, 0, PROMISE,
                    .promise = {m->prepare.ballot, m->prepare.from, .last = true},
                    .payload = no_bytes());
    case WIRE_MESSAGE_GREET:
        return FROM(ACCEPTOR, 0, LINK, .link = {m->greet.ballot, .from = to});
    case WIRE_MESSAGE_TAIL_ASK:
        return FROM(ACCEPTOR, 0, TAIL_TELL, .tail_tell = {m->tail_ask.ballot, .from = to});
    case WIRE_MESSAGE_PULSE:
        return view_for(m);
    case WIRE_MESSAGE_SUCCEED:
        sent.successor = to;
        break;
    case WIRE_MESSAGE_LEADERSHIP:
        sent.api = m->leadership;
        break;
    default:
        break;
    }
    return (struct wire_message){0};
}

/* Peers answer before the own acceptor, so that any of them can succeed a leader. */
static void live(wire_time time)
{
    for (wire_time end = stand->now + time; stand->now < end;) {
        struct wire_message answers[ANSWERS_MAX];
        size_t count = 0;
        if (!world.lacks_calls)
            stand_feed(stand, FROM(API, 0, MEASURE, .measure.reason = SMR_LAG_CALLS));
        stand_pass(stand, STEP);
        for (size_t i = stand->seen; i < stand->out.count; i++) {
            ck_assert_uint_lt(count, ANSWERS_MAX);
            answers[count] = answer_to(&stand->out.effects[i]);
            count += answers[count].type != WIRE_MESSAGE_NONE;
        }
        stand_forget(stand);
        while (count > 0)
            stand_feed(stand, answers[--count]);
        stand_settle(stand);
    }
}

static bool is_slow(void)
{
    return stand_figure(stand, "slow.wait_us") != 0;
}

/* Returns how long it took. */
static wire_time live_until_slow_is(bool wanted)
{
    wire_time began = stand->now;
    while (is_slow() != wanted) {
        ck_assert_int_lt(stand->now - began, 40 * WIRE_SECOND);
        live(STEP);
    }
    return stand->now - began;
}

static struct smr_config config_of(enum smr_reads reads)
{
    struct smr_config config = stand_config(REPLICAS);
    config.reads = reads;
    config.timing.ping = smr_timing_default().ping;
    world.commit = QUICK;
    world.is_stuck = world.lacks_calls = world.uses_new_feature = false;
    world.checkpoint = world.trip = world.silent = world.unknown = 0;
    for (size_t i = 0; i < REPLICAS; i++)
        world.peers[i] = (struct wire_pong_body){.disk = QUICK};
    memset(&sent, 0, sizeof sent);
    sent.successor = WIRE_NO_REPLICA;
    return config;
}

/* --- the judgement ---------------------------------------------------------------------------- */

static void follow(const struct smr_config *config)
{
    stand = stand_new(config, smr_paxos_proposer_new(config), (struct smr_log){0});
    campaign_heard(stand, BALLOT(1, 1), 1);
    live(WIRE_SECOND);
}

static void setup_follower(void)
{
    const struct smr_config config = config_of(SMR_READS_SPREAD);
    follow(&config);
}

TEST_CASE("lag", "judgement", .setup = setup_follower, .teardown = teardown_stand);

TEST(test_follower_with_a_slow_disk_answers_no_reads_until_it_has_recovered)
{
    ck_assert(sent.api.reads);
    world.commit = SLOW;
    wire_time took = live_until_slow_is(true);
    ck_assert(took > WIRE_SECOND && took < 3 * WIRE_SECOND);
    ck_assert(!sent.api.reads);
    world.commit = QUICK;
    live_until_slow_is(false);
    ck_assert(sent.api.reads);
}

TEST(test_replica_is_not_slow_unless_a_majority_is_far_faster)
{
    world.commit = SLOW;
    world.peers[1].disk = SLOW / 3;
    live(2 * EVIDENCE);
    world.peers[1] = (struct wire_pong_body){.threads = SLOW};
    live(EVIDENCE);
    world.silent = 1U << 2;
    live(EVIDENCE);
    world.peers[1].threads = 0;
    live(2 * EVIDENCE);
    ck_assert_uint_eq(stand_figure(stand, "slow.count"), 0);
    world.silent = 0;
    ck_assert_int_lt(live_until_slow_is(true), WIRE_SECOND);
}

TEST(test_peer_is_not_faster_until_it_has_had_time_to_measure_its_first_pause)
{
    world.commit = SLOW;
    world.silent = 1U << 2;
    live(EVIDENCE);
    world.peers[2].has_paused = true;
    world.silent = 0;
    wire_time took = live_until_slow_is(true);
    ck_assert(took > WIRE_SECOND && took < 2 * WIRE_SECOND);
}

TEST_LOOP(test_replica_tells_of_its_first_pause_with_its_next_tick, 0, 12)
{
    live(3 * STEP * _i);
    ck_assert(!sent.has_paused);
    stand_feed(stand, FROM(API, 0, PONG, .pong.waited = SLOW));
    live(stand->config.timing.ping * 5 / 8 + STEP);
    ck_assert(sent.has_paused);
}

TEST(test_quepaxa_replica_whose_disk_is_stuck_from_its_start_finds_itself_slow)
{
    struct smr_config config = config_of(SMR_READS_INDEX);
    config.protocol = WIRE_PROTOCOL_QUEPAXA;
    world.is_stuck = true;
    stand_free(stand);
    follow(&config);
    ck_assert_int_lt(live_until_slow_is(true), 3 * WIRE_SECOND);
}

/* Its acceptor has never heard of replica 2, which may run an old program unless the features rule that out. */
TEST_LOOP(test_replica_with_a_stuck_disk_compares_itself_with_a_peer_that_has_started_since, 0, 2)
{
    world.unknown = 1U << 2;
    world.uses_new_feature = _i == 1;
    live(EVIDENCE);
    world.is_stuck = true;
    live(3 * WIRE_SECOND);
    ck_assert(is_slow() == world.uses_new_feature);
}

TEST(test_long_checkpoints_neither_make_a_follower_slow_nor_excuse_its_disk)
{
    world.checkpoint = 9 * WIRE_SECOND;
    live(2 * EVIDENCE);
    ck_assert(!is_slow());
    world.peers[1].commit = world.peers[2].commit = WIRE_SECOND;
    world.commit = SLOW;
    live_until_slow_is(true);
}

TEST(test_short_waits_are_no_evidence_however_fast_the_peers_are)
{
    world.commit = 20 * WIRE_MS;
    live(2 * EVIDENCE);
    ck_assert(!is_slow());
}

static void pause_process(wire_time time)
{
    stand_until(stand, WIRE_MESSAGE_PING); /* siblings owe an answer ... */
    stand->now += time;                    /* ... while all threads stand still */
    stand->role.ops->wake(stand->role.self, stand->now, &stand->out);
}

TEST(test_one_long_pause_of_the_process_is_no_evidence_but_two_are)
{
    pause_process(3 * WIRE_SECOND);
    live(EVIDENCE);
    ck_assert_uint_eq(stand_figure(stand, "slow.count"), 0);
    for (int i = 0; i < 2; i++) {
        pause_process(WIRE_SECOND);
        live(WIRE_SECOND);
    }
    ck_assert(is_slow());
}

/* A throttled process stands still often, but briefly. Most such pauses fall between two of the
 * sparse ticks of an idle replica. */
TEST(test_replica_that_often_pauses_briefly_finds_itself_slow)
{
    for (int i = 0; i < 40; i++) {
        stand->now += 45 * WIRE_MS;
        live(WIRE_SECOND);
    }
    ck_assert(is_slow());
    ck_assert_uint_eq(stand_figure(stand, "slow.count"), 1);
}

static unsigned count_pings_of_a_second(void)
{
    unsigned count = 0;
    for (wire_time end = stand->now + WIRE_SECOND; stand->now < end;) {
        wire_time before = sent.pinged_api;
        live(STEP);
        count += sent.pinged_api != before;
    }
    return count;
}

/* Dense pings double the cost of an idle replica, and virtual machines pause now and then. */
TEST(test_one_pause_makes_the_pings_dense_for_two_seconds_only)
{
    pause_process(300 * WIRE_MS);
    ck_assert_uint_gt(count_pings_of_a_second(), 20);
    live(1500 * WIRE_MS);
    ck_assert_uint_le(count_pings_of_a_second(), 8);
}

TEST(test_idle_replica_pings_its_peers_seldom_and_still_finds_its_network_slow)
{
    world.commit = 0;
    live(EVIDENCE);
    sent.peer_pings = 0;
    live(12 * WIRE_SECOND);
    ck_assert(sent.peer_pings >= 10 && sent.peer_pings <= 16);
    world.trip = SLOW;
    ck_assert_int_lt(live_until_slow_is(true), 4 * WIRE_SECOND);
}

static void rest(void)
{
    world.lacks_calls = true;
    live(EVIDENCE);
    sent.peer_pings = 0;
    live(EVIDENCE);
    ck_assert_uint_eq(sent.peer_pings, 0);
}

TEST_LOOP(test_replica_rests_until_a_client_or_a_peer_gives_it_a_reason, 0, 2)
{
    rest();
    stand_feed(stand, _i == 0 ? FROM(API, 0, MEASURE, .measure.reason = SMR_LAG_CALLS)
                              : FROM(ACCEPTOR, 0, MEASURE, .measure.reason = SMR_LAG_DOUBT));
    live(STEP);
    ck_assert_uint_eq(sent.peer_pings, 1);
    ck_assert_uint_eq(sent.reason, _i == 0 ? SMR_LAG_CALLS
                                           : SMR_LAG_NONE); /* or two would keep each other awake */
    rest();
}

TEST(test_resting_replica_finds_its_disk_stuck)
{
    rest();
    world.is_stuck = true;
    ck_assert_int_lt(live_until_slow_is(true), 9 * WIRE_SECOND);
    live(3 * EVIDENCE);
    ck_assert(is_slow());
}

/* With more even gaps, a sibling that pauses in a similar rhythm is always asked between pauses. */
TEST(test_gaps_between_the_pings_of_an_idle_replica_vary_by_about_their_mean)
{
    wire_time least = WIRE_NEVER, most = 0;
    live(WIRE_SECOND);
    for (int i = 0; i < 100; i++) {
        wire_time before = sent.pinged_api;
        while (sent.pinged_api == before)
            live(STEP);
        least = wire_time_min(least, sent.pinged_api - before);
        most = wire_time_max(most, sent.pinged_api - before);
    }
    ck_assert_int_ge(most - least, stand->config.timing.ping * 3 / 4);
}

TEST(test_slow_replica_stays_slow_while_one_peer_is_clearly_faster)
{
    world.commit = SLOW;
    live_until_slow_is(true);
    world.silent = 1U << 2;
    world.peers[1].disk = SLOW / 3;
    live(3 * EVIDENCE);
    ck_assert(is_slow());
    world.peers[1].disk = SLOW;
    live_until_slow_is(false);
}

static wire_time relapse(void)
{
    world.commit = SLOW;
    live_until_slow_is(true);
    world.commit = QUICK;
    return live_until_slow_is(false);
}

TEST(test_each_relapse_takes_longer_to_forgive_up_to_a_limit)
{
    static const wire_time holds_s[] = {2, 8, 20, 20};
    struct smr_config config = config_of(SMR_READS_LEASE);
    config.timing.hold_max = 20 * WIRE_SECOND;
    stand_free(stand);
    follow(&config);
    for (size_t i = 0; i < sizeof holds_s / sizeof holds_s[0]; i++) {
        wire_time beyond = relapse() - holds_s[i] * WIRE_SECOND;
        ck_assert(beyond > 0 && beyond <= EVIDENCE);
    }
    pause_process(600 * WIRE_SECOND);
    live(EVIDENCE);
    ck_assert_int_lt(relapse(), 2 * WIRE_SECOND + EVIDENCE);
}

TEST(test_peer_that_is_held_to_be_slow_is_faster_only_than_a_stuck_replica)
{
    world.peers[1].is_slow = true;
    world.commit = 4 * SLOW;
    live(2 * EVIDENCE);
    ck_assert(!is_slow());
    world.is_stuck = true;
    ck_assert_int_lt(live_until_slow_is(true), 4 * WIRE_SECOND);
}

TEST_LOOP(test_distance_that_the_operator_has_named_is_not_slowness, 0, 2)
{
    struct smr_config config = config_of(SMR_READS_LEASE);
    config.timing.far = _i * SLOW;
    stand_free(stand);
    follow(&config);
    world.trip = SLOW;
    live(EVIDENCE);
    ck_assert(is_slow() == (_i == 0));
}

TEST_LOOP(test_pauses_of_the_peers_excuse_the_network_and_the_disk, 0, 2)
{
    *(_i == 0 ? &world.trip : &world.commit) = SLOW;
    world.peers[1].threads = world.peers[2].threads = SLOW * 2 / 3;
    live(EVIDENCE);
    ck_assert(!is_slow());
    world.peers[1].threads = world.peers[2].threads = SLOW / 5;
    live_until_slow_is(true);
}

TEST(test_late_answers_and_those_for_another_clock_are_ignored)
{
    for (int i = 0; i < SMR_WAITS_SLICES; i++) {
        live(SMR_WAITS_SLICE);
        for (wire_replica peer = 1; peer < (wire_replica)REPLICAS; peer++) {
            stand_feed(stand, FROM(ACCEPTOR, peer, PONG,
                                   .pong = {.at = (uint64_t)(stand->now - WIRE_SECOND)}));
            stand_feed(stand, FROM(ACCEPTOR, peer, PONG, .pong = {.at = UINT64_MAX / 4}));
        }
    }
    ck_assert_uint_eq(stand_figure(stand, "slow.count"), 0);
    world.trip = SLOW;
    live_until_slow_is(true);
}

/* --- a leader --------------------------------------------------------------------------------- */

static void lead(const struct smr_config *config)
{
    stand = stand_new(config, smr_paxos_proposer_new(config), (struct smr_log){0});
    stand_forget(stand);
    campaign_open(stand, 0, 0); /* meanwhile nobody answered its pings */
    live(EVIDENCE + WIRE_SECOND);
}

TEST_CASE("lag", "leader", .teardown = teardown_stand);

static unsigned count_heartbeats_of_a_second(void)
{
    sent.heartbeats = 0;
    live(WIRE_SECOND);
    return sent.heartbeats;
}

TEST_LOOP(test_idle_leader_halves_its_heartbeats_until_a_call_comes_or_a_peer_is_silent, 0, 2)
{
    struct smr_config config = config_of(SMR_READS_LEASE);
    config.timing.lease = smr_timing_default().lease;
    lead(&config);
    ck_assert_uint_eq(count_heartbeats_of_a_second(), 5);
    campaign_read(stand, 1);
    ck_assert_uint_ge(count_heartbeats_of_a_second(), 9);
    live(WIRE_SECOND);
    ck_assert_uint_eq(count_heartbeats_of_a_second(), 5);
    if (_i == 0)
        campaign_submit(stand, 1, "a");
    else
        world.silent = 1U << 2;
    live(WIRE_SECOND / 2);
    ck_assert_uint_eq(count_heartbeats_of_a_second(), 10);
}

TEST(test_resting_leader_sends_a_third_of_its_heartbeats)
{
    struct smr_config config = config_of(SMR_READS_LEASE);
    config.timing.lease = smr_timing_default().lease;
    lead(&config);
    rest();
    sent.heartbeats = 0;
    live(3 * WIRE_SECOND);
    ck_assert_uint_eq(sent.heartbeats, 10);
}

TEST_LOOP(test_idle_leader_keeps_its_heartbeats_if_its_lease_or_a_timeout_needs_them, 0, 2)
{
    struct smr_config config = config_of(SMR_READS_LEASE);
    *(_i == 0 ? &config.timing.lease : &config.timing.step_down) = 2 * config.timing.heartbeat;
    lead(&config);
    ck_assert_uint_eq(count_heartbeats_of_a_second(), 10);
}

TEST_LOOP(test_slow_leader_hands_over_to_the_fastest_follower, 1, REPLICAS)
{
    const struct smr_config config = config_of(SMR_READS_LEASE);
    lead(&config);
    world.peers[REPLICAS - _i].threads = 5 * WIRE_MS;
    world.commit = SLOW;
    live(3 * WIRE_SECOND);
    ck_assert_uint_eq(sent.successor, _i);
    ck_assert_int_eq(sent.api.why, WIRE_LOSS_SLOW);
}

TEST_LOOP(test_leader_whose_checkpoints_hold_writes_back_hands_over_if_those_of_its_peers_are_quick,
          1, REPLICAS)
{
    const struct smr_config config = config_of(SMR_READS_LEASE);
    lead(&config);
    world.checkpoint = WIRE_SECOND / 2;
    world.peers[1].commit = world.peers[2].commit = QUICK;
    live(2 * EVIDENCE);
    ck_assert(!is_slow());
    world.peers[1].commit = world.peers[2].commit = 0;
    world.checkpoint = 9 * WIRE_SECOND;
    live(2 * EVIDENCE); /* peers that name no time may be as slow */
    ck_assert(!is_slow());
    world.peers[1].commit = world.peers[2].commit = 3 * WIRE_SECOND;
    live(2 * EVIDENCE);
    ck_assert(!is_slow() && smr_proposer_leads(stand->role));
    world.peers[_i].commit = WIRE_SECOND / 4;
    world.peers[REPLICAS - _i].commit = 2 * WIRE_SECOND;
    live(2 * WIRE_SECOND);
    ck_assert_uint_eq(sent.successor, _i);
    ck_assert_int_eq(sent.api.why, WIRE_LOSS_SLOW);
}

/* Its own acceptor cannot tell it who leads, so clients are sent to the one that it has told. */
TEST(test_leader_whose_disk_stalls_hands_over_and_leaves_no_call_waiting)
{
    const struct smr_config config = config_of(SMR_READS_LEASE);
    lead(&config);
    world.is_stuck = true;
    live(WIRE_SECOND);
    ck_assert_uint_gt(stand_figure(stand, "proposer.commit_outstanding_us"), WIRE_SECOND / 2);
    ck_assert(smr_proposer_holds_lease(stand->role, stand->now));
    live(3 * WIRE_SECOND / 2);
    ck_assert(!sent.api.leading && !sent.api.answering);
    ck_assert_uint_eq(sent.api.ballot.replica, sent.successor);
    ck_assert_uint_eq(smr_proposer_counters(stand->role)->stalls, 1);
}

/* The first call comes 0 to 9 s after the stall. */
TEST_LOOP(test_resting_leader_whose_disk_stalls_hands_over_soon_after_the_first_call, 0, 10)
{
    const struct smr_config config = config_of(SMR_READS_LEASE);
    lead(&config);
    rest();
    world.is_stuck = true;
    live(_i * WIRE_SECOND);
    world.lacks_calls = false;
    live(5 * WIRE_SECOND / 2);
    ck_assert(!sent.api.leading);
    ck_assert_uint_ne(sent.successor, WIRE_NO_REPLICA);
}

TEST(test_slow_leader_stays_while_its_followers_are_slow_too)
{
    const struct smr_config config = config_of(SMR_READS_LEASE);
    lead(&config);
    world.peers[1].is_slow = world.peers[2].is_slow = true;
    world.commit = 2 * WIRE_SECOND;
    live(2 * EVIDENCE);
    ck_assert(is_slow() && smr_proposer_leads(stand->role));
}

/* A step of a hand-over usually gets less time than this round trip takes. */
TEST(test_leader_behind_a_very_slow_link_waits_for_the_answers_to_its_hand_over)
{
    const struct smr_config config = config_of(SMR_READS_LEASE);
    lead(&config);
    world.trip = config.timing.ask + SLOW;
    live_until_slow_is(true);
    world.silent = 0x6;
    live(world.trip - STEP);
    world.silent = 0;
    live(2 * config.timing.heartbeat);
    ck_assert_uint_ne(sent.successor, WIRE_NO_REPLICA);
}

TEST(test_leader_that_is_to_keep_slow_replicas_only_names_itself)
{
    struct smr_config config = config_of(SMR_READS_LEASE);
    config.keeps_slow = true;
    lead(&config);
    world.commit = SLOW;
    live(2 * EVIDENCE);
    ck_assert(is_slow() && smr_proposer_leads(stand->role));
}

TEST(test_preferred_replica_leads_only_once_it_has_recovered)
{
    const struct smr_config config = config_of(SMR_READS_LEASE);
    lead(&config);
    world.peers[2].is_slow = true;
    live(WIRE_SECOND);
    stand_feed(stand, FROM(APPLIER, 0, PREFERRED, .preferred = {.replica = 2}));
    live(2 * config.timing.prefer_rest);
    world.peers[2].is_slow = false;
    live(config.timing.prefer_ready - WIRE_SECOND);
    ck_assert(smr_proposer_leads(stand->role));
    live(2 * WIRE_SECOND);
    ck_assert_uint_eq(sent.successor, 2);
}

TEST_LOOP(test_leader_that_ends_passes_a_slow_follower_over, 1, REPLICAS)
{
    const struct smr_config config = config_of(SMR_READS_LEASE);
    lead(&config);
    world.peers[REPLICAS - _i].is_slow = true;
    live(WIRE_SECOND);
    stand->role.ops->leave(stand->role.self, stand->now, &stand->out);
    live(WIRE_SECOND / 2);
    ck_assert_uint_eq(sent.successor, _i);
}

/* --- a chain ---------------------------------------------------------------------------------- */

/* The managers begin an epoch with the replicas in `bits`, the highest first. */
static void set_members(unsigned bits)
{
    world.chain = (struct wire_chain){.epoch = world.chain.epoch + 1};
    for (int i = REPLICAS - 1; i >= 0; i--) {
        if ((bits >> i & 1) != 0)
            world.chain.members[world.chain.count++] = (struct wire_chain_member){
                (wire_replica)i, stand->config.self.birth, .since = 1, .whole = true};
    }
    live(WIRE_SECOND);
}

static void setup_tail(void)
{
    struct smr_config config = config_of(SMR_READS_LEASE);
    config.protocol = WIRE_PROTOCOL_CHAIN;
    stand = stand_new(&config, members_forwarder(&config), (struct smr_log){0});
    world.chain.epoch = 0;
    set_members(0x7);
    world.commit = SLOW;
}

static bool asks_to_be_removed(void)
{
    live(2 * SMR_CHAIN_PULSE);
    ck_assert((sent.pulse.flags == WIRE_PULSE_LOST) == (sent.ended == 1));
    return sent.ended == 1;
}

TEST_CASE("lag", "chain", .setup = setup_tail, .teardown = teardown_stand);

TEST(test_slow_member_asks_for_no_lease_and_returns_when_it_keeps_up)
{
    ck_assert(sent.api.reads && !asks_to_be_removed());
    live_until_slow_is(true);
    ck_assert(asks_to_be_removed() && !sent.api.reads);
    set_members(0x6);
    ck_assert_uint_eq(sent.pulse.flags, 0);
    world.commit = QUICK;
    live_until_slow_is(false);
    live(WIRE_SECOND);
    ck_assert_uint_eq(sent.pulse.flags, WIRE_PULSE_READY);
}

/* It may be the only member that survives the loss of a site. */
TEST(test_member_is_ready_only_while_the_managers_list_it_as_whole)
{
    ck_assert_ptr_null(stand->role.ops->why_unready(stand->role.self));
    world.chain.epoch++;
    world.chain.count--;
    live(WIRE_SECOND);
    ck_assert_ptr_nonnull(stand->role.ops->why_unready(stand->role.self));
    world.chain.members[world.chain.count].since = ++world.chain.epoch;
    world.chain.members[world.chain.count++].whole = false;
    live(WIRE_SECOND);
    ck_assert_ptr_nonnull(stand->role.ops->why_unready(stand->role.self));
}

TEST(test_far_member_is_named_but_stays_unless_its_own_machine_is_slow)
{
    world.commit = QUICK;
    world.trip = 2 * SLOW;
    live(2 * EVIDENCE);
    ck_assert(is_slow() && !asks_to_be_removed() && sent.api.reads);
    ck_assert_uint_eq(stand_figure(stand, "slow.count"), 0);
    world.commit = SLOW;
    live(EVIDENCE);
    ck_assert(asks_to_be_removed());
    set_members(0x6);
    world.commit = QUICK;
    live(2 * EVIDENCE);
    ck_assert_uint_eq(sent.pulse.flags, WIRE_PULSE_READY);
}

TEST(test_member_whose_checkpoints_lag_leaves_only_if_it_is_the_head)
{
    world.commit = QUICK;
    world.checkpoint = 9 * WIRE_SECOND;
    world.peers[1].commit = world.peers[2].commit = QUICK;
    live(EVIDENCE);
    ck_assert(!is_slow() && !asks_to_be_removed());
    world.chain.members[0].replica = 0;
    world.chain.members[2].replica = 2;
    world.chain.epoch++;
    live_until_slow_is(true);
    ck_assert(asks_to_be_removed());
}

TEST(test_slow_member_stays_while_its_chain_changes_its_length)
{
    live_until_slow_is(true);
    stand_feed(stand, FROM(COURIER, 0, PLAN,
                           .plan = {.newest.voters = REPLICAS, .wish = 1, .seats = REPLICAS}));
    ck_assert(!asks_to_be_removed());
}

TEST(test_slow_replica_stays_or_returns_if_its_chain_would_lack_a_majority)
{
    live_until_slow_is(true);
    world.peers[1].is_slow = true;
    live(WIRE_SECOND);
    ck_assert(is_slow() && !asks_to_be_removed());
    world.peers[1].is_slow = false;
    set_members(0x3);
    ck_assert(is_slow() && !asks_to_be_removed() && sent.api.reads);
    set_members(0x2);
    ck_assert(is_slow());
    ck_assert_uint_eq(sent.pulse.flags, WIRE_PULSE_READY);
}
