/* An operator who prefers a leader amid all faults (smr/proposer/prefer.c). */
#ifndef MADKV_TESTS_SIM_PREFER_H
#define MADKV_TESTS_SIM_PREFER_H

#include "tests/sim/sim.h"

/* Orders it of that replica, again and again for a second. False: it is down. */
bool sim_prefer(struct sim *sim, const struct sim_node *node);

#endif
