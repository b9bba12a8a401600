/* Reads by the leader's index (Ongaro's thesis, 6.4; in Paxos terms: the read is ordered behind
 * everything chosen before it came in).
 *
 * A round of heartbeats that begins after the reads were queued asks each acceptor whether it has
 * promised anything higher. If a majority has not, no later leader can have chosen anything yet, and
 * the leader's chosen bar at the beginning of the round covers every write that was answered before.
 * One round serves all reads that were waiting.
 *
 * With leases (Gray and Cheriton, SOSP 1989; "Paxos Made Live", 5.2) the round has been made in advance:
 * an acceptor that answered a heartbeat helps nobody else for a while, so until that while is over,
 * counted from when the heartbeat was sent and cut by what clocks may differ, no later leader exists.
 * The clock is read after the reads were taken from the queue of the API.
 *
 * A read under a lease needs nothing of the proposer but to know that there is one, so the API is told
 * whenever the end of the lease moves, and sends what it takes before that end straight to the applier, with
 * the chosen bar of when it was told for a floor (Moraru, Andersen and Kaminsky, "Paxos quorum leases", SoCC
 * 2014, 3: whoever holds the lease reads its own state). A write that this leader ordered is answered by this very
 * applier, so it shows there by the time that anybody may count on it; one that an earlier leader
 * ordered has its slot below the opening batch, hence below the floor; there is no later leader.
 * And no read that was answered before shows more: at this replica it came from the same applier; at an earlier
 * leader, from a state without any slot of a later one, which the applier there sees to (is_overtaken
 * in smr/applier/applier_reads.c). It must: this replica's followers learn that a slot is chosen when the proposer does, and
 * may apply it sooner than the applier here, so a read that an earlier leader confirmed, and whose process
 * stood still since, would show a write there that is not to be seen here yet. An index had covered that
 * case, as the bar of the proposer, and a floor does not.
 *
 * A lease is only ever given up early to hand leadership over, and then the API must have confirmed that it
 * uses it no more before the acceptors hear of it (handover.c). In all other cases it holds until its
 * end, whatever became of the leader meanwhile; that the API drops it with the leadership is a courtesy. */
#include "smr/proposer/proposer_state.h"

void reads_release(struct proposer *self, wire_time now, struct smr_call call, wire_slot index, wire_time until,
                   struct smr_out *out)
{
    assert(until != 0 || (self->state >= PROPOSER_LEADING && index >= self->opening_slot));
    wire_histogram_add(&self->confirm_us, now - call.since);
    struct wire_message *m = proposer_send(self, out, WIRE_MESSAGE_READ_AT, WIRE_ROLE_APPLIER,
                                           self->self.replica);
    m->read_at.tag = call.tag;
    m->read_at.index = index;
    m->read_at.until = (uint64_t)until;
    m->read_at.follows = until != 0;
    m->payload = call.body;
}

bool reads_holds_lease(const struct proposer *self, wire_time now)
{
    wire_time held = smr_lease_held(self->timing.lease);
    unsigned covered = 0;
    if (self->state != PROPOSER_LEADING)
        return false; /* and never again in this ballot */
    for (wire_replica i = 0; i < self->replica_count; i++)
        covered |= (unsigned)(now < self->acceptors[i].leased + held) << i;
    return proposer_is_majority(self, covered);
}

wire_time reads_lease_end(const struct proposer *self)
{
    assert(self->electorate.voters >= 1);
    wire_time ends[WIRE_REPLICA_COUNT_MAX];
    unsigned count = 0;
    for (wire_replica i = 0; i < self->electorate.voters; i++) {
        wire_time end = self->acceptors[i].leased + smr_lease_held(self->timing.lease);
        unsigned at = count++;
        for (; at > 0 && ends[at - 1] < end; at--)
            ends[at] = ends[at - 1];
        ends[at] = end;
    }
    return ends[smr_quorum(self->electorate.voters) - 1];
}

void reads_tell_lease(struct proposer *self, wire_time now, struct smr_out *out)
{
    assert(self->leases && !self->spreads);
    if (self->state != PROPOSER_LEADING || self->chosen < self->opening_slot)
        return;
    wire_time end = reads_lease_end(self);
    bool shrunk = end < self->lease_told && now < self->lease_told; /* votes of an old disk no longer count */
    if ((end <= now && !shrunk) || end == self->lease_told)
        return;
    self->lease_told = end;
    if (end > self->api_until)
        self->api_until = end;
    struct wire_message *m = proposer_send(self, out, WIRE_MESSAGE_LEASE, WIRE_ROLE_API,
                                           self->self.replica);
    m->lease.ballot = self->ballot;
    m->lease.until = (uint64_t)(end > now ? end : now);
    m->lease.floor = self->chosen;
}

void reads_by_lease(struct proposer *self, wire_time now, struct smr_out *out)
{
    assert(self->leases);
    if (self->chosen < self->opening_slot || !reads_holds_lease(self, now))
        return;
    while (self->reads.count > 0) {
        reads_release(self, now, smr_calls_pop(&self->reads), self->chosen, 0, out);
        self->counters.lease_reads++;
    }
}

void reads_begin_round(struct proposer *self, wire_time now, struct smr_out *out)
{
    assert(self->state == PROPOSER_LEADING);
    assert(self->read_round == 0);
    /* What earlier leaders had chosen is covered by the bar only once the opening batch is chosen. */
    if (self->chosen < self->opening_slot)
        return;
    smr_calls_move(&self->reads, &self->confirming);
    self->read_index = self->chosen;
    self->read_acks = 0;
    leading_heartbeat(self, now, out);
    self->read_round = self->heartbeat_number;
    self->counters.read_rounds++;
}

void reads_receive_ack(struct proposer *self, wire_time now, uint64_t round, wire_replica from,
                       struct smr_out *out)
{
    if (self->read_round == 0 || round < self->read_round)
        return;
    self->read_acks |= 1u << from;
    if (!proposer_is_majority(self, self->read_acks))
        return;
    self->read_round = 0;
    while (self->confirming.count > 0) {
        reads_release(self, now, smr_calls_pop(&self->confirming), self->read_index, 0, out);
        self->counters.reads++;
    }
}

void reads_drop(struct proposer *self, struct smr_out *out)
{
    self->read_round = 0;
    proposer_refuse_all(self, &self->confirming, WIRE_STATUS_NOT_LEADER, out);
    proposer_refuse_all(self, &self->reads, WIRE_STATUS_NOT_LEADER, out);
}
