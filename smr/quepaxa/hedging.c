/* Hedging: a follower proposes when the leader is late, without an election. That is safe at any
 * moment, so a wrong suspicion costs only some round trips, and the delays can be short.
 *
 * A client that waits sends a *hedged* copy of its call to a follower (client/core/core_hedge.c). The
 * follower *probes*: it runs a barrier, and the leader's answer says that it leads. If that answer
 * comes within a grace after the quorum, the follower refuses the write. So a group that is merely
 * busy keeps its leader. Otherwise the follower proposes the write, and *bids*: it proposes in
 * enough further slots to become the leader. An *urgent* write does not wait for the probe.
 *
 * A proposer leads once it has won WIRE_QUEPAXA_SLOTS slots in a row. Its ballot is the last of
 * these slots. It leads until it hears a higher ballot, or as many slots in a row go to others. Two
 * leaders at once are safe. */
#include "smr/quepaxa/proposer_state.h"

enum { BID_SLOTS = 3 * WIRE_QUEPAXA_SLOTS };
#define SLOWNESS_MAX WIRE_SECOND /* a quorum that took longer was away, not slow */

/* --- probes ----------------------------------------------------------------------------------- */

void hedging_suspect(struct quepaxa *self)
{
    if (self->probe.barrier != 0 || self->bid_slots > 0)
        return;
    self->probe.barrier = self->barrier.number + 1;
    self->probe.has_own_answer = false;
}

static void end_probe(struct quepaxa *self)
{
    self->probe.barrier = 0;
    self->probe.deadline = WIRE_NEVER;
}

void hedging_refuse(struct quepaxa *self, struct smr_out *out)
{
    end_probe(self);
    proposer_refuse_all(&self->base, &self->probe.writes, WIRE_STATUS_NOT_LEADER, out);
}

void hedging_receive_call(struct quepaxa *self, wire_time now, const struct wire_message *m,
                          struct smr_out *out)
{
    struct proposer *base = &self->base;
    bool reads = m->type == WIRE_MESSAGE_READ;
    const struct smr_call call = {.tag = reads ? m->read.tag : m->submit.tag,
                                  .since = now,
                                  .body = m->payload,
                                  .frees = !reads && m->submit.frees};
    bool is_urgent = !reads && (m->submit.hedge & WIRE_CALL_URGENT) != 0;
    assert(!self->leads);
    base->counters.hedged_calls++;
    smr_calls_push(reads                              ? &base->reads
                   : is_urgent || self->bid_slots > 0 ? &base->submits
                                                      : &self->probe.writes,
                   &call);
    if (!quepaxa_may_bid(self) || smr_lag_gives_way(&base->lag)) {
        reads_drop(base, out);
        hedging_refuse(self, out);
    } else {
        hedging_suspect(self);
    }
}

/* A follower also stands back for the bid of a lower seat. */
void hedging_note_answer(struct quepaxa *self, const struct wire_message *m, struct smr_out *out)
{
    const struct wire_highest_body *said = &m->highest;
    wire_replica own = self->base.self.replica;
    bool is_fresh = self->probe.barrier != 0 && said->number >= self->probe.barrier &&
                    said->number <= self->barrier.number;
    bool leads = !ballot_is_none(said->leads) && !ballot_less(said->leads, self->leader);
    if (m->sender.replica == own) {
        self->probe.commit = (wire_time)said->commit;
        self->probe.has_own_answer |= is_fresh;
    } else if (is_fresh && (leads || (said->bids && m->sender.replica < own))) {
        hedging_refuse(self, out);
    }
}

/* Returns 1 for the first replica after the leader whose process runs, 2 for the next, and so on. */
static wire_time rank(const struct proposer *base)
{
    wire_time count = 1;
    for (wire_replica i = base->leader.replica % base->replica_count; i != base->self.replica;
         i = (wire_replica)((i + 1) % base->replica_count))
        count += (base->refusing >> i & 1) == 0 && i != base->leader.replica;
    return count;
}

/* The leader gets more time where the quorum was slow, too, and where its recorder may be in a long
 * commit. Followers take turns, since competing bids rarely win enough slots in a row. */
void hedging_note_quorum(struct quepaxa *self, wire_time now)
{
    struct probe *probe = &self->probe;
    wire_time slowness = wire_time_min(now - self->barrier.began + probe->commit, SLOWNESS_MAX);
    wire_time grace = self->base.timing.grace + 2 * slowness;
    if (probe->barrier != 0 && probe->barrier <= self->barrier.number &&
        probe->deadline == WIRE_NEVER)
        probe->deadline = now + grace * rank(&self->base);
}

/* A replica whose own recorder is silent, too, would be no better leader. */
void hedging_end_grace(struct quepaxa *self, struct smr_out *out)
{
    if (self->probe.has_own_answer)
        hedging_bid(self);
    else
        hedging_refuse(self, out);
}

/* --- bids and leadership ---------------------------------------------------------------------- */

static void take_waiting_writes(struct quepaxa *self)
{
    end_probe(self);
    smr_calls_move(&self->probe.writes, &self->base.submits);
}

void hedging_bid(struct quepaxa *self)
{
    assert(!self->leads);
    take_waiting_writes(self);
    self->base.counters.bids++;
    self->bid_slots = BID_SLOTS;
    self->losses = 0;
    if (self->barrier.highest > self->base.fill)
        self->base.fill = self->barrier.highest;
}

/* Of competing bids only that of the lowest seat goes on. */
void hedging_note_loss(struct quepaxa *self, wire_slot slot, wire_replica winner)
{
    const struct proposer *base = &self->base;
    bool is_leader = !ballot_is_none(base->leader) && winner == base->leader.replica;
    if (slot > base->fill && winner < base->self.replica && !is_leader)
        self->bid_slots = 0;
    self->losses++;
}

/* The API keeps the hedged calls that it has handed on. */
static void lead(struct quepaxa *self, wire_time now, struct smr_out *out)
{
    struct proposer *base = &self->base;
    if (base->state == PROPOSER_ASKING)
        proposer_become_following(base, now, out);
    base->ballot = (struct wire_ballot){.round = base->chosen, .replica = base->self.replica};
    base->electorate = base->known;
    self->leads = true;
    self->bid_slots = 0;
    self->log_since = now;
    take_waiting_writes(self);
    barrier_set_opening(self, base->chosen + 1 - self->wins);
    leading_take_office(base, now);
    window_tell_recorders(self, out);
    proposer_tell_api(base, now, true, out);
    leading_heartbeat(base, now, out);
}

void hedging_count_wins(struct quepaxa *self, wire_time now, struct smr_out *out)
{
    struct proposer *base = &self->base;
    if (!self->leads && self->wins >= WIRE_QUEPAXA_SLOTS && base->chosen > base->leader.round &&
        quepaxa_may_bid(self))
        lead(self, now, out);
    if (base->state == PROPOSER_LEADING && base->chosen >= self->last_won + WIRE_QUEPAXA_SLOTS) {
        proposer_give_up(base, now, WIRE_LOSS_BALLOT, out);
        hedging_watch_leader(self, now, out);
    }
}

/* In both cases the API has answered all its calls, and their clients go to the next leader. A
 * replica that has stepped down must win anew, or it would lead again with its next slot. */
void hedging_watch_leader(struct quepaxa *self, wire_time now, struct smr_out *out)
{
    struct proposer *base = &self->base;
    bool has_stepped_down = self->leads && base->state < PROPOSER_LEADING;
    if (has_stepped_down || (!self->leads && ballot_less(self->leader, base->leader))) {
        self->leads = false;
        self->epoch++;
        self->wins = self->bid_slots = 0;
        base->fill = 0;
        hedging_refuse(self, out);
        proposer_refuse_all(base, &base->submits, WIRE_STATUS_NOT_LEADER, out);
    }
    self->leader = base->leader;
    if (!self->leads && evidence_holds(base, now) && !ballot_equal(self->probe.dead, base->dead)) {
        self->probe.dead = base->dead;
        hedging_suspect(self);
    }
}
