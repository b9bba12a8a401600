/* The keeper of a replica's log, whatever the protocol: it stores slots, learns what is chosen,
 * catches up from peers, feeds the applier in slot order, cuts what nobody will ask for, and knows
 * whether its disk may vote. How a slot comes to be stored and chosen is for the protocol to say:
 * smr/paxos/acceptor.h, smr/raft/acceptor.h, smr/chain/member.h, smr/quepaxa/recorder.h.
 *
 * What it says to others is durable before it is spoken: every such answer is a SEND_DURABLE behind
 * the put it speaks of. Its promised ballot (of a chain: the epoch) never falls.
 *
 * Takes from proposers what the protocol takes, and ATTACH; from peers' learners LEARN, BIRTH; as a
 * learner LEARNED, BIRTH_KNOWN; from the applier APPLIED, FLUSH; from the streamer STREAMING. Answers each
 * where it came from; sends CHOSEN to the applier, HEARD to the own proposer, LEARN and BIRTH to
 * its peers, FILL to a leader it may not vote for yet, FETCH to the checkpointer. What the
 * checkpointer and the streamers of peers say to each other passes through here, since here are the
 * sockets.
 *
 * Files, by where the input comes from: keeper.c siblings and peers; birth.c whether this disk may
 * vote; votes.c what candidates hear; leases.c what leaders say, but for their values; learner.c
 * what is chosen, peers, the applier; learner_snapshot.c what has to do with snapshots; slots.c the
 * slots in memory and on disk. */
#ifndef MADKV_SMR_KEEPER_KEEPER_H
#define MADKV_SMR_KEEPER_KEEPER_H

#include "smr/config.h"
#include "smr/counters.h"
#include "smr/role.h"

struct keeper_protocol;

/* Only reads the log, which stays the caller's and must outlive the role; what it wants written it
 * puts out as effects. A log that cannot be read makes the first wake() end with out->fatal. */
struct smr_role smr_keeper_new(const struct smr_config *config, struct smr_log log,
                               const struct keeper_protocol *protocol);

/* For the simulator and tests. */
const struct smr_counters *smr_keeper_counters(struct smr_role keeper);
wire_slot smr_keeper_chosen(struct smr_role keeper);
struct wire_ballot smr_keeper_promised(struct smr_role keeper);
/* Does its disk vote? */
bool smr_keeper_votes(struct smr_role keeper);

#endif
