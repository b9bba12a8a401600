/* Calls that are a CHECK or a LOOK (sim_guarded.c), and reads of pairs that end (sim_peek.c). */
#ifndef MADKV_TESTS_SIM_GUARDED_H
#define MADKV_TESTS_SIM_GUARDED_H

#include "tests/sim/sim.h"

/* What a call on that key is to be. */
enum sim_guarded sim_guarded_draw(struct sim *sim, int key);
/* Whether it is on a key that all kinds of calls share, and in the history. */
bool sim_guarded_is_shared(enum sim_guarded guarded);
/* Makes a CHECK or a LOOK of the call, whose value is to be PUT, as its place says; `body` holds
 * the rest. */
void sim_guarded_begin(struct sim *sim, struct sim_client *client, int place,
                       struct client_call *call, struct wire_writer *body);
/* It ended. *held: it was answered, and its guard held. Returns the value that it found; 0: none.
 */
uint32_t sim_guarded_end(struct sim *sim, const struct sim_client *client, int place,
                         const struct client_done *done, bool *held);
/* Whether all deals are ended everywhere. */
bool sim_guarded_is_settled(const struct sim *sim);
/* Every call is answered: does the counter have all additions? */
void sim_guarded_check(struct sim *sim);
/* Whether this replica has the pair that is taken for a while. */
bool sim_guarded_is_leased(const struct sim_node *node);

/* The key of leases. */
struct span sim_peek_key(void);
/* Makes a read of it of the call; `body` holds the rest. */
void sim_peek_begin(struct sim *sim, struct client_call *call, struct wire_writer *body);
/* It was answered. */
void sim_peek_end(struct sim *sim, int client, wire_time since, const struct client_done *done);

#endif
