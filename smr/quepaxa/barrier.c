/* A barrier asks a quorum for the highest slot that each recorder has. Each decided slot was
 * recorded by a quorum, so the highest answer covers all that were decided before the barrier.
 *
 * Reads. Any proposer may have decided a slot, so no lease can stand in for the quorum. A read waits
 * for a barrier that begins after it came, and then until that slot is applied. The reads that come
 * meanwhile share the next barrier.
 *
 * Reconfiguration. While the voters change, a quorum needs a majority of the old and of the new
 * ones. Its recorders serve the old configuration no more. So no quorum of the old voters alone forms
 * in a slot beyond such a barrier. The change is settled once a majority of the new voters durably
 * knows the decisions up to there (smr/proposer/plan.c). */
#include "smr/quepaxa/proposer_state.h"

void barrier_set_opening(struct quepaxa *self, wire_slot first)
{
    self->base.opening_slot = self->base.known.before != 0 ? QUEPAXA_NO_SLOT : first;
}

void barrier_resend(struct quepaxa *self, unsigned bits, struct smr_out *out)
{
    struct proposer *base = &self->base;
    for (wire_replica i = 0; i < base->replica_count && self->barrier.is_open; i++) {
        if (((bits & ~base->read_acks) >> i & 1) != 0)
            proposer_send(base, out, WIRE_MESSAGE_BARRIER, WIRE_ROLE_ACCEPTOR, i)->barrier.number =
                self->barrier.number;
    }
}

void barrier_begin(struct quepaxa *self, wire_time now, struct smr_out *out)
{
    struct proposer *base = &self->base;
    bool is_needed = base->reads.count > 0 || self->probe.barrier > self->barrier.number ||
                     (self->leads && base->opening_slot == QUEPAXA_NO_SLOT);
    if (self->barrier.is_open || !is_needed)
        return;
    assert(base->confirming.count == 0);
    self->barrier =
        (struct barrier){.number = self->barrier.number + 1, .is_open = true, .began = now};
    smr_calls_move(&base->reads, &base->confirming);
    base->read_acks = 0;
    base->counters.barriers++;
    if (self->probe.barrier == self->barrier.number && !evidence_holds(base, now))
        hedging_ask_about_leader(self, out); /* first, so that its answers come before the quorum */
    barrier_resend(self, ~0u, out);
}

static void release_reads(struct quepaxa *self, wire_time now, struct smr_out *out)
{
    struct proposer *base = &self->base;
    while (base->confirming.count > 0) {
        struct smr_call call = smr_calls_pop(&base->confirming);
        wire_histogram_add(&base->confirm_us, now - call.since);
        struct wire_message *m =
            smr_out_tell(out, &base->self, WIRE_MESSAGE_READ_AT, WIRE_ROLE_APPLIER);
        m->read_at = (struct wire_read_at_body){
            .tag = call.tag, .index = self->barrier.highest, .follows = !self->leads};
        m->payload = call.body;
        base->counters.reads++;
    }
}

/* The leader proposes in the slots that are still open. A follower leaves them to the leader, unless
 * that one fails its probe. */
static void end(struct quepaxa *self, wire_time now, struct smr_out *out)
{
    struct proposer *base = &self->base;
    wire_slot highest = self->barrier.highest;
    self->barrier.is_open = false;
    release_reads(self, now, out);
    hedging_note_quorum(self, now);
    if ((self->leads || self->bid_slots > 0) && highest > base->fill)
        base->fill = highest;
    if (base->opening_slot == QUEPAXA_NO_SLOT)
        base->opening_slot = highest;
}

void barrier_receive(struct quepaxa *self, wire_time now, const struct wire_message *m,
                     struct smr_out *out)
{
    struct barrier *barrier = &self->barrier;
    hedging_note_answer(self, m, out);
    if (!barrier->is_open || m->highest.number != barrier->number || !quepaxa_counts(self, m))
        return;
    self->base.read_acks |= 1u << m->sender.replica;
    if (m->highest.slot > barrier->highest)
        barrier->highest = m->highest.slot;
    if (quepaxa_is_quorum(self, self->base.read_acks))
        end(self, now, out);
}

void barrier_expire(struct quepaxa *self, wire_time now, struct smr_out *out)
{
    const struct smr_timing *timing = &self->base.timing;
    if (self->leads || !self->barrier.is_open ||
        now < self->barrier.began + timing->step_down + timing->resend)
        return;
    self->barrier.is_open = false;
    reads_drop(&self->base, out);
    hedging_refuse(self, out);
}
