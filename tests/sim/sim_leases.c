/* An acceptor that answers a heartbeat votes for no other replica until the lease in that heartbeat
 * has run out, by true time, or its leader has released it. That holds across restarts too.
 *
 * A stale read shows a broken lease only if a majority breaks it at once and the old leader is cut
 * off. This check fails at the first acceptor that breaks one. */
#include "tests/sim/sim_leases.h"

#include "smr/round.h"

static bool has_sent(const struct smr_out *out, size_t first, enum wire_type type)
{
    for (size_t i = first; i < out->count; i++) {
        const struct smr_effect *effect = &out->effects[i];
        if (smr_is_send(effect->kind) && effect->message.type == type)
            return true;
    }
    return false;
}

/* A lease for the own proposer is left out: it ends with the process. */
static void note_grant(const struct sim *sim, struct sim_node *node, const struct wire_message *m)
{
    struct sim_grant *grant = &node->grant;
    struct wire_ballot ballot = m->heartbeat.ballot;
    if (ballot_less(ballot, grant->ballot) || !ballot_less(grant->released, ballot))
        return;
    grant->ballot = ballot;
    grant->until =
        ballot.replica == node->replica ? 0 : sim->now + smr_round_lease(m->heartbeat.round);
}

static void note_release(struct sim_grant *grant, struct wire_ballot ballot)
{
    if (ballot_less(grant->released, ballot))
        grant->released = ballot;
    if (ballot_equal(grant->ballot, ballot))
        grant->until = 0;
}

static void check_vote(struct sim *sim, const struct sim_node *node, struct wire_ballot ballot,
                       bool votes)
{
    const struct sim_grant *grant = &node->grant;
    if (sim->now >= grant->until || ballot.replica == grant->ballot.replica ||
        ballot_less(ballot, grant->ballot))
        return;
    if (votes)
        sim_fail(sim, "node %d: votes for replica %d, %d us before the lease of replica %d ends",
                 node->index, ballot.replica, (int)(grant->until - sim->now),
                 grant->ballot.replica);
    sim->happenings->candidates_refused_for_a_lease++;
}

void sim_leases_check(struct sim *sim, struct sim_node *node, const struct wire_message *message,
                      const struct smr_out *out, size_t first)
{
    if (sim_node_is_chain(sim, node) || !sim_reads_by_lease(sim))
        return;
    if (message->type == WIRE_MESSAGE_HEARTBEAT && has_sent(out, first, WIRE_MESSAGE_HEARTBEAT_ACK))
        note_grant(sim, node, message);
    else if (message->type == WIRE_MESSAGE_RELEASE)
        note_release(&node->grant, message->release.ballot);
    else if (message->type == WIRE_MESSAGE_PREPARE)
        check_vote(sim, node, message->prepare.ballot, has_sent(out, first, WIRE_MESSAGE_PROMISE));
    else if (message->type == WIRE_MESSAGE_REQUEST_VOTE)
        check_vote(sim, node, message->request_vote.ballot,
                   has_sent(out, first, WIRE_MESSAGE_VOTE));
}
