/* The electorates of all partitions, as part of the managers' state (wire/electorate.h). Pure
 * bookkeeping: a group's leader says when a step is due (smr/proposer/plan.c).
 *
 *   BEGIN   makes the next electorate, if the last one is settled, it has the wished number of
 *           voters, and the leader has seen the registered disks in their seats. It names the
 *           registered disk of each seat.
 *   SETTLE  ends the change. The seats of the electorate before stay in use ...
 *   RETIRE  ... until this.
 *
 * A command about another electorate changes nothing, so each may come late or twice.
 *
 * Nobody votes in a chain. Its electorate follows the wish, and is settled once the chain has just
 * the wished members. */
#ifndef MADKV_MANAGER_ELECTORATES_H
#define MADKV_MANAGER_ELECTORATES_H

#include "manager/chains.h"
#include "manager/shape.h"

/* Runs a call. */
struct wire_plan_answer electorates_run(struct shape *shape,
                                        const struct wire_electorate_call *call);
/* After the wish or a chain has changed. */
void electorates_follow_chains(struct shape *shape, const struct chains *chains);

/* Whether a new disk may take the place of that seat's registered one now. */
bool electorates_spare(const struct shape *shape, uint32_t partition, wire_replica replica);
/* It has. If the seat was the only voter, the group begins anew: the disks of its other seats hold
 * another history, and a new electorate puts them out of date. */
void electorates_note_new_disk(struct shape *shape, uint32_t partition, wire_replica replica);

#endif
