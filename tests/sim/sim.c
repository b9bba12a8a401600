/* One life: a cluster drawn from the seed, faults, healing, verdict. */
#include "tests/sim/sim.h"
#include "tests/sim/sim_features.h"
#include "tests/sim/sim_grow.h"
#include "tests/sim/sim_guarded.h"
#include "tests/sim/sim_mirror.h"
#include "tests/sim/sim_move.h"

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
    if (commit != NULL)
        fprintf(stderr, "commit %s ", commit);
    fprintf(stderr, "seed %" PRIu64 " FAILED at %10.6f %s\n", sim->seed, (double)sim->now / 1e6, text);
    fprintf(stderr, "see it again with: %s --seed %" PRIu64 " --verbose\n", sim_replay_command,
            sim->seed);
    fflush(NULL);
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

/* --- the cluster -------------------------------------------------------------------------------------- */

/* Of the servers. */
static enum wire_protocol protocol_of(const struct sim *sim)
{
    return sim->chain ? WIRE_PROTOCOL_CHAIN : sim->raft ? WIRE_PROTOCOL_RAFT : WIRE_PROTOCOL_MULTIPAXOS;
}

static struct buf *found_command(struct sim *sim)
{
    static struct wire_map_server servers[SIM_NODES_MAX];
    uint32_t count = 0;
    uint8_t rf = 0;
    for (int i = 1; i <= (int)sim_founding(sim, 0).partitions; i++) {
        rf = sim->grow != NULL ? sim->grow->founded : (uint8_t)sim->groups[i].replica_count;
        for (int j = 0; j < rf; j++)
            snprintf(servers[count++].address, WIRE_ADDRESS_TEXT_MAX, "s%d.%d:1", i - 1, j);
    }
    struct wire_map_call call = {
        .op = WIRE_MAP_FOUND,
        .map = {.cluster = 7,
                .server_rf = rf,
                .protocol = protocol_of(sim),
                .server_count = count,
                .servers = servers}};
    struct wire_writer out = {0};
    wire_map_call_encode(&call, &out);
    struct buf *bytes = wire_writer_take(&out);
    wire_writer_free(&out);
    return bytes;
}

static void add_group(struct sim *sim, uint32_t group, int replica_count)
{
    struct sim_cluster_group *g = &sim->groups[sim->group_count];
    *g = (struct sim_cluster_group){
        .group = group,
        .protocol = group == WIRE_GROUP_MANAGERS && sim->chain ? WIRE_PROTOCOL_MULTIPAXOS : protocol_of(sim),
        .first_node = sim->node_count,
        .replica_count = replica_count};
    for (int i = 0; i < replica_count; i++) {
        struct sim_node *node = &sim->nodes[sim->node_count];
        node->index = sim->node_count++;
        node->group = group;
        node->group_index = sim->group_count;
        node->replica = (wire_replica)i;
        if (group == WIRE_GROUP_MANAGERS)
            snprintf(node->name, sizeof node->name, "m%d", i);
        else
            snprintf(node->name, sizeof node->name, "s%u.%d", group % 10, i);
        node->birth = (struct wire_birth){.generation = 1, .nonce = 100 + (uint64_t)node->index};
        node->log = smr_memory_log_new();
        node->base = smr_memory_base_new();
    }
    sim->group_count++;
}

/* Servers are admitted by the managers before their first life; managers admit each other. */
static void admit(struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (node->group == WIRE_GROUP_MANAGERS && sim->groups[0].replica_count > 1)
            continue;
        struct wire_hard_state state = {.admitted = true};
        node->log.ops->put_state(node->log.self, &state);
        node->log.ops->commit(node->log.self);
    }
}

/* Managers, if there are any, begin with the map. */
static void found(struct sim *sim)
{
    for (int i = 0; i < sim->groups[0].replica_count && sim->group_count > 1; i++) {
        sim->nodes[i].opening_bytes = found_command(sim);
        sim->nodes[i].opening = buf_span(sim->nodes[i].opening_bytes);
    }
}

static void build(struct sim *sim)
{
    static const int factors[] = {1, 3, 3, 5, 5};
    int factor = factors[sim_below(sim, 5)];
    enum wire_protocol by_seed = sim->seed % 3 == 0   ? WIRE_PROTOCOL_CHAIN
                                 : sim->seed % 2 == 0 ? WIRE_PROTOCOL_RAFT
                                                      : WIRE_PROTOCOL_MULTIPAXOS;
    enum wire_protocol protocol = sim_protocol == WIRE_PROTOCOLS ? by_seed : sim_protocol;
    sim->chain = protocol == WIRE_PROTOCOL_CHAIN;
    sim->raft = protocol == WIRE_PROTOCOL_RAFT;
    sim->happenings->chain_lives += sim->chain;
    sim->happenings->raft_lives += sim->raft;
    sim_grow_draw(sim);
    uint32_t moving = sim_moves_draw(sim);
    if (moving > 0) {
        add_group(sim, WIRE_GROUP_MANAGERS, sim_only_fault == NULL && sim_chance(sim, 500) ? 3 : 1);
        for (uint32_t i = 0; i < moving; i++)
            add_group(sim, i, sim_only_fault != NULL || factor > 1 ? 3 : 1);
        found(sim);
    } else if (sim->grow != NULL) {
        add_group(sim, WIRE_GROUP_MANAGERS, sim_only_fault == NULL && sim_chance(sim, 500) ? 3 : 1);
        add_group(sim, 0, SIM_REPLICAS_MAX);
        if (sim_only_fault == NULL && sim_chance(sim, 200))
            add_group(sim, 1, SIM_REPLICAS_MAX);
        found(sim);
    } else if (sim_only_fault != NULL) {
        if (sim->chain)
            add_group(sim, WIRE_GROUP_MANAGERS, 1);
        add_group(sim, 0, strcmp(sim_only_fault, "figure_8") == 0 ? 5 : 3);
        found(sim);
    } else if (sim_chance(sim, 400) || sim->chain) {
        add_group(sim, WIRE_GROUP_MANAGERS, sim_chance(sim, 800) ? 3 : 1);
        add_group(sim, 0, factor);
        if (sim_chance(sim, 500))
            add_group(sim, 1, factor);
        found(sim);
    } else {
        add_group(sim, 0, factor);
    }
    admit(sim);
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
    case SIM_CLIENT_MIRROR:
        sim_client_event(sim, event);
        break;
    case SIM_UPGRADE:
        sim_version_upgrade(sim, &sim->nodes[event->node]);
        break;
    case SIM_FAULT:
        sim_fault_event(sim, event);
        break;
    case SIM_GROW:
        sim_grow_look(sim);
        break;
    case SIM_LINE:
        sim_lines_event(sim, event);
        break;
    default:
        sim_node_event(sim, event);
        break;
    }
    sim_letter_free(&event->letter);
    sim_moves_look(sim);
}

/* Nothing is asked of a life with such a group but that it does nothing wrong. */
static bool is_doomed(const struct sim *sim)
{
    for (int i = 0; i < sim->group_count; i++) {
        const struct sim_cluster_group *group = &sim->groups[i];
        bool lost = group->protocol == WIRE_PROTOCOL_CHAIN && group->wiped &&
                    sim_chain_is_lost(sim, group);
        if (group->doomed || lost)
            return true;
    }
    return false;
}

/* Too many of the group were wiped at once: those still wait. */
static void check_doomed(struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        if (node->doomed && sim_node_is_admitted(node))
            sim_fail(sim, "node %d votes afresh, but a majority of its group has forgotten", i);
    }
    for (int i = 0; i < sim->group_count; i++) {
        const struct sim_cluster_group *group = &sim->groups[i];
        if (group->protocol != WIRE_PROTOCOL_CHAIN || !sim_chain_is_lost(sim, group))
            continue;
        sim->happenings->chains_lost++;
        if (!sim_chain_is_silent(sim, group))
            sim_fail(sim, "the chain of %s answers, but nobody holds everything any more",
                     sim->nodes[group->first_node].name);
    }
}

static bool all_is_well(const struct sim *sim)
{
    if (sim->now <= sim->faults_end || !sim_clients_done(sim) || !sim_grow_is_done(sim) || !sim_moves_are_done(sim))
        return false;
    for (int i = 0; i < sim->group_count; i++) {
        if (sim->groups[i].protocol == WIRE_PROTOCOL_CHAIN &&
            !sim_chain_is_whole(sim, &sim->groups[i]))
            return false;
    }
    for (int i = 0; i < sim->node_count && sim->chain; i++) {
        if (sim->nodes[i].replica >= sim_wished(sim, &sim->groups[sim->nodes[i].group_index]))
            continue;
        if (!sim->nodes[i].alive || !smr_keeper_votes(sim->nodes[i].roles.acceptor))
            return false;
    }
    for (int i = 0; i < sim->group_count; i++) {
        if (sim->groups[i].led_at == 0)
            return false;
    }
    return true;
}

/* Until `until`, or until after healing every group is led and every call is answered. */
static void live(struct sim *sim, wire_time until, bool stop_when_done)
{
    struct sim_event event;
    while (sim_next(sim, &event)) {
        sim->now = event.at;
        happen(sim, &event);
        if (sim->trace != NULL)
            sim_trace_changes(sim);
        if (sim->now >= until)
            break;
        if (stop_when_done && (all_is_well(sim) || (is_doomed(sim) && sim->now > sim->faults_end + 8 * WIRE_SECOND)))
            break;
    }
}

static void check_chains(const struct sim *sim)
{
    for (int i = 0; i < sim->group_count; i++) {
        const struct sim_cluster_group *group = &sim->groups[i];
        if (group->protocol != WIRE_PROTOCOL_CHAIN)
            continue;
        if (!sim_chain_is_whole(sim, group))
            sim_fail(sim, "the chain of %s is not whole %d s after healing",
                     sim->nodes[group->first_node].name,
                     (int)((sim->deadline - sim->faults_end) / WIRE_SECOND));
        sim->happenings->chains_whole_again++;
    }
}

/* A life may have more work than fits into its time. So each call is judged by its own wait. */
static void check_waits(const struct sim *sim)
{
    for (int i = 0; i < sim->client_count; i++) {
        wire_time wait = sim_client_longest_wait(sim, &sim->clients[i], sim->faults_end);
        if (wait > SIM_ANSWER_WITHIN)
            sim_fail(sim, "client %d: a call has waited for %d s since healing", i, (int)(wait / WIRE_SECOND));
    }
}

/* Clients begin no more calls, and those under way end. */
static void finish_calls(struct sim *sim)
{
    check_waits(sim);
    sim_clients_stop(sim);
    if (!sim_clients_done(sim))
        live(sim, sim->now + SIM_ANSWER_WITHIN + WIRE_SECOND, true);
    check_waits(sim);
}

/* The last change ends, with the old machines off. Then all seats come to vote. */
static void finish_changes(struct sim *sim)
{
    for (int turn = 0; sim->grow != NULL && turn < 2; turn++) {
        if (!sim_grow_is_done(sim))
            live(sim, sim->now + 40 * WIRE_SECOND, true);
        if (!sim_grow_is_done(sim))
            sim_fail(sim, "the groups do not have %u replicas, long after healing", sim->grow->wish);
        sim_grow_end(sim);
    }
}

static void finish_moves(struct sim *sim)
{
    if (!sim_moves_are_done(sim))
        live(sim, sim->now + SIM_ANSWER_WITHIN, true);
    if (!sim_moves_are_done(sim))
        sim_fail(sim, "%u partitions do not own just their hash slots, long after healing", sim->moves->wish);
}

static bool has_converged(const struct sim *sim)
{
    if (!sim_guarded_is_settled(sim) || !sim_mirrors_are_current(sim))
        return false;
    for (int i = 0; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        const struct sim_node *first = &sim->nodes[sim->groups[node->group_index].first_node];
        if (!smr_keeper_votes(node->roles.acceptor) ||
            smr_applier_applied(node->roles.applier) != smr_applier_applied(first->roles.applier))
            return false;
    }
    return true;
}

/* Some seconds without faults later all replicas are equal; later where several fetch snapshots, for of
 * each replica one does at a time, and who began and went elsewhere is waited for. */
static void converge(struct sim *sim)
{
    for (int turn = 0; turn == 0 || (turn < 4 && !has_converged(sim)); turn++)
        live(sim, sim->now + 8 * WIRE_SECOND, false);
}

static void check_convergence(const struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        const struct sim_node *first = &sim->nodes[sim->groups[node->group_index].first_node];
        if (!smr_keeper_votes(node->roles.acceptor))
            sim_fail(sim, "node %d does not vote, long after healing", i);
        wire_slot applied = smr_applier_applied(node->roles.applier);
        if (node->group == WIRE_GROUP_MANAGERS)
            continue; /* servers never cease to ask, which may go through the log */
        if (sim_is_stopped(sim, node->group))
            continue; /* a real one has ended; this one may sweep the copies of an aborted move for ever */
        if (applied != smr_applier_applied(first->roles.applier))
            sim_fail(sim, "node %d has applied %" PRIu64 " slots, its peer %" PRIu64, i, applied,
                     smr_applier_applied(first->roles.applier));
    }
}

static bool is_absent(const struct sim *sim, const struct sim_node *node)
{
    int count = sim->groups[node->group_index].replica_count;
    /* Managers are needed all, the first time: they admit each other's disks. */
    return sim->workload.absent && node->group != WIRE_GROUP_MANAGERS && count >= 3 &&
           node->replica == count - 1;
}

void sim_run(uint64_t seed, struct smr_counters *counters, struct sim_happenings *happenings,
             struct sim_outputs outputs)
{
    struct sim *sim = wire_calloc(1, sizeof *sim);
    sim->seed = seed;
    sim->random.state = seed;
    sim->counters = counters;
    sim->happenings = happenings;
    build(sim);
    sim_trace_begin(sim, outputs);
    sim_check_begin(sim);
    sim_weather_draw(sim);
    sim_workload_draw(sim);
    sim_grow_begin(sim);
    sim_moves_begin(sim);
    sim_features_restrict(sim);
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
    sim_clients_begin(sim);
    sim_lines_lie(sim);
    live(sim, sim->deadline, true);
    check_doomed(sim);
    if (!is_doomed(sim)) {
        check_chains(sim);
        finish_calls(sim);
        finish_changes(sim);
        finish_moves(sim);
        sim_rest_end(sim);
        converge(sim);
        check_convergence(sim);
        sim_values_check(sim);
        sim_guarded_check(sim);
        sim_mirrors_check(sim);
    }
    sim_check_history(sim);
    sim_backup_check(sim);
    happenings->simulated_ms += (uint64_t)(sim->now / WIRE_MS);
    sim_trace_end(sim);
    sim_clients_free(sim);
    for (int i = 0; i < sim->node_count; i++)
        sim_node_free(sim, &sim->nodes[i]);
    sim_network_free(sim);
    sim_check_free(sim);
    sim_backup_free(sim);
    sim_mirrors_free(sim);
    sim_heap_free(&sim->heap);
    smr_out_free(&sim->spare_out);
    free(sim->grow);
    free(sim->moves);
    free(sim->values);
    free(sim);
}
