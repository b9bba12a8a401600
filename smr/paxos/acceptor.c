/* Phase 1b and 2b of the paper, and heartbeats. Every answer that counts for anything names the births this
 * acceptor knows: see smr/keeper/birth.c. */
#include "smr/paxos/acceptor.h"

#include "smr/keeper/keeper_state.h"
#include "wire/log/batch.h"

/* Returns true if a candidate with that chosen bar should catch up first. One that needs slots which were cut here
 * could not count this acceptor's promise, and its campaign would only delay that of this replica. */
static bool is_behind(const struct keeper *self, wire_slot chosen)
{
    return self->hard.chosen > chosen + WIRE_WINDOW_SLOTS || (self->hard.cut > chosen && keeper_is_fit(self));
}

static void receive_ask(struct keeper *self, wire_time now, const struct wire_message *m,
                        struct smr_out *out)
{
    enum wire_verdict verdict = WIRE_VERDICT_YES;
    if (!ballot_less(self->hard.promised, m->ask.ballot) ||
        lease_candidate_lives(self, now, m->ask.ballot.replica))
        verdict = WIRE_VERDICT_PROMISED;
    else if (lease_forbids_campaign(self, now, m->ask.ballot.replica))
        verdict = WIRE_VERDICT_LEADER_LIVES;
    else if (m->sender.replica != self->self.replica && is_behind(self, m->ask.chosen))
        verdict = WIRE_VERDICT_BEHIND;
    vote_answer_ask(self, m, m->ask.ballot, verdict, out);
}

/* Phase 1b, a chunk of it: the same Prepare with a larger `from` gets the next one. What was accepted
 * below this ballot can no longer change, so the chunks are of one state. */
static void receive_prepare(struct keeper *self, wire_time now, const struct wire_message *m,
                            struct smr_out *out)
{
    assert(self->votes && m->prepare.ballot.replica == m->sender.replica);
    struct wire_ballot ballot = m->prepare.ballot;
    if (ballot_less(ballot, self->hard.promised)) {
        keeper_nack(self, m, ballot, 0, out);
        return;
    }
    if (lease_binds(self, now, ballot.replica)) {
        self->counters.leases_kept++;
        keeper_nack(self, m, ballot, 0, out); /* it asks again, and by then the lease may be over */
        return;
    }
    vote_with_log(self, now, m, out);
}

static void send_accepted(struct keeper *self, const struct wire_message *m,
                          struct smr_out *out)
{
    if (m->type != WIRE_MESSAGE_ACCEPT)
        return; /* HAND: nobody counts votes for it any more */
    struct wire_message *n = keeper_answer(self, out, SMR_SEND_DURABLE, WIRE_MESSAGE_ACCEPTED, m);
    n->accepted.ballot = m->accept.ballot;
    n->accepted.slot = m->accept.slot;
    n->accepted.chosen = self->hard.chosen;
    n->accepted.births = birth_generations(self);
}

/* Phase 2b. */
static void accept(struct keeper *self, const struct smr_log_entry *entry, const struct wire_message *m,
                   struct smr_out *out)
{
    assert(ballot_equal(entry->ballot, self->hard.promised));
    assert(entry->slot > self->hard.chosen);
    const struct smr_log_entry *have;
    enum wire_error error = keeper_slot(self, entry->slot, &have, out);
    if (error == WIRE_FAILED)
        return;
    bool same = error == WIRE_OK && wire_batch_checksum(buf_span(have->batch)) ==
                                        wire_batch_checksum(buf_span(entry->batch));
    if (error == WIRE_OK && (have->learned || ballot_equal(have->ballot, entry->ballot))) {
        /* One ballot proposes one value for a slot, and a chosen value is the only one. */
        if (!same) {
            self->counters.senseless_messages++;
            return;
        }
        self->counters.accepts_again++;
    } else {
        assert(error != WIRE_OK || ballot_less(have->ballot, entry->ballot));
        self->counters.accepts++;
        keeper_store(self, entry, out);
    }
    send_accepted(self, m, out);
}

/* A value for a slot comes in; all slots up to `chosen` are chosen. */
static void take_value(struct keeper *self, wire_time now, const struct smr_log_entry *entry, wire_slot chosen,
                       const struct wire_message *m, struct smr_out *out)
{
    assert(self->votes && entry->ballot.replica == m->sender.replica);
    struct wire_ballot ballot = entry->ballot;
    wire_slot slot = entry->slot;
    if (ballot_less(ballot, self->hard.promised)) {
        keeper_nack(self, m, ballot, slot, out);
        return;
    }
    keeper_hear_leader(self, now, ballot, out);
    if (slot <= self->hard.chosen) {
        /* Chosen here, so the value proposed again is the one this log has (2.1, P2). */
        self->counters.accepts_again++;
        send_accepted(self, m, out);
    } else if (slot > self->hard.chosen + WIRE_AHEAD_SLOTS || !keeper_has_place(self, slot)) {
        self->counters.accepts_ahead++;
        keeper_nack(self, m, ballot, slot, out);
    } else {
        if (ballot_less(self->hard.promised, ballot))
            keeper_promise(self, ballot, out); /* accepting a ballot is promising it */
        accept(self, entry, m, out);
    }
    learner_note_chosen(self, now, ballot, chosen, out);
}

static void receive_accept(struct keeper *self, wire_time now, const struct wire_message *m,
                           struct smr_out *out)
{
    struct smr_log_entry entry = {
        .slot = m->accept.slot, .ballot = m->accept.ballot, .batch = m->payload};
    take_value(self, now, &entry, m->accept.chosen, m, out);
}

static void receive_hand(struct keeper *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out)
{
    struct smr_log_entry entry = {.slot = m->hand.slot, .ballot = m->hand.ballot, .batch = m->payload};
    if (m->sender.replica == self->self.replica)
        take_value(self, now, &entry, entry.slot, m, out);
}

static void receive_from_proposer(struct keeper *self, wire_time now,
                                  const struct wire_message *m, struct smr_out *out)
{
    if (!self->votes) {
        birth_hear(self, now, m, out);
        return;
    }
    switch (m->type) {
    case WIRE_MESSAGE_ASK:
        receive_ask(self, now, m, out);
        break;
    case WIRE_MESSAGE_PREPARE:
        receive_prepare(self, now, m, out);
        break;
    case WIRE_MESSAGE_ACCEPT:
        receive_accept(self, now, m, out);
        break;
    case WIRE_MESSAGE_HAND:
        receive_hand(self, now, m, out);
        break;
    default:
        leader_receive(self, now, m, out);
    }
}

struct smr_role smr_acceptor_new(const struct smr_config *config, struct smr_log log)
{
    static const struct keeper_protocol paxos = {
        .receive = receive_from_proposer,
        .fits = leader_fits,
        .disks_vote = true,
        .hands_over = true,
    };
    return smr_keeper_new(config, log, &paxos);
}
