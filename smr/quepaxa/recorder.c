/* The paper's recorder keeps three proposals for a slot: the first of its step, the best of its step,
 * and the best of the step before. No phase needs the batches of two of them. So this recorder keeps
 * one proposal and one more priority (wire/log/register.h), which fit the log's record of a slot. */
#include "smr/quepaxa/recorder.h"

#include "smr/flow.h"
#include "smr/keeper/keeper_state.h"
#include "wire/log/batch.h"
#include "wire/log/register.h"

/* A drawn priority ends with the recorder's seat, so that no two recorders draw the same one. */
enum { SEAT_BITS = 4, DRAWS = 60000 };
enum { HEARTBEATS_MISSED_MAX = 3 }; /* then the own proposer no longer counts as the leader */
#define EXPECTED_COMMIT_MAX (500 * WIRE_MS)

static_assert(WIRE_REPLICA_COUNT_MAX <= 1 << SEAT_BITS, "a seat fits a priority");
static_assert((DRAWS + 1) << SEAT_BITS <= WIRE_PRIORITY_TOP, "no draw reaches the top priority");

struct recorder {
    struct wire_decided_body decided; /* as a proposer said last */
    struct wire_record_body
        bid;              /* the newest step of the own proposer without the top priority ... */
    wire_time bid_at;     /* ... and when it came */
    wire_time busy_until; /* a peer's large batches may fill its link until then */
    uint64_t draws;       /* priorities drawn so far */
};

/* --- the register ----------------------------------------------------------------------------- */

static uint32_t priority_of(struct keeper *self, const struct wire_record_body *request)
{
    struct recorder *own = self->own;
    bool is_leaders = request->step == WIRE_STEP_FIRST && request->priority == WIRE_PRIORITY_TOP;
    if (request->step % WIRE_PHASES != 0 || is_leaders)
        return (uint32_t)request->priority;
    struct wire_random random = {.state = self->seed + own->draws++};
    return (uint32_t)(1 + wire_random_below(&random, DRAWS)) << SEAT_BITS | self->self.replica;
}

/* Notes a proposal. Returns true if it replaces the one that the register holds.
 *
 * Phase 0 holds the first proposal, and phases 1 and 2 the best. Phase 3 holds on to the best of
 * phase 2, since that one may have been decided. */
static bool note(struct wire_register *have, uint32_t step, uint32_t priority)
{
    uint32_t phase = step % WIRE_PHASES;
    bool replaces = step == have->step && (phase == 1 || phase == 2) && priority > have->priority;
    if (step > have->step) {
        bool is_next = step == have->step + 1;
        replaces = !(is_next && phase == 3);
        have->prior = is_next ? have->priority : 0;
        have->step = step;
    }
    if (replaces)
        have->priority = priority;
    return replaces;
}

/* held: NULL if it cannot be read. */
static void answer(struct keeper *self, const struct wire_message *m, struct wire_register have,
                   struct buf *held, struct smr_out *out)
{
    uint64_t checksum = held == NULL ? 0 : wire_batch_checksum(buf_span(held));
    bool is_known = held == NULL || checksum == wire_batch_checksum(buf_span(m->payload));
    enum smr_effect_kind how = have.step == 0 ? SMR_SEND : SMR_SEND_DURABLE;
    struct wire_message *n = keeper_answer(self, out, how, WIRE_MESSAGE_RECORDED, m);
    n->recorded = (struct wire_recorded_body){.slot = m->record.slot,
                                              .author = m->record.author,
                                              .asked = m->record.step,
                                              .summary = wire_register_pack(have),
                                              .checksum = checksum,
                                              .chosen = self->hard.chosen,
                                              .stored = self->stored,
                                              .births = birth_generations(self)};
    n->payload = is_known ? buf_copy(span_of(NULL, 0)) : buf_ref(held);
}

/* entry: NULL if the slot has no record yet. */
static void record(struct keeper *self, const struct wire_message *m,
                   const struct smr_log_entry *entry, struct smr_out *out)
{
    assert(m->record.slot > self->hard.chosen);
    uint64_t before = entry == NULL ? 0 : entry->ballot.round;
    struct wire_register have = wire_register_unpack(before);
    bool replaces = note(&have, (uint32_t)m->record.step, priority_of(self, &m->record));
    struct smr_log_entry after = {
        .slot = m->record.slot,
        .ballot = {.round = wire_register_pack(have), .replica = self->self.replica},
        .batch = buf_ref(replaces || entry == NULL ? m->payload : entry->batch)};
    if (after.ballot.round != before)
        keeper_store(self, &after, out);
    self->counters.accepts += after.ballot.round != before;
    answer(self, m, have, after.batch, out);
    buf_unref(&after.batch);
}

/* --- decisions -------------------------------------------------------------------------------- */

/* An author makes at most one batch for a slot. So if it has won a slot, its batch is the chosen
 * one. For any other slot the learner asks a peer. */
static bool agrees(struct keeper *self, const struct smr_log_entry *entry,
                   struct wire_ballot ballot, struct smr_out *out)
{
    const struct wire_decided_body *decided = &((struct recorder *)self->own)->decided;
    (void)ballot;
    (void)out;
    return entry->slot <= decided->chosen && decided->chosen - entry->slot < decided->wins &&
           wire_batch_open(buf_span(entry->batch)).author == decided->author;
}

static void note_chosen(struct keeper *self, const struct wire_message *m, wire_slot chosen,
                        struct smr_out *out)
{
    if (chosen > self->hard.chosen)
        learner_note_chosen(self, self->now, (struct wire_ballot){.replica = m->sender.replica},
                            chosen, out);
}

static void note_decided(struct keeper *self, const struct wire_message *m,
                         struct wire_decided_body decided, struct smr_out *out)
{
    ((struct recorder *)self->own)->decided = decided;
    note_chosen(self, m, decided.chosen, out);
}

static void receive_hand(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    const struct smr_log_entry entry = {
        .slot = m->hand.slot, .ballot = m->hand.ballot, .learned = true, .batch = m->payload};
    if (m->sender.replica != self->self.replica || entry.slot <= self->hard.chosen)
        return;
    if (entry.slot <= self->hard.chosen + WIRE_AHEAD_SLOTS && keeper_has_place(self, entry.slot))
        keeper_store(self, &entry, out);
    note_chosen(self, m, entry.slot, out);
}

/* --- requests --------------------------------------------------------------------------------- */

/* A recorder serves only proposers with its own configuration. So once a majority has a newer one,
 * no quorum of the older one forms. After a start it first gives its peers time to say whether its
 * disk went back in time (smr/keeper/history.c). */
static bool serves(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    if (m->sender.stamp != self->self.stamp)
        electorate_tell_proposer(self, m->sender.replica, out);
    return m->sender.stamp == self->self.stamp && self->history.waits_until == WIRE_NEVER;
}

/* A step that is only repeated shows a proposer that gets no quorum. */
static void note_own_bid(struct keeper *self, const struct wire_record_body *request)
{
    struct recorder *own = self->own;
    bool is_newer = request->slot > own->bid.slot ||
                    (request->slot == own->bid.slot && request->step > own->bid.step);
    if (is_newer && request->wins < WIRE_QUEPAXA_SLOTS) {
        own->bid = *request;
        own->bid_at = self->now;
    }
}

/* Returns how long the next commit may take. A stall says little about it, and no commit may follow
 * that would correct the figure. */
static wire_time expected_commit(const struct keeper *self)
{
    return wire_time_min(self->pings.last_commit, EXPECTED_COMMIT_MAX);
}

/* Returns how late a living leader may answer a probe. A full link loses packets, which TCP resends. */
static wire_time expected_delay(const struct keeper *self)
{
    const struct recorder *own = self->own;
    return wire_time_max(expected_commit(self), self->now < own->busy_until ? SMR_FLOW_DELAY : 0);
}

/* Returns true if the own proposer has taken a step of a bid lately. */
static bool own_proposer_bids(const struct keeper *self)
{
    const struct recorder *own = self->own;
    wire_time step = self->timing.resend + 4 * expected_commit(self);
    return own->bid.slot != 0 && self->now - own->bid_at < step;
}

/* The record of a chosen slot may have been replaced or cut, so it must never count in a quorum. A
 * damaged record may have counted in one, so the recorder is silent until it learns that slot. */
static void receive_record(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    const struct wire_record_body *request = &m->record;
    const struct smr_log_entry *entry;
    note_decided(self, m,
                 (struct wire_decided_body){
                     .author = request->author, .chosen = request->chosen, .wins = request->wins},
                 out);
    if (!serves(self, m, out))
        return;
    if (m->sender.replica == self->self.replica)
        note_own_bid(self, request);
    enum wire_error error = keeper_slot(self, request->slot, &entry, out);
    if (request->slot <= self->hard.chosen || (error == WIRE_OK && entry->learned))
        answer(self, m, (struct wire_register){0}, error == WIRE_OK ? entry->batch : NULL, out);
    else if (request->slot > self->hard.chosen + WIRE_AHEAD_SLOTS ||
             !keeper_has_place(self, request->slot))
        self->counters.accepts_ahead++;
    else if (error == WIRE_OK || error == WIRE_NOT_FOUND)
        record(self, m, error == WIRE_OK ? entry : NULL, out);
    else if (keeper_is_alone(self))
        smr_out_die(out, WIRE_DAMAGED,
                    "the last records of the log are damaged and there is no peer to repair them "
                    "from: restore the directory from a copy");
}

/* Only durable records have counted in a quorum, so the answer need not wait for a commit. */
static void receive_barrier(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    if (!serves(self, m, out))
        return;
    /* Heartbeats that came during the last commit may still wait behind this question. */
    wire_time silence_max = HEARTBEATS_MISSED_MAX * self->timing.heartbeat + expected_commit(self);
    bool leads =
        self->leader.replica == self->self.replica && self->now - self->leader_heard < silence_max;
    keeper_answer(self, out, SMR_SEND, WIRE_MESSAGE_HIGHEST, m)->highest =
        (struct wire_highest_body){.number = m->barrier.number,
                                   .slot = self->durable_highest,
                                   .chosen = self->hard.chosen,
                                   .leads = leads ? self->leader : (struct wire_ballot){0},
                                   .bids = own_proposer_bids(self),
                                   .commit = (uint64_t)expected_delay(self),
                                   .births = birth_generations(self)};
    self->reads_here |= m->sender.replica == self->self.replica;
}

static bool is_past(const struct keeper *self, struct wire_ballot ballot)
{
    return ballot_less(ballot, self->leader);
}

/* An old leader is told of the new one, because its own recorder may be stalled. A proposer that has
 * died may have left slots behind which the leader knows nothing of. */
static void receive_heartbeat(struct keeper *self, const struct wire_message *m,
                              struct smr_out *out)
{
    if (is_past(self, m->heartbeat.ballot)) {
        keeper_answer(self, out, SMR_SEND, WIRE_MESSAGE_NACK, m)->nack = (struct wire_nack_body){
            .ballot = m->heartbeat.ballot, .promised = self->leader, .chosen = self->hard.chosen};
        return;
    }
    wire_slot most = m->heartbeat.chosen + WIRE_WINDOW_SLOTS;
    if (self->highest > m->heartbeat.chosen)
        keeper_answer(self, out, SMR_SEND, WIRE_MESSAGE_FILL, m)->fill.upto =
            self->highest < most ? self->highest : most;
    self->reads_here = false;
    leader_receive(self, self->now, m, out);
}

/* A replica that only its own links keep from hearing the leader must not take over. */
static void receive_ask(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    bool hears_leader = lease_leader_lives(self, self->now, m->sender.replica);
    vote_answer_ask(self, m, m->ask.ballot,
                    hears_leader ? WIRE_VERDICT_LEADER_LIVES : WIRE_VERDICT_YES, out);
}

static void receive(struct keeper *self, wire_time now, const struct wire_message *m,
                    struct smr_out *out)
{
    if (!self->votes && !(m->type == WIRE_MESSAGE_HAND && only_voter_is_new(self)))
        birth_hear(self, now, m, out);
    else if (m->type == WIRE_MESSAGE_RECORD)
        receive_record(self, m, out);
    else if (m->type == WIRE_MESSAGE_DECIDED)
        note_decided(self, m, m->decided, out);
    else if (m->type == WIRE_MESSAGE_HAND)
        receive_hand(self, m, out);
    else if (m->type == WIRE_MESSAGE_BARRIER && m->barrier.number == WIRE_BARRIER_NOTICE)
        ((struct recorder *)self->own)->busy_until = now + SMR_FLOW_BUSY_TIME;
    else if (m->type == WIRE_MESSAGE_BARRIER)
        receive_barrier(self, m, out);
    else if (m->type == WIRE_MESSAGE_HEARTBEAT)
        receive_heartbeat(self, m, out);
    else if (m->type == WIRE_MESSAGE_ASK)
        receive_ask(self, m, out);
    else
        leader_receive(self, now, m, out);
}

static bool fits(const struct wire_message *m)
{
    const struct wire_record_body *request = &m->record;
    if (m->type != WIRE_MESSAGE_RECORD)
        return leader_fits(m);
    return request->slot > request->chosen && request->step >= WIRE_STEP_FIRST &&
           request->step <= WIRE_STEP_MAX && request->priority <= WIRE_PRIORITY_TOP &&
           wire_batch_check(buf_span(m->payload)) == WIRE_OK;
}

struct smr_role smr_recorder_new(const struct smr_config *config, struct smr_log log)
{
    static const struct keeper_protocol quepaxa = {
        .receive = receive,
        .fits = fits,
        .is_past = is_past,
        .agrees = agrees,
        .disks_vote = true,
        .hands_over = true,
        .has_no_elections = true,
        .own_bytes = sizeof(struct recorder),
    };
    return smr_keeper_new(config, log, &quepaxa);
}
