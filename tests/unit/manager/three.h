/* One partition of three replicas, as the managers know it. */
#ifndef MADKV_TESTS_UNIT_MANAGER_THREE_H
#define MADKV_TESTS_UNIT_MANAGER_THREE_H

#include "manager/chains.h"

extern struct wire_map map;
extern struct chains chains;

/* The first disks of the replicas are registered, and term 5 is taken. */
void begin_three(void);
void end_three(void);
/* Registers the next disk of a replica. */
void register_next(wire_replica replica);

#endif
