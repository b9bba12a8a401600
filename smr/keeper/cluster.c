/* Keeps the managers of two clusters apart.
 *
 * Managers talk before they have founded a cluster, so the `cluster` of their messages is a hash of
 * their flags. That also fits a manager of an earlier cluster at the same addresses. So once the
 * state names its cluster, the keeper and the proposer sign with that, too, and drop what is signed
 * otherwise. After a start the keeper is silent until the applier has read the name from the log.
 *
 * Programs of commit d6bf024 refuse a signed message. The keeper signs only once the group uses a
 * feature, which excludes them. */
#include "smr/keeper/keeper_state.h"

#include <inttypes.h>

void cluster_load(struct keeper *self)
{
    if (self->self.group != WIRE_GROUP_MANAGERS || keeper_is_alone(self) || self->hard.chosen == 0)
        return;
    self->replays_to = self->hard.chosen;
    self->birth_deadline = WIRE_NEVER;
}

void cluster_note_applied(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    uint64_t founded = m->applied.features != 0 ? m->applied.cluster : 0;
    if (founded == self->self.founded)
        return;
    self->self.founded = self->learner.founded = self->peers.self.founded = founded;
    keeper_tell_proposer(self, self->now, out);
}

void cluster_settle(struct keeper *self, wire_time now, struct smr_out *out)
{
    bool needs_peers = self->damaged != 0 || self->stateless;
    if (self->replays_to == 0 ||
        (self->self.founded == 0 && self->applied < self->replays_to && !needs_peers))
        return;
    self->replays_to = 0;
    self->birth_deadline = now;
    keeper_tell_proposer(self, now, out);
    learner_ask_if_wanting(self, now, out);
}

/* A majority has elected a leader, so a manager that meets another cluster's leader must end. */
static void meet_stranger(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    if (m->type == WIRE_MESSAGE_HEARTBEAT)
        smr_out_die(out, WIRE_IDENTITY,
                    "this directory belongs to another cluster than the other managers: start this "
                    "manager with the right directory, or with an empty one");
    if (!self->has_met_stranger)
        smr_out_warn(out,
                     "manager %u is of cluster %016" PRIx64 ", and this one of %016" PRIx64
                     ": they ignore each other; check which directory is the wrong one",
                     m->sender.replica, m->sender.founded, self->self.founded);
    self->has_met_stranger = true;
}

bool cluster_admits(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    if (wire_sender_same_group(&m->sender, &self->self) &&
        smr_peers_is_stranger(&self->peers, &m->sender))
        meet_stranger(self, m, out);
    return smr_peers_belongs(&self->peers, &m->sender, &self->counters) &&
           (self->replays_to == 0 || m->sender.replica == self->self.replica);
}
