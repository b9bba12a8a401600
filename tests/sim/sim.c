/* One life: a cluster drawn from the seed, faults, healing, verdict. */
#include "tests/sim/sim.h"
#include "tests/sim/sim_features.h"
#include "tests/sim/sim_chain_disks.h"
#include "tests/sim/sim_cluster.h"
#include "tests/sim/sim_guarded.h"
#include "tests/sim/sim_mirror.h"
#include "tests/sim/sim_only_voter.h"
#include "tests/sim/sim_progress.h"
#include "tests/sim/sim_repair.h"
#include "tests/sim/sim_scripts.h"
#include "tests/sim/sim_serial.h"
#include "tests/sim/sim_truth.h"

const char *sim_replay_command = "madkv-sim";
enum wire_protocol sim_protocol = WIRE_PROTOCOLS;
const char *sim_only_fault;

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include "smr/applier/applier.h"
#include "smr/keeper/keeper.h"

enum { LINE_BYTES_MAX = 1024 }; /* of a note or a failure */
#define ORDERS_WITHIN (60 * WIRE_SECOND)    /* after the last call */
#define CONVERGED_WITHIN (32 * WIRE_SECOND) /* after the last order */
#define WITNESSED_WITHIN (3 * WIRE_SECOND)  /* peers have compared a replica with themselves */
#define FOUND_WITHIN (5 * WIRE_SECOND)      /* a replica knows that it is outdated, or has diverged */

static const char *commit; /* of the sources, or NULL */

void sim_set_commit(const char *text)
{
    commit = text;
}

void sim_fail_in(const char *file, const struct sim *sim, const char *format, ...)
{
    char text[LINE_BYTES_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    fflush(NULL);
    if (commit != NULL)
        fprintf(stderr, "commit %s ", commit);
    fprintf(stderr, "seed %" PRIu64 " FAILED at %10.6f %s\n", sim->seed, (double)sim->now / 1e6, text);
    fprintf(stderr, "see it again with: %s --seed %" PRIu64 " --verbose\n", sim_replay_command,
            sim->seed);
    if (sim->trace != NULL)
        sim_trace_failure(sim, file, text);
    _Exit(1);
}

void sim_note_in(const char *file, const struct sim *sim, const char *format, ...)
{
    if (sim->trace == NULL)
        return;
    char line[LINE_BYTES_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    sim_trace_note(sim, file, line);
}

/* --- clocks ------------------------------------------------------------------------------------------- */

/* A machine that has been up for a while, its clock as good or bad as this life's are. */
void sim_clock_set(struct sim *sim, struct sim_clock *clock)
{
    int64_t drift = (int64_t)sim_below(sim, 2 * sim->weather.drift + 1) - sim->weather.drift;
    *clock = (struct sim_clock){.since = sim->now,
                                .base = (wire_time)sim_below(sim, 100 * WIRE_SECOND),
                                .rate = WIRE_SECOND + drift * WIRE_SECOND / 1000};
}

void sim_clock_jump(struct sim *sim, struct sim_clock *clock, wire_time ahead)
{
    assert(ahead >= 0);
    sim->clocks_leap = true;
    clock->base = sim_clock_now(clock, sim->now) + ahead;
    clock->since = sim->now;
}

/* --- the life ----------------------------------------------------------------------------------------- */

static void happen(struct sim *sim, struct sim_event *event)
{
    switch (event->kind) {
    case SIM_CLIENT_ARRIVE:
    case SIM_CLIENT_WAKE:
    case SIM_CLIENT_LOST:
    case SIM_CLIENT_CALL:
    case SIM_CLIENT_CANCEL:
    case SIM_CLIENT_STEP:
    case SIM_CLIENT_MIRROR:
        sim_client_event(sim, event);
        break;
    case SIM_UPGRADE:
        sim_version_upgrade(sim, &sim->nodes[event->node]);
        break;
    case SIM_FAULT:
        sim_fault_event(sim, event);
        break;
    case SIM_OPERATOR:
        sim_operator_look(sim);
        break;
    case SIM_STRIKE:
        sim_operator_strike(sim, &sim->groups[sim->nodes[event->node].group_index]);
        break;
    case SIM_LINE:
        sim_lines_event(sim, event);
        break;
    default:
        sim_node_event(sim, event);
        break;
    }
    sim_letter_free(&event->letter);
}

/* Until `until`, or until `is_done`, which may be NULL, says so. */
static void live(struct sim *sim, wire_time until, bool (*is_done)(struct sim *))
{
    struct sim_event event;
    wire_time ask_at = sim->now;
    while (sim->now < until && sim_next(sim, &event)) {
        sim->now = event.at;
        happen(sim, &event);
        if (sim->trace != NULL)
            sim_trace_changes(sim);
        if (is_done == NULL || sim->now < ask_at)
            continue;
        if (is_done(sim))
            break;
        ask_at = sim->now + 100 * WIRE_MS;
    }
}

void sim_pass(struct sim *sim, wire_time time)
{
    live(sim, sim->now + time, NULL);
}

static bool has_ended_orders(struct sim *sim)
{
    return sim_operator_awaits(sim) == NULL;
}

static void finish_orders(struct sim *sim)
{
    live(sim, sim->now + ORDERS_WITHIN, has_ended_orders);
    if (!has_ended_orders(sim))
        sim_fail(sim, "%s, long after healing", sim_operator_awaits(sim));
}

/* Returns NULL if the node is as its peers, else how it differs. */
static const char *lag_of(const struct sim *sim, const struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    if (!sim_node_is_in_use(sim, node))
        return NULL;
    if (!node->alive || !smr_keeper_votes(node->roles.acceptor))
        return "does not vote";
    if (group->protocol == WIRE_PROTOCOL_CHAIN && !sim_chain_is_whole(sim, group))
        return "is in a chain that is not whole";
    if (sim_access_is_behind(sim, node))
        return "has an old access list";
    if (smr_applier_applied(node->roles.applier) != group->agreement.applied && node->group != WIRE_GROUP_MANAGERS)
        return "has not applied all slots"; /* servers never cease to ask managers, perhaps through the log */
    return NULL;
}

/* `status` names an older program as a trouble, and the operator may never finish an upgrade. */
static const char *health_trouble(struct sim *sim)
{
    bool is_upgraded = !sim->admin.has_old_managers;
    for (int i = 0; i < sim->node_count; i++)
        is_upgraded = is_upgraded && !sim->nodes[i].old;
    return sim_has_managers(sim) && is_upgraded ? sim_health_trouble(sim) : NULL;
}

bool sim_has_converged(struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++) {
        if (lag_of(sim, &sim->nodes[i]) != NULL)
            return false;
    }
    return sim_guarded_is_settled(sim) && sim_mirrors_are_current(sim) && health_trouble(sim) == NULL;
}

/* Some seconds without faults later all replicas are equal; later where several fetch snapshots, for of
 * each replica one does at a time, and who began and went elsewhere is waited for. */
void sim_converge(struct sim *sim)
{
    wire_time until = sim->now + CONVERGED_WITHIN;
    live(sim, until, sim_has_converged);
    for (int i = 0; i < sim->node_count; i++) {
        if (lag_of(sim, &sim->nodes[i]) != NULL)
            sim_fail(sim, "%s %s, long after healing", sim->nodes[i].name, lag_of(sim, &sim->nodes[i]));
    }
    sim_values_check(sim);
    sim_guarded_check(sim);
    sim_mirrors_check(sim);
    if (sim->now >= until && health_trouble(sim) != NULL)
        sim_fail(sim, "status says long after healing: %s", health_trouble(sim));
    sim->happenings->chains_whole_again += sim->chain;
}

/* Meanwhile a monitor runs. */
static bool has_found_all(struct sim *sim)
{
    bool all = true;
    for (int i = 0; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        all = all && (!(node->is_outdated || node->diverges) || node->dir.log.ops->marks(node->dir.log.self).doubt != WIRE_DOUBT_NONE);
    }
    sim_health_ask(sim);
    return all;
}

void sim_await_repair(struct sim *sim, const char *fault)
{
    live(sim, sim->now + FOUND_WITHIN, has_found_all);
    if (!has_found_all(sim))
        sim_fail(sim, "nobody finds %s", fault);
    sim_converge(sim);
}

static bool may_need_snapshot(const struct sim *sim, const struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    bool may = false;
    for (int i = 0; i < group->replica_count && node->alive; i++)
        may |= smr_keeper_chosen(node->roles.acceptor) < sim->nodes[group->first_node + i].dir.durable_cut;
    return may;
}

/* A copy is no witness, but all its peers confirm it soon. A manager may be about to become one: with older managers
 * sim_converge does not ask `status`, and so does not wait for a manager that is behind. */
static bool has_only_witnesses(struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        if (sim_node_is_in_use(sim, node) &&
            (node->dir.log.ops->marks(node->dir.log.self).is_copy || may_need_snapshot(sim, node)))
            return false;
    }
    return true;
}

/* The peers have to see the disk go on before it goes back. */
static void spoil_replicas(struct sim *sim)
{
    if (sim->copy.log.ops != NULL) {
        if (sim_chance(sim, 300))
            sim_copy_clone(sim);
        sim_converge(sim);
        live(sim, sim->now + WITNESSED_WITHIN, NULL);
        sim_health_ask(sim);
        live(sim, sim->now + WITNESSED_WITHIN, NULL);
        if (sim_copy_put_back(sim))
            sim_await_repair(sim, "the disk that went back in time");
    }
    if (sim->weather.diverges)
        live(sim, sim->now + 2 * WITNESSED_WITHIN, has_only_witnesses);
    if (sim->weather.diverges && sim_diverge(sim))
        sim_await_repair(sim, "the replica whose state went wrong");
    if (sim->weather.puts_back_many)
        sim_repair_put_back_many(sim);
    if (sim->weather.spreads_wrong_state)
        sim_repair_spread_wrong_state(sim);
}

/* In some lives the idle cluster gets one more order, or just runs on. Returns false if only a salvage is left. */
static bool finish(struct sim *sim)
{
    finish_orders(sim);
    if (sim_chance(sim, 250)) {
        sim_converge(sim);
        sim_operator_wish(sim);
        live(sim, sim->now + (wire_time)sim_below(sim, 10 * WIRE_SECOND), NULL);
        finish_orders(sim);
    }
    sim_converge(sim);
    sim_chain_disks_put_back(sim);
    sim_start_clone(sim, &sim->nodes[sim->seed % 3 % (uint64_t)sim->node_count]);
    spoil_replicas(sim);
    if (!sim_only_voter_lose_disk(sim))
        return false;
    sim_serve_new_client(sim);
    sim_converge(sim);
    return true;
}

static bool is_absent(const struct sim *sim, const struct sim_node *node)
{
    int count = sim->groups[node->group_index].plan.seats;
    /* Managers are needed all, the first time: they admit each other's disks. */
    return sim->workload.absent && node->group != WIRE_GROUP_MANAGERS && count >= 3 &&
           node->replica == count - 1;
}

static void draw(struct sim *sim)
{
    sim->protocol = sim_protocol != WIRE_PROTOCOLS ? sim_protocol : (enum wire_protocol)sim_draw(sim, "protocol", WIRE_PROTOCOLS);
    while (sim_script != NULL && (sim_script->protocols >> sim->protocol & 1) == 0)
        sim->protocol = (sim->protocol + 1) % WIRE_PROTOCOLS;
    sim->quepaxa = sim->protocol == WIRE_PROTOCOL_QUEPAXA;
    sim->happenings->quepaxa_lives += sim->quepaxa;
    sim->chain = sim->protocol == WIRE_PROTOCOL_CHAIN;
    sim->raft = sim->protocol == WIRE_PROTOCOL_RAFT;
    sim->happenings->chain_lives += sim->chain;
    sim->happenings->raft_lives += sim->raft;
    sim_scenario_draw(sim);
    sim_features_restrict(sim);
    assert(sim->random.state == sim->seed); /* else a new draw would change the course of every life */
}

bool sim_run(uint64_t seed, struct smr_counters *counters, struct sim_happenings *happenings,
             struct sim_outputs outputs)
{
    struct sim *sim = wire_calloc(1, sizeof *sim);
    sim->seed = seed;
    sim->random.state = seed;
    sim->counters = counters;
    sim->happenings = happenings;
    draw(sim);
    if (!sim_features_suffice(sim)) {
        free(sim);
        return false;
    }
    happenings->shipped_lives += sim_weather_is_shipped(sim);
    sim->history = history_new();
    sim_operator_begin(sim);
    if (sim->workload.guarded > 0 || sim->workload.watches || sim->admin.changes_partitions || sim->admin.restores)
        sim->truth = sim_truth_new(sim);
    sim_cluster_build(sim);
    sim_trace_begin(sim, outputs);
    sim_clients_new(sim);
    sim_faults_begin(sim);
    sim_weather_note(sim);
    sim_versions_draw(sim);
    sim_mirrors_new(sim);
    sim_features_begin(sim);
    for (int i = 0; i < sim->node_count; i++) {
        if (is_absent(sim, &sim->nodes[i]))
            sim->happenings->late_starts++; /* healing starts it */
        else if (!sim->nodes[i].rests)
            sim_node_start(sim, &sim->nodes[i]);
    }
    sim_lines_lie(sim);
    live(sim, sim->faults_end + 1, NULL);
    bool may_finish = sim_serve_by_majority(sim) && (sim_script != NULL ? sim_script->play(sim) : finish(sim));
    sim_serial_check(sim, may_finish);
    sim_check_history(sim);
    sim_backup_check(sim);
    happenings->simulated_ms += (uint64_t)(sim->now / WIRE_MS);
    sim_features_end(sim);
    sim_trace_end(sim);
    sim_clients_free(sim);
    for (int i = 0; i < sim->node_count; i++)
        sim_node_free(sim, &sim->nodes[i]);
    sim_directory_free(&sim->copy);
    sim_network_free(sim);
    sim_check_free(sim);
    sim_backup_free(sim);
    sim_access_free(sim);
    sim_mirrors_free(sim);
    sim_heap_free(&sim->heap);
    smr_out_free(&sim->spare_out);
    sim_truth_free(sim->truth);
    sim_serial_free(sim);
    wire_shape_free(&sim->shape);
    wire_writer_free(&sim->opening);
    free(sim->admin.restore);
    free(sim->values);
    free(sim);
    return true;
}
