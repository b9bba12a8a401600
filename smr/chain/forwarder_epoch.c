/* Views from the managers, the leases that come with them, and what a new epoch begins with. */
#include "smr/chain/forwarder_state.h"

#include <inttypes.h>

#include "wire/log/entry.h"

#define TROUBLE_SURE_AFTER (3 * WIRE_SECOND) /* a shorter one may come from a late message, or mend itself */
#define DEAF_AFTER WIRE_SECOND
#define TROUBLE_SAID_EVERY (30 * WIRE_SECOND)

/* --- troubles ----------------------------------------------------------------------------------- */

static void note_trouble(struct forwarder_trouble *trouble, wire_time now, bool exists)
{
    if (!exists)
        *trouble = (struct forwarder_trouble){0};
    else if (trouble->since == 0)
        trouble->since = now;
}

static void say_trouble(struct forwarder_trouble *trouble, wire_time now, const char *text, struct smr_out *out)
{
    if (trouble->since == 0 || now - trouble->since < TROUBLE_SURE_AFTER ||
        (trouble->said_at != 0 && now - trouble->said_at < TROUBLE_SAID_EVERY))
        return;
    trouble->said_at = now;
    smr_out_warn(out, "%s", text);
}

/* --- pulses ------------------------------------------------------------------------------------- */

static bool is_member_of(const struct forwarder *self, const struct wire_chain *chain, int *place)
{
    *place = wire_chain_place(chain, self->self.replica);
    return *place >= 0 && birth_equal(chain->members[*place].birth, self->self.birth);
}

/* Whoever has no lease may be the one that hears nobody, so it does not say that others can be done without. */
static uint64_t pulse_flags(const struct forwarder *self, wire_time now, bool lost)
{
    if (lost)
        return WIRE_PULSE_LOST;
    if (self->leaving_since != 0)
        return WIRE_PULSE_LEAVING;
    if (self->state >= FORWARDER_COMPARING && self->whole && chain_epoch_holds_lease(self, now))
        return WIRE_PULSE_WHOLE;
    bool near = self->state == FORWARDER_OUTSIDE && self->fenced && self->fit && !chain_plan_is_surplus(self) &&
                self->tail_heard && self->own_chosen + WIRE_WINDOW_SLOTS >= self->tail_acked;
    return near && !self->gives_way ? WIRE_PULSE_READY : 0;
}

static uint64_t reached(const struct forwarder *self, wire_time now)
{
    uint64_t reached = (uint64_t)1 << self->self.replica;
    for (int i = 0; i < self->view.count; i++) {
        wire_replica member = self->view.members[i].replica;
        reached |= (uint64_t)(now - self->greeted[member] < FORWARDER_GREETED) << member;
    }
    return reached;
}

/* A member whose disk takes nothing, or that lost what it held, or the state that this led to, gives no sign
 * of life, and is cut out if another one holds everything. Nor does one that the chain is to do without, or that is slow.
 * Nor does a replica that hears no manager: they may still hear it, and would wait for it in each new epoch. */
static bool is_lost(struct forwarder *self, wire_time now)
{
    bool member = self->state >= FORWARDER_ADOPTING;
    bool stuck = member && now - self->keeper_heard >= SMR_CHAIN_LEASE_MAX;
    self->counters.stuck_silences += stuck;
    if (self->old_disk.since != 0)
        return true; /* see forwarder_compare.c */
    bool is_deaf = now - self->unanswered_since >= DEAF_AFTER + 2 * self->timing.far;
    return stuck || is_deaf || (member && (self->broken || !self->fit || chain_plan_lets_go(self, reached(self, now)) || self->gives_way));
}

uint64_t chain_epoch_whole_members(const struct forwarder *self)
{
    uint64_t members = 0;
    for (int i = 0; i < self->view.count; i++) {
        const struct wire_chain_member *member = &self->view.members[i];
        bool whole = member->whole || (i == self->place && self->whole);
        if (whole && !forwarder_is_replaced(self, member))
            members |= (uint64_t)1 << member->replica;
    }
    return members;
}

/* What was acknowledged is gone with the disks that held it, and nothing may be built on less. That some
 * member holds everything the managers may hear a little later than it does. */
static void note_loss(struct forwarder *self, wire_time now, struct smr_out *out)
{
    note_trouble(&self->loss, now, self->view.count > 0 && chain_epoch_whole_members(self) == 0);
    say_trouble(&self->loss, now,
                "no replica left in this chain has all acknowledged writes: each that had them was started on "
                "another disk since. Its calls wait for ever: save what is left with madkv-admin salvage", out);
}

static void say_old_disks(struct forwarder *self, wire_time now, struct smr_out *out)
{
    say_trouble(&self->old_disk, now,
                "this replica's disk is older than its chain, and it waits for the other disks: start all "
                "replicas of the partition; start one that has lost its disk on an empty directory, with "
                "--accept_data_loss", out);
}

void chain_epoch_greet(struct forwarder *self, struct smr_out *out)
{
    for (int i = 0; i < self->view.count && self->fenced; i++) {
        if (self->view.members[i].replica == self->self.replica)
            continue;
        struct wire_message *m = forwarder_send(self, out, WIRE_MESSAGE_GREET, WIRE_ROLE_ACCEPTOR,
                                                self->view.members[i].replica);
        m->greet.ballot = self->ballot;
    }
}

/* The answer to a question with LOST among its flags is no lease. */
static void ask(struct forwarder *self, wire_time now, uint64_t flags, uint64_t members, struct smr_out *out)
{
    bool lost = (flags & WIRE_PULSE_LOST) != 0;
    wire_time lease = self->timing.chain_lease;
    struct wire_writer body = {0};
    struct wire_chain_call call = {.op = WIRE_CHAIN_PULSE,
                                   .cluster = self->self.cluster,
                                   .partition = self->self.group,
                                   .replica = self->self.replica,
                                   .birth = self->self.birth,
                                   .start = self->self.start,
                                   .lease_ms = (uint32_t)(lease / WIRE_MS),
                                   .epoch = self->view.epoch,
                                   .flags = flags,
                                   .reached = members};
    wire_chain_call_encode(&call, &body);
    uint64_t number = ++self->pulse_number;
    self->pulse_sent[number & (FORWARDER_PULSES - 1)] = lost ? now - 2 * lease : now;
    self->pulse_chosen[number & (FORWARDER_PULSES - 1)] = self->own_chosen;
    struct wire_message *m = forwarder_send(self, out, WIRE_MESSAGE_PULSE, WIRE_ROLE_COURIER,
                                            self->self.replica);
    m->pulse.number = number;
    m->payload = wire_writer_take(&body);
    wire_writer_free(&body);
}

static void attach(struct forwarder *self, wire_time now, struct smr_out *out)
{
    struct wire_message *m = forwarder_send(self, out, WIRE_MESSAGE_ATTACH, WIRE_ROLE_ACCEPTOR, self->self.replica);
    for (int i = 0; i < self->view.count; i++) {
        const struct wire_chain_member *member = &self->view.members[i];
        m->attach.is_whole |= member->whole && i == self->place;
        m->attach.is_spare |= member->whole && i != self->place && !forwarder_is_replaced(self, member);
    }
    m->attach.is_ahead = self->old_chain.since != 0 && now - self->old_chain.since >= TROUBLE_SURE_AFTER;
}

static void ask_managers(struct forwarder *self, wire_time now, struct smr_out *out)
{
    note_loss(self, now, out);
    say_old_disks(self, now, out);
    attach(self, now, out);
    if (self->unanswered_since == 0)
        self->unanswered_since = now;
    ask(self, now, pulse_flags(self, now, is_lost(self, now)), reached(self, now), out);
}

/* Members whose processes have ended. The managers hear of them until they would cut them out for their silence. */
static uint64_t ended(const struct forwarder *self, wire_time now)
{
    uint64_t members = 0;
    for (int i = 0; i < self->view.count && self->place >= 0; i++)
        members |= (uint64_t)1 << self->view.members[i].replica;
    return now - self->refused_at < smr_lease_granted(SMR_CHAIN_LEASE_MAX) ? members & self->refusing : 0;
}

/* Returns true if this replica is slow, and a majority of the seats are members without it. A member counts only those that
 * hold everything and are not slow, so that two slow members cannot both rely on each other. A change of the chain's length
 * ends only once all seats are members. */
static bool should_give_way(const struct forwarder *self, wire_time now)
{
    unsigned well = smr_lag_well_bits(&self->lag, now), others = 0;
    for (int i = 0; i < self->view.count; i++) {
        const struct wire_chain_member *member = &self->view.members[i];
        others += self->place < 0 || (member->whole && (well >> member->replica & 1) != 0);
    }
    bool resizes = self->plan.wish != 0 && (self->plan.wish != self->plan.electorate.voters || self->plan.wish != self->plan.seats);
    return smr_lag_gives_way(&self->lag) && !resizes && others >= smr_quorum(self->replica_count);
}

/* A slow member asks for no lease, and names itself among the ended. So the managers remove it as soon as its last lease is
 * over. Unlike LEAVING, that is safe also if the member changes its mind. */
void chain_epoch_pulse(struct forwarder *self, wire_time now, struct smr_out *out)
{
    self->gives_way = should_give_way(self, now);
    uint64_t dead = ended(self, now) | (uint64_t)(self->gives_way && self->place >= 0) << self->self.replica;
    bool soon = self->leaving_since != 0 || dead != 0;
    self->pulse_at = now;
    self->pulse_deadline = now + (soon ? FORWARDER_SOON_PULSE : SMR_CHAIN_PULSE);
    ask_managers(self, now, out);
    if (dead != 0)
        ask(self, now, WIRE_PULSE_ENDED, dead, out);
}

void chain_epoch_receive_line(struct forwarder *self, wire_time now, wire_replica replica, bool up,
                              struct smr_out *out)
{
    uint64_t bit = (uint64_t)1 << replica;
    self->refusing = up ? self->refusing & ~bit : self->refusing | bit;
    if (up)
        return;
    self->refused_at = now;
    if (!self->attached || (ended(self, now) & bit) == 0)
        return;
    chain_epoch_pulse(self, now, out);
    forwarder_tell_api(self, now, out);
}

bool chain_epoch_is_vacant(const struct forwarder *self, wire_time now)
{
    if (self->place < 0 || self->leaving_since != 0)
        return false;
    if (forwarder_is_head(self))
        return self->state != FORWARDER_ACTIVE;
    return (ended(self, now) >> self->view.members[0].replica & 1) != 0;
}

/* A tail that cannot vouch for what its keeper has asks the managers at once whether there is a newer epoch.
 * That does not put off the next pulse, and what goes with it, greetings above all. */
static void make_sure(struct forwarder *self, wire_time now, struct smr_out *out)
{
    if (forwarder_is_tail(self) && !forwarder_vouches(self))
        ask_managers(self, now, out);
}

void chain_epoch_note_chosen(struct forwarder *self, wire_time now, wire_slot chosen, struct smr_out *out)
{
    bool vouched = forwarder_vouches(self);
    if (chosen > self->own_chosen)
        self->own_chosen = chosen;
    if (vouched)
        make_sure(self, now, out);
}

bool chain_epoch_holds_lease(const struct forwarder *self, wire_time now)
{
    return self->lease_epoch == self->view.epoch && now < self->lease_until;
}

/* --- epochs ------------------------------------------------------------------------------------- */

void chain_epoch_prepare(struct forwarder *self, struct smr_out *out)
{
    if (!self->fenced && !chain_compare_may_adopt(self, out))
        return;
    struct wire_message *m = forwarder_send(self, out, WIRE_MESSAGE_PREPARE, WIRE_ROLE_ACCEPTOR,
                                            self->self.replica);
    m->prepare.ballot = self->ballot;
    m->prepare.from = self->state == FORWARDER_OUTSIDE  ? UINT64_MAX / 2
                      : self->state == FORWARDER_ACTIVE ? self->acked + 1
                                                        : self->prepare_next;
}

/* What was read and not judged is refused: whoever asked asks again, perhaps another replica. */
static void leave_epoch(struct forwarder *self, struct smr_out *out)
{
    chain_reads_drop(self, out);
    chain_slots_empty(self);
    self->fenced = self->linked = self->link_ready = self->goal_told = self->tail_heard = false;
    self->broken = self->recovery_ended = false;
    self->damaged = self->held = self->taken = self->told_acked = self->vouched = 0;
    self->ask_deadline = WIRE_NEVER;
    self->newer = (struct wire_ballot){0};
}

static void begin_epoch(struct forwarder *self, wire_time now, const struct wire_chain *view,
                        struct smr_out *out)
{
    assert(view->epoch >= self->view.epoch); /* epochs never go back */
    bool was_member = self->place >= 0;
    leave_epoch(self, out);
    self->view = *view;
    if (!is_member_of(self, view, &self->place))
        self->place = -1;
    self->ballot = (struct wire_ballot){
        .round = view->epoch, .replica = view->count == 0 ? 0 : view->members[0].replica};
    if (self->place < 0) {
        self->counters.epochs_outside++;
        self->chosen_before = self->own_chosen;
        self->old_disk.since = 0;
        forwarder_enter(self, FORWARDER_OUTSIDE);
    } else {
        const struct wire_chain_member *own = &view->members[self->place];
        self->counters.epochs++;
        bool joins = !was_member && own->since == view->epoch && view->epoch > 1;
        self->counters.rejoins += joins;
        self->counters.reborn_joins += joins && own->birth.generation > 1;
        self->since = own->since;
        self->whole = own->whole;
        if (self->state == FORWARDER_LOST)
            chain_compare_note_membership(self, now);
        self->acked = self->last = self->recovered = self->taken = self->own_chosen;
        self->prepare_next = self->own_chosen + 1;
        self->keeper_heard = now;
        forwarder_enter(self, FORWARDER_ADOPTING);
    }
    for (int i = 0; i < view->count; i++)
        self->greeted[view->members[i].replica] = self->place >= 0 ? now : now - FORWARDER_GREETED;
    if (!forwarder_is_head(self))
        forwarder_refuse_all(self, &self->submits, WIRE_STATUS_NOT_LEADER, out);
    forwarder_tell_api(self, now, out);
    if (view->epoch > 0)
        chain_epoch_prepare(self, out);
}

/* Managers whose disks went back in time know an earlier chain, whose members may lack answered writes. */
static void note_old_managers(struct forwarder *self, wire_time now, uint64_t epoch, struct smr_out *out)
{
    note_trouble(&self->old_managers, now, epoch < self->view.epoch || epoch < self->newer.round);
    say_trouble(&self->old_managers, now,
                "the managers know an older chain than its replicas, so their disks went back in time. Nothing is "
                "deleted: start them on their newest directories, or save the data with madkv-admin salvage", out);
}

void chain_epoch_receive_view(struct forwarder *self, wire_time now, const struct wire_message *m,
                              struct smr_out *out)
{
    struct wire_chain_answer answer;
    uint64_t number = m->view.number;
    int place;
    bool ours = wire_chain_answer_decode(buf_span(m->payload), &answer) == WIRE_OK &&
                answer.partition == self->self.group && answer.replica == self->self.replica;
    if (ours && answer.birth.generation > self->self.birth.generation) {
        smr_peers_die_replaced(out);
        return;
    }
    self->unanswered_since = 0;
    if (!ours || answer.verdict != WIRE_CHAIN_OK || number > self->pulse_number ||
        number + FORWARDER_PULSES <= self->pulse_number) {
        self->counters.senseless_messages++;
        return;
    }
    self->counters.views++;
    note_old_managers(self, now, answer.chain.epoch, out);
    if (answer.chain.epoch < self->view.epoch) {
        self->counters.old_views++;
        return;
    }
    if (chain_plan_delays_view(self, &answer.chain))
        return;
    if (self->state == FORWARDER_LOST || answer.chain.epoch > self->view.epoch)
        begin_epoch(self, now, &answer.chain, out);
    self->view = answer.chain;
    if (!is_member_of(self, &answer.chain, &place) || !ballot_is_none(self->newer))
        return; /* an epoch that has ended gets no lease, whatever the managers say */
    /* No newer epoch had begun when that was asked, so what was acknowledged by then is of this one's history. */
    wire_slot chosen = self->pulse_chosen[number & (FORWARDER_PULSES - 1)];
    if (chosen > self->vouched)
        self->vouched = chosen;
    chain_slots_advance(self);
    if (number == self->pulse_number) /* else another question is under way */
        make_sure(self, now, out);
    wire_time until =
        self->pulse_sent[number & (FORWARDER_PULSES - 1)] + smr_lease_held(self->timing.chain_lease);
    if (self->lease_epoch != answer.chain.epoch || until > self->lease_until)
        self->lease_until = until;
    self->lease_epoch = answer.chain.epoch;
}

/* --- what the own keeper holds -------------------------------------------------------------------- */

/* An entry beyond the chosen bar is part of the history if it was stored while this replica was a
 * member, without interruption, or learned, and everything before it is there. Any other entry stays on the disk
 * until the head has ordered its slot, and a head that compares logs sees it. */
static void recover_entry(struct forwarder *self, const struct wire_entry *entry)
{
    assert(self->state == FORWARDER_ADOPTING && !self->recovery_ended);
    if (entry->slot <= self->recovered)
        return;
    if (entry->slot != self->recovered + 1 ||
        (!entry->chosen && entry->ballot.round < self->since)) {
        self->recovery_ended = true;
        return;
    }
    struct buf *batch = buf_copy(entry->batch);
    bool stored = ballot_equal(entry->ballot, self->ballot);
    if (chain_slots_keep(self, entry->slot, batch, stored))
        self->recovered++;
    else
        self->recovery_ended = true;
    buf_unref(&batch);
}

/* The head has no predecessor that could send lost slots again. */
static void note_damage(struct forwarder *self, wire_slot slot, struct smr_out *out)
{
    self->recovery_ended = true;
    self->damaged = slot;
    self->whole = false;
    if (!forwarder_is_head(self))
        return;
    self->broken = true;
    smr_out_warn(out, "slot %" PRIu64 " of the log is damaged, so the chain waits for another member with all "
                 "acknowledged writes; if it has none, save the data with madkv-admin salvage", slot);
}

static void become_active(struct forwarder *self, wire_time now, struct smr_out *out)
{
    assert(self->fenced && self->place >= 0); /* the epoch is durable before anything is done in it */
    forwarder_enter(self, FORWARDER_ACTIVE);
    self->held = self->recovered;
    self->next = self->held + 1;
    self->batcher.batched_at = now;
    smr_flow_begin(&self->flow);
    self->refresh_at = self->last;
    chain_slots_advance(self);
    chain_slots_store_held(self, now, out);
    forwarder_tell_api(self, now, out);
}

void chain_epoch_settle(struct forwarder *self, wire_time now, struct smr_out *out)
{
    if (self->state != FORWARDER_COMPARING || !chain_compare_is_done(self, now))
        return;
    chain_slots_take_offers(self);
    chain_compare_end(self);
    become_active(self, now, out);
}

/* In the middle of an epoch: what STORED should have said. */
static void refresh(struct forwarder *self, const struct wire_message *m)
{
    struct wire_reader in = wire_reader_of(buf_span(m->payload));
    struct wire_entry entry;
    while (wire_entry_next(&in, &entry)) {
        if (!ballot_equal(entry.ballot, self->ballot))
            continue;
        struct buf *batch = buf_copy(entry.batch);
        chain_slots_keep(self, entry.slot, batch, true);
        buf_unref(&batch);
    }
    chain_slots_advance(self);
}

static void adopt_chunk(struct forwarder *self, wire_time now, const struct wire_message *m,
                        struct smr_out *out)
{
    chain_epoch_note_chosen(self, now, m->promise.chosen, out);
    if (m->promise.chosen > self->recovered) {
        chain_slots_acknowledge(self, m->promise.chosen);
        self->recovered = m->promise.chosen;
    }
    struct wire_reader in = wire_reader_of(buf_span(m->payload));
    struct wire_entry entry;
    while (!self->recovery_ended && wire_entry_next(&in, &entry))
        recover_entry(self, &entry);
    if (m->promise.damaged && !self->recovery_ended)
        note_damage(self, m->promise.through + 1, out);
    self->prepare_next = m->promise.through + 1;
    if (!m->promise.last && !self->recovery_ended)
        chain_epoch_prepare(self, out);
    else if (forwarder_is_head(self) && !self->has_compared && !self->broken)
        chain_compare_begin(self, now, out);
    else
        become_active(self, now, out);
}

void chain_epoch_receive_promise(struct forwarder *self, wire_time now,
                                 const struct wire_message *m, struct smr_out *out)
{
    bool ours = (m->sender.replica == self->self.replica || self->state == FORWARDER_COMPARING) &&
                ballot_equal(m->promise.ballot, self->ballot);
    if (!ours || wire_entries_check(buf_span(m->payload), m->promise.from) != WIRE_OK) {
        self->counters.stale_votes++;
        return;
    }
    self->fenced = true;
    if (self->state == FORWARDER_ADOPTING && m->promise.from == self->prepare_next)
        adopt_chunk(self, now, m, out);
    else if (self->state == FORWARDER_COMPARING)
        chain_compare_receive_promise(self, now, m, out);
    else if (self->state == FORWARDER_ACTIVE && !forwarder_is_head(self))
        refresh(self, m); /* a head asks only while it adopts, perhaps twice; what its log has behind a gap it orders anew */
}
