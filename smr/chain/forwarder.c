/* The role: states, what comes in, who is told. */
#include "smr/chain/forwarder_state.h"

#include <stdlib.h>
#include "wire/log/batch.h"
#include "wire/base/figures.h"

/* --- states ------------------------------------------------------------------------------------- */

void forwarder_enter(struct forwarder *self, enum forwarder_state state)
{
    static const bool allowed[FORWARDER_STATES][FORWARDER_STATES] = {
        [FORWARDER_LOST] = {[FORWARDER_OUTSIDE] = true, [FORWARDER_ADOPTING] = true},
        [FORWARDER_OUTSIDE] = {[FORWARDER_OUTSIDE] = true, [FORWARDER_ADOPTING] = true},
        [FORWARDER_ADOPTING] = {[FORWARDER_OUTSIDE] = true,
                                [FORWARDER_ADOPTING] = true,
                                [FORWARDER_COMPARING] = true,
                                [FORWARDER_ACTIVE] = true},
        [FORWARDER_COMPARING] = {[FORWARDER_OUTSIDE] = true,
                                 [FORWARDER_ADOPTING] = true,
                                 [FORWARDER_ACTIVE] = true},
        [FORWARDER_ACTIVE] = {[FORWARDER_OUTSIDE] = true, [FORWARDER_ADOPTING] = true},
    };
    assert(allowed[self->state][state]);
    self->state = state;
}

struct wire_message *forwarder_send(struct forwarder *self, struct smr_out *out,
                                    enum wire_type type, enum wire_role to, wire_replica replica)
{
    return smr_out_send(out, SMR_SEND, &self->self, type, to, replica);
}

void forwarder_fetch(struct forwarder *self, wire_slot upto, wire_replica peer, struct smr_out *out)
{
    struct wire_message *m = forwarder_send(self, out, WIRE_MESSAGE_CATCH_UP, WIRE_ROLE_ACCEPTOR,
                                            self->self.replica);
    m->catch_up.upto = upto;
    m->catch_up.peer = peer;
}

void forwarder_tell_api(struct forwarder *self, wire_time now, struct smr_out *out)
{
    struct wire_message *m = forwarder_send(self, out, WIRE_MESSAGE_LEADERSHIP, WIRE_ROLE_API,
                                            self->self.replica);
    bool leading = forwarder_is_leading(self);
    /* What a head had ordered when its epoch ended is in doubt; reads are all answered or refused. */
    bool ends = self->told_leading && (!leading || !ballot_equal(self->told_ballot, self->ballot));
    m->leadership.leading = self->told_leading = leading;
    m->leadership.begins_log = leading && self->next == 1;
    for (int i = 0; leading && i < self->view.count; i++)
        m->leadership.members |= (uint64_t)1 << self->view.members[i].replica;
    m->leadership.answering = !ends;
    m->leadership.why = self->leaving_since != 0 ? WIRE_LOSS_ENDING : WIRE_LOSS_BALLOT;
    self->told_ballot = self->ballot;
    m->leadership.reads = self->told_reads = chain_reads_are_taken(self, now);
    m->leadership.vacant = chain_epoch_is_vacant(self, now);
    if (!m->leadership.vacant)
        m->leadership.ballot = ballot_is_none(self->newer) ? self->ballot : self->newer;
    self->told_at = now;
}

void forwarder_refuse(struct forwarder *self, uint64_t tag, enum wire_status status, struct smr_out *out)
{
    struct wire_message *m = forwarder_send(self, out, WIRE_MESSAGE_REFUSED, WIRE_ROLE_API,
                                            self->self.replica);
    m->refused.tag = tag;
    m->refused.status = (uint8_t)status;
    if (status == WIRE_STATUS_FULL)
        self->counters.refused_full++;
    else
        self->counters.refused++;
}

void forwarder_refuse_all(struct forwarder *self, struct smr_calls *queue, enum wire_status status, struct smr_out *out)
{
    while (queue->count > 0) {
        struct smr_call call = smr_calls_pop(queue);
        forwarder_refuse(self, call.tag, status, out);
        buf_unref(&call.body);
    }
}

/* --- input ---------------------------------------------------------------------------------------- */

static void receive_submit(struct forwarder *self, wire_time now, const struct wire_message *m,
                           struct smr_out *out)
{
    struct smr_call call = smr_call_of(m, now);
    if (forwarder_is_leading(self))
        smr_calls_push(&self->submits, &call);
    else
        forwarder_refuse(self, m->submit.tag, WIRE_STATUS_NOT_LEADER, out);
}

static void receive_heard(struct forwarder *self, wire_time now, const struct wire_message *m,
                          struct smr_out *out)
{
    if (!self->attached) {
        self->attached = true;
        self->started_in = m->heard.promised.round;
        if (self->plan.seats == 0 && wire_electorate_seats(&m->heard.known) > self->replica_count)
            self->replica_count = wire_electorate_seats(&m->heard.known); /* the chain has grown since its flags */
        chain_epoch_pulse(self, now, out);
    }
    self->fit = m->heard.fit;
    self->stored_stamp = m->sender.stamp;
    if (m->heard.known.voters != 0)
        self->stored_seats = wire_electorate_seats(&m->heard.known);
    self->full = m->heard.full;
    chain_epoch_note_chosen(self, now, m->heard.chosen, out);
    if (self->state == FORWARDER_COMPARING && self->own_chosen > self->recovered)
        self->recovered = self->own_chosen;
    if (self->state >= FORWARDER_COMPARING) {
        chain_slots_acknowledge(self, self->own_chosen);
        chain_slots_advance(self);
    }
}

/* Somebody acts in a newer epoch: the managers know which. They may be out of reach, and then a head that was cut out
 * must not keep its clients waiting. */
static void receive_nack(struct forwarder *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out)
{
    bool about_us = ballot_equal(m->nack.ballot, self->ballot) &&
                    ballot_less(self->ballot, m->nack.promised);
    bool behind = ballot_equal(m->nack.ballot, self->ballot) && ballot_less(m->nack.promised, self->ballot);
    self->counters.stale_votes += !about_us;
    if (behind && self->tick > now + FORWARDER_NEWER_PULSE)
        self->tick = now + FORWARDER_NEWER_PULSE; /* it is about to hear of this epoch */
    if (about_us && ballot_less(self->newer, m->nack.promised)) {
        self->newer = m->nack.promised;
        forwarder_refuse_all(self, &self->submits, WIRE_STATUS_NOT_LEADER, out);
        forwarder_tell_api(self, now, out);
    }
    if (about_us && now >= self->pulse_at + FORWARDER_NEWER_PULSE)
        chain_epoch_pulse(self, now, out);
}

/* What was handed on by the own keeper is from another forwarder, of this epoch if it is not older than
 * the own keeper's. */
static void receive_talk(struct forwarder *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out)
{
    const struct wire_ballot ballot = m->type == WIRE_MESSAGE_LINK       ? m->link.ballot
                                      : m->type == WIRE_MESSAGE_LINKED   ? m->linked.ballot
                                      : m->type == WIRE_MESSAGE_TAIL_ASK ? m->tail_ask.ballot
                                                                         : m->tail_tell.ballot;
    if (!ballot_equal(ballot, self->ballot)) {
        self->counters.refused_epochs++;
        return;
    }
    if (m->type == WIRE_MESSAGE_LINK)
        chain_slots_receive_link(self, now, m, out);
    else if (m->type == WIRE_MESSAGE_LINKED)
        chain_slots_receive_linked(self, now, m);
    else if (m->type == WIRE_MESSAGE_TAIL_ASK)
        chain_reads_receive_ask(self, now, m, out);
    else
        chain_reads_receive_tell(self, now, m, out);
}

/* The own keeper says so only once all it was given is durable; what it hands on for others says nothing of that. */
static bool waits_for_disk(enum wire_type type)
{
    return type == WIRE_MESSAGE_HEARD || type == WIRE_MESSAGE_PROMISE || type == WIRE_MESSAGE_ACCEPTED ||
           type == WIRE_MESSAGE_STORED;
}

static void receive_from_keeper(struct forwarder *self, wire_time now,
                                const struct wire_message *m, struct smr_out *out)
{
    bool own = m->sender.replica == self->self.replica;
    self->heard_from |= (uint64_t)1 << m->sender.replica;
    if (own && waits_for_disk(m->type))
        self->keeper_heard = now;
    switch (m->type) {
    case WIRE_MESSAGE_ACCEPTED:
        chain_slots_receive_accepted(self, m);
        return;
    case WIRE_MESSAGE_NACK:
        receive_nack(self, now, m, out);
        if (self->state == FORWARDER_COMPARING)
            chain_compare_receive_nack(self, now, m, out);
        return;
    case WIRE_MESSAGE_PROMISE:
        chain_epoch_receive_promise(self, now, m, out);
        return;
    case WIRE_MESSAGE_GREETED:
        if (ballot_equal(m->greeted.ballot, self->ballot))
            self->greeted[m->sender.replica] = now;
        return;
    default:
        break;
    }
    if (!own) {
        self->counters.senseless_messages++;
        return;
    }
    switch (m->type) {
    case WIRE_MESSAGE_HEARD:
        receive_heard(self, now, m, out);
        break;
    case WIRE_MESSAGE_ROOM:
        self->limit = smr_value_limit_of(&m->room, now);
        break;
    case WIRE_MESSAGE_STORED:
        chain_slots_receive_stored(self, m);
        break;
    case WIRE_MESSAGE_ELECTORATE: /* HEARD says so too */
        break;
    case WIRE_MESSAGE_LINK:
    case WIRE_MESSAGE_LINKED:
    case WIRE_MESSAGE_TAIL_ASK:
    case WIRE_MESSAGE_TAIL_TELL:
        receive_talk(self, now, m, out);
        break;
    default:
        self->counters.senseless_messages++;
    }
}

/* Who is the head is for the managers to say. */
static void refuse_order(struct forwarder *self, const struct wire_message *m, struct smr_out *out)
{
    struct wire_message *n = forwarder_send(self, out, WIRE_MESSAGE_ADMIN_DONE, WIRE_ROLE_API,
                                            self->self.replica);
    n->admin_done.tag = m->admin.tag;
    n->admin_done.outcome = WIRE_ADMIN_UNFIT;
    n->admin_done.leader = self->view.count == 0 ? WIRE_NO_REPLICA : self->ballot.replica;
    n->admin_done.ballot = self->ballot;
}

/* What holds before and after every step. */
static void check(const struct forwarder *self)
{
    assert(self->place < self->view.count);
    assert(self->state < FORWARDER_ADOPTING || self->place >= 0);
    assert(self->state != FORWARDER_COMPARING || forwarder_is_head(self));
    assert(self->old_disk.since == 0 || (self->place >= 0 && !self->has_compared));
    assert(self->touched_all <= self->touched_any);
}

static void receive(struct forwarder *self, wire_time now, const struct wire_message *m, struct smr_out *out)
{
    smr_steps_note(&self->lag.steps, now);
    switch (m->type) {
    case WIRE_MESSAGE_SUBMIT:
        receive_submit(self, now, m, out);
        return;
    case WIRE_MESSAGE_READ:
        smr_calls_push(&self->reads, &(struct smr_call){.tag = m->read.tag, .since = now, .body = m->payload});
        return;
    case WIRE_MESSAGE_ADMIN:
        refuse_order(self, m, out);
        return;
    case WIRE_MESSAGE_VIEW:
        chain_epoch_receive_view(self, now, m, out);
        return;
    case WIRE_MESSAGE_PLAN:
        chain_plan_receive(self, m, out);
        return;
    default:
        break;
    }
    if (!smr_peers_admit(&self->peers, &m->sender, &self->counters))
        return;
    if (m->type == WIRE_MESSAGE_PONG || m->type == WIRE_MESSAGE_MEASURE)
        smr_lag_receive(&self->lag, now, m);
    else if (m->sender.role == WIRE_ROLE_ACCEPTOR)
        receive_from_keeper(self, now, m, out);
    else
        self->counters.senseless_messages++;
}

static void forwarder_receive(void *role, wire_time now, const struct wire_message *m,
                              struct smr_out *out)
{
    check(role);
    receive(role, now, m, out);
    check(role);
}

static void forwarder_settle(void *role, wire_time now, struct smr_out *out)
{
    struct forwarder *self = role;
    check(self);
    chain_epoch_settle(self, now, out);
    chain_slots_settle(self, now, out);
    chain_reads_settle(self, now, out);
    if (self->told_reads != chain_reads_are_taken(self, now))
        forwarder_tell_api(self, now, out);
}

static void forwarder_line(void *role, wire_time now, wire_replica replica, bool up, struct smr_out *out)
{
    chain_epoch_receive_line(role, now, replica, up, out);
}

/* --- time ----------------------------------------------------------------------------------------- */

/* Everything that may have been lost on its way is said again. */
static void look_again(struct forwarder *self, wire_time now, struct smr_out *out)
{
    self->tick = now + self->timing.resend;
    bool unanswered = self->state == FORWARDER_ADOPTING ||
                      (self->state == FORWARDER_OUTSIDE && !self->fenced);
    if (unanswered && self->view.epoch > 0)
        chain_epoch_prepare(self, out);
    if (self->state == FORWARDER_COMPARING)
        chain_compare_ask(self, out);
    chain_slots_resend(self, now, out);
    if (self->state == FORWARDER_OUTSIDE && self->fenced && self->view.count > 0)
        chain_reads_ask_tail(self, now, out);
    else if (now >= self->ask_deadline && self->state == FORWARDER_ACTIVE)
        chain_reads_ask_tail(self, now, out);
}

/* --- the end --------------------------------------------------------------------------------------- */

static void forwarder_leave(void *role, wire_time now, struct smr_out *out)
{
    struct forwarder *self = role;
    self->leaving_since = now;
    self->gave_up = self->place < 0 || self->view.count == 1;
    forwarder_tell_api(self, now, out);
    if (!self->gave_up)
        chain_epoch_pulse(self, now, out);
}

static bool forwarder_left(const void *role)
{
    const struct forwarder *self = role;
    return self->place < 0 || self->gave_up;
}

static void look_for_the_end(struct forwarder *self, wire_time now, struct smr_out *out)
{
    if (self->leaving_since == 0 || self->gave_up ||
        now - self->leaving_since < FORWARDER_LEAVE)
        return;
    self->gave_up = true;
    forwarder_tell_api(self, now, out);
}

static void greet(struct forwarder *self, wire_time now, struct smr_out *out)
{
    if (now < self->greet_at)
        return;
    self->greet_at = now + FORWARDER_GREET;
    chain_slots_link(self, out);
    chain_epoch_greet(self, out);
}

static void forwarder_wake(void *role, wire_time now, struct smr_out *out)
{
    struct forwarder *self = role;
    smr_steps_note(&self->lag.steps, now);
    if (!self->attached) {
        forwarder_send(self, out, WIRE_MESSAGE_ATTACH, WIRE_ROLE_ACCEPTOR, self->self.replica);
        self->tick = now + self->timing.resend;
        return;
    }
    self->lag.leads = self->state == FORWARDER_ACTIVE && forwarder_is_head(self);
    if (now >= self->lag.tick_at)
        smr_lag_wake(&self->lag, now, self->replica_count, self->owed_bytes, out);
    if (now >= self->pulse_deadline) {
        chain_epoch_pulse(self, now, out);
        greet(self, now, out);
        chain_plan_ask(self, now, out);
        if (now - self->told_at >= WIRE_SECOND)
            forwarder_tell_api(self, now, out);
    }
    look_for_the_end(self, now, out);
    if (now >= self->tick)
        look_again(self, now, out);
}

static bool waits_for_something(const struct forwarder *self)
{
    return !self->attached || !forwarder_is_settled(self) || self->ring_bytes > 0 ||
           self->ask_deadline != WIRE_NEVER || (!forwarder_is_tail(self) && !self->linked) ||
           self->own_chosen < self->acked || self->reads.count > 0;
}

static wire_time forwarder_deadline(const void *role)
{
    const struct forwarder *self = role;
    wire_time pulse = self->attached ? wire_time_min(self->pulse_deadline, self->lag.tick_at) : WIRE_NEVER;
    return waits_for_something(self) && self->tick < pulse ? self->tick : pulse;
}

/* --- the role ------------------------------------------------------------------------------------- */

static const char *role_text(const struct forwarder *self)
{
    if (self->place < 0)
        return "outside";
    if (forwarder_is_head(self))
        return self->view.count == 1 ? "alone" : "head";
    return forwarder_is_tail(self) ? "tail" : "middle";
}

static void forwarder_figures(const void *role, wire_time now, struct wire_writer *out)
{
    static const char *const states[] = {"lost", "outside", "adopting", "comparing", "active"};
    const struct forwarder *self = role;
    bool head = self->state == FORWARDER_ACTIVE && forwarder_is_head(self);
    wire_figure_text(out, "proposer.state", head ? "leading" : "following");
    wire_figure_number(out, "proposer.replica_count", self->replica_count);
    wire_figure_number(out, "proposer.full", head && self->full);
    wire_figure_number(out, "proposer.leader_round", self->ballot.round);
    if (self->view.count > 0)
        wire_figure_number(out, "proposer.leader_replica", self->ballot.replica);
    wire_figure_number(out, "proposer.chosen_slot", self->acked);
    wire_figure_number(out, "proposer.rounds_in_flight", self->last - self->acked);
    wire_figure_number(out, "proposer.queued_commands", self->submits.count);
    wire_figure_text(out, "proposer.reads", "lease");
    wire_figure_number(out, "proposer.lease_left_us",
                       chain_reads_are_served(self, now) ? (uint64_t)(self->lease_until - now) : 0);
    wire_figure_number(out, "proposer.queued_reads",
                       self->reads.count + self->dirty.count + self->asking.count);
    wire_figure_text(out, "chain.state", states[self->state]);
    wire_figure_text(out, "chain.role", role_text(self));
    wire_figure_number(out, "chain.epoch", self->view.epoch);
    wire_figure_number(out, "chain.members", self->view.count);
    if (self->place >= 0) {
        wire_figure_number(out, "chain.position", (uint64_t)self->place);
        wire_figure_number(out, "chain.since_epoch", self->view.members[self->place].since);
    }
    wire_figure_number(out, "chain.whole", self->whole && self->place >= 0 && self->old_disk.since == 0);
    wire_figure_number(out, "chain.whole_members", chain_epoch_whole_members(self));
    wire_figure_number(out, "chain.damaged_slot", self->whole ? 0 : self->damaged);
    wire_figure_number(out, "chain.lost", self->loss.since != 0);
    wire_figure_number(out, "chain.ahead", self->old_chain.since != 0);
    wire_figure_number(out, "chain.old_disk", self->old_disk.said_at != 0);
    wire_figure_number(out, "chain.old_managers", self->old_managers.said_at != 0);
    wire_figure_number(out, "chain.serves_reads", chain_reads_are_served(self, now));
    wire_figure_number(out, "chain.last_slot", self->last);
    wire_figure_number(out, "chain.unpassed_slots",
                       self->last > self->taken ? self->last - self->taken : 0);
    wire_figure_number(out, "chain.unacknowledged_slots", self->last - self->acked);
    wire_figure_number(out, "chain.owed_bytes", self->owed_bytes);
    smr_lag_figures(&self->lag, out);
    smr_counters_figures(&self->counters, "proposer", out);
}

/* Only once the managers have logged this member as whole can the chain do without the others. */
static const char *forwarder_why_unready(const void *role)
{
    const struct forwarder *self = role;
    if (self->place < 0 || self->old_disk.since != 0)
        return "it is no member of its chain";
    return self->view.members[self->place].whole ? NULL : "it is catching up to rejoin its chain";
}

static void forwarder_destroy(void *role)
{
    struct forwarder *self = role;
    chain_slots_empty(self);
    smr_calls_free(&self->submits);
    smr_calls_free(&self->reads);
    smr_calls_free(&self->dirty);
    smr_calls_free(&self->asking);
    free(self);
}

static const struct smr_role_ops forwarder_ops = {
    .name = "forwarder",
    .receive = forwarder_receive,
    .settle = forwarder_settle,
    .wake = forwarder_wake,
    .line = forwarder_line,
    .leave = forwarder_leave,
    .left = forwarder_left,
    .deadline = forwarder_deadline,
    .why_unready = forwarder_why_unready,
    .figures = forwarder_figures,
    .destroy = forwarder_destroy,
};

struct smr_role smr_forwarder_new(const struct smr_config *config,
                                  struct smr_traits (*describe)(struct span body))
{
    struct forwarder *self = wire_calloc(1, sizeof *self);
    self->self = config->self;
    self->self.role = WIRE_ROLE_PROPOSER;
    self->stored_seats = self->replica_count = config->replica_count;
    self->is_elastic = config->is_elastic;
    self->timing = config->timing;
    self->describe = describe;
    self->place = -1;
    self->ask_deadline = WIRE_NEVER;
    smr_flow_init(&self->flow);
    smr_batcher_init(&self->batcher, &config->self, &self->counters);
    self->ask_round = smr_life(&config->self) << 32; /* answers to an earlier life may still come */
    smr_lag_init(&self->lag, config, &self->self);
    smr_peers_init(&self->peers, config);
    return (struct smr_role){.ops = &forwarder_ops, .self = self};
}

static const struct forwarder *state_of(struct smr_role forwarder)
{
    assert(forwarder.ops == &forwarder_ops);
    return forwarder.self;
}

const struct smr_counters *smr_forwarder_counters(struct smr_role forwarder)
{
    return &state_of(forwarder)->counters;
}

bool smr_forwarder_is_head(struct smr_role forwarder)
{
    const struct forwarder *self = state_of(forwarder);
    return self->state == FORWARDER_ACTIVE && forwarder_is_head(self);
}

bool smr_forwarder_is_tail(struct smr_role forwarder)
{
    const struct forwarder *self = state_of(forwarder);
    return self->state == FORWARDER_ACTIVE && forwarder_is_tail(self);
}

bool smr_forwarder_serves(struct smr_role forwarder, wire_time now)
{
    return chain_reads_are_served(state_of(forwarder), now);
}

uint64_t smr_forwarder_epoch(struct smr_role forwarder)
{
    return state_of(forwarder)->view.epoch;
}

const struct wire_chain *smr_forwarder_view(struct smr_role forwarder)
{
    return &state_of(forwarder)->view;
}
