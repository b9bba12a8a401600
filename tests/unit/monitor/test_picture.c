#include "tests/unit/monitor/canned.h"
#include "tests/unit/support/test.h"
#include "tools/monitor/view/render.h"
#include "tools/monitor/change.h"
#include "tools/monitor/trouble.h"

static struct canned canned;
static struct picture *picture;

static void begin(void)
{
    canned_begin(&canned);
    picture = NULL;
}

static void end(void)
{
    picture_free(&picture);
    canned_end(&canned);
}

static void ck_assert_unhealthy(const char *reason)
{
    picture = canned_picture(&canned);
    ck_assert(!picture->healthy);
    ck_assert_str_eq(picture->reason, reason);
}

TEST_CASE("monitor picture", "picture", .setup = begin, .teardown = end);

TEST(test_picture_of_a_whole_cluster_is_healthy)
{
    picture = canned_picture(&canned);
    ck_assert(picture->healthy);
    ck_assert_str_eq(picture->reason, "");
    ck_assert_uint_eq(picture->cluster, CANNED_CLUSTER);
    ck_assert_uint_eq(picture->group_count, 3);
    for (size_t g = 0; g < 3; g++) {
        const struct picture_group *group = &picture->groups[g];
        ck_assert_uint_eq(group->id, g == 0 ? WIRE_GROUP_MANAGERS : g - 1);
        ck_assert(group->has_leader && !group->majority_lost);
        ck_assert_uint_eq(group->leader, g);
        ck_assert_uint_eq(group->leader_round, 4);
        ck_assert_uint_eq(group->can_lose, 1);
        ck_assert_uint_eq(group->applied.value, 120);
        ck_assert_uint_eq(group->lag.value, 2);
    }
}

TEST(test_picture_names_the_replica_that_does_not_answer)
{
    canned_silence(&canned, S10);
    ck_assert_unhealthy("s1.0 does not answer");
    const struct picture_group *group = &picture->groups[2];
    ck_assert_uint_eq(group->can_lose, 0);
    ck_assert_uint_eq(group->up_count, 2);
    ck_assert(group->has_leader && !group->majority_lost);
    ck_assert_int_eq(group->replicas[0].state, PICTURE_SILENT);
    ck_assert(!group->replicas[0].pid.known && !group->replicas[0].applied.known);
    ck_assert_int_eq(group->replicas[0].role, PICTURE_ROLE_NONE);
    ck_assert_uint_eq(picture->groups[1].can_lose, 1);
}

TEST(test_picture_names_a_group_without_leader_before_a_missing_replica)
{
    canned_silence(&canned, M2);
    canned_say(&canned, S01, "asking", 4, 1, 120, 120);
    ck_assert_unhealthy("s0: no leader");
    ck_assert(!picture->groups[1].has_leader);
    ck_assert_int_eq(picture->groups[1].replicas[1].role, PICTURE_ROLE_CANDIDATE);
    ck_assert_uint_eq(picture->groups[1].applied.value, 120);
}

TEST(test_picture_names_a_lost_majority_of_managers)
{
    canned_silence(&canned, M0);
    canned_silence(&canned, M2);
    canned.plan.map_problem = "they do not name the servers";
    canned.plan.server_count = 0;
    canned.plan.cluster = 0;
    ck_assert_unhealthy("managers: majority lost");
    ck_assert_uint_eq(picture->group_count, 1);
    ck_assert_uint_eq(picture->groups[0].can_lose, 0);
    /* The one that is left still knows which cluster it belongs to. */
    ck_assert_uint_eq(picture->cluster, CANNED_CLUSTER);
}

TEST(test_picture_names_a_map_that_did_not_come)
{
    canned.plan.map_problem = "no cluster is founded yet";
    canned.plan.server_count = 0;
    ck_assert_unhealthy("managers: no cluster is founded yet");
}

TEST(test_picture_believes_the_leader_of_the_highest_ballot)
{
    canned_say(&canned, S00, "leading", 7, 0, 121, 121);
    canned_say(&canned, S02, "leading", 6, 2, 119, 119);
    picture = canned_picture(&canned);
    const struct picture_group *group = &picture->groups[1];
    ck_assert(picture->healthy);
    ck_assert_uint_eq(group->leader, 0);
    ck_assert_uint_eq(group->leader_round, 7);
    ck_assert_int_eq(group->replicas[1].role, PICTURE_ROLE_LEADER);
}

TEST(test_picture_breaks_a_tie_of_rounds_by_replica)
{
    canned_say(&canned, S02, "leading", 4, 2, 120, 120);
    picture = canned_picture(&canned);
    ck_assert_uint_eq(picture->groups[1].leader, 2);
}

TEST(test_picture_shows_the_newest_ballot_also_without_its_leader)
{
    canned_silence(&canned, S01);
    canned_say(&canned, S02, "preparing", 9, 0, 120, 120);
    ck_assert_unhealthy("s0: no leader");
    ck_assert_uint_eq(picture->groups[1].leader_round, 9);
}

static void in_chain(int node, uint64_t whole)
{
    wire_figure_number(&canned.answers[node].figures, "chain.epoch", 4);
    wire_figure_number(&canned.answers[node].figures, "chain.whole", whole);
}

TEST(test_picture_of_a_chain_can_lose_all_but_one)
{
    in_chain(S00, 1);
    in_chain(S01, 1);
    in_chain(S02, 1);
    picture = canned_picture(&canned);
    ck_assert(picture->healthy);
    ck_assert_uint_eq(picture->groups[1].can_lose, 2);
    ck_assert_uint_eq(picture->groups[2].can_lose, 1);
}

TEST(test_picture_names_who_is_not_back_in_its_chain)
{
    in_chain(S00, 1);
    in_chain(S01, 1);
    in_chain(S02, 0);
    ck_assert_unhealthy("s0.2 is catching up to rejoin its chain");
    ck_assert_uint_eq(picture->groups[1].can_lose, 1);
    ck_assert(!picture->groups[1].majority_lost);
}

TEST(test_picture_counts_nobody_who_knows_only_an_older_chain)
{
    canned_say(&canned, S02, "leading", 3, 2, 119, 119);
    in_chain(S00, 1);
    in_chain(S01, 1);
    in_chain(S02, 1);
    picture = canned_picture(&canned);
    ck_assert_uint_eq(picture->groups[1].can_lose, 1);
}

static bool metrics_have(const char *text)
{
    struct wire_writer out = {0};
    render_metrics(picture, &out);
    bool found = memmem(out.data, out.size, text, strlen(text)) != NULL;
    wire_writer_free(&out);
    return found;
}

static void lose_the_map(void)
{
    canned.plan.map_problem = "they do not name the servers";
    canned.plan.server_count = 0;
    canned.plan.cluster = 0;
}

TEST(test_picture_takes_a_refused_key_for_no_outage)
{
    for (int node = S00; node <= S02; node++) {
        canned_silence(&canned, node);
        canned.answers[node].refusal = "does not list this key";
    }
    ck_assert_unhealthy("cannot see s0.0: it does not list this key");
    ck_assert_uint_eq(picture->trouble_count, 3);
    ck_assert(picture->groups[1].is_unseen && !picture->groups[1].majority_lost);
    ck_assert(metrics_have("problem=\"key_refused\"} 1"));
    ck_assert(!metrics_have("madkv_group_has_leader{group=\"s0\"}"));
    ck_assert(!metrics_have("madkv_up{group=\"s0\""));
    ck_assert(metrics_have("madkv_group_stopped{group=\"s1\"} 0"));
}

TEST(test_picture_sees_a_lost_majority_beside_a_refused_key)
{
    for (int node = S00; node <= S02; node++)
        canned_silence(&canned, node);
    canned.answers[S00].refusal = "requires a key";
    ck_assert_unhealthy("cannot see s0.0: it requires a key");
    ck_assert(metrics_have("madkv_group_stopped{group=\"s0\"} 1"));
}

TEST(test_picture_doubts_addresses_at_which_no_node_ever_answered)
{
    for (int node = 0; node < CANNED_NODES; node++)
        canned_silence(&canned, node);
    ck_assert_unhealthy("managers: majority lost");
    picture_free(&picture);
    lose_the_map();
    ck_assert_unhealthy("cannot see the cluster: wrong addresses, or all nodes are down");
    ck_assert(!picture->groups[0].majority_lost && !metrics_have("madkv_group_stopped{"));
}

TEST(test_picture_names_ports_for_peers_among_the_managers_addresses)
{
    for (int node = M0; node <= M2; node++)
        canned.answers[node].sender.role = WIRE_ROLE_ACCEPTOR;
    lose_the_map();
    ck_assert_unhealthy("cannot see the cluster: an address is that of m.0 for its peers");
}

TEST(test_picture_names_a_manager_of_another_cluster)
{
    wire_writer_clear(&canned.answers[M2].figures);
    wire_figure_number(&canned.answers[M2].figures, "map.cluster", 7);
    wire_figure_number(&canned.answers[M2].figures, "map.managers_version", 9);
    wire_figure_number(&canned.answers[M2].figures, "map.managers", 5);
    ck_assert_unhealthy("m.2: cluster 0000000000000007 answers there, not 00c0ffee12345678");
    ck_assert_int_eq(picture->groups[0].replicas[2].state, PICTURE_STRANGER);
    ck_assert_uint_eq(picture->groups[0].replica_count, 3);
}

TEST(test_picture_takes_no_answer_of_another_node)
{
    canned.answers[S10].sender.replica = 1;
    ck_assert_unhealthy("s1.0: s1.1 answers at its address");
    ck_assert_int_eq(picture->groups[2].replicas[0].state, PICTURE_STRANGER);
    ck_assert_uint_eq(picture->groups[2].replicas[0].figures.size, 0);
    ck_assert_uint_eq(picture->groups[2].can_lose, 0);
}

TEST(test_picture_takes_no_answer_of_another_cluster)
{
    canned.answers[S00].sender.cluster = 1;
    ck_assert_unhealthy("s0.0: cluster 0000000000000001 answers there, not 00c0ffee12345678");
}

TEST(test_picture_takes_no_answer_that_makes_no_sense)
{
    wire_write_raw(&canned.answers[M1].figures, span_text("\xc1garbage"));
    ck_assert_unhealthy("m.1: its answer makes no sense");
    ck_assert_int_eq(picture->groups[0].replicas[1].state, PICTURE_GARBLED);
}

TEST(test_picture_names_a_replica_that_does_not_hear_another_one)
{
    wire_figure_number(&canned.answers[S02].figures, "peer_0.silent_ms", PICTURE_SILENCE_MS - 1);
    wire_figure_number(&canned.answers[S02].figures, "peer_1.silent_ms", PICTURE_SILENCE_MS);
    ck_assert_unhealthy("s0.2 hears nothing from s0.1: see its log");
    ck_assert_uint_eq(picture->groups[1].can_lose, 1);
}

static void keep_keys(uint64_t count, uint64_t age_ms)
{
    struct wire_writer *figures = &canned.answers[S12].figures;
    wire_figure_number(figures, "deals.oldest_ms", age_ms);
    wire_figure_text(figures, "deals.oldest_key", "bob");
    wire_figure_number(figures, "deals.oldest_home", 0);
    wire_figure_number(figures, "deals.oldest_home_keys", count);
}

TEST(test_picture_names_keys_that_wait_for_a_partition_without_a_leader)
{
    keep_keys(2, 1000);
    canned_silence(&canned, S01);
    ck_assert_unhealthy("s0: no leader");
    ck_assert_str_eq(picture->troubles[picture->trouble_count - 1].text,
                     "s1: 2 keys wait for s0, which has no leader (first 'bob')");
}

TEST(test_picture_has_more_patience_with_a_partition_that_has_a_leader)
{
    keep_keys(1, WIRE_DEAL_STUCK_MS - 1);
    picture = canned_picture(&canned);
    ck_assert(picture->healthy);
    picture_free(&picture);
    canned_end(&canned);
    canned_begin(&canned);
    keep_keys(1, WIRE_DEAL_STUCK_MS);
    ck_assert_unhealthy("s1: 1 key waits for s0 ('bob')");
}

TEST(test_picture_does_not_count_on_a_replica_that_may_not_vote)
{
    canned_say(&canned, S02, "following", 4, 1, 0, 0);
    wire_figure_number(&canned.answers[S02].figures, "acceptor.admitted", 0);
    wire_figure_text(&canned.answers[S02].figures, "acceptor.standing", "reborn, waits");
    ck_assert_unhealthy("s0.2 may not vote yet: reborn, waits");
    ck_assert_uint_eq(picture->groups[1].can_lose, 0);
    ck_assert_uint_eq(picture->groups[1].up_count, 3);
    ck_assert_uint_eq(picture->groups[1].lag.value, 120);
}

/* The follower of s0 answers without its acceptor's figures. */
static void leave_acceptor_out(int node)
{
    struct wire_writer *figures = &canned.answers[node].figures;
    wire_writer_clear(figures);
    wire_figure_text(figures, "proposer.state", "following");
    wire_figure_number(figures, "applier.applied_slot", 120);
}

TEST(test_picture_neither_counts_on_a_late_acceptor_nor_counts_it_as_lost)
{
    picture = canned_picture(&canned);
    ck_assert(!picture_is_partial(picture));
    picture_free(&picture);
    leave_acceptor_out(S00);
    leave_acceptor_out(S02);
    picture = canned_picture(&canned);
    ck_assert(picture_is_partial(picture));
    ck_assert(picture->healthy);
    ck_assert_uint_eq(picture->groups[1].can_lose, 0);
    ck_assert_str_eq(picture_up_text(&picture->groups[1].replicas[2]), "BUSY");
}

TEST(test_picture_does_not_count_on_a_replica_with_a_full_disk)
{
    wire_figure_number(&canned.answers[S02].figures, "log.full", 1);
    ck_assert_unhealthy("s0.2 has no room left on its disk");
    ck_assert_uint_eq(picture->groups[1].can_lose, 0);
    ck_assert(!picture->groups[1].majority_lost);
}

static void say_electorate(int node, uint32_t number, uint8_t voters, uint8_t before)
{
    wire_figure_number(&canned.answers[node].figures, "acceptor.electorate", number);
    wire_figure_number(&canned.answers[node].figures, "acceptor.voters", voters);
    wire_figure_number(&canned.answers[node].figures, "acceptor.voters_before", before);
}

TEST(test_picture_of_a_growing_group_counts_only_its_voters)
{
    char text[CHANGE_TEXT_BYTES];
    wire_figure_number(&canned.answers[M0].figures, "map.wished_replicas", 3);
    canned_say(&canned, S00, "leading", 5, 0, 120, 120);
    canned_say(&canned, S01, "following", 5, 0, 20, 20);
    say_electorate(S00, 0, 1, 0);
    say_electorate(S01, 0, 1, 0);
    wire_figure_number(&canned.answers[S01].figures, "acceptor.catch_up_percent", 17);
    canned_silence(&canned, S02);
    picture = canned_picture(&canned);
    ck_assert_msg(picture->healthy, "%s", picture->reason);
    ck_assert_uint_eq(picture->groups[1].can_lose, 0);
    ck_assert_str_eq(change_text(&picture->groups[1], text),
                     "s0 grows from 1 to 3 replicas: s0.1 has 17 % of the log, and 1 more");
    ck_assert(!change_is_under_way(&picture->groups[2]));
}

TEST(test_picture_amid_a_change_can_lose_what_both_electorates_can)
{
    char text[CHANGE_TEXT_BYTES];
    wire_figure_number(&canned.answers[M0].figures, "map.wished_replicas", 3);
    say_electorate(S00, 0, 1, 0); /* it has not heard yet */
    say_electorate(S01, 1, 3, 1);
    say_electorate(S02, 1, 3, 1);
    picture = canned_picture(&canned);
    ck_assert_uint_eq(picture->groups[1].can_lose, 0);
    ck_assert_str_eq(change_text(&picture->groups[1], text), "s0 grows from 1 to 3 replicas: all have caught up");
}

TEST(test_picture_knows_of_managers_whose_address_was_not_given)
{
    canned.plan.addresses = canned.addresses + 2;
    canned.plan.manager_count = 1;
    canned.plan.server_count = 0;
    canned.plan.map_problem = "they do not name the servers";
    canned_say(&canned, M2, "following", 4, 1, 3, 3);
    canned.answers[M2].sender.replica = 0;
    picture = picture_new(&canned.plan, canned.answers + M2);
    ck_assert_str_eq(picture->reason, "m.1: its address was not given");
    ck_assert_uint_eq(picture->groups[0].replica_count, 3);
    ck_assert_int_eq(picture->groups[0].replicas[2].state, PICTURE_UNKNOWN);
}

TEST(test_picture_of_servers_alone_learns_the_factor_from_them)
{
    canned_silence(&canned, S00);
    canned.plan.addresses = canned.addresses + CANNED_MANAGERS;
    canned.plan.manager_count = 0;
    canned.plan.server_rf = 0;
    canned.plan.cluster = 0;
    picture = picture_new(&canned.plan, canned.answers + CANNED_MANAGERS);
    ck_assert_str_eq(picture->reason, "s0.0 does not answer");
    ck_assert_uint_eq(picture->group_count, 2);
    ck_assert_uint_eq(picture->groups[1].leader, 2);
    ck_assert_uint_eq(picture->cluster, CANNED_CLUSTER);
}

TEST(test_picture_of_servers_alone_that_are_all_silent)
{
    for (int node = 0; node < CANNED_NODES; node++)
        canned_silence(&canned, node);
    canned.plan.addresses = canned.addresses + CANNED_MANAGERS;
    canned.plan.manager_count = 0;
    canned.plan.server_count = 1;
    canned.plan.server_rf = 0;
    canned.plan.cluster = 0;
    picture = picture_new(&canned.plan, canned.answers + CANNED_MANAGERS);
    ck_assert_str_eq(picture->reason, "s0: majority lost");
    ck_assert_uint_eq(picture->cluster, 0);
}

TEST(test_picture_survives_figures_of_the_wrong_kind)
{
    struct wire_writer *figures = &canned.answers[S00].figures;
    wire_writer_clear(figures);
    wire_figure_number(figures, "proposer.state", 3);
    wire_figure_text(figures, "proposer.leader_round", "many");
    wire_figure_number(figures, "proposer.leader_replica", UINT64_MAX);
    wire_figure_text(figures, "applier.applied_slot", "");
    picture = canned_picture(&canned);
    ck_assert(picture->healthy);
    ck_assert_int_eq(picture->groups[1].replicas[0].role, PICTURE_ROLE_NONE);
    ck_assert(!picture->groups[1].replicas[0].applied.known);
    ck_assert_uint_eq(picture->groups[1].leader, 1);
}
