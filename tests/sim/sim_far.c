/* Replicas that are far from each other, with times for that distance (smr_timing_far).
 *
 * If nothing goes wrong but that leaders die, no leader may be replaced that lives: at the start of
 * a group, and after each death, the first candidate must win before the next one begins.
 *
 * There are no turns in three cases, and two may stand at the same time. Where a replica starts
 * late or again before there is a first leader, its turn comes later. Where a dead leader's process is back
 * before there is another one, followers go by its silence, which ends at random. And where a
 * leader dies before its first heartbeat has come, acceptors wait for it as for a candidate. */
#include "tests/sim/sim.h"

/* The first turns count from each replica's own start, and servers join one by one. Returns true
 * if all starts lie within the time that a turn has to spare. */
static bool has_started_as_whole(const struct sim *sim, const struct sim_cluster_group *group)
{
    const struct sim_weather *w = &sim->weather;
    const struct sim_node *nodes = &sim->nodes[group->first_node];
    wire_time spare = w->timing.turn - 3 * (w->distance + w->delay_max) - 2 * w->commit_max;
    for (int i = 0; i < group->plan.seats; i++) {
        for (int k = 0; k < group->plan.seats; k++) {
            if (nodes[i].serves_since > nodes[k].serves_since + spare)
                return false;
        }
    }
    return true;
}

/* QuePaxa's first bids begin when clients hedge, which they may do at several replicas at once. */
static bool have_several_bid(const struct sim *sim, const struct sim_cluster_group *group)
{
    const struct sim_node *nodes = &sim->nodes[group->first_node];
    int bidders = 0;
    for (int i = 0; i < group->plan.seats; i++)
        bidders += sim_node_is_quepaxa(sim, &nodes[i]) && nodes[i].alive &&
                   nodes[i].roles.proposer.ops != NULL &&
                   smr_group_proposer_counters(&nodes[i].roles)->bids > 0;
    return bidders > 1;
}

/* Returns true if a replica of QuePaxa has come back since the last death. The others may have
 * been bidding without a majority, and its own bid meets theirs. */
static bool has_bidder_returned(const struct sim *sim, const struct sim_cluster_group *group)
{
    const struct sim_node *nodes = &sim->nodes[group->first_node];
    bool has_returned = false;
    for (int i = 0; i < group->plan.seats; i++)
        has_returned |= nodes[i].serves_since > group->died_at;
    return has_returned && have_several_bid(sim, group);
}

/* Whether candidates had no turns after that reign. */
static bool is_contested(const struct sim *sim, const struct sim_cluster_group *group)
{
    const struct sim_reign *last = &group->reign;
    if (last->leader == NULL)
        return group->died_at != 0 || !has_started_as_whole(sim, group) ||
               have_several_bid(sim, group);
    return last->leader->alive || has_bidder_returned(sim, group) ||
           group->died_at < last->began + sim->weather.distance + WIRE_SECOND / 20;
}

/* It leads no more, but not for lack of a majority: a second death may do that. */
static bool is_deposed(const struct sim_reign *last)
{
    return last->leader != NULL && last->leader->alive && last->leader->life == last->life &&
           smr_group_proposer_counters(&last->leader->roles)->majority_lost == 0;
}

void sim_far_elected(struct sim *sim, const struct sim_node *node)
{
    struct sim_cluster_group *group = &sim->groups[node->group_index];
    struct sim_reign *last = &group->reign;
    if (sim->weather.distance == 0 || !sim->weather.deaths_only || sim->now >= sim->faults_end)
        return; /* healing may leave a leader deaf */
    if (is_deposed(last) && !last->contested)
        sim_fail(sim, "node %d takes over from node %d, which lives", node->index,
                 last->leader->index);
    *last = (struct sim_reign){.leader = node,
                               .life = node->life,
                               .began = sim->now,
                               .contested = is_contested(sim, group)};
}
