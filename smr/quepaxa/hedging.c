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
#define CALM (4 * WIRE_SECOND)   /* without a new leader: then the grace is halved again */
enum { UNREST_MAX = 5 };         /* times that the grace is doubled */
/* After a lost bid even urgent writes wait for a probe for so long. While the leader is dead, all
 * followers get such writes. */
#define RIVAL_TIME (4 * WIRE_SECOND)

/* --- probes ----------------------------------------------------------------------------------- */

void hedging_suspect(struct quepaxa *self, bool follows_timeout)
{
    if (self->probe.barrier != 0 || self->bid_slots > 0)
        return;
    self->probe.barrier = self->barrier.number + 1;
    self->probe.follows_timeout = follows_timeout;
    self->probe.has_own_answer = self->probe.has_leaders_answer = false;
    self->probe.misses_leader = self->probe.peer_hears_leader = false;
}

/* The question has no ballot, unlike that of a campaign. */
void hedging_ask_about_leader(struct quepaxa *self, struct smr_out *out)
{
    struct proposer *base = &self->base;
    for (wire_replica i = 0; i < base->replica_count; i++)
        proposer_send(base, out, WIRE_MESSAGE_ASK, WIRE_ROLE_ACCEPTOR, i)->ask.ballot.replica =
            base->self.replica;
}

void hedging_note_asked(struct quepaxa *self, const struct wire_message *m)
{
    bool hears = m->asked.verdict == WIRE_VERDICT_LEADER_LIVES;
    if (m->sender.replica == self->base.self.replica)
        self->probe.misses_leader = !hears;
    else
        self->probe.peer_hears_leader |= hears;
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
    const struct smr_call call = smr_call_of(m, now);
    bool is_urgent =
        !reads && (m->submit.hedge & WIRE_CALL_URGENT) != 0 && now >= self->urgent_after;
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
        hedging_suspect(self, false);
    }
}

/* A follower also stands back for a bid that is under way. */
void hedging_note_answer(struct quepaxa *self, const struct wire_message *m, struct smr_out *out)
{
    const struct wire_highest_body *said = &m->highest;
    wire_replica own = self->base.self.replica;
    bool is_fresh = self->probe.barrier != 0 && said->number >= self->probe.barrier &&
                    said->number <= self->barrier.number;
    bool leads = !ballot_is_none(said->leads) && !ballot_less(said->leads, self->leader);
    self->probe.has_leaders_answer |= is_fresh && m->sender.replica == self->leader.replica;
    if (m->sender.replica == own) {
        self->probe.commit = (wire_time)said->commit;
        self->probe.has_own_answer |= is_fresh;
    } else if (is_fresh && (leads || said->bids)) {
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

/* Large messages can delay each leader's answer beyond the grace, and no transaction survives a
 * change of leader. So each change that soon follows another doubles the grace. */
static void note_new_leader(struct quepaxa *self, wire_time now)
{
    wire_time since = wire_time_max(self->calm_at, now);
    self->calm_at = wire_time_min(since, now + UNREST_MAX * CALM) + CALM;
}

static wire_time least_grace(const struct quepaxa *self, wire_time now)
{
    bool is_calm = now >= self->calm_at || evidence_holds(&self->base, now);
    wire_time doublings = is_calm ? 0 : (self->calm_at - now - 1) / CALM;
    return wire_time_min(self->base.timing.grace << doublings, SLOWNESS_MAX);
}

/* The leader gets more time where the quorum was slow, too, and where its recorder may be in a long
 * commit. Followers take turns, since competing bids rarely win enough slots in a row.
 *
 * After an election timeout the leader is late at any distance. Long turns would then only let the
 * followers' random timeouts run into each other. */
void hedging_note_quorum(struct quepaxa *self, wire_time now)
{
    struct probe *probe = &self->probe;
    wire_time slowness = wire_time_min(now - self->barrier.began + probe->commit, SLOWNESS_MAX);
    wire_time grace = least_grace(self, now) + 2 * slowness;
    const struct smr_timing *timing = &self->base.timing;
    if (probe->follows_timeout) /* the least grace has one round trip, and so has the slowness */
        grace -= timing->far + 2 * wire_time_min(slowness, timing->far);
    if (probe->barrier != 0 && probe->barrier <= self->barrier.number &&
        probe->deadline == WIRE_NEVER)
        probe->deadline = now + grace * rank(&self->base);
}

/* A grace can last for seconds, in which a replica whose turn came earlier may begin its bid. */
void hedging_ask_again(struct quepaxa *self, struct smr_out *out)
{
    struct proposer *base = &self->base;
    for (wire_replica i = 0; i < base->replica_count && self->probe.deadline != WIRE_NEVER; i++)
        proposer_send(base, out, WIRE_MESSAGE_BARRIER, WIRE_ROLE_ACCEPTOR, i)->barrier.number =
            self->barrier.number;
}

/* A replica whose own recorder is silent, too, would be no better leader. Nor would one that alone
 * misses the leader's heartbeats: their link is cut, and the two would depose each other in turn. */
void hedging_end_grace(struct quepaxa *self, struct smr_out *out)
{
    bool is_cut_off = self->probe.misses_leader && self->probe.peer_hears_leader;
    if (self->probe.has_own_answer && !is_cut_off)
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
    if (self->probe.barrier == 0) /* as in a hand-over */
        self->probe.has_leaders_answer = false;
    take_waiting_writes(self);
    self->base.counters.bids++;
    self->bid_slots = BID_SLOTS;
    self->losses = self->rival_wins = 0;
    if (self->barrier.highest > self->base.fill)
        self->base.fill = self->barrier.highest;
    self->bid_after = self->base.fill;
}

/* Returns true if the winner of that slot is proposing now. A leader that has died may have left a
 * window of proposals which the bid's barrier did not find. One that has answered the probe is a
 * follower like any other. */
static bool is_rival(const struct quepaxa *self, wire_slot slot, wire_replica winner)
{
    struct wire_ballot leader = self->base.leader;
    if (winner == WIRE_NO_REPLICA || winner == self->base.self.replica)
        return false;
    if (ballot_is_none(leader) || winner != leader.replica)
        return slot > self->bid_after;
    wire_slot left = self->probe.has_leaders_answer ? 0 : WIRE_QUEPAXA_SLOTS;
    return self->bid_slots > 0 && slot > self->bid_after + left;
}

/* Of competing bids only that of the lowest seat goes on, unless another one has won enough slots to
 * lead. The losers refuse their writes, too: a slot that these won would end the winner's run. */
void hedging_note_loss(struct quepaxa *self, wire_time now, wire_slot slot, wire_replica winner,
                       struct smr_out *out)
{
    struct proposer *base = &self->base;
    self->losses++;
    self->rival_wins = winner == self->rival ? self->rival_wins : 0;
    self->rival = winner;
    if (self->leads || !is_rival(self, slot, winner))
        return;
    if (++self->rival_wins < WIRE_QUEPAXA_SLOTS && winner > base->self.replica)
        return;
    self->bid_slots = 0;
    self->urgent_after = now + RIVAL_TIME;
    base->fill = 0;
    proposer_refuse_all(base, &base->submits, WIRE_STATUS_NOT_LEADER, out);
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
    if (ballot_less(self->leader, base->leader))
        note_new_leader(self, now);
    self->leader = base->leader;
    if (!self->leads && evidence_holds(base, now) && !ballot_equal(self->probe.dead, base->dead)) {
        self->probe.dead = base->dead;
        hedging_suspect(self, false);
    }
}
