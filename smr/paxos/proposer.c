/* What a MultiPaxos proposer says to acceptors, and what their answers mean. */
#include "smr/paxos/proposer.h"

#include "smr/proposer/proposer_state.h"

static void ask(struct proposer *self, wire_replica to, struct smr_out *out)
{
    assert(self->state == PROPOSER_ASKING);
    struct wire_message *m = proposer_send(self, out, WIRE_MESSAGE_ASK, WIRE_ROLE_ACCEPTOR, to);
    m->ask.ballot = self->ballot;
    m->ask.chosen = self->own_chosen;
}

/* Phase 1a. */
static void prepare(struct proposer *self, wire_replica to, struct smr_out *out)
{
    assert(self->state == PROPOSER_CLAIMING || self->state == PROPOSER_PREPARING);
    assert(self->ballot.replica == self->self.replica);
    struct wire_message *m = proposer_send(self, out, WIRE_MESSAGE_PREPARE, WIRE_ROLE_ACCEPTOR, to);
    m->prepare.ballot = self->ballot;
    m->prepare.from = self->acceptors[to].prepare_next;
}

/* "Paxos Made Simple", 2.2, Phase 2a: of each slot the value with the highest ballot; one that is
 * known chosen needs no comparing. */
static void recover(struct proposer *self, const struct wire_entry *entry)
{
    assert(self->state == PROPOSER_CLAIMING || self->state == PROPOSER_PREPARING);
    assert(entry->slot >= self->base && entry->slot < self->next);
    struct proposal *p = proposer_place(self, entry->slot);
    bool better = p->batch == NULL || (entry->chosen && !p->reported_chosen) ||
                  (!p->reported_chosen && ballot_less(p->reported, entry->ballot));
    if (!better)
        return;
    buf_unref(&p->batch);
    p->batch = buf_copy(entry->batch);
    p->reported = entry->ballot;
    p->reported_chosen = entry->chosen;
}

/* Phase 2a. */
static void propose(struct proposer *self, const struct proposal *p, wire_replica to,
                    struct smr_out *out)
{
    assert(self->state >= PROPOSER_LEADING);
    assert(ballot_equal(p->entry,
                        self->ballot)); /* a value that is proposed again bears the new ballot */
    struct wire_message *m = proposer_send(self, out, WIRE_MESSAGE_ACCEPT, WIRE_ROLE_ACCEPTOR, to);
    m->accept.ballot = self->ballot;
    m->accept.slot = p->slot;
    m->accept.chosen = self->chosen;
    m->payload = buf_ref(p->batch);
}

/* A slot is chosen by its own votes, whatever is before it. */
static void count(struct proposer *self, struct proposal *p, wire_replica from)
{
    assert(self->state >= PROPOSER_LEADING);
    assert((p->votes >> from & 1) == 0);
    p->votes |= 1u << from;
    if (proposer_is_majority(self, p->votes))
        p->chosen = true;
}

static void receive(struct proposer *self, wire_time now, const struct wire_message *m,
                    struct smr_out *out)
{
    if (m->type != WIRE_MESSAGE_ACCEPTED) {
        self->counters.senseless_messages++;
        return;
    }
    struct proposer_vote vote = {.from = m->sender.replica,
                                 .ballot = m->accepted.ballot,
                                 .slot = m->accepted.slot,
                                 .chosen = m->accepted.chosen};
    leading_receive_vote(self, now, &vote, out);
}

/* Ballots are totally ordered, and whoever promised a higher one accepts nothing in this one. While
 * asking there is none yet; but once a rival has this round, a claim would take the next one and
 * depose that rival. */
static bool is_beaten(const struct proposer *self, struct wire_ballot by, bool leads)
{
    (void)leads;
    if (self->state == PROPOSER_ASKING)
        return by.replica != self->self.replica && by.round >= self->ballot.round;
    return ballot_less(self->ballot, by);
}

struct smr_role smr_paxos_proposer_new(const struct smr_config *config)
{
    static const struct proposer_protocol paxos = {
        .ask = ask,
        .campaign = election_claim,
        .request_vote = prepare,
        .recover = recover,
        .propose = propose,
        .count = count,
        .receive = receive,
        .is_beaten = is_beaten,
    };
    return smr_proposer_new(config, &paxos);
}
