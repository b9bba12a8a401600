/* The steps of a reconfiguration: the leader takes its group to the number of replicas that the
 * operator ordered. It asks the managers for their plan once a second, by way of its courier, and
 * then:
 *
 *   1. It serves the new seats like any follower, until all that are to vote have caught up.
 *   2. BEGIN: the managers log the next electorate.
 *   3. It hands over into that electorate (handover.c): to itself, unless its seat is to go.
 *   4. SETTLE: a majority of the new voters holds the opening batch.
 *   5. RETIRE: a majority of them has the settled electorate on its disks, and one of them leads.
 *      Only now may other seats be switched off; before, a candidate might still ask them.
 *
 * Each step follows from the plan and from what acceptors say, so any leader goes on where another
 * one stopped. electorate.c says why this is safe.
 *
 * The managers change likewise. Their leader asks its own log, by way of its API. */
#include "smr/proposer/proposer_state.h"

#include "smr/plan.h"

#define ASK_EVERY (1 * WIRE_SECOND)     /* while nothing changes */
#define FOUNDER_REST (10 * WIRE_SECOND) /* between two attempts to hand over to a founder */

static bool is_changing(const struct proposer *self)
{
    return self->known.before != 0 || self->plan.wish != self->known.voters ||
           self->plan.seats != self->known.voters;
}

/* Returns true if the managers' plan is about the electorate that this replica knows. */
static bool is_current(const struct proposer *self)
{
    return self->plan.wish != 0 &&
           wire_electorate_stamp(&self->plan.electorate) == self->self.stamp;
}

/* Returns true if the seat's process is of a version that knows electorates. */
static bool is_versed(const struct proposer *self, wire_replica seat)
{
    uint64_t start = self->acceptors[seat].versed_start;
    return start != 0 && start == self->peers.known[seat].start;
}

/* Returns true if the seat is up, able to vote and lead, and close behind the leader. */
static bool has_caught_up(const struct proposer *self, wire_time now, wire_replica seat)
{
    const struct proposer_acceptor *acceptor = &self->acceptors[seat];
    return now - acceptor->acked < self->timing.step_down && acceptor->ready && acceptor->keeps_up;
}

/* --- the steps -------------------------------------------------------------------------------- */

static bool may_begin(const struct proposer *self, wire_time now)
{
    bool may = self->plan.wish != self->known.voters;
    for (wire_replica i = 0; i < self->plan.wish; i++)
        may = may && has_caught_up(self, now, i) && is_versed(self, i);
    return may;
}

static bool may_settle(const struct proposer *self)
{
    unsigned holding = 0;
    for (wire_replica i = 0; i < self->replica_count; i++)
        holding |= (unsigned)(self->acceptors[i].held >= self->opening_slot) << i;
    return proposer_is_majority(self, holding);
}

static bool may_retire(const struct proposer *self)
{
    unsigned told = 0;
    for (wire_replica i = 0; i < self->replica_count; i++)
        told |= (unsigned)(self->acceptors[i].stamp >= self->self.stamp) << i;
    return self->self.replica < self->known.voters && proposer_is_majority(self, told);
}

/* Returns WIRE_ELECTORATE_ASK if no step is due. */
static enum wire_electorate_op next_step(const struct proposer *self, wire_time now)
{
    if (self->state != PROPOSER_LEADING || self->chosen < self->opening_slot || !is_current(self) ||
        self->electorate.number != self->known.number)
        return WIRE_ELECTORATE_ASK;
    if (self->known.before != 0)
        return may_settle(self) ? WIRE_ELECTORATE_SETTLE : WIRE_ELECTORATE_ASK;
    if (self->plan.seats > self->known.voters && self->plan.seats > self->plan.wish)
        return may_retire(self) ? WIRE_ELECTORATE_RETIRE : WIRE_ELECTORATE_ASK;
    return may_begin(self, now) ? WIRE_ELECTORATE_BEGIN : WIRE_ELECTORATE_ASK;
}

static struct wire_electorate next_electorate(const struct proposer *self)
{
    assert(self->known.before == 0); /* one change at a time */
    struct wire_electorate next = {
        .number = self->known.number + 1, .voters = self->plan.wish, .before = self->known.voters};
    births_list(self, next.disks);
    return next;
}

static void consult(struct proposer *self, enum wire_electorate_op op, struct smr_out *out)
{
    enum wire_role way =
        self->self.group == WIRE_GROUP_MANAGERS ? WIRE_ROLE_API : WIRE_ROLE_COURIER;
    struct wire_message *m =
        proposer_send(self, out, WIRE_MESSAGE_CONSULT, way, self->self.replica);
    m->consult.op = (uint8_t)op;
    m->consult.about = op == WIRE_ELECTORATE_BEGIN ? next_electorate(self) : self->known;
    if (op == WIRE_ELECTORATE_SETTLE) /* manager/electorates.h and own_group.h say why */
        births_list(self, m->consult.about.disks);
}

/* An acceptor reports its progress only when it accepts a slot, and there may be no writes. */
static void order_empty_batch(struct proposer *self)
{
    if (self->rounds == 0 && self->fill < self->next)
        self->fill = self->next;
}

/* --- handing over ----------------------------------------------------------------------------- */

unsigned plan_versed_bits(const struct proposer *self)
{
    unsigned bits = 0;
    for (wire_replica i = 0; i < self->replica_count; i++)
        bits |= (unsigned)(wire_electorate_of_stamp(self->acceptors[i].stamp) >= self->known.number)
                << i;
    return bits;
}

static bool must_hand_over(const struct proposer *self, wire_time now)
{
    unsigned fit = 0;
    bool is_out = self->known.before == 0 && self->self.replica >= self->known.voters;
    for (wire_replica i = 0; i < self->replica_count; i++)
        fit |= (unsigned)has_caught_up(self, now, i) << i;
    return (self->electorate.number < self->known.number || is_out) &&
           electorate_elects(&self->known, fit & plan_versed_bits(self));
}

/* Released clients find a leader only among the seats that the group was founded with. */
static void return_to_founder(struct proposer *self, wire_time now, struct smr_out *out)
{
    if (self->self.replica < self->plan.founders || self->preferred < self->known.voters ||
        now < self->founder_after)
        return;
    for (wire_replica i = 0; i < self->plan.founders && i < self->known.voters; i++) {
        if (!has_caught_up(self, now, i))
            continue;
        self->counters.returns_to_founders++;
        self->founder_after = now + FOUNDER_REST;
        hand_over_to(self, now, i, out);
        return;
    }
}

void plan_watch(struct proposer *self, wire_time now, struct smr_out *out)
{
    if (!self->is_elastic || self->hand.step != HAND_OVER_NONE || self->chosen < self->opening_slot)
        return;
    if (must_hand_over(self, now))
        hand_over_for_electorate(self, now, out);
    else if (self->known.before == 0)
        return_to_founder(self, now, out);
    else if (self->electorate.number == self->known.number && !may_settle(self))
        order_empty_batch(self);
}

/* --- the managers ----------------------------------------------------------------------------- */

void plan_hurry(struct proposer *self, wire_time now)
{
    if (self->is_elastic)
        self->consult_at = now;
}

/* Besides the leader, followers ask during an unsettled change, and so does a seat without a vote:
 * the plan tells it whether it is still needed. */
void plan_wake(struct proposer *self, wire_time now, struct smr_out *out)
{
    bool leads = self->state == PROPOSER_LEADING;
    bool works = leads && self->plan.wish != 0 && is_changing(self);
    self->consult_at = now + (works ? self->timing.resend : ASK_EVERY);
    for (wire_replica i = 0; works && i < self->replica_count; i++)
        electorate_send(self, i, &self->known, true, out);
    if (leads || self->known.before != 0 || self->self.replica >= self->known.voters)
        consult(self, next_step(self, now), out);
}

void plan_receive(struct proposer *self, const struct wire_message *m, struct smr_out *out)
{
    const struct wire_plan_body *told = &m->plan;
    uint32_t stamp = wire_electorate_stamp(&told->newest);
    if (stamp < wire_electorate_stamp(&self->plan.electorate))
        return;
    smr_plan_take(&self->plan, told, self->self.replica, out);
    electorate_count_seats(self);
    if (stamp > self->self.stamp)
        electorate_send(self, self->self.replica, &told->newest, false, out);
}
