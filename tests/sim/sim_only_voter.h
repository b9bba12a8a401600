/* Replica 0 of a partition loses its disk during a change from or to one replica. */
#ifndef MADKV_TESTS_SIM_SIM_ONLY_VOTER_H
#define MADKV_TESTS_SIM_SIM_ONLY_VOTER_H

struct sim;

/* Does that in some lives whose operator changes the number of replicas. The cluster must have
 * converged, and has again afterwards. Returns false if only a salvage is left. */
bool sim_only_voter_lose_disk(struct sim *sim);
/* A scene of sim_scripts.h: the group shrinks, and the lost disk runs again before the others have
 * recorded the new one. They promise it a ballot, and it ends before it hears that. */
bool sim_only_voter_miss_promises(struct sim *sim);

#endif
