/* Chosen slots, put in order: the acceptor and the proposer both tell of them, so they may come twice or early. */
#include "smr/applier/applier_state.h"

static void keep_early(struct applier *self, const struct wire_message *message)
{
    assert(message->chosen.slot > self->applied);
    wire_slot slot = message->chosen.slot;
    struct early_slot *place = &self->early[slot % WIRE_FEED_SLOTS];
    /* An applier that yields goes on at once, so it keeps all that the acceptor may feed. */
    if (slot > self->applied + (applier_yields(self) ? WIRE_FEED_SLOTS : WIRE_WINDOW_SLOTS)) {
        self->counters.applier_gaps++;
        return; /* the acceptor feeds again from what APPLIED said last */
    }
    buf_unref(&place->batch);
    *place = (struct early_slot){.slot = slot,
                                 .at = message->chosen.at,
                                 .made = message->chosen.made,
                                 .is_behind = message->chosen.behind,
                                 .batch = buf_ref(message->payload)};
}

void applier_drop_early(struct applier *self)
{
    for (size_t i = 0; i < WIRE_FEED_SLOTS; i++)
        buf_unref(&self->early[i].batch);
    buf_unref(&self->open.bytes);
}

/* Returns true if the batch may add more than `limit` to the unsaved changes. With `looks`, it
 * weighs the values that commands copy. Before a copy, the batch can enlarge a value only by the
 * bytes that it carries, or by prepared ones. */
static bool weighs_more(const struct applier *self, const struct buf *bytes, uint64_t limit,
                        bool looks)
{
    const struct smr_machine_ops *ops = self->machine.ops;
    uint64_t weight = smr_summarize(&self->machine).prepared_bytes;
    size_t growth_bytes = buf_span(bytes).size + weight;
    struct wire_batch batch = wire_batch_open(buf_span(bytes));
    struct wire_command command;
    while (weight <= limit && wire_batch_next(&batch, &command)) {
        if (command.kind != WIRE_CALL_WRITE)
            continue;
        struct smr_traits traits = ops->describe(command.body);
        weight += looks && traits.copies
                      ? ops->weigh_copies(self->machine.self, command.body, growth_bytes).weight
                      : traits.weight;
    }
    return weight > limit;
}

/* Returns true if the batch may add so many unsaved changes that a checkpoint has to end first.
 * From half of the limit on one is always due; below it, no batch is looked at. The stored values
 * are read last, since that costs most. */
static bool is_too_heavy(const struct applier *self, const struct buf *bytes)
{
    size_t max = self->checkpointing.unsaved_bytes_max;
    uint64_t unsaved = applier_unsaved_bytes(self);
    if (unsaved < max / 2 || self->refused)
        return false;
    uint64_t light = (size_t)WIRE_WINDOW_BYTES;
    uint64_t limit = unsaved + light < max ? max - unsaved : light;
    return weighs_more(self, bytes, limit, false) && weighs_more(self, bytes, limit, true);
}

static bool may_open(struct applier *self, const struct buf *bytes)
{
    return self->open.bytes == NULL && self->freeze_until == 0 && !applier_must_wait(self) &&
           !is_too_heavy(self, bytes);
}

static void go_on(struct applier *self, struct smr_out *out)
{
    if (!applier_apply_batch(self, out))
        return;
    struct early_slot *place = &self->early[self->applied % WIRE_FEED_SLOTS];
    assert(place->batch == NULL || place->slot == self->applied);
    buf_unref(&place->batch);
    applier_freeze_for_backup(self, self->now, out);
}

static void apply_next(struct applier *self, const struct early_slot *next, struct smr_out *out)
{
    assert(next->batch != NULL);
    self->is_behind = next->is_behind;
    if (next->at != 0)
        wire_histogram_add(&self->learn_us, self->now - (wire_time)next->at);
    self->timed_at = next->made != 0 ? (wire_time)next->made : self->now;
    applier_open_batch(self, next->batch);
    go_on(self, out);
}

void applier_apply_early(struct applier *self, struct smr_out *out)
{
    if (self->installing != 0)
        return;
    if (self->open.bytes != NULL && applier_has_room(self) &&
        !(self->open.has_yielded && applier_yields(self))) {
        go_on(self, out);
        /* The next batch may stay open, too, and then the round would end amid a batch again. */
        if (self->machine.base != NULL)
            applier_checkpoint_if_due(self, self->now, out);
    }
    const struct early_slot *next = &self->early[(self->applied + 1) % WIRE_FEED_SLOTS];
    while (next->batch != NULL && may_open(self, next->batch)) {
        apply_next(self, next, out);
        next = &self->early[(self->applied + 1) % WIRE_FEED_SLOTS];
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
    while (slot > self->applied + WIRE_FEED_SLOTS && applier_yields(self)) {
        self->step_scanned = 0; /* a longer step costs less than dropping this slot */
        applier_apply_early(self, out);
    }
    if (slot != self->applied + 1) {
        keep_early(self, message);
        return;
    }
    if (!may_open(self, message->payload)) {
        self->counters.applies_put_off += self->freeze_until == 0 && !applier_yields(self);
        keep_early(self, message);
        return;
    }
    apply_next(self,
               &(struct early_slot){.at = message->chosen.at,
                                    .made = message->chosen.made,
                                    .is_behind = message->chosen.behind,
                                    .batch = message->payload},
               out);
    applier_apply_early(self, out);
}
