/* What a group with elections does about a slow replica (smr/lag/lag.h).
 *
 * A slow leader hands over to the fastest follower. A slow follower answers no reads (spread.c), so
 * its clients and watchers go elsewhere. A leader hands over to a slow replica only by order or for
 * lack of another (handover.c, prefer.c), and does not wait for its vote (rounds.c). */
#include "smr/proposer/proposer_state.h"

void slow_wake(struct proposer *self, wire_time now, struct smr_out *out)
{
    bool leads = self->state == PROPOSER_LEADING;
    bool has_changed =
        smr_lag_wake(&self->lag, now, self->known.voters, leads ? self->flight_bytes : 0, out);
    self->avoided = smr_lag_avoided_bits(&self->lag, now);
    if (has_changed && self->state == PROPOSER_FOLLOWING && self->spreads)
        proposer_tell_api(self, now, true, out);
    if (leads && smr_lag_gives_way(&self->lag))
        hand_over_for_trouble(self, now, WIRE_LOSS_SLOW, out);
}
