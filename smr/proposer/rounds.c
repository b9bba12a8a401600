/* Two optimisations of the leader: batching calls, and skipping its own vote. Neither affects what
 * is chosen: to the protocol in leading.c each looks like a slow message. */
#include "smr/proposer/proposer_state.h"
#include "wire/log/batch.h"

enum { EAGER_TIME_HEARTBEATS = 10 }; /* at most */
enum { COUNTED_COMMANDS_MAX = 16 };  /* in a larger batch a few PLAIN commands matter little */
#define OWN_VOTE_SLACK (1 * WIRE_MS) /* commit times vary by this much anyway */

/* --- gathering calls -------------------------------------------------------------------------- */

/* Returns when the waiting calls should begin a round. 0: at once; WIRE_NEVER: not before a round
 * in flight is chosen.
 *
 * Calls that arrive during a round share the next one. But sequential clients return one by one
 * after their answers. If a round began with the first of them, the clients would split into two
 * groups that alternate, in rounds half as full. So a round waits for as many calls as the last one
 * had, for at most `gather`.
 *
 * While rounds are small, no call waits longer than `gather`, however slow links and disks are:
 * several small rounds may be in flight. At most two large rounds are, and the second begins when
 * it is about as large as the first. More and smaller rounds would cost processor time, which is
 * scarce with many clients. */
static wire_time round_due(const struct proposer *self)
{
    size_t flight = self->flight_bytes;
    size_t waiting = self->submits.bytes;
    if (flight >= self->flow.window)
        return WIRE_NEVER;
    if (smr_calls_fill_batch(&self->submits))
        return 0;
    if (self->rounds == 0)
        return self->submits.count >= self->tricks.expected ? 0 : self->tricks.expected_until;
    if (flight + waiting > (size_t)WIRE_SMALL_ROUNDS_BYTES)
        return self->rounds < WIRE_LARGE_ROUNDS_MAX &&
                       waiting + (size_t)WIRE_ROUND_SLACK_BYTES >= flight
                   ? 0
                   : WIRE_NEVER;
    wire_time since = self->submits.calls[self->submits.first].since;
    return self->rounds < WIRE_ROUNDS_MAX ? since + self->timing.gather : WIRE_NEVER;
}

/* A node orders a PLAIN command by itself, such as the END of a transaction, so no call follows its
 * answer. */
uint32_t rounds_count_callers(const struct proposal *p)
{
    if (p->commands == 0 || p->commands > COUNTED_COMMANDS_MAX)
        return p->commands;
    uint32_t callers = p->commands;
    struct wire_command command;
    for (struct wire_batch rest = wire_batch_open(buf_span(p->batch));
         wire_batch_next(&rest, &command);)
        callers -= command.kind == WIRE_CALL_PLAIN;
    return callers;
}

bool rounds_may_begin(struct proposer *self, wire_time now)
{
    assert(self->submits.count > 0);
    wire_time due = round_due(self);
    self->tricks.gather_due = due > now ? due : WIRE_NEVER;
    return due <= now;
}

/* --- the own log, fed later ------------------------------------------------------------------- */

/* Returns true if the own acceptor was not asked for its vote (rounds_hold_own_back). */
static bool is_held_back(const struct proposer *self, const struct proposal *p)
{
    return p->sent_at[self->self.replica] == 0;
}

/* No call waits for these messages. So the own acceptor is not woken for each, and writes many
 * slots in one commit beside the round that is in flight. */
static struct wire_message *tell_own_log(struct proposer *self, struct smr_out *out,
                                         enum wire_type type)
{
    return smr_out_send(out, SMR_SEND_LAZY, &self->self, type, WIRE_ROLE_ACCEPTOR,
                        self->self.replica);
}

/* Sends the own acceptor a chosen value. If the message is lost, the acceptor asks a peer for the
 * slot. */
static void hand_to_own(struct proposer *self, const struct proposal *p, struct smr_out *out)
{
    assert(p->chosen);
    struct wire_message *m = tell_own_log(self, out, WIRE_MESSAGE_HAND);
    m->hand.ballot = self->ballot;
    m->hand.slot = p->slot;
    m->hand.entry = p->entry;
    m->payload = buf_ref(p->batch);
    self->counters.handed_slots++;
}

/* An acceptor that was asked for its vote has the value already. It only needs the chosen bar,
 * which rounds_settle sends. */
void rounds_feed_own_log(struct proposer *self, const struct proposal *p, struct smr_out *out)
{
    assert(p->slot == self->chosen);
    self->tricks.bar_moved = !is_held_back(self, p);
    if (self->tricks.bar_moved)
        return;
    hand_to_own(self, p, out);
    self->tricks.eager_time = 0; /* the others were in time */
}

static void tell_bar(struct proposer *self, struct smr_out *out)
{
    struct wire_message *m = tell_own_log(self, out, WIRE_MESSAGE_CHOOSE);
    m->choose.ballot = self->ballot;
    m->choose.chosen = self->chosen;
    self->tricks.bar_moved = false;
}

/* --- the own vote, held back ------------------------------------------------------------------ */

/* Asks the own acceptor to vote for every slot in flight that was held back. */
static void ask_own_vote(struct proposer *self, wire_time now, struct smr_out *out)
{
    for (wire_slot slot = self->chosen + 1; slot < self->next; slot++) {
        struct proposal *p = proposer_place(self, slot);
        if (is_held_back(self, p) && p->batch != NULL)
            leading_send_accept(self, now, p, self->self.replica, out);
    }
    self->tricks.own_due = WIRE_NEVER;
}

/* A leader need not vote: with r >= 3 the others are a majority. That saves it a commit and the
 * wake-ups around it, but the round then waits for one more follower. Several calls share that
 * cost, so the leader holds its vote back only in a round of one call.
 *
 * The leader votes after all if the others form no majority in time, or if one of them takes more
 * than twice as long as the rest. It then votes eagerly for a period, which doubles each time the
 * others are late again. So a hiccup costs little, and a slow or dead peer little more. */
bool rounds_hold_own_back(struct proposer *self, wire_time now, const struct proposal *p,
                          struct smr_out *out)
{
    if (self->electorate.voters == 1 || self->timing.own_vote == 0 || p->commands > 1 ||
        self->avoided != 0 || now < self->tricks.eager_until) {
        if (self->tricks.own_due != WIRE_NEVER)
            ask_own_vote(self, now, out); /* Raft gives no vote behind a gap */
        return false;
    }
    if (self->tricks.own_due == WIRE_NEVER)
        self->tricks.own_due = now + self->timing.own_vote;
    return true;
}

/* If the slot lacks only one vote, the followers get as much time again as they have taken so
 * far. */
void rounds_note_vote(struct proposer *self, wire_time now, const struct proposal *p)
{
    assert(!p->chosen);
    if (!is_held_back(self, p) || !proposer_is_majority(self, p->votes | 1U << self->self.replica))
        return;
    wire_time took = now - p->proposed_at;
    self->tricks.own_due =
        wire_time_min(self->tricks.own_due, now + wire_time_max(took, OWN_VOTE_SLACK));
}

/* Call it after slots were chosen: the oldest slot that is still held back sets the deadline. */
static void renew_own_due(struct proposer *self)
{
    self->tricks.own_due = WIRE_NEVER;
    for (wire_slot slot = self->chosen + 1; slot < self->next; slot++) {
        const struct proposal *p = proposer_place(self, slot);
        if (is_held_back(self, p)) {
            self->tricks.own_due = p->proposed_at + self->timing.own_vote;
            return;
        }
    }
}

/* Begins a period of eager voting, because the followers were late. */
static void be_eager(struct proposer *self, wire_time now)
{
    struct round_tricks *tricks = &self->tricks;
    self->counters.own_votes_late++;
    tricks->eager_time = wire_time_min(wire_time_max(2 * tricks->eager_time, self->timing.own_vote),
                                       EAGER_TIME_HEARTBEATS * self->timing.heartbeat);
    tricks->eager_until = now + tricks->eager_time;
}

/* --- the steps of the leader ------------------------------------------------------------------ */

void rounds_begin(struct proposer *self, wire_time now)
{
    smr_flow_begin(&self->flow);
    self->tricks =
        (struct round_tricks){.gather_due = WIRE_NEVER, .own_due = WIRE_NEVER, .eager_until = now};
}

void rounds_note_chosen(struct proposer *self, wire_time now, uint32_t answered)
{
    smr_flow_note_chosen(&self->flow, now, self->chosen, SMR_FLOW_DELAY);
    if (answered > 0) {
        self->tricks.expected = answered + (uint32_t)self->submits.count;
        self->tricks.expected_until = now + self->timing.gather;
    }
    if (self->tricks.own_due != WIRE_NEVER)
        renew_own_due(self);
}

void rounds_settle(struct proposer *self, struct smr_out *out)
{
    self->tricks.gather_due = WIRE_NEVER; /* unless rounds_may_begin lets calls wait on */
    if (self->tricks.bar_moved)
        tell_bar(self, out);
}

wire_time rounds_deadline(const struct proposer *self)
{
    return wire_time_min(self->tricks.own_due, self->tricks.gather_due);
}

void rounds_wake(struct proposer *self, wire_time now, struct smr_out *out)
{
    if (now >= self->tricks.own_due) {
        ask_own_vote(self, now, out);
        be_eager(self, now);
    }
    if (now >= self->tricks.gather_due)
        self->tricks.gather_due = WIRE_NEVER; /* the round begins when this step settles */
}
