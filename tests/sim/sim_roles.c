/* The roles of a node, made from its directory as actors/node.c and the two programs make them. */
#include "manager/map_machine.h"
#include "manager/oracle.h"
#include "server/coordinator/conductor.h"
#include "server/coordinator/courier.h"
#include "server/coordinator/mover.h"
#include "server/machine/kv_machine.h"
#include "server/store/kv_founding.h"
#include "tests/sim/sim_cluster.h"
#include "tests/sim/sim_mirror.h"

const enum wire_role sim_node_roles[SIM_NODE_ROLES] = {
    WIRE_ROLE_ACCEPTOR, WIRE_ROLE_APPLIER, WIRE_ROLE_CHECKPOINTER, WIRE_ROLE_STREAMER,
    WIRE_ROLE_PROPOSER, WIRE_ROLE_API,     WIRE_ROLE_COURIER,      WIRE_ROLE_CONDUCTOR};

struct smr_role sim_role_of(const struct sim_node *node, enum wire_role role)
{
    switch (role) {
    case WIRE_ROLE_API:
        return node->roles.api;
    case WIRE_ROLE_PROPOSER:
        return node->roles.proposer;
    case WIRE_ROLE_APPLIER:
        return node->roles.applier;
    case WIRE_ROLE_CHECKPOINTER:
        return node->roles.checkpointer;
    case WIRE_ROLE_STREAMER:
        return node->roles.streamer;
    case WIRE_ROLE_COURIER:
        return node->courier;
    case WIRE_ROLE_CONDUCTOR:
        return node->conductor;
    default:
        return node->roles.acceptor;
    }
}

struct wire_sender sim_node_sender(const struct sim_node *node)
{
    const struct wire_identity *identity = &node->dir.identity;
    return (struct wire_sender){.cluster = identity->cluster,
                                .group = node->group,
                                .replica = node->replica,
                                .incarnation = identity->incarnation,
                                .birth = identity->birth,
                                .start = identity->start};
}

/* --- the stored topology ---------------------------------------------------------------------- */

static void store_topology(void *context, const struct wire_topology *topology)
{
    struct sim_node *node = context;
    wire_writer_clear(&node->dir.topology);
    wire_topology_encode(topology, &node->dir.topology);
}

static void start_again(void *node)
{
    ((struct sim_node *)node)->starts_again = true;
}

struct wire_topology sim_roles_stored_topology(const struct sim *sim, const struct sim_node *node)
{
    struct wire_topology stored = {0};
    if (node->dir.topology.size > 0 &&
        wire_topology_decode(wire_writer_span(&node->dir.topology), &stored) != WIRE_OK)
        sim_fail(sim, "node %d: its stored topology does not decode", node->index);
    return stored;
}

void sim_roles_store_shape(const struct sim *sim, struct sim_node *node,
                           const struct wire_shape *shape)
{
    struct wire_topology stored = sim_roles_stored_topology(sim, node);
    store_topology(node, &(struct wire_topology){stored.manager_count, stored.managers, *shape});
    wire_topology_free(&stored);
}

/* --- the two programs ------------------------------------------------------------------------- */

static void add_conductor(struct sim *sim, struct sim_node *node, const struct smr_config *config)
{
    const struct topology_store store = {
        .put = store_topology, .restart = start_again, .context = node};
    const struct access_poll poll = {.store = sim_access_store(sim, node),
                                     .cluster = config->self.cluster};
    struct wire_topology stored = sim_roles_stored_topology(sim, node);
    const char *managers[SIM_REPLICAS_MAX];
    sim_given_managers(sim, managers);
    node->conductor = conductor_new(config, managers, sim->admin.managers);
    conductor_restore(node->conductor, &store, &stored);
    conductor_poll_access(node->conductor, &poll);
    wire_topology_free(&stored);
    if (sim->weather.transactions_max > 0)
        conductor_bound(node->conductor, sim->weather.transactions_max);
    mover_bound_pages(conductor_mover(node->conductor), sim->weather.page_bytes);
    if (sim->weather.short_own_waits) /* else few moves would need a renewal */
        mover_bound_own_wait(conductor_mover(node->conductor), 2);
}

/* Each life of a server has other caches, since no answer may depend on them. */
static void shrink_caches(struct sim_node *node, uint64_t seed)
{
    static const size_t due_bytes[] = {400, 2000, (size_t)WIRE_DUE_BYTES_MAX};
    struct wire_random random = {seed};
    const size_t known_max = (size_t)1 << wire_random_below(&random, 8);
    kv_machine_shrink_caches(node->machine, seed, known_max,
                             due_bytes[wire_random_below(&random, 3)]);
    node->dir.base.is_cold = wire_random_below(&random, 3) == 0;
}

static void make_server(struct sim *sim, struct sim_node *node, struct smr_config *config)
{
    node->dir.identity.group = node->group;
    const struct kv_founding founding = kv_founding_of(&node->dir.identity);
    config->accepts_loss = node->accepts_loss;
    config->is_founder = sim_version_is_founder(sim, node);
    config->is_elastic = sim_has_managers(sim) && !node->old;
    config->conducts = config->is_elastic ? founding.partitions : 0;
    node->machine = kv_machine_found(&node->dir.base, &founding);
    shrink_caches(node, config->seed);
    sim_mirrors_start_node(sim, node, node->machine);
    if (node->old) {
        config->timing.chain_lease = SMR_CHAIN_LEASE_MAX;
        sim_version_downgrade(&node->machine);
    }
    if (config->is_elastic || sim->chain)
        node->courier = courier_new(config, sim_first_addresses, sim->admin.managers);
    if (config->is_elastic)
        add_conductor(sim, node, config);
}

static void make_manager(struct sim *sim, struct sim_node *node, struct smr_config *config)
{
    const struct sim_cluster_group *first = &sim->groups[1];
    config->is_elastic = sim->weather.has_elastic_managers || sim->admin.changes_managers ||
                         sim->shape.managers.version != 0;
    config->has_predecessor = node->has_predecessor;
    config->opening = wire_writer_span(&sim->opening);
    node->machine = map_machine_new(&(struct map_flags){.access = sim_access_store(sim, node),
                                                        .base = &node->dir.base,
                                                        .manager_count = sim->admin.managers});
    if (sim->admin.has_old_managers)
        sim_version_downgrade_manager(&node->machine);
    if (!sim->chain)
        return;
    config->overseer = node->overseer =
        oracle_new(first->founding.partitions, first->voters[0], config->seed);
    if (sim_chance(sim, sim->weather.old))
        sim_version_downgrade_overseer(&config->overseer);
}

void sim_roles_new(struct sim *sim, struct sim_node *node)
{
    struct smr_config config = {
        .self = sim_node_sender(node),
        .replica_count = node->dir.identity.replica_count,
        .protocol = sim->groups[node->group_index].protocol,
        .seed = wire_random_next(&sim->random),
        .checkpointing = sim->weather.checkpointing,
        .reads = sim->weather.reads,
        .allow_admin = sim->weather.allow_admin,
        .api_calls_max = sim->weather.api_calls_max,
        .untaken_bytes = node->old ? 0 : sim->weather.untaken_bytes, /* an old one hears no TAKEN */
        .session_count_max = sim->weather.session_count_max,
    };
    if (config.protocol == WIRE_PROTOCOL_QUEPAXA && config.reads != SMR_READS_LOG)
        config.reads = SMR_READS_INDEX;
    config.timing = sim_version_timing(sim, node);
    if (node->group == WIRE_GROUP_MANAGERS)
        make_manager(sim, node, &config);
    else
        make_server(sim, node, &config);
    node->roles = smr_group_new(&config, node->machine, node->dir.log);
}
