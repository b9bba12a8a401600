/* Each line of the table of troubles: brought about, and then told everywhere. */
#include <stdio.h>

#include "tests/unit/monitor/canned.h"
#include "tests/unit/support/test.h"
#include "tools/monitor/compare.h"
#include "tools/monitor/evidence.h"
#include "tools/monitor/outage.h"
#include "tools/monitor/view/render.h"
#include "tools/monitor/trouble.h"
#include "wire/log/feature.h"
#include "wire/log/marks.h"

static struct canned canned;

static void begin(void)
{
    canned_begin(&canned);
}

static void end(void)
{
    canned_end(&canned);
}

static void say(int node, const char *figure, uint64_t value)
{
    wire_figure_number(&canned.answers[node].figures, figure, value);
}

/* --- how each comes about ------------------------------------------------------------------------
 */

static void refuse_key(void)
{
    canned_silence(&canned, S02);
    canned.answers[S02].refusal = "requires a key";
}

static void never_answer(void)
{
    for (int node = 0; node < CANNED_NODES; node++)
        canned_silence(&canned, node);
    canned.plan.cluster = 0;
}

static void mix_clusters(void)
{
    wire_writer_clear(&canned.answers[M2].figures);
    say(M2, "map.cluster", CANNED_CLUSTER + 1);
}

static void lose_chain(void)
{
    say(S01, "chain.epoch", 4);
    say(S01, "chain.lost", 1);
}

static void damage_chain(void)
{
    say(S01, "chain.whole_members", 1U << 1);
    say(S01, "chain.damaged_slot", 7);
}

static void await_bootstrap(void)
{
    for (int node = M0; node <= M2; node++) {
        wire_writer_clear(&canned.answers[node].figures);
        say(node, "acceptor.awaits_bootstrap", 1);
    }
}

static void put_managers_back(void)
{
    say(S01, "chain.old_managers", 1);
}

static void be_ahead_of_chain(void)
{
    say(S01, "chain.ahead", 1);
}

static void refuse_writes(void)
{
    say(S01, "proposer.full", 1);
}

static void silence_majority(void)
{
    canned_silence(&canned, S00);
    canned_silence(&canned, S02);
}

static void lose_only_voter(void)
{
    canned_silence(&canned, S00);
    say(S01, "acceptor.electorate", 1);
    say(S01, "acceptor.voters", 1);
    say(S01, "acceptor.voters_before", 3);
}

static void depose_leader(void)
{
    canned_say(&canned, S01, "asking", 4, 1, 120, 120);
}

static void hide_leader(void)
{
    canned_silence(&canned, S01);
    say(S02, "peer_1.silent_ms", 2000);
}

static void go_back(void)
{
    say(S02, "acceptor.doubt", WIRE_DOUBT_OUTDATED);
}

static void be_outvoted(void)
{
    say(S02, "acceptor.doubt", WIRE_DOUBT_DIVERGED);
}

static void strand(void)
{
    say(S02, "acceptor.is_stranded", 1);
}

static void lack_address(void)
{
    canned.plan.server_count--;
}

static void lack_map(void)
{
    canned.plan.map_problem = "no cluster is founded yet";
}

static void silence_one(void)
{
    canned_silence(&canned, S02);
}

static void send_stranger(void)
{
    canned.answers[S02].sender.replica = 0;
}

static void garble(void)
{
    wire_write_raw(&canned.answers[S02].figures, span_text("\xc1"));
}

static void fill_disk(void)
{
    say(S02, "log.full", 0);
    say(S02, "log.low", 1);
}

static void fail_checkpoint(void)
{
    say(S02, "checkpoint.failing", 1);
}

static void stall_disk(void)
{
    say(S01, "proposer.commit_outstanding_us", 3000000);
}

static void take_vote(void)
{
    canned_say(&canned, S02, "following", 4, 1, 120, 120);
    say(S02, "acceptor.admitted", 0);
}

static void lose_state(void)
{
    say(S02, "acceptor.stateless", 1);
}

static void damage(void)
{
    say(S02, "acceptor.damaged_slot", 17);
}

static void leave_chain(void)
{
    for (int node = S00; node <= S02; node++) {
        say(node, "chain.epoch", 4);
        say(node, "chain.whole", node != S02);
    }
}

static void cut_link(void)
{
    say(S02, "peer_1.silent_ms", PICTURE_SILENCE_MS);
}

static void mix_keys(void)
{
    for (int node = 0; node <= S02; node++)
        wire_figure_text(&canned.answers[node].figures, "keys.cluster", node == S02 ? "B" : "A");
}

static void keep_key(void)
{
    say(S12, "deals.oldest_ms", WIRE_DEAL_STUCK_MS);
    say(S12, "deals.oldest_home", 0);
    say(S12, "deals.oldest_home_keys", 1);
    wire_figure_text(&canned.answers[S12].figures, "deals.oldest_key", "bob");
}

static void own_slots(uint64_t first, uint64_t second)
{
    say(M0, "map.partitions", 2);
    say(S01, "kv.slots", first);
    say(S12, "kv.slots", second);
}

static void lose_slots(void)
{
    own_slots(2048, 1024);
}

static void interrupt_restore(void)
{
    for (int node = M0; node <= M2; node++)
        say(node, "map.restoring", 1);
}

/* As a program of commit 3015e02. */
static void run_too_old(void)
{
    for (int node = S00; node <= S01; node++) {
        say(node, "api.features_known", WIRE_FEATURES_FORMAT_8);
        say(node, "applier.features", WIRE_FEATURES_FORMAT_8);
    }
    say(S02, "api.watches", 0);
    say(S02, "applier.features", 0);
}

static void garble_topology(void)
{
    say(S02, "topology.malformed", 1);
}

static void miss_managers(void)
{
    say(M0, "api.leading_ms", 60000);
    say(S01, "api.leading_ms", 60000);
    say(S01, "topology.managers_reachable", 0);
}

static void miss_partition(void)
{
    say(S12, "api.leading_ms", 60000);
    say(S01, "api.leading_ms", 60000);
    say(S01, "probe.partition", 1);
    say(S01, "probe.unanswered_ms", 60000);
}

static void spoil_list(void)
{
    say(S02, "keys.list_is_bad", 1);
}

static void miss_list(void)
{
    for (int node = M0; node <= S12; node++)
        say(node, "keys.list_hash", node == M0 ? 7 : 8);
}

static void leave_running(void)
{
    for (int node = M0; node <= M2; node++)
        say(node, "lifecycle.s0.incarnation", 1);
    say(S02, "replica.cluster", 1);
}

/* The leader s0.1 orders empty commands, and its peers compare. */
static void offer_evidence(void)
{
    for (int node = S00; node <= S02; node++)
        say(node, "api.features_known", WIRE_FEATURES_KNOWN);
}

static void pass_write(void)
{
    offer_evidence();
    say(S01, "health.age_ms", 2000);
    say(S01, "health.slot", 100);
    say(S01, "health.slot_age_ms", 2000);
    say(S01, "peer_0.same_slot", 100);
}

static void diverge(void)
{
    pass_write();
    say(S01, "peer_2.different_slot", 100);
}

static void stall_move(void)
{
    say(M0, "map.moving", 1);
    say(S01, "topology.unchanged_ms", 60000);
}

static struct picture_engine engine; /* of the next picture, if it has a name */

static void fail_engine(void)
{
    engine = (struct picture_engine){.name = "jobs"};
    outage_take_state(&engine, &(struct engine_state){7, ENGINE_LACKS_ROOM}, 0);
}

/* Adds the engine as engines_gather does. */
static struct picture *picture_with_engine(void)
{
    struct picture *picture = canned_picture(&canned);
    picture->engines = wire_calloc(1, sizeof engine);
    picture->engines[0] = engine;
    picture->engine_count = engine.name[0] != '\0';
    engine = (struct picture_engine){0};
    trouble_find(picture);
    return picture;
}

static void (*const causes[TROUBLE_KIND_COUNT])(void) = {
    [TROUBLE_NO_WRITE] = offer_evidence,
    [TROUBLE_BEHIND] = pass_write,
    [TROUBLE_DIVERGED] = diverge,
    [TROUBLE_ORDER_STALLS] = stall_move,
    [TROUBLE_CHAIN_LOST] = lose_chain,
    [TROUBLE_CHAIN_DAMAGED] = damage_chain,
    [TROUBLE_AWAITS_BOOTSTRAP] = await_bootstrap,
    [TROUBLE_OLD_MANAGERS] = put_managers_back,
    [TROUBLE_REFUSES_WRITES] = refuse_writes,
    [TROUBLE_ONLY_VOTER] = lose_only_voter,
    [TROUBLE_STOPPED] = silence_majority,
    [TROUBLE_NO_LEADER] = depose_leader,
    [TROUBLE_LEADER_UNSEEN] = hide_leader,
    [TROUBLE_NO_ADDRESS] = lack_address,
    [TROUBLE_NO_MAP] = lack_map,
    [TROUBLE_SILENT] = silence_one,
    [TROUBLE_KEY_REFUSED] = refuse_key,
    [TROUBLE_UNSEEN] = never_answer,
    [TROUBLE_OTHER_CLUSTER] = mix_clusters,
    [TROUBLE_STRANGER] = send_stranger,
    [TROUBLE_GARBLED] = garble,
    [TROUBLE_CHECKPOINT_FAILS] = fail_checkpoint,
    [TROUBLE_DISK_FULL] = fill_disk,
    [TROUBLE_DISK_STALLS] = stall_disk,
    [TROUBLE_NO_VOTE] = take_vote,
    [TROUBLE_STATE_LOST] = lose_state,
    [TROUBLE_DAMAGED] = damage,
    [TROUBLE_AHEAD] = be_ahead_of_chain,
    [TROUBLE_CATCHES_UP] = leave_chain,
    [TROUBLE_OTHER_KEY] = mix_keys,
    [TROUBLE_UNHEARD] = cut_link,
    [TROUBLE_KEYS_WAIT] = keep_key,
    [TROUBLE_SLOTS_ASTRAY] = lose_slots,
    [TROUBLE_RESTORING] = interrupt_restore,
    [TROUBLE_OUTDATED] = go_back,
    [TROUBLE_OUTVOTED] = be_outvoted,
    [TROUBLE_STRANDED] = strand,
    [TROUBLE_LEFT_OVER] = leave_running,
    [TROUBLE_TOO_OLD] = run_too_old,
    [TROUBLE_BAD_TOPOLOGY] = garble_topology,
    [TROUBLE_MISSES_MANAGERS] = miss_managers,
    [TROUBLE_MISSES_PARTITION] = miss_partition,
    [TROUBLE_BAD_LIST] = spoil_list,
    [TROUBLE_OTHER_LIST] = miss_list,
    [TROUBLE_ENGINE_DOWN] = fail_engine,
};

/* --- where it is told ----------------------------------------------------------------------------
 */

static const struct picture_trouble *find(const struct picture *picture, enum trouble_kind kind)
{
    for (size_t i = 0; i < picture->trouble_count; i++) {
        if (picture->troubles[i].kind == kind)
            return &picture->troubles[i];
    }
    ck_abort_msg("no %s is found", trouble_word(kind));
    return NULL;
}

static void assert_has(struct wire_writer *drawn, const char *text)
{
    wire_write_raw(drawn, span_of("", 1));
    ck_assert_msg(strstr((const char *)drawn->data, text) != NULL, "no %s in %s", text,
                  drawn->data);
    wire_writer_clear(drawn);
}

TEST_CASE("monitor trouble", "trouble", .setup = begin, .teardown = end);

TEST_LOOP(test_every_trouble_is_told_everywhere, 0, TROUBLE_KIND_COUNT)
{
    enum trouble_kind kind = (enum trouble_kind)_i;
    struct wire_writer out = {0};
    char text[256], name[WIRE_NODE_TEXT_MAX], group[WIRE_NODE_TEXT_MAX];
    ck_assert_msg(causes[kind] != NULL, "%s: this test does not bring it about",
                  trouble_word(kind));
    causes[kind]();
    struct picture *picture = picture_with_engine();
    const struct picture_trouble *trouble = find(picture, kind);
    trouble_name(trouble, name);
    ck_assert(!picture->healthy); /* which the exit status says */
    ck_assert_str_eq(picture->reason, picture->troubles[0].text);

    render_text(picture, false, "/logs", &out);
    snprintf(text, sizeof text,
             trouble->of_replica ? "\n%s\n  %s\n  its log: /logs/%s.log\n" : "\n%s\n  %s\n",
             trouble->text, trouble_remedy(kind), name);
    assert_has(&out, text);
    render_json(picture, &out);
    snprintf(text, sizeof text, "{\"problem\":\"%s\",\"group\":\"%s\",", trouble_word(kind),
             picture_group_name(trouble->group, group));
    assert_has(&out, text);
    render_metrics(picture, &out);
    snprintf(text, sizeof text, "\nmadkv_problem{group=\"%s\",node=\"%s\",problem=\"%s\"} 1\n",
             group, trouble->of_replica ? name : "", trouble_word(kind));
    assert_has(&out, text);
    picture_free(&picture);
    wire_writer_free(&out);
}

static const struct {
    enum engine_stage stage; /* as the owner with token 7 wrote it */
    uint64_t owner;          /* the token of the current one */
    size_t troubles, notices;
} ENGINES[] = {
    {ENGINE_SERVES, 7, 0, 0},      {ENGINE_SERVES, 0, 0, 1},      {ENGINE_LOADS, 7, 0, 0},
    {ENGINE_LOADS, 0, 0, 1},       {ENGINE_LOADS_AGAIN, 7, 0, 0}, {ENGINE_LOADS_AGAIN, 0, 1, 0},
    {ENGINE_LOAD_FAILED, 7, 1, 0}, {ENGINE_LOAD_FAILED, 9, 0, 0}, {ENGINE_HAS_GAP + 1, 0, 1, 0}};

TEST_EACH(test_engine_is_down_only_after_a_load_has_failed, ENGINES)
{
    engine = (struct picture_engine){.name = "jobs"};
    outage_take_state(&engine, &(struct engine_state){7, ENGINES[_i].stage}, ENGINES[_i].owner);
    struct picture *picture = picture_with_engine();
    ck_assert_uint_eq(picture->trouble_count, ENGINES[_i].troubles);
    ck_assert_uint_eq(picture->notice_count, ENGINES[_i].notices);
    picture_free(&picture);
}

TEST_LOOP(test_silent_leader_counts_only_while_a_follower_hears_it, 0, 2)
{
    const bool is_heard = _i == 0;
    struct wire_writer out = {0};
    canned_silence(&canned, S01);
    say(S02, "peer_1.silent_ms", is_heard ? 4999 : 5000);
    struct picture *picture = canned_picture(&canned);
    ck_assert_uint_eq(picture->trouble_count, 2);
    ck_assert(picture->troubles[0].kind == (is_heard ? TROUBLE_LEADER_UNSEEN : TROUBLE_NO_LEADER));
    ck_assert_int_eq(picture->troubles[1].kind, TROUBLE_SILENT);
    render_metrics(picture, &out);
    assert_has(&out, is_heard ? "has_leader{group=\"s0\"} 1" : "has_leader{group=\"s0\"} 0");
    picture_free(&picture);
    wire_writer_free(&out);
}

TEST_LOOP(test_silence_from_before_a_growth_is_no_problem, 0, 2)
{
    cut_link();
    say(S02, "acceptor.seats_age_ms", PICTURE_SILENCE_MS - 1 + (uint64_t)_i);
    struct picture *picture = canned_picture(&canned);
    ck_assert_uint_eq(picture->trouble_count, _i);
    picture_free(&picture);
}

TEST(test_hung_disk_precedes_its_effects_and_blames_no_network)
{
    depose_leader();
    cut_link();
    say(S01, "log.waiting_us", 14000000);
    struct picture *picture = canned_picture(&canned);
    ck_assert_uint_eq(picture->trouble_count, 2);
    ck_assert_int_eq(picture->troubles[0].kind, TROUBLE_DISK_STALLS);
    ck_assert_int_eq(picture->troubles[1].kind, TROUBLE_NO_LEADER);
    picture_free(&picture);
}

TEST_LOOP(test_monitor_asks_again_until_a_wait_for_the_disk_is_a_stall, 0, 2)
{
    wire_writer_clear(&canned.answers[S02].figures);
    say(S02, "log.waiting_us", _i == 0 ? 999999 : 1000000);
    struct picture *picture = canned_picture(&canned);
    ck_assert(evidence_is_on_its_way(picture) == (_i == 0));
    ck_assert(picture->healthy == (_i == 0));
    picture_free(&picture);
}

TEST(test_full_disks_are_the_headline_and_a_metric)
{
    struct wire_writer out = {0};
    for (int node = S00; node <= S02; node++) {
        say(node, "log.full", 0);
        say(node, "log.low", 1);
    }
    refuse_writes();
    struct picture *picture = canned_picture(&canned);
    ck_assert_str_eq(picture->reason, "s0: writes are refused, the disks are full");
    ck_assert_uint_eq(picture->groups[1].can_lose, 1); /* reads and elections go on */
    render_metrics(picture, &out);
    assert_has(&out, "\nmadkv_disk_full{group=\"s0\",node=\"s0.2\"} 1\n");
    picture_free(&picture);
    wire_writer_free(&out);
}

TEST(test_disks_without_any_room_are_no_lost_majority)
{
    for (int node = S00; node <= S02; node++)
        say(node, "log.full", 1);
    struct picture *picture = canned_picture(&canned);
    ck_assert_str_eq(picture->reason, "s0: writes are refused, the disks are full");
    picture_free(&picture);
}

/* The picture has just this trouble; NULL: none. */
static void assert_only(const char *text)
{
    struct picture *picture = canned_picture(&canned);
    ck_assert_str_eq(picture->reason, text == NULL ? "" : text);
    ck_assert_uint_eq(picture->trouble_count, text == NULL ? 0 : 1);
    picture_free(&picture);
}

TEST_LOOP(test_hash_slots_have_one_owner_each_unless_they_move, 0, 6)
{
    static const struct {
        uint64_t first, second, moving;
        const char *trouble;
    } cases[] = {
        {2048, 2048, 0, NULL},
        {2048, 1024, 0, "no partition owns 1024 of the 4096 hash slots"},
        {4096, 2048, 0, "several partitions own 2048 of the 4096 hash slots"},
        {2048, 1024, 1024, NULL}, /* given, and not yet owned */
        {2048, 3072, 1024, NULL}, /* the source answered earlier than the target */
        {2048, 1000, 1024, "no partition owns 24 of the 4096 hash slots"},
    };
    own_slots(cases[_i].first, cases[_i].second);
    say(S12, "move.slots", cases[_i].moving);
    assert_only(cases[_i].trouble);
}

static unsigned spares_of_s0(void)
{
    struct picture *picture = canned_picture(&canned);
    unsigned count = picture->groups[1].can_lose;
    picture_free(&picture);
    return count;
}

TEST(test_replica_is_a_spare_only_if_it_has_the_leaders_recent_state)
{
    pass_write();
    say(S01, "peer_2.same_slot", 99);
    assert_only("s0.2 has not shown that it has its group's latest writes");
    ck_assert_uint_eq(spares_of_s0(), 0);
    say(S02, "peer_1.same_slot", 100); /* either of the two may tell */
    assert_only(NULL);
    ck_assert_uint_eq(spares_of_s0(), 1);
}

TEST(test_old_write_proves_nothing)
{
    say(S01, "health.age_ms", 3000);
    pass_write();
    assert_only("s0: a write does not get through");
    ck_assert_uint_eq(spares_of_s0(), 0);
}

TEST(test_replica_of_the_last_release_only_has_to_apply_the_write)
{
    say(S02, "api.features_known", WIRE_FEATURES_FORMAT_8);
    pass_write();
    assert_only(NULL);
}

TEST(test_replica_that_differs_from_a_majority_is_named_alone)
{
    diverge();
    assert_only("s0.2 has other data than s0.1 at slot 100");
}

TEST(test_order_does_not_stall_while_pairs_are_copied)
{
    stall_move();
    say(S12, "mover.idle_ms", 59000);
    assert_only(NULL);
}

TEST(test_change_of_the_managers_stalls_too)
{
    say(M0, "map.managers_version", 1);
    say(M0, "map.wished_managers", 1);
    say(M0, "acceptor.voters", 3);
    assert_only(NULL);
    say(S01, "topology.unchanged_ms", 60000);
    assert_only("managers: the change of replicas has made no progress for 1m00s");
}

TEST(test_hash_slots_are_not_counted_while_the_map_is_out_of_date)
{
    say(M0, "map.partitions", 3);
    lose_slots();
    assert_only(NULL);
}

TEST(test_too_old_replica_gets_no_other_advice_and_is_no_spare)
{
    run_too_old();
    say(S02, "acceptor.admitted", 0);
    assert_only("s0.2 runs an older version than its group needs, and takes no part");
    canned_say(&canned, S02, "following", 4, 1, 120, 0); /* of commit d6bf024, on its first disk */
    struct picture *picture = canned_picture(&canned);
    ck_assert_uint_eq(find(picture, TROUBLE_TOO_OLD)->replica, 2);
    ck_assert_uint_eq(picture->groups[1].can_lose, 0);
    picture_free(&picture);
}

TEST(test_silent_replica_is_not_called_old)
{
    run_too_old();
    canned_silence(&canned, S02);
    assert_only("s0.2 does not answer");
}

TEST(test_versions_that_differ_are_a_notice_everywhere)
{
    struct wire_writer out = {0};
    for (int node = M0; node <= S12; node++)
        wire_figure_text(&canned.answers[node].figures, "replica.version",
                         node < S11 ? "0.10.0" : "0.9.0");
    struct picture *picture = canned_picture(&canned);
    ck_assert(picture->healthy);
    render_text(picture, false, NULL, &out);
    assert_has(&out, "\nNOTICES\ns1.1 runs an older version than m.0: 0.9.0\n  finish the upgrade: "
                     "replace its program, and restart it\n  likewise 1 more");
    render_json(picture, &out);
    assert_has(&out, "{\"notice\":\"older_version\",\"group\":\"s1\",\"node\":\"s1.2\",");
    render_metrics(picture, &out);
    assert_has(&out, "\nmadkv_notice{group=\"s1\",node=\"s1.1\",notice=\"older_version\"} 1\n");
    picture_free(&picture);
    wire_writer_free(&out);
}

/* release: its --compatible_with, or NULL. */
static void offer(int node, const char *release, uint64_t used)
{
    const uint64_t known = release == NULL ? WIRE_FEATURES_KNOWN : WIRE_FEATURES_FORMAT_9;
    say(node, "api.features_known", WIRE_FEATURES_KNOWN);
    say(node, "api.features_offered", known & ~(uint64_t)WIRE_FEATURES_OF_MESSAGES);
    say(node, "applier.features", used);
    if (release != NULL)
        wire_figure_text(&canned.answers[node].figures, "replica.compatible_with", release);
}

static void assert_notices(size_t count, const char *last)
{
    struct picture *picture = canned_picture(&canned);
    ck_assert_uint_eq(picture->notice_count, count);
    ck_assert_str_eq(picture->notices[count - 1].text, last);
    picture_free(&picture);
}

/* Odd loop index: the nodes withhold the features. */
TEST_LOOP(test_only_offered_features_wait_for_a_silent_replica, 0, 2)
{
    for (int node = M0; node <= S12; node++)
        offer(node, _i ? "0.3.0" : NULL, WIRE_FEATURES_FORMAT_9);
    canned_silence(&canned, S02);
    assert_notices(1, _i ? "the cluster can go back to 0.3.0"
                         : "s0: newer calls wait until each replica has been up since the upgrade");
}

TEST(test_node_without_the_setting_is_named_unless_it_runs_that_release)
{
    for (int node = M0; node <= S11; node++)
        offer(node, node == S11 ? NULL : "0.3.0", WIRE_FEATURES_FORMAT_9);
    say(S12, "api.features_known", WIRE_FEATURES_FORMAT_9);
    assert_notices(2, "s1.1 lacks --compatible_with 0.3.0, which m.0 has");
}

TEST(test_one_group_with_later_features_closes_the_way_back)
{
    for (int node = M0; node <= S12; node++)
        offer(node, "0.3.0", node == S12 ? WIRE_FEATURES_KNOWN : WIRE_FEATURES_FORMAT_9);
    assert_notices(1, "s1 cannot go back to 0.3.0: later features are enabled");
}

TEST(test_little_room_is_a_notice_before_writes_are_refused)
{
    struct wire_writer out = {0};
    say(S00, "state.room_bytes", 1000000000);
    say(S01, "state.room_bytes", 50000000);
    say(S02, "state.value_bytes_max", 20000);
    struct picture *picture = canned_picture(&canned);
    ck_assert(picture->healthy);
    ck_assert_uint_eq(picture->notice_count, 2);
    render_json(picture, &out);
    assert_has(&out, "s0.1 has room for only ");
    render_json(picture, &out);
    assert_has(&out, "s0.2 has room only for values of up to ");
    picture_free(&picture);
    wire_writer_free(&out);
}

TEST(test_replica_without_room_for_its_conversion_is_a_notice)
{
    say(S01, "state.conversion_lacks_bytes", 20000000);
    assert_notices(1, "s0.1 needs 20 MB more to convert its state to sorted files");
}

TEST_LOOP(test_backup_from_a_clock_that_is_ahead_is_not_old, 0, 2)
{
    struct wire_writer out = {0};
    wire_figure_number(&canned.answers[M0].figures, "map.backup_time_s", 1000);
    canned.plan.time_s = _i == 0 ? 990 : 1000 + 7200;
    struct picture *picture = canned_picture(&canned);
    render_metrics(picture, &out);
    assert_has(&out,
               _i == 0 ? "\nmadkv_backup_age_seconds 0\n" : "\nmadkv_backup_age_seconds 7200\n");
    picture_free(&picture);
    wire_writer_free(&out);
}

TEST(test_slow_replica_is_named_with_its_slow_part)
{
    struct wire_writer out = {0};
    wire_figure_text(&canned.answers[S02].figures, "slow.part", "disk");
    wire_figure_number(&canned.answers[S02].figures, "slow.wait_us", 52000);
    wire_figure_number(&canned.answers[S02].figures, "wait_us.disk", 52000);
    struct picture *picture = canned_picture(&canned);
    ck_assert(picture->healthy);
    render_text(picture, false, NULL, &out);
    assert_has(&out, "\ns0.2 is slow: it waits 52 ms for its disk, far longer than its peers\n");
    render_metrics(picture, &out);
    assert_has(&out, "\nmadkv_notice{group=\"s0\",node=\"s0.2\",notice=\"slow\"} 1\n");
    render_metrics(picture, &out);
    assert_has(&out, "\nmadkv_disk_wait_seconds{group=\"s0\",node=\"s0.2\"} 0.052\n");
    picture_free(&picture);
    wire_writer_free(&out);
}

TEST(test_overloaded_replica_is_named_without_advice_about_its_distance)
{
    struct wire_writer out = {0};
    wire_figure_text(&canned.answers[S02].figures, "slow.part", "network");
    wire_figure_number(&canned.answers[S02].figures, "api.overload_ms", 830);
    struct picture *picture = canned_picture(&canned);
    ck_assert(picture->healthy && picture->notice_count == 1);
    render_text(picture, false, NULL, &out);
    assert_has(&out, "\ns0.2 is overloaded: calls wait up to 830 ms for their turn\n");
    picture_free(&picture);
    wire_writer_free(&out);
}

TEST_LOOP(test_lists_may_differ_while_a_new_one_is_copied, 0, 2)
{
    miss_list();
    say(S12, "keys.list_changed_ms", COMPARE_LIST_SETTLES_MS - 1 + (uint64_t)_i);
    struct picture *picture = canned_picture(&canned);
    ck_assert_uint_eq(picture->trouble_count, _i);
    if (_i == 1)
        ck_assert_uint_eq(find(picture, TROUBLE_OTHER_LIST)->group, WIRE_GROUP_MANAGERS);
    picture_free(&picture);
}

/* The first figure of a name counts. */
TEST(test_new_leaders_have_time_to_find_each_other)
{
    say(M0, "api.leading_ms", 500);
    say(S12, "api.leading_ms", 500);
    miss_managers();
    miss_partition();
    assert_only(NULL);
}

TEST(test_key_is_locked_for_long_though_log_time_stands_still)
{
    say(S12, "deals.oldest_ms", 0);
    keep_key();
    assert_only(NULL);
    say(S12, "applier.idle_ms", WIRE_DEAL_STUCK_MS);
    assert_only("s1: 1 key waits for s0 ('bob')");
}
