/* Draws that depend on the seed and a name alone. Whatever shapes a life before it begins is drawn
 * so, each under a name of its own, and a new draw changes no other. A fault or feature gets a row
 * in sim_features.c instead. Part of sim.h. */
#ifndef MADKV_TESTS_SIM_SIM_DRAW_H
#define MADKV_TESTS_SIM_SIM_DRAW_H

#include "wire/base/types.h"

struct sim;

/* Returns a number below the bound. */
uint64_t sim_draw(const struct sim *sim, const char *name, uint64_t bound);

static inline bool sim_draws(const struct sim *sim, const char *name, unsigned per_thousand)
{
    return sim_draw(sim, name, 1000) < per_thousand;
}

static inline unsigned sim_draw_between(const struct sim *sim, const char *name, unsigned least,
                                        unsigned most)
{
    return least + (unsigned)sim_draw(sim, name, most - least + 1);
}

static inline wire_time sim_draw_time(const struct sim *sim, const char *name, unsigned least,
                                      unsigned most, wire_time unit)
{
    return sim_draw_between(sim, name, least, most) * unit;
}

#endif
