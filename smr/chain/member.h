/* Chain replication (van Renesse and Schneider, OSDI 2004) at one replica's log.
 *
 * A member of a chain: how the keeper of its log (smr/keeper/keeper.h) stores what is passed to it. What is a
 * ballot there is an epoch here. There are no votes, so no disk waits to be admitted: one that takes the place of
 * another is another member (manager/chains.h).
 *
 *   - The promised ballot is the epoch. It rises only when the own forwarder adopts one (PREPARE), which
 *     also tells what is stored beyond the chosen bar; a message of any other epoch is refused and counted.
 *     The head's PREPARE gets the same answer, but raises nothing.
 *   - Slots come from the own forwarder (the head's, and what it stores again in a new epoch) or from the
 *     predecessor's. Once a slot is durable whoever sent it is told, and of a predecessor's slot the own
 *     forwarder, with the batch, so that it can be passed on.
 *   - "Chosen" is "acknowledged by the tail": the tail's forwarder says so (CHOOSE), and the own one is
 *     told what that comes to (HEARD), once it is durable.
 *   - What forwarders of other replicas have to say to the own one is handed on. */
#ifndef MADKV_SMR_CHAIN_MEMBER_H
#define MADKV_SMR_CHAIN_MEMBER_H

#include "smr/keeper/keeper.h"

struct smr_role smr_member_new(const struct smr_config *config, struct smr_log log);

#endif
