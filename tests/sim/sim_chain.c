/* What the simulator knows of chains: when one is led, when one is whole again, and the fault that hurts them
 * most, a server that cannot speak with the managers. */
#include "tests/sim/sim_cluster.h"

#include "manager/oracle.h"
#include "smr/chain/forwarder.h"

/* Every replica is a member, holds everything and answers reads. */
bool sim_chain_is_whole(const struct sim *sim, const struct sim_cluster_group *group)
{
    for (int i = 0; i < group->plan.wish; i++) {
        const struct sim_node *node = &sim->nodes[group->first_node + i];
        if (!node->alive || !smr_forwarder_serves(node->roles.proposer,
                                                  sim_clock_now(&node->clock, sim->now)))
            return false;
    }
    return true;
}

/* --- disks that were lost ------------------------------------------------------------------------------ */

/* The member that this replica is on the disk it has now, or NULL. */
static const struct wire_chain_member *member_of(const struct sim *sim, const struct sim_node *node)
{
    const struct wire_chain *chain = &sim->groups[node->group_index].chain;
    int place = wire_chain_place(chain, node->replica);
    if (place < 0 || !birth_equal(chain->members[place].birth, node->dir.identity.birth))
        return NULL;
    return &chain->members[place];
}

bool sim_chain_is_whole_member(const struct sim *sim, const struct sim_node *node)
{
    const struct wire_chain_member *member = member_of(sim, node);
    return member != NULL && member->whole;
}

bool sim_chain_is_silent(const struct sim *sim, const struct sim_cluster_group *group)
{
    for (int i = 0; i < group->replica_count; i++) {
        const struct sim_node *node = &sim->nodes[group->first_node + i];
        if (node->alive && smr_forwarder_serves(node->roles.proposer,
                                                sim_clock_now(&node->clock, sim->now)))
            return false;
    }
    return true;
}

void sim_chain_note_wipe(struct sim *sim, const struct sim_node *node)
{
    const struct wire_chain_member *member = member_of(sim, node);
    sim->happenings->chain_disks_wiped++;
    sim->happenings->chain_members_wiped += member != NULL && member->whole;
    sim->happenings->chain_joiners_wiped += node->disks > 0 && (member == NULL || !member->whole);
}

/* --- the network ---------------------------------------------------------------------------------------- */

void sim_chain_cut_from_managers(struct sim *sim, const struct sim_node *lone)
{
    if (!sim_node_is_managed(sim, lone))
        return;
    unsigned how = 1 + (unsigned)sim_below(sim, 3);
    sim->happenings->manager_cuts++;
    sim_note(sim, "%-4s ******** is cut off from the managers", lone->name);
    for (int m = 0; m < sim->groups[0].replica_count; m++) {
        sim->cut[lone->index][m] |= (how & 1) != 0;
        sim->cut[m][lone->index] |= (how & 2) != 0;
    }
}

void sim_chain_collect(struct sim_happenings *happenings, const struct oracle_counters *counters)
{
    happenings->oracle_terms += counters->terms;
    happenings->oracle_pulses += counters->pulses;
    happenings->oracle_formed += counters->chains_formed;
    happenings->oracle_cut += counters->members_cut;
    happenings->oracle_left += counters->members_left;
    happenings->oracle_ended += counters->members_ended;
    happenings->oracle_avoided += counters->members_avoided;
    happenings->oracle_joined += counters->members_joined;
    happenings->oracle_whole += counters->members_whole;
    happenings->oracle_kept += counters->answers_kept;
    happenings->oracle_all_silent += counters->all_silent;
}
