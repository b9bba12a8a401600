/* The acceptor of a Raft replica (Ongaro and Ousterhout, "In search of an understandable consensus
 * algorithm", USENIX ATC 2014; sections are those of its extended version): how the keeper of its
 * log (smr/keeper/keeper.h) votes, and takes a leader's entries.
 *
 * What the paper's figure 2 calls a server's persistent state is here: currentTerm and votedFor are
 * the promised ballot (term, candidate), log[] is the keeper's log, where each entry bears the
 * ballot of the leader that made it. commitIndex is the chosen bar. The leader's part of a server
 * is smr/raft/proposer.h.
 *
 * A VOTE or APPENDED leaves only once its vote or entry is on the disk (SEND_DURABLE).
 *
 * Where this differs from the paper:
 *   - A term is taken over together with a vote or an entry, never from a candidate that gets no
 *     vote. Terms that are only heard of reach this replica's candidate, which asks in a higher
 *     one; so a replica with an old log deposes no leader.
 *   - If an entry does not follow, the leader does not look for the last entry that both have
 *     (5.3). All logs agree up to what is chosen; the replica learns that from any peer, as with
 *     other protocols, and keeps the entry meanwhile.
 *
 * The acceptor takes ASK_VOTE, REQUEST_VOTE and APPEND from all proposers, PREPARE and HAND from
 * this replica's, and the messages of any leader (smr/keeper/leases.c). */
#ifndef MADKV_SMR_RAFT_ACCEPTOR_H
#define MADKV_SMR_RAFT_ACCEPTOR_H

#include "smr/keeper/keeper.h"

struct smr_role smr_raft_acceptor_new(const struct smr_config *config, struct smr_log log);

#endif
