/* Whether a group can survive, by the simulator's own record of disks and of the managers' log. */
#include "tests/sim/sim_progress.h"

/* A seat's first disk has forgotten nothing. But the first managers have to admit each other. */
static bool is_sound(const struct sim_cluster_group *group, const struct sim_node *node)
{
    bool needs_peers = node->group == WIRE_GROUP_MANAGERS &&
                       node->replica < wire_electorate_seats(&group->plan.electorate);
    return !node->is_back && !node->is_unhealed && !node->dir.damaged && !node->dir.base_damaged &&
           (sim_node_is_admitted(node) || (node->disks == 0 && !needs_peers));
}

/* An electorate without voters does not exist, and needs nothing. */
static bool has_majority(unsigned sound, uint8_t voters)
{
    return voters == 0 || __builtin_popcount(sound & ((1U << voters) - 1)) > voters / 2;
}

static bool can_elect(unsigned sound, const struct wire_electorate *electorate)
{
    return has_majority(sound, electorate->voters) && has_majority(sound, electorate->before);
}

/* Returns the newest electorate that one of these disks has stored. */
static struct wire_electorate newest_stored(const struct sim_node *nodes, unsigned disks)
{
    struct wire_electorate newest = {0};
    for (; disks != 0; disks &= disks - 1) {
        const struct smr_log log = nodes[__builtin_ctz(disks)].dir.log;
        struct wire_hard_state state = {0};
        wire_slot highest;
        log.ops->load(log.self, &state, &highest);
        if (wire_electorate_stamp(&state.electorate) > wire_electorate_stamp(&newest))
            newest = state.electorate;
    }
    return newest;
}

bool sim_survives(const struct sim *sim, const struct sim_cluster_group *group,
                  struct sim_risk risk)
{
    const struct sim_node *nodes = &sim->nodes[group->first_node];
    unsigned sound = 0, whole = 0;
    for (int i = 0; i < group->replica_count; i++) {
        sound |= (unsigned)is_sound(group, &nodes[i]) << i;
        whole |= (unsigned)sim_chain_is_whole_member(sim, &nodes[i]) << i;
    }
    sound &= ~risk.lost;
    if (group->protocol == WIRE_PROTOCOL_CHAIN)
        return (sound & whole) != 0;
    /* Servers ask the managers whether a change is settled. The managers have only their disks. */
    const struct wire_electorate known =
        group->group == WIRE_GROUP_MANAGERS
            ? newest_stored(nodes, sound & ((1U << group->plan.seats) - 1))
            : group->plan.electorate;
    return can_elect(sound, &group->plan.electorate) && can_elect(sound, &known) &&
           has_majority(sound, group->plan.wish) && has_majority(sound, sim_wish_for(sim, group)) &&
           has_majority(sound, risk.wish);
}
