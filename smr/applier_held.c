/* Calls that the machine told "not now", as something keeps what they concern (SMR_NOT_NOW).
 * The session table remembers nothing of them; the machine sees to it that each has its turn.
 *
 *   - a command is held by the replica that took it, and ordered again once the machine would apply
 *     it. If that replica leads no more by then its clients have been told so, and have asked the
 *     next leader.
 *   - a read waits in the list of applier_reads.c. It is asked again at once when the machine has
 *     let go of something, amid a batch: behind it the next command may keep the same.
 */
#include "smr/applier_state.h"

void applier_hold(struct applier *self, const struct wire_command *command)
{
    const struct smr_machine_ops *ops = self->machine.ops;
    struct smr_call call = {.tag = command->tag, .since = self->now};
    wire_writer_clear(&self->answer);
    wire_command_encode(command, &self->answer);
    call.body = wire_writer_take(&self->answer);
    call.frees = ops->frees_room != NULL && ops->frees_room(command->body);
    smr_calls_push(&self->held, &call);
    buf_unref(&call.body);
    self->counters.commands_held++;
}

void applier_drop(struct applier *self, const struct wire_command *command)
{
    if (self->machine.ops->drop != NULL)
        self->machine.ops->drop(self->machine.self, command->body);
}

void applier_take_turn(struct applier *self, struct smr_out *out)
{
    const struct smr_machine_ops *ops = self->machine.ops;
    if (ops->turns == NULL || ops->turns(self->machine.self) == self->turns)
        return;
    self->turns = ops->turns(self->machine.self);
    self->turned = true;
    for (size_t i = 0; i < self->read_count; i++)
        self->reads[i].after = self->reads[i].index; /* nothing else puts them off */
    applier_answer_waiting(self, out);
}

/* The entry of a call is a list of one. */
static bool must_wait(const struct applier *self, const struct smr_call *call)
{
    struct wire_command command;
    struct wire_batch entry = {.unread = wire_reader_of(buf_span(call->body))};
    return wire_batch_next(&entry, &command) &&
           self->machine.ops->waits(self->machine.self, command.body);
}

static void order_again(struct applier *self, const struct smr_call *call, struct smr_out *out)
{
    struct wire_message *m =
        smr_out_tell(out, &self->self, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER);
    m->submit.tag = call->tag;
    m->submit.frees = call->frees;
    m->payload = buf_ref(call->body);
}

void applier_order_held(struct applier *self, struct smr_out *out)
{
    if (!self->turned)
        return;
    self->turned = false;
    for (size_t left = self->held.count; left > 0; left--) {
        struct smr_call call = smr_calls_pop(&self->held);
        if (must_wait(self, &call))
            smr_calls_push(&self->held, &call);
        else
            order_again(self, &call, out);
        buf_unref(&call.body);
    }
}
