/* The keeper's part in finding slow replicas (smr/lag/lag.h). It times its commits for the own
 * proposer. And since peers can reach no other role, it tells them what that proposer has measured. */
#include "smr/keeper/keeper_state.h"

enum { DISK_BYTES_PER_US = 50 }; /* a healthy disk takes at least so many */

/* The shell commits right after a step, and the thread does nothing else until that is done. A
 * replica that catches up commits far more at a time than its peers, so size is excused. */
void pings_note_commit(struct keeper *self, wire_time now)
{
    struct pings *pings = &self->pings;
    wire_time took = now - pings->steps.last - (wire_time)(pings->put_bytes / DISK_BYTES_PER_US);
    if (self->durable_puts != self->puts) {
        smr_mean_add(&pings->commits, wire_time_max(took, 1));
        pings->last_commit = now - pings->steps.last;
    }
    pings->put_bytes = 0;
    pings->steps.last = now; /* the disk's time is not the thread's */
}

static void answer_own(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    struct pings *pings = &self->pings;
    struct wire_message *n = smr_steps_answer(&pings->steps, &self->self, m, out);
    n->pong.commit = (uint64_t)smr_mean_value(&pings->commits);
    pings->commits = (struct smr_mean){0};
    pings->own = m->ping;
    pings->notices.are_wanted = true;
    if (self->self.replica >= self->replica_count)
        return;
    for (wire_replica peer = 0; peer < self->replica_count; peer++)
        n->pong.pingable |= (uint64_t)programs_can_compare(self, peer) << peer;
}

/* Reports a silence of the own proposer as a wait of its threads, in place of its last figure. */
static void answer_peer(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    const struct wire_ping_body *own = &self->pings.own;
    wire_time silence = self->now - (wire_time)own->at;
    struct wire_message *n = keeper_answer(self, out, SMR_SEND, WIRE_MESSAGE_PONG, m);
    n->pong = (struct wire_pong_body){.at = m->ping.at,
                                      .commit = self->pings.checkpoint_time,
                                      .threads = silence >= SMR_WAITS_SLICE ? (uint64_t)silence
                                                                            : own->threads,
                                      .disk = own->disk,
                                      .network = own->network,
                                      .is_slow = own->is_slow,
                                      .has_paused = own->has_paused};
    smr_lag_notify(&self->pings.notices, self->now, m->ping.threads, &self->self, out);
}

void pings_receive(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    if (m->sender.replica == self->self.replica)
        answer_own(self, m, out);
    else if (self->pings.own.at != 0)
        answer_peer(self, m, out);
}
