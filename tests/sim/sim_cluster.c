#include "tests/sim/sim_cluster.h"

#include <stdio.h>

#include "manager/map_machine.h"
#include "manager/shape.h"
#include "server/store/kv_founding.h"
#include "smr/applier/applier_state.h"
#include "tests/sim/sim_truth.h"

const char *const sim_first_addresses[SIM_REPLICAS_MAX] = {"h00:1", "h01:1", "h02:1", "h03:1",
                                                           "h04:1", "h05:1", "h06:1"};

/* --- addresses -------------------------------------------------------------------------------- */

void sim_seat_place(struct wire_seat *seat, int host)
{
    snprintf(seat->api, sizeof seat->api, "h%02d:1", host);
    snprintf(seat->p2p, sizeof seat->p2p, "h%02d:2", host);
}

const char *sim_listed_address(const struct sim *sim, uint32_t group, wire_replica replica)
{
    if (group != WIRE_GROUP_MANAGERS)
        return wire_shape_address(&sim->shape, group, replica);
    const struct wire_seat *moved = wire_seats_find(&sim->shape.seats, group, replica);
    if (moved == NULL)
        return sim_first_addresses[replica];
    return moved->api[0] == '\0' ? NULL : moved->api;
}

void sim_given_managers(const struct sim *sim, const char *addresses[SIM_REPLICAS_MAX])
{
    for (wire_replica i = 0; i < sim->admin.managers; i++)
        addresses[i] = sim->admin.replaces_all ? sim_listed_address(sim, WIRE_GROUP_MANAGERS, i)
                                               : sim_first_addresses[i];
}

int sim_host_of(const char *address)
{
    return address == NULL ? -1 : 10 * (address[1] - '0') + address[2] - '0';
}

struct sim_node *sim_node_at(struct sim *sim, int host)
{
    for (int i = 0; i < sim->node_count; i++) {
        if (sim->nodes[i].dir.host == host && sim->nodes[i].alive)
            return &sim->nodes[i];
    }
    return NULL;
}

/* --- groups ----------------------------------------------------------------------------------- */

int sim_group_find(const struct sim *sim, uint32_t partition, wire_incarnation incarnation)
{
    for (int i = 0; i < sim->group_count; i++) {
        if (sim->groups[i].group == partition && sim->groups[i].founding.incarnation == incarnation)
            return i;
    }
    return -1;
}

struct sim_cluster_group *sim_group_newest(struct sim *sim, uint32_t partition)
{
    int index = sim_group_find(sim, partition, sim->shape.lifecycles[partition].incarnation);
    assert(index >= 0);
    return &sim->groups[index];
}

bool sim_cluster_has_room(const struct sim *sim, int groups)
{
    return sim->group_count + groups <= SIM_GROUPS_MAX &&
           sim->node_count + groups * sim->admin.replicas_max <= SIM_NODES_MAX;
}

/* A partition's later groups get a letter: s1.0, s1b.0, s1c.0. */
static void name_node(const struct sim *sim, struct sim_node *node)
{
    int earlier = 0;
    for (int i = 0; i < node->group_index; i++)
        earlier += sim->groups[i].group == node->group;
    if (node->group == WIRE_GROUP_MANAGERS)
        snprintf(node->name, sizeof node->name, "m%u", node->replica);
    else if (earlier == 0)
        snprintf(node->name, sizeof node->name, "s%u.%u", node->group, node->replica);
    else
        snprintf(node->name, sizeof node->name, "s%u%c.%u", node->group, 'a' + earlier,
                 node->replica);
}

static enum wire_protocol protocol_of(const struct sim *sim, uint32_t group)
{
    if (sim->chain && group != WIRE_GROUP_MANAGERS)
        return WIRE_PROTOCOL_CHAIN;
    if (sim->quepaxa && group != WIRE_GROUP_MANAGERS)
        return WIRE_PROTOCOL_QUEPAXA;
    return sim->raft ? WIRE_PROTOCOL_RAFT : WIRE_PROTOCOL_MULTIPAXOS;
}

/* Its nodes are switched off, and have empty directories. */
static struct sim_cluster_group *add_group(struct sim *sim, struct kv_founding founding,
                                           uint8_t voters)
{
    struct sim_cluster_group *group = &sim->groups[sim->group_count];
    bool is_managers = founding.partition == WIRE_GROUP_MANAGERS;
    assert(sim_cluster_has_room(sim, 1));
    group->index = sim->group_count++;
    group->group = founding.partition;
    group->founding = founding;
    group->protocol = protocol_of(sim, group->group);
    group->first_node = sim->node_count;
    group->replica_count = is_managers ? sim_managers_max(sim) : sim->admin.replicas_max;
    group->stage = WIRE_STAGE_SERVING;
    group->plan = (struct wire_plan){.electorate.voters = voters, .wish = voters, .seats = voters};
    group->voters[0] = voters;
    for (int i = 0; i < group->replica_count; i++) {
        struct sim_node *node = &sim->nodes[sim->node_count];
        node->index = sim->node_count++;
        node->group = group->group;
        node->group_index = group->index;
        node->replica = (wire_replica)i;
        node->rests = true;
        node->dir = sim_directory_new(sim, -1);
        name_node(sim, node);
        sim_clock_set(sim, &node->clock);
    }
    sim_check_add_group(group);
    if (!is_managers && sim->truth != NULL)
        sim_truth_add_group(sim->truth, group);
    if (sim->trace != NULL)
        sim_trace_group(sim, group);
    return group;
}

/* --- the founding ----------------------------------------------------------------------------- */

/* A server without managers knows its cluster from its flags. */
static void prepare_directory(const struct sim *sim, struct sim_node *node)
{
    const struct wire_hard_state admitted = {.admitted = true};
    node->dir.identity =
        (struct wire_identity){.cluster = SIM_CLUSTER,
                               .replica_count = sim->groups[node->group_index].voters[0],
                               .partitions = 1,
                               .is_founder = true,
                               .birth = {.generation = 1, .nonce = 100 + (uint64_t)node->index}};
    node->dir.log.ops->put_state(node->dir.log.self, &admitted);
    node->dir.log.ops->commit(node->dir.log.self);
}

void sim_cluster_build(struct sim *sim)
{
    static struct wire_map_server servers[SIM_NODES_MAX];
    const struct sim_operator *wanted = &sim->admin;
    struct wire_map_call call = {.op = WIRE_MAP_FOUND,
                                 .has_tags = wanted->founds_with_tags,
                                 .map = {.cluster = SIM_CLUSTER,
                                         .server_rf = wanted->replicas,
                                         .protocol = protocol_of(sim, 0),
                                         .servers = servers}};
    if (sim_has_managers(sim))
        add_group(sim, (struct kv_founding){.partition = WIRE_GROUP_MANAGERS}, wanted->managers);
    for (uint32_t i = 0; i < wanted->partitions; i++)
        add_group(sim,
                  (struct kv_founding){
                      .partition = i, .partitions = wanted->partitions, .tags = call.has_tags},
                  wanted->replicas);
    for (int i = 0; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        struct wire_seat seat;
        if (!sim_node_is_in_use(sim, node))
            continue;
        node->rests = false;
        node->dir.host = i;
        sim_seat_place(&seat, i);
        if (sim_node_is_managed(sim, node))
            memcpy(servers[call.map.server_count++].address, seat.api, sizeof seat.api);
        else if (!sim_has_managers(sim))
            prepare_directory(sim, node);
    }
    if (sim_has_managers(sim))
        wire_map_call_encode(&call, &sim->opening);
}

/* --- the managers' state ---------------------------------------------------------------------- */

/* Goes through the codec, as a client's copy does. */
static void read_shape(struct sim *sim, const struct shape *state)
{
    struct wire_shape_answer answer = {.verdict = WIRE_SHAPE_OK};
    struct wire_writer bytes = {0};
    struct wire_shape shown;
    shape_show(state, &shown);
    wire_shape_answer_encode(&answer, &shown, &bytes);
    wire_shape_free(&shown);
    wire_shape_free(&sim->shape);
    if (wire_shape_answer_decode(wire_writer_span(&bytes), &answer, &sim->shape) != WIRE_OK)
        sim_fail(sim, "the managers' topology does not decode");
    wire_writer_free(&bytes);
}

static void take_stage(struct sim *sim, struct sim_cluster_group *group, enum wire_stage stage)
{
    if (stage == group->stage)
        return;
    sim_note(sim, "s%-3u ======== is %s", group->group, wire_stage_text(stage));
    group->stage = stage;
    group->is_forgotten &=
        stage != WIRE_STAGE_SERVING; /* servers that were left running have joined it */
    if (stage != WIRE_STAGE_ABSENT)
        return;
    group->chain = (struct wire_chain){0};
    sim->happenings->partitions_retired++;
    sim_shares_check_absent(sim);
    sim_backup_give_up(sim);
}

static void follow_partition(struct sim *sim, const struct shape *state, uint32_t partition)
{
    const struct wire_lifecycle *lifecycle = &sim->shape.lifecycles[partition];
    const struct wire_map *all = &state->all.map;
    const struct wire_plan plan = shape_plan(state, partition);
    if (sim_group_find(sim, partition, lifecycle->incarnation) < 0) {
        int earlier =
            sim_group_find(sim, partition, (wire_incarnation)(lifecycle->incarnation - 1));
        if (earlier >= 0) /* one step of the managers may end it and start the next */
            take_stage(sim, &sim->groups[earlier], WIRE_STAGE_ABSENT);
        sim->happenings->partitions_returned += earlier >= 0;
        sim_operator_notice(
            sim, add_group(sim, kv_founding_in(&sim->shape, partition), plan.electorate.voters));
        sim_backup_give_up(sim);
    }
    struct sim_cluster_group *group = sim_group_newest(sim, partition);
    take_stage(sim, group, (enum wire_stage)lifecycle->stage);
    /* Rebuilt managers do not know the last voters of a partition that has gone. */
    if (lifecycle->stage != WIRE_STAGE_ABSENT || state->all.managers.rebuilds == 0)
        sim_electorates_take(sim, group, &plan);
    for (int i = 0; i < all->server_rf; i++)
        sim->nodes[group->first_node + i].registered =
            all->servers[partition * all->server_rf + i].birth;
}

/* Grows with each command. An applier may end many steps in a row amid a batch, and the servers act
 * on its answers meanwhile. */
static uint64_t place_in_log(const struct sim_node *manager)
{
    const struct applier *applier = manager->roles.applier.self;
    return applier->applied << 32 | (applier->open.bytes != NULL ? applier->open.moment.index : 0);
}

void sim_cluster_follow(struct sim *sim, const struct sim_node *manager)
{
    const struct shape *state = map_machine_shape(manager->machine);
    uint64_t *followed = &sim->groups[manager->group_index].agreement.followed;
    if (state->all.map.cluster == 0 || place_in_log(manager) <= *followed)
        return;
    *followed = place_in_log(manager);
    read_shape(sim, state);
    if (sim->admin.restore != NULL && map_machine_is_restoring(manager->machine))
        sim_restore_note_lock(sim);
    sim_access_follow(sim, manager);
    if (state->all.managers.version != 0) {
        const struct wire_plan plan = wire_managers_plan(&state->all.managers);
        sim_electorates_take(sim, &sim->groups[0], &plan);
    }
    for (uint32_t i = 0; i < wire_map_partition_count(&state->all.map); i++) {
        follow_partition(sim, state, i);
        const struct wire_chain *chain = map_machine_chain(manager->machine, i);
        sim_group_newest(sim, i)->chain = chain == NULL ? (struct wire_chain){0} : *chain;
    }
}
