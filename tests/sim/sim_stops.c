/* The known stops: all states in which calls may wait after faults have ended. The simulator looks
 * for one only after it has met silence. */
#include <inttypes.h>
#include <stddef.h>

#include "tests/sim/sim_progress.h"
#include "tests/sim/sim_repair.h"
#include "tools/monitor/trouble.h"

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

/* The managers may still log the removal of a member that was silent before it was healed. */
static bool lacks_last_member(const struct sim *sim, const struct sim_cluster_group *group)
{
    return group->protocol == WIRE_PROTOCOL_CHAIN && has_unhealed_replica(sim, group) &&
           !sim_survives(sim, group, (struct sim_risk){0});
}

/* The absent replica may run an older version. Only a founder knows that the group is new. */
static bool awaits_version(const struct sim *sim, const struct sim_cluster_group *group)
{
    bool has_founder = false;
    for (int i = 0; i < group->replica_count && sim->weather.old == 0; i++) {
        const struct sim_node *node = &sim->nodes[group->first_node + i];
        has_founder |= node->alive && !node->is_unhealed && sim_version_has_founded(node);
    }
    return group->group != WIRE_GROUP_MANAGERS && !has_founder && has_unhealed_replica(sim, group);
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

static bool put_disks_back(struct sim *sim, struct sim_cluster_group *group)
{
    sim_minority_heal(sim);
    sim_wipe_check_stopped(sim, group);
    return sim_wipe_undo(sim, group) || salvage(sim);
}

static bool start_replicas(struct sim *sim, struct sim_cluster_group *group)
{
    (void)group;
    return sim_minority_heal(sim);
}

/* --- the table -------------------------------------------------------------------------------- */

#define COUNTER(name) offsetof(struct sim_happenings, name)

static const struct stop {
    bool (*is_cause)(const struct sim *sim, const struct sim_cluster_group *group);
    enum trouble_kind problem; /* that `status` must name for that group */
    bool (*end)(struct sim *sim, struct sim_cluster_group *group); /* false: it has salvaged */
    size_t counter;
} stops[] = {
    {has_lost_managers, TROUBLE_STOPPED, rebuild_managers, COUNTER(stops_for_managers)},
    {sim_group_is_lost, TROUBLE_STOPPED, put_disks_back, COUNTER(stops_for_disks)},
    {lacks_last_member, TROUBLE_STOPPED, start_replicas, COUNTER(stops_for_member)},
    {awaits_version, NOTICE_FEATURES_WAIT, start_replicas, COUNTER(stops_for_upgrade)},
};

static bool names(const struct picture_trouble *found, size_t count, const struct stop *stop,
                  const struct sim_cluster_group *group)
{
    for (size_t i = 0; i < count; i++) {
        if (found[i].kind == stop->problem && found[i].group == group->group)
            return true;
    }
    return false;
}

bool sim_stop_end(struct sim *sim)
{
    struct picture *status = sim_health_picture(sim);
    for (const struct stop *stop = stops; stop < stops + sizeof stops / sizeof *stops; stop++) {
        for (int i = 0; i < sim->group_count; i++) {
            struct sim_cluster_group *group = &sim->groups[i];
            if (!stop->is_cause(sim, group) ||
                !(names(status->troubles, status->trouble_count, stop, group) ||
                  names(status->notices, status->notice_count, stop, group)))
                continue;
            sim_note(sim, "---- ******** status says %s", trouble_word(stop->problem));
            picture_free(&status);
            ++*(uint64_t *)(void *)((char *)sim->happenings + stop->counter);
            return stop->end(sim, group);
        }
    }
    sim_fail(sim, "no call succeeds, and this is no known stop; status says: %s",
             status->healthy ? "healthy" : status->reason);
}
