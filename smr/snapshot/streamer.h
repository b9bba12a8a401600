/* The streamer: sends the state in this replica's base to a peer that asks for it, a piece an answer
 * (smr/snapshot/snapshot.h). It has a thread and sockets of its own, so that votes and heartbeats never wait.
 *
 * It serves from one view of the base, and lets a second peer begin only once the first makes no progress. It knows only which
 * piece a peer got last, and when: everything else a question says itself, so that questions may be lost, doubled
 * and late. A view that nobody asks for is closed.
 *
 * While nobody asks, it compares the base with its image now and then (smr/snapshot/scrub.h).
 *
 * Takes SNAPSHOT_ASK from learners of peers and, for a backup, from its own API; answers SNAPSHOT or SNAPSHOT_DENIED; says STREAMING to its own
 * acceptor, and SAVE to its own applier if a newer state is asked for than there is. */
#ifndef MADKV_SMR_STREAMER_H
#define MADKV_SMR_STREAMER_H

#include "smr/config.h"
#include "smr/counters.h"
#include "smr/role.h"

/* Of the machine only `fits` is called. Its base: NULL if it has none; then there is nothing to send. Must
 * outlive the role. */
struct smr_role smr_streamer_new(const struct smr_config *config, struct smr_machine machine);

/* For the simulator and tests. */
const struct smr_counters *smr_streamer_counters(struct smr_role streamer);

#endif
