/* The applier: runs the state machine over the chosen batches, in slot order, and the session table
 * that makes each call count once; answers the calls its own replica took, and reads once their
 * index is applied. Owns the state.
 *
 * Of a machine with a base it also makes checkpoints (Ongaro's thesis, 5.1, where the state is large):
 * it freezes machine, sessions, log time and applied slot together, which is quick, and has the
 * checkpointer write them while it applies on; what is frozen is dropped once that is durable. A life
 * begins from the last checkpoint and replays only what came after it. While more than a bound is in no
 * checkpoint the API is told to put writes off, and past a second bound nothing is applied either: the log
 * has it. A batch also waits between two commands while the API has not taken their large answers, and after
 * commands that have read much. No such wait changes what a command does.
 *
 * A snapshot that lies ready replaces the state, with any part of a batch in it: from INSTALL to INSTALLED the applier
 * neither applies nor reads, since the base may be of one slot or the other; then it drops what it has in
 * memory and goes on from the new base. It never goes back: a snapshot that is not ahead is turned down.
 *
 * Two tell it what is chosen: the acceptor, whose log has everything, and the proposer while it leads, which
 * is quicker. So a slot may come twice or before its turn; what is ahead by less than a window is kept until then.
 *
 * Takes CHOSEN from both, READ_AT from the API and the proposer, TAKEN, PARK and SUBMIT from the API, CHECKPOINTED, STAGED and INSTALLED
 * from the checkpointer, SAVE from the streamer and the acceptor, FLUSHED from the acceptor, ADMIN and FEATURES_ASK from the API;
 * sends APPLIED, FLUSH, RESULT, WOKEN, CHECKPOINT, INSTALL, PRESSURE, SKIPPED, CHORE, FEATURES, ADMIN_DONE, PREFERRED,
 * and SUBMIT of held commands. */
#ifndef MADKV_SMR_APPLIER_H
#define MADKV_SMR_APPLIER_H

#include "smr/config.h"
#include "smr/counters.h"
#include "smr/role.h"

/* Takes over the machine, and restores it from its base. */
struct smr_role smr_applier_new(const struct smr_config *config, struct smr_machine machine);
/* It is a replica's, and is woken at its deadline. So it may stop amid another replica's batch that reads much, to take
 * other messages. Without this call such a batch is applied whole, as a tool that replays a log expects. */
void smr_applier_serve(struct smr_role applier);

/* For the simulator and tests. */
const struct smr_counters *smr_applier_counters(struct smr_role applier);
wire_slot smr_applier_applied(struct smr_role applier);
uint64_t smr_applier_log_time_ms(struct smr_role applier);
/* Whether it waits between two commands of the next slot, so that its state is that of no slot. */
bool smr_applier_is_amid_batch(struct smr_role applier);
/* For a backup (smr/applier/pause.h). */
bool smr_applier_is_paused(struct smr_role applier);
/* Over machine, sessions and log time. */
uint64_t smr_applier_digest(struct smr_role applier);

/* For a salvage whose log has a hole: goes on as if all slots before `slot` were applied. It opens the sessions that the
 * batch needs, since the hole may have opened them, and assumes all features if none is in use. */
void smr_applier_skip_to(struct smr_role applier, wire_slot slot, struct span batch);

#endif
