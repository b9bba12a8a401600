/* A leader whose process has ended.
 *
 * Its machine refuses connections from that moment on, which the shell tells (`line` of smr/role.h)
 * long before the leader's silence would. That decides when this replica asks for votes, and
 * nothing else: as soon as the lease is over that its own acceptor granted, the replica behind the
 * leader first, each next one a step later. Each vote waits for the lease of its acceptor as ever
 * (smr/keeper/leases.c). So wrong evidence costs questions, and never a lease.
 *
 * Until there is a new leader the API lets calls wait (smr/api_waiting.c).
 *
 * The evidence is dropped when the leader is heard again, and when it led to nothing for too long:
 * from then on the length of the silence counts, as it does for a leader that stands still or is
 * cut off. */
#include "smr/proposer/proposer_state.h"

/* For so long it counts: the longest lease, and as long again for an election, which takes some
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
    /* When does its lease end? */
    proposer_send(self, out, WIRE_MESSAGE_ATTACH, WIRE_ROLE_ACCEPTOR, self->self.replica);
}

void evidence_weigh(struct proposer *self, wire_time heard_at)
{
    /* A heartbeat that was on its way when the process ended is no sign of life. */
    if (heard_at > self->dead_since + self->timing.turn / 2)
        self->dead = (struct wire_ballot){0};
}

/* How many replicas stand before this one. */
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
