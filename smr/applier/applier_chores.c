/* Chores: maintenance commands that the machine asks for (smr/machine.h). The leader's API orders
 * them. This file also paces the machine's index work, and sends the API its division. */
#include "smr/applier/applier_state.h"

#define CHORE_EVERY (500 * WIRE_MS) /* a chore that is wanted soon */
#define INDEX_EVERY (4 * WIRE_MS)   /* a piece of index work; clients have the time between */

/* While writes are refused, no chore is urgent: it would add unsaved changes, too. Reads that wait
 * for log time are the exception. They get one chore for each applied slot. */
static bool is_urgent(const struct applier *self, enum smr_urge urge)
{
    return urge == SMR_URGE_READ ? self->chore_slot != self->applied
                                 : urge == SMR_URGE_NOW && !self->pressed;
}

void applier_do_chore(struct applier *self, wire_time now, struct smr_out *out)
{
    const struct smr_machine_ops *ops = self->machine.ops;
    enum smr_urge urge = self->installing == 0 ? smr_summarize(&self->machine).urge : SMR_URGE_NONE;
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

wire_time applier_index_deadline(const struct applier *self)
{
    bool has_work = self->installing == 0 && smr_summarize(&self->machine).has_index_work;
    return has_work ? self->index_at : WIRE_NEVER;
}

void applier_index(struct applier *self, wire_time now)
{
    if (now < applier_index_deadline(self))
        return;
    self->machine.ops->index(self->machine.self);
    self->index_at = now + INDEX_EVERY;
}

/* Repeats it each second, since a full queue may have dropped it. */
void applier_tell_division(struct applier *self, wire_time now, struct smr_out *out)
{
    const struct smr_machine_ops *ops = self->machine.ops;
    uint64_t divisions = smr_summarize(&self->machine).divisions;
    if (divisions == 0 || (divisions == self->divisions && now < self->divided_at + WIRE_SECOND))
        return;
    self->divisions = divisions;
    self->divided_at = now;
    wire_writer_clear(&self->answer);
    ops->divide(self->machine.self, &self->answer);
    smr_out_tell(out, &self->self, WIRE_MESSAGE_DIVISION, WIRE_ROLE_API)->payload =
        wire_writer_take(&self->answer);
}
