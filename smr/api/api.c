/* The role: which file takes which message, who leads, and what is due when. */
#include "smr/api/api_state.h"

#include <stdlib.h>

/* --- from the siblings --------------------------------------------------------------------------- */

static void receive_leadership(struct api *self, wire_time now, const struct wire_message *m, struct smr_out *out)
{
    bool same = m->leadership.leading && ballot_equal(self->leader, m->leadership.ballot);
    bool begins = m->leadership.leading && !(self->leading && same);
    bool ends = self->leading && !same;
    self->leading = m->leadership.leading;
    self->reads_here = m->leadership.reads;
    self->leader = m->leadership.ballot;
    self->vacant = m->leadership.vacant;
    if (!self->leading || !ballot_equal(self->lease.ballot, self->leader))
        self->lease = (struct lease){0};
    if (!same && !m->leadership.answering)
        api_doubt_all(self, out);
    if (!self->leading && !self->reads_here)
        api_refuse_watches(self, out);
    if (begins) {
        self->leading_since = now;
        smr_quest_lead(&self->quest, now, &m->leadership, out);
    }
    if (!self->leading)
        smr_quest_follow(&self->quest);
    if (ends)
        self->lone = (struct smr_lone){0}; /* it goes to another replica */
    if (begins || ends) {
        self->health = (struct health){0};
        api_tell_conductor(self, out);
    }
    self->chore_open = self->chore_open && !begins && !ends;
    if (self->overseer.ops != NULL && (begins || ends)) {
        self->wish_open = false;
        self->overseer.ops->lead(self->overseer.self, now, self->leading);
    }
    self->queue.sweep_at = now;
    if (!self->vacant)
        api_end_waiting(self, now, false, out);
}

static void receive_lease(struct api *self, const struct wire_message *m)
{
    self->lease = (struct lease){.ballot = m->lease.ballot,
                                 .until = (wire_time)m->lease.until,
                                 .floor = m->lease.floor};
}

/* No acceptor is free to help another before this answer. */
static void receive_lease_over(struct api *self, const struct wire_message *m, struct smr_out *out)
{
    self->lease = (struct lease){0};
    struct wire_message *s = smr_out_tell(out, &self->self, WIRE_MESSAGE_LEASE_OVER, WIRE_ROLE_PROPOSER);
    s->lease_over.ballot = m->lease_over.ballot;
}

/* A snapshot took the place of slots: nobody can tell which open calls were in them, and no other answer
 * comes to those that were. The own commands are among them, or they would wait for ever. */
static void receive_skipped(struct api *self, wire_time now, struct smr_out *out)
{
    api_doubt_all(self, out);
    api_doubt_own(self, now);
}

/* --- the role ------------------------------------------------------------------------------------ */

static void receive_from_client(struct api *self, wire_time now, const struct wire_message *m, struct smr_out *out)
{
    if (m->type == WIRE_MESSAGE_REQUEST && api_is_to_forward(m))
        api_forward_request(self, m, out);
    else if (m->type == WIRE_MESSAGE_REQUEST)
        api_receive_request(self, now, m, out);
    else if (m->type == WIRE_MESSAGE_STATUS_ASK)
        api_status_ask(self, now, m, out);
    else if (m->type == WIRE_MESSAGE_ADMIN)
        api_receive_order(self, now, m, out);
    else if (m->type == WIRE_MESSAGE_SNAPSHOT_ASK)
        api_ask_snapshot(self, now, m, out);
    else if (m->type == WIRE_MESSAGE_LOG_ASK)
        api_ask_log(self, now, m, out);
    else if (m->type == WIRE_MESSAGE_RESTORING)
        api_note_restore(self, now, m, out);
    else
        self->counters.senseless_messages++;
}

/* What holds before and after every step. */
static void check(const struct api *self)
{
    assert(self->load.counts[SMR_REACH_OWN] <= self->load.calls_max && (self->queue.count > 0 || self->queue.bytes == 0));
    assert((self->first_free == API_PLACES) == (self->open_count == API_PLACES));
    assert(self->open_count > 0 || self->open_bytes == 0);
}

static void receive(struct api *self, wire_time now, const struct wire_message *m, struct smr_out *out)
{
    self->now = now;
    smr_steps_note(&self->steps, now);
    if (m->client.size > 0) { /* came in on the client port, whatever its head claims */
        receive_from_client(self, now, m, out);
        return;
    }
    assert(m->sender.replica == self->self.replica);
    switch (m->type) {
    case WIRE_MESSAGE_RESULT:
        api_receive_result(self, now, m, out);
        break;
    case WIRE_MESSAGE_REFUSED:
        api_receive_refused(self, now, m, out);
        break;
    case WIRE_MESSAGE_FORWARD:
        api_receive_forward(self, now, m, out);
        break;
    case WIRE_MESSAGE_FORWARDED:
        api_receive_forwarded(self, m, out);
        break;
    case WIRE_MESSAGE_WOKEN:
        api_receive_woken(self, now, m, out);
        break;
    case WIRE_MESSAGE_LEADERSHIP:
        receive_leadership(self, now, m, out);
        break;
    case WIRE_MESSAGE_LEASE:
        receive_lease(self, m);
        break;
    case WIRE_MESSAGE_LEASE_OVER:
        receive_lease_over(self, m, out);
        break;
    case WIRE_MESSAGE_ADMIN_DONE:
        api_receive_order_done(self, m, out);
        break;
    case WIRE_MESSAGE_SNAPSHOT:
    case WIRE_MESSAGE_SNAPSHOT_DENIED:
        api_pass_snapshot(self, m, out);
        break;
    case WIRE_MESSAGE_LOG:
        api_pass_log(self, m, out);
        break;
    case WIRE_MESSAGE_SKIPPED:
        receive_skipped(self, now, out);
        break;
    case WIRE_MESSAGE_FEATURES:
        smr_quest_hear(&self->quest, now, m, out);
        break;
    case WIRE_MESSAGE_ELECTORATE:
        self->quest.replica_count = wire_electorate_seats(&m->electorate.known);
        break;
    case WIRE_MESSAGE_CONSULT:
        api_receive_consult(self, now, m, out);
        break;
    case WIRE_MESSAGE_CONDUCTED:
        api_take_conducted(self, now, m, out);
        break;
    case WIRE_MESSAGE_DIVISION:
        api_take_division(self, m, out);
        break;
    case WIRE_MESSAGE_TOPOLOGY:
        buf_unref(&self->topology);
        self->topology = buf_ref(m->payload);
        self->topology_at = now;
        break;
    case WIRE_MESSAGE_CHORE:
        api_receive_chore(self, now, m, out);
        api_remind_of_parts(self, now, out);
        break;
    case WIRE_MESSAGE_PING:
        smr_steps_answer(&self->steps, &self->self, m, out)->pong.commit = now < self->queue.overloaded_until;
        self->notices.are_wanted = true;
        break;
    case WIRE_MESSAGE_PRESSURE:
        self->pressed_until = m->pressure.on ? now + WIRE_PRESSURE_MS * WIRE_MS : now;
        self->pressed_by_disk = m->pressure.full;
        self->gap = (wire_time)m->pressure.gap;
        self->gap_until = now + WIRE_PRESSURE_MS * WIRE_MS;
        break;
    default:
        assert(m->type == WIRE_MESSAGE_STATUS);
        api_status_answer(self, now, m, out);
        break;
    }
}

static void api_receive(void *role, wire_time now, const struct wire_message *m, struct smr_out *out)
{
    check(role);
    receive(role, now, m, out);
    check(role);
}

static void api_settle(void *role, wire_time now, struct smr_out *out)
{
    api_advance_queue(role, now, out);
    api_oversee(role, now, out);
}

static void api_hang_up(void *role, const struct wire_client *client)
{
    api_drop_queued(role, client);
}

static void api_congestion(void *role, bool is_congested)
{
    struct api *self = role;
    self->load.is_congested = is_congested;
    self->queue.due = 0;
}

static void api_wake(void *role, wire_time now, struct smr_out *out)
{
    struct api *self = role;
    self->now = now;
    api_end_waiting(self, now, true, out);
    api_advance_queue(self, now, out);
    for (int i = 0; i < STATUS_ASKS_MAX; i++) {
        if (self->asks[i].open && self->asks[i].deadline <= now)
            api_status_finish(self, &self->asks[i], out);
    }
    if (self->order.open && self->order.deadline <= now)
        api_end_order(self, WIRE_ADMIN_FAILED, out);
    smr_quest_wake(&self->quest, now, out);
    api_limit_pause(self, now, out);
    check(self);
}

static bool api_has_lone_client(const void *role)
{
    return ((const struct api *)role)->lone.is_lone;
}

static wire_time api_deadline(const void *role)
{
    const struct api *self = role;
    wire_time deadline = self->overseer.ops == NULL || self->wish_open
                             ? WIRE_NEVER
                             : self->overseer.ops->deadline(self->overseer.self);
    if (self->order.open && self->order.deadline < deadline)
        deadline = self->order.deadline;
    if (api_waiting_deadline(self) < deadline)
        deadline = api_waiting_deadline(self);
    deadline = wire_time_min(deadline, api_queue_deadline(self));
    deadline = wire_time_min(deadline, api_pause_deadline(self));
    if (smr_quest_deadline(&self->quest) < deadline)
        deadline = smr_quest_deadline(&self->quest);
    for (int i = 0; i < STATUS_ASKS_MAX; i++) {
        if (self->asks[i].open && self->asks[i].deadline < deadline)
            deadline = self->asks[i].deadline;
    }
    return deadline;
}

/* There is nothing to hand over: it only has to know when it is free to go. */
static void api_leave(void *role, wire_time now, struct smr_out *out)
{
    struct api *self = role;
    self->leaving = true;
    self->queue.sweep_at = now;
    api_end_waiting(self, now, false, out);
}

static bool api_left(const void *role)
{
    const struct api *self = role;
    return self->leaving && !self->leading && self->open_count + self->queue.count == 0;
}

static void api_figures(const void *role, wire_time now, struct wire_writer *out)
{
    api_own_figures(role, now, out);
}

static void api_destroy(void *role)
{
    struct api *self = role;
    for (int i = 0; i < STATUS_ASKS_MAX; i++)
        wire_writer_free(&self->asks[i].text);
    api_free_waiting(self);
    api_free_queue(self);
    for (uint32_t i = 0; i < self->ready_count; i++) {
        buf_unref(&self->calls[i].entry);
        buf_unref(&self->calls[i].body);
    }
    free(self->calls);
    free(self->activity);
    api_free_watches(self);
    buf_unref(&self->division);
    buf_unref(&self->topology);
    wire_writer_free(&self->scratch);
    if (self->overseer.ops != NULL)
        self->overseer.ops->destroy(self->overseer.self);
    free(self);
}

static const struct smr_role_ops api_ops = {
    .name = "api",
    .receive = api_receive,
    .settle = api_settle,
    .wake = api_wake,
    .deadline = api_deadline,
    .has_lone_client = api_has_lone_client,
    .hang_up = api_hang_up,
    .congestion = api_congestion,
    .leave = api_leave,
    .left = api_left,
    .figures = api_figures,
    .destroy = api_destroy,
};

struct smr_role smr_api_new(const struct smr_config *config, const struct smr_machine_ops *machine)
{
    struct api *self = wire_calloc(1, sizeof *self);
    self->self = config->self;
    self->self.role = WIRE_ROLE_API;
    /* A directory that is put back from a copy counts the same starts again: chance tells them apart. */
    self->opener = smr_life(&config->self) + config->seed;
    self->machine = machine;
    self->compatible_with = config->compatible_with;
    smr_quest_init(&self->quest, &self->self, config, machine->features);
    self->allow_admin = config->allow_admin;
    self->admission = config->admission;
    self->audit.admission = &self->admission;
    self->activity = machine->review == NULL ? NULL : smr_activity_new(machine, &self->audit);
    self->overseer = config->overseer;
    self->protocol = config->protocol;
    self->untaken_max = smr_untaken_bytes(config);
    self->conducts = config->conducts;
    self->reads_through_log = config->reads == SMR_READS_LOG;
    self->reads_spread = config->reads == SMR_READS_SPREAD;
    TAILQ_INIT(&self->queue.calls);
    self->load.calls_max = config->api_calls_max == 0 ? WIRE_API_CALLS_MAX : config->api_calls_max;
    assert(self->load.calls_max <= WIRE_API_CALLS_MAX);
    self->calls = wire_alloc(API_PLACES * sizeof *self->calls);
    api_ready_call(self);
    return (struct smr_role){.ops = &api_ops, .self = self};
}

const struct smr_counters *smr_api_counters(struct smr_role api)
{
    assert(api.ops == &api_ops);
    return &((struct api *)api.self)->counters;
}

bool smr_api_holds_lease(struct smr_role api, wire_time now, struct wire_ballot below)
{
    assert(api.ops == &api_ops);
    const struct api *self = api.self;
    return ballot_less(self->lease.ballot, below) && api_holds_lease(self, now);
}

size_t smr_api_open_calls(struct smr_role api)
{
    assert(api.ops == &api_ops);
    return ((struct api *)api.self)->open_count;
}
