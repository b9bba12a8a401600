/* Reconfiguration of a chain: the operator changes its length. A new seat catches up outside and
 * joins at the tail, like a replica that returns. A surplus seat stops asking for leases once all
 * remaining members hold everything, and answer. The managers then remove it like any silent member.
 *
 * The electorate decides nothing here. The keeper stores it to know how many peers it has. */
#include "smr/chain/forwarder_state.h"

#include "smr/plan.h"

#define ASK_EVERY (1 * WIRE_SECOND)

void chain_plan_ask(struct forwarder *self, wire_time now, struct smr_out *out)
{
    if (!self->is_elastic || now < self->consult_at)
        return;
    self->consult_at = now + ASK_EVERY;
    struct wire_message *m =
        forwarder_send(self, out, WIRE_MESSAGE_CONSULT, WIRE_ROLE_COURIER, self->self.replica);
    m->consult.op = WIRE_ELECTORATE_ASK;
}

void chain_plan_receive(struct forwarder *self, const struct wire_message *m, struct smr_out *out)
{
    uint32_t stamp = wire_electorate_stamp(&m->plan.newest);
    if (stamp < wire_electorate_stamp(&self->plan.electorate))
        return;
    smr_plan_take(&self->plan, &m->plan, self->self.replica, out);
    self->replica_count = self->plan.seats;
    if (stamp <= self->stored_stamp)
        return;
    struct wire_message *n =
        forwarder_send(self, out, WIRE_MESSAGE_ELECTORATE, WIRE_ROLE_ACCEPTOR, self->self.replica);
    n->electorate.known = self->plan.electorate;
}

/* A directory that says "alone" refuses to start after damage, and takes no state from a peer. So
 * the only member takes no successor before its directory says otherwise. */
bool chain_plan_delays_view(struct forwarder *self, const struct wire_chain *view)
{
    if (!self->is_elastic || self->self.replica != 0 || self->stored_seats != 1 || view->count < 2)
        return false;
    self->consult_at = 0;
    return true;
}

bool chain_plan_is_surplus(const struct forwarder *self)
{
    return self->plan.wish != 0 && self->self.replica >= self->plan.wish;
}

bool chain_plan_lets_go(const struct forwarder *self, uint64_t reached)
{
    int staying = 0;
    for (int i = 0; i < self->view.count; i++) {
        const struct wire_chain_member *member = &self->view.members[i];
        staying += member->replica < self->plan.wish && member->whole &&
                   (reached >> member->replica & 1) != 0 && !forwarder_is_replaced(self, member);
    }
    return chain_plan_is_surplus(self) && staying == self->plan.wish;
}
