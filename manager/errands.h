/* Moves of hash slots, as part of the managers' state (wire/cluster/shape.h).
 *
 * The managers do not decide who owns a slot: they hand out moves, and their table follows the
 * partitions' reports. A move begins only when its target claims it, so the operator can take back
 * an order whose machines never start. A move lasts until it is reported, so its target stays in
 * use even if the order has changed. */
#ifndef MADKV_MANAGER_ERRANDS_H
#define MADKV_MANAGER_ERRANDS_H

#include "manager/chains.h"
#include "manager/shape.h"

/* Runs ERRAND, CLAIM, MOVED or FENCED on a founded shape, and sets *errand. */
enum wire_shape_verdict errands_run(struct shape *shape, const struct chains *chains,
                                    const struct wire_shape_call *call, struct wire_errand *errand);

#endif
