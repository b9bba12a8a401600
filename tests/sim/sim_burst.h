/* The cost of work, and lives in which a crowd asks for far more than the appliers can do.
 *
 * During such a burst the appliers must stay busy with work that clients use, the groups must keep
 * their leaders, and client 0, which has one call at a time, must be served promptly. Then the crowd
 * vanishes, and no backlog may outlast it. */
#ifndef MADKV_TESTS_SIM_SIM_BURST_H
#define MADKV_TESTS_SIM_SIM_BURST_H

#include "smr/out.h"

struct sim;
struct sim_client;
struct sim_node;

struct sim_burst {
    wire_time began, ended; /* 0: not yet */
    uint64_t changes;       /* of leaders and members, when it began */
    uint64_t done, used; /* answers that servers have given since, and those that ended a request */
};

/* Keeps the node's applier busy for the commands and reads of its last step. */
void sim_burst_charge(struct sim *sim, struct sim_node *node, const struct smr_out *out);
/* Call it before the client's core gets the message. */
void sim_burst_note_reply(struct sim *sim, const struct sim_client *client,
                          const struct wire_message *reply);
/* Begins the burst once all groups are led, and then judges. Call it ten times a second, until it
 * returns false. */
bool sim_burst_look(struct sim *sim);

#endif
