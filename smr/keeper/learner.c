/* What is chosen: bars from leaders, slots from peers, and the way to the applier.
 *
 * A follower takes a slot as chosen only if what it accepted there has the ballot of the leader that
 * says so; a value of another ballot may be one that lost. Then, and where it has nothing at all, it
 * asks a peer for the slot. */
#include "smr/keeper/keeper_state.h"

#include "wire/log/entry.h"

#define BEHIND_SLOTS (2 * WIRE_WINDOW_SLOTS) /* to be applied; more never are while a replica keeps up */

/* The applier says every second how far it is, even if that is no news, so this has to be shorter. It is in this
 * process, however far the other replicas are. */
#define FEED_PATIENCE (300 * WIRE_MS)

/* In whatever ballot: as it was heard last. */
static bool leads(const struct keeper *self, wire_replica replica)
{
    return !ballot_is_none(self->leader) && self->leader.replica == replica;
}

/* To apply takes longer than to learn, and both want the processor: so whoever catches up rests while its applier has
 * enough. But only for this share of `resend` before each question, for the log of a replica counts sooner than its
 * state. */
#define GIVES_WAY_SHARE 10

/* So many bytes that came twice show a link which is slower than the questions are repeated. */
#define DOUBLED_BYTES ((size_t)64 * 1024)
/* Each question also keeps a snapshot wanted (smr/snapshot/fetch.c), so they must not be rarer. */
#define SLACK_MAX (2 * WIRE_SECOND)

/* --- the chosen bar -------------------------------------------------------------------------------- */

/* handed: the own proposer, which says so, has handed it to the applier itself, which keeps it unless it is too far
 * behind. */
static void raise_bar(struct keeper *self, bool handed)
{
    assert(self->hard.chosen < self->highest); /* the log has what it calls chosen */
    self->hard.chosen++;
    self->state_dirty = true;
    if (!handed || self->hard.chosen > self->applied + WIRE_WINDOW_SLOTS / 2)
        self->handed_from = 0;
    else if (self->handed_from == 0)
        self->handed_from = self->hard.chosen;
}

/* Asks a peer for what is missing; the next question goes to the next one unless this one helps. At
 * most one question is open. */
static void ask(struct keeper *self, wire_time now, struct smr_out *out)
{
    wire_slot from = learner_wanted(self);
    self->gives_way = false;
    if (keeper_is_alone(self)) {
        if (self->damaged != 0)
            smr_out_die(out, WIRE_DAMAGED,
                        "a chosen record of the log is damaged and there is no peer to repair it "
                        "from: restore the directory from a copy");
        return;
    }
    if (self->teacher == self->self.replica)
        self->teacher = (wire_replica)((self->teacher + 1) % self->replica_count);
    learner_note_asked(self, now, out);
    struct wire_message *m = smr_out_send(out, SMR_SEND, &self->learner, WIRE_MESSAGE_LEARN,
                                          WIRE_ROLE_ACCEPTOR, self->teacher);
    m->learn.from = from;
    self->teacher = (wire_replica)((self->teacher + 1) % self->replica_count);
    self->counters.learn_asks++;
    self->learn_asked = now;
    self->learn_deadline = now + self->timing.resend + self->learn_slack;
}

/* Slots that are chosen for sure. */
static bool lacks_slots(const struct keeper *self)
{
    return self->bar_heard > self->hard.chosen || self->wanted > self->hard.chosen ||
           self->damaged != 0;
}

static bool wants_slots(const struct keeper *self)
{
    return (lacks_slots(self) || self->curious || self->stateless) && self->marks.doubt != WIRE_DOUBT_DIVERGED;
}

void learner_ask_if_wanting(struct keeper *self, wire_time now, struct smr_out *out)
{
    if (self->fetching && !wants_slots(self))
        learner_note_helped(self, out); /* the leader has brought the slots */
    if (wants_slots(self) && self->learn_deadline == WIRE_NEVER && self->replays_to == 0)
        ask(self, now, out);
}

static bool agrees(struct keeper *self, const struct smr_log_entry *entry, struct wire_ballot ballot,
                   struct smr_out *out)
{
    return self->protocol->agrees != NULL ? self->protocol->agrees(self, entry, ballot, out)
                                          : ballot_equal(entry->ballot, ballot);
}

void learner_note_chosen(struct keeper *self, wire_time now, struct wire_ballot ballot,
                         wire_slot bar, struct smr_out *out)
{
    bool handed = self->protocol->hands_over && ballot.replica == self->self.replica;
    self->curious = false;
    if (bar > self->bar_heard)
        self->bar_heard = bar;
    while (self->hard.chosen < bar) {
        const struct smr_log_entry *entry;
        enum wire_error error = keeper_slot(self, self->hard.chosen + 1, &entry, out);
        if (error != WIRE_OK || (!entry->learned && !agrees(self, entry, ballot, out))) {
            self->counters.gaps++;
            if (self->learn_deadline == WIRE_NEVER)
                self->teacher = ballot.replica; /* the likeliest to have it */
            learner_ask_if_wanting(self, now, out);
            break;
        }
        raise_bar(self, handed);
    }
}

void learner_receive_catch_up(struct keeper *self, wire_time now, const struct wire_message *m,
                              struct smr_out *out)
{
    if (m->sender.replica != self->self.replica)
        return;
    if (m->catch_up.upto > self->bar_heard)
        self->bar_heard = m->catch_up.upto;
    if (m->catch_up.peer < self->replica_count)
        self->teacher = m->catch_up.peer;
    learner_ask_if_wanting(self, now, out);
}

/* --- teaching and being taught ----------------------------------------------------------------------- */

/* Up to where this log is of no use to whoever wants slots from there on. A damaged record of a slot that
 * is in the own checkpoint is as good as cut: nobody else may know that the slot is chosen, and the
 * snapshot holds it. */
static wire_slot useless_upto(const struct keeper *self, wire_slot from, bool damaged)
{
    return damaged && from > self->hard.cut && from <= self->saved ? from : self->hard.cut;
}

void learner_receive_learn(struct keeper *self, wire_time now, const struct wire_message *m,
                           struct smr_out *out)
{
    wire_slot from = m->learn.from;
    bool damaged;
    if (from == 0) {
        self->counters.senseless_messages++;
        return;
    }
    keeper_hold_on(self, now, m->sender.replica, from);
    wire_slot through = keeper_list(self, from, self->hard.chosen, true, &damaged, out);
    if (through >= from)
        self->counters.taught_slots += through - from + 1;
    struct wire_message *n = smr_out_send(out, SMR_SEND, &self->self, WIRE_MESSAGE_LEARNED,
                                          WIRE_ROLE_LEARNER, m->sender.replica);
    n->learned.from = from;
    n->learned.chosen = self->hard.chosen;
    n->learned.cut = useless_upto(self, from, damaged && through < from);
    n->learned.held = keeper_held_percent(self, now);
    n->payload = wire_writer_take(&self->scratch);
}

/* Stores a chosen slot that a peer sent, if it is the one wanted next. */
static void learn_slot(struct keeper *self, wire_time now, const struct wire_entry *entry,
                       struct smr_out *out)
{
    bool repairs = self->damaged != 0 && entry->slot == self->damaged;
    if (!entry->chosen || (entry->slot != self->hard.chosen + 1 && !repairs) ||
        !keeper_has_place(self, entry->slot))
        return;
    if (entry->slot == 1 && (self->self.birth.generation > 1 || self->electorate.number > 0))
        compare_note_copy(self, 0); /* this disk had no part in the log's beginning */
    if (entry->slot == self->hard.chosen + 1 && self->protocol->make_way != NULL)
        self->protocol->make_way(self, entry, out);
    struct smr_log_entry learned = {.slot = entry->slot,
                                    .ballot = entry->ballot,
                                    .learned = true,
                                    .batch = buf_copy(entry->batch)};
    keeper_store(self, &learned, out);
    buf_unref(&learned.batch);
    self->counters.learned_slots++;
    if (repairs) {
        self->damaged = 0;
        keeper_tell_proposer(self, now, out);
    }
    if (entry->slot == self->hard.chosen + 1)
        raise_bar(self, false);
}

/* The log of a leader itself gets what is chosen a little later than those of the others, in company. */
static wire_time patience_with(const struct keeper *self, wire_replica peer)
{
    return leads(self, peer) && self->protocol->hands_over && self->timing.company > 0 ? self->timing.company
                                                                    : self->timing.resend;
}

/* Doubles the time that a question waits. Silence alone does not: the peer may be dead. */
static void back_off(struct keeper *self)
{
    self->learn_slack = wire_time_min(2 * self->learn_slack + self->timing.resend, SLACK_MAX);
}

void learner_receive_learned(struct keeper *self, wire_time now, const struct wire_message *m,
                             struct smr_out *out)
{
    struct span list = buf_span(m->payload);
    if (m->sender.role != WIRE_ROLE_ACCEPTOR ||
        wire_entries_check(list, m->learned.from) != WIRE_OK) {
        self->counters.senseless_messages++;
        return;
    }
    self->curious = false;
    bool sated = self->applier_attached && !self->stateless && self->fed < self->hard.chosen;
    wire_slot before = self->hard.chosen;
    wire_slot damaged_before = self->damaged;
    learner_note_cut(self, m->sender.replica, m->learned.cut);
    if (m->learned.held > 0 || m->sender.replica == self->held_by) {
        self->held_there = m->learned.held;
        self->held_by = m->sender.replica;
    }
    bool cut_there = m->learned.cut >= learner_wanted(self);
    struct wire_reader in = wire_reader_of(list);
    struct wire_entry entry;
    while (wire_entry_next(&in, &entry))
        learn_slot(self, now, &entry, out);
    if (m->learned.chosen > self->bar_heard)
        self->bar_heard = m->learned.chosen;
    bool helped = self->hard.chosen > before || self->damaged != damaged_before;
    if (helped)
        learner_note_helped(self, out);
    if (helped && 4 * (now - self->learn_asked) < self->timing.resend + self->learn_slack)
        self->learn_slack /= 2;
    if (!helped && list.size >= DOUBLED_BYTES) {
        back_off(self);
        return; /* the open question's answer may wait behind this one */
    }
    if (self->learn_deadline == WIRE_NEVER || (self->gives_way && !helped))
        return; /* the answer to a question that was given up */
    /* If it did not help, the next one is asked at the deadline; not at once, or two that lack the same
     * slot would chase each other. One that has cut the slot lacks nothing, so the round of asking all peers
     * before a snapshot is wanted takes no longer than their answers. */
    if (helped)
        self->teacher = m->sender.replica;
    bool wants = wants_slots(self);
    if (!wants)
        self->asked_in_vain = 0;
    bool goes_on = helped && lacks_slots(self);
    bool at_once = goes_on || (cut_there && self->asked_in_vain < self->replica_count);
    self->gives_way = goes_on && sated;
    if (self->gives_way)
        self->learn_deadline = now + self->timing.resend / GIVES_WAY_SHARE;
    else
        self->learn_deadline = at_once || !wants ? WIRE_NEVER : now + patience_with(self, m->sender.replica);
    learner_ask_if_wanting(self, now, out);
}

/* --- the way to the applier -------------------------------------------------------------------------- */

static wire_slot known_chosen(const struct keeper *self)
{
    return self->bar_heard > self->hard.chosen ? self->bar_heard : self->hard.chosen;
}

static void note_fed(struct keeper *self, wire_time now, size_t bytes)
{
    assert(self->fed < self->hard.chosen); /* the applier gets only what is chosen */
    assert(self->fed < self->applied + WIRE_FEED_SLOTS);
    self->fed++;
    self->fed_sizes[self->fed % WIRE_FEED_SLOTS] = (uint32_t)bytes;
    self->fed_bytes += bytes;
    if (self->feed_deadline == WIRE_NEVER)
        self->feed_deadline = now + FEED_PATIENCE;
}

/* The applier has the next slot from the own proposer, unless that was refused on the way: then the deadline
 * passes. */
static bool is_handed(const struct keeper *self)
{
    return self->handed_from != 0 && self->fed + 1 >= self->handed_from;
}

static void end_giving_way(struct keeper *self, wire_time now, struct smr_out *out)
{
    if (self->gives_way)
        self->learn_deadline = WIRE_NEVER;
    learner_ask_if_wanting(self, now, out);
}

void learner_feed(struct keeper *self, wire_time now, struct smr_out *out)
{
    /* Nobody waits for what a follower applies, but for other members of a chain, for who may succeed a leader
     * that has let go, and where followers answer reads. */
    bool awaited = self->reads_here || !self->protocol->hands_over || leads(self, self->self.replica) || !ballot_less(self->released, self->leader);
    enum smr_effect_kind how = awaited ? SMR_SEND : SMR_SEND_LAZY;
    if (self->stateless || (self->damaged == self->fed + 1 && self->learn_deadline != WIRE_NEVER))
        return; /* a peer is being asked for it */
    while (self->applier_attached && self->fed < self->hard.chosen &&
           self->fed < self->applied + WIRE_FEED_SLOTS && self->fed_bytes < WIRE_FEED_BYTES) {
        if (is_handed(self)) {
            note_fed(self, now, 0);
            continue;
        }
        const struct smr_log_entry *entry;
        enum wire_error error = keeper_slot(self, self->fed + 1, &entry, out);
        if (error != WIRE_OK) {
            /* Known chosen, and its record cannot be trusted: a peer has it. Perhaps no peer knows
             * yet that it is chosen; then another leader has to find out by proposing it again, so
             * this replica must not lead. */
            if (self->damaged != self->fed + 1)
                smr_events_add_number(&self->events, now, SMR_EVENT_DAMAGED, self->fed + 1);
            self->damaged = self->fed + 1;
            keeper_tell_proposer(self, now, out);
            end_giving_way(self, now, out);
            break;
        }
        struct wire_message *m = smr_out_send(out, how, &self->self, WIRE_MESSAGE_CHOSEN,
                                              WIRE_ROLE_APPLIER, self->self.replica);
        m->chosen.slot = self->fed + 1;
        m->chosen.made = (uint64_t)keeper_put_at(self, m->chosen.slot);
        m->chosen.behind = known_chosen(self) - m->chosen.slot > BEHIND_SLOTS;
        m->payload = buf_ref(entry->batch);
        note_fed(self, now, entry->batch->size);
    }
    if (self->gives_way && self->fed == self->hard.chosen)
        end_giving_way(self, now, out); /* the applier can take more */
}

void learner_receive_applied(struct keeper *self, wire_time now, const struct wire_message *m,
                             struct smr_out *out)
{
    wire_slot applied = m->applied.slot;
    assert(applied >= self->applied && m->applied.saved <= applied);
    if (applied < self->hard.cut && keeper_is_alone(self)) {
        smr_out_die(out, WIRE_DAMAGED,
                    "the state is older than the log, which is cut behind a newer one: restore the "
                    "whole directory from one copy");
        return;
    }
    bool attaches = !self->applier_attached;
    self->applier_attached = true;
    self->saved = m->applied.saved;
    /* What is applied, and even in a checkpoint, may be ahead of the bar here, for the own proposer is quicker to
     * tell the applier. It will tell this log too, or a peer will, so that need not be cut. */
    bool comes = self->checkpointing.keeps_all ||
                 (leads(self, self->self.replica) && self->cut_at == 0 && self->asked_in_vain < self->replica_count);
    if (comes && self->saved > self->hard.chosen)
        self->saved = self->hard.chosen;
    if (self->saved > self->hard.chosen || (self->damaged != 0 && self->saved >= self->damaged))
        learner_jump(self, now, self->saved, out);
    else if (self->saved > self->put_chosen)
        keeper_put_state(self, out); /* else a restart could not tell what its own log has, and would cut it
                                          (as it may where the power goes before the next commit) */
    learner_note_stateless(self, now, applied < self->hard.cut, out);
    if (attaches) {
        self->fed = self->applied = applied;
        if (self->protocol->counts_what_is_held)
            keeper_tell_proposer(self, now, out);
    }
    for (wire_slot slot = self->applied + 1; slot <= applied && slot <= self->fed; slot++)
        self->fed_bytes -= self->fed_sizes[slot % WIRE_FEED_SLOTS];
    self->applied = applied;
    if (self->fed < applied)
        self->fed = applied;
    self->feed_deadline = self->fed == applied ? WIRE_NEVER : now + FEED_PATIENCE;
}

void learner_wake(struct keeper *self, wire_time now, struct smr_out *out)
{
    if (now >= self->feed_deadline) {
        /* Some of it was refused on the way: again from what is applied for sure. */
        self->counters.refed_slots += self->fed - self->applied;
        self->fed = self->applied;
        self->fed_bytes = 0;
        self->handed_from = 0;
        self->feed_deadline = WIRE_NEVER;
        learner_feed(self, now, out);
    }
    if (now >= self->curious_at) {
        self->curious_at = WIRE_NEVER;
        learner_ask_if_wanting(self, now, out);
    }
    if (now >= self->learn_deadline) {
        self->learn_deadline = WIRE_NEVER;
        learner_ask_if_wanting(self, now, out);
    }
}
