/* Replicas compare their data. Consensus should make them equal; this finds out if a bug, bad
 * memory or a disk that went back in time has made them differ.
 *
 * The applier hands over a digest about once a second (smr/applier/applier_digest.c). The keeper
 * then asks each peer for its digest of that slot, or its newest before. If witnesses that are a
 * majority of the group agree on another digest, this replica is in doubt (smr/keeper/doubt.c). Any
 * other difference only raises an alarm, and an operator decides (smr/keeper/keep.c). A chain's
 * only whole member goes on until it has another, since the chain would end with it.
 *
 * A copy is no witness: it has the state of the replica that it was copied from, right or wrong. So
 * a replica marks itself before it takes a peer's state. It drops the mark once all other voters
 * have shown the same state, since then no dispute is older than the copy. A replica that fetches a
 * snapshot is no witness either, but it is one again if a peer's log brings it up to date first.
 *
 * Nor may a dispute end because one party falls behind and copies the other. So a replica marks
 * whom it differs from. Until that is settled, it takes a snapshot only from a witness that it does
 * not differ from.
 *
 * Question and answer also carry what smr/keeper/history.c needs. */
#include "smr/keeper/keeper_state.h"

#include <inttypes.h>

#include "wire/base/figures.h"
#include "wire/log/batch.h"

#define NEWEST (UINT64_MAX / 2) /* the highest slot that a message can hold */

/* A replica compares a digest that a peer has confirmed once in so many repeats. */
enum { IDLE_TURNS = 8 };

/* --- asking and answering --------------------------------------------------------------------- */

static void keep_digest(struct comparison *self, const struct wire_digest_body *digest)
{
    if (digest->slot <= self->digests[self->newest].of.slot)
        return;
    self->repeats = 0;
    self->newest = (self->newest + 1) % KEEPER_DIGESTS;
    self->digests[self->newest] = (struct own_digest){.of = *digest};
}

/* Returns the newest own digest up to that slot, or NULL. */
static struct own_digest *find_digest(struct comparison *self, wire_slot slot)
{
    for (size_t age = 0; age < KEEPER_DIGESTS; age++) {
        struct own_digest *digest =
            &self->digests[(self->newest + KEEPER_DIGESTS - age) % KEEPER_DIGESTS];
        if (digest->of.slot != 0 && digest->of.slot <= slot)
            return digest;
    }
    return NULL;
}

void compare_ask(struct keeper *self, wire_replica peer, wire_slot slot, struct smr_out *out)
{
    struct wire_message *m =
        smr_out_send(out, SMR_SEND, &self->learner, WIRE_MESSAGE_COMPARE, WIRE_ROLE_ACCEPTOR, peer);
    m->compare = history_of(self, peer);
    m->compare.slot = slot;
}

/* If that fails, it is repeated after the next digest. */
static void store_marks(const struct keeper *self)
{
    const struct wire_marks stored = self->log.ops->marks(self->log.self);
    if (stored.doubt == self->marks.doubt &&
        (stored.is_copy != self->marks.is_copy || stored.opponents != self->marks.opponents ||
         stored.has_gone_back != self->marks.has_gone_back))
        self->log.ops->put_marks(self->log.self, &self->marks);
}

void compare_note_copy(struct keeper *self, wire_slot slot)
{
    self->comparison.copied = slot;
    self->marks.is_copy = true;
    store_marks(self);
}

/* Peers rely on an answer until the next one, and a fetch may end before that. */
static bool may_be_copy(const struct keeper *self)
{
    return self->marks.is_copy || self->fetching;
}

void compare_forget_disputes(struct keeper *self)
{
    self->marks.opponents = 0;
    store_marks(self);
}

bool compare_trusts(const struct keeper *self, wire_replica peer)
{
    unsigned opponents = self->marks.opponents & ((1U << self->replica_count) - 1);
    return opponents == 0 || self->stateless ||
           ((opponents >> peer & 1U) == 0 && self->peers.known[peer].process.verdict.is_witness);
}

bool compare_is_stranded(const struct keeper *self)
{
    bool is = self->fetching && self->marks.opponents != 0 && self->replica_count > 1;
    for (wire_replica peer = 0; peer < self->replica_count; peer++)
        is &= peer == self->self.replica || !compare_trusts(self, peer);
    return is;
}

static bool is_confirmed(const struct keeper *self)
{
    bool by_all = !self->fetching && !self->stateless;
    for (wire_replica peer = 0; peer < self->electorate.voters; peer++) {
        const struct peer_verdict *verdict = &self->peers.known[peer].process.verdict;
        by_all &= peer == self->self.replica ||
                  (verdict->same > self->comparison.copied && verdict->different == 0);
    }
    return by_all;
}

/* Returns the opponents that witness no longer, if a majority of witnesses has the own state. */
static unsigned settled_disputes(const struct keeper *self)
{
    unsigned agreeing = !may_be_copy(self);
    unsigned gone = 0;
    for (wire_replica peer = 0; peer < self->electorate.voters; peer++) {
        const struct peer_verdict *verdict = &self->peers.known[peer].process.verdict;
        agreeing += verdict->is_witness && verdict->different == 0 &&
                    verdict->same >= self->comparison.disputed &&
                    verdict->same >= self->history.loaded.chosen;
        gone |= (unsigned)!verdict->is_witness << peer;
    }
    return agreeing >= smr_quorum(self->electorate.voters) ? gone : 0;
}

/* A verdict ends with the peer's process, so a peer that has started again is asked again. So is one
 * whose disk had not recorded that slot yet: else nobody would notice if that disk lost it. */
static bool has_confirmed(const struct keeper *self, wire_replica peer, wire_slot slot)
{
    const struct smr_peer *known = &self->peers.known[peer];
    const struct peer_verdict *verdict = &known->process.verdict;
    return self->votes && self->marks.opponents == 0 && verdict->is_witness &&
           verdict->same == slot && verdict->different == 0 &&
           known->disk.history.position.chosen >= slot;
}

void compare_receive_digest(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    self->comparison.repeats++;
    keep_digest(&self->comparison, &m->digest);
    self->marks.is_copy &= !is_confirmed(self);
    self->marks.has_gone_back &= self->now < self->doubt.gone_back_until;
    self->marks.opponents &= ~settled_disputes(self);
    store_marks(self);
    if (self->self.replica >= self->replica_count || self->replays_to != 0)
        return;
    wire_slot slot = self->marks.doubt == WIRE_DOUBT_DIVERGED ? NEWEST : m->digest.slot;
    for (wire_replica peer = 0; peer < self->replica_count; peer++) {
        if (self->comparison.repeats % IDLE_TURNS != 0 && has_confirmed(self, peer, slot))
            continue;
        if (programs_can_compare(self, peer))
            compare_ask(self, peer, slot, out);
        else if (peer != self->self.replica)
            programs_ask_if_unknown(self, peer, out);
    }
}

void compare_receive_question(struct keeper *self, const struct wire_message *m,
                              struct smr_out *out)
{
    history_check(self, m, out);
    if (m->sender.role != WIRE_ROLE_LEARNER)
        return;
    doubt_ask_back(self, m, out);
    if (m->compare.start == 0) /* a new process, though an old copy of a disk repeats its start */
        self->comparison.repeats = IDLE_TURNS - 1;
    const struct own_digest *found =
        keep_is_overruled(self) ? NULL : find_digest(&self->comparison, m->compare.slot);
    const struct wire_digest_body own = found == NULL ? (struct wire_digest_body){0} : found->of;
    struct wire_compared_body answer = {.slot = own.slot,
                                        .batch = own.batch,
                                        .log = own.log,
                                        .state = own.state,
                                        .votes = self->votes && !may_be_copy(self)};
    history_sign(self, &answer);
    /* The peer cuts its log by the answer's chosen slot (slots.c), so the disk records that first. */
    bool records = self->protocol->disks_vote && self->log_room != SMR_ROOM_NONE;
    if (records && answer.chosen > self->put_chosen)
        keeper_put_state(self, out);
    keeper_answer(self, out, records ? SMR_SEND_DURABLE : SMR_SEND, WIRE_MESSAGE_COMPARED, m)
        ->compared = answer;
}

/* --- judging ---------------------------------------------------------------------------------- */

/* Returns the own digest of exactly that slot, or NULL. Replicas whose logs differ take their
 * digests at different slots, so the chosen batch stands in for a missing one. */
static struct own_digest *digest_of(struct keeper *self, wire_slot slot, struct smr_out *out)
{
    struct own_digest *digest = find_digest(&self->comparison, slot);
    const struct smr_log_entry *entry;
    if (digest != NULL && digest->of.slot == slot)
        return digest;
    if (slot > self->hard.chosen || keeper_slot(self, slot, &entry, out) != WIRE_OK)
        return NULL;
    digest = &self->comparison.from_log;
    if (digest->of.slot != slot)
        *digest = (struct own_digest){
            .of = {.slot = slot, .batch = wire_batch_checksum(buf_span(entry->batch))}};
    return digest;
}

static bool differ(uint64_t own, uint64_t theirs)
{
    return own != 0 && theirs != 0 && own != theirs;
}

/* Returns the peer's first hash that differs from the own one, or 0. */
static uint64_t find_difference(const struct wire_digest_body *own,
                                const struct wire_compared_body *theirs)
{
    if (differ(own->batch, theirs->batch))
        return theirs->batch;
    if (differ(own->state, theirs->state))
        return theirs->state;
    return differ(own->log, theirs->log) ? theirs->log : 0;
}

static bool is_outvoted(const struct keeper *self, const struct own_digest *digest, uint64_t hash)
{
    unsigned count = 0;
    for (wire_replica peer = 0; peer < self->electorate.voters; peer++)
        count +=
            digest->others[peer] == hash && self->peers.known[peer].process.verdict.different != 0;
    return self->electorate.before == 0 && count >= smr_quorum(self->electorate.voters);
}

static void note_same(struct keeper *self, wire_replica peer, wire_slot slot)
{
    struct peer_verdict *verdict = &self->peers.known[peer].process.verdict;
    self->counters.digests_same++;
    if (slot > verdict->same)
        verdict->same = slot;
    if (slot <= verdict->different)
        return;
    verdict->different = 0;
    if (slot >= self->history.loaded.chosen) /* else it may be from before the dispute */
        self->marks.opponents &= ~(1U << peer);
}

static void note_different(struct keeper *self, wire_replica peer, wire_slot slot,
                           struct smr_out *out)
{
    struct peer_verdict *verdict = &self->peers.known[peer].process.verdict;
    self->counters.digests_different++;
    if (verdict->different == 0) {
        smr_events_add_number(&self->events, self->now, SMR_EVENT_DIFFERS, peer);
        smr_out_warn(out,
                     "replica %u has other data than this one at slot %" PRIu64
                     ": nothing is deleted unless a majority can tell which is wrong; "
                     "'madkv-admin status' says what to do",
                     peer, slot);
    }
    if (slot > verdict->different)
        verdict->different = slot;
    if (slot > self->comparison.disputed)
        self->comparison.disputed = slot;
    if (!self->keep.is_due)
        self->marks.opponents |= 1U << peer;
    store_marks(self);
}

void compare_receive_answer(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    const struct wire_compared_body *theirs = &m->compared;
    wire_replica peer = m->sender.replica;
    struct peer_verdict *verdict = &self->peers.known[peer].process.verdict;
    history_note(self, m);
    doubt_note_compared(self, m);
    verdict->has_answered = true;
    verdict->is_witness = theirs->votes;
    struct own_digest *own = theirs->slot == 0 ? NULL : digest_of(self, theirs->slot, out);
    if (own == NULL)
        return;
    uint64_t difference = find_difference(&own->of, theirs);
    own->others[peer] = theirs->votes ? difference : 0;
    if (difference == 0) {
        if (own->of.state != 0)
            note_same(self, peer, theirs->slot);
        return;
    }
    note_different(self, peer, theirs->slot, out);
    bool can_be_spared = self->protocol->disks_vote || self->is_spare_member;
    if (is_outvoted(self, own, difference) && can_be_spared)
        doubt_data(self, theirs->slot, out);
    else
        keep_note_difference(self, m, out);
}

void compare_figures(const struct keeper *self, struct wire_writer *out)
{
    char prefix[] = "peer_N";
    if (compare_is_stranded(self))
        wire_figure_number(out, "acceptor.is_stranded", 1);
    for (wire_replica peer = 0; peer < self->replica_count; peer++) {
        const struct peer_verdict *verdict = &self->peers.known[peer].process.verdict;
        if (!verdict->has_answered)
            continue;
        prefix[sizeof prefix - 2] = (char)('0' + peer);
        wire_figure_number_of(out, prefix, "same_slot", verdict->same);
        if (verdict->different != 0)
            wire_figure_number_of(out, prefix, "different_slot", verdict->different);
    }
}
