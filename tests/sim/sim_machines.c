/* The operator's machines: it starts those that the managers need, at the addresses that they list,
 * and stops the others. Its mistakes: it starts servers late or never, stops them early, leaves them
 * running, and starts them on old directories. */
#include "tests/sim/sim_cluster.h"
#include "tests/sim/sim_features.h"

/* Chances per thousand, at each look. */
enum { STOPS_EARLY = 40, STARTS_OLD = 10 };

static bool errs(struct sim *sim, bool is_prone, unsigned per_thousand, const char *mistake)
{
    if (!is_prone || sim->now >= sim->faults_end || !sim_chance(sim, per_thousand))
        return false;
    sim_features_note(mistake);
    return true;
}

/* --- hosts ------------------------------------------------------------------------------------ */

/* The host of its newest directory. */
static int home_of(const struct sim_node *node)
{
    return node->is_back ? node->kept.host : node->dir.host;
}

/* Returns true if the host is taken by another seat. */
static bool is_taken(const struct sim *sim, const struct wire_seat *seat, int host)
{
    for (int i = 0; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        if (home_of(node) == host && (!node->rests || sim_node_is_needed(sim, node)) &&
            (node->group != seat->group || node->replica != seat->replica))
            return true;
    }
    for (uint32_t i = 0; i < sim->shape.map.server_count; i++) {
        if (sim_host_of(sim->shape.map.servers[i].address) == host)
            return true;
    }
    return false;
}

void sim_machine_choose(struct sim *sim, struct wire_seat *seat, uint64_t *taken)
{
    int host = sim_host_of(sim_listed_address(sim, seat->group, seat->replica));
    if (host < 0 || seat->group == WIRE_GROUP_MANAGERS ||
        (!sim->admin.has_old_managers && sim_chance(sim, 300)))
        host = (int)sim_below(sim, (uint64_t)sim->node_count);
    while ((*taken >> host & 1) != 0 || is_taken(sim, seat, host))
        host = (host + 1) % SIM_HOSTS;
    *taken |= UINT64_C(1) << host;
    sim_seat_place(seat, host);
}

/* Returns another node that is switched on at this one's host, or NULL. */
static struct sim_node *rival_of(struct sim *sim, const struct sim_node *node)
{
    for (int i = 0; i < sim->node_count; i++) {
        if (i != node->index && !sim->nodes[i].rests && home_of(&sim->nodes[i]) == home_of(node))
            return &sim->nodes[i];
    }
    return NULL;
}

/* --- on and off ------------------------------------------------------------------------------- */

void sim_machine_switch_off(struct sim *sim, struct sim_node *node, const char *why)
{
    sim_note(sim, "%-4s ******** %s", node->name, why);
    node->rests = true;
    if (sim_node_runs(node))
        sim_node_crash(sim, node);
}

static void switch_on(struct sim *sim, struct sim_node *node, bool stays_on)
{
    sim_note(sim, "%-4s ******** is switched on at host %d", node->name, home_of(node));
    sim->happenings->seats_let_in_again += node->has_served;
    node->rests = false;
    node->stays_on = stays_on;
    sim_fault_restart(sim, node);
}

/* Returns the same seat's node of the incarnation before, if its directory is at this host. */
static struct sim_node *predecessor_of(struct sim *sim, const struct sim_node *node)
{
    wire_incarnation own = sim->groups[node->group_index].founding.incarnation;
    int index = sim_group_find(sim, node->group, (wire_incarnation)(own - 1));
    if (index < 0)
        return NULL;
    struct sim_node *old = &sim->nodes[sim->groups[index].first_node + node->replica];
    return home_of(old) == home_of(node) && old->dir.identity.replica_count != 0 ? old : NULL;
}

static void put_off(struct sim *sim, struct sim_node *node)
{
    node->start_at =
        wire_time_min(sim->now + (wire_time)sim_below(sim, 10 * WIRE_SECOND), sim->faults_end);
}

/* A server of the earlier incarnation that still runs at the address must start over by itself. */
static void start(struct sim *sim, struct sim_node *node)
{
    struct sim_node *rival = rival_of(sim, node);
    struct sim_node *old =
        node->life == 0 && sim_node_is_in_use(sim, node) ? predecessor_of(sim, node) : NULL;
    if (rival != NULL) {
        if (rival != old && !sim_node_is_needed(sim, rival))
            sim_machine_switch_off(sim, rival, "is switched off: its host is needed");
    } else if (errs(sim, sim->admin.forgets, 150, "forgotten")) {
        put_off(sim, node);
    } else if (old != NULL && errs(sim, sim->admin.reuses_directories, 700, "old_directories")) {
        switch_on(sim, old, true);
    } else {
        switch_on(sim, node, false);
    }
}

/* The new machine has an empty disk if the group can spare the old one. Else it gets that one. */
static void move(struct sim *sim, struct sim_node *node, int host)
{
    if (!node->rests) {
        sim_machine_switch_off(sim, node, "is replaced by another machine");
        sim_features_note("replace");
    }
    if (node->is_back)
        sim_disk_exchange(sim, node);
    if (node->life > 0 && sim->now < sim->faults_end && sim_wipe_may(sim, node))
        sim_wipe(sim, node, false);
    node->dir.host = host;
}

static void tend_idle(struct sim *sim, struct sim_node *node)
{
    if (node->rests) {
        if (node->dir.identity.cluster != 0 && rival_of(sim, node) == NULL &&
            errs(sim, sim->admin.reuses_directories, STARTS_OLD, "old_directories"))
            switch_on(sim, node, true);
        return;
    }
    node->stays_on = node->stays_on || errs(sim, sim->admin.leaves_running, 600, "left_running");
    if (node->stays_on)
        return;
    sim->happenings->seats_switched_off++;
    sim_machine_switch_off(sim, node, "is switched off");
}

void sim_machine_tend(struct sim *sim, struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    if (!sim_node_is_needed(sim, node)) {
        tend_idle(sim, node);
        return;
    }
    int host = sim_host_of(sim_listed_address(sim, node->group, node->replica));
    bool is_leaving = group->stage >= WIRE_STAGE_DRAINING || node->replica >= group->plan.wish;
    if (host >= 0 && host != home_of(node))
        move(sim, node, host);
    if (!node->rests && is_leaving &&
        errs(sim, sim->admin.stops_early, STOPS_EARLY, "stopped_early")) {
        sim_machine_switch_off(sim, node, "is switched off too early");
        put_off(sim, node);
    }
    /* Only a seat in use can register a disk. */
    bool may_start = sim_group_is_in_use(group) || node->is_back || node->dir.identity.cluster != 0;
    if (node->rests && may_start && sim->now >= node->start_at && !group->is_forgotten)
        start(sim, node);
}
