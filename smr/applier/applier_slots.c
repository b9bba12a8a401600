/* Chosen slots, put in order: the acceptor and the proposer both tell of them, so they may come twice or early. */
#include "smr/applier/applier_state.h"

static void keep_early(struct applier *self, const struct wire_message *message)
{
    assert(message->chosen.slot > self->applied);
    wire_slot slot = message->chosen.slot;
    struct early_slot *place = &self->early[slot % WIRE_WINDOW_SLOTS];
    if (slot > self->applied + WIRE_WINDOW_SLOTS) {
        self->counters.applier_gaps++;
        return; /* the acceptor feeds again from what APPLIED said last */
    }
    buf_unref(&place->batch);
    *place = (struct early_slot){.slot = slot,
                                 .at = message->chosen.at,
                                 .made = message->chosen.made,
                                 .batch = buf_ref(message->payload)};
}

void applier_drop_early(struct applier *self)
{
    for (size_t i = 0; i < WIRE_WINDOW_SLOTS; i++)
        buf_unref(&self->early[i].batch);
}

static void apply_next(struct applier *self, const struct early_slot *next, struct smr_out *out)
{
    assert(next->batch != NULL);
    if (next->at != 0)
        wire_histogram_add(&self->learn_us, self->now - (wire_time)next->at);
    self->timed_at = next->made != 0 ? (wire_time)next->made : self->now;
    applier_apply_batch(self, self->applied + 1, buf_span(next->batch), out);
    struct early_slot *place = &self->early[self->applied % WIRE_WINDOW_SLOTS];
    assert(place->batch == NULL || place->slot == self->applied);
    buf_unref(&place->batch);
    applier_freeze_for_backup(self, self->now, out);
}

void applier_apply_early(struct applier *self, struct smr_out *out)
{
    const struct early_slot *next = &self->early[(self->applied + 1) % WIRE_WINDOW_SLOTS];
    while (next->batch != NULL && self->freeze_until == 0 && !applier_must_wait(self)) {
        apply_next(self, next, out);
        next = &self->early[(self->applied + 1) % WIRE_WINDOW_SLOTS];
    }
    if (self->read_count > 0)
        applier_answer_waiting(self, out);
}

void applier_receive_chosen(struct applier *self, const struct wire_message *message,
                            struct smr_out *out)
{
    wire_slot slot = message->chosen.slot;
    if (slot <= self->applied || self->installing != 0)
        return; /* a duplicate, or the acceptor will send it again */
    if (applier_must_wait(self)) {
        self->counters.applies_put_off++;
        return; /* likewise */
    }
    if (slot != self->applied + 1 || self->freeze_until != 0) {
        keep_early(self, message);
        return;
    }
    self->is_behind = message->chosen.behind;
    apply_next(self,
               &(struct early_slot){.at = message->chosen.at,
                                    .made = message->chosen.made,
                                    .batch = message->payload},
               out);
    applier_apply_early(self, out);
}
