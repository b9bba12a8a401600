/* Replicas compare their data. Consensus should make them equal; this finds out if a bug, bad
 * memory or a disk that went back in time has made them differ.
 *
 * The applier hands over a digest about once a second (smr/applier/applier_digest.c). The keeper
 * then asks each peer for its digest of that slot, or its newest before. If a majority of the group
 * agrees on another digest, this replica is the wrong one: its process sets the directory aside and
 * starts again as a new disk. Any other difference only raises an alarm.
 *
 * Question and answer also carry what smr/keeper/history.c needs. */
#include "smr/keeper/keeper_state.h"

#include <inttypes.h>

#include "wire/base/figures.h"
#include "wire/log/batch.h"

/* --- asking and answering --------------------------------------------------------------------- */

static void keep_digest(struct comparison *self, const struct wire_digest_body *digest)
{
    if (digest->slot <= self->digests[self->newest].of.slot)
        return;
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

static void ask(struct keeper *self, wire_replica peer, wire_slot slot, struct smr_out *out)
{
    struct wire_message *m =
        smr_out_send(out, SMR_SEND, &self->learner, WIRE_MESSAGE_COMPARE, WIRE_ROLE_ACCEPTOR, peer);
    m->compare = history_of(self, peer);
    m->compare.slot = slot;
}

void compare_receive_digest(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    keep_digest(&self->comparison, &m->digest);
    if (self->self.replica >= self->replica_count || self->replays_to != 0)
        return;
    for (wire_replica peer = 0; peer < self->replica_count; peer++) {
        if (programs_can_compare(self, peer))
            ask(self, peer, m->digest.slot, out);
        else if (peer != self->self.replica)
            programs_ask_if_unknown(self, peer, out);
    }
}

void compare_receive_question(struct keeper *self, const struct wire_message *m,
                              struct smr_out *out)
{
    if (!history_check(self, &m->compare, out) || m->sender.role != WIRE_ROLE_LEARNER)
        return;
    const struct own_digest *found = find_digest(&self->comparison, m->compare.slot);
    const struct wire_digest_body own = found == NULL ? (struct wire_digest_body){0} : found->of;
    struct wire_message *n = keeper_answer(self, out, SMR_SEND, WIRE_MESSAGE_COMPARED, m);
    n->compared = (struct wire_compared_body){.slot = own.slot,
                                              .batch = own.batch,
                                              .log = own.log,
                                              .state = own.state,
                                              .votes = self->votes};
    history_sign(self, &n->compared);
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
        count += digest->others[peer] == hash;
    return self->electorate.before == 0 && count >= smr_quorum(self->electorate.voters);
}

static void note_same(struct keeper *self, struct peer_verdict *verdict, wire_slot slot)
{
    self->counters.digests_same++;
    if (slot > verdict->same)
        verdict->same = slot;
    if (slot > verdict->different)
        verdict->different = 0;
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
                     ": start all replicas of the group, so that a majority can tell which is "
                     "wrong; nothing is deleted",
                     peer, slot);
    }
    if (slot > verdict->different)
        verdict->different = slot;
}

void compare_receive_answer(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    const struct wire_compared_body *theirs = &m->compared;
    wire_replica peer = m->sender.replica;
    struct peer_verdict *verdict = &self->peers.known[peer].process.verdict;
    history_note(self, m);
    verdict->has_answered = true;
    struct own_digest *own = theirs->slot == 0 ? NULL : digest_of(self, theirs->slot, out);
    if (own == NULL)
        return;
    uint64_t difference = find_difference(&own->of, theirs);
    own->others[peer] = theirs->votes ? difference : 0;
    if (difference != 0 && is_outvoted(self, own, difference))
        smr_out_die(out, WIRE_DIVERGED,
                    "the data of this replica differ from those of a majority of its group");
    else if (difference != 0)
        note_different(self, peer, theirs->slot, out);
    else if (own->of.state != 0)
        note_same(self, verdict, theirs->slot);
}

void compare_figures(const struct keeper *self, struct wire_writer *out)
{
    char prefix[] = "peer_N";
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
