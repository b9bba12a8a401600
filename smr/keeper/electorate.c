/* Reconfiguration at an acceptor (Vertical Paxos; smr/proposer/electorate.c has the paper and the
 * rules).
 *
 * The keeper stores the newest electorate that it hears of. Only once that is durable does it obey
 * the electorate and sign messages with its stamp, the configuration's version. Two replicas whose
 * stamps differ tell each other what they know, so the record spreads with heartbeats and
 * questions, without the managers.
 *
 * A program of commit c9a539e signs with no stamp. So it gets no answer in a ballot above
 * electorate 0, where it would count the wrong majority. */
#include "smr/keeper/keeper_state.h"

#include <inttypes.h>
#include "wire/base/figures.h"

static uint32_t stored_stamp(const struct keeper *self)
{
    return wire_electorate_stamp(&self->hard.electorate);
}

bool keeper_is_alone(const struct keeper *self)
{
    return self->replica_count == 1 && self->self.replica == 0;
}

static void send_record(const struct keeper *self, enum wire_role to, wire_replica replica,
                        struct smr_out *out)
{
    struct wire_message *m =
        smr_out_send(out, SMR_SEND, &self->self, WIRE_MESSAGE_ELECTORATE, to, replica);
    m->electorate.known = self->electorate;
}

void electorate_tell_proposer(const struct keeper *self, wire_replica replica, struct smr_out *out)
{
    send_record(self, WIRE_ROLE_PROPOSER, replica, out);
}

void electorate_tell_api(const struct keeper *self, struct smr_out *out)
{
    if (self->hard.electorate.voters != 0)
        send_record(self, WIRE_ROLE_API, self->self.replica, out);
}

/* --- taking effect ---------------------------------------------------------------------------- */

static void act_by_record(struct keeper *self)
{
    assert(self->hard.electorate.voters != 0);
    self->electorate = self->hard.electorate;
    self->self.stamp = self->learner.stamp = stored_stamp(self);
    self->replica_count = wire_electorate_seats(&self->electorate);
    self->teacher %= self->replica_count;
}

void electorate_load(struct keeper *self, struct smr_out *out)
{
    if (self->hard.electorate.voters != 0)
        act_by_record(self);
    electorate_tell_api(self, out);
}

static void say_change(const struct keeper *self, struct smr_out *out)
{
    const struct wire_electorate *now = &self->electorate;
    if (now->before != 0)
        smr_out_say(out, false, "electorate %" PRIu32 ": the group changes from %u to %u replicas",
                    now->number, now->before, now->voters);
    else
        smr_out_say(out, false, "electorate %" PRIu32 ": the group has %u replica%s%s", now->number,
                    now->voters, now->voters == 1 ? "" : "s",
                    self->self.replica < now->voters ? "" : ", and this is none of them");
}

void electorate_durable(struct keeper *self, wire_time now, struct smr_out *out)
{
    if (stored_stamp(self) == self->self.stamp)
        return;
    if (wire_electorate_seats(&self->hard.electorate) != self->replica_count)
        self->seats_changed_at = now;
    act_by_record(self);
    bool takes_own_birth = self->self.group == WIRE_GROUP_MANAGERS && !self->hard.admitted;
    if (self->electorate.disks[self->self.replica] > self->self.birth.generation &&
        !takes_own_birth)
        smr_peers_die_replaced(out);
    self->progress_at = now;
    self->counters.electorates++;
    say_change(self, out);
    birth_ask_anew(self, now);
    keeper_tell_proposer(self, now, out);
    electorate_tell_api(self, out);
}

/* --- spreading -------------------------------------------------------------------------------- */

/* The managers may end a chain's change to one replica just as that one loses its state. Once its
 * directory says "alone", it could only stop. Until then it fetches the state from a former member. */
static bool needs_former_members(const struct keeper *self, const struct wire_electorate *told)
{
    return !self->protocol->disks_vote && wire_electorate_seats(told) == 1 &&
           self->self.replica == 0 && (self->stateless || !self->applier_attached);
}

void electorate_receive(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    const struct wire_electorate *told = &m->electorate.known;
    uint32_t stamp = wire_electorate_stamp(told);
    bool is_from_proposer = m->sender.role == WIRE_ROLE_PROPOSER;
    if (!self->is_elastic) {
        self->counters.senseless_messages++;
    } else if (stamp > stored_stamp(self) && !needs_former_members(self, told)) {
        self->hard.electorate = *told;
        keeper_put_state(self, out);
        /* The answer also makes the commit urgent. */
        struct wire_message *n = smr_out_send(
            out, SMR_SEND_DURABLE, &self->self, WIRE_MESSAGE_ELECTORATE, WIRE_ROLE_PROPOSER,
            is_from_proposer ? m->sender.replica : self->self.replica);
        n->electorate.known = *told;
    } else if (is_from_proposer && (m->electorate.asks || stamp < self->self.stamp)) {
        send_record(self, WIRE_ROLE_PROPOSER, m->sender.replica, out);
    }
}

/* --- the gate --------------------------------------------------------------------------------- */

/* Returns the message's ballot; none if the message asks this acceptor for no vote, lease or
 * slot. */
static struct wire_ballot ballot_of(const struct wire_message *m)
{
    switch (m->type) {
    case WIRE_MESSAGE_ASK:
        return m->ask.ballot;
    case WIRE_MESSAGE_ASK_VOTE:
        return m->ask_vote.ballot;
    case WIRE_MESSAGE_PREPARE:
        return m->prepare.ballot;
    case WIRE_MESSAGE_REQUEST_VOTE:
        return m->request_vote.ballot;
    case WIRE_MESSAGE_ACCEPT:
        return m->accept.ballot;
    case WIRE_MESSAGE_APPEND:
        return m->append.ballot;
    case WIRE_MESSAGE_HEARTBEAT:
        return m->heartbeat.ballot;
    default:
        return (struct wire_ballot){0};
    }
}

bool electorate_admits(struct keeper *self, wire_time now, const struct wire_message *m,
                       struct smr_out *out)
{
    struct wire_ballot ballot = ballot_of(m);
    if (!self->is_elastic || !self->protocol->disks_vote || ballot_is_none(ballot))
        return true;
    bool has_value = m->type == WIRE_MESSAGE_ACCEPT || m->type == WIRE_MESSAGE_APPEND;
    if (m->sender.stamp != self->self.stamp && !has_value)
        send_record(self, WIRE_ROLE_PROPOSER, m->sender.replica, out);
    if (self->protocol->has_no_elections)
        return true;
    uint64_t number = wire_electorate_of_round(ballot.round);
    uint64_t oldest = self->electorate.number - (self->electorate.before != 0);
    bool is_known = number <= self->electorate.number;
    bool is_signed = number <= wire_electorate_of_stamp(m->sender.stamp);
    /* No proposer listens to a manager's disk that has no birth yet, so it must ask the keepers. */
    if (!is_known)
        birth_ask_anew(self, now);
    self->counters.foreign_ballots += !is_known || !is_signed || number < oldest;
    return is_known && is_signed && number >= oldest;
}

/* A new disk that knows an older electorate would ask the wrong seats, or too few. That of a
 * manager also waits to hear that a change is settled, and no proposer listens to it yet. */
bool electorate_admits_birth(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    bool is_current = !self->protocol->disks_vote ||
                      wire_electorate_of_stamp(m->sender.stamp) >= self->electorate.number;
    bool waits = self->self.group == WIRE_GROUP_MANAGERS && m->sender.stamp < self->self.stamp;
    if (!is_current || waits)
        send_record(self, WIRE_ROLE_LEARNER, m->sender.replica, out);
    return is_current;
}

void electorate_figures(const struct keeper *self, wire_time now, struct wire_writer *out)
{
    if (!self->is_elastic)
        return;
    wire_figure_number(out, "acceptor.electorate", self->electorate.number);
    wire_figure_number(out, "acceptor.voters", self->electorate.voters);
    wire_figure_number(out, "acceptor.voters_before", self->electorate.before);
    if (self->seats_changed_at != 0)
        wire_figure_number(out, "acceptor.seats_age_ms",
                           (uint64_t)((now - self->seats_changed_at) / WIRE_MS));
}
