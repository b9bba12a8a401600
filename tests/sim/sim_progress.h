/* The simulator's one rule of progress: while a sound majority is connected, calls succeed.
 * Otherwise `status` names the cause, and the runbook's step ends it.
 *
 * A seed that breaks the rule changes the product, sim_survives, or the table in sim_stops.c. */
#ifndef MADKV_TESTS_SIM_SIM_PROGRESS_H
#define MADKV_TESTS_SIM_SIM_PROGRESS_H

#include "tests/sim/sim_cluster.h"

/* --- sim_survival.c --------------------------------------------------------------------------- */

/* What a fault or an order would do to a group. Zero-initialised, it does nothing. */
struct sim_risk {
    unsigned lost; /* a bit for each replica that loses its disk, or stays away */
    uint8_t wish;  /* the operator orders so many replicas; 0: it gives no order */
};

/* Returns true if the group can go on afterwards: each present or ordered electorate keeps a
 * majority of sound disks, and a chain keeps a whole member. It asks no process. */
bool sim_survives(const struct sim *sim, const struct sim_cluster_group *group,
                  struct sim_risk risk);

/* --- sim_progress.c --------------------------------------------------------------------------- */

/* Faults end, but as many replicas as each group can spare stay dead, deaf or mute. */
void sim_minority_draw(struct sim *sim);
/* Returns false if all replicas were healed already. */
bool sim_minority_heal(struct sim *sim);
/* Runs from the end of faults until the running clients and a new one are served, and then heals
 * the minority. Returns false if the operator had to salvage the cluster, which ends the life. */
bool sim_serve_by_majority(struct sim *sim);

/* --- sim_stops.c ------------------------------------------------------------------------------ */

/* Returns true if the disk of each whole member was damaged. A peer may have repaired it since. */
bool sim_stop_has_damaged_chain(const struct sim *sim, const struct sim_cluster_group *group);
/* Returns true if `status` says `chain_damaged` of the group. */
bool sim_stop_names_damaged_chain(struct sim *sim, const struct sim_cluster_group *group);
/* Calls do not succeed. Fails the life unless this is a known stop that `status` names, and then
 * takes the runbook's step. Returns false if that step is to salvage the cluster. */
bool sim_stop_end(struct sim *sim);

#endif
