/* The simulator's shell of the managers' starter (manager/starter/), as start.c there is the real
 * one. A start takes no time: other nodes answer at once, or amid faults not at all.
 *
 *   - A manager bootstraps no cluster over servers that answer.
 *   - A clone of a manager ends before it opens its directory, if a peer and the original answer. */
#include "manager/starter/starter.h"
#include "tests/sim/sim_cluster.h"
#include "wire/cluster/topology.h"

enum { SILENT = 100 }; /* of a thousand questions amid faults */

struct start {
    struct starter starter;                         /* the real one */
    struct founding founding;                       /* its flags ... */
    struct wire_seat seats[WIRE_REPLICA_COUNT_MAX]; /* ... and the addresses in them */
    bool has_met_servers;                           /* one has answered */
};

/* As a manager's acceptor answers, with the figures of actors/runtime/actor_figures.c. */
static struct client_status status_of_manager(const struct sim *sim, const struct sim_node *node)
{
    struct client_status status = {.sender = sim_node_sender(node)};
    for (wire_replica i = 0; i < sim->groups[0].plan.seats; i++) {
        const char *address = sim_listed_address(sim, WIRE_GROUP_MANAGERS, i);
        struct wire_seat seat = {.group = WIRE_GROUP_MANAGERS, .replica = i};
        if (address == NULL)
            continue;
        sim_seat_place(&seat, sim_host_of(address));
        wire_topology_figure(&seat, &status.figures);
    }
    return status;
}

static void ask(struct sim *sim, struct start *self)
{
    for (uint32_t i = 0; i < self->starter.address_count; i++) {
        struct client_status *answer = &self->starter.answers[i];
        const char *address = self->starter.addresses[i];
        const struct sim_node *node =
            address == NULL ? NULL : sim_node_at(sim, sim_host_of(address));
        if (node != NULL && sim->now < sim->faults_end && sim_scene == NULL &&
            sim_chance(sim, SILENT))
            node = NULL;
        bool is_manager = node != NULL && node->group == WIRE_GROUP_MANAGERS;
        wire_writer_free(&answer->figures);
        *answer = is_manager ? status_of_manager(sim, node) : sim_health_status(sim, node);
        self->has_met_servers |= node != NULL && !is_manager &&
                                 address[strlen(address) - 1] == '1' &&
                                 node->group == i / self->founding.map.server_rf;
    }
}

static void begin(struct sim *sim, struct start *self, const struct sim_node *node,
                  const struct wire_shape *shape)
{
    struct start_flags flags = {.replica = node->replica,
                                .replica_count = node->dir.identity.replica_count,
                                .backer_path = node->name,
                                .founding = &self->founding,
                                .shape = shape};
    *self = (struct start){0};
    if (sim->shape.map.cluster != 0)
        self->founding = founding_of(&sim->shape, sim->admin.managers);
    for (wire_replica i = 0; i < flags.replica_count; i++) {
        sim_seat_place(&self->seats[i], i);
        flags.peers[i] = self->seats[i].p2p;
    }
    starter_init(&self->starter, &flags, wire_random_next(&sim->random));
}

static void end(struct start *self)
{
    starter_free(&self->starter);
    wire_map_free(&self->founding.map);
}

/* Reads the directory as actors/storage/log/store.c shows it, and takes one step. */
static enum start_task step(struct sim *sim, struct start *self, const struct sim_node *node)
{
    struct starter *starter = &self->starter;
    wire_slot highest;
    node->dir.log.ops->load(node->dir.log.self, &starter->state, &highest);
    const struct wire_electorate *electorate = starter->state.electorate.voters != 0
                                                   ? &starter->state.electorate
                                                   : &starter->flags.shape->managers.electorate;
    starter->identity = node->dir.identity;
    starter->is_in_doubt = node->dir.log.ops->marks(node->dir.log.self).doubt != WIRE_DOUBT_NONE;
    starter->identity.topology = node->dir.identity.cluster;
    starter->identity.keepers = wire_electorate_keepers(electorate);
    enum start_task task = starter_step(starter);
    for (size_t i = 0; i < starter->lines.count; i++)
        sim_node_say(sim, node, starter->lines.effects[i].say.line);
    smr_out_clear(&starter->lines);
    if (task == START_ASK)
        ask(sim, self);
    if (task == START_REFUSE)
        sim_node_say(sim, node, starter->refusal);
    return task;
}

/* Returns NULL if the manager serves, else why its process ends. */
static const char *run(struct sim *sim, struct start *self, struct sim_node *node)
{
    const struct smr_log log = node->dir.log;
    for (;;) {
        enum start_task task = step(sim, self, node);
        if (task == START_SERVE)
            return NULL;
        if (task == START_REFUSE)
            return "refuses to start";
        if (task == START_PUT_IDENTITY)
            node->dir.identity.birth = self->starter.identity.birth;
        if (task != START_PUT_STATE)
            continue;
        log.ops->put_state(log.self, &self->starter.state);
        if (log.ops->commit(log.self) != WIRE_OK)
            return "ends: its disk is full";
    }
}

static bool has_voting_manager(const struct sim *sim)
{
    for (int i = 0; i < sim->groups[0].replica_count; i++) {
        if (sim_node_is_admitted(&sim->nodes[i]))
            return true;
    }
    return false;
}

/* An empty directory gets flags that name its seat. Managers of one rebuild sign alike. */
static void give_flags(const struct sim *sim, struct sim_node *node)
{
    struct wire_identity *identity = &node->dir.identity;
    if (identity->cluster == 0)
        *identity = (struct wire_identity){.cluster = SIM_CLUSTER + sim->shape.managers.rebuilds,
                                           .replica_count = (uint8_t)(node->replica + 1) | 1};
    if (identity->replica_count < sim->admin.managers)
        identity->replica_count = sim->admin.managers;
}

/* A founder of several may have no shape, since it could ask no peer. */
void sim_start_manager(struct sim *sim, struct sim_node *node)
{
    static const struct wire_shape none;
    const struct wire_managers *record = &sim->shape.managers;
    bool is_founder = node->replica < record->founders;
    bool is_rebuilt = record->rebuilds > 0 && is_founder && node->disks == 0;
    bool has_none = is_founder && record->founders > 1 && !is_rebuilt && sim_chance(sim, 500);
    struct start self;
    give_flags(sim, node);
    begin(sim, &self, node, has_none ? &none : &sim->shape);
    self.starter.is_rebuilt = is_rebuilt;
    const char *why = run(sim, &self, node);
    node->has_predecessor = self.starter.has_predecessor;
    if (why == NULL && self.has_met_servers && !is_rebuilt && !node->has_predecessor &&
        !sim_node_is_admitted(node))
        sim_fail(sim, "%s would bootstrap a cluster over running servers", node->name);
    if (why == NULL && is_rebuilt && node->has_predecessor && !has_voting_manager(sim))
        why = "rebuilds nothing, so the operator stops it";
    end(&self);
    if (why == NULL) {
        sim->happenings->managers_held_back += node->has_predecessor;
        sim_node_serve(sim, node);
        return;
    }
    node->start_at = sim->now + (wire_time)sim_below(sim, WIRE_SECOND);
    sim_machine_switch_off(sim, node, why);
}

/* The clone changes nothing, so it needs no directory of its own. */
void sim_start_clone(struct sim *sim, const struct sim_node *node)
{
    struct start self;
    enum start_task task;
    if (node->group != WIRE_GROUP_MANAGERS || !node->alive || !sim_node_is_in_use(sim, node) ||
        sim->groups[0].plan.electorate.voters < 3)
        return;
    sim_note(sim, "%-4s ******** runs on, and its clone starts elsewhere", node->name);
    begin(sim, &self, node, &sim->shape);
    do {
        task = step(sim, &self, node);
    } while (task == START_ASK);
    end(&self);
    if (task != START_REFUSE)
        sim_fail(sim, "a clone of %s starts beside the original", node->name);
    sim->happenings->clones_refused++;
}
