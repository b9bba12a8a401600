/* The configuration of the managers' own group, as part of their state. Pure bookkeeping.
 *
 * The group changes by the steps of any other (manager/electorates.h), with its own log as the
 * master of Vertical Paxos. That is no circle: a step is chosen before any replica acts on it.
 *
 * No log registers the managers' disks; their peers do (smr/keeper/birth.c). A disk may therefore
 * be replaced while a BEGIN is on its way. But until the change is settled, each leader needs
 * promises of a majority of the voters before, and these name every such disk. So here SETTLE,
 * not BEGIN, records the disks whose votes count. */
#ifndef MADKV_MANAGER_OWN_GROUP_H
#define MADKV_MANAGER_OWN_GROUP_H

#include "manager/shape.h"

/* Runs the order MANAGERS. founders: their number by the flags, on which all managers agree. */
struct wire_shape_answer own_group_order(struct shape *shape, uint8_t founders,
                                         const struct wire_shape_call *call);
/* Runs a call about the managers' electorate. There is no plan before the first order. */
struct wire_plan_answer own_group_run(struct shape *shape, const struct wire_electorate_call *call);
/* Erases the addresses of managers that are not in use, so that other nodes may take them. */
void own_group_forget_idle(struct shape *shape);

#endif
