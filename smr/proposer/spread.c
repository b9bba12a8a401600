/* Follower reads (--reads spread), by read index and lease (Ongaro's thesis, 6.4).
 *
 * A replica asks the leader once for all reads that wait there. The leader answers with its chosen
 * bar, as for a read of its own, and with the time for which its lease lets that answer be used.
 * Once the follower has applied that far, it reads its own state. Its API sends only answers that
 * are ready before that time is over.
 *
 * Why that is current: the bar covers every write that was answered before the question. While the
 * lease holds there is no later leader, so no later write is missing, and the answer shows none
 * that the next leader's own applier may not show yet. Hence the API looks at the clock after the
 * state was read.
 *
 * The state here may be ahead of the bar, and of the leader's own applier. So a leader that is
 * asked goes by its bar for its own reads as well: its API must not take the shortcut to the
 * applier (reads_tell_lease). Otherwise a client could read a write at a follower, and then miss it
 * at the leader.
 *
 * The time that the leader has lent to followers must be over before it releases its lease
 * (handover.c). A group's only voter lends nothing to seats without a vote: after a restart it
 * waits for no lease. */
#include "smr/proposer/proposer_state.h"

/* After a failed question, a follower redirects its clients for this long: the leader's program may
 * not know the question, or may lend no time. */
#define REST (10 * WIRE_SECOND)

/* Returns how long a follower may use an answer: long enough for slow links and disks, and short
 * enough not to delay a hand-over. */
static wire_time time_to_lend(const struct proposer *self)
{
    return self->timing.ask / 2;
}

/* --- a follower ------------------------------------------------------------------------------- */

bool spread_reads_here(const struct proposer *self, wire_time now)
{
    return self->spreads && self->state == PROPOSER_FOLLOWING && self->fit && !self->leaving &&
           now >= self->spread_rest && !ballot_is_none(self->leader) &&
           self->leader.replica != self->self.replica && !evidence_holds(self, now) &&
           !smr_lag_gives_way(&self->lag);
}

void spread_ask(struct proposer *self, wire_time now, struct smr_out *out)
{
    assert(self->state == PROPOSER_FOLLOWING && self->spreads);
    assert(self->read_round != 0 || self->confirming.count == 0); /* one question at a time */
    if (self->read_round != 0 || self->reads.count == 0)
        return;
    smr_calls_move(&self->reads, &self->confirming);
    self->read_round = ++self->spread_round;
    self->spread_asked = now;
    self->spread_deadline = now + self->timing.resend;
    self->counters.index_asks++;
    struct wire_message *m =
        proposer_send(self, out, WIRE_MESSAGE_INDEX_ASK, WIRE_ROLE_ACCEPTOR, self->self.replica);
    m->index_ask.ballot = self->leader;
    m->index_ask.round = self->read_round;
}

void spread_stop(struct proposer *self, struct smr_out *out)
{
    self->spread_deadline = WIRE_NEVER;
    reads_drop(self, out);
}

void spread_give_up(struct proposer *self, wire_time now, struct smr_out *out)
{
    self->spread_rest = now + REST;
    proposer_tell_api(self, now, true, out);
    spread_stop(self, out);
}

void spread_receive_tell(struct proposer *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out)
{
    if (m->sender.replica != self->self.replica || self->state != PROPOSER_FOLLOWING ||
        self->read_round == 0 || m->index_tell.round != self->read_round ||
        !ballot_equal(m->index_tell.ballot, self->leader)) {
        self->counters.stale_votes++;
        return;
    }
    if (m->index_tell.lent == 0 || m->index_tell.lent > (uint64_t)SMR_LEASE_MAX) {
        spread_give_up(self, now, out);
        return;
    }
    wire_time until = self->spread_asked + (wire_time)m->index_tell.lent;
    self->read_round = 0;
    self->spread_deadline = WIRE_NEVER;
    while (self->confirming.count > 0) {
        self->counters.spread_reads++;
        reads_release(self, now, smr_calls_pop(&self->confirming), m->index_tell.chosen, until,
                      out);
    }
}

/* --- the leader ------------------------------------------------------------------------------- */

void spread_receive_ask(struct proposer *self, const struct wire_message *m)
{
    if (self->state != PROPOSER_LEADING || !ballot_equal(m->index_ask.ballot, self->ballot))
        self->counters.stale_votes++;
    else
        self->acceptors[m->sender.replica].index_round = m->index_ask.round;
}

static void tell(struct proposer *self, wire_replica to, wire_time lent, struct smr_out *out)
{
    assert(self->acceptors[to].index_round != 0);
    assert(lent == 0 ||
           self->chosen >= self->opening_slot); /* the bar covers all earlier leaders */
    struct wire_message *m =
        proposer_send(self, out, WIRE_MESSAGE_INDEX_TELL, WIRE_ROLE_ACCEPTOR, to);
    m->index_tell.ballot = self->ballot;
    m->index_tell.round = self->acceptors[to].index_round;
    m->index_tell.chosen = self->chosen;
    m->index_tell.lent = (uint64_t)smr_lease_held(lent); /* its clock may be slower than this one */
    self->acceptors[to].index_round = 0;
}

void spread_answer(struct proposer *self, wire_time now, struct smr_out *out)
{
    assert(self->state >= PROPOSER_LEADING);
    bool may_lend = self->spreads && !electorate_is_alone(self);
    wire_time left = may_lend ? reads_lease_end(self) - now : 0;
    bool lends =
        left > 0 && self->chosen >= self->opening_slot && self->hand.step < HAND_OVER_DRAINING;
    if (may_lend && !lends)
        return; /* this leader or the next one will answer soon */
    if (left > time_to_lend(self))
        left = time_to_lend(self);
    for (wire_replica i = 0; i < self->replica_count; i++) {
        if (self->acceptors[i].index_round == 0)
            continue;
        tell(self, i, left, out);
        if (now + left > self->lent_until)
            self->lent_until = now + left;
    }
}
