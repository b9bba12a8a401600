/* Heals only a majority, and requires it to serve. A group that waits for a message of a spare
 * replica hangs here. */
#include "tests/sim/sim_progress.h"

#include "tests/sim/sim_repair.h"
#include "wire/kv/move.h"

#define SILENCE_MAX (5 * WIRE_SECOND) /* between near replicas with quick disks */
#define CALLS_FOR (40 * WIRE_SECOND)  /* then clients begin no more calls */
#define LOOK_EVERY (100 * WIRE_MS)

enum { STEPS = 32 };       /* of two elections, a session and a transaction, in a row */
enum { STEPS_A_PAGE = 4 }; /* a call reads it, another writes it, and each asks a majority */
enum { NEW_CLIENT_CALLS = 8, STOPS_MAX = 4 };

/* --- the minority ----------------------------------------------------------------------------- */

static void leave_unhealed(struct sim *sim, struct sim_node *node)
{
    uint64_t how = sim_below(sim, 5);
    bool is_deaf = how & 1, is_mute = how & 2;
    sim->happenings->rests++;
    node->is_unhealed = true;
    for (int other = 0; other < SIM_ENDS_MAX; other++) {
        sim->cut[other][node->index] |= other != node->index && is_deaf;
        sim->cut[node->index][other] |= other != node->index && is_mute;
    }
    if (is_deaf || is_mute) {
        sim_note(sim, "%-4s ******** stays%s%s", node->name, is_deaf ? " deaf" : "",
                 is_mute ? " mute" : "");
        return;
    }
    sim_machine_switch_off(sim, node, "stays down until all calls are answered");
    node->start_at = WIRE_NEVER;
}

void sim_minority_draw(struct sim *sim)
{
    if (!sim->workload.bare_majority ||
        sim->admin.has_lost_managers) /* a rebuild needs all servers */
        return;
    int first = (int)sim_below(sim, (uint64_t)sim->node_count);
    for (int i = 0; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[(first + i) % sim->node_count];
        /* Once the managers have changed, flags name only m0. Without it no client is connected. */
        bool is_only_known = node->index == 0 && sim->shape.managers.version != 0;
        if (sim_node_is_in_use(sim, node) && !is_only_known &&
            sim_survives(sim, &sim->groups[node->group_index],
                         (struct sim_risk){.lost = 1U << node->replica}))
            leave_unhealed(sim, node);
    }
}

bool sim_minority_heal(struct sim *sim)
{
    bool has_healed = false;
    memset(sim->cut, 0, sizeof sim->cut);
    for (int i = 0; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (!node->is_unhealed)
            continue;
        sim_note(sim, "%-4s ******** is healed, too", node->name);
        has_healed = true;
        node->is_unhealed = false;
        node->start_at = 0;
        node->rests &= sim_has_managers(sim); /* then the operator starts it */
        sim_fault_restart(sim, node);
    }
    for (int i = 0; i < sim->node_count && has_healed; i++)
        sim_lines_begin(sim, &sim->nodes[i]);
    return has_healed;
}

/* --- silence ---------------------------------------------------------------------------------- */

/* The only scaling, by what the life has drawn. */
static wire_time silence_max(const struct sim *sim)
{
    const struct sim_weather *w = &sim->weather;
    wire_time most = SILENCE_MAX + STEPS * (2 * w->distance + w->commit_min);
    if (w->timing.step_down > smr_timing_default().step_down) /* a deaf leader leads on */
        most += w->timing.step_down;
    if (sim->chain) /* its failover may follow that of the managers */
        most += SMR_CHAIN_LEASE_MAX + WIRE_SECOND;
    if (w->page_bytes < WIRE_MOVE_PAGE_BYTES) /* a hand-over may need a page for each key */
        most += (wire_time)sim->workload.key_count * STEPS_A_PAGE * 2 * w->distance;
    if (w->refuses_inquiries ||
        w->old > 0) /* clients repeat a lost call to an older server seldom */
        most += 4 * CLIENT_TRY_TIMEOUT;
    return most;
}

static bool is_silent(const struct sim *sim)
{
    for (int i = 0; i < sim->client_count; i++) {
        if (sim_client_longest_wait(sim, &sim->clients[i], sim->served_at) > silence_max(sim))
            return true;
    }
    return sim_restore_wait(sim, sim->served_at) > silence_max(sim);
}

/* Returns true once all calls have ended, or false if they have met silence. */
static bool serve(struct sim *sim)
{
    const wire_time stop_at = sim->now + CALLS_FOR;
    sim->served_at = sim->now;
    while (!sim_clients_done(sim) && !is_silent(sim)) {
        sim_pass(sim, LOOK_EVERY);
        if (sim->now >= stop_at)
            sim_clients_stop(sim);
    }
    return sim_clients_done(sim);
}

static void add_new_client(struct sim *sim)
{
    sim->clients[0].calls_left = NEW_CLIENT_CALLS;
    sim->clients[0].timeout = 0;
    sim_client_replace(sim, &sim->clients[0], true);
}

static bool serve_or_end_stops(struct sim *sim)
{
    for (int stops = 0; !serve(sim); stops++) {
        if (stops == STOPS_MAX)
            sim_fail(sim, "a known stop does not end");
        if (!sim_stop_end(sim))
            return false;
    }
    return true;
}

void sim_serve_new_client(struct sim *sim)
{
    add_new_client(sim);
    if (!serve_or_end_stops(sim))
        sim_fail(sim, "a healed cluster has to be salvaged");
}

bool sim_serve_by_majority(struct sim *sim)
{
    if (!serve_or_end_stops(sim))
        return false;
    add_new_client(sim);
    if (!serve_or_end_stops(sim))
        return false;
    sim_minority_heal(sim);
    for (int i = 0; i < sim->group_count; i++) { /* no call may have needed a lost group */
        const struct sim_cluster_group *group = &sim->groups[i];
        if (!sim_group_is_lost(sim, group) && !sim_stop_has_damaged_chain(sim, group))
            continue;
        sim_pass(sim, silence_max(sim));
        bool has_stopped =
            sim_group_is_lost(sim, group) || sim_stop_names_damaged_chain(sim, group);
        if (has_stopped && sim_group_is_in_use(group) && !sim_stop_end(sim))
            return false;
    }
    return true;
}
