/* What the roles of a node are made with beside their configuration. */
#include "manager/map_machine.h"
#include "manager/oracle.h"
#include "server/conductor.h"
#include "server/courier.h"
#include "server/kv_machine.h"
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
    if (node->group == WIRE_GROUP_MANAGERS)
        return map_machine_new(&(struct map_flags){.base = &node->base});
    const struct kv_founding founding = sim_founding(sim, node->group);
    struct smr_machine machine = kv_machine_found(&node->base, &founding);
    sim_mirrors_start_node(sim, node, machine);
    if (node->old)
        sim_version_downgrade(&machine);
    return machine;
}

static const char *const managers[] = {"m:1", "m:2", "m:3"};

void sim_roles_add_conductor(struct sim *sim, struct sim_node *node, struct smr_config *config)
{
    node->conductor = (struct smr_role){0};
    if (node->group == WIRE_GROUP_MANAGERS || node->old || sim->group_count <= 2)
        return;
    config->conducts = sim_founding(sim, 0).partitions;
    node->conductor = conductor_new(config, managers, (size_t)sim->groups[0].replica_count);
    if (sim->moves != NULL)
        conductor_bound_pages(node->conductor, sim->moves->page_bytes);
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
