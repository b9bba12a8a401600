/* The end of a replica's process.
 *
 * A crash comes between two events or between two effects of one step, and loses what was not
 * committed. A commit that is under way then, or that fails, is durable as a whole or not at all: an
 * LMDB transaction takes effect by the one write of its meta page. */
#include <stdlib.h>

#include "smr/api/api.h"
#include "smr/applier/applier.h"
#include "smr/keeper/keeper.h"
#include "smr/snapshot/checkpointer.h"
#include "smr/snapshot/streamer.h"
#include "tests/sim/sim_cluster.h"
#include "tests/sim/sim_mirror.h"

static void collect_counters(struct sim *sim, struct sim_node *node)
{
    if (sim_node_is_chain(sim, node)) {
        sim->happenings->chain_slots_cut += smr_keeper_counters(node->roles.acceptor)->cut_slots;
        sim->happenings->chain_snapshots += smr_applier_counters(node->roles.applier)->takeovers;
    }
    if (node->overseer.ops != NULL)
        sim_chain_collect(sim->happenings, oracle_counters(node->overseer));
    smr_counters_add(sim->counters, smr_api_counters(node->roles.api));
    smr_counters_add(sim->counters, smr_group_proposer_counters(&node->roles));
    smr_counters_add(sim->counters, smr_keeper_counters(node->roles.acceptor));
    smr_counters_add(sim->counters, smr_applier_counters(node->roles.applier));
    smr_counters_add(sim->counters, smr_checkpointer_counters(node->roles.checkpointer));
    smr_counters_add(sim->counters, smr_streamer_counters(node->roles.streamer));
}

static void end_roles(struct sim_node *node)
{
    smr_group_free(&node->roles);
    if (node->courier.ops != NULL)
        node->courier.ops->destroy(node->courier.self);
    if (node->conductor.ops != NULL)
        node->conductor.ops->destroy(node->conductor.self);
    node->courier = node->conductor = (struct smr_role){0};
    node->overseer = (struct smr_overseer){0};
}

void sim_node_crash(struct sim *sim, struct sim_node *node)
{
    assert(sim_node_runs(node));
    if (node->join != NULL) {
        sim_join_free(node);
        sim_base_restart(sim, node);
        node->paused_until = 0;
        return;
    }
    sim->happenings->crashes++;
    node->died_leading = sim_node_leads(node);
    sim->happenings->leaders_crashed += node->died_leading;
    sim->groups[node->group_index].died_at = sim->now;
    if (node->committing && sim_chance(sim, 500) && sim_node_make_durable(sim, node)) {
        sim->happenings->crashes_in_commit++; /* it was durable, but nobody was told */
    } else if (node->put_count > 0 || node->state_put) {
        sim->happenings->unsynced_writes_lost++;
    }
    smr_memory_log_crash(node->dir.log);
    node->put_count = 0;
    node->state_put = false;
    node->committing = false;
    node->put_off = false;
    node->waits_for_room = false;
    node->room_told = SMR_ROOM_ENOUGH;
    smr_out_clear(&node->held);
    sim_mirrors_crash_node(sim, node);
    collect_counters(sim, node);
    end_roles(node);
    sim_base_restart(sim, node);
    for (int role = 0; role < SIM_ROLES; role++) {
        sim_inbox_empty(&node->inbox[role]);
        sim_inbox_empty(&node->outbox[role]);
        node->step_due[role] = false;
    }
    node->alive = node->starts_again = false;
    node->led = false;
    node->applied = 0;
    node->crash_countdown = 0;
    node->paused_until = node->ending_until = 0;
    memset(node->reads, 0, sizeof node->reads);
    node->lent_until = 0;
    sim_lines_end(sim, node);
}

void sim_node_free(struct sim *sim, struct sim_node *node)
{
    if (node->alive) {
        collect_counters(sim, node);
        end_roles(node);
    }
    for (int role = 0; role < SIM_ROLES; role++) {
        sim_inbox_empty(&node->inbox[role]);
        sim_inbox_empty(&node->outbox[role]);
        free(node->inbox[role].letters);
        free(node->outbox[role].letters);
    }
    sim_join_free(node);
    sim_directory_free(&node->dir);
    sim_directory_free(&node->kept);
    smr_out_free(&node->held);
    free(node->puts);
}
