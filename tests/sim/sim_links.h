/* Lives in which the link between two machines stays cut, and nothing else goes wrong. Machine i has
 * replica i of each group, and each client is on one of the machines.
 *
 * During the cut each call has to be answered, and groups have to keep their leaders. */
#ifndef MADKV_TESTS_SIM_SIM_LINKS_H
#define MADKV_TESTS_SIM_SIM_LINKS_H

#include "wire/base/types.h"

struct client_out;
struct sim;
struct sim_client;

struct sim_cut_scene {
    wire_time began;  /* 0: not yet */
    uint64_t changes; /* of leaders and members, once the groups have had time to settle */
};

/* Cuts the link once all groups are led, and then judges. Call it ten times a second, until it
 * returns false. */
bool sim_links_look(struct sim *sim);

/* In lives with thin links: tells the client's core on which of its connections bytes are moving.
 * now: by the client's clock. */
void sim_links_note_progress(const struct sim *sim, struct sim_client *client, wire_time now,
                             struct client_out *out);
/* Tells all servers that the client's connections have ended. */
void sim_network_hang_up(struct sim *sim, const struct sim_client *client);

#endif
