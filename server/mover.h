/* The mover: brings hash slots into its own partition while that replica leads (wire/move.h).
 *
 *     managers         target (this partition)          source
 *     ERRAND, CLAIM -> TAKE -------------------------> OFFER
 *                      COPY <------------------------- PAGE     the walk over all pairs, and
 *                      COPY <------------------------- NOTE, PAGE   in between the changed keys
 *                      COPY <------------------------- NOTE that holds writes, PAGE
 *     MOVED <--------- OWN <-------------------------- GIVE
 *
 * It keeps nothing that counts: it chooses each call by its errand and by the shares that source
 * and target showed last, and reads them again after any failure. So the next leader's mover goes
 * on where this one died, and two movers at once do no harm (server/kv_move.h).
 *
 *   - It holds writes once the list of changed keys is short. If clients change keys faster than it
 *     copies them, it holds writes earlier, so that a move always ends.
 *   - It holds none while a deal that keeps a moving key is stuck, nor while the managers are down.
 *   - If the operator has taken the wish back, the source drops the move first and then the target.
 *     The source's mover sees to its half too, since the target may be down for good.
 *
 * It makes one call on a partition at a time, and asks the managers for its errand once a second.
 * It lives in the conductor's role, whose client core it shares (server/conductor.h). Pure. */
#ifndef MADKV_SERVER_MOVER_H
#define MADKV_SERVER_MOVER_H

#include "server/caller.h"
#include "smr/config.h"

struct mover;

/* caller: must outlive it. */
struct mover *mover_new(const struct smr_config *config, struct caller *caller);
void mover_free(struct mover **self);
/* For tests: the source reads no more than so many bytes for a page. */
void mover_bound_pages(struct mover *self, size_t bytes);

/* This replica leads from now on, or not. */
void mover_lead(struct mover *self, wire_time now, bool leads);
/* This partition collects the copies of that move; 0: of none. */
void mover_note_taking(struct mover *self, uint64_t id);
/* A call of the caller has ended. False: it was not the mover's. */
bool mover_hear(struct mover *self, wire_time now, const struct client_done *done);
/* Makes the calls that are due. */
void mover_pump(struct mover *self, wire_time now);
wire_time mover_deadline(const struct mover *self);
/* Appends the figures mover.*. */
void mover_figures(const struct mover *self, struct wire_writer *out);

#endif
