/* An acceptor's answers to candidates, shared by all protocols with elections. The protocol decides
 * whether a candidate gets the vote. */
#include "smr/keeper/keeper_state.h"

void vote_answer_ask(struct keeper *self, const struct wire_message *m, struct wire_ballot ballot,
                     enum wire_verdict verdict, struct smr_out *out)
{
    assert(self->votes);
    struct wire_message *n = keeper_answer(self, out, SMR_SEND, WIRE_MESSAGE_ASKED, m);
    n->asked.ballot = ballot;
    n->asked.verdict = (uint8_t)verdict;
    n->asked.promised = self->hard.promised;
    n->asked.chosen = self->hard.chosen;
    n->asked.births = birth_generations(self);
}

void vote_give(struct keeper *self, wire_time now, struct wire_ballot ballot, struct smr_out *out)
{
    assert(self->votes);
    assert(!ballot_less(ballot, self->hard.promised));
    if (!ballot_less(self->hard.promised, ballot))
        return; /* asked again */
    self->counters.promises++;
    self->candidate_heard = now;
    keeper_promise(self, ballot, out);
    if (ballot.replica != self->self.replica)
        keeper_tell_proposer(self, now, out);
}

void vote_with_log(struct keeper *self, wire_time now, const struct wire_message *m,
                   struct smr_out *out)
{
    struct wire_ballot ballot = m->prepare.ballot;
    wire_slot from = m->prepare.from;
    bool damaged;
    wire_slot through = keeper_list(self, from, self->highest, false, &damaged, out);
    if (damaged) { /* a promise must report every vote, also a damaged one */
        if (keeper_is_alone(self))
            smr_out_die(out, WIRE_DAMAGED,
                        "the last records of the log are damaged and there is no peer to repair "
                        "them from: restore the directory from a copy");
        return;
    }
    vote_give(self, now, ballot, out);
    struct wire_message *n = keeper_answer(self, out, SMR_SEND_DURABLE, WIRE_MESSAGE_PROMISE, m);
    n->promise.ballot = ballot;
    n->promise.from = from;
    n->promise.through = through;
    n->promise.last = through >= self->highest;
    n->promise.chosen = self->hard.chosen;
    n->promise.cut = self->hard.cut;
    n->promise.births = birth_generations(self);
    n->payload = wire_writer_take(&self->scratch);
}
