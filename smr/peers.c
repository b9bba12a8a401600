#include "smr/peers.h"

void smr_peers_init(struct smr_peers *self, const struct smr_config *config)
{
    assert(config->replica_count >= 1 && config->replica_count <= WIRE_REPLICA_COUNT_MAX);
    assert(config->self.replica < config->replica_count);
    *self = (struct smr_peers){.self = config->self,
                               .replica_count = config->is_elastic ? WIRE_REPLICA_COUNT_MAX : config->replica_count};
    self->known[config->self.replica] =
        (struct smr_peer){.birth = config->self.birth, .start = config->self.start};
}

bool smr_peers_belongs(const struct smr_peers *self, const struct wire_sender *sender,
                       struct smr_counters *counters)
{
    bool ours = wire_sender_same_group(sender, &self->self) && sender->replica < self->replica_count &&
                !smr_peers_is_stranger(self, sender);
    counters->foreign_messages += !ours;
    return ours;
}

bool smr_peers_admit(struct smr_peers *self, const struct wire_sender *sender,
                     struct smr_counters *counters)
{
    if (!smr_peers_belongs(self, sender, counters))
        return false;
    struct smr_peer *known = &self->known[sender->replica];
    /* The own roles are of one process; a new disk is known to the acceptor first. */
    bool own = sender->replica == self->self.replica;
    if (!own && !birth_equal(sender->birth, known->birth)) {
        /* Two new disks of a manager may take the same generation. Only one of them comes to vote, and the keepers
         * decide which (smr/keeper/birth.c). */
        bool is_rival = !self->decides_births && sender->group == WIRE_GROUP_MANAGERS && sender->birth.generation > 1;
        if (sender->birth.generation + is_rival <= known->birth.generation) {
            counters->old_births++;
            return false;
        }
        *known = (struct smr_peer){.birth = sender->birth};
    }
    if (sender->start < known->start) {
        counters->old_starts++;
        return false;
    }
    known->start = sender->start;
    return true;
}

void smr_peers_die_replaced(struct smr_out *out)
{
    smr_out_die(out, WIRE_IDENTITY,
                "this replica was started from another directory since, so this one is out of "
                "date: start it with that one, or with an empty one");
}
