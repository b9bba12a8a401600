#include "server/coordinator/caller.h"

void caller_init(struct caller *self, const struct client_core_config *config, enum wire_role to)
{
    *self = (struct caller){.core = client_core_new(config), .to = to};
}

void caller_free(struct caller *self)
{
    client_core_destroy(&self->core);
    client_out_free(&self->effects);
}

uint64_t caller_ask(struct caller *self, wire_time now, const struct client_ask *ask)
{
    return client_core_ask(self->core, now, ask, &self->effects);
}

void caller_receive(struct caller *self, wire_time now, struct client_endpoint from,
                    const struct wire_message *message)
{
    client_core_receive(self->core, now, from, message, &self->effects);
}

void caller_doubt_shape(struct caller *self, wire_time now)
{
    client_core_doubt_shape(self->core, now, &self->effects);
}

void caller_wake(struct caller *self, wire_time now)
{
    client_core_wake(self->core, now, &self->effects);
}

wire_time caller_deadline(const struct caller *self)
{
    return client_core_deadline(self->core);
}

static void send(const struct caller *self, const struct client_effect *effect, struct smr_out *out)
{
    struct wire_message *m = smr_out_send(out, SMR_SEND, &effect->message.sender,
                                          WIRE_MESSAGE_REQUEST, self->to, effect->to.replica);
    *m = effect->message;
    buf_ref(m->payload);
}

bool caller_next(struct caller *self, struct client_done *done, struct smr_out *out)
{
    while (self->next < self->effects.count) {
        const struct client_effect *effect = &self->effects.effects[self->next++];
        if (effect->kind == CLIENT_DONE) {
            *done = effect->done;
            return true;
        }
        send(self, effect, out);
    }
    client_out_clear(&self->effects);
    self->next = 0;
    return false;
}
