/* In some lives clients also watch keys, and keep mirrors. They take events at their
 * own pace, ask to be synced, and go on from their place after a failure or as another client.
 *
 *   - Each event is a change of the chosen log, and the next one of its key: none comes twice, none
 *     is left out unless RESET was told, and no list is older than what was told before.
 *   - The changes of one command come together.
 *   - A change that was told is a read of its key, and so is the mirror at CURRENT: both must be
 *     linearizable with all other calls.
 *   - RESET comes only where a replica has lost changes.
 *   - After healing each mirror equals the state. */
#ifndef MADKV_TESTS_SIM_SIM_MIRROR_H
#define MADKV_TESTS_SIM_SIM_MIRROR_H

#include "tests/sim/sim.h"

/* After the clients were made, before the nodes start. */
void sim_mirrors_new(struct sim *sim);
void sim_mirrors_free(struct sim *sim);
/* A server starts with that machine. */
void sim_mirrors_start_node(struct sim *sim, const struct sim_node *node,
                            struct smr_machine machine);
/* A node crashes. Its last answers may still be on their way. */
void sim_mirrors_crash_node(struct sim *sim, const struct sim_node *node);

/* A DONE of the client's watch. */
void sim_mirror_told(struct sim *sim, const struct sim_client *client,
                     const struct client_done *done);
/* SIM_CLIENT_MIRROR: the client sees to its mirror. */
void sim_mirror_work(struct sim *sim, struct sim_client *client, struct client_out *out);
/* The client's core is about to go. */
void sim_mirror_leave(struct sim *sim, const struct sim_client *client);
/* The client has another core. */
void sim_mirror_return(struct sim *sim, const struct sim_client *client);

/* Whether each mirror shows all changes. */
bool sim_mirrors_are_current(const struct sim *sim);
/* Fails unless they do. */
void sim_mirrors_check(struct sim *sim);

#endif
