/* Transactions that run a function, by the client's real module (client/transaction/tx.h).
 *
 * The function reads keys and ranges of sim_serial.h one after the other, and may then write. Each run
 * counts there as a transaction that only reads, even if it ends in a conflict: a function must never
 * see a state that did not exist. Its commit must find all that it has read unchanged. */
#ifndef MADKV_TESTS_SIM_SIM_FUNCTION_H
#define MADKV_TESTS_SIM_SIM_FUNCTION_H

#include "tests/sim/sim.h"

/* Gives the client a function, which takes that place among its calls. */
void sim_function_begin(struct sim *sim, struct sim_client *client, int place);
/* Takes the end of a call whose context is the client's function. */
void sim_function_hear(struct sim *sim, struct sim_client *client, const struct client_done *done);
/* For SIM_CLIENT_STEP. Returns the function's place if it has ended, else -1. */
int sim_function_work(struct sim *sim, struct sim_client *client, struct client_out *out);
void sim_function_free(struct sim_client *client);

#endif
