/* Moves of hash slots, as part of the managers' state (wire/shape.h).
 *
 * The managers decide no ownership: they hand out work, and their table follows the reports. A move
 * begins only when its target claims it, so a wish whose machines never start can be taken back. A
 * move stays until it is reported, so its target stays in use even if the wish has changed. */
#ifndef MADKV_MANAGER_ERRANDS_H
#define MADKV_MANAGER_ERRANDS_H

#include "manager/shape.h"

/* Runs ERRAND, CLAIM or MOVED on a founded shape, and sets *errand. */
enum wire_shape_verdict errands_run(struct shape *shape, const struct wire_shape_call *call,
                                    struct wire_errand *errand);

#endif
