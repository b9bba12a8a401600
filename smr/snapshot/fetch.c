#include "smr/snapshot/fetch.h"

#include <inttypes.h>
#include "smr/refill.h"
#include "smr/snapshot/receiver.h"
#include "wire/base/figures.h"

#define WANTED_FOR (5 * WIRE_SECOND)  /* unless it is said again */
#define BUSY_FOR (1 * WIRE_SECOND)    /* a peer that serves another one, or has nothing new enough yet */
#define SHOW_EVERY (WIRE_SECOND / 2)  /* progress */
#define SLOW_PEER_MAX (128 * WIRE_SECOND) /* the longest wait for one piece */
#define RESUMED_BYTES_A_MS 10000      /* the rate at which an earlier fetch is assumed to have run */
#define ALONE_EVERY (30 * WIRE_SECOND) /* said if no peer has what is wanted */

static const struct smr_base *base_of(const struct smr_fetch *self)
{
    return self->machine.base;
}

/* --- what is staged -------------------------------------------------------------------------------- */

static bool is_ours(const struct smr_fetch *self, const struct smr_mark *mark)
{
    return mark->cluster == self->self.cluster && mark->group == self->self.group &&
           mark->incarnation == self->self.incarnation;
}

/* Where an earlier life left off. */
static void read_mark(struct smr_fetch *self)
{
    struct buf *bytes = base_of(self)->ops->staged(base_of(self)->self);
    struct smr_mark mark = {0};
    bool good = bytes != NULL && smr_mark_decode(buf_span(bytes), &mark) == WIRE_OK &&
                is_ours(self, &mark);
    if (bytes != NULL && !good)
        base_of(self)->ops->unstage(base_of(self)->self);
    self->at = self->durable = good ? mark : (struct smr_mark){0};
    self->afresh = !good;
    buf_unref(&bytes);
}

void smr_fetch_init(struct smr_fetch *self, const struct smr_config *config,
                    struct smr_machine machine, struct smr_counters *counters)
{
    *self = (struct smr_fetch){.self = config->self,
                               .replica_count = config->replica_count,
                               .timing = config->timing,
                               .stage_bytes = config->checkpointing.stage_bytes,
                               .machine = machine,
                               .counters = counters,
                               .peer = config->self.replica,
                               .deadline = WIRE_NEVER};
    self->self.role = WIRE_ROLE_CHECKPOINTER;
    smr_pace_init(&self->pace, config->checkpointing.pace_bytes);
    if (self->stage_bytes == 0)
        self->stage_bytes = WIRE_STAGE_BYTES;
    if (machine.base != NULL)
        read_mark(self);
}

void smr_fetch_free(struct smr_fetch *self)
{
    wire_writer_free(&self->image);
}

static void begin_stage(struct smr_fetch *self)
{
    if (self->staging)
        return;
    base_of(self)->ops->stage(base_of(self)->self, self->afresh);
    self->staging = true;
    self->staged_bytes = 0;
}

/* Ours, and nothing of it is here. */
static struct smr_mark empty_mark(const struct smr_fetch *self)
{
    return (struct smr_mark){
        .cluster = self->self.cluster, .group = self->self.group, .incarnation = self->self.incarnation};
}

/* What did not become durable is fetched again. */
static enum wire_error end_stage(struct smr_fetch *self)
{
    struct wire_writer mark = {0};
    if (!self->staging)
        return WIRE_OK;
    smr_mark_encode(&self->at, &mark);
    enum wire_error error =
        base_of(self)->ops->stage_commit(base_of(self)->self, wire_writer_span(&mark));
    wire_writer_free(&mark);
    self->staging = false;
    self->afresh = error != WIRE_OK && self->durable.snapshot == 0;
    if (error == WIRE_OK) {
        self->durable = self->at;
        self->full_said = false;
        return WIRE_OK;
    }
    self->counters->stages_full++;
    self->at = self->durable;
    if (self->afresh)
        self->at = empty_mark(self);
    wire_writer_clear(&self->image);
    return error;
}

/* From nothing; the next piece says of which snapshot. */
static void start_over(struct smr_fetch *self)
{
    end_stage(self);
    self->at = empty_mark(self);
    self->afresh = true;
    self->without = 0;
    self->spent = self->quickest = 0;
    wire_writer_clear(&self->image);
}

void smr_fetch_drop(struct smr_fetch *self)
{
    start_over(self);
    if (self->durable.snapshot != 0)
        base_of(self)->ops->unstage(base_of(self)->self);
    self->durable = (struct smr_mark){0};
    self->state = SMR_FETCH_IDLE;
    self->deadline = WIRE_NEVER;
}

/* The replica has gone on without a snapshot. So the states that peers have offered may not be newer than its own. */
void smr_fetch_note_saved(struct smr_fetch *self, wire_slot saved)
{
    if (saved >= self->from)
        self->wanted_until = 0;
    self->needs_room = false;
    if (self->at.snapshot != 0 && self->at.snapshot <= saved)
        smr_fetch_drop(self);
    else if (self->durable.snapshot != 0 && self->durable.snapshot <= saved) {
        base_of(self)->ops->unstage(base_of(self)->self);
        self->durable = (struct smr_mark){0};
    }
}

/* --- asking ----------------------------------------------------------------------------------------- */

/* The image comes last; NULL: pairs are wanted. */
static struct wire_writer *wanted_image(struct smr_fetch *self)
{
    return self->at.whole ? &self->image : NULL;
}

/* The first question is soon lost: this process may be so young that the peer has not found the way to it. */
static wire_time patience(const struct smr_fetch *self)
{
    wire_time once = self->bytes == 0 ? self->timing.resend : self->timing.piece;
    return wire_time_max(once << (self->repeats < 4 ? self->repeats : 4), self->slack);
}

/* Returns when the fetch leaves a silent peer. The group may need this replica for its majority. So if another peer could
 * send a snapshot now, the fetch waits only for about as long as starting over would take. It waits so long once after a
 * piece, and not again for each peer that it tries. */
static wire_time leaves_at(const struct smr_fetch *self)
{
    wire_time earliest = self->asked + self->least_wait[self->peer];
    wire_time latest = wire_time_max(self->asked + self->timing.silence, earliest);
    wire_time silent_since = wire_time_max(self->alone_since, self->piece_at);
    uint64_t resumed_bytes = self->at.totals.bytes > self->bytes ? self->at.totals.bytes - self->bytes : 0;
    wire_time cost = self->spent + self->quickest + (wire_time)(resumed_bytes / RESUMED_BYTES_A_MS) * WIRE_MS;
    if (!self->has_idle_offer)
        return latest;
    if (self->at.snapshot == 0)
        return self->asked + 2 * self->timing.resend;
    wire_time due = wire_time_max(silent_since + cost, self->asked + self->quickest) + self->timing.piece;
    return wire_time_min(latest, wire_time_max(due, earliest));
}

/* Probes are small, so they do not back off as the question does. */
static void wait_for_piece(struct smr_fetch *self, wire_time now)
{
    self->deadline = wire_time_min(self->repeat_at, now + self->timing.piece);
}

static void send_ask(struct smr_fetch *self, wire_time now, struct smr_out *out)
{
    assert(self->state == SMR_FETCH_ASKING);
    assert(self->peer != self->self.replica);
    struct wire_message *m = smr_out_tell(out, &self->self, WIRE_MESSAGE_SNAPSHOT_ASK, WIRE_ROLE_ACCEPTOR);
    m->snapshot_ask.peer = self->peer;
    m->snapshot_ask.from = self->from;
    smr_receiver_ask(&self->at, wanted_image(self), m);
    self->repeat_at = now + patience(self);
    wait_for_piece(self, now);
}

static void probe(const struct smr_fetch *self, wire_replica peer, struct smr_out *out)
{
    struct wire_message *m = smr_out_tell(out, &self->self, WIRE_MESSAGE_SNAPSHOT_ASK, WIRE_ROLE_ACCEPTOR);
    m->snapshot_ask = (struct wire_snapshot_ask_body){.peer = peer, .from = self->from, .snapshot = WIRE_SNAPSHOT_PROBE};
    m->payload = buf_copy(span_text(""));
}

/* Asks all other peers at once whether they live and have a snapshot, so that several dead ones cost one timeout. */
static void probe_others(const struct smr_fetch *self, struct smr_out *out)
{
    for (wire_replica peer = 0; peer < self->replica_count; peer++) {
        if (peer != self->self.replica && peer != self->peer)
            probe(self, peer, out);
    }
}

static void ask_next(struct smr_fetch *self, wire_time now, struct smr_out *out)
{
    self->state = SMR_FETCH_ASKING;
    self->asked = now;
    self->repeats = 0;
    self->offers = 0;
    self->has_idle_offer = self->needs_room = false;
    send_ask(self, now, out);
}

static bool may_ask(const struct smr_fetch *self, wire_time now, wire_replica peer)
{
    return peer != self->self.replica && self->shunned[peer] <= now && self->busy_until[peer] <= now &&
           (self->without >> peer & 1) == 0;
}

/* The next one after the last in turn. The leader is asked if it is the only one, or once each other has had a turn: asking
 * many far peers takes so long that the first is due again. */
static wire_replica pick(const struct smr_fetch *self, wire_time now)
{
    wire_replica found = WIRE_NO_REPLICA;
    for (unsigned i = 1; i <= self->replica_count; i++) {
        wire_replica peer = (wire_replica)((self->peer + i) % self->replica_count);
        bool waits_for_leader = (self->tried >> peer & 1) != 0 && self->leader < self->replica_count && may_ask(self, now, self->leader);
        if (may_ask(self, now, peer) && (peer == self->leader || !waits_for_leader) && (found == WIRE_NO_REPLICA || found == self->leader))
            found = peer;
    }
    return found;
}

static void complain(struct smr_fetch *self, wire_time now, struct smr_out *out)
{
    wire_time since = self->alone_said > self->alone_since ? self->alone_said : self->alone_since;
    if (now - since < ALONE_EVERY)
        return;
    self->alone_said = now;
    smr_out_warn(out, "no replica that answers has a snapshot of slot %" PRIu64 " or later, so this "
                 "replica can apply nothing; start the others: it goes on asking them",
                 self->from);
}

/* A newer snapshot will do, too. */
static void give_up_begun(struct smr_fetch *self)
{
    self->counters->fetches_restarted += self->at.snapshot != 0;
    start_over(self);
    if (self->full_said && self->durable.snapshot != 0) { /* else the next one has no room to begin */
        base_of(self)->ops->unstage(base_of(self)->self);
        self->durable = (struct smr_mark){0};
    }
}

/* If no peer has what was begun, another snapshot will do: first of the peer that said last that it has one, since the
 * next in turn may be dead. */
static void ask_somebody(struct smr_fetch *self, wire_time now, struct smr_out *out)
{
    wire_replica peer = pick(self, now);
    if (peer == WIRE_NO_REPLICA && self->without != 0) {
        give_up_begun(self);
        peer = may_ask(self, now, self->alternative) ? self->alternative : pick(self, now);
    }
    if (peer == WIRE_NO_REPLICA) {
        self->state = SMR_FETCH_RESTING;
        self->deadline = now + self->timing.piece / 2;
        complain(self, now, out);
        return;
    }
    self->peer = peer;
    self->tried = peer == self->leader ? 0 : self->tried | 1u << peer;
    self->slack = 0;
    ask_next(self, now, out);
}

static void shun(struct smr_fetch *self, wire_time now, wire_time time)
{
    self->shunned[self->peer] = now + time;
}

static void begin(struct smr_fetch *self, wire_time now, struct smr_out *out)
{
    assert(self->state == SMR_FETCH_IDLE && self->from > 0);
    self->counters->fetches++;
    self->counters->fetches_resumed += self->at.snapshot != 0;
    self->begun = self->alone_since = now;
    self->needs_room = false;
    self->alternative = self->self.replica;
    self->bytes = self->tried = 0;
    self->pairs = 0;
    if (self->at.snapshot == 0)
        start_over(self);
    ask_somebody(self, now, out);
    smr_out_say(out, false,
                "fetching a snapshot of slot %" PRIu64 " or later%s (%" PRIu64
                " pairs of it are here)",
                self->from, self->at.snapshot != 0 ? ", from where it was left" : "",
                self->at.totals.pairs);
}

void smr_fetch_want(struct smr_fetch *self, wire_time now, const struct wire_message *m,
                    struct smr_out *out)
{
    if (m->fetch.seats != 0)
        self->replica_count = m->fetch.seats;
    if (base_of(self) == NULL || (self->replica_count == 1 && self->self.replica == 0))
        return;
    if (m->fetch.from == 0) {
        if (self->state != SMR_FETCH_IDLE && self->state != SMR_FETCH_WHOLE)
            smr_fetch_drop(self);
        return;
    }
    self->from = m->fetch.from;
    self->leader = m->fetch.leader;
    self->electorate = m->fetch.known;
    self->keeps_state = m->fetch.keeps_state;
    self->wanted_until = now + WANTED_FOR;
    smr_pace_note(&self->pace, now, m->fetch.heard, m->fetch.held);
    if (self->state == SMR_FETCH_IDLE)
        begin(self, now, out);
}

/* --- answers ---------------------------------------------------------------------------------------- */

static bool is_awaited(const struct smr_fetch *self, wire_replica peer)
{
    return self->state == SMR_FETCH_ASKING && peer == self->peer;
}

/* Returns true if starting over costs less than looking for a peer with the begun snapshot. Starting over costs the time
 * that the staged pieces took. Looking costs the time since the last piece, and one more timeout. */
static bool is_soon_here_again(const struct smr_fetch *self, wire_time now)
{
    wire_time fetched = self->alone_since - self->begun, searched = now - self->alone_since;
    return self->at.totals.bytes <= self->bytes && fetched < searched + self->timing.silence;
}

void smr_fetch_denied(struct smr_fetch *self, wire_time now, const struct wire_message *m,
                      struct smr_out *out)
{
    const struct wire_snapshot_denied_body *denied = &m->snapshot_denied;
    if (denied->snapshot == WIRE_SNAPSHOT_PROBE && denied->newest >= self->from && denied->peer < self->replica_count) {
        self->offers |= 1u << denied->peer;
        self->offered_at[denied->peer] = now;
        self->alternative = denied->peer;
        self->has_idle_offer |= !denied->busy && denied->peer != self->peer;
        if (!denied->busy)
            self->busy_until[denied->peer] = 0;
        if (self->state == SMR_FETCH_ASKING)
            self->deadline = wire_time_min(self->deadline, wire_time_max(now, leaves_at(self)));
    }
    if (!is_awaited(self, denied->peer) || denied->snapshot != self->at.snapshot)
        return;
    bool has_another = !denied->busy && denied->newest >= self->from && self->at.snapshot != 0;
    if (has_another && is_soon_here_again(self, now)) {
        give_up_begun(self);
        ask_next(self, now, out);
        return;
    }
    if (has_another) {
        self->without |= 1u << denied->peer;
        self->alternative = denied->peer;
    } else {
        self->busy_until[self->peer] = now + BUSY_FOR;
    }
    ask_somebody(self, now, out);
}

static void refuse(struct smr_fetch *self, wire_time now, const char *why, struct smr_out *out)
{
    self->counters->snapshots_refused++;
    smr_out_warn(out, "the snapshot of slot %" PRIu64 " from replica %u is refused: %s",
                 self->at.snapshot, self->peer, why);
    shun(self, now, 2 * BUSY_FOR);
    smr_fetch_drop(self);
    self->state = SMR_FETCH_RESTING;
    self->deadline = now + self->timing.piece / 2;
}

static void show(struct smr_fetch *self, wire_time now, struct smr_out *out)
{
    if (now - self->shown < SHOW_EVERY)
        return;
    self->shown = now;
    wire_time took = now - self->begun + 1;
    smr_out_say(out, true,
                "fetching the snapshot of slot %" PRIu64 " from replica %u: %" PRIu64 " of %" PRIu64
                " pairs, %" PRIu64 " MB, %" PRIu64 " MB/s",
                self->at.snapshot, self->peer, self->at.totals.pairs, self->pairs,
                self->bytes / 1000000, self->bytes / (uint64_t)took);
}

static void put_pairs(struct smr_fetch *self, struct span pairs)
{
    assert(self->at.snapshot != 0);
    struct wire_reader in = wire_reader_of(pairs);
    struct span key, value;
    begin_stage(self);
    while (smr_snapshot_next(&in, &key, &value))
        base_of(self)->ops->put(base_of(self)->self, key, value);
    self->staged_bytes += pairs.size;
}

static void ask_applier(struct smr_fetch *self, wire_time now, struct smr_out *out)
{
    assert(self->state == SMR_FETCH_WHOLE);
    struct wire_message *m = smr_out_tell(out, &self->self, WIRE_MESSAGE_STAGED, WIRE_ROLE_APPLIER);
    m->staged.slot = self->at.snapshot;
    self->offered = true;
    self->deadline = now + self->timing.piece;
}

static void become_whole(struct smr_fetch *self, wire_time now, struct smr_out *out)
{
    assert(self->at.whole && !self->staging); /* all pairs are durable */
    const char *fault = smr_receiver_find_fault(&self->at, wire_writer_span(&self->image), self->machine.ops);
    if (fault != NULL) {
        refuse(self, now, fault, out);
        return;
    }
    self->state = SMR_FETCH_WHOLE;
    ask_applier(self, now, out);
}

/* Of the pairs; 100 of what has come to its image. */
static uint64_t percent_of(const struct smr_fetch *self)
{
    if (self->at.whole)
        return 100;
    return self->pairs == 0 ? 0 : self->at.totals.pairs * 100 / self->pairs;
}

/* How long the piece took with all that is done about it shows when the clock is looked at again. */
static void rest_or_ask(struct smr_fetch *self, wire_time now, struct smr_out *out)
{
    bool outrun = smr_pace_is_outrun(&self->pace, percent_of(self));
    self->counters->rests_forgone += self->pace.busy && outrun;
    if (!self->pace.busy || outrun) {
        ask_next(self, now, out);
        return;
    }
    self->counters->rests++;
    self->state = SMR_FETCH_PACING;
    self->rests = false;
    self->deadline = now;
}

/* Asks the peers whether they have a newer state. That also lets the serving one turn to other readers, which this replica may
 * need for its majority. */
static void note_no_room(struct smr_fetch *self, struct smr_out *out)
{
    if (!self->full_said)
        smr_out_warn(out, "no room on the disk for a snapshot: free some space, and it continues; this replica "
                     "discards its old data once a majority without it has newer ones, but no folder 'diverged'");
    self->full_said = true;
    self->needs_room = self->electorate.voters != 0;
    self->offers = 0;
    if (self->peer != self->self.replica)
        probe(self, self->peer, out);
    if (self->needs_room)
        probe_others(self, out);
}

/* The next piece, or if there was no room for the last ones, what is durable again in a while. */
static void go_on(struct smr_fetch *self, wire_time now, enum wire_error error, struct smr_out *out)
{
    if (error == WIRE_OK) {
        rest_or_ask(self, now, out);
        return;
    }
    note_no_room(self, out);
    self->state = SMR_FETCH_RESTING;
    self->deadline = now + WIRE_SECOND;
}

/* At a pace a piece is made durable by itself, since who works waits for its disk behind what goes to it at
 * once. */
static void take_pairs(struct smr_fetch *self, wire_time now, const struct wire_message *m,
                       struct smr_out *out)
{
    put_pairs(self, buf_span(m->payload));
    bool enough = self->staged_bytes >= self->stage_bytes || self->at.whole || self->pace.busy;
    go_on(self, now, enough ? end_stage(self) : WIRE_OK, out);
}

static void take_image(struct smr_fetch *self, wire_time now, const struct wire_message *m,
                       struct smr_out *out)
{
    if (m->snapshot.last)
        become_whole(self, now, out);
    else
        rest_or_ask(self, now, out);
}

/* On slow links the fetch leaves each peer before its first piece arrives. So the first piece of any of them counts. */
static void return_to_slow_peer(struct smr_fetch *self, const struct wire_snapshot_body *piece)
{
    wire_replica peer = piece->peer;
    bool looks = self->state == SMR_FETCH_ASKING || self->state == SMR_FETCH_RESTING;
    if (!looks || self->at.snapshot != 0 || peer >= self->replica_count || self->owes_since[peer] == 0 ||
        !smr_receiver_is_next(&self->at, NULL, self->from, piece))
        return;
    self->peer = peer;
    self->state = SMR_FETCH_ASKING;
    self->asked = self->owes_since[peer];
    self->repeats = 1; /* the piece may answer a repeated question, after an outage */
    self->shunned[peer] = self->without = 0;
}

/* A late piece shows that a peer which was left was only slow. That says nothing about the other peers, which may die. */
static void note_late_piece(struct smr_fetch *self, wire_replica peer)
{
    if (peer >= self->replica_count || self->left_after[peer] == 0)
        return;
    self->least_wait[peer] = wire_time_min(2 * self->left_after[peer], SLOW_PEER_MAX);
    self->left_after[peer] = 0;
}

void smr_fetch_take(struct smr_fetch *self, wire_time now, const struct wire_message *m,
                    struct smr_out *out)
{
    const struct wire_snapshot_body *piece = &m->snapshot;
    self->piece_at = now;
    return_to_slow_peer(self, piece);
    if (!is_awaited(self, piece->peer) || !smr_receiver_is_next(&self->at, wanted_image(self), self->from, piece)) {
        self->counters->pieces_misplaced++;
        note_late_piece(self, piece->peer);
        if (is_awaited(self, piece->peer)) { /* it answers an older question, and the newest later */
            self->slack = wire_time_min(2 * self->took, self->timing.silence);
            self->repeat_at = now + patience(self);
        }
        return;
    }
    memset(self->owes_since, 0, sizeof self->owes_since);
    self->left_after[piece->peer] = 0;
    self->took = now - self->asked;
    /* Starting over would not cost an outage again, nor a pause of this thread, which repeats nothing meanwhile. */
    wire_time longest = self->timing.piece + smr_snapshot_longest_transfer(buf_span(m->payload).size);
    wire_time cost = wire_time_min(self->took, longest);
    self->quickest = self->quickest == 0 ? cost : wire_time_min(self->quickest, cost);
    self->spent += self->repeats == 0 && now <= self->repeat_at ? cost : 0;
    self->slack = wire_time_min(self->slack, 2 * self->took);
    self->at.snapshot = piece->snapshot; /* the first piece decides which one it is */
    struct span payload = buf_span(m->payload);
    if (!smr_receiver_take(&self->at, wanted_image(self), m)) {
        refuse(self, now, "a piece of it is malformed", out);
        return;
    }
    self->counters->pieces_staged++;
    self->tried = 0;
    self->alone_since = now;
    self->bytes += payload.size;
    self->piece = payload.size;
    self->pairs = piece->pairs;
    if (piece->image)
        take_image(self, now, m, out);
    else
        take_pairs(self, now, m, out);
    show(self, now, out);
}

/* --- time ------------------------------------------------------------------------------------------- */

/* A piece that was asked for again may have waited for an outage, which says nothing about its cost. */
static void rest(struct smr_fetch *self, wire_time now, struct smr_out *out)
{
    assert(self->state == SMR_FETCH_PACING);
    bool goes_on = self->rests || self->repeats > 0;
    wire_time rest = goes_on ? 0 : smr_pace_rest(&self->pace, now - self->asked, self->piece);
    self->rests = true;
    self->deadline = now + rest;
    if (rest == 0)
        ask_next(self, now, out);
}

/* Returns `offers` without the peers that have missed two probes which another one has answered: those may have died, too. */
static unsigned living_offers(const struct smr_fetch *self)
{
    wire_time newest = 0;
    unsigned living = self->offers;
    for (wire_replica peer = 0; peer < self->replica_count; peer++)
        newest = wire_time_max(newest, self->offered_at[peer]);
    for (wire_replica peer = 0; peer < self->replica_count; peer++) {
        if (newest - self->offered_at[peer] > self->timing.piece * 3 / 2)
            living &= ~(1u << peer);
    }
    return living;
}

static void repeat(struct smr_fetch *self, wire_time now, struct smr_out *out)
{
    wire_time allowed_until = leaves_at(self);
    if (now < allowed_until) {
        if (now >= self->repeat_at) {
            self->repeats++;
            send_ask(self, now, out);
        }
        wait_for_piece(self, now);
        probe_others(self, out);
        return;
    }
    self->counters->servers_given_up++;
    wire_replica silent = self->peer;
    if (self->at.snapshot != 0) /* if the first offer came late, the rest of the wait was this replica's own outage */
        self->left_after[silent] = allowed_until - self->asked;
    self->owes_since[silent] = self->at.snapshot == 0 ? self->asked : 0;
    shun(self, now, BUSY_FOR);
    self->without |= 1u << silent; /* otherwise two dead peers take turns, and the leader is never asked */
    if (self->offers != 0)
        self->without |= ~living_offers(self);
    ask_somebody(self, now, out);
    if (self->state == SMR_FETCH_ASKING)
        smr_out_say(out, false, "replica %u sends no snapshot: asking replica %u", silent, self->peer);
}

static void make_room(struct smr_fetch *self)
{
    if (self->needs_room && smr_can_refill(&self->electorate, self->self.replica, self->offers))
        base_of(self)->ops->discard(base_of(self)->self, self->keeps_state);
    self->needs_room = false;
}

void smr_fetch_wake(struct smr_fetch *self, wire_time now, struct smr_out *out)
{
    if (now < self->deadline)
        return;
    if (now < self->wanted_until)
        make_room(self);
    if (self->state == SMR_FETCH_WHOLE) {
        ask_applier(self, now, out);
    } else if (now >= self->wanted_until) {
        end_stage(self); /* kept for a while: it may be wanted again */
        self->state = SMR_FETCH_IDLE;
        self->deadline = WIRE_NEVER;
    } else if (self->state == SMR_FETCH_ASKING) {
        repeat(self, now, out);
    } else if (self->state == SMR_FETCH_PACING) {
        rest(self, now, out);
    } else {
        ask_somebody(self, now, out);
    }
}

void smr_fetch_pause(struct smr_fetch *self, wire_time now)
{
    if (end_stage(self) != WIRE_OK && self->state != SMR_FETCH_IDLE) {
        self->state = SMR_FETCH_RESTING;
        self->deadline = now + WIRE_SECOND;
    }
}

/* --- the end ---------------------------------------------------------------------------------------- */

enum wire_error smr_fetch_install(struct smr_fetch *self, wire_time now, struct smr_out *out)
{
    assert(self->state == SMR_FETCH_WHOLE && self->offered);
    assert(self->durable.snapshot == self->at.snapshot && self->durable.whole);
    enum wire_error error =
        base_of(self)->ops->install(base_of(self)->self, wire_writer_span(&self->image));
    if (error != WIRE_OK) {
        self->offered = false; /* the applier goes on, so what it asked before then does not count */
        self->counters->stages_full++;
        note_no_room(self, out);
        return error;
    }
    self->counters->snapshots_installed++;
    memset(self->left_after, 0, sizeof self->left_after);
    memset(self->least_wait, 0, sizeof self->least_wait);
    smr_out_say(out, false,
                "installed the snapshot of slot %" PRIu64 " from replica %u: %" PRIu64 " pairs; %" PRIu64
                " MB fetched in %.1f s",
                self->at.snapshot, self->peer, self->at.totals.pairs, self->bytes / 1000000,
                (double)(now - self->begun) / WIRE_SECOND);
    self->durable = (struct smr_mark){0};
    smr_fetch_drop(self);
    return WIRE_OK;
}

void smr_fetch_figures(const struct smr_fetch *self, struct wire_writer *out)
{
    static const char *const states[] = {"idle", "asking", "resting", "pacing", "whole"};
    uint64_t took = (uint64_t)(self->shown - self->begun) + 1;
    wire_figure_text(out, "fetch.state", states[self->state]);
    if (self->state == SMR_FETCH_IDLE)
        return;
    wire_figure_number(out, "fetch.from_replica", self->peer);
    wire_figure_number(out, "fetch.snapshot_slot", self->at.snapshot);
    wire_figure_number(out, "fetch.bytes", self->bytes);
    wire_figure_number(out, "fetch.percent", percent_of(self));
    if (self->shown > self->begun)
        wire_figure_number(out, "fetch.bytes_per_s", self->bytes * (uint64_t)WIRE_SECOND / took);
}
