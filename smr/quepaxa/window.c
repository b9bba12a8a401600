/* Which slots a proposer works on. It takes them in order, at most W = WIRE_QUEPAXA_SLOTS beyond its
 * commit index, and makes one batch for each.
 *
 * It uses the top priority only while the last W chosen batches are its own. For slot s these
 * include slot s - W, which has one winner. So no two batches of a slot have the top priority.
 * Wins are counted in memory: a process that restarts has forgotten which slots it has used, and
 * so must earn the right again. */
#include "smr/quepaxa/proposer_state.h"

enum { LOSSES_MAX = 4 * WIRE_QUEPAXA_SLOTS }; /* in a row; then a follower refuses its writes */
enum { LARGE_BYTES = 64 * 1024 };             /* of the calls that wait or are in flight */

static bool has_top(const struct quepaxa *self)
{
    return self->wins >= WIRE_QUEPAXA_SLOTS;
}

/* --- telling the recorders -------------------------------------------------------------------- */

/* No call waits for the own recorder, since the applier gets decisions from the proposer. */
static struct wire_message *tell(struct quepaxa *self, enum wire_type type, wire_replica to,
                                 struct smr_out *out)
{
    bool is_lazy = self->leads && to == self->base.self.replica;
    return smr_out_send(out, is_lazy ? SMR_SEND_LAZY : SMR_SEND, &self->base.self, type,
                        WIRE_ROLE_ACCEPTOR, to);
}

static void tell_decided(struct quepaxa *self, wire_replica to, struct smr_out *out)
{
    tell(self, WIRE_MESSAGE_DECIDED, to, out)->decided = (struct wire_decided_body){
        .author = self->base.batcher.author, .chosen = self->base.chosen, .wins = self->wins};
}

static void tell_own(struct quepaxa *self, struct smr_out *out)
{
    if (self->told_own < self->base.chosen)
        tell_decided(self, self->base.self.replica, out);
    self->told_own = self->base.chosen;
}

void window_tell_recorders(struct quepaxa *self, struct smr_out *out)
{
    tell_own(self, out);
    for (wire_replica i = 0; i < self->base.replica_count && self->told < self->base.chosen; i++) {
        if (i != self->base.self.replica)
            tell_decided(self, i, out);
    }
    self->told = self->base.chosen;
}

/* Gives the own recorder a decided batch that it may not hold. */
static void hand_to_own(struct quepaxa *self, const struct proposal *p, struct smr_out *out)
{
    const struct instance *instance = quepaxa_instance(self, p->slot);
    const struct wire_register have = {.step = instance->step, .priority = instance->priority};
    wire_replica own = self->base.self.replica;
    tell_own(self, out);
    struct wire_message *m = tell(self, WIRE_MESSAGE_HAND, own, out);
    m->hand.ballot = (struct wire_ballot){.round = wire_register_pack(have), .replica = own};
    m->hand.slot = self->told_own = p->slot;
    m->payload = buf_ref(p->batch);
    self->base.counters.handed_slots++;
}

/* --- decided slots ---------------------------------------------------------------------------- */

/* The own batch has not won, or the winner is unknown. A batch is for one slot only, so the calls
 * of a batch that lost can go into another one. */
static void take_calls_back(struct quepaxa *self, wire_time now, const struct proposal *p,
                            struct smr_out *out)
{
    const struct instance *instance = quepaxa_instance(self, p->slot);
    struct wire_batch batch = wire_batch_open(buf_span(instance->own));
    struct wire_writer entry = {0};
    struct smr_calls calls = {0};
    struct wire_command command;
    while (wire_batch_next(&batch, &command)) {
        wire_command_encode(&command, &entry);
        struct smr_call call = {
            .tag = command.tag, .since = now, .body = wire_writer_take(&entry), .frees = true};
        /* The batch does not tell the weights, so its first call stands for the heaviest batch. */
        call.weight = calls.count == 0 ? WIRE_BATCH_WEIGHT_MAX : 0;
        smr_calls_push(&calls, &call);
        buf_unref(&call.body);
    }
    self->base.counters.lost_batches += batch.count > 0;
    if (p->batch == NULL)
        proposer_refuse_all(&self->base, &calls, WIRE_STATUS_IN_DOUBT, out);
    else if (instance->epoch != self->epoch)
        proposer_refuse_all(&self->base, &calls, WIRE_STATUS_NOT_LEADER, out);
    smr_calls_move(&calls, &self->base.submits);
    smr_calls_free(&calls);
    wire_writer_free(&entry);
}

/* Another author's batch may have logged the time up to now (smr/applier/applier_batch.c). */
static void note_foreign_slot(struct quepaxa *self, wire_time now)
{
    self->wins = 0;
    self->base.batcher.batched_at = now;
}

/* Returns how many calls the slot answers. */
static uint32_t commit(struct quepaxa *self, wire_time now, struct proposal *p, struct smr_out *out)
{
    struct proposer *base = &self->base;
    struct instance *instance = quepaxa_instance(self, p->slot);
    bool has_won = p->batch != NULL && wire_batch_checksum(buf_span(p->batch)) ==
                                           wire_batch_checksum(buf_span(instance->own));
    bool is_held_back = p->sent_at[base->self.replica] == 0;
    assert(p->chosen && p->slot == base->chosen + 1);
    bool is_unrecorded = is_held_back || p->slot <= self->forgotten;
    if (p->batch != NULL && (is_unrecorded || !has_won || instance->priority != WIRE_PRIORITY_TOP))
        hand_to_own(self, p, out);
    if (is_held_back)
        base->tricks.eager_time = 0; /* the others were in time */
    if (has_won) {
        self->wins++;
        self->last_won = p->slot;
        self->losses = self->rival_wins = 0;
    } else {
        window_tell_recorders(self, out); /* of the wins so far */
        note_foreign_slot(self, now);
        take_calls_back(self, now, p, out);
        wire_replica winner =
            p->batch == NULL ? WIRE_NO_REPLICA : wire_batch_open(buf_span(p->batch)).origin;
        hedging_note_loss(self, now, p->slot, winner, out);
    }
    uint32_t callers = has_won ? rounds_count_callers(p) : 0;
    base->chosen++;
    base->rounds--;
    base->flight_bytes -= instance->own->size;
    if (p->batch != NULL)
        leading_hand_to_applier(base, now, p, out);
    buf_unref(&p->batch);
    phases_end(instance);
    hedging_count_wins(self, now, out);
    return callers;
}

void window_advance(struct quepaxa *self, wire_time now, struct smr_out *out)
{
    struct proposer *base = &self->base;
    wire_slot before = base->chosen;
    uint32_t answered = 0;
    while (base->rounds > 0 && proposer_place(base, base->chosen + 1)->chosen)
        answered += commit(self, now, proposer_place(base, base->chosen + 1), out);
    if (base->rounds == 0 && base->own_chosen > base->chosen) { /* others have decided these */
        self->told = self->told_own = base->chosen = base->own_chosen;
        base->next = base->chosen + 1;
        note_foreign_slot(self, now);
        hedging_count_wins(self, now, out);
    }
    if (base->chosen == before)
        return;
    tell_own(self, out);
    rounds_note_chosen(base, now, answered);
}

/* --- new slots -------------------------------------------------------------------------------- */

/* The batch may delay this leader's answers to probes before any follower has received it. */
static void announce_large_batch(struct proposer *base, struct smr_out *out)
{
    for (wire_replica i = 0; i < base->replica_count; i++) {
        if (i != base->self.replica)
            proposer_send(base, out, WIRE_MESSAGE_BARRIER, WIRE_ROLE_ACCEPTOR, i)->barrier.number =
                WIRE_BARRIER_NOTICE;
    }
}

static void propose(struct quepaxa *self, wire_time now, bool has_calls, struct smr_out *out)
{
    struct proposer *base = &self->base;
    struct instance *instance = quepaxa_instance(self, base->next);
    size_t waiting = base->submits.count;
    assert(instance->own == NULL && base->rounds < WIRE_QUEPAXA_SLOTS);
    base->batcher.depth = base->rounds;
    if (has_calls)
        smr_flow_choose_calls(&base->flow, &base->submits);
    struct buf *batch = has_calls
                            ? smr_batcher_next(&base->batcher, now, &base->submits, &base->queue_us)
                            : smr_batcher_build(&base->batcher, now, NULL, 0);
    *instance = (struct instance){.step = WIRE_STEP_FIRST,
                                  .priority = has_top(self) ? WIRE_PRIORITY_TOP : 0,
                                  .own = buf_ref(batch),
                                  .epoch = self->epoch};
    self->bid_slots -= self->bid_slots > 0 && base->next > base->fill;
    if (!self->leads || !has_top(self))
        base->tricks.eager_until = wire_time_max(base->tricks.eager_until, now + 1);
    if (self->leads && base->flight_bytes + batch->size >= SMR_FLOW_WINDOW_MIN)
        announce_large_batch(base, out);
    leading_propose(base, now, base->next, batch, (uint32_t)(waiting - base->submits.count), out);
    self->told = base->chosen;
    base->next++;
}

/* A proposer first ends the slots that it has begun if it is behind its own recorder, or if a rival
 * is winning them: that one may be about to lead, and would lose the next slots. */
static bool has_room(const struct quepaxa *self)
{
    const struct proposer *base = &self->base;
    return base->rounds < WIRE_QUEPAXA_SLOTS && base->own_chosen < base->next &&
           (self->rival_wins == 0 || base->rounds == 0) &&
           (self->leads ? base->hand.step < HAND_OVER_DRAINING : quepaxa_may_bid(self));
}

static void refuse_hopeless(struct quepaxa *self, wire_time now, struct smr_out *out)
{
    struct proposer *base = &self->base;
    if (!self->leads && (self->losses >= LOSSES_MAX || !quepaxa_may_bid(self))) {
        proposer_refuse_all(base, &base->submits, WIRE_STATUS_NOT_LEADER, out);
        self->losses = 0;
    }
    disk_refuse(base, now, out);
}

/* Returns true if a batch for the next slot may carry calls.
 *
 * Slots up to `fill` have a proposal already, so calls would probably lose there. And without the top
 * priority each step sends the batch again. So large calls wait for the end of a bid, whose empty
 * batches win sooner. If that made no leader, they go one batch at a time. */
static bool may_carry_calls(const struct quepaxa *self)
{
    const struct proposer *base = &self->base;
    bool is_large = base->submits.bytes + base->flight_bytes > LARGE_BYTES;
    if (!self->leads && is_large && (self->bid_slots > 0 || base->rounds > 0))
        return false;
    return base->submits.count > 0 && (has_top(self) || base->next > base->fill);
}

void window_propose(struct quepaxa *self, wire_time now, struct smr_out *out)
{
    struct proposer *base = &self->base;
    refuse_hopeless(self, now, out);
    while (base->next <= self->forgotten && base->rounds < WIRE_QUEPAXA_SLOTS)
        propose(self, now, false, out);
    bool takes_calls = base->hand.step == HAND_OVER_NONE || !disk_has_no_room(base, now);
    while (has_room(self)) {
        bool has_calls = takes_calls && may_carry_calls(self);
        bool is_due = has_calls && (!self->leads || rounds_may_begin(base, now));
        if (!is_due && base->next > base->fill && self->bid_slots == 0)
            return;
        propose(self, now, has_calls, out);
    }
}

/* --- decisions that got lost ------------------------------------------------------------------ */

void window_restart(struct quepaxa *self, wire_time now)
{
    struct proposer *base = &self->base;
    for (size_t i = 0; i < WIRE_QUEPAXA_SLOTS; i++)
        phases_end(&self->instances[i]);
    proposer_empty_ring(base);
    base->batcher.author = wire_random_next(&base->random) | 1;
    self->told = self->told_own = base->chosen = base->own_chosen;
    base->next = base->chosen + 1;
    base->rounds = 0;
    base->flight_bytes = 0;
    note_foreign_slot(self, now);
}

/* No other proposer has a quorum while an only voter's new disk waits for the slots that its lost
 * disk may have recorded in (smr/keeper/only_voter.c). So this one decides them, and does so again if
 * the recorder has missed a decision. */
void window_note_forgotten(struct quepaxa *self, wire_time now, const struct wire_heard_body *heard)
{
    const struct proposer *base = &self->base;
    bool waits = base->self.replica == 0 && heard->standing == WIRE_STANDING_CATCHING_UP &&
                 electorate_lost_only_voter(base, &base->known);
    self->forgotten = waits ? heard->wanted : 0;
    if (base->own_chosen < self->forgotten && base->chosen >= self->forgotten)
        window_restart(self, now);
}

/* The records of a slot do not show that it is decided. If all messages with a decision get lost,
 * the recorders ask each other for it in vain. The proposer must not use that slot twice, so it does
 * what a restart would do, and decides the slot again as a new author. */
void window_watch_log(struct quepaxa *self, wire_time now, struct smr_out *out)
{
    struct proposer *base = &self->base;
    const struct proposer_acceptor *own = &base->acceptors[base->self.replica];
    if (base->own_chosen >= base->chosen || base->own_chosen != self->log_slot) {
        self->log_slot = base->own_chosen;
        self->log_since = now;
    }
    if (own->acked < self->log_since + base->timing.step_down)
        return;
    wire_slot chosen = base->chosen;
    base->counters.lost_decisions++;
    proposer_give_up(base, now, WIRE_LOSS_DAMAGE, out);
    hedging_watch_leader(self, now, out);
    window_restart(self, now);
    base->fill = chosen;
    hedging_bid(self);
}
