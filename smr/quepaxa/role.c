/* The role: QuePaxa's files take what concerns slots and reads, and the shared proposer the rest. */
#include "smr/quepaxa/proposer.h"

#include "smr/quepaxa/proposer_state.h"

enum { DOUBLINGS_MAX = 3 }; /* of the time until a follower repeats its RECORDs */

/* What holds before and after every step. */
static void check(const struct quepaxa *self)
{
    const struct proposer *base = &self->base;
    assert(base->rounds == base->next - 1 - base->chosen && base->rounds <= WIRE_QUEPAXA_SLOTS);
    assert(self->wins <= base->chosen);
    assert(self->leads == (base->state >= PROPOSER_LEADING));
    assert(!self->leads || (self->bid_slots == 0 && self->probe.barrier == 0));
    assert(self->probe.writes.count == 0 || self->probe.barrier != 0);
    assert(self->stamp == base->self.stamp);
}

static void resend(struct quepaxa *self, wire_time now, unsigned bits, struct smr_out *out)
{
    phases_resend(self, now, bits, out);
    barrier_resend(self, bits, out);
}

/* The replies of another configuration do not add up to a quorum of this one. Each slot repeats its
 * step with the same proposal. */
static void change_configuration(struct quepaxa *self, wire_time now, struct smr_out *out)
{
    struct proposer *base = &self->base;
    self->stamp = base->self.stamp;
    base->electorate = base->known;
    electorate_count_seats(base);
    for (wire_slot slot = base->chosen + 1; slot < base->next; slot++)
        proposer_place(base, slot)->votes = 0;
    base->read_acks = 0;
    barrier_set_opening(self, base->chosen);
    resend(self, now, ~0u, out);
}

/* Call it after the shared proposer has had a step. */
static void follow_base(struct quepaxa *self, wire_time now, struct smr_out *out)
{
    hedging_watch_leader(self, now, out);
    if (self->stamp != self->base.self.stamp)
        change_configuration(self, now, out);
    check(self);
}

/* --- what the shared proposer leaves to a protocol ------------------------------------------- */

static void ask(struct proposer *base, wire_replica to, struct smr_out *out)
{
    struct wire_message *m = proposer_send(base, out, WIRE_MESSAGE_ASK, WIRE_ROLE_ACCEPTOR, to);
    m->ask = (struct wire_ask_body){.ballot = base->ballot, .chosen = base->own_chosen};
}

/* A majority has heard no leader lately. */
static void campaign(struct proposer *base, wire_time now, struct smr_out *out)
{
    proposer_become_following(base, now, out);
    hedging_suspect((struct quepaxa *)base, !evidence_holds(base, now));
}

/* Further replies may wait behind one that carries a batch. */
static void receive_recorded(struct quepaxa *self, wire_time now, const struct wire_message *m,
                             struct smr_out *out)
{
    wire_time next_by = now + self->base.timing.resend + (wire_time)m->payload->size;
    if (m->payload->size > 0 && self->repeat_at < next_by)
        self->repeat_at = next_by;
    phases_receive(self, now, m, out);
}

static void receive_answer(struct proposer *base, wire_time now, const struct wire_message *m,
                           struct smr_out *out)
{
    if (m->type == WIRE_MESSAGE_RECORDED)
        receive_recorded((struct quepaxa *)base, now, m, out);
    else if (m->type == WIRE_MESSAGE_HIGHEST)
        barrier_receive((struct quepaxa *)base, now, m, out);
    else if (m->type == WIRE_MESSAGE_ASKED)
        hedging_note_asked((struct quepaxa *)base, m);
    else
        base->counters.senseless_messages++;
}

static bool is_beaten(const struct proposer *base, struct wire_ballot by, bool leads)
{
    (void)leads; /* each ballot is that of a leader */
    return ballot_less(base->ballot, by);
}

/* --- the role --------------------------------------------------------------------------------- */

static bool is_hedged(const struct quepaxa *self, const struct wire_message *m)
{
    return !self->leads && m->sender.role == WIRE_ROLE_API &&
           (m->type == WIRE_MESSAGE_READ ||
            (m->type == WIRE_MESSAGE_SUBMIT && m->submit.hedge != 0));
}

/* A recorder that has just stored this configuration has dropped the requests before. */
static bool has_caught_up(const struct quepaxa *self, const struct wire_message *m, uint32_t before)
{
    return before < self->stamp && self->base.acceptors[m->sender.replica].stamp >= self->stamp;
}

static void receive(void *role, wire_time now, const struct wire_message *m, struct smr_out *out)
{
    struct quepaxa *self = role;
    bool may_catch_up =
        m->type == WIRE_MESSAGE_ELECTORATE && m->sender.replica < WIRE_REPLICA_COUNT_MAX;
    uint32_t stamp = may_catch_up ? self->base.acceptors[m->sender.replica].stamp : UINT32_MAX;
    if (is_hedged(self, m))
        hedging_receive_call(self, now, m, out);
    else
        proposer_step_receive(&self->base, now, m, out);
    if (m->type == WIRE_MESSAGE_SUCCEED && self->base.state == PROPOSER_ASKING) {
        proposer_become_following(&self->base, now, out); /* the leader itself wants this bid */
        hedging_bid(self);
    }
    follow_base(self, now, out);
    if (m->type == WIRE_MESSAGE_HEARD && m->sender.replica == self->base.self.replica)
        window_note_forgotten(self, now, &m->heard);
    if (has_caught_up(self, m, stamp))
        resend(self, now, 1u << m->sender.replica, out);
    window_advance(self, now, out);
}

/* Returns the time that a slow link needs for the present proposals, at a byte a microsecond. An
 * adopted batch may be far larger than the own one. */
static wire_time sending_time(struct proposer *base)
{
    size_t bytes = 0;
    for (wire_slot slot = base->chosen + 1; slot < base->next; slot++)
        bytes += buf_span(proposer_place(base, slot)->batch).size;
    return (wire_time)bytes;
}

static void settle(void *role, wire_time now, struct smr_out *out)
{
    struct quepaxa *self = role;
    struct proposer *base = &self->base;
    rounds_settle(base, out);
    barrier_begin(self, now, out);
    window_propose(self, now, out);
    if (base->rounds == 0 && (!self->leads || base->hand.step != HAND_OVER_NONE))
        window_tell_recorders(self, out);
    if (base->state == PROPOSER_LEADING && base->hand.step != HAND_OVER_NONE)
        hand_over_advance(base, now, out);
    bool asks = self->barrier.is_open || self->probe.deadline != WIRE_NEVER;
    if (self->resend_at == WIRE_NEVER && asks)
        self->resend_at = now + base->timing.resend;
    if (base->rounds == 0 || self->leads)
        self->repeat_at = WIRE_NEVER;
    else if (self->repeat_at == WIRE_NEVER)
        self->repeat_at = now + (base->timing.resend << self->repeats) + sending_time(base);
    follow_base(self, now, out);
}

static void repeat_barrier(struct quepaxa *self, wire_time now, struct smr_out *out)
{
    self->resend_at = WIRE_NEVER;
    barrier_expire(self, now, out);
    barrier_resend(self, ~0u, out);
    hedging_ask_again(self, out);
}

/* A leader repeats its RECORDs with its heartbeats, whose answers also show what has left the
 * network. A follower takes that for granted by now. It backs off, since each reply may carry a
 * rival's batch, however small the request is. */
static void repeat_records(struct quepaxa *self, wire_time now, struct smr_out *out)
{
    struct proposer *base = &self->base;
    self->repeat_at = WIRE_NEVER;
    if (self->leads)
        return;
    self->repeats += self->repeats < DOUBLINGS_MAX;
    for (size_t i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        base->acceptors[i].taken = base->acceptors[i].sent;
    phases_resend(self, now, ~0u, out);
}

/* A leader that is no voter any more steps down if no voter has caught up to take over. Voters learn
 * only from each other, so waiting may never help. Without a leader, a voter decides the missing
 * slots again. */
static void leave_seat(struct proposer *base, wire_time now, struct smr_out *out)
{
    if (base->state == PROPOSER_LEADING && base->hand.step == HAND_OVER_NONE &&
        base->self.replica >= wire_electorate_seats(&base->known))
        proposer_give_up(base, now, WIRE_LOSS_ELECTORATE, out);
}

static void wake(void *role, wire_time now, struct smr_out *out)
{
    struct quepaxa *self = role;
    struct proposer *base = &self->base;
    if (now >= self->probe.deadline)
        hedging_end_grace(self, out);
    if (now >= self->resend_at)
        repeat_barrier(self, now, out);
    if (now >= self->repeat_at)
        repeat_records(self, now, out);
    bool beats = base->state == PROPOSER_LEADING && now >= base->heartbeat_deadline;
    if (beats) {
        window_tell_recorders(self, out);
        if (base->own_chosen > base->chosen)
            phases_resend(self, now, 1u << base->self.replica, out);
        window_watch_log(self, now, out);
    }
    proposer_step_wake(base, now, out);
    if (beats)
        leave_seat(base, now, out);
    follow_base(self, now, out);
}

static wire_time deadline(const void *role)
{
    const struct quepaxa *self = role;
    wire_time again = wire_time_min(self->resend_at, self->repeat_at);
    return wire_time_min(proposer_ops.deadline(role), wire_time_min(self->probe.deadline, again));
}

static void line(void *role, wire_time now, wire_replica replica, bool up, struct smr_out *out)
{
    evidence_receive_line(role, now, replica, up, out);
    follow_base(role, now, out);
}

static void leave(void *role, wire_time now, struct smr_out *out)
{
    hand_over_leave(role, now, out);
    follow_base(role, now, out);
}

static bool left(const void *role)
{
    return proposer_ops.left(role);
}

static void figures(const void *role, wire_time now, struct wire_writer *out)
{
    proposer_ops.figures(role, now, out);
}

static void destroy(void *role)
{
    struct quepaxa *self = role;
    for (size_t i = 0; i < WIRE_QUEPAXA_SLOTS; i++)
        phases_end(&self->instances[i]);
    smr_calls_free(&self->probe.writes);
    proposer_ops.destroy(role);
}

struct smr_role smr_quepaxa_proposer_new(const struct smr_config *config)
{
    static const struct proposer_protocol protocol = {
        .ask = ask,
        .campaign = campaign,
        .propose = phases_request,
        .receive = receive_answer,
        .is_beaten = is_beaten,
        .followers_propose = true,
    };
    static const struct smr_role_ops ops = {
        .name = "proposer",
        .receive = receive,
        .settle = settle,
        .wake = wake,
        .deadline = deadline,
        .line = line,
        .leave = leave,
        .left = left,
        .figures = figures,
        .destroy = destroy,
    };
    assert(config->reads == SMR_READS_INDEX || config->reads == SMR_READS_LOG);
    struct quepaxa *self = wire_calloc(1, sizeof *self);
    proposer_init(&self->base, config, &protocol);
    rounds_begin(&self->base, 0);
    window_restart(self, 0);
    self->barrier.number =
        self->base.batcher.author / 2; /* earlier lives' answers may still come */
    self->probe.deadline = self->resend_at = self->repeat_at = WIRE_NEVER;
    return (struct smr_role){.ops = &ops, .self = self};
}
