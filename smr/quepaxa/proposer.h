/* The proposer of a QuePaxa replica (Tennage and others, SOSP 2023). Any proposer can decide any
 * slot, and competing proposers cannot block each other. The leader only saves round trips.
 *
 *   phases.c   how a proposer decides one slot; read this first
 *   window.c   which slots it proposes in, and who may use the top priority
 *   barrier.c  reads and reconfigurations, which must find every decided slot
 *   hedging.c  when a follower proposes, and how it becomes the leader
 *   role.c     which file takes which input
 *
 * The paper's replicas never restart, lose a disk or change their number. The rules for that are
 * ours. Heartbeats, leadership transfer and the steps of a reconfiguration are those of
 * smr/proposer/proposer.h.
 *
 * Takes RECORDED and HIGHEST from recorders; sends them RECORD, DECIDED, BARRIER and ASK. */
#ifndef MADKV_SMR_QUEPAXA_PROPOSER_H
#define MADKV_SMR_QUEPAXA_PROPOSER_H

#include "smr/proposer/proposer.h"

struct smr_role smr_quepaxa_proposer_new(const struct smr_config *config);

#endif
