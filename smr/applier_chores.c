/* Chores: commands that the machine itself wants ordered (smr/machine.h). The API of the leader has
 * them ordered. And the other thing that the machine has to tell the API: its division. */
#include "smr/applier_state.h"

#define CHORE_EVERY (500 * WIRE_MS) /* a chore that is wanted soon */

/* While writes are put off none is in a hurry: what it changes is in no checkpoint either. But
 * reads that wait for log time get it, once for all that wait at a slot. */
static bool is_urgent(const struct applier *self, enum smr_urge urge)
{
    return urge == SMR_URGE_READ ? self->chore_slot != self->applied
                                 : urge == SMR_URGE_NOW && !self->pressed;
}

void applier_do_chore(struct applier *self, wire_time now, struct smr_out *out)
{
    const struct smr_machine_ops *ops = self->machine.ops;
    bool may = ops->urge != NULL && self->installing == 0;
    enum smr_urge urge = may ? ops->urge(self->machine.self) : SMR_URGE_NONE;
    if (urge == SMR_URGE_NONE)
        self->chore_due = WIRE_NEVER;
    else if (self->chore_due == WIRE_NEVER)
        self->chore_due = now + CHORE_EVERY;
    bool is_due = now >= self->chore_due;
    if (!is_due && !is_urgent(self, urge))
        return;
    bool for_reads = !is_due && urge == SMR_URGE_READ;
    if (!for_reads)
        self->chore_due = now + CHORE_EVERY;
    self->chore_slot = self->applied;
    wire_writer_clear(&self->answer);
    if (for_reads || !self->starved) /* else only log time goes on */
        ops->chore(self->machine.self, for_reads, &self->answer);
    smr_out_tell(out, &self->self, WIRE_MESSAGE_CHORE, WIRE_ROLE_API)->payload =
        wire_writer_take(&self->answer);
}

/* Again each second, as the edge may have refused it. */
void applier_tell_division(struct applier *self, wire_time now, struct smr_out *out)
{
    const struct smr_machine_ops *ops = self->machine.ops;
    uint64_t divisions = ops->divisions == NULL ? 0 : ops->divisions(self->machine.self);
    if (divisions == 0 || (divisions == self->divisions && now < self->divided_at + WIRE_SECOND))
        return;
    self->divisions = divisions;
    self->divided_at = now;
    wire_writer_clear(&self->answer);
    ops->divide(self->machine.self, &self->answer);
    smr_out_tell(out, &self->self, WIRE_MESSAGE_DIVISION, WIRE_ROLE_API)->payload =
        wire_writer_take(&self->answer);
}
