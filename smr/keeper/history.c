/* Finds a disk that went back in time: a virtual machine's snapshot, or a directory put back from
 * a copy. It has forgotten promises and votes like a lost disk (smr/keeper/birth.c), but has kept
 * its birth, so it would vote again.
 *
 * Its peers are the witnesses. Each remembers the highest start that the disk has spoken from, and
 * its last COMPARED (smr/keeper/compare.c), and repeats both in each COMPARE. The disk is outdated
 * if that describes a past which it does not have:
 *
 *   - a later start than its own;
 *   - an answer in its own start that this process did not send (there are two copies);
 *   - a promise or a chosen slot from an earlier start that it did not find when it started.
 *
 * It is then in doubt (smr/keeper/doubt.c).
 * Witnesses remember in memory only, so an operator may put back all replicas of a stopped group. */
#include "smr/keeper/keeper_state.h"

#include "wire/log/feature.h"

/* --- the own disk ----------------------------------------------------------------------------- */

/* The durable record of what is chosen may lag, but the log holds every slot that was. */
void history_load(struct keeper *self, wire_time now)
{
    bool may_be_known = self->self.start > 1 && (self->features & WIRE_FEATURE_COMPARE) != 0;
    bool serves_at_once = !self->protocol->disks_vote || self->protocol->has_no_elections;
    bool waits = may_be_known && serves_at_once && !keeper_is_alone(self);
    self->history.waits_until = waits ? now + self->timing.resend : WIRE_NEVER;
    self->history.loaded = (struct position){self->hard.promised, self->highest};
    history_durable(self);
}

/* A restarted acceptor helps no candidate for the length of a lease, which gives the witnesses
 * time. A member of a chain or a recorder would serve at once, so it waits for its peers' answers. */
void history_settle(struct keeper *self, wire_time now, struct smr_out *out)
{
    bool have_answered = true;
    if (self->history.waits_until == WIRE_NEVER)
        return;
    for (wire_replica peer = 0; peer < self->replica_count; peer++)
        have_answered &=
            peer == self->self.replica || self->peers.known[peer].process.program.has_answered;
    if (!have_answered && now < self->history.waits_until)
        return;
    self->history.waits_until = WIRE_NEVER;
    keeper_tell_proposer(self, now, out);
}

void history_durable(struct keeper *self)
{
    self->history.durable = (struct position){self->hard.promised, self->hard.chosen};
}

/* Serial numbers begin at the random seed of the process, so that two copies use different ones. */
void history_sign(struct keeper *self, struct wire_compared_body *answer)
{
    if (self->durable_puts == self->puts)
        history_durable(self);
    answer->serial = self->seed + self->history.answers++;
    answer->promised = self->history.durable.promised;
    answer->chosen = self->history.durable.chosen;
}

static bool is_outdated(const struct keeper *self, const struct wire_compare_body *said)
{
    const struct history *history = &self->history;
    if (said->highest_start > self->self.start)
        return true;
    if (said->start == self->self.start)
        return said->serial - self->seed >= history->answers;
    return ballot_less(history->loaded.promised, said->promised) ||
           history->loaded.chosen < said->chosen;
}

void history_check(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    if (m->compare.nonce == self->self.birth.nonce && is_outdated(self, &m->compare))
        doubt_disk(self, m->compare.highest_start, &m->sender, out);
}

/* --- the peers' disks ------------------------------------------------------------------------- */

void history_note(struct keeper *self, const struct wire_message *m)
{
    struct peer_history *last = &self->peers.known[m->sender.replica].disk.history;
    bool is_same_process = last->start == m->sender.start;
    if (is_same_process && (int64_t)(m->compared.serial - last->serial) < 0)
        return; /* a late answer */
    *last = (struct peer_history){.start = m->sender.start,
                                  .serial = m->compared.serial,
                                  .position = {m->compared.promised, m->compared.chosen},
                                  .quoted = is_same_process ? last->quoted : 0};
}

struct wire_compare_body history_of(const struct keeper *self, wire_replica peer)
{
    const struct smr_peer *known = &self->peers.known[peer];
    const struct peer_history last = known->disk.history;
    return (struct wire_compare_body){.nonce = known->birth.nonce,
                                      .highest_start = known->start,
                                      .start = last.start,
                                      .serial = last.serial,
                                      .promised = last.position.promised,
                                      .chosen = last.position.chosen};
}

/* Returns true if a question repeats an older answer than the question before it did. Two copies
 * with the same start show themselves so, since each gets only the answers to its own questions. */
static bool quotes_older_answer(struct keeper *self, const struct wire_message *m)
{
    struct peer_history *last = &self->peers.known[m->sender.replica].disk.history;
    if (m->type != WIRE_MESSAGE_COMPARE || last->start != m->sender.start)
        return false;
    uint64_t before = last->quoted;
    last->quoted = m->compare.start == self->self.start ? m->compare.serial - self->seed + 1 : 0;
    return last->quoted < before;
}

/* Each new process asks for features, and is reminded before it gets the answer. So is a process
 * of another start, after each of its messages, and one that may have a copy. That reaches a copy to
 * which nobody connects. */
void history_remind(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    wire_replica peer = m->sender.replica;
    const struct peer_history *last = &self->peers.known[peer].disk.history;
    const struct peer_program *program = &self->peers.known[peer].process.program;
    bool is_downgraded = program->has_answered && !programs_can_compare(self, peer);
    bool may_be_new = m->type == WIRE_MESSAGE_FEATURES_ASK || last->start != m->sender.start;
    if (m->sender.role != WIRE_ROLE_LEARNER || m->payload != NULL || last->start == 0 ||
        !birth_equal(self->peers.known[peer].birth, m->sender.birth) || is_downgraded)
        return;
    if (quotes_older_answer(self, m) || may_be_new)
        keeper_answer(self, out, SMR_SEND, WIRE_MESSAGE_COMPARE, m)->compare =
            history_of(self, peer);
}
