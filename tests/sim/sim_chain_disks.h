/* A chain stops, and starts on old disks that no peer remembers in a later state.
 *
 * The disks of a healthy chain are copied twice. After each copy the managers remove some replicas
 * and take them in again, so places and epochs change, with or without writes. Then all replicas
 * stop, and each gets one of its copies or keeps its disk. At least one of those disks has every
 * acknowledged slot. No step may remove the last copy of such a slot, and the chain must serve
 * again; the usual checks judge what it answers. */
#ifndef MADKV_TESTS_SIM_SIM_CHAIN_DISKS_H
#define MADKV_TESTS_SIM_SIM_CHAIN_DISKS_H

#include "tests/sim/sim.h"

/* Call it in a healthy cluster. Does nothing unless the life has the feature
 * `copy_disk`, and a chain of several replicas with the newest program. */
void sim_chain_disks_put_back(struct sim *sim);

#endif
