/* Full and nearly full disks. On some, the files that a replica has set aside leave no room for its
 * snapshot. It has to remove them, but not before a majority of the others can refill it. */
#include "tests/sim/sim_cluster.h"

void sim_room_fill(struct sim *sim, struct sim_node *node)
{
    bool only_low = sim_chance(sim, 400);
    if (sim_base_is_sorted(node->dir.base) && !node->disk_full && sim_chance(sim, 300)) {
        sim->happenings->disks_without_inodes++;
        sim_note(sim, "%-4s ******** its disk runs out of inodes", node->name);
        sim_base_set_space(node->dir.base, SIM_SPACE_NO_INODES);
    } else {
        sim->happenings->full_disks += !node->disk_full && !only_low;
        sim->happenings->low_disks += only_low;
        sim_node_set_full(sim, node, !only_low, true);
    }
}

void sim_room_crowd(struct sim *sim, struct sim_node *node)
{
    if (!sim_chance(sim, 700))
        return;
    sim_base_set_crowded(node->dir.base, true);
    sim_note(sim, "%-4s ******** its old files leave no room for a snapshot", node->name);
}

/* A peer may have lost its disk since it offered its state, so earlier disks count, too. */
static bool have_states(const struct sim *sim, const struct sim_node *node, int voters)
{
    const struct sim_node *peers = &sim->nodes[sim->groups[node->group_index].first_node];
    int count = 0;
    for (int i = 0; i < voters; i++)
        count += &peers[i] != node && peers[i].most_saved > node->dir.saved;
    return 2 * count > voters;
}

/* The replica may not have heard yet of a change that has just begun. */
static void check_refill(const struct sim *sim, const struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    const struct wire_electorate *electorate = &group->plan.electorate;
    if (!have_states(sim, node, electorate->voters) && !have_states(sim, node, electorate->before))
        sim_fail(sim, "node %d: removes old data, but no majority can refill it", node->index);
}

void sim_room_look(struct sim *sim, struct sim_node *node)
{
    if (!sim_base_take_made_room(node->dir.base))
        return;
    check_refill(sim, node);
    sim->happenings->old_files_removed++;
    sim_note(sim, "%-4s ******** removes its old files to make room for a snapshot", node->name);
}

bool sim_room_look_at_guest(struct sim *sim, struct sim_node *node)
{
    sim_room_look(sim, node);
    if (!sim_base_news(node->dir.base).is_discarded)
        return false;
    check_refill(sim, node);
    sim->happenings->bases_discarded++;
    return true;
}
