/* What the roles of a node are made with beside their configuration. */
#include "manager/map_machine.h"
#include "manager/oracle.h"
#include "server/coordinator/conductor.h"
#include "server/coordinator/courier.h"
#include "server/coordinator/mover.h"
#include "server/machine/kv_machine.h"
#include "tests/sim/sim_grow.h"
#include "tests/sim/sim_mirror.h"
#include "tests/sim/sim_move.h"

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

struct smr_machine sim_roles_machine(struct sim *sim, const struct sim_node *node)
{
    if (node->group == WIRE_GROUP_MANAGERS) {
        struct smr_machine managers = map_machine_new(&(struct map_flags){.base = &node->base});
        sim_lifecycle_fit_managers(sim, &managers);
        return managers;
    }
    const struct kv_founding founding = sim_founding(sim, node->group);
    struct smr_machine machine = kv_machine_found(&node->base, &founding);
    sim_mirrors_start_node(sim, node, machine);
    if (node->old)
        sim_version_downgrade(&machine);
    return machine;
}

static const char *const managers[] = {"m:1", "m:2", "m:3"};

static void store_topology(void *context, const struct wire_topology *topology)
{
    struct sim_node *node = context;
    wire_writer_clear(&node->topology);
    wire_topology_encode(topology, &node->topology);
}

/* A new disk has none. An old one may have any earlier topology, and calls must still be right. */
static void restore_topology(struct sim *sim, struct sim_node *node)
{
    struct wire_topology stored = {0};
    if (node->starts > 1 && node->topology.size > 0 &&
        wire_topology_decode(wire_writer_span(&node->topology), &stored) != WIRE_OK)
        sim_fail(sim, "node %d: its stored topology does not decode", node->index);
    conductor_restore(node->conductor,
                      &(struct topology_store){.put = store_topology, .context = node}, &stored);
    wire_topology_free(&stored);
}

void sim_roles_add_conductor(struct sim *sim, struct sim_node *node, struct smr_config *config)
{
    node->conductor = (struct smr_role){0};
    if (node->group == WIRE_GROUP_MANAGERS || node->old || sim->group_count <= 2)
        return;
    config->conducts = sim_founding(sim, 0).partitions;
    node->conductor = conductor_new(config, managers, (size_t)sim->groups[0].replica_count);
    restore_topology(sim, node);
    if (sim->moves == NULL)
        return;
    mover_bound_pages(conductor_mover(node->conductor), sim->moves->page_bytes);
    if (sim_only_fault == NULL && sim->seed / 48 % 4 != 0) /* else few moves would need a renewal */
        mover_bound_own_wait(conductor_mover(node->conductor), 2);
}

/* Of chains: managers have an oracle, servers somebody who speaks with it. */
void sim_roles_add_oracle(struct sim *sim, struct sim_node *node, struct smr_config *config)
{
    node->courier = (struct smr_role){0};
    node->overseer = (struct smr_overseer){0};
    sim_grow_configure(sim, node, config);
    if (!sim->chain && !config->is_elastic)
        return;
    if (node->old)
        config->timing.chain_lease = SMR_CHAIN_LEASE_MAX;
    if (node->group == WIRE_GROUP_MANAGERS)
        node->overseer = oracle_new(sim_founding(sim, 0).partitions,
                                    sim->grow != NULL ? sim->grow->founded
                                                      : (uint8_t)sim->groups[1].replica_count,
                                    config->seed);
    else
        node->courier = courier_new(config, managers, (size_t)sim->groups[0].replica_count);
    config->overseer = node->overseer;
    if (node->group == WIRE_GROUP_MANAGERS && sim_chance(sim, sim->weather.old))
        sim_version_downgrade_overseer(&config->overseer);
}
