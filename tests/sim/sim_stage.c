/* Which links are cut: at random, or around a new leader. */
#include "tests/sim/sim.h"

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
}
