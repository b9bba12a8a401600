/* How a proposer decides one slot (the paper's algorithm 4).
 *
 * A proposal is a priority and a batch. In each step the proposer sends its proposal to all
 * recorders, and waits for a quorum. Four steps, the phases, make a round:
 *
 *   0  Each recorder gives the first proposal that it gets a random priority. The proposer adopts
 *      the best one in the quorum. Only the leader brings a priority of its own, the top one. If a
 *      whole quorum holds that, no other proposal can win: it is decided after one round trip.
 *   1  The proposer spreads its proposal.
 *   2  It spreads it again, and hears the best priority of phase 1. If that is its own, it decides.
 *   3  It adopts the best proposal of phase 2 for the next round.
 *
 * Why all decide the same. Let p be decided in phase 2. A better proposal that reaches phase 2 has
 * passed phase 1 at a quorum, so p's proposer would have heard of it. So p is the best in phase 2.
 * A quorum holds p there, and each quorum of phase 3 meets it. So later rounds carry only p's batch.
 *
 * Why they decide. No proposer can undo another's step, and a round fails only if the best random
 * priority misses a quorum. So each round decides with a probability of at least one half. */
#include "smr/quepaxa/proposer_state.h"

void phases_request(struct proposer *base, const struct proposal *p, wire_replica to,
                    struct smr_out *out)
{
    struct quepaxa *self = (struct quepaxa *)base;
    const struct instance *instance = quepaxa_instance(self, p->slot);
    assert(p->slot > base->chosen && p->slot <= base->chosen + WIRE_QUEPAXA_SLOTS);
    struct wire_message *m = proposer_send(base, out, WIRE_MESSAGE_RECORD, WIRE_ROLE_ACCEPTOR, to);
    m->record = (struct wire_record_body){.slot = p->slot,
                                          .step = instance->step,
                                          .priority = instance->priority,
                                          .author = base->batcher.author,
                                          .chosen = base->chosen,
                                          .wins = self->wins};
    m->payload = buf_ref(p->batch);
}

static void send_step(struct quepaxa *self, wire_time now, struct proposal *p, unsigned bits,
                      struct smr_out *out)
{
    for (wire_replica i = 0; i < self->base.replica_count; i++) {
        if ((bits >> i & 1) != 0)
            leading_send_accept(&self->base, now, p, i, out);
    }
}

void phases_resend(struct quepaxa *self, wire_time now, unsigned bits, struct smr_out *out)
{
    struct proposer *base = &self->base;
    unsigned own = 1u << base->self.replica; /* it may have learned the slot since its answer */
    for (wire_slot slot = base->chosen + 1; slot < base->next; slot++) {
        struct proposal *p = proposer_place(base, slot);
        if (!p->chosen)
            send_step(self, now, p, bits & (~p->votes | own), out);
    }
}

void phases_end(struct instance *instance)
{
    buf_unref(&instance->own);
    for (size_t i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        buf_unref(&instance->replies[i].batch);
}

/* --- steps ------------------------------------------------------------------------------------ */

/* batch: may be NULL, or the one that is there already. */
static void replace_batch(struct buf **place, struct buf *batch)
{
    struct buf *old = *place;
    *place = buf_ref(batch);
    buf_unref(&old);
}

static void adopt(struct quepaxa *self, struct proposal *p, const struct reply *reply)
{
    quepaxa_instance(self, p->slot)->priority = reply->priority;
    replace_batch(&p->batch, reply->batch);
}

static void begin_step(struct quepaxa *self, wire_time now, struct proposal *p, uint32_t step,
                       struct smr_out *out)
{
    assert(step > quepaxa_instance(self, p->slot)->step);
    quepaxa_instance(self, p->slot)->step = step;
    p->votes = 0;
    memset(p->sent_at, 0, sizeof p->sent_at);
    send_step(self, now, p, ~0u, out);
}

/* What the replies of a quorum say together. */
struct summary {
    struct reply best; /* the one with the highest priority */
    uint32_t prior;    /* the highest */
    bool is_all_top;   /* each has the top priority */
};

static struct summary summarize(const struct instance *instance, unsigned bits)
{
    struct summary summary = {.is_all_top = true};
    for (size_t i = 0; i < WIRE_REPLICA_COUNT_MAX; i++) {
        const struct reply *reply = &instance->replies[i];
        if ((bits >> i & 1) == 0)
            continue;
        if (summary.best.batch == NULL || reply->priority > summary.best.priority)
            summary.best = *reply;
        if (reply->prior > summary.prior)
            summary.prior = reply->prior;
        summary.is_all_top &= reply->priority == WIRE_PRIORITY_TOP;
    }
    return summary;
}

/* An only voter's new disk never records in a forgotten slot. A majority of the seats without it
 * meets each other quorum of that slot, unless the lost disk was one alone. */
static bool has_quorum(const struct quepaxa *self, const struct proposal *p)
{
    return p->slot <= self->forgotten ? electorate_has_witnesses(&self->base.known, p->votes)
                                      : quepaxa_is_quorum(self, p->votes);
}

static void end_step(struct quepaxa *self, wire_time now, struct proposal *p, struct smr_out *out)
{
    const struct instance *instance = quepaxa_instance(self, p->slot);
    const struct summary quorum = summarize(instance, p->votes);
    uint32_t phase = instance->step % WIRE_PHASES;
    assert(has_quorum(self, p));
    self->repeats = 0;
    if (phase == 0 || phase == 3)
        adopt(self, p, &quorum.best);
    p->chosen = phase == 0 ? quorum.is_all_top : phase == 2 && quorum.prior == instance->priority;
    if (!p->chosen) {
        self->base.counters.later_rounds += phase == 3;
        begin_step(self, now, p, instance->step + 1, out);
        return;
    }
    self->base.counters.slow_slots += phase == 2;
    wire_histogram_add(&self->base.quorum_us, now - p->proposed_at);
}

/* --- replies ---------------------------------------------------------------------------------- */

/* Returns the batch that the recorder holds, or NULL if the reply does not show it. A reply leaves
 * out the batch of its request. */
static struct buf *held_batch(const struct proposal *p, const struct wire_message *m)
{
    if (m->payload->size > 0)
        return wire_batch_check(buf_span(m->payload)) == WIRE_OK ? m->payload : NULL;
    return m->recorded.checksum == wire_batch_checksum(buf_span(p->batch)) ? p->batch : NULL;
}

/* The recorder knows the slot's decision. If peers have cut the slot, the own learner fetches a
 * snapshot. Then the own recorder answers without a batch, and the winner stays unknown here. */
static void receive_decision(struct quepaxa *self, struct proposal *p, const struct wire_message *m,
                             struct smr_out *out)
{
    struct proposer *base = &self->base;
    struct buf *batch = held_batch(p, m);
    bool is_own = m->sender.replica == base->self.replica;
    if (!is_own && (batch == NULL || m->recorded.chosen >= base->next))
        smr_out_tell(out, &base->self, WIRE_MESSAGE_CATCH_UP, WIRE_ROLE_ACCEPTOR)->catch_up =
            (struct wire_catch_up_body){.upto = m->recorded.chosen, .peer = m->sender.replica};
    if (batch == NULL && !(is_own && m->recorded.checksum == 0))
        return;
    adopt(self, p, &(struct reply){.batch = batch}); /* not with the priority of another batch */
    quepaxa_instance(self, p->slot)->step = WIRE_STEP_FIRST;
    p->chosen = true;
}

/* A recorder in a later step shows that another proposer has completed the steps before it. */
static void receive_summary(struct quepaxa *self, wire_time now, struct proposal *p,
                            const struct wire_message *m, struct smr_out *out)
{
    struct instance *instance = quepaxa_instance(self, p->slot);
    const struct wire_register have = wire_register_unpack(m->recorded.summary);
    const struct reply reply = {
        .priority = have.priority, .prior = have.prior, .batch = held_batch(p, m)};
    if (reply.batch != NULL && have.step > instance->step) {
        adopt(self, p, &reply);
        begin_step(self, now, p, have.step, out);
    } else if (reply.batch != NULL && m->recorded.asked == instance->step) {
        struct reply *place = &instance->replies[m->sender.replica];
        place->priority = reply.priority;
        place->prior = reply.prior;
        replace_batch(&place->batch, reply.batch);
        p->votes |= 1u << m->sender.replica;
        if (has_quorum(self, p))
            end_step(self, now, p, out);
        else
            rounds_note_vote(&self->base, now, p);
    }
}

void phases_receive(struct quepaxa *self, wire_time now, const struct wire_message *m,
                    struct smr_out *out)
{
    struct proposer *base = &self->base;
    const struct wire_recorded_body *said = &m->recorded;
    struct proposer_acceptor *recorder = &base->acceptors[m->sender.replica];
    if (said->stored > recorder->held)
        recorder->held = said->stored;
    if (said->author != base->batcher.author || said->slot <= base->chosen ||
        said->slot >= base->next || proposer_place(base, said->slot)->chosen) {
        base->counters.stale_votes++;
        return;
    }
    struct proposal *p = proposer_place(base, said->slot);
    recorder->heard = now;
    if (p->sent_to[m->sender.replica] > recorder->taken)
        recorder->taken = p->sent_to[m->sender.replica];
    if (said->summary == 0)
        receive_decision(self, p, m, out);
    else if (quepaxa_counts(self, m))
        receive_summary(self, now, p, m, out);
}
