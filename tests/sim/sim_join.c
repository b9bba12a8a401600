/* The simulator's shell of the joiner and the guest (server/joiner/), as server/join.c is the real
 * one. Their calls cross the simulated network, and the process may die between any two tasks.
 *
 *   - A disk votes at once only if no other disk has served in its seat.
 *   - An only voter goes on without its disk only if its partition has the hash slots it began with.
 *   - A server without a directory does not join a partition that was added. */
#include <stdlib.h>

#include "server/coordinator/caller.h"
#include "server/coordinator/topology.h"
#include "server/joiner/guest.h"
#include "tests/sim/sim_cluster.h"
#include "tests/sim/sim_features.h"

struct sim_join {
    struct sim *sim;       /* the life */
    struct sim_node *node; /* whose process this is */
    struct joiner joiner;  /* the real one */
    enum join_task task;   /* under way */
    struct caller caller;  /* calls the managers */
    struct guest *guest;   /* while it fetches */
    wire_time ends_at;     /* of the task, by the node's clock; WIRE_NEVER: when it is answered */
    wire_time wake_at;     /* of the last WAKE that was scheduled */
    uint64_t round;        /* tag of the last STATUS questions ... */
    unsigned awaited;      /* ... and a bit for each peer that may still answer */
};

static wire_time clock_of(const struct sim_join *self)
{
    return sim_clock_now(&self->node->clock, self->sim->now);
}

/* The operator starts it again, if the managers still need it. */
static void end_process(const struct sim_join *self, const char *why)
{
    self->node->start_at = self->sim->now + (wire_time)sim_below(self->sim, WIRE_SECOND);
    sim_machine_switch_off(self->sim, self->node, why);
}

/* --- calls ------------------------------------------------------------------------------------ */

/* Returns false if no process listens there. */
static bool send_to(const struct sim_join *self, struct client_endpoint to,
                    const struct wire_message *message)
{
    const char *address = to.group == WIRE_GROUP_MANAGERS
                              ? client_core_address(self->caller.core, to)
                              : joiner_peer_address(&self->joiner, to.replica);
    return sim_network_call(self->sim, self->node, sim_host_of(address), to, message);
}

static void carry_out_effects(const struct sim_join *self, struct smr_out *out)
{
    for (size_t i = 0; i < out->count; i++) {
        const struct smr_effect *effect = &out->effects[i];
        uint32_t group = effect->to == WIRE_ROLE_MANAGER ? WIRE_GROUP_MANAGERS : self->node->group;
        if (effect->kind == SMR_SAY)
            sim_node_say(self->sim, self->node, effect->say.line);
        else
            send_to(self, (struct client_endpoint){group, effect->to_replica}, &effect->message);
    }
    smr_out_free(out);
}

static void ask_managers(struct sim_join *self)
{
    const struct joiner *joiner = &self->joiner;
    const struct wire_electorate_call plan = {
        .op = WIRE_ELECTORATE_ASK, .cluster = SIM_CLUSTER, .partition = self->node->group};
    struct wire_writer body = {0};
    if (self->task == JOIN_REGISTER)
        wire_map_call_encode(&joiner->call, &body);
    else if (self->task == JOIN_READ_PLAN)
        wire_electorate_call_encode(&plan, &body);
    else
        wire_shape_call_encode(&(struct wire_shape_call){.op = WIRE_SHAPE_GET}, &body);
    const struct client_ask ask = {
        .kind = self->task == JOIN_REGISTER ? WIRE_CALL_PLAIN : WIRE_CALL_READ,
        .body = wire_writer_span(&body),
        .timeout = joiner->timeout_ms < 0 ? 0 : joiner->timeout_ms * WIRE_MS};
    caller_ask(&self->caller, clock_of(self), &ask);
    wire_writer_free(&body);
    self->ends_at = WIRE_NEVER;
}

static enum wire_error read_answer(enum join_task task, struct span bytes,
                                   struct join_result *result)
{
    struct wire_shape_answer answer;
    struct wire_plan_answer plan = {0};
    struct wire_map map = {0};
    wire_shape_free(&result->shape);
    enum wire_error error =
        task == JOIN_REGISTER    ? wire_map_answer_decode(bytes, &result->verdict, &map)
        : task == JOIN_READ_PLAN ? wire_plan_answer_decode(bytes, &plan)
                                 : wire_shape_answer_decode(bytes, &answer, &result->shape);
    result->plan = plan.plan;
    wire_map_free(&map);
    if (error != WIRE_OK)
        return WIRE_DAMAGED;
    return task == JOIN_READ_PLAN && plan.cluster == 0 ? WIRE_NOT_FOUND : WIRE_OK;
}

static void hear_managers(struct sim_join *self, const struct client_done *done)
{
    struct join_result *result = &self->joiner.result;
    self->ends_at = clock_of(self);
    if (done->outcome == CLIENT_OK)
        result->error = read_answer(self->task, buf_span(done->result), result);
    else if (done->reason == CLIENT_REASON_TIMEOUT || done->reason == CLIENT_REASON_NO_ROOM)
        result->error = WIRE_FAILED;
    else
        ask_managers(self); /* the network has damaged the call */
}

static void ask_peers(struct sim_join *self)
{
    const struct wire_message ask = {.type = WIRE_MESSAGE_STATUS_ASK,
                                     .sender.role = WIRE_ROLE_CLIENT,
                                     .status_ask.tag = ++self->round};
    self->awaited = 0;
    for (wire_replica i = 0; i < self->joiner.seats; i++) {
        self->joiner.result.peers[i].error = WIRE_FAILED;
        if ((self->joiner.asked >> i & 1) != 0 &&
            send_to(self, (struct client_endpoint){self->node->group, i}, &ask))
            self->awaited |= 1U << i;
    }
    self->ends_at = clock_of(self) + JOIN_STATUS_MS * WIRE_MS;
}

static void hear_peer(struct sim_join *self, wire_replica from, const struct wire_message *m)
{
    struct client_status *peer = &self->joiner.result.peers[from];
    if (self->task != JOIN_ASK_PEERS || m->type != WIRE_MESSAGE_STATUS ||
        m->status.tag != self->round)
        return;
    peer->error = WIRE_OK;
    peer->sender = m->sender;
    wire_writer_clear(&peer->figures);
    wire_write_raw(&peer->figures, buf_span(m->payload));
    self->awaited &= ~(1U << from);
    if (self->awaited == 0)
        self->ends_at = clock_of(self);
}

static void catch_up(struct sim_join *self)
{
    const struct smr_config config = {.timing = self->sim->weather.timing,
                                      .checkpointing = self->sim->weather.checkpointing};
    self->guest = guest_new(&self->joiner, &self->node->dir.base, &config);
    self->joiner.result.has_fetched = self->guest != NULL;
    self->sim->happenings->guests += self->guest != NULL;
    if (self->guest != NULL)
        self->ends_at = WIRE_NEVER;
}

/* --- the directory ---------------------------------------------------------------------------- */

static bool is_left_over(const struct sim_join *self)
{
    const struct sim_node *node = self->node;
    const struct wire_sender own = {
        .group = node->group, .replica = node->replica, .birth = node->dir.identity.birth};
    struct wire_topology stored = sim_roles_stored_topology(self->sim, node);
    bool is = topology_is_left_over(&stored.shape, &own);
    wire_topology_free(&stored);
    return is;
}

/* A process that joins a later incarnation goes on as a node of that group, with its directory.
 * Returns false if that node has had a process of its own. */
static bool follow_incarnation(struct sim_join *self)
{
    struct sim *sim = self->sim;
    struct sim_node *old = self->node;
    int index =
        sim_group_find(sim, old->group, self->joiner.shape.lifecycles[old->group].incarnation);
    struct sim_node *next = &sim->nodes[sim->groups[index].first_node + old->replica];
    if (next == old || next->life > 0)
        return next == old;
    const struct sim_directory empty = next->dir;
    sim_note(sim, "%-4s ******** goes on as %s", old->name, next->name);
    sim->happenings->servers_started_over++;
    next->dir = old->dir;
    next->dir.applied_at_wipe = 0; /* that was a slot of the old group's log */
    next->clock = old->clock;
    next->join = self;
    next->life++;
    next->rests = false;
    sim_node_set_full(sim, next, false, false);
    old->dir = empty;
    old->join = NULL;
    old->rests = true;
    self->node = next;
    self->wake_at = 0; /* that WAKE goes to the old node */
    return true;
}

static void check_lost_share(const struct sim_join *self)
{
    const struct sim_cluster_group *group = &self->sim->groups[self->node->group_index];
    struct kv_share empty;
    kv_share_init(&empty, &group->founding);
    if (group->store != NULL && !wire_slots_equal(&empty.now.owned, &group->store->share.now.owned))
        sim_fail(self->sim, "%s goes on without its disk, and hash slots have moved",
                 self->node->name);
    self->sim->happenings->losses_accepted++;
}

/* Returns NULL if the task may change the directory, else why the process ends. */
static const char *prepare_change(struct sim_join *self)
{
    if (self->joiner.flags.backer_path == NULL)
        sim_fail(self->sim, "%s joins an added partition without a directory", self->node->name);
    if (self->node->disk_full)
        return "ends: its disk is full";
    if (!follow_incarnation(self))
        return "ends: its seat has another server";
    if (!self->joiner.flags.accept_data_loss || !self->node->doomed)
        return NULL;
    check_lost_share(self);
    return "ends: it would answer without the lost data";
}

static void put_state(const struct sim_join *self)
{
    const struct sim_node *node = self->node;
    if (self->joiner.state.admitted && node->has_served && !self->sim->chain)
        sim_fail(self->sim, "%s may vote at once, though another disk has served in its seat",
                 node->name);
    node->dir.log.ops->put_state(node->dir.log.self, &self->joiner.state);
    if (node->dir.log.ops->commit(node->dir.log.self) != WIRE_OK)
        sim_fail(self->sim, "%s: commit failed", node->name);
}

static void wipe(struct sim *sim, struct sim_directory *directory)
{
    struct sim_directory empty = sim_directory_new(sim, directory->host);
    empty.identity.replica_count = directory->identity.replica_count;
    sim_directory_free(directory);
    *directory = empty;
}

/* --- the tasks -------------------------------------------------------------------------------- */

/* Returns NULL, or why the process ends. */
static const char *begin_task(struct sim_join *self)
{
    struct joiner *joiner = &self->joiner;
    struct sim_directory *directory = &self->node->dir;
    bool is_here = sim_host_of(joiner->listed) == directory->host;
    self->ends_at = clock_of(self) + (wire_time)sim_below(self->sim, 200);
    switch (self->task) {
    case JOIN_FIND_MANAGERS:
        joiner->result.is_left_over = is_left_over(self);
        ask_managers(self);
        break;
    case JOIN_READ_SHAPE:
    case JOIN_READ_PLAN:
    case JOIN_REGISTER:
        ask_managers(self);
        break;
    case JOIN_ASK_PEERS:
        ask_peers(self);
        break;
    case JOIN_FIND_SELF:
        joiner->result.is_here = is_here;
        break;
    case JOIN_CHECK_ADDRESS:
        return joiner->listed == NULL || is_here ? NULL : "ends: its seat is at another address";
    case JOIN_PAUSE:
        self->ends_at += JOIN_PAUSE_MS * WIRE_MS;
        break;
    case JOIN_CATCH_UP:
        catch_up(self);
        break;
    case JOIN_READ_IMAGE:
        joiner->result.image = directory->base.ops->image(directory->base.self);
        break;
    case JOIN_WIPE:
        wipe(self->sim, directory);
        break;
    case JOIN_PUT_STATE:
        put_state(self);
        break;
    case JOIN_PUT_IDENTITY:
        directory->identity = joiner->identity;
        break;
    case JOIN_REFUSE:
        sim_node_say(self->sim, self->node, joiner->refusal);
        self->sim->happenings->starts_refused++;
        return "refuses to start";
    case JOIN_CHECK_PEERS:
    case JOIN_OPEN:
    case JOIN_SERVE:
        break;
    }
    return NULL;
}

static void serve(struct sim_join *self)
{
    struct sim *sim = self->sim;
    struct sim_node *node = self->node;
    sim->happenings->starts_without_managers += self->joiner.is_unmanaged;
    if (self->joiner.shape.map.cluster != 0)
        sim_roles_store_shape(sim, node, &self->joiner.shape);
    sim_join_free(node);
    sim_node_serve(sim, node);
}

/* Returns false if the joiner is gone. */
static bool step(struct sim_join *self)
{
    struct sim *sim = self->sim;
    struct sim_node *node = self->node;
    wire_slot highest;
    if (sim->now < sim->faults_end && sim_chance(sim, sim->weather.amid_join)) {
        sim_fault_crash(sim, node, "crashes while it joins");
        return false;
    }
    self->joiner.identity = node->dir.identity;
    self->joiner.marks = node->dir.log.ops->marks(node->dir.log.self);
    node->dir.log.ops->load(node->dir.log.self, &self->joiner.state, &highest);
    self->task = joiner_step(&self->joiner);
    carry_out_effects(self, &self->joiner.lines);
    if (self->task == JOIN_SERVE) {
        serve(self);
        return false;
    }
    bool changes = self->task == JOIN_CATCH_UP || self->task == JOIN_WIPE ||
                   self->task == JOIN_PUT_STATE || self->task == JOIN_PUT_IDENTITY;
    const char *end = changes ? prepare_change(self) : NULL;
    if (end == NULL)
        end = begin_task(self);
    if (end != NULL)
        end_process(self, end);
    return end == NULL;
}

/* --- events ----------------------------------------------------------------------------------- */

static void run_guest(struct sim_join *self, struct smr_out *out)
{
    if (guest_deadline(self->guest) <= clock_of(self))
        guest_wake(self->guest, clock_of(self), out);
    sim_fault_amid_fetch(self->sim, self->node);
    if (guest_deadline(self->guest) != WIRE_NEVER)
        return;
    guest_free(self->guest);
    self->guest = NULL;
    self->ends_at = clock_of(self);
    sim_check_base(self->sim, self->node);
}

/* Carries out the due tasks, and schedules the next WAKE. */
static void settle(struct sim_join *self, struct smr_out *out)
{
    struct client_done done;
    if (self->guest != NULL)
        run_guest(self, out);
    if (caller_deadline(&self->caller) <= clock_of(self))
        caller_wake(&self->caller, clock_of(self));
    while (caller_next(&self->caller, &done, out))
        hear_managers(self, &done);
    carry_out_effects(self, out);
    wire_time at = wire_time_min(caller_deadline(&self->caller),
                                 self->guest != NULL ? guest_deadline(self->guest) : self->ends_at);
    if (at != WIRE_NEVER && (at < self->wake_at || self->wake_at <= clock_of(self))) {
        self->wake_at = at;
        sim_schedule(self->sim, sim_clock_when(&self->node->clock, at),
                     (struct sim_event){.kind = SIM_WAKE,
                                        .node = self->node->index,
                                        .client = -1,
                                        .life = self->node->life});
    }
}

static void receive(struct sim_join *self, const struct sim_event *event, struct smr_out *out)
{
    struct wire_message m;
    if (event->letter.damaged || event->letter.to != WIRE_ROLE_CONDUCTOR)
        return; /* not an answer to its calls */
    if (wire_message_decode(buf_span(event->letter.head), &m) != WIRE_OK)
        sim_fail(self->sim, "a reply does not decode");
    m.payload = event->letter.payload;
    if (self->sim->trace != NULL)
        sim_trace_receive(self->sim, self->node, WIRE_ROLE_CLIENT, &event->letter, &m);
    if (event->from.group == WIRE_GROUP_MANAGERS)
        caller_receive(&self->caller, clock_of(self), event->from, &m);
    else if (self->guest != NULL)
        guest_receive(self->guest, clock_of(self), &m, out);
    else
        hear_peer(self, event->from.replica, &m);
}

void sim_join_event(struct sim *sim, struct sim_node *node, const struct sim_event *event)
{
    struct sim_join *self = node->join;
    struct smr_out out = {0};
    assert(self->sim == sim);
    if (event->kind == SIM_ARRIVE)
        receive(self, event, &out);
    else if (self->ends_at <= clock_of(self) && !step(self))
        return;
    settle(self, &out);
    if (!sim_room_look_at_guest(sim, node))
        return;
    end_process(self, "discards its state to make room for a snapshot");
    sim_base_empty(sim, node);
}

/* An empty directory gets the flags of the founding if they name its seat, else those of today. */
static struct join_flags flags_of(struct sim *sim, struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    struct wire_identity *identity = &node->dir.identity;
    bool is_added = group->founding.partition >= group->founding.partitions;
    bool is_alone = group->plan.seats == 1;
    if (identity->cluster == 0 && sim_node_is_in_use(sim, node))
        identity->replica_count = !is_added && node->replica < group->voters[0]
                                      ? group->voters[0]
                                      : sim->shape.map.server_rf;
    bool has_none = sim->admin.omits_directory && is_added && identity->birth.generation == 0 &&
                    sim->now < sim->faults_end && sim_chance(sim, 700);
    if (has_none)
        sim_features_note("no_directory");
    return (struct join_flags){.partition = node->group,
                               .replica = node->replica,
                               .replica_count = identity->replica_count,
                               .protocol = group->protocol,
                               .backer_path = has_none ? NULL : node->name,
                               .accept_data_loss =
                                   node->accepts_loss || (node->doomed && is_alone)};
}

void sim_join_begin(struct sim *sim, struct sim_node *node)
{
    const struct join_flags flags = flags_of(sim, node);
    const char *managers[SIM_REPLICAS_MAX];
    sim_given_managers(sim, managers);
    const struct client_core_config core = {.managers = managers,
                                            .manager_count = sim->admin.managers,
                                            .seed = wire_random_next(&sim->random)};
    struct sim_join *self = node->join = wire_calloc(1, sizeof *self);
    node->life++;
    self->sim = sim;
    self->node = node;
    self->ends_at = clock_of(self);
    joiner_init(&self->joiner, &flags, wire_random_next(&sim->random));
    caller_init(&self->caller, &core, WIRE_ROLE_MANAGER);
    settle(self, &(struct smr_out){0});
}

void sim_join_free(struct sim_node *node)
{
    if (node->join == NULL)
        return;
    guest_free(node->join->guest);
    joiner_free(&node->join->joiner);
    caller_free(&node->join->caller);
    free(node->join);
    node->join = NULL;
}
