/* Which links are cut, and failures that are staged: what happens next depends on who leads.
 *
 * Figure 8 of the Raft paper, among five replicas, with --fault figure_8. Each leader is cut off or
 * dies before its own first entry is on a majority:
 *
 *   1  The leader and one follower are cut off from the others. What clients write is on these two
 *      alone; then the leader dies.
 *   2  One of the three others is elected, and cut off before it has said a word: so it has an
 *      entry of its own term in the place of the lost writes. It dies.
 *   3  The follower of scene 1 is connected again and elected, since its log is the newest. It puts
 *      the old writes on a majority. Its own entries get lost on the way. Whoever counts replicas
 *      for an entry of an older term calls the writes committed now, and tells the clients.
 *   4  It dies before it tells the others, and the leader of scene 2 returns. The last entry of its
 *      log is of a later term than those writes, so it is elected, and puts its own entry in their
 *      place. */
#include "smr/group.h"
#include "tests/sim/sim.h"

enum { SCENE_ALONE = 1, SCENE_SECOND, SCENE_THIRD, SCENE_RETURN };

#define SCENE_TIME (500 * WIRE_MS) /* for clients to write something */
#define WORD_TIME                                                                                  \
    (50 * WIRE_MS) /* for old entries to get around, and not yet for the next heartbeat */

/* --- links ---------------------------------------------------------------------------------- */

void sim_cut_in_two(struct sim *sim, bool one_way)
{
    uint64_t side = wire_random_next(&sim->random);
    sim_note(sim, "---- ******** the network is cut in two%s", one_way ? ", one way" : "");
    for (int a = 0; a < SIM_ENDS_MAX; a++) {
        for (int b = 0; b < SIM_ENDS_MAX; b++) {
            bool left = (side >> a & 1) != 0, right = (side >> b & 1) != 0;
            bool clients = a >= SIM_NODES_MAX || b >= SIM_NODES_MAX;
            sim->cut[a][b] = !clients && (one_way ? left && !right : left != right);
        }
    }
}

bool sim_cut_to_ring(struct sim *sim, const struct sim_cluster_group *group)
{
    int count = group->replica_count;
    if (count < 3)
        return false;
    sim->happenings->ring_cuts++;
    sim_note(sim, "%-4s ******** its group sees its neighbours only",
             sim->nodes[group->first_node].name);
    int first = (int)sim_below(sim, (uint64_t)count);
    for (int i = 0; i < count; i++) {
        for (int k = 0; k < count; k++) {
            int apart = i < k ? k - i : i - k;
            bool neighbours = apart <= 1 || (count > 3 && apart == count - 1);
            int a = group->first_node + (first + i) % count;
            int b = group->first_node + (first + k) % count;
            sim->cut[a][b] |= !neighbours;
        }
    }
    return true;
}

void sim_clog_links(struct sim *sim)
{
    unsigned share = 100 + (unsigned)sim_below(sim, 600);
    sim->happenings->clogs++;
    sim_note(sim, "---- ******** %u in 1000 links are clogged", share);
    for (int a = 0; a < SIM_ENDS_MAX; a++) {
        for (int b = 0; b < SIM_ENDS_MAX; b++) {
            wire_time until = sim->now + (wire_time)sim_below(sim, 4 * WIRE_SECOND);
            if (sim_chance(sim, share))
                sim->clogged_until[a][b] = until < sim->faults_end ? until : sim->faults_end;
        }
    }
}

static void cut_link(struct sim *sim, int a, int b, bool cut)
{
    sim->cut[a][b] = sim->cut[b][a] = cut;
}

/* --- figure 8 ------------------------------------------------------------------------------- */

static void cut_from_all_but(struct sim *sim, int lone, int friend)
{
    for (int other = 0; other < sim->node_count; other++) {
        if (other != lone && other != friend)
            cut_link(sim, lone, other, true);
    }
}

/* The managers of a chain come first among the nodes, and have no part in the scenes. */
static int first_server(const struct sim *sim)
{
    return sim->groups[sim->group_count - 1].first_node;
}

static int find_leader(const struct sim *sim)
{
    int leader = first_server(sim);
    while (leader < sim->node_count - 1 && !smr_group_leads(&sim->nodes[leader].roles))
        leader++;
    return leader;
}

static void begin_alone(struct sim *sim)
{
    int leader = find_leader(sim);
    int follower = leader + 1 < sim->node_count ? leader + 1 : first_server(sim);
    sim_note(sim, "---- ******** %s and %s are cut off from the others", sim->nodes[leader].name,
             sim->nodes[follower].name);
    cut_from_all_but(sim, leader, follower);
    cut_from_all_but(sim, follower, leader);
    sim->cast[0] = follower;
    sim->cast[1] = leader;
}

/* The second leader is gone; whoever was cut off with the first one is back. */
static void bring_back_the_follower(struct sim *sim)
{
    sim_fault_crash(sim, &sim->nodes[sim->cast[1]], "dies, cut off");
    sim_note(sim, "---- ******** %s is connected again", sim->nodes[sim->cast[0]].name);
    memset(sim->cut, 0, sizeof sim->cut);
}

static void bring_back_the_second(struct sim *sim)
{
    sim_fault_crash(sim, &sim->nodes[sim->cast[0]], "dies");
    sim_note(sim, "%-4s ******** starts again", sim->nodes[sim->cast[1]].name);
    sim_node_start(sim, &sim->nodes[sim->cast[1]]);
}

void sim_stage_next(struct sim *sim)
{
    sim->stage++;
    switch (sim->stage) {
    case SCENE_ALONE:
        begin_alone(sim);
        sim_fault_stage_after(sim, SCENE_TIME);
        break;
    case SCENE_SECOND: /* the others elect somebody: sim_stage_elected goes on */
        sim_fault_crash(sim, &sim->nodes[sim->cast[1]], "dies");
        break;
    case SCENE_THIRD: /* likewise */
        bring_back_the_follower(sim);
        break;
    default:
        bring_back_the_second(sim);
        break;
    }
}

bool sim_stage_loses(const struct sim *sim, const struct wire_message *message)
{
    return sim->stage == SCENE_THIRD && message->type == WIRE_MESSAGE_APPEND &&
           ballot_equal(message->append.entry, message->append.ballot);
}

/* --- leaders -------------------------------------------------------------------------------- */

static void cut_off_new_leader(struct sim *sim, const struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    for (int i = 0; i < group->replica_count; i++) {
        int other = group->first_node + i;
        if (other != node->index && sim_chance(sim, 600))
            cut_link(sim, node->index, other, true);
    }
    sim_fault_calm_after(sim, 50 * WIRE_MS + (wire_time)sim_below(sim, 500 * WIRE_MS));
}

static void stall_new_leader(struct sim *sim, struct sim_node *node)
{
    wire_time until = sim->now + (wire_time)sim_below(sim, 500 * WIRE_MS);
    sim->happenings->leaders_hunted++;
    sim_note(sim, "%-4s ******** stands still, since it leads", node->name);
    node->paused_until = wire_time_max(node->paused_until, wire_time_min(until, sim->faults_end));
}

void sim_stage_elected(struct sim *sim, const struct sim_node *node)
{
    sim_far_elected(sim, node);
    if (sim->now >= sim->faults_end)
        return;
    if (sim->weather.hunts_leaders && sim_node_is_quepaxa(sim, node))
        stall_new_leader(sim, &sim->nodes[node->index]);
    if (sim->weather.short_reigns)
        cut_off_new_leader(sim, node);
    if (sim->stage == SCENE_SECOND) {
        sim_note(sim, "%-4s ******** is cut off", node->name);
        cut_from_all_but(sim, node->index, node->index);
        sim->cast[1] = node->index;
    } else if (sim->stage == SCENE_THIRD) {
        sim->cast[0] = node->index; /* of Raft the same one */
        if (sim->raft)
            sim_note(sim, "---- ******** the network loses all entries of the new term");
    }
    if (sim->stage == SCENE_SECOND || sim->stage == SCENE_THIRD)
        sim_fault_stage_after(sim, sim->stage == SCENE_SECOND ? SCENE_TIME : WORD_TIME);
}
