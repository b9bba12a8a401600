/* Clients cancel calls, and close the session of a write that stays in doubt, as madkv-redis does.
 * Once that has ended, the write must not take effect behind a later one. */
#ifndef MADKV_TESTS_SIM_SIM_CANCEL_H
#define MADKV_TESTS_SIM_SIM_CANCEL_H

#include "tests/sim/sim.h"

/* The call in that place has begun. It may be cancelled at once, or later. */
void sim_cancel_plan(struct sim *sim, struct sim_client *client, int place, struct client_out *out);
/* For SIM_CLIENT_CANCEL. */
void sim_cancel_call(struct sim *sim, struct sim_client *client, int place, struct client_out *out);
/* That call has ended. Returns true if it keeps its place for the CLOSE of its session. */
bool sim_cancel_close(struct sim *sim, struct sim_client *client, int place,
                      const struct client_done *done, struct client_out *out);
/* That CLOSE has ended. */
void sim_cancel_hear(struct sim *sim, const struct sim_client *client, int place,
                     const struct client_done *done);
/* A plain call on one key is OK. found: the number of the value that it has found, or 0. */
void sim_cancel_check(struct sim *sim, const struct sim_client *client, int place,
                      enum wire_kv_op op, uint32_t found);

#endif
