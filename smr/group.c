#include "smr/group.h"

#include "smr/api/api.h"
#include "smr/applier/applier.h"
#include "smr/chain/forwarder.h"
#include "smr/chain/member.h"
#include "smr/snapshot/checkpointer.h"
#include "smr/paxos/acceptor.h"
#include "smr/paxos/proposer.h"
#include "smr/quepaxa/proposer.h"
#include "smr/quepaxa/recorder.h"
#include "smr/raft/acceptor.h"
#include "smr/raft/proposer.h"
#include "smr/snapshot/streamer.h"

struct smr_role smr_group_keeper(const struct smr_config *config, struct smr_log log)
{
    switch (config->protocol) {
    case WIRE_PROTOCOL_CHAIN:
        return smr_member_new(config, log);
    case WIRE_PROTOCOL_RAFT:
        return smr_raft_acceptor_new(config, log);
    case WIRE_PROTOCOL_QUEPAXA:
        return smr_recorder_new(config, log);
    default:
        return smr_acceptor_new(config, log);
    }
}

/* describe: of the machine. */
static struct smr_role orders(const struct smr_config *config, struct smr_traits (*describe)(struct span body))
{
    switch (config->protocol) {
    case WIRE_PROTOCOL_CHAIN:
        return smr_forwarder_new(config, describe);
    case WIRE_PROTOCOL_RAFT:
        return smr_raft_proposer_new(config);
    case WIRE_PROTOCOL_QUEPAXA:
        return smr_quepaxa_proposer_new(config);
    default:
        return smr_paxos_proposer_new(config);
    }
}

struct smr_group smr_group_new(const struct smr_config *config, struct smr_machine machine,
                               struct smr_log log)
{
    struct smr_config acceptors = *config;
    struct smr_config streamers = *config;
    streamers.doubt = log.ops->marks(log.self).doubt;
    acceptors.checkpointing.keeps_all = machine.base == NULL;
    acceptors.features = machine.ops->features;
    const struct smr_group group = {
        .protocol = config->protocol,
        .api = smr_api_new(config, machine.ops),
        .proposer = orders(config, machine.ops->describe),
        .acceptor = smr_group_keeper(&acceptors, log),
        .applier = smr_applier_new(config, machine),
        .checkpointer = smr_checkpointer_new(config, machine),
        .streamer = smr_streamer_new(&streamers, machine),
    };
    smr_applier_serve(group.applier);
    return group;
}

void smr_group_free(struct smr_group *group)
{
    group->api.ops->destroy(group->api.self);
    group->proposer.ops->destroy(group->proposer.self);
    group->acceptor.ops->destroy(group->acceptor.self);
    group->streamer.ops->destroy(group->streamer.self);
    group->checkpointer.ops->destroy(group->checkpointer.self);
    group->applier.ops->destroy(group->applier.self);
    *group = (struct smr_group){0};
}

const struct smr_counters *smr_group_proposer_counters(const struct smr_group *group)
{
    return group->protocol == WIRE_PROTOCOL_CHAIN ? smr_forwarder_counters(group->proposer)
                                                  : smr_proposer_counters(group->proposer);
}

bool smr_group_leads(const struct smr_group *group)
{
    return group->protocol == WIRE_PROTOCOL_CHAIN ? smr_forwarder_is_head(group->proposer)
                                                  : smr_proposer_leads(group->proposer);
}

struct wire_ballot smr_group_ballot(const struct smr_group *group)
{
    if (group->protocol == WIRE_PROTOCOL_CHAIN)
        return (struct wire_ballot){.round = smr_forwarder_epoch(group->proposer)};
    return smr_proposer_ballot(group->proposer);
}
