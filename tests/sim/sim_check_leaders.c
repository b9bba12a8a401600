/* Checks that a group replaces a dead or stalled leader in time (sim_check.h). */
#include "tests/sim/sim_cluster.h"

#include "smr/keeper/keeper.h"
#include "smr/proposer/proposer.h"

/* Returns true if the node's promise lets it follow that leader. Raft compares only terms, since the node may have voted
 * for a rival. MultiPaxos allows a lower promise, since a heartbeat raises none. */
static bool is_bound(const struct sim_cluster_group *group, const struct sim_node *node,
                     struct wire_ballot leader)
{
    struct wire_ballot promised =
        node->alive ? smr_keeper_promised(node->roles.acceptor) : node->dir.durable_promise;
    bool votes = node->alive && smr_keeper_votes(node->roles.acceptor);
    if (group->protocol == WIRE_PROTOCOL_RAFT)
        return promised.round == leader.round;
    return ballot_equal(promised, leader) || (votes && ballot_less(promised, leader));
}

/* Returns true if a replica leads in the ballot that binds a majority. A deposed leader does not count, even before it has heard of that. */
bool sim_check_has_leader(const struct sim *sim, const struct sim_cluster_group *group)
{
    const struct sim_node *nodes = &sim->nodes[group->first_node];
    if (group->protocol == WIRE_PROTOCOL_QUEPAXA)
        return sim_quepaxa_has_leader(sim, group);
    for (int i = 0; i < group->replica_count; i++) {
        int bound = 0;
        if (!sim_node_leads(&nodes[i]))
            continue;
        struct wire_ballot ballot = smr_proposer_ballot(nodes[i].roles.proposer);
        int voters = sim_voters(sim, group, ballot.round);
        for (int k = 0; k < voters; k++)
            bound += (nodes[k].alive || nodes[k].rests) && is_bound(group, &nodes[k], ballot);
        if (bound > voters / 2)
            return true;
    }
    return false;
}

/* QuePaxa decides slots without a leader, until a replica has won four in a row, with three round trips each. */
static wire_time wins_max(const struct sim *sim)
{
    return sim->quepaxa ? 2 * (sim->weather.distance + sim->weather.delay_max) * 4 * 3 : 0;
}

/* Followers bear a silence of silence_max at most, and a first campaign may come to nothing. In Raft it may split the
 * votes, and takes its time. */
wire_time sim_check_leaderless_max(const struct sim *sim)
{
    return sim->weather.timing.silence_max + (sim->raft ? 5 : 1) * sim->weather.timing.ask +
           wins_max(sim);
}

wire_time sim_check_stalled_max(const struct sim *sim)
{
    return 3 * sim->weather.timing.silence_min + wins_max(sim);
}

/* Records what sim_check_resumed compares with. */
void sim_check_note_stall(const struct sim *sim, struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    node->applied_then = group->agreement.applied;
    for (int i = 0; i < group->replica_count; i++) {
        const struct sim_node *other = &sim->nodes[group->first_node + i];
        bool votes =
            other != node && other->alive && smr_keeper_votes(other->roles.acceptor) &&
            smr_keeper_chosen(other->roles.acceptor) + WIRE_AHEAD_SLOTS >
                group->agreement.applied &&
            (other->stalled_until == 0 || sim->now > other->stalled_until + 7 * WIRE_SECOND);
        node->voters_then[i] = votes ? other->life : 0;
    }
}

/* Returns true if a majority without the node has run and could vote since the node's disk began to stall. A replica
 * is missing meanwhile if it is too far behind to accept a slot, or if its own disk has stalled lately. */
static bool others_could_elect(const struct sim *sim, const struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    int voters = 0;
    for (int i = 0; i < group->replica_count; i++) {
        const struct sim_node *other = &sim->nodes[group->first_node + i];
        voters += other->alive && other->life == node->voters_then[i];
    }
    return voters > group->replica_count / 2;
}

/* A group without calls rests, and needs longer to notice a stalled disk (smr/lag/lag.h). No call waits meanwhile. */
static bool lacks_calls(const struct sim *sim, const struct sim_cluster_group *group)
{
    return group->called_at == 0 || sim->now - group->called_at > 3 * WIRE_SECOND;
}

void sim_check_note_call(const struct sim *sim, struct sim_cluster_group *group,
                         const struct wire_message *message)
{
    if (message->type != WIRE_MESSAGE_REQUEST || message->request.kind >= WIRE_CALL_LEADER)
        return; /* a question about the leader or the topology wakes no group */
    if (lacks_calls(sim, group))
        group->woken_at = sim->now;
    group->called_at = sim->now;
}

/* Returns true if a replica with a recent stall of its own has won an election after the node. Such a replica can win a
 * split vote, but still judges itself slow, and so hands over again. */
static bool has_slow_successor(const struct sim *sim, const struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    for (int i = 0; i < group->replica_count; i++) {
        const struct sim_node *other = &sim->nodes[group->first_node + i];
        if (other->stalled_until != 0 && node->voters_then[i] == 0 &&
            ballot_less(node->elected, other->elected))
            return true;
    }
    return false;
}

/* If nothing else is wrong, another replica must lead, and more slots must be applied. */
static void check_successor(struct sim *sim, const struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    if (!node->committing || sim->now >= sim->faults_end || group->doomed)
        return; /* the disk is well again, or too many lost theirs */
    if (!others_could_elect(sim, node))
        return;
    if (sim_node_leads(node) ||
        !(sim_check_has_leader(sim, group) || has_slow_successor(sim, node)))
        sim_fail(sim, "node %d: its disk stalls, and nobody else leads in time", node->index);
    if (group->agreement.applied <= node->applied_then)
        sim_fail(sim, "node %d: its disk stalls, and nothing is applied in time", node->index);
    sim->happenings->stalled_leaders_replaced++;
}

wire_time sim_check_resumed(struct sim *sim, const struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    wire_time awake = lacks_calls(sim, group) ? 0 : sim->now - group->woken_at;
    if (awake < sim_check_stalled_max(sim))
        return sim_check_stalled_max(sim) - awake;
    check_successor(sim, node);
    return 0;
}

/* A dead leader must have a successor, unless another replica of its group has died since. */
void sim_check_replaced(struct sim *sim, const struct sim_node *node, wire_time died)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    if (group->died_at != died || sim->now >= sim->faults_end)
        return;
    if (!sim_check_has_leader(sim, group))
        sim_fail(sim, "node %d led and died, and nobody else leads in time", node->index);
    sim->happenings->dead_leaders_replaced++;
}
