/* The operator and the managers' own group: it orders other numbers of managers, and it rebuilds
 * them from the servers after all their disks are lost. */
#include "manager/rebuild.h"
#include "tests/sim/sim_progress.h"
#include "tests/sim/sim_features.h"
#include "wire/base/figures.h"

enum { MANAGERS_MAX = 5 };

uint8_t sim_managers_max(const struct sim *sim)
{
    return sim->admin.changes_managers ? MANAGERS_MAX : sim->admin.managers;
}

/* --- other numbers ---------------------------------------------------------------------------- */

static void wish(struct sim *sim)
{
    struct sim_operator *self = &sim->admin;
    const struct sim_cluster_group *group = &sim->groups[0];
    uint8_t count = (uint8_t)(1 + 2 * sim_below(sim, MANAGERS_MAX / 2 + 1));
    if (group->plan.wish != self->wished_managers || count == self->wished_managers ||
        !sim_chance(sim, sim_electorates_are_settled(sim, group) ? 100 : 15) ||
        !sim_survives(sim, group, (struct sim_risk){.wish = count}))
        return;
    sim_note(sim, "---- ******** the operator wishes %u managers", count);
    sim_features_note("managers");
    self->wished_managers = count;
}

static void order(struct sim *sim)
{
    struct wire_shape_call call = {.op = WIRE_SHAPE_MANAGERS,
                                   .orders = sim->shape.managers.version,
                                   .replicas = sim->admin.wished_managers};
    struct wire_writer body = {0};
    uint64_t taken = 0;
    for (wire_replica i = sim->groups[0].plan.seats; i < call.replicas; i++) {
        struct wire_seat seat = {.group = WIRE_GROUP_MANAGERS, .replica = i};
        sim_machine_choose(sim, &seat, &taken);
        wire_seats_put(&call.seats, &seat);
    }
    wire_shape_call_encode(&call, &body);
    wire_shape_call_free(&call);
    sim_call_managers(sim, &body);
}

/* --- lost managers ---------------------------------------------------------------------------- */

static void set_lost(struct sim *sim, bool are_lost)
{
    sim->admin.has_lost_managers = sim->groups[0].is_forgotten = sim->groups[0].doomed = are_lost;
    sim->served_at = sim->now;
}

/* Returns true if a majority of each partition can serve without managers. */
static bool have_joined(const struct sim *sim)
{
    bool have = true;
    for (int i = 1; i < sim->group_count; i++) {
        const struct sim_cluster_group *group = &sim->groups[i];
        struct sim_risk risk = {0};
        for (int k = 0; k < group->replica_count; k++)
            risk.lost |= (unsigned)(sim->nodes[group->first_node + k].dir.topology.size == 0) << k;
        have &= !sim_group_is_in_use(group) || sim_survives(sim, group, risk);
    }
    return have;
}

static const struct sim_node *seat_in(struct sim *sim, const struct wire_map *map, uint32_t index)
{
    const struct sim_cluster_group *group = sim_group_newest(sim, index / map->server_rf);
    return &sim->nodes[group->first_node + (int)(index % map->server_rf)];
}

/* A server whose disk is lost cannot join without managers. One that has just moved is lost, too,
 * and so is one without a topology, as the refusal of a rebuild advises. */
static bool is_lost(struct sim *sim, const struct wire_map *map, uint32_t index)
{
    const struct sim_directory *dir = &seat_in(sim, map, index)->dir;
    return dir->identity.cluster == 0 || dir->host != sim_host_of(map->servers[index].address) ||
           dir->topology.size == 0;
}

static bool finds_majorities(struct sim *sim, const struct wire_map *map)
{
    bool finds = true;
    for (uint32_t first = 0; first < map->server_count; first += map->server_rf) {
        unsigned found = 0;
        for (uint32_t i = first; i < first + map->server_rf; i++)
            found += !is_lost(sim, map, i);
        finds &= found >= smr_quorum(map->server_rf);
    }
    return finds;
}

/* A rebuild reads one directory. That needs the newest list of clients, and a topology that has
 * life cycles and finds a majority of each partition. A server that has not heard the managers
 * since their first moments lacks those. */
static bool has_fit_directory(struct sim *sim)
{
    uint64_t newest = 0;
    bool has = false;
    for (int i = sim->groups[1].first_node; i < sim->node_count; i++) {
        struct wire_topology stored = sim_roles_stored_topology(sim, &sim->nodes[i]);
        uint64_t version = sim->nodes[i].dir.access_version;
        if (version >= newest) {
            has = (stored.shape.has_lifecycles && finds_majorities(sim, &stored.shape.map)) ||
                  (has && version == newest);
            newest = version;
        }
        wire_topology_free(&stored);
    }
    return has;
}

bool sim_managers_can_be_rebuilt(struct sim *sim)
{
    return !sim->chain && sim->shape.orders == 0 && have_joined(sim) && has_fit_directory(sim);
}

static void lose(struct sim *sim)
{
    if (sim->groups[0].doomed || !(have_joined(sim) || sim_chance(sim, 100)))
        return;
    sim->admin.loses_managers = false;
    set_lost(sim, true);
    for (int i = 0; i < sim->groups[0].replica_count; i++)
        sim_machine_switch_off(sim, &sim->nodes[i], "is lost, like all managers");
}

static void forget_manager(struct sim *sim, struct sim_node *node)
{
    const struct sim_node old = *node;
    sim_node_free(sim, node);
    *node = (struct sim_node){.index = old.index,
                              .group = old.group,
                              .replica = old.replica,
                              .life = old.life,
                              .clock = old.clock,
                              .rests = true,
                              .dir = sim_directory_new(sim, -1)};
    memcpy(node->name, old.name, sizeof node->name);
}

/* The rebuilt managers refuse the disk of each server that did not answer. */
static void empty_silent_servers(struct sim *sim, const struct wire_map *rebuilt)
{
    for (int i = sim->groups[1].first_node; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        bool has_disk =
            wire_map_has(rebuilt, node->group, node->replica) &&
            rebuilt->servers[node->group * rebuilt->server_rf + node->replica].birth.nonce != 0;
        if (has_disk || !sim_group_is_in_use(&sim->groups[node->group_index]))
            continue;
        sim_machine_switch_off(sim, node, "is switched off, and gets an empty disk");
        if (node->is_back)
            sim_disk_exchange(sim, node);
        sim_wipe(sim, node, false);
    }
}

/* The new managers are a new group, with the same nodes. */
static void begin_anew(struct sim *sim, struct rebuild_output *out)
{
    struct sim_cluster_group *group = &sim->groups[0];
    sim_note(sim, "---- ******** the operator has rebuilt the managers");
    sim_features_note("rebuild");
    sim->happenings->managers_rebuilt++;
    sim->happenings->chains_rebuilt += sim->chain;
    for (int i = 0; i < group->replica_count; i++)
        forget_manager(sim, &sim->nodes[i]);
    empty_silent_servers(sim, &out->shape.map);
    sim_directory_free(&sim->copy);
    sim_check_free_group(group);
    *group = (struct sim_cluster_group){.group = group->group,
                                        .protocol = group->protocol,
                                        .replica_count = group->replica_count,
                                        .founding = group->founding,
                                        .stage = group->stage,
                                        .plan = wire_managers_plan(&out->shape.managers),
                                        .voters = {sim->admin.managers}};
    sim_check_add_group(group);
    sim->admin.wished_managers = sim->admin.managers;
    sim->admin.rebuilds_first = false;
    wire_shape_free(&sim->shape);
    wire_writer_free(&sim->opening);
    sim->shape = out->shape;
    sim->opening = out->command;
    *out = (struct rebuild_output){0};
    set_lost(sim, false);
}

/* Returns true if the lost managers logged an order or a step that no server has heard of. That is
 * lost, and harmless; but the simulator's groups have followed it. */
static bool has_lost_orders(struct sim *sim, const struct wire_shape *rebuilt)
{
    bool has_lost = rebuilt->orders != sim->shape.orders;
    for (int i = 1; i < sim->group_count; i++) {
        const struct wire_plan *plan = &sim->groups[i].plan;
        has_lost |= sim_group_is_in_use(&sim->groups[i]) &&
                    (plan->electorate.before != 0 || plan->electorate.voters != plan->wish ||
                     plan->seats != plan->wish);
    }
    return has_lost;
}

/* Returns true if a server may yet get a list of clients that the rebuild has not found. A real
 * operator takes minutes, in which the connections of the lost managers end. */
static bool may_get_lost_list(const struct sim *sim, const struct wire_access *found)
{
    return found->version < sim->access.version &&
           sim_has_answer_under_way(sim, WIRE_GROUP_MANAGERS);
}

static struct rebuild_server ask_server(struct sim *sim, const struct wire_map *map, uint32_t index,
                                        struct client_status *status)
{
    const struct sim_node *seat = seat_in(sim, map, index);
    const struct sim_node *asked = sim_node_at(sim, sim_host_of(map->servers[index].address));
    if (asked == seat && seat->dir.topology.size == 0)
        asked = NULL; /* the operator stops it: see empty_silent_servers */
    *status = sim_health_status(sim, asked);
    if (asked != NULL && sim->admin.changes_access) /* as actors/net/key_list.c does */
        wire_figure_number(&status->figures, "keys.version", asked->dir.access_version);
    return (struct rebuild_server){.is_lost = is_lost(sim, map, index),
                                   .sender = status->sender,
                                   .figures = wire_writer_span(&status->figures)};
}

static struct wire_seats choose_managers(struct sim *sim)
{
    struct wire_seats managers = {0};
    uint64_t taken = 1;
    for (wire_replica i = 0; i < sim->admin.managers; i++) {
        struct wire_seat seat = {.group = WIRE_GROUP_MANAGERS, .replica = i};
        if (i == 0)
            sim_seat_place(&seat, 0); /* where all flags and clients look */
        else
            sim_machine_choose(sim, &seat, &taken);
        wire_seats_put(&managers, &seat);
    }
    return managers;
}

/* The operator stops a server without a topology. That matters only if it leads: another one must. */
static void stop_leaders_without_topology(struct sim *sim)
{
    for (int i = sim->groups[1].first_node; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (sim_node_leads(node) && node->dir.topology.size == 0 &&
            sim_managers_can_be_rebuilt(sim))
            sim_machine_switch_off(sim, node, "is switched off: it has no topology");
    }
}

/* From the directory of any server. */
static void try_to_rebuild(struct sim *sim)
{
    const struct sim_node *any = &sim->nodes[sim_below(sim, (uint64_t)sim->node_count)];
    struct wire_topology stored = sim_roles_stored_topology(sim, any);
    struct client_status statuses[SIM_NODES_MAX] = {0};
    struct rebuild_server servers[SIM_NODES_MAX];
    struct wire_seats managers = choose_managers(sim);
    struct wire_access access = sim_access_stored(sim, any);
    const struct rebuild_input in = {&stored.shape, &access, servers, &managers};
    struct rebuild_output out = {0};
    stop_leaders_without_topology(sim);
    for (uint32_t i = 0; i < stored.shape.map.server_count; i++)
        servers[i] = ask_server(sim, &stored.shape.map, i, &statuses[i]);
    bool is_rebuilt = stored.shape.map.cluster != 0 && rebuild(&in, &out) == REBUILD_OK;
    if (is_rebuilt && !wire_table_equal(&out.shape.table, &sim->shape.table))
        sim_fail(sim,
                 "the rebuilt managers give hash slots to other partitions than the lost ones");
    if (is_rebuilt && !has_lost_orders(sim, &out.shape) && !may_get_lost_list(sim, &access)) {
        begin_anew(sim, &out);
        sim_access_rebuild(sim, access.version);
    } else if (out.problem[0] != '\0') {
        sim_note(sim, "---- ******** the managers are not rebuilt: %s", out.problem);
    }
    for (uint32_t i = 0; i < stored.shape.map.server_count; i++)
        wire_writer_free(&statuses[i].figures);
    wire_writer_free(&out.command);
    wire_shape_free(&out.shape);
    wire_seats_free(&managers);
    wire_access_free(&access);
    wire_topology_free(&stored);
}

void sim_managers_look(struct sim *sim)
{
    struct sim_operator *self = &sim->admin;
    bool is_healed = sim->now >= sim->faults_end;
    if (self->has_lost_managers) {
        if (sim_chance(sim, 300))
            try_to_rebuild(sim);
        return;
    }
    bool is_due = self->rebuilds_first || !sim->is_dense ||
                  sim->now > sim->faults_end * 3 / 4; /* after some resizes */
    if (self->loses_managers && !is_healed && is_due && self->restore == NULL &&
        sim_chance(sim, self->rebuilds_first ? 100 : 15)) {
        lose(sim);
        return;
    }
    if (self->changes_managers && !is_healed && !self->rebuilds_first)
        wish(sim);
    if (self->wished_managers != sim->groups[0].plan.wish && sim_chance(sim, 300))
        order(sim);
}
