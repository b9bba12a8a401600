/* What a group with elections does about a slow replica (smr/lag/lag.h).
 *
 * A slow leader hands over to the fastest follower. A slow follower answers no reads (spread.c), so
 * its clients and watchers go elsewhere. A leader hands over to a slow replica only by order or for
 * lack of another (handover.c, prefer.c), and does not wait for its vote (rounds.c). */
#include "smr/proposer/proposer_state.h"

/* Only a follower that is not slow may succeed, or slow replicas would pass the leadership around.
 * Released clients know only the seats that the group was founded with. */
static void give_way(struct proposer *self, wire_time now, struct smr_out *out)
{
    unsigned bits = smr_lag_well_bits(&self->lag, now) & proposer_seat_bits(self->known.voters);
    for (wire_replica i = 0; i < self->known.voters; i++)
        bits &= ~((unsigned)!hand_over_suits(self, i) << i);
    if ((bits & proposer_seat_bits(self->plan.founders)) != 0)
        bits &= proposer_seat_bits(self->plan.founders);
    if (bits != 0)
        hand_over_for_trouble(self, now, WIRE_LOSS_SLOW, smr_lag_fastest(&self->lag, now, bits),
                              out);
}

/* A leader's pings wait behind its large batches, and those of a successor would, too. */
static size_t sending_bytes(const struct proposer *self, wire_time now)
{
    if (self->state != PROPOSER_LEADING)
        return 0;
    return now < self->flow.busy_until ? (size_t)WIRE_WINDOW_BYTES : self->flight_bytes;
}

void slow_wake(struct proposer *self, wire_time now, struct smr_out *out)
{
    bool leads = self->state == PROPOSER_LEADING;
    self->lag.leads = leads;
    bool has_changed =
        smr_lag_wake(&self->lag, now, self->known.voters, sending_bytes(self, now), out);
    self->avoided = smr_lag_avoided_bits(&self->lag, now);
    if (has_changed && self->state == PROPOSER_FOLLOWING && self->spreads)
        proposer_tell_api(self, now, true, out);
    if (leads && smr_lag_gives_way(&self->lag))
        give_way(self, now, out);
}
