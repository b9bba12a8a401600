/* Readiness: whether the group can count on this replica, so that an operator may stop another.
 *
 * A replica is ready if it votes, and has applied all that was chosen when it first heard a leader.
 * It needs no leader afterwards, so the death of others leaves it ready. A chain has no heartbeats:
 * there the forwarder knows whether the log is complete, and the keeper only waits for the state. */
#include "smr/keeper/keeper_state.h"

void ready_load(struct keeper *self)
{
    self->ready = (struct readiness){.counts_from = self->helps_after,
                                     .has_goal = !self->protocol->disks_vote,
                                     .goal = self->hard.chosen};
}

/* A replica that has just started votes for no new leader, since it may have granted a lease. */
void ready_note_heartbeat(struct keeper *self, wire_time now, wire_slot chosen)
{
    if (self->ready.has_goal || now < self->ready.counts_from)
        return;
    self->ready.has_goal = true;
    self->ready.goal = chosen;
}

const char *ready_why_not(const void *keeper)
{
    const struct keeper *self = keeper;
    if (self->marks.doubt != WIRE_DOUBT_NONE)
        return "its data are in doubt; `madkv-admin status` says what to do";
    if (self->awaits_bootstrap)
        return "it waits for managers that have a cluster, or for `madkv-admin bootstrap`";
    if (!self->votes)
        return "it does not vote yet";
    if (!self->ready.has_goal)
        return "it has not heard a leader yet";
    bool lacks_data = self->fetching || self->stateless || self->damaged != 0;
    if (lacks_data || self->behind_from != 0 || self->applied < self->ready.goal)
        return "it is catching up";
    return NULL;
}
