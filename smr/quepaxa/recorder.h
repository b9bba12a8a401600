/* The recorder of a QuePaxa replica (Tennage and others, "QuePaxa: Escaping the tyranny of timeouts
 * in consensus", SOSP 2023): how the keeper of its log (smr/keeper/keeper.h) answers proposers.
 *
 * A recorder promises nothing and refuses no proposer. It notes the proposals that it gets for a
 * slot, and answers with a summary of them once that is durable.
 *
 * Takes RECORD, DECIDED, BARRIER and ASK from proposers, HAND from the own one, and what any leader
 * says (smr/keeper/leases.c). Sends RECORDED, HIGHEST, ASKED, NACK and FILL. */
#ifndef MADKV_SMR_QUEPAXA_RECORDER_H
#define MADKV_SMR_QUEPAXA_RECORDER_H

#include "smr/keeper/keeper.h"

struct smr_role smr_recorder_new(const struct smr_config *config, struct smr_log log);

#endif
