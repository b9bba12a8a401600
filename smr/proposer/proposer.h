/* The proposer of a replica whose group elects its leader, whatever the protocol: it stands for election, and while it
 * leads, orders commands and confirms reads. How a vote is asked for and counted is for the protocol to say:
 * smr/paxos/proposer.h, smr/raft/proposer.h.
 *
 *     following -> asking -> claiming -> preparing -> leading -> yielding
 *         ^----------+----------+-----------+-----------+-----------'
 *
 *   following  a leader is heard, or its silence is not long enough yet
 *   asking     would a majority vote for this replica? raises no ballot, so that a replica which was cut off does
 *              not disturb a working leader (Ongaro's thesis, 9.6)
 *   claiming   the new ballot is being made durable at the own acceptor, before anybody else hears it:
 *              so no ballot is ever used twice, whatever crashes
 *   preparing  the others are asked for their votes
 *   leading    many slots are on their way at once; nothing is served before the opening batch of this ballot
 *              is chosen
 *   yielding   leadership is being handed over on purpose: nothing is read or proposed in this ballot
 *              any more; calls that come in wait to be told who leads now
 *
 * Takes ASKED, PROMISE, NACK, HEARTBEAT_ACK, RELEASED, FILL, INDEX_ASK and INDEX_TELL from acceptors, and what the
 * protocol takes; HEARD and SUCCEED from its own; SUBMIT, READ, ADMIN and LEASE_OVER from the API; PREFERRED from the
 * applier. Sends HEARTBEAT, RELEASE, SUCCEED, INDEX_ASK and INDEX_TELL to
 * acceptors, and what the protocol sends, ATTACH, CHOOSE, HAND and CATCH_UP to its own, REFUSED, LEADERSHIP, LEASE,
 * LEASE_OVER and ADMIN_DONE to the API, CHOSEN and READ_AT to the applier.
 *
 * Files, by where the input comes from: proposer.c the role and its states; births.c which votes count at all;
 * evidence.c leaders whose process has ended; election.c; leading.c; rounds.c its speed tricks; reads.c;
 * spread.c reads at followers; handover.c; prefer.c a preferred leader; electorate.c and plan.c another number of
 * replicas; distance.c replicas that are far away; disk.c disks without room; slow.c slow replicas. */
#ifndef MADKV_SMR_PROPOSER_PROPOSER_H
#define MADKV_SMR_PROPOSER_PROPOSER_H

#include "smr/config.h"
#include "smr/counters.h"
#include "smr/role.h"

struct proposer_protocol;

struct smr_role smr_proposer_new(const struct smr_config *config, const struct proposer_protocol *protocol);

/* For the simulator and tests. */
const struct smr_counters *smr_proposer_counters(struct smr_role proposer);
bool smr_proposer_leads(struct smr_role proposer);
/* It stands for election, after a majority said that it would vote for it. */
bool smr_proposer_campaigns(struct smr_role proposer);
/* How many replicas it may ask for their votes. */
unsigned smr_proposer_seats(struct smr_role proposer);
/* Would it answer a read right now, on its own clock, without asking anybody? */
bool smr_proposer_holds_lease(struct smr_role proposer, wire_time now);
struct wire_ballot smr_proposer_ballot(struct smr_role proposer);
/* Bit per acceptor whose vote it counts, or counted when it began to lead. */
unsigned smr_proposer_promises(struct smr_role proposer);

#endif
