/* Attacks on the replicas' own repairs (smr/keeper/doubt.c, compare.c and keep.c). Each strikes one
 * group of a healthy cluster, and ends when the cluster is healthy again. */
#ifndef MADKV_TESTS_SIM_SIM_REPAIR_H
#define MADKV_TESTS_SIM_SIM_REPAIR_H

#include "wire/base/types.h"

struct sim;

/* Several disks go back in time, at once or in turn; perhaps all. */
void sim_repair_put_back_many(struct sim *sim);
/* A state goes wrong, and other replicas copy it while the right ones are down. */
void sim_repair_spread_wrong_state(struct sim *sim);

/* --- what they need of sim.c ------------------------------------------------------------------ */

void sim_pass(struct sim *sim, wire_time time);
/* Returns true if all replicas are equal, and `status` says so. */
bool sim_has_converged(struct sim *sim);
/* These fail the life if they take too long. */
void sim_converge(struct sim *sim);
void sim_serve_new_client(struct sim *sim);
/* Waits until each outdated or diverged replica knows that, and then converges. */
void sim_await_repair(struct sim *sim, const char *fault);

#endif
