#include "tests/sim/sim_cluster.h"

#define BEGINS (4 * WIRE_SECOND) /* chains have formed, and their managers may remove members */
#define ANSWERED_WITHIN (8 * WIRE_SECOND) /* a call may need several detours, one after the other */

enum { MACHINES = 3 }; /* that may lose their link */

/* Returns -1 for the only replica of a group: it has no follower that could forward. */
static int machine_of(const struct sim *sim, int end)
{
    if (end >= SIM_NODES_MAX)
        return (end - SIM_NODES_MAX) % MACHINES;
    if (end >= sim->node_count || sim->groups[sim->nodes[end].group_index].plan.seats < MACHINES)
        return -1;
    return sim->nodes[end].replica;
}

static void cut(struct sim *sim)
{
    int one = (int)sim_below(sim, MACHINES), other = (one + 1) % MACHINES;
    sim->cut_scene.began = sim->now;
    sim->happenings->lasting_cuts++;
    sim_note(sim, "---- ******** machines %d and %d lose their link", one, other);
    for (int a = 0; a < SIM_ENDS_MAX; a++) {
        for (int b = 0; b < SIM_ENDS_MAX; b++) {
            if (machine_of(sim, a) == one && machine_of(sim, b) == other)
                sim->cut[a][b] = sim->cut[b][a] = true;
        }
    }
}

bool sim_links_look(struct sim *sim)
{
    struct sim_cut_scene *scene = &sim->cut_scene;
    if (sim->now >= sim->faults_end)
        return false;
    if (scene->began == 0) {
        if (sim->now >= BEGINS && sim_slow_is_settled(sim))
            cut(sim);
        return true;
    }
    for (int i = 0; i < sim->client_count; i++) {
        if (sim_client_longest_wait(sim, &sim->clients[i], scene->began) > ANSWERED_WITHIN)
            sim_fail(sim, "client %d: one cut link stops a call", i);
    }
    uint64_t changes = sim_slow_count_changes(sim);
    if (sim->now < scene->began + ANSWERED_WITHIN)
        scene->changes = changes;
    if (changes > scene->changes)
        sim_fail(sim, "leaders or members still change long after one link was cut");
    return true;
}

void sim_links_note_progress(const struct sim *sim, struct sim_client *client, wire_time now,
                             struct client_out *out)
{
    int end = SIM_NODES_MAX + client->index;
    for (int i = 0; i < sim->node_count; i++) {
        if (sim->nodes[i].alive &&
            wire_time_max(sim->busy_until[end][i], sim->busy_until[i][end]) > sim->now + WIRE_MS)
            client_core_note_progress(client->core, now, sim_endpoint_of(&sim->nodes[i]), out);
    }
}
