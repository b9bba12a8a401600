/* Servers whose disks are all nearly full: what frees room has to go on (server/machine/kv_frees.h). */
#ifndef MADKV_TESTS_SIM_FILL_H
#define MADKV_TESTS_SIM_FILL_H

#include "tests/sim/sim.h"

#define SIM_FILL_JUDGED (6 * WIRE_SECOND) /* after disks became full */

/* All of them are from now on. False: some were before. */
bool sim_fill_begin(struct sim *sim);
/* So much later: lives have ended, and calls that free room were answered. Only for lives in which
 * nothing else goes wrong. */
void sim_fill_judge(struct sim *sim);
/* There is room again. */
void sim_fill_end(struct sim *sim);

#endif
