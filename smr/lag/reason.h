/* Why a group measures its waits (smr/lag/lag.h), and how siblings tell their proposer. */
#ifndef MADKV_SMR_LAG_REASON_H
#define MADKV_SMR_LAG_REASON_H

#include "smr/out.h"

/* Released programs always measure, and their PINGs say 0. */
enum smr_lag_reason {
    SMR_LAG_CALLS, /* clients call this replica */
    SMR_LAG_DOUBT, /* none does, but it is stuck or slow */
    SMR_LAG_NONE,  /* it measures only so that its peers can compare */
};

#define SMR_LAG_NOTICE_GAP WIRE_SECOND

/* A zero-initialised one sends nothing. */
struct smr_lag_notices {
    bool are_wanted;             /* the proposer has sent a PING */
    wire_time due[SMR_LAG_NONE]; /* by reason: no further notice before this time */
};

static inline void smr_lag_notify(struct smr_lag_notices *self, wire_time now, uint64_t reason,
                                  const struct wire_sender *sender, struct smr_out *out)
{
    if (reason >= SMR_LAG_NONE || now < self->due[reason] || !self->are_wanted)
        return;
    self->due[reason] = now + SMR_LAG_NOTICE_GAP;
    smr_out_tell(out, sender, WIRE_MESSAGE_MEASURE, WIRE_ROLE_PROPOSER)->measure.reason =
        (uint8_t)reason;
}

#endif
