/* Where the log of the peers does not reach back to what is wanted here (smr/snapshot/snapshot.h): when a snapshot
 * is fetched, what passes between its receiver and its sender, and what an installed one does to the log. */
#include "smr/keeper/keeper_state.h"

#include <inttypes.h>

#define COMPLAIN_EVERY (30 * WIRE_SECOND) /* of what nobody can repair */

wire_slot learner_wanted(const struct keeper *self)
{
    return self->damaged != 0 ? self->damaged : self->hard.chosen + 1;
}

/* --- wanting one ------------------------------------------------------------------------------------- */

/* A new disk relies on no peer until a majority has answered it as voters. Until then the files that it has set aside may
 * hold the last copy of a write. */
static struct wire_electorate voters_to_rely_on(const struct keeper *self)
{
    return self->votes || self->adopted ? self->electorate : (struct wire_electorate){0};
}

static void send_fetch(struct keeper *self, wire_slot from, struct smr_out *out)
{
    struct wire_message *m = smr_out_tell(out, &self->self, WIRE_MESSAGE_FETCH, WIRE_ROLE_CHECKPOINTER);
    m->fetch.from = from;
    m->fetch.leader = ballot_is_none(self->leader) ? WIRE_NO_REPLICA : self->leader.replica;
    m->fetch.heard = self->bar_heard;
    m->fetch.held = self->held_there;
    m->fetch.seats = self->replica_count;
    m->fetch.known = voters_to_rely_on(self);
    m->fetch.keeps_state = self->hard.cut == 0; /* its log would only make the same state again */
    self->fetching = from != 0;
}

/* Damaged here, and each peer was asked twice: none has it, in its log or in a snapshot, that could answer. */
static void complain(struct keeper *self, wire_time now, struct smr_out *out)
{
    if (self->damaged == 0 || self->asked_in_vain < 2u * self->replica_count ||
        (self->complained != 0 && now - self->complained < COMPLAIN_EVERY))
        return;
    self->complained = now;
    smr_out_warn(out, "slot %" PRIu64 " of the log is damaged and no peer that answers has it: this replica "
                 "neither leads nor promises until one does; start the other replicas, and if all run, "
                 "save the data with madkv-admin salvage",
                 self->damaged);
}

void learner_note_cut(struct keeper *self, wire_replica peer, wire_slot cut)
{
    if (cut < learner_wanted(self))
        return;
    if (self->cut_least < learner_wanted(self))
        self->cut_at = 0; /* said of slots that are no longer wanted */
    if (self->cut_at == 0 || cut < self->cut_least)
        self->cut_least = cut;
    self->cut_at |= 1u << peer;
}

/* The own proposer hands over what is chosen, so the state may have what its log lacks. Then the log can go on
 * behind it, once it is durable. */
static void send_save(struct keeper *self, wire_slot slot, struct smr_out *out)
{
    struct wire_message *m = smr_out_tell(out, &self->self, WIRE_MESSAGE_SAVE, WIRE_ROLE_APPLIER);
    m->save.slot = slot;
}

/* Peers may keep tails of different lengths, so each is asked for the slot first; and an older snapshot
 * than that of the longest tail would lead to nothing but another one. */
void learner_note_asked(struct keeper *self, wire_time now, struct smr_out *out)
{
    wire_slot from = self->stateless ? self->hard.cut : 0;
    /* What is wanted may have moved on, past all that there is: nobody has cut that, or could have a snapshot. */
    if (self->cut_at != 0 && self->cut_least >= learner_wanted(self) &&
        self->asked_in_vain + 1 >= self->replica_count)
        from = self->cut_least; /* behind the own cut */
    if (from != 0 && from <= self->applied) {
        send_save(self, from, out);
    } else if (from != 0) {
        if (!self->fetching) {
            self->counters.fetches_wanted++;
            self->held_there = 0;
        }
        send_fetch(self, from, out);
    } else {
        complain(self, now, out);
    }
    self->asked_in_vain++;
}

void learner_note_helped(struct keeper *self, struct smr_out *out)
{
    self->progress_at = self->now;
    self->asked_in_vain = 0;
    self->cut_at = 0;
    if (self->fetching && !self->stateless)
        send_fetch(self, 0, out);
}

/* --- the own state is lost ----------------------------------------------------------------------------- */

/* This replica votes on, since its log and what it promised are whole, and hands on what its log has. But it
 * can answer nothing, so it does not lead. */
void learner_note_stateless(struct keeper *self, wire_time now, bool stateless,
                            struct smr_out *out)
{
    if (stateless == self->stateless)
        return;
    self->stateless = stateless;
    if (stateless) {
        self->counters.states_lost++;
        smr_events_add_number(&self->events, now, SMR_EVENT_STATELESS, self->hard.cut);
        smr_out_warn(out, "the state here is older than the log, which begins behind slot %" PRIu64
                     ": it is fetched from the other replicas; meanwhile this one votes and does not lead",
                     self->hard.cut);
    } else {
        smr_events_add_number(&self->events, now, SMR_EVENT_STATE_BACK, self->saved);
        self->fetching = false;
    }
    self->learn_deadline = WIRE_NEVER;
    keeper_tell_proposer(self, now, out);
    learner_ask_if_wanting(self, now, out);
}

/* --- what passes through ------------------------------------------------------------------------------ */

void learner_relay_ask(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    wire_replica peer = m->snapshot_ask.peer;
    assert(peer < self->peers.replica_count && peer != self->self.replica);
    if (!compare_trusts(self, peer))
        return;
    struct wire_message *n = smr_out_send(out, SMR_SEND, &self->learner, WIRE_MESSAGE_SNAPSHOT_ASK,
                                          WIRE_ROLE_STREAMER, peer);
    n->snapshot_ask = m->snapshot_ask;
    n->payload = buf_ref(m->payload);
}

/* The last piece lets the checkpointer install the peer's state, so the mark of a copy is stored before that piece passes.
 * A fetch that ends sooner has copied nothing. */
void learner_relay_answer(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    if (m->sender.role != WIRE_ROLE_STREAMER || m->sender.replica == self->self.replica) {
        self->counters.senseless_messages++;
        return;
    }
    if (m->type == WIRE_MESSAGE_SNAPSHOT && m->snapshot.image && m->snapshot.last) {
        if (!self->fetching)
            return; /* it is late, or the checkpointer has missed that the fetch is over */
        compare_note_copy(self, self->applied);
    }
    struct wire_message *n = smr_out_tell(out, &self->self, m->type, WIRE_ROLE_CHECKPOINTER);
    if (m->type == WIRE_MESSAGE_SNAPSHOT) {
        n->snapshot = m->snapshot;
        n->snapshot.peer = m->sender.replica;
        n->payload = buf_ref(m->payload);
    } else {
        n->snapshot_denied = m->snapshot_denied;
        n->snapshot_denied.peer = m->sender.replica;
    }
}

void learner_receive_streaming(struct keeper *self, wire_time now, const struct wire_message *m)
{
    self->held = m->streaming.slot;
    self->held_until = now + WIRE_HOLD_MS * WIRE_MS;
    self->held_for = m->streaming.peer;
    self->held_bytes = self->checkpointing.hold_bytes;
    if (m->streaming.bytes > self->held_bytes)
        self->held_bytes = m->streaming.bytes;
}

/* --- having one --------------------------------------------------------------------------------------- */

/* All slots up to it are chosen, since a state that they led to is durable here. This log may hold other
 * values for them, of ballots that lost, or none: so it is cut as far, in the same commit, and every
 * promise says so from then on. What was promised stays as it is. */
void learner_jump(struct keeper *self, wire_time now, wire_slot slot, struct smr_out *out)
{
    assert(slot > self->hard.cut && slot == self->saved);
    self->counters.jumps++;
    compare_note_copy(self, slot - 1);
    self->handed_from = 0;
    self->hard.cut = slot;
    if (slot > self->hard.chosen)
        self->hard.chosen = slot;
    if (slot > self->highest)
        self->highest = slot;
    if (slot > self->bar_heard)
        self->bar_heard = slot;
    if (self->damaged <= slot)
        self->damaged = 0;
    self->asked_in_vain = self->cut_at = 0;
    self->fetching = false;
    smr_out_cut(out, slot);
    keeper_put_state(self, out);
    keeper_tell_proposer(self, now, out);
}
