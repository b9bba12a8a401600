/* Disks that are lost: of which replica, when nobody misses it and when everybody does, and what its process
 * finds when it starts again. */
#include "tests/sim/sim_progress.h"

#include "wire/log/batch.h"

bool sim_node_is_admitted(const struct sim_node *node)
{
    struct wire_hard_state state;
    wire_slot highest;
    return node->dir.identity.cluster != 0 &&
           node->dir.log.ops->load(node->dir.log.self, &state, &highest) == WIRE_OK && state.admitted;
}

/* A damaged directory takes its next birth by itself (actors/node.c). An empty one gets it from its joiner; a
 * manager takes it for its first, and learns better from its peers. */
void sim_wipe(struct sim *sim, struct sim_node *node, bool damaged)
{
    assert(!sim_node_runs(node) && !node->is_back);
    const struct wire_identity old = node->dir.identity;
    struct wire_identity *identity = &node->dir.identity;
    bool learns_from_peers = node->group == WIRE_GROUP_MANAGERS && !damaged;
    uint32_t last = node->dir.disk.generation > old.birth.generation ? node->dir.disk.generation : old.birth.generation;
    sim->happenings->wiped_disks++;
    if (sim_node_is_chain(sim, node))
        sim_chain_note_wipe(sim, node);
    sim->happenings->damaged_states += damaged;
    sim->happenings->wiped_leaders += node->died_leading;
    sim->happenings->wiped_half_reborn += !sim_node_is_admitted(node) && last > 1;
    sim->groups[node->group_index].wiped = true;
    sim_disk_replace(sim, node, !damaged);
    node->disks++;
    if (node->life > 0) /* a seat that has had no process has forgotten no vote */
        node->dir.applied_at_wipe = sim->groups[node->group_index].agreement.applied;
    node->spoken_vote = 0;
    if (sim_chance(sim, 200))
        node->applier_slow_until = sim->now + (wire_time)sim_below(sim, 5 * WIRE_SECOND);
    if (damaged || !sim_node_is_managed(sim, node)) {
        *identity = old;
        identity->birth = (struct wire_birth){.generation = learns_from_peers ? 1 : last + 1,
                                              .nonce = 100 + (uint64_t)node->index + 1000 * node->disks};
        identity->cluster = sim_node_is_managed(sim, node) ? 0 : old.cluster;
        identity->start = damaged ? old.start : 0;
        identity->is_founder = false;
    }
    sim_note(sim, "%-4s ******** its disk %s", node->name,
             damaged ? "has lost what it promised" : "is empty");
}

bool sim_wipe_may(const struct sim *sim, const struct sim_node *node)
{
    const struct wire_birth disk = node->dir.identity.birth;
    bool has_disk = sim_node_is_in_use(sim, node) && !node->is_back && disk.generation != 0 &&
                    (!sim_node_is_managed(sim, node) || birth_equal(node->registered, disk));
    return has_disk && sim_survives(sim, &sim->groups[node->group_index], (struct sim_risk){.lost = 1U << node->replica});
}

bool sim_wipe_is_half_done(const struct sim *sim, const struct sim_node *node)
{
    bool done = sim_node_is_chain(sim, node) ? sim_chain_is_whole_member(sim, node)
                                             : sim_node_is_admitted(node);
    return sim_node_runs(node) && !done && node->disks > 0;
}

/* All that hold everything, and of the others some. */
static void doom_chain(struct sim *sim, struct sim_cluster_group *group)
{
    uint64_t others = wire_random_next(&sim->random), whole = 0;
    for (int i = 0; i < group->replica_count; i++) {
        const struct sim_node *node = &sim->nodes[group->first_node + i];
        whole |= (uint64_t)(node->is_back || sim_chain_is_whole_member(sim, node)) << i;
    }
    if (whole == 0)
        return; /* there is no chain yet */
    group->applied_at_doom = group->agreement.applied;
    group->doomed = true;
    sim->happenings->doomed_groups++;
    for (int i = 0; i < group->replica_count; i++) {
        struct sim_node *node = &sim->nodes[group->first_node + i];
        if (((whole | others) >> i & 1) == 0)
            continue;
        sim_fault_crash(sim, node, "crashes, and so do all that hold everything");
        if (node->is_back)
            sim_disk_exchange(sim, node);
        sim_directory_free(&node->kept);
        sim_wipe(sim, node, false);
        node->doomed = true;
    }
}

void sim_wipe_too_many(struct sim *sim, struct sim_cluster_group *group)
{
    const struct sim_node *any = &sim->nodes[group->first_node];
    bool is_managed = sim_node_is_managed(sim, any);
    if (is_managed ? sim->admin.changes_replicas || !sim_group_is_in_use(group) : group->replica_count == 1 || sim->admin.changes_managers)
        return;
    if (group->protocol == WIRE_PROTOCOL_CHAIN) {
        doom_chain(sim, group);
        return;
    }
    int lost = group->replica_count / 2 + 1;
    int first = (int)sim_below(sim, (uint64_t)group->replica_count);
    for (int i = 0; i < group->replica_count; i++) {
        const struct sim_node *node = &sim->nodes[group->first_node + i];
        if (node->life == 0 || node->is_back || !sim_node_is_admitted(node))
            return; /* one that never voted would be right to do so */
    }
    group->doomed = true;
    sim->happenings->doomed_groups++;
    for (int i = 0; i < lost; i++) {
        struct sim_node *node =
            &sim->nodes[group->first_node + (first + i) % group->replica_count];
        sim_fault_crash(sim, node, "crashes, and so do too many");
        sim_directory_free(&node->kept);
        sim_wipe(sim, node, false);
        node->doomed = true;
    }
}

/* The managers may remove a chain's other members just as one loses its disk. */
/* A member that had just joined may get the last slots from messages that were under way when the others lost their disks. */
static bool has_saved_chain(const struct sim *sim, const struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    return sim_chain_is_whole_member(sim, node) && !node->doomed && node->dir.durable_chosen >= group->applied_at_doom;
}

bool sim_group_is_lost(const struct sim *sim, const struct sim_cluster_group *group)
{
    bool has_whole = group->chain.count == 0, is_doomed = group->doomed;
    for (int i = 0; i < group->replica_count; i++) {
        const struct sim_node *node = &sim->nodes[group->first_node + i];
        has_whole |= sim_chain_is_whole_member(sim, node) && !node->dir.base_damaged;
        is_doomed &= !has_saved_chain(sim, node);
    }
    return group->stage != WIRE_STAGE_ABSENT && (is_doomed || !has_whole);
}

void sim_wipe_check_stopped(struct sim *sim, const struct sim_cluster_group *group)
{
    const struct sim_node *nodes = &sim->nodes[group->first_node];
    if (group->protocol == WIRE_PROTOCOL_CHAIN && group->replica_count > 1) {
        sim->happenings->chains_lost++;
        if (!sim_chain_is_silent(sim, group))
            sim_fail(sim, "the chain of %s answers, but nobody holds everything any more", nodes->name);
        return;
    }
    for (int i = 0; i < group->replica_count; i++) {
        if (nodes[i].doomed && sim_node_is_admitted(&nodes[i]))
            sim_fail(sim, "%s votes afresh, but a majority of its group has forgotten", nodes[i].name);
    }
}

static bool has_valid_disk(const struct sim *sim, const struct sim_node *node)
{
    return node->kept.log.ops != NULL && sim_has_managers(sim) &&
           (node->group == WIRE_GROUP_MANAGERS || birth_equal(node->registered, node->kept.identity.birth));
}

bool sim_wipe_undo(struct sim *sim, struct sim_cluster_group *group)
{
    struct sim_node *nodes = &sim->nodes[group->first_node];
    bool can = group->doomed;
    for (int i = 0; i < group->replica_count; i++)
        can &= !nodes[i].doomed || has_valid_disk(sim, &nodes[i]);
    for (int i = 0; i < group->replica_count && can; i++) {
        if (!nodes[i].doomed)
            continue;
        sim_machine_switch_off(sim, &nodes[i], "is switched off: its lost disk was found");
        sim_disk_exchange(sim, &nodes[i]);
        sim_directory_free(&nodes[i].kept);
        nodes[i].is_back = nodes[i].doomed = false;
        nodes[i].start_at = 0;
    }
    sim->happenings->lost_disks_found += can;
    group->doomed &= !can;
    return can;
}
