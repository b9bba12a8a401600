/* An operator who changes the number of partitions, in every eighth life: between one and three,
 * several times, and often before the last change is done. Pages are small, so that a move has many
 * steps. All other faults strike too, and in some lives more of them just after a step of a move:
 * the leader of its source or its target dies, or stands still while another one goes on.
 *
 * `--fault more_partitions` and `--fault fewer_partitions` are quiet lives with one change, from 1
 * to 2 or back. */
#include "tests/sim/sim_move.h"

#include <stdio.h>

#include "smr/applier/applier.h"
#include "tests/sim/sim_features.h"
#include "wire/cluster/shape.h"

#define LOOK_EVERY (100 * WIRE_MS)

static uint32_t partitions_of(const struct sim *sim)
{
    return (uint32_t)sim->group_count - (sim->groups[0].group == WIRE_GROUP_MANAGERS);
}

struct kv_founding sim_founding(const struct sim *sim, uint32_t partition)
{
    return (struct kv_founding){.partition = partition,
                                .incarnation = sim_incarnation(sim, partition),
                                .partitions =
                                    sim->moves == NULL ? partitions_of(sim) : sim->moves->founded};
}

/* --- the beginning ---------------------------------------------------------------------------- */

bool sim_moves_is_lesson(const char *fault)
{
    return fault != NULL &&
           (strcmp(fault, "more_partitions") == 0 || strcmp(fault, "fewer_partitions") == 0);
}

uint32_t sim_moves_draw(struct sim *sim)
{
    static const size_t pages[] = {1, 1, 600, WIRE_MOVE_PAGE_BYTES};
    bool is_lesson = sim_moves_is_lesson(sim_only_fault);
    if (sim_only_fault != NULL ? !is_lesson : sim->seed / 6 % 8 != 2)
        return 0;
    if (!is_lesson && !sim_features_allow("partitions"))
        return 0;
    struct sim_moves *self = sim->moves = wire_calloc(1, sizeof *self);
    uint32_t count = is_lesson || sim_chance(sim, 500) ? 2 : SIM_PARTITIONS_MAX;
    sim->happenings->moving_lives++;
    self->founded = 1 + (uint32_t)sim_below(sim, count);
    self->next_wish = (wire_time)sim_below(sim, 3 * WIRE_SECOND);
    self->page_bytes = pages[sim_below(sim, sizeof pages / sizeof *pages)];
    self->strikes = sim_chance(sim, 400) ? 0 : 10 + (unsigned)sim_below(sim, 150);
    if (is_lesson)
        *self = (struct sim_moves){.founded = sim_only_fault[0] == 'm' ? 1 : 2,
                                   .next_wish = 3 * WIRE_SECOND,
                                   .page_bytes = WIRE_MOVE_PAGE_BYTES};
    self->wish = self->founded;
    self->has_lifecycles = is_lesson || sim_chance(sim, 500);
    return count;
}

/* Clients have to be at work while slots move. A chain that is not in use has no head, and so no
 * replica may be missing when it comes into use. */
void sim_moves_begin(struct sim *sim)
{
    struct sim_workload *work = &sim->workload;
    if (sim->moves == NULL || sim_only_fault != NULL)
        return;
    sim->weather.old = 0;
    if (sim->chain && sim->moves->has_lifecycles)
        sim->weather.wipes = 0; /* the managers take no new disk of a partition that has ended */
    if (sim->weather.session_count_max > 0) /* else conductors would end every client's session */
        sim->weather.session_count_max += SIM_PARTITIONS_MAX;
    work->absent = work->bare_majority = false;
    if (work->large == 0 && work->calls_min < 150)
        work->calls_min = 150;
    if (work->large == 0 && !work->swaps)
        work->guarded = 500;
}

/* --- the operator ----------------------------------------------------------------------------- */

/* As the manager that is furthest has it. False: none has one. */
static bool read_shape(const struct sim *sim, struct wire_shape *shape)
{
    const struct sim_node *furthest = NULL;
    struct wire_shape_answer said = {.verdict = WIRE_SHAPE_NOT_FOUNDED};
    struct wire_writer body = {0};
    struct wire_writer answer = {0};
    for (int i = 0; i < sim->groups[0].replica_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        if (node->alive && (furthest == NULL || smr_applier_applied(node->roles.applier) >
                                                    smr_applier_applied(furthest->roles.applier)))
            furthest = node;
    }
    wire_shape_call_encode(&(struct wire_shape_call){.op = WIRE_SHAPE_GET}, &body);
    if (furthest != NULL &&
        furthest->machine.ops->query(furthest->machine.self, 0, wire_writer_span(&body), &answer) ==
            WIRE_STATUS_OK)
        wire_shape_answer_decode(wire_writer_span(&answer), &said, shape);
    wire_writer_free(&body);
    wire_writer_free(&answer);
    return said.verdict == WIRE_SHAPE_OK;
}

static void order_wish(struct sim *sim)
{
    const struct sim_moves *self = sim->moves;
    struct wire_writer body = {0};
    struct wire_shape_call call = {
        .op = WIRE_SHAPE_RESHAPE, .orders = self->orders, .partitions = self->wish};
    for (int i = sim->groups[1].first_node; i < sim->node_count; i++) {
        struct wire_seat seat = {.group = sim->nodes[i].group, .replica = sim->nodes[i].replica};
        snprintf(seat.api, sizeof seat.api, "%s:1", sim->nodes[i].name);
        snprintf(seat.p2p, sizeof seat.p2p, "%s:2", sim->nodes[i].name);
        if (seat.group >= self->founded && seat.group < self->wish)
            wire_seats_put(&call.seats, &seat);
    }
    wire_shape_call_encode(&call, &body);
    wire_shape_call_free(&call);
    sim_call_managers(sim, &body);
}

/* Where partitions retire, the number rises and then falls. All chains have served before that. */
static uint32_t wish_without_return(struct sim *sim, uint32_t wish, bool is_moving)
{
    const struct sim_moves *self = sim->moves;
    if (!self->has_lifecycles || wish == self->wish)
        return wish;
    if (self->has_shrunk)
        return wish < self->wish ? wish : self->wish;
    return sim->chain && (self->wish < partitions_of(sim) || is_moving) ? partitions_of(sim) : wish;
}

/* A life of chains ends with all of them in use, so that each can be judged. */
static void make_wish(struct sim *sim, bool is_moving)
{
    struct sim_moves *self = sim->moves;
    uint32_t wish = self->wish;
    if (sim->now >= sim->faults_end)
        wish = sim->chain ? partitions_of(sim) : wish;
    else if (sim->now >= self->next_wish && (!is_moving || sim_chance(sim, 30)))
        wish = (wish + (uint32_t)sim_below(sim, partitions_of(sim) - 1)) % partitions_of(sim) + 1;
    wish = wish_without_return(sim, wish, is_moving);
    if (wish == self->wish)
        return;
    self->has_shrunk |= wish < self->wish;
    sim_note(sim, "---- ******** the operator wishes %u partitions", wish);
    sim->happenings->wishes_amid_moves += is_moving;
    self->wish = wish;
    self->next_wish =
        sim_only_fault != NULL ? WIRE_NEVER : sim->now + (wire_time)sim_below(sim, 2 * WIRE_SECOND);
}

/* The managers take no disk of a partition that is not in use. */
static bool lacks_disks(const struct sim *sim, const struct wire_map *map)
{
    const struct sim_node *servers = &sim->nodes[sim->groups[1].first_node];
    for (uint32_t i = 0; i < map->server_count; i++)
        if (map->servers[i].birth.generation < servers[i].birth.generation)
            return true;
    return false;
}

static void look_at_managers(struct sim *sim)
{
    struct sim_moves *self = sim->moves;
    struct wire_shape shape = {0};
    self->is_done = false;
    if (read_shape(sim, &shape)) {
        if (sim->chain && lacks_disks(sim, &shape.map))
            sim_client_register(sim, &sim->clients[0]);
        self->orders = shape.orders;
        if (shape.wished_partitions == self->wish || sim->now >= sim->faults_end)
            make_wish(sim, wire_shape_is_moving(&shape));
        if (shape.wished_partitions != self->wish)
            order_wish(sim);
        bool have_retired = sim_lifecycle_look(sim, &shape);
        self->is_done = have_retired && sim->now >= sim->faults_end &&
                        shape.wished_partitions == self->wish && !wire_shape_is_moving(&shape) &&
                        sim_shares_are_settled(sim, &shape.table);
    }
    wire_shape_free(&shape);
}

bool sim_moves_are_done(const struct sim *sim)
{
    return sim->moves == NULL || sim->moves->is_done;
}

/* --- faults at the steps of a move ------------------------------------------------------------ */

void sim_moves_step(struct sim *sim, uint32_t partition, const struct wire_share *share)
{
    struct sim_moves *self = sim->moves;
    bool is_rare = share->phase != self->shares[partition].phase;
    if (sim->now >= sim->faults_end ||
        !sim_chance(sim, is_rare ? 2 * self->strikes : self->strikes / 4))
        return;
    self->struck = 1 + (int)(sim_chance(sim, 500) ? partition : share->other);
    sim->happenings->struck_after_give += share->phase == WIRE_PHASE_GAVE;
    sim->happenings->struck_after_own += share->phase == WIRE_PHASE_TOOK;
    sim->happenings->struck_amid_copy += share->phase == WIRE_PHASE_TAKES;
    sim->happenings->struck_amid_offer += share->phase == WIRE_PHASE_OFFERS;
}

static void strike(struct sim *sim)
{
    const struct sim_cluster_group *group = &sim->groups[sim->moves->struck];
    sim->moves->struck = 0;
    for (int i = 0; i < group->replica_count && sim->now < sim->faults_end; i++) {
        struct sim_node *node = &sim->nodes[group->first_node + i];
        if (sim_node_leads(node) && sim_chance(sim, 600))
            sim_fault_crash(sim, node, "crashes amid a move");
        else if (sim_node_leads(node))
            node->paused_until = sim->now + (wire_time)sim_below(sim, 4 * WIRE_SECOND);
    }
}

void sim_moves_look(struct sim *sim)
{
    struct sim_moves *self = sim->moves;
    if (self != NULL && self->struck != 0)
        strike(sim);
    if (self == NULL || sim->now < self->next_look)
        return;
    self->next_look = sim->now + LOOK_EVERY;
    look_at_managers(sim);
}
