/* Records that a disk does not give back as they were written. */
#include <inttypes.h>

#include "tests/sim/sim.h"

/* One record of one replica that is down, at most once a life and never where there is no peer:
 * more may lose what a majority had, and nobody could say so. */
void sim_damage_record(struct sim *sim, struct sim_node *node)
{
    wire_slot highest;
    struct wire_hard_state state;
    struct smr_log_entry entry;
    for (int i = 0; i < sim->node_count && sim_node_runs(node); i++)
        node = &sim->nodes[(node->index + 1) % sim->node_count];
    if (sim_node_runs(node) || sim->damaged || !sim_wipe_may(sim, node) ||
        node->dir.log.ops->load(node->dir.log.self, &state, &highest) != WIRE_OK || highest == 0)
        return;
    /* Checkpoints have often cut all slots but the last few. */
    wire_slot slot = highest - sim_below(sim, highest > 8 && sim_chance(sim, 500) ? 8 : highest);
    if (node->dir.log.ops->read(node->dir.log.self, slot, &entry) != WIRE_OK)
        return;
    buf_unref(&entry.batch);
    smr_memory_log_damage(node->dir.log, slot);
    sim->happenings->damaged_records++;
    sim->happenings->chain_records_damaged += sim_node_is_chain(sim, node);
    sim->damaged = node->dir.damaged = true;
    sim_note(sim, "%-4s ******** its record of slot %" PRIu64 " is damaged", node->name, slot);
}

/* A record of a base, which is found when it is read; or the index above it, which is found when
 * all pairs are compared. Enough others in the group must have a state, as for a wipe. What a
 * member of a chain holds nobody else may have by then, so there it is found at once, or when the
 * process starts. */
void sim_damage_base(struct sim *sim, struct sim_node *node)
{
    bool chain = sim_node_is_chain(sim, node);
    unsigned place =
        (chain && !node->alive) || sim_chance(sim, 200) ? 1000 : (unsigned)sim_below(sim, 1000);
    bool hides =
        !chain && place < 1000 && sim_chance(sim, 400) && !sim_base_is_sorted(node->dir.base);
    if (node->dir.damaged || node->dir.base_damaged || !sim_wipe_may(sim, node) ||
        !sim_base_damage(node->dir.base, place, hides))
        return;
    if (chain && node->alive)
        node->dir.base.ops->lose(node->dir.base.self, "found at once");
    sim->happenings->damaged_bases++;
    sim->happenings->hidden_pairs += hides;
    node->dir.base_damaged = true;
    sim_note(sim, "%-4s ******** a record of its base is %s", node->name,
             hides ? "hidden" : "damaged");
}

/* A peer may have lost its disk since it offered its state, so earlier disks count, too. */
static int count_newer(const struct sim *sim, const struct sim_node *node, int voters)
{
    const struct sim_node *peers = &sim->nodes[sim->groups[node->group_index].first_node];
    int newer = 0;
    for (int i = 0; i < voters; i++)
        newer += &peers[i] != node && peers[i].most_saved > node->dir.saved;
    return newer;
}

/* The checkpointer may not have heard yet of a change that has just begun. */
void sim_note_discarded_base(struct sim *sim, struct sim_node *node)
{
    int voters = node->put_state.electorate.voters;
    int before = node->put_state.electorate.before;
    if (voters == 0)
        voters = node->dir.identity.replica_count;
    int newer = count_newer(sim, node, voters);
    if (2 * newer <= voters && 2 * count_newer(sim, node, before) <= before)
        sim_fail(sim, "node %d: discards its state, but only %d of %d replicas have a newer one",
                 node->index, newer, voters);
    sim->happenings->bases_discarded++;
    node->dir.base_damaged = true;
    sim_note(sim, "%-4s ******** discards its state to make room for a snapshot", node->name);
}
