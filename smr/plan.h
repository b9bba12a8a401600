/* What a replica of any protocol does with the managers' plan for its group
 * (wire/log/electorate.h). */
#ifndef MADKV_SMR_PLAN_H
#define MADKV_SMR_PLAN_H

#include "smr/out.h"

/* Replaces *plan with `told`. Logs once if seat `own` is no longer in
 * use. */
void smr_plan_take(struct wire_plan *plan, const struct wire_plan_body *told, wire_replica own,
                   struct smr_out *out);
/* Passes the managers' answer to a CONSULT on to the own proposer. */
void smr_plan_tell(const struct wire_sender *self, const struct wire_plan *plan,
                   struct smr_out *out);

#endif
