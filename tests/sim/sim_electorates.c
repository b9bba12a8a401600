/* What must hold while the number of replicas changes, beside all of sim_check.c, which counts
 * majorities among the voters of each ballot's electorate:
 *
 *   - a number names one electorate, and no ballot has a number that the managers did not give;
 *   - a change begins only after the last one is settled, and with seats that have run;
 *   - a leader has promises of a majority of its voters, and until its electorate is settled of
 *     a majority of the voters before;
 *   - once it is settled a majority of its voters holds all that earlier ones have chosen;
 *   - once other seats may be switched off a majority of its voters knows that it is settled. */
#include "tests/sim/sim_grow.h"

#include <inttypes.h>

#include "manager/map_machine.h"
#include "manager/shape.h"
#include "smr/applier/applier.h"
#include "wire/log/batch.h"

static int index_of(const struct sim *sim, const struct sim_cluster_group *group)
{
    return (int)(group - sim->groups);
}

static bool changes(const struct sim *sim, const struct sim_cluster_group *group)
{
    return sim->grow != NULL && group->group != WIRE_GROUP_MANAGERS;
}

int sim_voters(const struct sim *sim, const struct sim_cluster_group *group, uint64_t round)
{
    uint64_t number = wire_electorate_of_round(round);
    if (!changes(sim, group))
        return group->replica_count;
    if (number >= SIM_ELECTORATES_MAX || sim->grow->voters[index_of(sim, group)][number] == 0)
        sim_fail(sim, "round %" PRIu64 " is of an electorate that the managers never began", round);
    return sim->grow->voters[index_of(sim, group)][number];
}

int sim_wished(const struct sim *sim, const struct sim_cluster_group *group)
{
    return changes(sim, group) ? sim->grow->plans[index_of(sim, group)].wish : group->replica_count;
}

static bool is_majority(unsigned bits, int voters)
{
    return __builtin_popcount(bits & ((1u << voters) - 1)) > voters / 2;
}

void sim_electorates_check_elected(struct sim *sim, const struct sim_node *node,
                                   struct wire_ballot ballot, unsigned promises)
{
    if (!sim_grow_has(sim, node))
        return;
    const struct wire_electorate *newest = &sim->grow->plans[node->group_index].electorate;
    uint64_t number = wire_electorate_of_round(ballot.round);
    int voters = sim_voters(sim, &sim->groups[node->group_index], ballot.round);
    bool is_joint = number == newest->number && newest->before != 0;
    sim->happenings->joint_elections += is_joint;
    sim->happenings->leaders_without_votes += node->replica >= voters;
    if (!is_majority(promises, voters) || (is_joint && !is_majority(promises, newest->before)))
        sim_fail(sim, "node %d is elected in electorate %" PRIu64 " by the seats %#x alone",
                 node->index, number, promises);
    if (is_joint && sim_chance(sim, sim->grow->strikes))
        sim->grow->struck[node->group_index] = 1 + (int)sim_below(sim, 3);
}

/* --- the managers' steps ---------------------------------------------------------------------- */

/* A disk that was lost or damaged since may have held anything. */
static bool is_excused(const struct sim_node *node)
{
    return node->disks > 0 || node->damaged;
}

static bool holds(const struct sim_node *node, wire_slot slot, uint64_t checksum)
{
    struct smr_log_entry entry;
    if (slot <= node->durable_cut || node->log.ops->read(node->log.self, slot, &entry) != WIRE_OK)
        return slot <= node->saved || slot <= node->durable_cut;
    bool same = wire_batch_checksum(buf_span(entry.batch)) == checksum;
    buf_unref(&entry.batch);
    return same;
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
        node->log.ops->load(node->log.self, &state, &highest);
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
        if (sim->nodes[group->first_node + i].life == 0)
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
    if (is_new && now->before == 0)
        check_settled(sim, group, now);
    if (now->number > 0 && now->before == 0 && next->seats < last->seats &&
        next->wish == last->wish)
        check_retired(sim, group, now);
}

static void take_plan(struct sim *sim, int index, const struct wire_plan *next)
{
    struct sim_grow *self = sim->grow;
    const struct wire_plan *last = &self->plans[index];
    const struct wire_electorate *now = &next->electorate;
    bool is_new = wire_electorate_stamp(now) > wire_electorate_stamp(&last->electorate);
    if (now->number >= SIM_ELECTORATES_MAX)
        sim_fail(sim, "more electorates than the simulator keeps");
    uint8_t *voters = &self->voters[index][now->number];
    if (*voters != 0 && *voters != now->voters)
        sim_fail(sim, "electorate %" PRIu32 " has %u voters, and had %u", now->number, now->voters,
                 *voters);
    *voters = now->voters;
    if (!sim->chain)
        check_step(sim, &sim->groups[index], last, next);
    if (is_new || next->seats != last->seats)
        sim_note(sim,
                 "s%-3d ======== electorate %" PRIu32 ": %u voters, %u before, %u seats in use",
                 index - 1, now->number, now->voters, now->before, next->seats);
    if ((is_new || next->seats < last->seats) && sim_chance(sim, self->strikes))
        self->struck[index] = 1 + (int)sim_below(sim, 3);
    bool is_amid_faults = is_new && now->before == 0 && sim->now < sim->faults_end;
    sim->happenings->groups_changed += is_amid_faults && !sim->chain;
    sim->happenings->chains_changed += is_amid_faults && sim->chain;
    self->plans[index] = *next;
}

void sim_electorates_note(struct sim *sim, const struct sim_node *manager)
{
    struct sim_grow *self = sim->grow;
    if (self == NULL || manager->group != WIRE_GROUP_MANAGERS)
        return;
    const struct shape *shape = map_machine_shape(manager->machine);
    const struct wire_map *map = &shape->all.map;
    wire_slot applied = smr_applier_applied(manager->roles.applier);
    if (applied <= self->applied || map->cluster == 0)
        return;
    self->applied = applied;
    self->orders = shape->all.orders;
    for (int i = 1; i < sim->group_count; i++) {
        struct wire_plan plan = shape_plan(shape, sim->groups[i].group);
        take_plan(sim, i, &plan);
        for (int k = 0; k < map->server_rf; k++)
            self->registered[sim->groups[i].first_node + k] =
                map->servers[(i - 1) * map->server_rf + k].birth;
    }
}

/* --- lost disks ------------------------------------------------------------------------------- */

static bool has_majority_without(const struct sim *sim, const struct sim_node *node, int voters)
{
    const struct sim_node *first = &sim->nodes[sim->groups[node->group_index].first_node];
    unsigned sound = 0;
    for (int i = 0; i < voters; i++) {
        const struct sim_node *other = &first[i];
        sound |= (unsigned)(other != node && other->life > 0 && !other->is_back &&
                            !other->damaged && !other->base_damaged && sim_node_is_admitted(other))
                 << i;
    }
    return node->replica >= voters || is_majority(sound, voters);
}

bool sim_electorates_spare(const struct sim *sim, const struct sim_node *node)
{
    const struct wire_plan *plan = &sim->grow->plans[node->group_index];
    const uint8_t sizes[] = {plan->electorate.voters, plan->electorate.before, plan->wish,
                             sim->grow->wish};
    bool spare = !node->rests && node->replica < plan->seats &&
                 birth_equal(sim->grow->registered[node->index], node->birth);
    for (size_t i = 0; i < sizeof sizes; i++)
        spare = spare && has_majority_without(sim, node, sizes[i]);
    return spare;
}
