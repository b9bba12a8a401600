/* An operator's order to keep one replica's data, where the replicas cannot decide.
 *
 * An outdated replica takes the order as leave to resume (doubt.c). A replica whose data differ
 * from the kept one's gives up its state. Its votes stay valid, so several replicas may do that at
 * once. It cuts its log up to the difference, since a replay might repeat it. Then it starts again
 * without a state, and fetches one as after damage (learner_snapshot.c).
 *
 * It gives up only if the kept replica can go on from its log, and only if the kept replica shows its state after the order has come, and from the
 * order on it shows its own to nobody. So two contrary orders do not take both states. */
#include "smr/keeper/keeper_state.h"

#define ORDER_LIFE (5 * WIRE_SECOND)

static void give_up_state(struct keeper *self, wire_slot cut, struct smr_out *out)
{
    self->keep.is_due = true;
    compare_forget_disputes(self);
    if (cut > self->hard.chosen)
        cut = self->hard.chosen;
    if (self->protocol->compares_logs && cut == self->highest && cut > 0)
        cut--;
    if (cut > self->hard.cut) {
        self->hard.cut = cut;
        smr_out_cut(out, cut);
    }
    keeper_put_state(self, out);
    /* The question makes the commit urgent. */
    smr_out_send(out, SMR_SEND_DURABLE, &self->learner, WIRE_MESSAGE_FEATURES_ASK,
                 WIRE_ROLE_ACCEPTOR, self->keep.replica);
}

void keep_receive_order(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    wire_replica kept = m->admin.replica;
    bool can = kept < self->replica_count && !self->checkpointing.keeps_all;
    struct wire_message *n = smr_out_tell(out, &self->self, WIRE_MESSAGE_ADMIN_DONE, WIRE_ROLE_API);
    n->admin_done.tag = m->admin.tag;
    n->admin_done.outcome = can ? WIRE_ADMIN_DONE : WIRE_ADMIN_FAILED;
    if (!can)
        return;
    self->keep.replica = kept;
    self->keep.until = self->now + ORDER_LIFE;
    if (kept == self->self.replica || self->keep.is_due)
        return;
    if (self->marks.doubt == WIRE_DOUBT_DIVERGED && doubt_could_fetch_from(self, kept))
        give_up_state(self, self->marks.slot, out); /* its votes are valid, and may be needed */
    else if (compare_is_stranded(self))
        give_up_state(self, 0, out); /* it is too far behind to be compared, or to be kept */
    else if (keep_is_overruled(self))
        compare_ask(self, kept, self->applied, out);
}

bool keep_is_overruled(const struct keeper *self)
{
    return self->keep.is_due ||
           (self->now < self->keep.until && self->marks.doubt == WIRE_DOUBT_NONE &&
            self->peers.known[self->keep.replica].process.verdict.different != 0);
}

void keep_note_difference(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    wire_slot slot = m->compared.slot;
    if (self->keep.is_due || m->sender.replica != self->keep.replica || !keep_is_overruled(self) ||
        slot > self->applied || slot > self->hard.chosen)
        return;
    if (slot < self->hard.cut && m->compared.chosen < self->hard.cut)
        return;
    give_up_state(self, slot, out);
}

void keep_durable(const struct keeper *self, struct smr_out *out)
{
    if (!self->keep.is_due)
        return;
    if (self->marks.doubt ==
        WIRE_DOUBT_DIVERGED) /* if that fails, the operator's next order does it */
        self->log.ops->put_marks(self->log.self, &(struct wire_marks){0});
    smr_out_die(out, WIRE_OVERRULED,
                "an operator keeps the data of another replica, so this one sets its state "
                "aside");
}
