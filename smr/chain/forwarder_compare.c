/* The members compare their logs before a process serves for the first time.
 *
 * The managers say which members hold everything, but a disk may have gone back in time while its
 * process was down. So a new process answers no read, and acknowledges or passes on no slot, until
 * it has compared:
 *
 *   - The head asks every replica what its log has beyond the head's own, as in phase 1 of Paxos.
 *     It learns the acknowledged slots, and takes for each later slot the value of the highest
 *     epoch. All epochs after an acknowledgement store the acknowledged value, so the head ends up
 *     with every answered write that one of those disks has.
 *   - Any other member waits until it holds what its predecessor held at the first LINK. Only a
 *     member that has compared sends one.
 *
 * A process compares once, so an epoch among running members costs no further round trip.
 *
 * Until then a member repeats to the managers that it holds everything, or they could not remove a
 * member that never returns. But if it has proof that its disk is old, it gives them no sign of
 * life. They remove it if another member holds everything; else it waits for all replicas. */
#include "smr/chain/forwarder_state.h"

#include "wire/log/entry.h"

#define OUTSIDERS_WAIT WIRE_SECOND /* a head waits so long for replicas that are no members */

/* --- the own disk ----------------------------------------------------------------------------- */

static void note_old_disk(struct forwarder *self, wire_time now)
{
    if (self->old_disk.since == 0 && self->whole && !self->has_compared)
        self->old_disk.since = now;
}

/* A member adopts the epoch of its joining before it can hold everything. The members of a first
 * epoch are the exception. */
void chain_compare_note_membership(struct forwarder *self, wire_time now)
{
    if (self->since > 1 && self->started_in < self->since)
        note_old_disk(self, now);
}

/* No slot is acknowledged before every member that holds everything has stored it. */
void chain_compare_note_acked(struct forwarder *self, wire_time now, wire_slot acked)
{
    if (acked > self->recovered && acked > self->last)
        note_old_disk(self, now);
}

static uint64_t seat_bits(const struct forwarder *self)
{
    return (UINT64_C(1) << self->replica_count) - 1;
}

/* The old epoch on the disk is the proof, and it must outlast a restart while replicas are down. */
bool chain_compare_may_adopt(struct forwarder *self, struct smr_out *out)
{
    uint64_t unheard = self->old_disk.since == 0 ? 0 : seat_bits(self) & ~self->heard_from;
    for (wire_replica replica = 0; replica < self->replica_count; replica++) {
        if ((unheard >> replica & 1) != 0)
            forwarder_send(self, out, WIRE_MESSAGE_GREET, WIRE_ROLE_ACCEPTOR, replica)
                ->greet.ballot = self->ballot;
    }
    return unheard == 0;
}

void chain_compare_end(struct forwarder *self)
{
    self->has_compared = true;
    self->old_disk.since = 0;
}

/* A tail with a lease knows all that was acknowledged before the question. If it knows less, the
 * chain has gone on from old disks, and this disk may be the only one with some answered writes.
 * That stays true when the chain passes this log, since its slots then have other values. */
bool chain_compare_may_follow(struct forwarder *self, wire_time now,
                              const struct wire_tail_tell_body *told)
{
    bool is_behind = told->chosen < self->chosen_before;
    if (is_behind && told->round == self->ask_round && self->old_chain.since == 0)
        self->old_chain.since = now;
    return !is_behind && self->old_chain.since == 0;
}

/* --- the head --------------------------------------------------------------------------------- */

static uint64_t member_bits(const struct forwarder *self)
{
    uint64_t bits = 0;
    for (int i = 0; i < self->view.count; i++)
        bits |= UINT64_C(1) << self->view.members[i].replica;
    return bits;
}

static uint64_t unanswered_bits(const struct forwarder *self)
{
    return (seat_bits(self) | member_bits(self)) & ~self->comparison.answered;
}

static wire_slot next_wanted(const struct forwarder *self, wire_replica replica)
{
    wire_slot listed = self->comparison.listed[replica];
    return 1 + (listed > self->recovered ? listed : self->recovered);
}

static void ask(struct forwarder *self, wire_replica replica, struct smr_out *out)
{
    struct wire_message *m =
        forwarder_send(self, out, WIRE_MESSAGE_PREPARE, WIRE_ROLE_ACCEPTOR, replica);
    m->prepare.ballot = self->ballot;
    m->prepare.from = next_wanted(self, replica);
}

void chain_compare_ask(struct forwarder *self, struct smr_out *out)
{
    for (wire_replica replica = 0; replica < WIRE_REPLICA_COUNT_MAX; replica++) {
        if ((unanswered_bits(self) >> replica & 1) != 0)
            ask(self, replica, out);
    }
}

void chain_compare_begin(struct forwarder *self, wire_time now, struct smr_out *out)
{
    assert(forwarder_is_head(self) && !self->has_compared);
    forwarder_enter(self, FORWARDER_COMPARING);
    self->comparison = (struct forwarder_comparison){.waits_until = now + OUTSIDERS_WAIT};
    chain_compare_ask(self, out);
}

/* Returns true if the head lacks slots that the replica knows to be acknowledged. The keeper then
 * learns them, and the head asks that replica again. */
static bool must_learn(struct forwarder *self, wire_time now, wire_replica replica, wire_slot acked,
                       struct smr_out *out)
{
    if (acked <= self->recovered)
        return false;
    chain_compare_note_acked(self, now, acked);
    forwarder_fetch(self, acked, replica, out);
    return true;
}

void chain_compare_receive_promise(struct forwarder *self, wire_time now,
                                   const struct wire_message *m, struct smr_out *out)
{
    wire_replica replica = m->sender.replica;
    wire_slot wanted = next_wanted(self, replica);
    if (m->promise.from > wanted || must_learn(self, now, replica, m->promise.chosen, out))
        return;
    struct wire_reader in = wire_reader_of(buf_span(m->payload));
    struct wire_entry entry;
    while (wire_entry_next(&in, &entry)) {
        if (entry.slot >= wanted)
            chain_slots_offer(self, &entry, replica == self->self.replica);
    }
    if (m->promise.last) {
        self->comparison.answered |= UINT64_C(1) << replica;
    } else if (m->promise.through >= wanted) {
        self->comparison.listed[replica] = m->promise.through;
        ask(self, replica, out);
    }
}

/* Programs up to commit 744dade list their log for no other replica. Their refusal says what is
 * acknowledged. No other refusal names the promised epoch as the refused one, and no slot. */
void chain_compare_receive_nack(struct forwarder *self, wire_time now, const struct wire_message *m,
                                struct smr_out *out)
{
    bool is_answer = ballot_equal(m->nack.ballot, self->ballot) &&
                     ballot_equal(m->nack.promised, self->ballot) && m->nack.slot == 0;
    if (is_answer && !must_learn(self, now, m->sender.replica, m->nack.chosen, out))
        self->comparison.answered |= UINT64_C(1) << m->sender.replica;
}

/* An old disk may also know too few seats, so it gives the managers time to send their plan. A
 * replica in a newer epoch lists nothing, and may have answered any number of writes. */
bool chain_compare_is_done(const struct forwarder *self, wire_time now)
{
    uint64_t unanswered = unanswered_bits(self);
    bool has_waited = now >= self->comparison.waits_until;
    if (!ballot_is_none(self->newer))
        return false;
    if (self->old_disk.since != 0)
        return unanswered == 0 && has_waited;
    return unanswered == 0 || (has_waited && (unanswered & member_bits(self)) == 0);
}
