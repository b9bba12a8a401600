/* Checks that each acceptor keeps the leases that it grants. */
#ifndef MADKV_TESTS_SIM_LEASES_H
#define MADKV_TESTS_SIM_LEASES_H

#include "tests/sim/sim.h"

/* The node's acceptor has taken `message`; its effects from `first` on are new. */
void sim_leases_check(struct sim *sim, struct sim_node *node, const struct wire_message *message,
                      const struct smr_out *out, size_t first);

#endif
