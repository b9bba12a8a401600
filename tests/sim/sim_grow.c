/* An operator who changes the number of replicas, in every fourth life: between 1, 3 and 5, several
 * times, and often before the last change is done. New machines start late. Old ones are switched
 * off the moment that the managers allow it, or are forgotten and run on. All other faults strike
 * too, and in some lives more of them just after each step of a change.
 *
 * `--fault grow` and `--fault shrink` are quiet lives with one change, from 3 to 5 or back. */
#include "tests/sim/sim_grow.h"

#include <stdio.h>

#include "tests/sim/sim_features.h"
#include "wire/cluster/shape.h"

#define LOOK_MAX (100 * WIRE_MS) /* between two looks */

static const struct wire_plan *plan_of(const struct sim *sim, const struct sim_node *node)
{
    return &sim->grow->plans[node->group_index];
}

static uint8_t any_size(struct sim *sim)
{
    static const uint8_t sizes[] = {1, 3, 3, 5, 5};
    return sizes[sim_below(sim, sizeof sizes)];
}

/* --- the beginning ---------------------------------------------------------------------------- */

bool sim_grow_is_lesson(const char *fault)
{
    return fault != NULL && (strcmp(fault, "grow") == 0 || strcmp(fault, "shrink") == 0);
}

void sim_grow_draw(struct sim *sim)
{
    bool is_lesson = sim_grow_is_lesson(sim_only_fault);
    if (sim_only_fault != NULL ? !is_lesson
                               : sim->seed / 6 % 4 != 1) /* six seeds have all protocols */
        return;
    if (!is_lesson && !sim_features_allow("replicas"))
        return;
    struct sim_grow *self = sim->grow = wire_calloc(1, sizeof *self);
    sim->happenings->changing_lives++;
    self->founded = !is_lesson ? any_size(sim) : strcmp(sim_only_fault, "grow") == 0 ? 3 : 5;
    self->wish = self->founded;
    self->wishes_left = is_lesson ? 1 : 12;
    self->next_wish = is_lesson ? 3 * WIRE_SECOND : (wire_time)sim_below(sim, 3 * WIRE_SECOND);
    self->strikes = is_lesson || sim_chance(sim, 400) ? 0 : 100 + (unsigned)sim_below(sim, 700);
}

static void look_later(struct sim *sim, wire_time longest)
{
    sim_schedule(sim, sim->now + 1 + (wire_time)sim_below(sim, (uint64_t)longest),
                 (struct sim_event){.kind = SIM_GROW, .node = -1, .client = -1});
}

/* Other lives promise how soon a group is served again; these promise only that it is. */
void sim_grow_begin(struct sim *sim)
{
    struct sim_grow *self = sim->grow;
    struct sim_weather *w = &sim->weather;
    if (self == NULL)
        return;
    w->kinds &= ~sim_kinds_fills;
    w->stalls_only = w->deaths_only = w->fills_only = false;
    w->old = 0;
    sim->workload.absent = sim->workload.bare_majority = sim->workload.peeks_only = false;
    for (int i = 1; i < sim->group_count; i++) {
        self->plans[i] = (struct wire_plan){
            .electorate = {.voters = self->founded}, .wish = self->founded, .seats = self->founded};
        self->voters[i][0] = self->founded;
    }
    for (int i = sim->groups[1].first_node; i < sim->node_count; i++) {
        sim->nodes[i].rests = sim->nodes[i].replica >= self->founded;
        self->stays_on[i] = sim_only_fault == NULL && sim_chance(sim, 300);
        self->joined[i] = !sim->nodes[i].rests;
    }
    look_later(sim, LOOK_MAX);
}

void sim_grow_configure(struct sim *sim, struct sim_node *node, struct smr_config *config)
{
    struct wire_hard_state state;
    wire_slot highest;
    if (!sim_grow_has(sim, node))
        return;
    struct sim_grow *self = sim->grow;
    config->is_elastic = true;
    if (node->replica < self->founded)
        config->replica_count = self->founded;
    if (node->is_back || self->joined[node->index] > node->disks)
        return;
    self->joined[node->index] = node->disks + 1;
    node->log.ops->load(node->log.self, &state, &highest);
    state.electorate = plan_of(sim, node)->electorate;
    node->log.ops->put_state(node->log.self, &state);
    if (node->log.ops->commit(node->log.self) != WIRE_OK)
        sim_fail(sim, "node %d: starts on a full disk", node->index);
}

/* --- calls of the managers -------------------------------------------------------------------- */

static bool is_registered(const struct sim *sim, const struct sim_node *node)
{
    return node->is_back || birth_equal(sim->grow->registered[node->index], node->birth);
}

static void register_disk(struct sim *sim, const struct sim_node *node)
{
    struct wire_writer body = {0};
    const struct wire_map_call call = {.op = WIRE_MAP_REGISTER,
                                       .cluster = 7,
                                       .partition = node->group,
                                       .replica = node->replica,
                                       .birth = node->birth};
    wire_map_call_encode(&call, &body);
    sim_call_managers(sim, &body);
}

static void order_wish(struct sim *sim)
{
    struct wire_writer body = {0};
    struct wire_shape_call call = {
        .op = WIRE_SHAPE_RESHAPE, .orders = sim->grow->orders, .replicas = sim->grow->wish};
    for (int i = sim->groups[1].first_node; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        struct wire_seat seat = {.group = node->group, .replica = node->replica};
        snprintf(seat.api, sizeof seat.api, "%s:1", node->name);
        snprintf(seat.p2p, sizeof seat.p2p, "%s:2", node->name);
        if (node->replica >= sim->grow->founded && node->replica < call.replicas)
            wire_seats_put(&call.seats, &seat);
    }
    wire_shape_call_encode(&call, &body);
    wire_shape_call_free(&call);
    sim_call_managers(sim, &body);
}

/* --- wishes ----------------------------------------------------------------------------------- */

static bool is_ordered(const struct sim *sim)
{
    return sim->grow->plans[1].wish == sim->grow->wish;
}

bool sim_grow_is_done(const struct sim *sim)
{
    for (int i = 1; sim->grow != NULL && i < sim->group_count; i++) {
        const struct wire_plan *plan = &sim->grow->plans[i];
        uint8_t wish = sim->grow->wish;
        if (plan->electorate.voters != wish || plan->electorate.before != 0 || plan->seats != wish)
            return false;
    }
    return true;
}

/* A leader's BEGIN may come very late, and make voters of disks that were lost since. And an only
 * voter has nobody to repair it. */
static bool is_safe_to_wish(const struct sim *sim, uint8_t wish)
{
    for (int i = sim->groups[1].first_node; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        bool is_hurt = node->damaged || node->base_damaged || node->is_back;
        if (node->replica < wish && node->replica < plan_of(sim, node)->seats && node->disks > 0 &&
            (node->is_back || !is_registered(sim, node)))
            return false;
        if (wish == 1 && node->replica == 0 && is_hurt)
            return false;
    }
    return true;
}

static void make_wish(struct sim *sim)
{
    struct sim_grow *self = sim->grow;
    uint8_t wish = self->is_ending          ? SIM_REPLICAS_MAX
                   : sim_only_fault != NULL ? 8 - self->founded
                                            : any_size(sim);
    bool is_time = sim->now < sim->faults_end && sim->now >= self->next_wish &&
                   self->wishes_left > 0 && (sim_grow_is_done(sim) || sim_chance(sim, 15));
    if (wish == self->wish || !(self->is_ending || (is_time && is_safe_to_wish(sim, wish))))
        return;
    sim->happenings->wishes_amid_changes += !sim_grow_is_done(sim);
    sim_note(sim, "---- ******** the operator wishes %u replicas", wish);
    self->wish = wish;
    self->wishes_left--;
    self->next_wish = sim->now + (wire_time)sim_below(sim, 2 * WIRE_SECOND);
}

void sim_grow_end(struct sim *sim)
{
    if (sim->grow == NULL)
        return;
    sim->grow->is_ending = true;
    make_wish(sim);
}

/* --- machines --------------------------------------------------------------------------------- */

static void switch_off(struct sim *sim, struct sim_node *node)
{
    if (node->rests || sim->grow->stays_on[node->index])
        return;
    sim_note(sim, "%-4s ******** is switched off", node->name);
    sim->happenings->seats_switched_off++;
    node->rests = true;
    if (node->alive)
        sim_node_crash(sim, node);
}

static void switch_on(struct sim *sim, struct sim_node *node)
{
    if (node->rests && node->is_back)
        sim_disk_exchange(sim, node);
    if (!is_registered(sim, node)) {
        register_disk(sim, node);
        return;
    }
    if (!node->rests || node->disk_full || (sim->now < sim->faults_end && sim_chance(sim, 600)))
        return;
    sim_note(sim, "%-4s ******** is switched on", node->name);
    sim->happenings->seats_let_in_again += node->life > 0;
    node->rests = false;
    sim_node_start(sim, node);
}

/* The leader dies or stands still, the seats that come or go die, or any other does. */
static void strike(struct sim *sim, int group_index)
{
    const struct sim_cluster_group *group = &sim->groups[group_index];
    uint8_t staying = wire_electorate_keepers(&sim->grow->plans[group_index].electorate);
    uint64_t how = sim_below(sim, 4);
    sim->happenings->changes_struck++;
    for (int i = 0; i < group->replica_count; i++) {
        struct sim_node *node = &sim->nodes[group->first_node + i];
        bool dies = how == 0   ? sim_node_leads(node)
                    : how == 1 ? i >= staying
                               : how == 2 && sim_chance(sim, 300);
        if (dies)
            sim_fault_crash(sim, node, "crashes amid a change");
        else if (how == 3 && sim_node_leads(node))
            node->paused_until = sim->now + (wire_time)sim_below(sim, 4 * WIRE_SECOND);
    }
}

void sim_grow_look(struct sim *sim)
{
    struct sim_grow *self = sim->grow;
    for (int i = 1; i < sim->group_count; i++) {
        if (self->struck[i] > 0 && --self->struck[i] == 0 && sim->now < sim->faults_end)
            strike(sim, i);
    }
    for (int i = sim->groups[1].first_node; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (node->replica < plan_of(sim, node)->seats)
            switch_on(sim, node);
        else
            switch_off(sim, node);
    }
    if (is_ordered(sim))
        make_wish(sim);
    if (!is_ordered(sim))
        order_wish(sim);
    look_later(sim, LOOK_MAX);
}
