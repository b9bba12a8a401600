/* Lives that end with a bare majority. When faults end, as many replicas of a group stay down as it
 * can spare, until all calls are answered. A group that stops until a spare replica's message wakes
 * it hangs here, and nowhere else. */
#include "tests/sim/sim_cluster.h"

#include "wire/log/feature.h"
#include "wire/base/figures.h"

static bool is_sound(const struct sim_node *node)
{
    return !node->rests && !node->is_back && !node->dir.damaged && !node->dir.base_damaged &&
           !node->dir.base_lost && sim_node_is_admitted(node);
}

/* Servers ask the managers whether a change is settled. Managers without a leader have nobody to ask. */
static bool knows_electorate(const struct sim *sim, const struct sim_node *node)
{
    struct wire_hard_state state = {0};
    wire_slot highest;
    if (node->group != WIRE_GROUP_MANAGERS || !sim->admin.changes_managers)
        return true;
    node->dir.log.ops->load(node->dir.log.self, &state, &highest);
    return wire_electorate_stamp(&state.electorate) ==
           wire_electorate_stamp(&sim->groups[0].plan.electorate);
}

/* Whether the group's other replicas are a majority without this one. */
static bool can_be_spared(const struct sim *sim, const struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    int others = 0;
    for (int i = 0; i < group->plan.seats; i++) {
        const struct sim_node *other = &sim->nodes[group->first_node + i];
        others += other != node && is_sound(other) && knows_electorate(sim, other);
    }
    /* Once the managers have changed, a new client knows no other address than m0's. */
    bool is_only_known = node->index == 0 && sim->shape.managers.version != 0;
    return !group->doomed && !is_only_known && sim_node_is_in_use(sim, node) &&
           sim_electorates_are_settled(sim, group) && others > group->plan.seats / 2;
}

static bool uses_features(const struct sim *sim, const struct sim_node *node)
{
    struct wire_writer figures = {0};
    struct wire_figure figure;
    uint64_t needed = WIRE_FEATURES_FORMAT_6;
    if (sim->workload.ranges && !sim_node_is_quepaxa(sim, node)) /* QuePaxa begins with them */
        needed |= WIRE_FEATURE_RANGES;
    node->roles.applier.ops->figures(node->roles.applier.self,
                                     sim_clock_now(&node->clock, sim->now), &figures);
    bool uses = wire_figure_find(wire_writer_span(&figures), "applier.features", &figure) &&
                (needed & ~figure.number) == 0;
    wire_writer_free(&figures);
    return uses;
}

/* A restart or the operator may upgrade it. */
static bool stays_older(const struct sim *sim, const struct sim_node *node)
{
    return node->old && !node->is_too_old && node->ending_until == 0 && is_sound(node) &&
           !sim_operator_upgrades_all(&sim->admin);
}

/* Returns true if the group's other replicas can tell that it was not upgraded. */
static bool keeps_founder(const struct sim *sim, const struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    for (int i = 0; i < group->plan.seats && sim->weather.old == 0; i++) {
        const struct sim_node *other = &sim->nodes[group->first_node + i];
        if (other != node && is_sound(other) && sim_version_has_founded(other))
            return true;
    }
    return false;
}

/* An upgraded partition takes on features only after each replica has been up (smr/api/quest.h). Until
 * then calls that need one wait for this replica, unless an older one makes them fail. */
static bool is_awaited(const struct sim *sim, const struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    bool awaited = node->group != WIRE_GROUP_MANAGERS && !keeps_founder(sim, node);
    for (int i = 0; i < group->plan.seats && awaited; i++) {
        const struct sim_node *other = &sim->nodes[group->first_node + i];
        bool is_older = other != node && stays_older(sim, other);
        awaited = !other->alive || !(is_older || uses_features(sim, other));
    }
    return awaited;
}

void sim_rest_begin(struct sim *sim)
{
    for (int i = 0; i < sim->node_count && sim->workload.bare_majority && !sim->chain; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (!can_be_spared(sim, node) || is_awaited(sim, node))
            continue;
        sim_machine_switch_off(sim, node, "stays down until all calls are answered");
        node->start_at = WIRE_NEVER;
        sim->happenings->rests++;
    }
}

void sim_rest_end(struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (node->start_at != WIRE_NEVER)
            continue;
        node->start_at = 0;
        node->rests = sim_has_managers(sim); /* then the operator starts it */
        sim_fault_restart(sim, node);
    }
}
