/* The applier of a group with a preferred leader (smr/proposer/prefer.c): the preference is part of
 * the replicated state, and the proposer acts on it. */
#include "smr/applier/applier_state.h"

#include "wire/log/feature.h"

enum wire_status applier_prefer(struct applier *self, const struct wire_command *command)
{
    if ((self->features & WIRE_FEATURE_PREFER) == 0 || command->number > WIRE_REPLICA_COUNT_MAX)
        return WIRE_STATUS_MALFORMED;
    self->preferred = (uint8_t)command->number;
    return WIRE_STATUS_OK;
}

void applier_tell_preferred(struct applier *self, wire_time now, struct smr_out *out)
{
    bool told_lately = now - self->told_preferred_at < WIRE_SECOND;
    if ((self->features & WIRE_FEATURE_PREFER) == 0 ||
        (self->preferred == self->told_preferred && told_lately))
        return;
    self->told_preferred = self->preferred;
    self->told_preferred_at = now;
    struct wire_message *m =
        smr_out_tell(out, &self->self, WIRE_MESSAGE_PREFERRED, WIRE_ROLE_PROPOSER);
    m->preferred.replica =
        self->preferred == 0 ? WIRE_NO_REPLICA : (wire_replica)(self->preferred - 1);
}
