#include "tests/sim/sim_progress.h"
#include "tests/sim/sim_features.h"

#define LOOK_MAX (100 * WIRE_MS) /* between two looks */

/* --- the beginning ---------------------------------------------------------------------------- */

static const struct lesson {
    const char *fault;      /* its name */
    uint8_t replicas[2];    /* before and after */
    uint32_t partitions[2]; /* likewise */
} lessons[] = {
    {"grow", {3, 5}, {1, 1}},
    {"shrink", {5, 3}, {1, 1}},
    {"more_partitions", {3, 3}, {1, 2}},
    {"fewer_partitions", {3, 3}, {2, 1}},
};

static const struct lesson *find_lesson(const char *fault)
{
    for (size_t i = 0; fault != NULL && i < sizeof lessons / sizeof *lessons; i++) {
        if (strcmp(lessons[i].fault, fault) == 0)
            return &lessons[i];
    }
    return NULL;
}

bool sim_operator_has_lesson(const char *fault)
{
    return find_lesson(fault) != NULL;
}

void sim_operator_draw_lesson(struct sim *sim)
{
    struct sim_operator *self = &sim->admin;
    const struct lesson *lesson = find_lesson(sim_only_fault);
    /* A client hedges only if the managers have told it the protocol. */
    self->managers = sim->chain || sim->quepaxa || lesson != NULL;
    self->replicas = self->replicas_max = sim_scene != NULL ? sim_scene->replicas : 3;
    self->partitions = 1;
    if (lesson == NULL)
        return;
    self->replicas = lesson->replicas[0];
    self->partitions = lesson->partitions[0];
    self->changes_replicas = lesson->replicas[1] != self->replicas;
    self->changes_partitions = !self->changes_replicas;
    self->replicas_max = self->changes_replicas ? 5 : 3;
    self->wishes_left = 1;
    self->next_wish = 3 * WIRE_SECOND;
}

/* An odd number up to `most`. */
static uint8_t any_size(struct sim *sim, uint8_t most)
{
    return (uint8_t)(1 + 2 * sim_below(sim, most / 2U + 1));
}

/* Large clusters are slow to simulate, and so they are rare. */
static void draw_size(struct sim *sim)
{
    struct sim_operator *self = &sim->admin;
    if (sim_operator_has_work(self) || self->changes_access || sim->chain ||
        sim_draws(sim, "has managers", sim->quepaxa ? 700 : 200))
        self->managers = sim_draws(sim, "three managers", 500) ? 3 : 1;
    self->partitions_max = self->managers > 0 && sim_draws(sim, "two partitions", 350) ? 2 : 1;
    if (self->changes_partitions)
        self->partitions_max = sim_draws(sim, "up to two partitions", 600)     ? 2
                               : sim_draws(sim, "up to three partitions", 800) ? 3
                                                                               : SIM_PARTITIONS_MAX;
    self->partitions = self->changes_partitions
                           ? sim_draw_between(sim, "first partitions", 1, self->partitions_max)
                           : self->partitions_max;
    self->replicas_max = 3;
    if (sim_draws(sim, "five replicas", self->partitions_max > 1 ? 150 : 500))
        self->replicas_max = sim_draws(sim, "seven replicas", 70) ? SIM_REPLICAS_MAX : 5;
    if (!self->changes_replicas &&
        sim_draws(sim, "one replica", self->changes_partitions ? 400 : 150))
        self->replicas_max = 1;
    self->replicas = self->replicas_max;
    if (self->changes_replicas)
        self->replicas -= 2 * sim_draw(sim, "first replicas", self->replicas_max / 2U + 1);
}

void sim_operator_rest(struct sim_operator *self)
{
    self->changes_replicas = self->changes_partitions = self->changes_managers = false;
    self->replaces = self->restores = self->loses_managers = false;
}

void sim_operator_draw(struct sim *sim)
{
    struct sim_operator *self = &sim->admin;
    self->rebuilds_first &= self->loses_managers;
    self->wishes_left = 16;
    self->next_wish = sim_draw_time(sim, "first wish", 0, 3000, WIRE_MS);
    draw_size(sim);
    if (self->replaces_all) {
        self->managers = self->replicas = self->replicas_max = 3;
        self->next_wish = 4 * WIRE_SECOND; /* each client has made a call */
    }
}

static void look_later(struct sim *sim)
{
    sim_schedule(sim, sim->now + 1 + (wire_time)sim_below(sim, LOOK_MAX),
                 (struct sim_event){.kind = SIM_OPERATOR, .node = -1, .client = -1});
}

void sim_operator_begin(struct sim *sim)
{
    struct sim_operator *self = &sim->admin;
    bool has_old = sim->weather.old > 0;
    if (!sim_has_managers(sim))
        return;
    self->wished_managers = self->managers;
    self->founds_with_tags =
        self->wants_tags && !has_old && sim_draws(sim, "founded with tags", 500);
    self->has_old_managers = has_old && !self->changes_replicas && !self->changes_managers &&
                             !self->loses_managers && sim_draws(sim, "old managers", 500);
    if (self->restores)
        self->restore = sim_restore_new(sim);
    /* The real bound has room for all coordinators. Without it they end each other's sessions. */
    if (self->partitions_max > 1 && sim->weather.session_count_max > 0)
        sim->weather.session_count_max += self->partitions_max;
    look_later(sim);
}

void sim_operator_notice(struct sim *sim, struct sim_cluster_group *group)
{
    group->is_forgotten = sim->admin.forgets && !sim->admin.has_old_managers &&
                          sim->now < sim->faults_end && sim_chance(sim, 200);
    if (group->is_forgotten)
        sim_features_note("forgotten");
}

/* --- wishes ----------------------------------------------------------------------------------- */

static bool is_safe_to_wish(const struct sim *sim, uint8_t replicas)
{
    for (int i = 1; i < sim->group_count; i++) {
        if (sim_group_is_in_use(&sim->groups[i]) &&
            !sim_survives(sim, &sim->groups[i], (struct sim_risk){.wish = replicas}))
            return false;
    }
    return true;
}

static void wish_replicas(struct sim *sim, uint8_t count)
{
    struct sim_operator *self = &sim->admin;
    if (count == self->replicas || sim->shape.wished_replicas != self->replicas ||
        !is_safe_to_wish(sim, count))
        return;
    sim_note(sim, "---- ******** the operator wishes %u replicas", count);
    sim_features_note("replicas");
    sim->happenings->wishes_amid_changes += !sim_electorates_are_settled(sim, &sim->groups[1]);
    self->replicas = count;
    self->wishes_left--;
}

static void wish_partitions(struct sim *sim, uint32_t count)
{
    struct sim_operator *self = &sim->admin;
    if (count == self->partitions)
        return;
    sim_note(sim, "---- ******** the operator wishes %u partitions", count);
    sim_features_note("partitions");
    sim->happenings->wishes_amid_moves += wire_shape_is_moving(&sim->shape);
    self->partitions = count;
    self->wishes_left--;
}

void sim_operator_wish(struct sim *sim)
{
    struct sim_operator *self = &sim->admin;
    const struct lesson *lesson = find_lesson(sim_only_fault);
    if (lesson != NULL) {
        wish_replicas(sim, lesson->replicas[1]);
        wish_partitions(sim, lesson->partitions[1]);
    } else if (self->changes_replicas && (!self->changes_partitions || sim_chance(sim, 400))) {
        wish_replicas(sim, any_size(sim, self->replicas_max));
    } else if (self->changes_partitions && sim->shape.wished_partitions == self->partitions) {
        uint32_t count = 1 + (uint32_t)sim_below(sim, self->partitions_max);
        if (sim_cluster_has_room(sim, (int)count - (int)self->partitions))
            wish_partitions(sim, count);
    }
}

static void wish_in_time(struct sim *sim)
{
    struct sim_operator *self = &sim->admin;
    int left = self->wishes_left;
    if (sim->now < self->next_wish || left <= 0 || self->rebuilds_first ||
        (sim_operator_awaits(sim) != NULL && !sim_chance(sim, 25)))
        return;
    sim_operator_wish(sim);
    if (self->wishes_left < left)
        self->next_wish = sim->now + (wire_time)sim_below(sim, 2 * WIRE_SECOND);
}

/* The machines of a forgotten partition never come, so the operator takes its order back. */
static void take_back(struct sim *sim)
{
    for (int i = 1; i < sim->group_count; i++) {
        const struct sim_cluster_group *group = &sim->groups[i];
        if (group->is_forgotten && sim_group_is_in_use(group) &&
            group->group < sim->admin.partitions) {
            sim->happenings->orders_taken_back++;
            wish_partitions(sim, group->group);
        }
    }
}

const char *sim_operator_awaits(const struct sim *sim)
{
    const struct sim_operator *self = &sim->admin;
    const struct wire_shape *shape = &sim->shape;
    if (!sim_has_managers(sim))
        return NULL;
    if (self->restore != NULL)
        return "the restore has not ended";
    if (shape->wished_replicas != self->replicas || shape->wished_partitions != self->partitions)
        return "the managers have not taken the order";
    for (int i = 0; i < sim->group_count; i++) {
        const struct sim_cluster_group *group = &sim->groups[i];
        if (sim_group_is_in_use(group) && !sim_electorates_are_settled(sim, group))
            return "a group does not have the ordered replicas";
        if (group->stage == WIRE_STAGE_RETIRING && !self->has_old_managers)
            return "a partition has not retired";
    }
    if (self->changes_partitions && (wire_shape_is_moving(shape) || !sim_shares_are_settled(sim)))
        return "the partitions do not own just their hash slots";
    return NULL;
}

/* --- orders ----------------------------------------------------------------------------------- */

static void send_order(struct sim *sim, struct wire_shape_call *call)
{
    struct wire_writer body = {0};
    wire_shape_call_encode(call, &body);
    wire_shape_call_free(call);
    sim_call_managers(sim, &body);
}

/* One of the numbers is the present one. A forgetful operator leaves some addresses out. */
static void order_size(struct sim *sim, uint8_t replicas, uint32_t partitions)
{
    struct wire_shape_call call = {.op = WIRE_SHAPE_RESHAPE,
                                   .orders = sim->shape.orders,
                                   .replicas = replicas,
                                   .partitions = partitions};
    uint64_t taken = 0;
    for (uint32_t i = 0; i < partitions * replicas; i++) {
        struct wire_seat seat = {.group = i / replicas, .replica = (wire_replica)(i % replicas)};
        bool is_new = wire_shape_address(&sim->shape, seat.group, seat.replica) == NULL;
        if (wire_map_has(&sim->shape.map, seat.group, seat.replica) ||
            (is_new && sim->admin.forgets && sim->now < sim->faults_end && sim_chance(sim, 100)))
            continue;
        sim_machine_choose(sim, &seat, &taken);
        wire_seats_put(&call.seats, &seat);
    }
    send_order(sim, &call);
}

static void order_move(struct sim *sim, const struct sim_node *node, uint64_t taken)
{
    struct wire_seat_call call = {.op = WIRE_SEAT_MOVE,
                                  .seat = {.group = node->group, .replica = node->replica}};
    struct wire_writer body = {0};
    sim_machine_choose(sim, &call.seat, &taken);
    wire_seat_call_encode(&call, &body);
    sim_call_managers(sim, &body);
}

/* Amid faults the managers' first two addresses stay: a client may be cut off for the whole life,
 * and has only the list of the founding. */
static void replace_machine(struct sim *sim)
{
    struct sim_node *node = &sim->nodes[sim_below(sim, (uint64_t)sim->node_count)];
    if (!sim_node_is_in_use(sim, node) || sim->groups[node->group_index].plan.seats == 1 ||
        (node->group == WIRE_GROUP_MANAGERS && node->replica < 2))
        return;
    sim_fault_crash(sim, node, "is stopped for its replacement");
    order_move(sim, node, 0);
}

static bool do_all_vote(const struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++) {
        if (!sim->nodes[i].alive || !sim_node_is_admitted(&sim->nodes[i]))
            return false;
    }
    return true;
}

/* Replaces the nodes in any order, each some time after the last one votes. */
static void replace_next_machine(struct sim *sim)
{
    struct sim_operator *self = &sim->admin;
    assert(sim->node_count > 0);
    const uint64_t all = (UINT64_C(1) << sim->node_count) - 1;
    if (self->left_host >= 0 && sim->nodes[self->replacing].dir.host != self->left_host) {
        self->replaced |= UINT64_C(1) << self->replacing;
        self->left_host = -1;
        sim->happenings->all_machines_replaced += self->replaced == all;
    }
    if (!do_all_vote(sim))
        self->next_wish = wire_time_max(self->next_wish, sim->now + WIRE_SECOND);
    if (sim->now < self->next_wish || self->replaced == all)
        return;
    while (self->left_host < 0) {
        self->replacing = (int)sim_below(sim, (uint64_t)sim->node_count);
        if ((self->replaced >> self->replacing & 1) == 0)
            self->left_host = sim->nodes[self->replacing].dir.host;
    }
    order_move(sim, &sim->nodes[self->replacing], UINT64_C(1) << self->left_host);
    self->next_wish = sim->now + WIRE_SECOND;
}

bool sim_operator_upgrades_all(const struct sim_operator *self)
{
    return self->changes_replicas || self->changes_partitions || self->restores ||
           self->changes_managers || self->loses_managers;
}

/* Returns true if all servers have this version. */
static bool upgrade(struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++) {
        if (!sim->nodes[i].old)
            continue;
        if (sim_operator_upgrades_all(&sim->admin) && sim_chance(sim, 100))
            sim_version_upgrade(sim, &sim->nodes[i]);
        return false;
    }
    return true;
}

static void give_orders(struct sim *sim)
{
    const struct sim_operator *self = &sim->admin;
    const struct wire_shape *shape = &sim->shape;
    bool is_healed = sim->now >= sim->faults_end;
    if (self->replaces_all && !is_healed)
        replace_next_machine(sim);
    else if (self->replaces && !is_healed && !self->rebuilds_first && sim_chance(sim, 25))
        replace_machine(sim);
    sim_access_order(sim);
    if (shape->has_tags)
        sim_features_note("tags");
    else if (self->wants_tags && !is_healed && sim_chance(sim, 20))
        send_order(sim, &(struct wire_shape_call){.op = WIRE_SHAPE_TAGS});
    if (!upgrade(sim))
        return;
    sim_managers_look(sim);
    if (is_healed)
        take_back(sim);
    else
        wish_in_time(sim);
    if (sim_only_fault == NULL && sim_chance(sim, 700))
        return; /* each try takes a slot of the managers' log */
    if (shape->wished_replicas != self->replicas)
        order_size(sim, self->replicas, shape->wished_partitions);
    if (shape->wished_partitions != self->partitions)
        order_size(sim, shape->wished_replicas, self->partitions);
}

void sim_operator_look(struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++)
        sim_machine_tend(sim, &sim->nodes[i]);
    if (sim->shape.map.cluster != 0)
        give_orders(sim);
    look_later(sim);
}

/* --- faults at the steps of a change ---------------------------------------------------------- */

bool sim_operator_may_strike(struct sim *sim, const struct sim_cluster_group *group,
                             unsigned per_thousand, wire_time within)
{
    wire_time at = sim->now + (wire_time)sim_below(sim, (uint64_t)within);
    if (at >= sim->faults_end || !sim_chance(sim, per_thousand))
        return false;
    sim_schedule(sim, at,
                 (struct sim_event){.kind = SIM_STRIKE, .node = group->first_node, .client = -1});
    return true;
}

/* The leader dies or stands still, the seats that come or go die, or any other does. */
void sim_operator_strike(struct sim *sim, const struct sim_cluster_group *group)
{
    enum { KILL_LEADER, PAUSE_LEADER, KILL_ANY, KILL_CHANGING };
    uint8_t staying = wire_electorate_keepers(&group->plan.electorate);
    uint64_t how = sim_below(sim, KILL_CHANGING + (staying < group->plan.seats));
    sim_features_note("amid_change");
    for (int i = 0; i < group->replica_count; i++) {
        struct sim_node *node = &sim->nodes[group->first_node + i];
        if (how == PAUSE_LEADER && sim_node_leads(node))
            node->paused_until = sim->now + (wire_time)sim_below(sim, 4 * WIRE_SECOND);
        if ((how == KILL_LEADER && sim_node_leads(node)) ||
            (how == KILL_ANY && sim_chance(sim, 300)) || (how == KILL_CHANGING && i >= staying))
            sim_fault_crash(sim, node, "crashes amid a change");
    }
}
