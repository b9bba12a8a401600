#include "smr/peers.h"

void smr_peers_init(struct smr_peers *self, const struct smr_config *config)
{
    assert(config->replica_count >= 1 && config->replica_count <= WIRE_REPLICA_COUNT_MAX);
    assert(config->self.replica < config->replica_count);
    *self = (struct smr_peers){.self = config->self,
                               .replica_count = config->is_elastic ? WIRE_REPLICA_COUNT_MAX : config->replica_count};
    smr_peer_become(&self->known[config->self.replica], config->self.birth, config->self.start);
}

enum smr_sender_kind smr_peers_judge(const struct smr_peers *self, const struct wire_sender *sender)
{
    bool ours = wire_sender_same_group(sender, &self->self) && sender->replica < self->replica_count &&
                !smr_peers_is_stranger(self, sender);
    if (!ours)
        return SMR_SENDER_FOREIGN;
    const struct smr_peer *known = &self->known[sender->replica];
    /* The own roles are of one process; a new disk is known to the acceptor first. */
    if (sender->replica == self->self.replica || birth_equal(sender->birth, known->birth))
        return sender->start < known->start ? SMR_SENDER_OLD_START : SMR_SENDER_CURRENT;
    /* Two new disks of a manager may take the same generation. Only one of them comes to vote, and the keepers
     * decide which (smr/keeper/birth.c). */
    bool is_rival = !self->decides_births && sender->group == WIRE_GROUP_MANAGERS && sender->birth.generation > 1;
    return sender->birth.generation + is_rival <= known->birth.generation ? SMR_SENDER_OLD_DISK : SMR_SENDER_CURRENT;
}

bool smr_peers_belongs(const struct smr_peers *self, const struct wire_sender *sender,
                       struct smr_counters *counters)
{
    bool is_foreign = smr_peers_judge(self, sender) == SMR_SENDER_FOREIGN;
    counters->foreign_messages += is_foreign;
    return !is_foreign;
}

bool smr_peers_admit(struct smr_peers *self, const struct wire_sender *sender,
                     struct smr_counters *counters)
{
    enum smr_sender_kind kind = smr_peers_judge(self, sender);
    counters->foreign_messages += kind == SMR_SENDER_FOREIGN;
    counters->old_births += kind == SMR_SENDER_OLD_DISK;
    counters->old_starts += kind == SMR_SENDER_OLD_START;
    if (kind != SMR_SENDER_CURRENT)
        return false;
    struct smr_peer *known = &self->known[sender->replica];
    smr_peer_become(known, sender->replica == self->self.replica ? known->birth : sender->birth, sender->start);
    return true;
}

void smr_peers_die_replaced(struct smr_out *out)
{
    smr_out_die(out, WIRE_IDENTITY,
                "this replica was started from another directory since, so this one is out of "
                "date: start it with that one, or with an empty one");
}
