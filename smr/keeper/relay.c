/* The keeper carries its siblings' messages over the learners' connections, which are nearly idle.
 * The API has no connection to peers (smr/api/api_forward.c), and those of the proposer may be full
 * (smr/proposer/leading.c).
 *
 * A sibling names the receiver in the field `peer`. The receiver finds the sender there. */
#include "smr/keeper/keeper_state.h"

#include "wire/log/feature.h"

static wire_replica *peer_of(struct wire_message *m)
{
    return m->type == WIRE_MESSAGE_FORWARD     ? &m->forward.peer
           : m->type == WIRE_MESSAGE_FORWARDED ? &m->forwarded.peer
                                               : &m->alive.peer;
}

static void send_copy(const struct wire_sender *sender, const struct wire_message *m,
                      enum wire_role to, wire_replica replica, struct smr_out *out)
{
    struct wire_message *copy = smr_out_send(out, SMR_SEND, sender, m->type, to, replica);
    *copy = *m;
    copy->sender = *sender;
    copy->client = (struct wire_client){0};
    copy->payload = buf_ref(m->payload);
    *peer_of(copy) = m->sender.replica;
}

void relay_to_peer(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    struct wire_message message = *m;
    wire_replica peer = *peer_of(&message);
    if (peer >= self->peers.replica_count || peer == self->self.replica)
        return;
    if (m->type == WIRE_MESSAGE_FORWARDED)
        send_copy(&self->self, m, WIRE_ROLE_LEARNER, peer, out);
    else if ((self->peers.known[peer].process.program.known & WIRE_FEATURE_DOUBT) != 0)
        send_copy(&self->learner, m, WIRE_ROLE_ACCEPTOR, peer, out);
}

/* It only puts off an election. It grants no lease. */
static void answer_alive(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    if (!self->votes || !ballot_equal(m->alive.ballot, self->leader) ||
        keeper_is_past(self, self->leader))
        return;
    self->leader_heard = self->now;
    send_copy(&self->self, m, WIRE_ROLE_LEARNER, m->sender.replica, out);
}

void relay_from_peer(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    if (m->type != WIRE_MESSAGE_ALIVE)
        send_copy(&self->self, m, WIRE_ROLE_API, self->self.replica, out);
    else if (m->sender.role == WIRE_ROLE_LEARNER)
        answer_alive(self, m, out);
    else
        send_copy(&self->self, m, WIRE_ROLE_PROPOSER, self->self.replica, out);
}
