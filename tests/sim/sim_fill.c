#include "tests/sim/sim_fill.h"
#include "tests/sim/sim_guarded.h"
#include "tests/sim/sim_truth.h"

#define ANSWERED_WITHIN (3 * WIRE_SECOND) /* a DELETE, however full the disks are */

static bool is_nearly_full(const struct sim_node *node)
{
    return node->dir.log.ops->is_low(node->dir.log.self);
}

static void set_all(struct sim *sim, bool low)
{
    for (int i = 0; i < sim->node_count; i++)
        if (sim->nodes[i].group != WIRE_GROUP_MANAGERS)
            sim_node_set_full(sim, &sim->nodes[i], false, low);
}

/* Where the leaders have it. */
static bool is_leased(const struct sim *sim)
{
    bool leased = false;
    for (int i = 0; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        if (node->group != WIRE_GROUP_MANAGERS && sim_node_leads(node))
            leased = leased || sim_guarded_is_leased(node);
    }
    return leased;
}

/* Full disks still take renewals. */
static bool was_renewed_while_full(const struct sim *sim)
{
    const struct sim_true_key *key;
    for (size_t i = 0; (key = sim_truth_key(sim->truth, i)) != NULL; i++)
        if (span_equal(sim_name_of(key), sim_peek_key()))
            return key->renewed_at > sim->now - SIM_FILL_JUDGED;
    return false;
}

bool sim_fill_begin(struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++)
        if (is_nearly_full(&sim->nodes[i]))
            return false;
    set_all(sim, true);
    sim->leased_when_full = is_leased(sim);
    return true;
}

static void judge_deletes(struct sim *sim)
{
    for (int i = 0; i < sim->client_count; i++) {
        const struct sim_client *client = &sim->clients[i];
        for (int place = 0; place < CLIENT_CALLS_MAX && client->open == 1; place++) {
            if (client->calls[place].id == 0 ||
                !sim_guarded_is_shared(client->calls[place].guarded))
                continue;
            const struct history_call *call =
                history_call(sim->history, client->calls[place].record);
            wire_time waits = sim->now - (wire_time)(call->invoke_ns / 1000);
            if (call->op == HISTORY_DELETE && waits > ANSWERED_WITHIN)
                sim_fail(sim, "client %d: a DELETE has waited for %d ms while disks are full", i,
                         (int)(waits / WIRE_MS));
        }
    }
}

void sim_fill_judge(struct sim *sim)
{
    if (!sim->weather.fills_only || sim->now >= sim->faults_end)
        return;
    if (is_leased(sim) && !was_renewed_while_full(sim))
        sim_fail(sim,
                 "a pair that was to live for 3 s is still there, %d s after disks became full",
                 (int)(SIM_FILL_JUDGED / WIRE_SECOND));
    judge_deletes(sim);
    sim->happenings->lives_ended_while_full += sim->leased_when_full && !is_leased(sim);
}

void sim_fill_end(struct sim *sim)
{
    set_all(sim, false);
}
