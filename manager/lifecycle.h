/* The life cycles of the partitions, as part of the managers' state. wire/kv/lifecycle.h explains the
 * stages. Pure bookkeeping.
 *
 * The managers log stages once their group uses the feature LIFE_CYCLE. They apply the commands
 * before that as programs of commit 3015e02 do, and only derive the stages for display. */
#ifndef MADKV_MANAGER_LIFECYCLE_H
#define MADKV_MANAGER_LIFECYCLE_H

#include "manager/shape.h"

/* Begins to log stages, unless it does already. A partition that was emptied before is retiring. */
void lifecycle_adopt(struct shape *shape);
/* Of a shape that logs stages. Returns true if exactly the partitions with seats have a stage, and
 * exactly those that are not in use are retiring or absent. */
bool lifecycle_is_sound(const struct shape *shape);
/* Fills in the life cycles of a shape that is to be shown. */
void lifecycle_show(const struct shape *shape, struct wire_shape *shown);
/* Appends figures for each partition, such as lifecycle.s2.stage (text), lifecycle.s2.incarnation
 * and lifecycle.s2.awaited. A cluster that never took an order has none. */
void lifecycle_figures(const struct shape *shape, struct wire_writer *out);

/* Refuses an order for so many partitions if one that it adds cannot start now. */
struct wire_shape_answer lifecycle_judge_growth(const struct shape *shape, uint32_t partitions);
/* Gives an unused or absent partition its next incarnation. */
void lifecycle_start(struct shape *shape, uint32_t partition);
/* Moves the partitions to the stages that follow from the order, the table and the moves. */
void lifecycle_advance(struct shape *shape);

/* Returns true if hash slots may move to that partition. */
bool lifecycle_may_take(const struct shape *shape, uint32_t partition);
/* Fills in what an errand says about fences and empty partitions. is_staffed: see below. */
void lifecycle_fill_errand(const struct shape *shape, uint32_t partition, bool is_staffed,
                           struct wire_errand *errand);
/* Runs FENCED. is_staffed: false if the partition is a chain that lacks members. */
void lifecycle_take_fences(struct shape *shape, uint32_t partition, bool is_staffed,
                           const struct wire_fences *fences);

/* For a checkpoint of a shape that logs stages: the reports that the managers wait for. */
void lifecycle_encode(const struct shape *shape, struct wire_writer *out);
void lifecycle_decode(struct shape *shape, struct wire_reader *in);

#endif
