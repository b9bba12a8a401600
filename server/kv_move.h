/* What the steps of a move (wire/move.h) do to the state of a partition.
 *
 *     source   OFFER --> OFFERS --GIVE--> GAVE        target   TAKE --> TAKES --OWN--> TOOK
 *                          +----DROP----> NONE                            +---DROP---> NONE
 *
 * Any step may come late, twice, or from a mover that has been replaced. The rules:
 *
 *   - A partition only goes on to higher ids, and under one id only along the arrows.
 *   - GIVE counts only if it names the last closed round, no key has changed since, and no deal
 *     keeps a moving key. So the target has every change. Holding writes only brings that about.
 *   - A COPY counts only if no other one counted since before its page was read. So no copy
 *     replaces a newer one.
 *   - A copy lives at least as long as its original had left. So it may outlive the original, and
 *     OWN waits until every copy has expired whose original a client may have found gone.
 *   - OWN raises the versions of later writes above all that the source gave.
 *   - TAKE waits until the leftovers of earlier moves are purged.
 *
 * One thread, the applier's. */
#ifndef MADKV_SERVER_KV_MOVE_H
#define MADKV_SERVER_KV_MOVE_H

#include "server/kv_store.h"

/* Applies a MOVE at that place in the log, and appends the answer. */
void kv_move_step(struct kv_store *store, uint64_t place, const struct wire_move *move,
                  struct wire_writer *answer);
/* Applies a COPY, and appends the answer. room: scratch. False: it has a key of another slot. */
bool kv_move_copy(struct kv_store *store, const struct wire_copy *copy, struct wire_writer *room,
                  struct wire_writer *answer);
/* Before each command while the partition OFFERS: a hold may be over, or too many keys noted. */
void kv_move_tend(struct kv_store *store);
/* The share as an answer shows it. */
struct wire_share kv_move_share(const struct kv_store *store);

#endif
