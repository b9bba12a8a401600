/* Replica 0's new disk while a partition changes from or to one replica.
 *
 * Replica 0 is the only voter of one of the two electorates, so each election needs its vote. Its
 * new disk therefore cannot wait for a leader to choose the open slots, as in birth.c. In QuePaxa
 * its own proposer decides them with the other recorders (smr/quepaxa/window.c). In the other
 * protocols it votes without knowing the lost disk's votes. Until the change is settled, these rules
 * make up for that:
 *
 *   - A proposer also needs a majority of the seats without replica 0, and a leader that the lost
 *     disk has elected steps down (smr/proposer/electorate.c). The new disk serves only proposers
 *     that obey this: their programs know the rule, and their ballots are of the new electorate.
 *   - The managers let only such a leader settle the change (manager/electorates.h).
 *   - No other new disk counts this one as a witness.
 *
 * That recovers each write that a majority of the seats has chosen. But the lost disk may also have
 * chosen writes alone. So the new disk needs one of two sets of witnesses:
 *
 *   no loss   The group shrinks, and a majority of the seats has recorded the new disk before it
 *             promised any ballot of the new electorate. Each election in that electorate asks one
 *             of them, whose promise names the new disk. So the lost disk never votes alone.
 *             QuePaxa promises nothing, and needs both majorities for each slot of a change.
 *   loss      The operator accepts it, and all other seats have recorded the new disk. It learns
 *             each slot that any of them knows to be chosen, so that no two replicas differ.
 *
 * The joiner registers the disk only if it expects one of them. But the lost disk may run again, and
 * collect promises before the others have recorded the new one. They cannot tell whether their
 * promises have reached it, so the new disk then needs the operator after all. */
#include "smr/keeper/keeper_state.h"

#include "wire/log/feature.h"

#define REPORT_LIFE (3 * WIRE_SECOND) /* a peer whose last answer is older may be down */

bool only_voter_is_new(const struct keeper *self)
{
    return self->self.replica == 0 && self->self.group != WIRE_GROUP_MANAGERS &&
           self->protocol->disks_vote &&
           wire_electorate_lost_only_voter(&self->electorate, self->self.birth.generation);
}

bool only_voter_ignores(const struct keeper *self, wire_replica proposer)
{
    return only_voter_is_new(self) && proposer != self->self.replica &&
           (self->peers.known[proposer].process.program.known & WIRE_FEATURE_ONLY_VOTER) == 0;
}

/* What the voters that have recorded this disk say together. */
struct witnesses {
    unsigned count;              /* of them */
    unsigned unpromised;         /* those that had promised no ballot of the new electorate */
    struct wire_ballot promised; /* the highest */
    wire_slot chosen;            /* likewise */
    wire_slot highest;           /* likewise */
};

/* Counts only the peers that have answered a SOUNDNESS of that time or later. */
static struct witnesses find_witnesses(const struct keeper *self, wire_time since)
{
    struct witnesses found = {0};
    for (wire_replica i = 1; i < self->replica_count; i++) {
        const struct birth_answer *answer = &self->peers.known[i].disk.answer;
        const struct peer_report *report = &self->peers.known[i].process.report;
        if (!answer->recorded || !answer->votes || report->asked_at < since)
            continue;
        found.count++;
        found.unpromised += wire_electorate_is_after(&self->electorate, answer->promised.round);
        if (ballot_less(found.promised, answer->promised))
            found.promised = answer->promised;
        if (answer->highest > found.highest)
            found.highest = answer->highest;
        if (report->chosen > found.chosen)
            found.chosen = report->chosen;
    }
    return found;
}

static bool are_enough(const struct keeper *self, struct witnesses found)
{
    return wire_electorate_rules_out_loss(&self->electorate, found.unpromised) ||
           (self->accepts_loss && found.count + 1 == self->replica_count);
}

bool only_voter_needs_operator(const struct keeper *self)
{
    const struct witnesses found = find_witnesses(self, 0);
    return only_voter_is_new(self) && !self->hard.admitted && !self->adopted &&
           found.count == self->replica_count - 1U && !are_enough(self, found);
}

/* A leader tells its own log of a chosen slot a little later than its applier. So the peers' reports
 * count only a lease after they have shut out the lost disk. */
static void learn_from_witnesses(struct keeper *self, wire_time now, struct smr_out *out)
{
    if (!are_enough(self, find_witnesses(self, 0)))
        return;
    if (self->reports_from == 0)
        self->reports_from = now + SMR_LEASE_MAX;
    struct witnesses found =
        find_witnesses(self, wire_time_max(self->reports_from, now - REPORT_LIFE));
    if (!are_enough(self, found))
        return;
    /* The goal falls if a peer crashes and forgets what it knew, since no leader may be left. */
    if (self->wanted == 0 || found.chosen < self->wanted)
        self->wanted = found.chosen;
    learner_ask_if_wanting(self, now, out);
    if (self->hard.chosen < self->wanted)
        return;
    birth_promise(self, found.promised, out);
    birth_adopt(self, now, self->protocol->has_no_elections ? found.highest : self->wanted, out);
}

void only_voter_wake(struct keeper *self, wire_time now, struct smr_out *out)
{
    if (self->adopted)
        keeper_tell_proposer(self, now, out);
    else
        doubt_ask_all(self, now, out);
    if (self->has_named_loss || !only_voter_needs_operator(self))
        return;
    self->has_named_loss = true;
    smr_out_warn(out, "recovering: only this replica's lost disk may hold the newest writes, and "
                      "that disk is out of date now; give --accept_data_loss to go on with the "
                      "others' data");
}

bool only_voter_prepare(struct keeper *self, wire_time now, struct smr_out *out)
{
    const struct wire_ballot first = {.round = self->electorate.number * WIRE_ELECTORATE_ROUNDS};
    assert(only_voter_is_new(self) && !self->hard.admitted);
    if (!self->adopted)
        learn_from_witnesses(self, now, out);
    if (!self->adopted || self->hard.chosen < self->wanted || now < self->helps_after)
        return false;
    if (!self->protocol->has_no_elections)
        birth_promise(self, first, out);
    return true;
}
