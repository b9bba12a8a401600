/* Replica 0 of a partition loses its disk during a change from or to one replica. */
#ifndef MADKV_TESTS_SIM_SIM_ONLY_VOTER_H
#define MADKV_TESTS_SIM_SIM_ONLY_VOTER_H

#include <stdbool.h>

struct sim;

/* Does that in some lives whose operator changes the number of replicas. The cluster must have
 * converged, and has again afterwards. Returns false if only a salvage is left. */
bool sim_only_voter_lose_disk(struct sim *sim);

#endif
