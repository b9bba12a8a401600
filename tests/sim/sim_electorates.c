/* What must hold while the number of replicas changes, beside all of sim_check.c, which counts
 * majorities among the voters of each ballot's electorate:
 *
 *   - a number names one electorate, and no ballot has a number that the managers did not give;
 *   - a change begins only after the last one is settled, and with seats that have run;
 *   - a leader has promises of a majority of its voters, and until its electorate is settled of
 *     a majority of the voters before;
 *   - once it is settled a majority of its voters holds all that earlier ones have chosen;
 *   - once other seats may be switched off a majority of its voters knows that it is settled. */
#include "tests/sim/sim_cluster.h"

#include <inttypes.h>

#include "wire/log/batch.h"

#define STRIKE_WITHIN (200 * WIRE_MS) /* of a step of a change */

int sim_voters(const struct sim *sim, const struct sim_cluster_group *group, uint64_t round)
{
    uint64_t number = wire_electorate_of_round(round);
    if (number >= SIM_ELECTORATES_MAX || group->voters[number] == 0)
        sim_fail(sim, "round %" PRIu64 " is of an electorate that the managers never began", round);
    return group->voters[number];
}

uint8_t sim_wish_for(const struct sim *sim, const struct sim_cluster_group *group)
{
    return group->group == WIRE_GROUP_MANAGERS ? sim->admin.wished_managers : sim->admin.replicas;
}

static bool is_majority(unsigned bits, int voters)
{
    return __builtin_popcount(bits & ((1u << voters) - 1)) > voters / 2;
}

void sim_electorates_check_elected(struct sim *sim, const struct sim_node *node,
                                   struct wire_ballot ballot, unsigned promises)
{
    const struct wire_electorate *newest = &sim->groups[node->group_index].plan.electorate;
    uint64_t number = wire_electorate_of_round(ballot.round);
    int voters = sim_voters(sim, &sim->groups[node->group_index], ballot.round);
    bool is_joint = number == newest->number && newest->before != 0;
    sim->happenings->joint_elections += is_joint;
    sim->happenings->leaders_without_votes += node->replica >= voters;
    if (!is_majority(promises, voters) || (is_joint && !is_majority(promises, newest->before)))
        sim_fail(sim, "node %d is elected in electorate %" PRIu64 " by the seats %#x alone",
                 node->index, number, promises);
    if (is_joint)
        sim_operator_may_strike(sim, &sim->groups[node->group_index], sim->admin.strikes,
                                STRIKE_WITHIN);
}

/* --- the managers' steps ---------------------------------------------------------------------- */

/* A disk that was lost or damaged since may have held anything. */
static bool is_excused(const struct sim_node *node)
{
    return node->disks > 0 || node->dir.damaged;
}

static bool holds(const struct sim_node *node, wire_slot slot, uint64_t checksum)
{
    struct smr_log_entry entry;
    if (slot <= node->dir.durable_cut ||
        node->dir.log.ops->read(node->dir.log.self, slot, &entry) != WIRE_OK)
        return slot <= node->dir.saved || slot <= node->dir.durable_cut;
    bool same = wire_batch_checksum(buf_span(entry.batch)) == checksum;
    buf_unref(&entry.batch);
    return same;
}

bool sim_group_holds(const struct sim *sim, const struct sim_cluster_group *group, wire_slot slot)
{
    for (int i = 0; i < group->replica_count; i++) {
        if (holds(&sim->nodes[group->first_node + i], slot, group->agreement.chosen[slot]))
            return true;
    }
    return false;
}

static void check_settled(struct sim *sim, const struct sim_cluster_group *group,
                          const struct wire_electorate *electorate)
{
    const struct sim_agreement *a = &group->agreement;
    for (wire_slot slot = 1; slot <= a->bar + WIRE_AHEAD_SLOTS && slot < SIM_SLOTS_MAX; slot++) {
        unsigned holders = 0;
        if (a->voted[slot] == 0 ||
            wire_electorate_of_round(a->voted_in[slot].round) >= electorate->number)
            continue;
        for (int i = 0; i < electorate->voters; i++) {
            const struct sim_node *node = &sim->nodes[group->first_node + i];
            holders |= (unsigned)(is_excused(node) || holds(node, slot, a->voted[slot])) << i;
        }
        if (!is_majority(holders, electorate->voters))
            sim_fail(sim,
                     "electorate %" PRIu32 " is settled, and only its seats %#x hold slot %" PRIu64,
                     electorate->number, holders, slot);
    }
}

static void check_retired(struct sim *sim, const struct sim_cluster_group *group,
                          const struct wire_electorate *electorate)
{
    unsigned told = 0;
    for (int i = 0; i < electorate->voters; i++) {
        const struct sim_node *node = &sim->nodes[group->first_node + i];
        struct wire_hard_state state = {0};
        wire_slot highest;
        node->dir.log.ops->load(node->dir.log.self, &state, &highest);
        bool knows = wire_electorate_stamp(&state.electorate) >= wire_electorate_stamp(electorate);
        told |= (unsigned)(knows || is_excused(node)) << i;
    }
    if (!is_majority(told, electorate->voters))
        sim_fail(sim, "seats may be switched off, and only the seats %#x know why", told);
}

static void check_begun(struct sim *sim, const struct sim_cluster_group *group,
                        const struct wire_electorate *last, const struct wire_electorate *next)
{
    if (next->number != last->number + 1 || last->before != 0 || next->before != last->voters)
        sim_fail(sim, "electorate %" PRIu32 " begins, and the one before is not settled",
                 next->number);
    for (int i = 0; i < next->voters; i++) {
        if (!sim->nodes[group->first_node + i].has_served)
            sim_fail(sim, "node %d is a voter, and was never started", group->first_node + i);
    }
}

static void check_step(struct sim *sim, const struct sim_cluster_group *group,
                       const struct wire_plan *last, const struct wire_plan *next)
{
    const struct wire_electorate *now = &next->electorate;
    bool is_new = wire_electorate_stamp(now) > wire_electorate_stamp(&last->electorate);
    if (now->number > last->electorate.number)
        check_begun(sim, group, &last->electorate, now);
    if (is_new && now->before == 0 && group->protocol == WIRE_PROTOCOL_QUEPAXA)
        sim_quepaxa_check_settled(sim, group, now);
    else if (is_new && now->before == 0)
        check_settled(sim, group, now);
    if (now->number > 0 && now->before == 0 && next->seats < last->seats &&
        next->wish == last->wish)
        check_retired(sim, group, now);
}

void sim_electorates_take(struct sim *sim, struct sim_cluster_group *group,
                          const struct wire_plan *next)
{
    const struct wire_plan *last = &group->plan;
    const struct wire_electorate *now = &next->electorate;
    bool is_new = wire_electorate_stamp(now) > wire_electorate_stamp(&last->electorate);
    if (now->number >= SIM_ELECTORATES_MAX)
        sim_fail(sim, "more electorates than the simulator keeps");
    uint8_t *voters = &group->voters[now->number];
    if (*voters != 0 && *voters != now->voters)
        sim_fail(sim, "electorate %" PRIu32 " has %u voters, and had %u", now->number, now->voters,
                 *voters);
    *voters = now->voters;
    if (group->protocol != WIRE_PROTOCOL_CHAIN)
        check_step(sim, group, last, next);
    if (is_new || next->seats != last->seats)
        sim_note(sim,
                 "s%-3d ======== electorate %" PRIu32 ": %u voters, %u before, %u seats in use",
                 (int)group->group, now->number, now->voters, now->before, next->seats);
    if (is_new || next->seats < last->seats)
        sim->happenings->changes_struck +=
            sim_operator_may_strike(sim, group, sim->admin.strikes, STRIKE_WITHIN);
    bool is_amid_faults = is_new && now->before == 0 && sim->now < sim->faults_end;
    sim->happenings->groups_changed += is_amid_faults && !sim->chain;
    sim->happenings->chains_changed += is_amid_faults && sim->chain;
    sim->happenings->managers_changed += is_amid_faults && group->group == WIRE_GROUP_MANAGERS;
    group->plan = *next;
}

bool sim_electorates_are_settled(const struct sim *sim, const struct sim_cluster_group *group)
{
    const struct wire_plan *plan = &group->plan;
    uint8_t wish = sim_wish_for(sim, group);
    return plan->electorate.voters == wish && plan->electorate.before == 0 && plan->seats == wish &&
           plan->wish == wish;
}
