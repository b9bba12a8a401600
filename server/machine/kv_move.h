/* Applies the steps of a migration of hash slots (wire/kv/move.h) to a partition's state.
 *
 *     source   OFFER --> OFFERS --GIVE--> GAVE        target   TAKE --> TAKES --OWN--> TOOK
 *                          +----DROP----> NONE                            +---DROP---> NONE
 *
 * Any step may come late, twice, or from a mover that has been replaced. The rules:
 *
 *   - A partition only goes on to higher ids, and under one id only along the arrows.
 *   - GIVE takes effect only if it names the last closed round, no key has changed since, and no
 *     transaction locks a moving key. So the target has every change. Holding writes helps to
 *     reach that state, but safety does not depend on it.
 *   - A COPY takes effect only if no other one has since its page was read. So no copy replaces a
 *     newer one.
 *   - A copy lives at least as long as its original had left, so it may outlive the original. OWN
 *     waits until every copy has expired whose original a client may have found expired. After an
 *     outage of the target, that takes as long as the outage did. So RENEW has the pairs that
 *     expire soon copied again. If the renewal has reached past the time of GIVE, OWN waits only
 *     for the copies that were made since RENEW.
 *   - OWN raises the versions of later writes above all that the source gave.
 *   - TAKE waits until the leftovers of earlier moves are purged.
 *
 * One thread, the applier's. */
#ifndef MADKV_SERVER_KV_MOVE_H
#define MADKV_SERVER_KV_MOVE_H

#include "server/store/kv_store.h"

/* Applies a MOVE at that place in the log, and appends the answer. */
void kv_move_step(struct kv_store *store, uint64_t place, const struct wire_move *move,
                  struct wire_writer *answer);
/* Applies a COPY, and appends the answer. room: scratch. Returns false if the page has a key of
 * another slot, or belongs to a renewal that has not begun. */
bool kv_move_copy(struct kv_store *store, const struct wire_copy *copy, struct wire_writer *room,
                  struct wire_writer *answer);
/* Call before each command while the partition OFFERS. Ends a hold that has timed out, and aborts
 * the move if too many keys are noted. */
void kv_move_tend(struct kv_store *store);
/* Returns the share as an answer shows it. */
struct wire_share kv_move_share(const struct kv_store *store);

#endif
