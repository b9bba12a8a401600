/* Blocked calls: the machine said SMR_NOT_NOW, for example because a key is locked. The session
 * table remembers nothing of them, and the machine is responsible for fairness.
 *
 *   - The replica that proposed a command holds it, and orders it again once the machine would
 *     apply it. If that replica has stopped leading, its clients were told so and have gone to the
 *     next leader. A write whose predecessor is held waits behind it, and is ordered with it.
 *   - A read waits in the list of applier_reads.c. It runs again as soon as the machine releases
 *     something, even amid a batch, since the next command may block it again. If the read may
 *     starve, the leader orders it after a few tries, and it then waits as a command does. */
#include "smr/applier/applier_state.h"

/* The caller owns the body. */
static struct smr_call call_of(struct applier *self, const struct wire_command *command)
{
    struct smr_traits traits = self->machine.ops->describe(command->body);
    struct smr_call call = {.tag = command->tag, .since = self->now};
    wire_writer_clear(&self->answer);
    wire_command_encode(command, &self->answer);
    call.body = wire_writer_take(&self->answer);
    call.weight = traits.weight + traits.scan_weight;
    call.frees = smr_passes_full_disk(command->kind, &traits);
    call.value_bytes = traits.value_bytes;
    return call;
}

void applier_hold(struct applier *self, const struct wire_command *command)
{
    struct smr_call call = call_of(self, command);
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
    uint64_t turns = smr_summarize(&self->machine).turns;
    if (turns == self->turns)
        return;
    self->turns = turns;
    self->turned = true;
    for (size_t i = 0; i < self->read_count; i++)
        self->reads[i].after = self->reads[i].index; /* nothing else puts them off */
    applier_answer_waiting(self, out);
}

/* An entry is a list of one command. */
static struct wire_command command_of(const struct buf *entry)
{
    struct wire_command command = {0};
    wire_batch_next(&(struct wire_batch){.unread = wire_reader_of(buf_span(entry))}, &command);
    return command;
}

bool applier_holds_predecessor(const struct applier *self, const struct wire_command *command,
                               size_t count)
{
    const struct smr_calls *held = &self->held;
    for (size_t i = 1; i <= count; i++) {
        const struct wire_command other =
            command_of(held->calls[(held->first + held->count - i) & (held->capacity - 1)].body);
        if (other.session == command->session && other.number == command->number - command->gap)
            return true;
    }
    return false;
}

static struct wire_message *order_again(struct applier *self, const struct smr_call *call,
                                        struct smr_out *out)
{
    struct wire_message *m =
        smr_out_tell(out, &self->self, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER);
    m->submit.tag = call->tag;
    m->submit.frees = call->frees;
    m->submit.weight = call->weight;
    m->submit.value_bytes = call->value_bytes;
    m->payload = buf_ref(call->body);
    return m;
}

bool applier_order_read(struct applier *self, const struct waiting_read *read, struct smr_out *out)
{
    const struct smr_machine_ops *ops = self->machine.ops;
    const struct wire_command command = {
        .kind = WIRE_CALL_READ, .tag = read->tag, .body = buf_span(read->body)};
    if (!ops->describe(command.body).may_starve || ops->waits(self->machine.self, command.body))
        return false;
    struct smr_call call = call_of(self, &command);
    order_again(self, &call, out);
    buf_unref(&call.body);
    return true;
}

void applier_receive_appeal(struct applier *self, const struct wire_message *message,
                            struct smr_out *out)
{
    const struct smr_machine_ops *ops = self->machine.ops;
    struct span body = command_of(message->payload).body;
    if (self->installing != 0) {
        applier_send_result(self, out, message->submit.tag, WIRE_STATUS_FULL, NULL);
        return;
    }
    struct smr_traits traits = ops->describe(body);
    struct smr_copies copies = ops->weigh_copies(self->machine.self, body, 0);
    const struct smr_call call = {.tag = message->submit.tag,
                                  .body = message->payload,
                                  .frees = traits.frees_room && copies.are_little,
                                  .weight = traits.weight + traits.scan_weight,
                                  .value_bytes = copies.value_bytes};
    order_again(self, &call, out)->submit.hedge = message->submit.hedge;
}

void applier_order_held(struct applier *self, struct smr_out *out)
{
    if (!self->turned)
        return;
    self->turned = false;
    for (size_t left = self->held.count; left > 0; left--) {
        struct smr_call call = smr_calls_pop(&self->held);
        const struct wire_command command = command_of(call.body);
        size_t kept = self->held.count - (left - 1);
        if ((command.gap != 0 && applier_holds_predecessor(self, &command, kept)) ||
            self->machine.ops->waits(self->machine.self, command.body))
            smr_calls_push(&self->held, &call);
        else
            order_again(self, &call, out);
        buf_unref(&call.body);
    }
}
