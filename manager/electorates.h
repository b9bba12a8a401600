/* The configurations (electorates) of all partitions, as part of the managers' state
 * (wire/log/electorate.h). Pure bookkeeping: a group's leader says when a step is due
 * (smr/proposer/plan.c).
 *
 *   BEGIN   makes the next electorate, if the last one is settled, it has the wished number of
 *           voters, and the leader has seen the registered disks in their seats. It names the
 *           registered disk of each seat.
 *   SETTLE  ends the change. The seats of the electorate before stay in use ...
 *   RETIRE  ... until this.
 *
 * A command about another electorate changes nothing, so each may come late or twice.
 *
 * No disk is replaced during a change, except that of an only voter, without which the change cannot
 * end. Its server judges whether that loses writes, so its REGISTER names the electorate that it has
 * judged. SETTLE then counts only from a leader that knows the new disk, and names that disk.
 *
 * A chain has no votes. Its electorate follows the operator's order, and is settled once the chain
 * has exactly the ordered members. */
#ifndef MADKV_MANAGER_ELECTORATES_H
#define MADKV_MANAGER_ELECTORATES_H

#include "manager/chains.h"
#include "manager/shape.h"

/* Runs a call. */
struct wire_plan_answer electorates_run(struct shape *shape,
                                        const struct wire_electorate_call *call);
/* Returns true if the members of the chain are the first `seats` replicas, and each holds
 * everything. */
bool electorates_chain_has(const struct wire_chain *chain, uint8_t seats);
/* Updates the chains' electorates. Call it after the operator's order or a chain has changed. */
void electorates_follow_chains(struct shape *shape, const struct chains *chains);

/* Returns true if a new disk may replace the seat's registered disk now. */
bool electorates_spare(const struct shape *shape, uint32_t partition, wire_replica replica);
/* The same for a REGISTER with a stamp. */
bool electorates_spare_only_voter(const struct shape *shape, const struct wire_map_call *call);
/* Call it after a new disk has replaced the seat's old one. If the seat was the only voter, the
 * group begins anew: the other seats' disks hold another history, so a new electorate makes them
 * out of date. */
void electorates_note_new_disk(struct shape *shape, uint32_t partition, wire_replica replica);

#endif
