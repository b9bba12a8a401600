/* Replicas of different versions (sim_versions.c), and with times of their own: for leases, and for
 * large distances (sim_far.c). */
#ifndef MADKV_TESTS_SIM_VERSIONS_H
#define MADKV_TESTS_SIM_VERSIONS_H

#include "smr/config.h"
#include "smr/machine.h"
#include "wire/log/message.h"

struct sim;
struct sim_node;

/* Of a leader, in lives with far replicas. */
struct sim_reign {
    const struct sim_node *leader; /* NULL: there was none yet */
    uint64_t life;                 /* of its process */
    wire_time began;               /* when it was elected ... */
    bool contested;                /* ... and others may have stood at the same time */
};

/* Which servers begin with an older program. */
void sim_versions_draw(struct sim *sim);
/* Makes a machine, or the overseer of a manager, one of an older version. */
void sim_version_downgrade(struct smr_machine *machine);
void sim_version_downgrade_manager(struct smr_machine *machine);
void sim_version_downgrade_overseer(struct smr_overseer *overseer);
/* False: the program of that node does not know such a message, and drops it. Else *message is what
 * it reads. */
bool sim_version_takes(struct sim *sim, struct sim_node *node, struct wire_message *message);
/* SIM_UPGRADE: the node has this version's program from its next start on, and restarts if it runs. */
void sim_version_upgrade(struct sim *sim, struct sim_node *node);
/* Of the next start of that node. */
struct smr_timing sim_version_timing(struct sim *sim, struct sim_node *node);
/* Returns true if the node says that it is a founder. A directory of an older version does not. */
bool sim_version_has_founded(const struct sim_node *node);
/* Call it at each start: the value of smr_config.is_founder. */
bool sim_version_is_founder(const struct sim *sim, struct sim_node *node);

/* That node leads. */
void sim_far_elected(struct sim *sim, const struct sim_node *node);

#endif
