/* A preferred leader, as an operator ordered it: a replica near the clients, for example.
 *
 * Any other leader checks with each heartbeat whether the preferred replica could take over. It
 * hands over once that has been true without a break for timing.prefer_ready. So a flapping or slow
 * replica never gets the leadership. Failover is as quick as ever, since any replica may lead meanwhile.
 *
 * Each change of leaders makes clients wait for a moment. So the preference causes none within
 * timing.prefer_rest of the last attempt, or of the last change of leaders. Every replica hears of
 * such a change, so the next leader obeys the same limit. A leader that has missed a ballot cannot
 * know who led in it, and counts from its own election.
 *
 * The preference is a command in the log (WIRE_CALL_PREFER); the applier says what it is. */
#include "smr/proposer/proposer_state.h"

void prefer_receive(struct proposer *self, const struct wire_message *m)
{
    if (m->preferred.replica != self->preferred)
        self->preferred_since = WIRE_NEVER;
    self->preferred = m->preferred.replica;
}

void prefer_note_leader(struct proposer *self, wire_time now)
{
    self->prefer_after = now + self->timing.prefer_rest;
}

void prefer_begin(struct proposer *self, wire_time now)
{
    self->preferred_since = WIRE_NEVER;
    if (self->ballot.round > self->leader.round + 1)
        prefer_note_leader(self, now);
}

/* A replica that is silent for only a moment still counts as up. */
static bool could_lead(const struct proposer *self, wire_time now, wire_replica i)
{
    return now - self->acceptors[i].acked < self->timing.step_down && hand_over_suits(self, i) &&
           (self->avoided >> i & 1) == 0;
}

void prefer_watch(struct proposer *self, wire_time now, struct smr_out *out)
{
    wire_replica to = self->preferred;
    if (to >= self->known.voters || to == self->self.replica)
        return;
    if (!could_lead(self, now, to))
        self->preferred_since = WIRE_NEVER;
    else if (self->preferred_since == WIRE_NEVER)
        self->preferred_since = now;
    bool is_due = self->preferred_since != WIRE_NEVER && now >= self->prefer_after &&
                  now - self->preferred_since >= self->timing.prefer_ready;
    if (!is_due || self->hand.step != HAND_OVER_NONE)
        return;
    self->counters.preferred++;
    prefer_note_leader(self, now);
    hand_over_to(self, now, to, out);
}
