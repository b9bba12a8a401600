#include "tests/sim/sim_cluster.h"

#include <inttypes.h>

#include "wire/base/figures.h"

#define BEGINS (4 * WIRE_SECOND) /* chains have formed, and their managers may remove members */
#define GIVES_WAY_WITHIN (5 * WIRE_SECOND)
#define GIVES_WAY_AFTER_SAMPLE (7 * WIRE_SECOND / 2) /* the first one that meets a pause */
#define NOTICED_WAIT (20 * WIRE_MS)                  /* of such a sample */

static const char *const kind_words[SIM_SLOW_KINDS] = {"process", "role", "disk", "network"};
static const char *const blamed_parts[SIM_SLOW_KINDS] = {"threads", "threads", "disk", "network"};

/* --- the fault -------------------------------------------------------------------------------- */

static wire_time draw_ms(struct sim *sim, uint64_t least, uint64_t most)
{
    return (wire_time)(least + sim_below(sim, most - least + 1)) * WIRE_MS;
}

/* The delays are too short for any timeout, so only the comparison can find them. */
static struct sim_slowness draw_slowness(struct sim *sim, wire_time until)
{
    static const enum wire_role roles[] = {WIRE_ROLE_API, WIRE_ROLE_PROPOSER, WIRE_ROLE_ACCEPTOR,
                                           WIRE_ROLE_APPLIER};
    struct sim_slowness slowness = {.from = sim->now, .until = until};
    slowness.kind = (enum sim_slow_kind)sim_below(sim, SIM_SLOW_KINDS);
    slowness.role = roles[sim_below(sim, sizeof roles / sizeof roles[0])];
    slowness.delay = draw_ms(sim, 50, slowness.kind < SIM_SLOW_DISK ? 200 : 80);
    slowness.period = slowness.delay + draw_ms(sim, 20, 150);
    return slowness;
}

static void make_slow(struct sim *sim, struct sim_node *node, struct sim_slowness slowness)
{
    node->slow_part = slowness;
    node->slow_part.from -= (wire_time)sim_below(sim, (uint64_t)slowness.period);
    sim_note(sim, "%-4s ******** its %s is slow by %d ms until %.6f", node->name,
             slowness.kind == SIM_SLOW_ROLE ? wire_role_text(slowness.role)
                                            : kind_words[slowness.kind],
             (int)(slowness.delay / WIRE_MS), (double)slowness.until / WIRE_SECOND);
}

void sim_slow_strike(struct sim *sim, struct sim_node *node, wire_time until)
{
    make_slow(sim, node, draw_slowness(sim, wire_time_min(until, sim->faults_end)));
}

wire_time sim_slow_pause_end(const struct sim *sim, const struct sim_node *node,
                             const struct sim_event *event)
{
    const struct sim_slowness *slow = &node->slow_part;
    bool is_of_role =
        event->kind == SIM_LATE_COMMIT
            ? slow->role == WIRE_ROLE_ACCEPTOR
            : (event->kind == SIM_STEP || event->kind == SIM_WAKE) && event->role == slow->role;
    if (sim->now >= slow->until ||
        !(slow->kind == SIM_SLOW_PROCESS || (slow->kind == SIM_SLOW_ROLE && is_of_role)))
        return 0;
    wire_time into = (sim->now - slow->from) % slow->period;
    return into < slow->delay ? sim->now - into + slow->delay : 0;
}

wire_time sim_slow_delay(const struct sim *sim, const struct sim_node *node,
                         enum sim_slow_kind kind)
{
    const struct sim_slowness *slow = &node->slow_part;
    return sim->now < slow->until && slow->kind == kind ? slow->delay : 0;
}

/* --- the scene -------------------------------------------------------------------------------- */

uint64_t sim_slow_count_changes(const struct sim *sim)
{
    uint64_t count = 0;
    for (int i = 0; i < sim->node_count; i++) {
        if (sim->nodes[i].alive)
            count += smr_group_proposer_counters(&sim->nodes[i].roles)->elections;
    }
    for (int i = 0; i < sim->group_count; i++)
        count += sim->groups[i].chain.epoch;
    return count;
}

bool sim_slow_is_settled(const struct sim *sim)
{
    for (int i = 0; i < sim->group_count; i++) {
        const struct sim_cluster_group *group = &sim->groups[i];
        if (!(group->protocol == WIRE_PROTOCOL_CHAIN ? sim_chain_is_whole(sim, group)
                                                     : sim_check_has_leader(sim, group)))
            return false;
    }
    return true;
}

/* Returns true if the group's calls wait for this node. */
static bool is_in_the_way(const struct sim *sim, const struct sim_node *node)
{
    const struct wire_chain *chain = &sim->groups[node->group_index].chain;
    return sim_node_leads(node) || wire_chain_place(chain, node->replica) >= 0;
}

/* A chain bears a member's distance. */
static bool has_to_stay(const struct sim *sim, const struct sim_node *node)
{
    return sim_node_is_chain(sim, node) && node->slow_part.kind == SIM_SLOW_LINK;
}

/* Managers commit too seldom for a slow disk to show. */
static void begin_scene(struct sim *sim)
{
    struct sim_slow_scene *scene = &sim->slow_scene;
    const struct sim_cluster_group *group =
        &sim->groups[sim_below(sim, (uint64_t)sim->group_count)];
    struct sim_node *nodes = &sim->nodes[group->first_node];
    struct sim_slowness slowness = draw_slowness(sim, sim->faults_end);
    if (group->group == WIRE_GROUP_MANAGERS && slowness.kind == SIM_SLOW_DISK)
        slowness.kind = SIM_SLOW_PROCESS;
    *scene = (struct sim_slow_scene){.began = sim->now,
                                     .due = sim->now + GIVES_WAY_WITHIN,
                                     .victim = -1,
                                     .allowed = sim_slow_count_changes(sim)};
    if (group->plan.seats < 3 || sim_chance(sim, 200)) {
        for (int i = 0; i < group->plan.seats; i++)
            make_slow(sim, &nodes[i], slowness);
        sim->happenings->slow_groups++;
        if (group->protocol == WIRE_PROTOCOL_QUEPAXA && slowness.kind < SIM_SLOW_DISK)
            scene->allowed = UINT64_MAX; /* whichever replica runs just now takes over */
        return;
    }
    struct sim_node *victim = &nodes[sim_below(sim, group->plan.seats)];
    bool is_leader_wanted = sim_chance(sim, 500);
    for (int i = 0; i < group->plan.seats && is_leader_wanted; i++)
        victim = sim_node_leads(&nodes[i]) ? &nodes[i] : victim;
    make_slow(sim, victim, slowness);
    scene->victim = victim->index;
    scene->allowed += is_in_the_way(sim, victim) && !has_to_stay(sim, victim);
    sim->happenings->slow_ones_in_the_way += is_in_the_way(sim, victim);
}

/* Returns true if the node calls itself slow in that part; NULL: in any. */
static bool calls_itself_slow(const struct sim *sim, const struct sim_node *node, const char *part)
{
    struct wire_writer figures = {0};
    struct wire_figure found;
    node->roles.proposer.ops->figures(node->roles.proposer.self,
                                      sim_clock_now(&node->clock, sim->now), &figures);
    bool is_slow = wire_figure_find(wire_writer_span(&figures), "slow.part", &found) &&
                   (part == NULL || span_equal(found.text, span_text(part)));
    wire_writer_free(&figures);
    return is_slow;
}

/* A proposer samples its siblings at random, so any number of samples may miss their pauses. */
void sim_slow_note_ping(struct sim *sim, const struct sim_node *node, enum wire_role to)
{
    struct sim_slow_scene *scene = &sim->slow_scene;
    const struct sim_slowness *slow = &node->slow_part;
    if (scene->began == 0 || node->index != scene->victim || scene->has_met_pause ||
        slow->kind != SIM_SLOW_ROLE || to != slow->role)
        return;
    scene->has_met_pause = (sim->now - slow->from) % slow->period + NOTICED_WAIT <= slow->delay;
    scene->due = wire_time_max(scene->due, sim->now + GIVES_WAY_AFTER_SAMPLE);
}

static void judge_victim(const struct sim *sim, const struct sim_node *node)
{
    const char *part = blamed_parts[node->slow_part.kind];
    if (!calls_itself_slow(sim, node, part))
        sim_fail(sim, "node %d does not find its %s slow", node->index, part);
    if (is_in_the_way(sim, node) && !has_to_stay(sim, node))
        sim_fail(sim, "node %d is slow, and its group still waits for it", node->index);
}

bool sim_slow_look(struct sim *sim)
{
    const struct sim_slow_scene *scene = &sim->slow_scene;
    if (sim->now >= sim->faults_end)
        return false;
    if (sim_clients_done(sim)) /* a group without calls does not compare its replicas */
        sim_client_call_once(sim, &sim->clients[0]);
    sim_health_ask(sim); /* so that each group writes, wherever the keys are */
    if (scene->began == 0) {
        if (sim->now >= BEGINS && sim_slow_is_settled(sim))
            begin_scene(sim);
        return true;
    }
    for (int i = 0; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        if (i == scene->victim && sim->now >= scene->due)
            judge_victim(sim, node);
        if (i != scene->victim && node->alive && calls_itself_slow(sim, node, NULL))
            sim_fail(sim, "node %d calls itself slow, and is no slower than its peers", i);
    }
    if (sim_slow_count_changes(sim) > scene->allowed)
        sim_fail(sim, "%" PRIu64 " needless changes of leaders or members",
                 sim_slow_count_changes(sim) - scene->allowed);
    return true;
}
