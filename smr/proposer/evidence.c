/* Fast failover when the leader's process has ended.
 *
 * Its machine then refuses connections, and the shell reports that (`line` of smr/role.h) long
 * before the election timeout. This evidence decides only when this replica asks for votes: as soon
 * as the lease that its own acceptor granted is over. The replica after the leader asks first, and
 * each further one a step later. Each acceptor still waits for its own lease before it votes
 * (smr/keeper/leases.c). So wrong evidence costs messages, and never breaks a lease.
 *
 * Until there is a new leader the API lets calls wait (smr/api/api_waiting.c).
 *
 * The evidence is dropped when the leader is heard again, or when no election has followed in time.
 * Then the election timeout applies, as for a leader that is stalled or cut off. */
#include "smr/proposer/proposer_state.h"

/* Returns how long evidence stays valid: the longest lease, as long again for an election, and some
 * round trips. */
static wire_time time_to_count(const struct proposer *self)
{
    return 2 * smr_lease_granted(SMR_LEASE_MAX) + 4 * self->timing.far;
}

/* The acceptors did not all hear the last heartbeat at the same moment, so their leases end one
 * after the other. */
#define SLACK (5 * WIRE_MS)

bool evidence_holds(const struct proposer *self, wire_time now)
{
    return !ballot_is_none(self->dead) && ballot_equal(self->dead, self->leader) &&
           now < self->dead_since + time_to_count(self);
}

void evidence_receive_line(struct proposer *self, wire_time now, wire_replica replica, bool up,
                           struct smr_out *out)
{
    unsigned bit = 1u << replica;
    self->refusing = up ? self->refusing & ~bit : self->refusing | bit;
    bool led = !ballot_is_none(self->leader) && self->leader.replica == replica;
    if (up || !led || self->state >= PROPOSER_LEADING || !self->attached ||
        evidence_holds(self, now))
        return;
    self->counters.dead_leaders++;
    self->dead = self->leader;
    self->dead_since = now;
    proposer_tell_api(self, now, self->spreads, out);
    /* Asks the own acceptor when the leader's lease ends. */
    proposer_send(self, out, WIRE_MESSAGE_ATTACH, WIRE_ROLE_ACCEPTOR, self->self.replica);
}

void evidence_weigh(struct proposer *self, wire_time heard_at)
{
    /* A heartbeat that was on its way when the process ended is no sign of life. */
    if (heard_at > self->dead_since + self->timing.turn / 2)
        self->dead = (struct wire_ballot){0};
}

/* Returns how many replicas become candidates before this one. */
static unsigned place(const struct proposer *self)
{
    unsigned count = 0;
    for (wire_replica i = self->dead.replica; i != self->self.replica;
         i = (wire_replica)((i + 1) % self->replica_count))
        count += (self->refusing >> i & 1) == 0 && i != self->dead.replica;
    return count;
}

void evidence_stand(struct proposer *self, wire_time now, struct smr_out *out)
{
    assert(self->state == PROPOSER_FOLLOWING && evidence_holds(self, now));
    if (self->leaving || !self->fit || self->self.replica >= wire_electorate_seats(&self->known))
        return;
    wire_time due = self->leased_until + SLACK + (wire_time)place(self) * self->timing.step;
    if (now >= due) {
        election_begin(self, now, out);
        return;
    }
    self->deadline = due;
    self->wondering = false;
}

bool evidence_is_refused(const struct proposer *self, wire_time now)
{
    assert(self->state == PROPOSER_ASKING);
    return evidence_holds(self, now) &&
           !electorate_elects(&self->electorate, ~(self->no | self->refusing));
}
