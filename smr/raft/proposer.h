/* The proposer of a Raft replica (Ongaro and Ousterhout, 2014; sections as in smr/raft/acceptor.h):
 * how a candidate becomes the leader (smr/proposer/proposer.h), and when an entry is committed,
 * which is "chosen" here.
 *
 *   claiming    this replica's acceptor votes for the new term, and reports its entries behind the
 *               chosen bar
 *   preparing   the candidate asks the others for their votes. It needs none of their logs, since
 *               no vote goes to a candidate that lacks a committed entry (5.4.1)
 *   leading     the leader sends entries to all in order; those of earlier terms keep their ballots
 *
 * The proposer takes PROMISE and LAST from this replica's acceptor, and VOTE and APPENDED from all.
 * It sends ASK_VOTE, REQUEST_VOTE and APPEND to all, and PREPARE to this replica's acceptor. */
#ifndef MADKV_SMR_RAFT_PROPOSER_H
#define MADKV_SMR_RAFT_PROPOSER_H

#include "smr/proposer/proposer.h"

struct smr_role smr_raft_proposer_new(const struct smr_config *config);

#endif
