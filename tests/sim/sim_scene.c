#include "tests/sim/sim.h"

#include "smr/applier/applier.h"

#define LOOK_EVERY 100 /* microseconds */
#define MESSAGE_TIME WIRE_MS
#define COMMIT_TIME (WIRE_MS / 2)

const struct sim_scene *sim_scene;

const struct sim_scene *sim_scene_find(const char *name)
{
    for (const struct sim_scene *scene = sim_scenes; name != NULL && scene->name != NULL; scene++) {
        if (strcmp(scene->name, name) == 0)
            return scene;
    }
    return NULL;
}

const char *sim_scene_other_ending(void)
{
    return sim_scene[1].repeats > 0 ? sim_scene[1].name : NULL;
}

void sim_scene_draw(struct sim *sim)
{
    sim->weather.distance = MESSAGE_TIME;
    sim->weather.commit_min = COMMIT_TIME;
    sim->weather.delay_max = sim->weather.commit_max = 1;
    sim->weather.lazy = 0;
    sim->workload.key_count = 1;
    sim->workload.calls_min = 0;
}

/* Returns NULL before the first step and after the last. */
static const struct sim_step *current_step(const struct sim *sim)
{
    size_t begun = sim->scene.begun, repeats = sim_scene->repeats;
    if (begun == 0 || begun > repeats + sim_scene->step_count)
        return NULL;
    return begun <= repeats ? &sim_scene[-1].steps[begun - 1]
                            : &sim_scene->steps[begun - 1 - repeats];
}

/* The managers of a chain come first among the nodes, and no step names them. */
static const struct sim_cluster_group *servers(const struct sim *sim)
{
    return &sim->groups[sim->group_count - 1];
}

/* No message uses the link of a replica to itself, so that one remembers whether it is cut off. */
static void cut_links(struct sim *sim, unsigned cut_off)
{
    int first = servers(sim)->first_node;
    for (int i = 0; i < sim_scene->replicas; i++) {
        bool is_cut = (cut_off >> i & 1) != 0;
        if (is_cut != sim->cut[first + i][first + i])
            sim_note(sim, "%-4s ******** is %s", sim->nodes[first + i].name,
                     is_cut ? "cut off" : "connected again");
        for (int k = 0; k < sim_scene->replicas; k++)
            sim->cut[first + i][first + k] = is_cut || (cut_off >> k & 1) != 0;
    }
}

static void begin_step(struct sim *sim, const struct sim_step *step)
{
    cut_links(sim, step->cut_off);
    for (int i = 0; i < sim_scene->replicas; i++) {
        struct sim_node *node = &sim->nodes[servers(sim)->first_node + i];
        bool is_down = (step->down >> i & 1) != 0;
        if (is_down && sim_node_runs(node)) {
            sim_note(sim, "%-4s ******** dies", node->name);
            sim_node_crash(sim, node);
        } else if (!is_down && !sim_node_runs(node)) {
            sim_note(sim, "%-4s ******** starts again", node->name);
            sim_node_start(sim, node);
        }
    }
    if (!step->writes)
        return;
    sim->clients[0].timeout = step->timeout;
    sim_client_call_once(sim, &sim->clients[0]);
}

static bool holds(const struct sim_node *node, wire_slot slot)
{
    struct wire_hard_state state;
    wire_slot highest = 0;
    node->dir.log.ops->load(node->dir.log.self, &state, &highest);
    return highest >= slot;
}

static bool is_reached(const struct sim *sim, const struct sim_goal *goal)
{
    const struct sim_node *node = &sim->nodes[servers(sim)->first_node + goal->replica];
    switch (goal->kind) {
    case SIM_GOAL_NONE:
        return true;
    case SIM_GOAL_LEADS:
        return sim_node_leads(node) && smr_group_ballot(&node->roles).round >= goal->round;
    case SIM_GOAL_HOLDS:
        return holds(node, goal->slot);
    case SIM_GOAL_APPLIES:
        return node->alive && smr_applier_applied(node->roles.applier) >= goal->slot;
    case SIM_GOAL_ANSWER:
        return sim_clients_done(sim);
    default:
        return sim->scene.is_heard;
    }
}

static bool is_own_protocol(const struct sim *sim)
{
    return servers(sim)->protocol == sim_scene->protocol;
}

static void tell_caption(const struct sim *sim, const struct sim_step *step)
{
    bool is_repeated = sim->scene.begun <= sim_scene->repeats;
    if (sim->trace != NULL && step->caption != NULL && !is_repeated && is_own_protocol(sim))
        sim_trace_caption(sim, step->caption, step->source);
}

/* A step begins one look after the caption before it, so that no caption sees what follows it. */
void sim_scene_look(struct sim *sim)
{
    struct sim_scene_progress *self = &sim->scene;
    if (sim->now >= sim->faults_end) {
        if (is_own_protocol(sim))
            sim_fail(sim, "step %zu of the scene does not end", self->begun);
        return;
    }
    if (self->begun == 0 || sim->now > self->ends_at) {
        *self = (struct sim_scene_progress){.begun = self->begun + 1, .ends_at = WIRE_NEVER};
        if (current_step(sim) == NULL)
            return;
        begin_step(sim, current_step(sim));
    }
    const struct sim_step *step = current_step(sim);
    if (self->ends_at == WIRE_NEVER && is_reached(sim, &step->until))
        self->ends_at = sim->now + step->linger / LOOK_EVERY * LOOK_EVERY;
    if (sim->now == self->ends_at)
        tell_caption(sim, step);
    sim_fault_scene_after(sim, LOOK_EVERY);
}

/* Returns the slot whose value the message carries, or 0. */
static wire_slot slot_of(const struct wire_message *message)
{
    switch (message->type) {
    case WIRE_MESSAGE_ACCEPT:
        return message->accept.slot;
    case WIRE_MESSAGE_APPEND:
        return message->append.slot;
    case WIRE_MESSAGE_RECORD:
        return message->record.slot;
    default:
        return 0;
    }
}

static bool is_awaited(const struct sim_goal *goal, const struct wire_message *message)
{
    if (goal->kind == SIM_GOAL_REFUSES)
        return message->type == WIRE_MESSAGE_ASKED &&
               message->asked.verdict == WIRE_VERDICT_OLD_LOG;
    return message->type == goal->type;
}

bool sim_scene_loses(struct sim *sim, int from, int to, const struct wire_message *message)
{
    const struct sim_step *step = current_step(sim);
    int first = servers(sim)->first_node;
    if (step == NULL || sim->now >= sim->faults_end || from < first || from >= SIM_NODES_MAX ||
        to < first || to >= SIM_NODES_MAX)
        return false;
    if (from - first == step->until.replica && is_awaited(&step->until, message))
        sim->scene.is_heard = true;
    if (message->type == WIRE_MESSAGE_ASK || message->type == WIRE_MESSAGE_ASK_VOTE)
        return from - first != step->candidate;
    wire_slot limit = step->limits[to - first];
    return limit != 0 && slot_of(message) > limit;
}
