/* The known stops: all states in which calls may wait after faults have ended. The simulator looks
 * for one only after it has met silence. */
#include <inttypes.h>
#include <stddef.h>

#include "client/core/core_inside.h"
#include "smr/applier/applier.h"
#include "tests/sim/sim_progress.h"
#include "tests/sim/sim_repair.h"
#include "tools/monitor/trouble.h"

#define WORK_GAP (WIRE_SECOND / 2)        /* between two steps of a replica that catches up */
#define REBUILT_WITHIN (30 * WIRE_SECOND) /* the operator tries again and again */

/* --- causes ----------------------------------------------------------------------------------- */

static bool has_lost_managers(const struct sim *sim, const struct sim_cluster_group *group)
{
    return group->group == WIRE_GROUP_MANAGERS && sim->admin.has_lost_managers;
}

static bool has_unhealed_replica(const struct sim *sim, const struct sim_cluster_group *group)
{
    bool has = false;
    for (int i = 0; i < group->replica_count; i++)
        has |= sim->nodes[group->first_node + i].is_unhealed;
    return has;
}

/* The managers may remove a chain's other members before one finds that it is damaged. */
bool sim_stop_has_damaged_chain(const struct sim *sim, const struct sim_cluster_group *group)
{
    int whole = 0;
    int damaged = 0;
    for (int i = 0; i < group->replica_count; i++) {
        const struct sim_node *node = &sim->nodes[group->first_node + i];
        if (!sim_chain_is_whole_member(sim, node))
            continue;
        whole++;
        damaged += node->dir.damaged || node->dir.base_damaged;
    }
    return whole > 0 && damaged == whole;
}

/* A chain may come to depend on an unhealed member: the managers may still log the removal of the
 * healed one. */
static bool lacks_majority(const struct sim *sim, const struct sim_cluster_group *group)
{
    return sim_group_is_lost(sim, group) ||
           (group->protocol == WIRE_PROTOCOL_CHAIN && has_unhealed_replica(sim, group) &&
            !sim_survives(sim, group, (struct sim_risk){0}));
}

/* Only work counts: a replica that waits for a timeout is no excuse. */
static bool is_catching_up(const struct sim *sim, const struct sim_cluster_group *group)
{
    return sim->now - group->worked_at < WORK_GAP + 2 * sim->weather.distance;
}

/* Only a write's own partition knows its outcome, so its client waits a while for that one. */
static bool was_removed_amid_write(const struct sim *sim, const struct sim_cluster_group *group)
{
    for (int i = 0; i < sim->client_count && !sim_group_is_in_use(group); i++) {
        const struct client_core *core = sim->clients[i].core;
        for (uint32_t k = 0; k < core->request_room; k++) {
            const struct request *request = core->requests[k];
            if (request != NULL && request->group == group->group && request_is_in_doubt(request))
                return group->group >= wire_map_partition_count(&sim->shape.map);
        }
    }
    return false;
}

/* Only the simulator's bound is so small that the sessions of one client end each other. */
static bool has_too_few_sessions(const struct sim *sim, const struct sim_cluster_group *group)
{
    const uint32_t bound = sim->weather.session_count_max;
    for (int i = 0; i < sim->client_count && bound > 0; i++) {
        const struct group *used = group_find(sim->clients[i].core, group->group);
        uint32_t sessions = 0;
        for (uint8_t k = 0; used != NULL && k < used->session_count; k++)
            sessions += used->sessions[k].writes > 0;
        if (sessions > bound)
            return true;
    }
    return false;
}

/* A pause ends by log time, which stands still while proposers compete. Only the simulator's hasty
 * clients keep them competing although the leader answers. They also open a session at each replica,
 * and under the simulator's small bound the last of those ends the one that they use. */
static bool has_hasty_clients(const struct sim *sim, const struct sim_cluster_group *group)
{
    const uint32_t bound = sim->weather.session_count_max;
    bool is_paused = false;
    for (int i = 0; i < group->replica_count; i++) {
        const struct sim_node *node = &sim->nodes[group->first_node + i];
        is_paused |= node->alive && !node->is_unhealed && node->roles.applier.ops != NULL &&
                     smr_applier_is_paused(node->roles.applier);
    }
    return sim->weather.is_hasty && (is_paused || (bound > 0 && bound < group->plan.seats));
}

/* The absent replica may run an older version. Only a founder knows that the group is new. */
static bool awaits_version(const struct sim *sim, const struct sim_cluster_group *group)
{
    bool has_founder = false;
    for (int i = 0; i < group->replica_count && sim->weather.old == 0; i++) {
        const struct sim_node *node = &sim->nodes[group->first_node + i];
        has_founder |= node->alive && !node->is_unhealed && sim_version_has_founded(node);
    }
    bool needs_features = group->group != WIRE_GROUP_MANAGERS || sim->admin.restore != NULL;
    return needs_features && !has_founder && has_unhealed_replica(sim, group);
}

/* --- the runbook's steps ---------------------------------------------------------------------- */

/* The simulator cannot run `salvage`. It checks that the directories of each partition that has
 * survived hold all answered writes. */
static bool salvage(struct sim *sim)
{
    sim_note(sim, "---- ******** the operator salvages the cluster");
    sim->happenings->salvages++;
    for (int i = sim_has_managers(sim); i < sim->group_count; i++) {
        const struct sim_cluster_group *group = &sim->groups[i];
        if (!sim_group_is_in_use(group) || !sim_survives(sim, group, (struct sim_risk){0}))
            continue;
        for (wire_slot slot = 1; slot <= group->agreement.applied; slot++) {
            if (!sim_group_holds(sim, group, slot))
                sim_fail(sim, "no directory of s%u has slot %" PRIu64, group->group, slot);
        }
    }
    return false;
}

static bool rebuild_managers(struct sim *sim, struct sim_cluster_group *group)
{
    const wire_time until = sim->now + REBUILT_WITHIN;
    while (has_lost_managers(sim, group) && sim->now < until)
        sim_pass(sim, WIRE_SECOND);
    if (!has_lost_managers(sim, group))
        return true;
    if (sim_managers_can_be_rebuilt(sim))
        sim_fail(sim, "the managers are not rebuilt, long after healing");
    return salvage(sim);
}

static bool bring_disks_back(struct sim *sim, struct sim_cluster_group *group)
{
    sim_minority_heal(sim);
    if (!sim_group_is_lost(sim, group))
        return true;
    sim_wipe_check_stopped(sim, group);
    return sim_wipe_undo(sim, group) || salvage(sim);
}

/* Returns the first slot that the replica knows to be chosen, and has lost; or 0. */
static wire_slot first_lost_slot(const struct sim_directory *dir)
{
    if (dir->base_lost)
        return dir->durable_cut;
    for (wire_slot slot = dir->durable_cut + 1; slot <= dir->durable_chosen; slot++) {
        struct smr_log_entry entry = {0};
        enum wire_error error = dir->log.ops->read(dir->log.self, slot, &entry);
        buf_unref(&entry.batch);
        if (error == WIRE_DAMAGED)
            return slot;
    }
    return 0;
}

static void check_beyond_repair(struct sim *sim, const struct sim_node *member)
{
    const struct sim_cluster_group *group = &sim->groups[member->group_index];
    const wire_slot lost = first_lost_slot(&member->dir);
    for (int i = 0; i < group->plan.seats && lost != 0; i++) {
        const struct sim_node *peer = &sim->nodes[group->first_node + i];
        if (peer->alive && first_lost_slot(&peer->dir) == 0 && peer->dir.durable_chosen >= lost)
            sim_fail(sim, "%s does not fetch slot %" PRIu64 " from %s", member->name, lost,
                     peer->name);
    }
}

static bool salvage_chain(struct sim *sim, struct sim_cluster_group *group)
{
    if (sim_minority_heal(sim))
        return true;
    for (int i = 0; i < group->replica_count; i++) {
        if (sim_chain_is_whole_member(sim, &sim->nodes[group->first_node + i]))
            check_beyond_repair(sim, &sim->nodes[group->first_node + i]);
    }
    return salvage(sim);
}

static bool start_replicas(struct sim *sim, struct sim_cluster_group *group)
{
    (void)group;
    return sim_minority_heal(sim);
}

static bool hedge_as_shipped(struct sim *sim, struct sim_cluster_group *group)
{
    (void)group;
    sim->weather.is_hasty = false;
    for (int i = 0; i < sim->client_count; i++)
        sim->clients[i].core->hedges_at_once = false;
    return true;
}

/* --- the table -------------------------------------------------------------------------------- */

#define NO_PROBLEM NOTICE_KIND_END /* the cluster is well, and only that client waits */
#define COUNTER(name) offsetof(struct sim_happenings, name)

static const struct stop {
    bool (*is_cause)(const struct sim *sim, const struct sim_cluster_group *group);
    enum trouble_kind problem; /* that `status` must name for that group */
    bool (*end)(struct sim *sim, struct sim_cluster_group *group); /* NULL: the stop passes */
    size_t counter;
} stops[] = {
    {has_lost_managers, TROUBLE_STOPPED, rebuild_managers, COUNTER(stops_for_managers)},
    {sim_stop_has_damaged_chain, TROUBLE_CHAIN_DAMAGED, salvage_chain, COUNTER(stops_for_disks)},
    {lacks_majority, TROUBLE_STOPPED, bring_disks_back, COUNTER(stops_for_disks)},
    {awaits_version, NOTICE_FEATURES_WAIT, start_replicas, COUNTER(stops_for_upgrade)},
    {is_catching_up, TROUBLE_BEHIND, NULL, COUNTER(stops_for_transfer)},
    {was_removed_amid_write, NO_PROBLEM, NULL, COUNTER(stops_for_removal)},
    {has_too_few_sessions, NO_PROBLEM, NULL, COUNTER(stops_for_sessions)},
    {has_hasty_clients, NO_PROBLEM, hedge_as_shipped, COUNTER(stops_for_haste)},
};

static bool names(const struct picture_trouble *found, size_t count, enum trouble_kind problem,
                  const struct sim_cluster_group *group)
{
    for (size_t i = 0; i < count; i++) {
        if (found[i].kind == problem && found[i].group == group->group)
            return true;
    }
    return problem == NO_PROBLEM;
}

bool sim_stop_names_damaged_chain(struct sim *sim, const struct sim_cluster_group *group)
{
    struct picture *status = sim_health_picture(sim);
    bool does = names(status->troubles, status->trouble_count, TROUBLE_CHAIN_DAMAGED, group);
    picture_free(&status);
    return does;
}

bool sim_stop_end(struct sim *sim)
{
    struct picture *status = sim_health_picture(sim);
    for (const struct stop *stop = stops; stop < stops + sizeof stops / sizeof *stops; stop++) {
        for (int i = 0; i < sim->group_count; i++) {
            struct sim_cluster_group *group = &sim->groups[i];
            if (!stop->is_cause(sim, group) ||
                !(names(status->troubles, status->trouble_count, stop->problem, group) ||
                  names(status->notices, status->notice_count, stop->problem, group)))
                continue;
            sim_note(sim, "---- ******** known stop %d of sim_stops.c", (int)(stop - stops) + 1);
            picture_free(&status);
            ++*(uint64_t *)(void *)((char *)sim->happenings + stop->counter);
            return stop->end == NULL || stop->end(sim, group);
        }
    }
    sim_fail(sim, "no call succeeds, and this is no known stop; status says: %s",
             status->healthy ? "healthy" : status->reason);
}
