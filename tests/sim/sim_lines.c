/* What nodes learn of each other's processes by their connections: clients, that a node has ended;
 * and proposers, that a peer has, since its machine refuses connections then. In some lives
 * proposers are told lies, too, until faults end: nothing but their haste may depend on it. Where
 * leases end between two heartbeats, each lie may cost a leader its place. */
#include "tests/sim/sim.h"

static void tell_later(struct sim *sim, const struct sim_node *node, const struct sim_node *peer,
                       wire_time after)
{
    sim_schedule(sim, sim->now + after,
                 (struct sim_event){.kind = SIM_LINE,
                                    .node = node->index,
                                    .client = -1,
                                    .life = node->life,
                                    .peer = peer->index});
}

/* The end of the connection arrives behind what was sent before, and then another one is tried. */
static void tell_peers(struct sim *sim, const struct sim_node *about, wire_time soonest,
                       wire_time latest)
{
    wire_time takes = 3 * sim->weather.distance;
    const struct sim_cluster_group *group = &sim->groups[about->group_index];
    for (int i = group->first_node; i < group->first_node + group->replica_count; i++) {
        if (i != about->index && sim->nodes[i].alive)
            tell_later(sim, &sim->nodes[i], about,
                       takes + soonest + (wire_time)sim_below(sim, (uint64_t)(latest - soonest)));
    }
}

void sim_lines_end(struct sim *sim, const struct sim_node *node)
{
    for (int i = 0; i < sim->client_count; i++) {
        sim_schedule(sim, sim->now + (wire_time)sim_below(sim, 5000),
                     (struct sim_event){.kind = SIM_CLIENT_LOST,
                                        .node = node->index,
                                        .client = i,
                                        .from = sim_endpoint_of(node),
                                        .life = sim->clients[i].life});
    }
    tell_peers(sim, node, WIRE_MS, 20 * WIRE_MS);
}

void sim_lines_begin(struct sim *sim, const struct sim_node *node)
{
    tell_peers(sim, node, 10 * WIRE_MS, 200 * WIRE_MS);
}

static void lie_later(struct sim *sim)
{
    if (sim->weather.lie_gap > 0)
        sim_schedule(sim,
                     sim->now + 1 + (wire_time)sim_below(sim, (uint64_t)(2 * sim->weather.lie_gap)),
                     (struct sim_event){.kind = SIM_LINE, .node = -1, .client = -1});
}

void sim_lines_lie(struct sim *sim)
{
    sim->happenings->lying_lives += sim->weather.lie_gap > 0;
    lie_later(sim);
}

static void tell_truth(struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++)
        tell_peers(sim, &sim->nodes[i], WIRE_MS, 20 * WIRE_MS);
}

static void lie(struct sim *sim)
{
    if (sim->now >= sim->faults_end) {
        tell_truth(sim);
        return;
    }
    struct sim_node *node = &sim->nodes[sim_below(sim, (uint64_t)sim->node_count)];
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    int peer = group->first_node + (int)sim_below(sim, (uint64_t)group->replica_count);
    lie_later(sim);
    if (peer == node->index || !node->alive || sim->now < node->paused_until)
        return;
    sim->happenings->lies++;
    sim_node_hear_line(sim, node, sim->nodes[peer].replica, sim_chance(sim, 300));
}

void sim_lines_event(struct sim *sim, const struct sim_event *event)
{
    if (event->node < 0) {
        lie(sim);
        return;
    }
    struct sim_node *node = &sim->nodes[event->node];
    const struct sim_node *peer = &sim->nodes[event->peer];
    if (!node->alive || event->life != node->life)
        return;
    if (sim->now < node->paused_until)
        tell_later(sim, node, peer, node->paused_until - sim->now);
    else if (!sim->cut[node->index][peer->index] &&
             !sim->cut[peer->index][node->index]) /* else nothing is heard */
        sim_node_hear_line(sim, node, peer->replica, peer->alive);
}
