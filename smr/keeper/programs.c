/* Which features the peers' programs know (wire/log/feature.h).
 *
 * The keeper asks each process of a peer when it first hears from it, and all peers whenever the
 * own API asks. It passes every answer on to the API, which decides (smr/api/quest.h).
 *
 * Programs of commit d6bf024 drop the question, and so look like a replica that is down. To tell
 * the two apart, the keeper repeats an unanswered question together with a BIRTH, which every
 * version answers. A peer that answers only the BIRTH several times in a row knows no feature. */
#include "smr/keeper/keeper_state.h"

#include "smr/api/quest.h"
#include "wire/log/feature.h"

enum { IGNORED_MAX = 3 }; /* questions in a row; fewer may just have been lost */

static bool lacks_features(const struct keeper *self, const struct peer_program *program)
{
    return (self->features_used & ~program->known) != 0;
}

bool programs_is_fit(const struct keeper *self, wire_replica replica)
{
    return replica == self->self.replica ||
           !lacks_features(self, &self->peers.known[replica].process.program);
}

bool programs_can_compare(const struct keeper *self, wire_replica peer)
{
    return (self->features & self->peers.known[peer].process.program.known &
            WIRE_FEATURE_COMPARE) != 0;
}

void programs_note_used(struct keeper *self, uint64_t features)
{
    self->features_used = features;
    if (self->log.ops->use != NULL)
        self->log.ops->use(self->log.self, features);
}

static void ask(struct keeper *self, wire_replica peer, struct smr_out *out)
{
    struct peer_program *program = &self->peers.known[peer].process.program;
    smr_out_send(out, SMR_SEND, &self->learner, WIRE_MESSAGE_FEATURES_ASK, WIRE_ROLE_ACCEPTOR,
                 peer);
    program->is_probed = program->is_asked && self->votes;
    if (program->is_probed)
        birth_show(self, peer, out);
    program->is_asked = true;
    program->ask_at = self->now + (program->has_answered ? SMR_QUEST_PATIENCE : SMR_QUEST_AGAIN);
}

void programs_ask_if_unknown(struct keeper *self, wire_replica peer, struct smr_out *out)
{
    if (self->peers.known[peer].process.program.known == 0)
        smr_out_send(out, SMR_SEND, &self->learner, WIRE_MESSAGE_FEATURES_ASK, WIRE_ROLE_ACCEPTOR,
                     peer);
}

/* Includes the features in use, or a released peer would take this replica for too old. */
static uint64_t own_offer(const struct keeper *self)
{
    return self->features & (~self->withheld | self->features_used);
}

static void tell_api(const struct keeper *self, wire_replica replica, uint64_t known,
                     struct smr_out *out)
{
    struct wire_message *m = smr_out_tell(out, &self->self, WIRE_MESSAGE_FEATURES, WIRE_ROLE_API);
    m->features.replica = replica;
    m->features.known = known;
}

static void take_answer(struct keeper *self, wire_replica peer, uint64_t offered, uint64_t withheld,
                        struct smr_out *out)
{
    struct peer_program *program = &self->peers.known[peer].process.program;
    program->has_answered = true;
    program->known = offered | withheld;
    tell_api(self, peer, offered, out);
    if (!lacks_features(self, program) || program->is_reported)
        return;
    program->is_reported = true;
    smr_out_warn(out,
                 "replica %u runs an older version of MadKV than this group needs, and cannot take "
                 "part: upgrade it",
                 peer);
}

/* Ignores messages with a payload: they may still turn out to be damaged, and must then have no
 * effect. */
void programs_note_sender(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    wire_replica peer = m->sender.replica;
    struct peer_program *program = &self->peers.known[peer].process.program;
    if (peer == self->self.replica || self->features == 0 || m->payload != NULL)
        return;
    bool is_open = !program->has_answered || lacks_features(self, program);
    if (is_open && m->type != WIRE_MESSAGE_FEATURES && self->now >= program->ask_at)
        ask(self, peer, out);
}

/* The electorate goes first, so that the API knows how many answers it needs. */
void programs_ask_all(struct keeper *self, struct smr_out *out)
{
    electorate_tell_api(self, out);
    tell_api(self, self->self.replica, own_offer(self), out);
    for (wire_replica i = 0; i < self->replica_count && self->replays_to == 0; i++) {
        if (i != self->self.replica)
            ask(self, i, out);
    }
}

void programs_receive_order(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    self->withheld = 0;
    struct wire_message *n = smr_out_tell(out, &self->self, WIRE_MESSAGE_ADMIN_DONE, WIRE_ROLE_API);
    n->admin_done.tag = m->admin.tag;
    n->admin_done.outcome = WIRE_ADMIN_DONE;
}

void programs_receive_ask(const struct keeper *self, const struct wire_message *m,
                          struct smr_out *out)
{
    struct wire_message *n = smr_out_send(out, SMR_SEND, &self->self, WIRE_MESSAGE_FEATURES,
                                          WIRE_ROLE_LEARNER, m->sender.replica);
    n->features.replica = self->self.replica;
    n->features.known = own_offer(self) | (self->is_founder ? WIRE_FOUNDER_BIT : 0);
    n->features.used = self->features & self->withheld;
}

void programs_receive_answer(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    struct peer_program *program = &self->peers.known[m->sender.replica].process.program;
    program->is_asked = program->is_probed = false;
    program->ignored = 0;
    take_answer(self, m->sender.replica, m->features.known, m->features.used, out);
}

void programs_receive_birth_known(struct keeper *self, const struct wire_message *m,
                                  struct smr_out *out)
{
    struct peer_program *program = &self->peers.known[m->sender.replica].process.program;
    if (!program->is_probed)
        return;
    program->is_probed = false;
    if (program->ignored < IGNORED_MAX)
        program->ignored++;
    if (program->ignored == IGNORED_MAX)
        take_answer(self, m->sender.replica, 0, 0, out);
}
