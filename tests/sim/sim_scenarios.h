/* Each life has one scenario. Most are mixtures of whatever features their seed draws. The others
 * are made for one purpose: they take some faults and features to an extreme, or leave most out so
 * that the life can promise how soon a call is answered. Part of sim.h. */
#ifndef MADKV_TESTS_SIM_SIM_SCENARIOS_H
#define MADKV_TESTS_SIM_SIM_SCENARIOS_H

struct sim;

/* The scenario of all lives whose protocol it fits; NULL: each seed draws its own. */
extern const char *sim_only_scenario;

bool sim_scenario_exists(const char *name);
/* Draws all that shapes a life, but for its protocol. */
void sim_scenario_draw(struct sim *sim);

#endif
