/* The mover drives a live migration of hash slots, by iterative pre-copy (wire/kv/move.h). It runs
 * at the leader of the target partition.
 *
 *     managers         target (this partition)          source
 *     ERRAND, CLAIM -> TAKE -------------------------> OFFER
 *                      COPY <------------------------- PAGE     the walk over all pairs, and
 *                      COPY <------------------------- NOTE, PAGE   in between the changed keys
 *                      COPY <------------------------- NOTE that holds writes, PAGE
 *     MOVED <--------- OWN <-------------------------- GIVE
 *
 * Its *errand* is the task that the managers have for its partition. It has no durable state: it
 * derives each call from the errand and from the shares that source and target showed last, and it
 * reads those again after any failure. So the next leader's mover resumes the move, and two movers
 * at once do no harm (server/machine/kv_move.h).
 *
 *   - It has the source hold writes once few changed keys are left to copy. If clients change keys
 *     faster than it copies them, it does so earlier, so that a move always ends.
 *   - It holds no writes while a stuck transaction locks a moving key, or the managers are down.
 *   - If the target's log time stood still, the copies would expire later than their originals. It
 *     then copies the pairs that expire soon once more, so that OWN need not wait for them.
 *   - If the operator has cancelled the move, the source drops it first and then the target. The
 *     source's own mover drops it, too, since the target may be down for good.
 *
 * It also logs the fences that let other partitions retire (wire/kv/lifecycle.h).
 *
 * It has one call of a move under way at a time, and asks for its errand once a second. It runs in
 * the conductor's role, and shares its client core (server/coordinator/conductor.h). Pure. */
#ifndef MADKV_SERVER_MOVER_H
#define MADKV_SERVER_MOVER_H

#include "server/coordinator/caller.h"
#include "smr/config.h"

/* The most RPCs that a mover has under way. Other users of its caller leave room for them. */
enum { MOVER_CALLS_MAX = 3 };

struct mover;

/* caller: must outlive it. */
struct mover *mover_new(const struct smr_config *config, struct caller *caller);
void mover_free(struct mover **self);
/* For tests: the source reads no more than so many bytes for a page. */
void mover_bound_pages(struct mover *self, size_t bytes);
/* For tests: it renews if OWN would wait for longer than that. */
void mover_bound_own_wait(struct mover *self, uint64_t ms);

/* Tells whether this replica leads. Forgets the errand. */
void mover_lead(struct mover *self, wire_time now, bool leads);
/* Tells which move this partition collects copies for; 0: none. */
void mover_note_taking(struct mover *self, uint64_t id);
/* Returns true if the managers said, at a moment after `after`, that the partition owns no slots.
 * So it held no lock then. Only a leader learns that, within a second or two. */
bool mover_knows_empty(const struct mover *self, uint32_t partition, wire_time after);
/* Takes an RPC that has ended. Returns false if it was not the mover's. */
bool mover_hear(struct mover *self, wire_time now, const struct client_done *done);
/* Makes the calls that are due. */
void mover_pump(struct mover *self, wire_time now);
wire_time mover_deadline(const struct mover *self);
/* Appends the figures mover.*. */
void mover_figures(const struct mover *self, wire_time now, struct wire_writer *out);

#endif
