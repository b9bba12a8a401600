/* Reconfiguration (Lamport, Malkhi and Zhou, "Vertical Paxos", PODC 2009), with the managers' log
 * as the master. An *electorate* is a configuration: the seats that vote.
 *
 * The managers number the electorates of a group, and a ballot belongs to one of them. The group's
 * own log says nothing about them. Seats that do not vote follow the log like the others, and their
 * answers do not count.
 *
 *   chosen    A majority of the voters of the ballot's electorate has accepted. The same majority
 *             counts for leases and reads.
 *   elected   A majority of these voters has promised. So has a majority of the voters before,
 *             unless the candidate knew before its first question that its electorate is settled.
 *   settled   A majority of the voters holds the opening batch of one of their leaders, and all
 *             slots before it. The next change begins no sooner.
 *   disks     A vote counts only from a disk that is as new as the electorate names. If an only
 *             voter's disk is newer, it has forgotten its votes (smr/keeper/only_voter.c). Then a
 *             majority of all seats must have promised beside it.
 *
 * Why no value is forgotten. Let a value be chosen in electorate k, and a later ballot be elected.
 * If that ballot is of k too, both majorities share a seat. If it is of k + 1 and asked the voters
 * before, they do as well. Else k + 1 was settled before the first question. Then a majority of k
 * had promised a ballot of k + 1, so k chose nothing since; all that it chose lies before that
 * ballot's opening batch, and a majority of k + 1 holds it. For higher numbers repeat the step.
 *
 * Why no two leaders serve. A lease binds a majority of the voters, and the next ballot, in their
 * electorate or as the first of the next, needs a majority of the same voters.
 *
 * plan.c leads a group through a change; tests/unit/smr/electorate_model.c tries every order. */
#include "smr/proposer/proposer_state.h"

static bool is_majority_of(unsigned bits, uint8_t voters)
{
    return proposer_count_bits(bits & proposer_seat_bits(voters)) >= smr_quorum(voters);
}

bool electorate_elects(const struct wire_electorate *electorate, unsigned bits)
{
    return is_majority_of(bits, electorate->voters) &&
           (electorate->before == 0 || is_majority_of(bits, electorate->before));
}

bool electorate_lost_only_voter(const struct proposer *self,
                                const struct wire_electorate *electorate)
{
    return self->self.group != WIRE_GROUP_MANAGERS &&
           wire_electorate_lost_only_voter(electorate, self->peers.known[0].named);
}

bool electorate_has_witnesses(const struct wire_electorate *electorate, unsigned bits)
{
    return is_majority_of(bits & ~1U, wire_electorate_seats(electorate));
}

bool electorate_is_quorum(const struct proposer *self, const struct wire_electorate *electorate,
                          unsigned bits)
{
    return electorate_elects(electorate, bits) && (!electorate_lost_only_voter(self, electorate) ||
                                                   electorate_has_witnesses(electorate, bits));
}

bool electorate_is_alone(const struct proposer *self)
{
    return self->electorate.voters == 1 && self->self.replica == 0;
}

void electorate_count_seats(struct proposer *self)
{
    bool campaigns = self->state != PROPOSER_FOLLOWING && self->state < PROPOSER_LEADING;
    const uint8_t needed[] = {wire_electorate_seats(&self->known), self->electorate.voters,
                              campaigns ? self->electorate.before : 0, self->plan.seats,
                              (uint8_t)(self->self.replica + 1)};
    self->replica_count = 0;
    for (size_t i = 0; i < sizeof needed; i++) {
        if (needed[i] > self->replica_count)
            self->replica_count = needed[i];
    }
}

/* --- ballots ---------------------------------------------------------------------------------- */

/* Ignores a round of an electorate that is not known here yet: it will be seen again later. */
void electorate_see_round(struct proposer *self, uint64_t round)
{
    uint64_t number = wire_electorate_of_round(round);
    if (number == self->known.number && round > self->round_seen)
        self->round_seen = round;
    if (number + 1 == self->known.number && round > self->round_before)
        self->round_before = round;
}

uint64_t electorate_next_round(const struct proposer *self)
{
    return (self->electorate.number == self->known.number ? self->round_seen : self->round_before) +
           1;
}

/* The new seats may have vanished just after the change began. Every other attempt is then made in
 * the electorate before, which fails once a majority has promised a ballot of the new one. */
static bool falls_back(const struct proposer *self)
{
    return self->self.replica < self->known.before &&
           wire_electorate_of_round(self->ballot.round) == self->known.number &&
           wire_electorate_of_round(self->own_promised) < self->known.number;
}

/* Until a change is settled, a departing seat may be a candidate, too: in Raft it may have the only
 * log that can win. */
bool electorate_stand(struct proposer *self)
{
    assert(self->state == PROPOSER_FOLLOWING); /* a ballot keeps its electorate */
    if (self->self.replica >= wire_electorate_seats(&self->known))
        return false;
    self->electorate = self->known;
    if (falls_back(self)) {
        self->counters.fall_backs++;
        self->electorate.number--;
        self->electorate.voters = self->known.before;
        self->electorate.before = 0;
    }
    return true;
}

bool electorate_counts(const struct proposer *self, const struct wire_message *m)
{
    return m->type == WIRE_MESSAGE_HEARD || m->type == WIRE_MESSAGE_ELECTORATE ||
           wire_electorate_of_stamp(m->sender.stamp) >= self->electorate.number;
}

/* --- news ------------------------------------------------------------------------------------- */

void electorate_send(struct proposer *self, wire_replica to, const struct wire_electorate *record,
                     bool asks, struct smr_out *out)
{
    struct wire_message *m =
        proposer_send(self, out, WIRE_MESSAGE_ELECTORATE, WIRE_ROLE_ACCEPTOR, to);
    m->electorate.known = *record;
    m->electorate.asks = asks;
}

static void begin_rounds(struct proposer *self, uint32_t number)
{
    assert(number > self->known.number);
    uint64_t first = number * WIRE_ELECTORATE_ROUNDS;
    bool is_next = number == self->known.number + 1;
    self->round_before = is_next ? self->round_seen : first - WIRE_ELECTORATE_ROUNDS;
    self->round_seen = first;
}

void electorate_take(struct proposer *self, wire_time now, const struct wire_electorate *record,
                     struct smr_out *out)
{
    uint32_t stamp = wire_electorate_stamp(record);
    if (record->voters == 0 || (self->attached && stamp <= self->self.stamp))
        return;
    if (record->number > self->known.number)
        begin_rounds(self, record->number);
    self->known = *record;
    self->self.stamp = stamp;
    births_name(self, now, record->disks, out);
    bool is_over = self->electorate.number + (record->before != 0) < record->number;
    if (self->state < PROPOSER_LEADING ? self->electorate.number < record->number : is_over)
        proposer_give_up(self, now, WIRE_LOSS_ELECTORATE, out);
    if (self->state == PROPOSER_FOLLOWING)
        self->electorate = *record;
    electorate_count_seats(self);
    plan_hurry(self, now);
}

void electorate_receive_told(struct proposer *self, wire_time now, const struct wire_message *m,
                             struct smr_out *out)
{
    struct proposer_acceptor *acceptor = &self->acceptors[m->sender.replica];
    uint32_t stamp = wire_electorate_stamp(&m->electorate.known);
    acceptor->versed_start = m->sender.start;
    if (stamp > acceptor->stamp)
        acceptor->stamp = stamp;
    if (stamp < self->self.stamp)
        electorate_send(self, m->sender.replica, &self->known, false, out);
    else if (stamp > self->self.stamp && m->sender.replica != self->self.replica)
        electorate_send(self, self->self.replica, &m->electorate.known, false, out);
    else if (stamp > self->self.stamp)
        electorate_take(self, now, &m->electorate.known, out);
}
