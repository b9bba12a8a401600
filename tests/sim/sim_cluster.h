/* The groups and nodes of a life, and their addresses.
 *
 * Each incarnation of a partition is a group of its own, made when the managers log its start. It
 * has a node for each seat that it may come to use. A node has a directory and a *host*, the number
 * in its address. Hosts are reused, so a message may reach a node of another group. */
#ifndef MADKV_TESTS_SIM_SIM_CLUSTER_H
#define MADKV_TESTS_SIM_SIM_CLUSTER_H

#include "client/net/ask.h"
#include "tests/sim/sim.h"

enum { SIM_HOSTS = 64 };

/* The first so many are the addresses of the first group's nodes at the founding. */
extern const char *const sim_first_addresses[SIM_REPLICAS_MAX];

/* --- sim_cluster.c ---------------------------------------------------------------------------- */

/* Makes the groups that the operator founds. */
void sim_cluster_build(struct sim *sim);
/* Returns true if the simulator has room for so many more groups. */
bool sim_cluster_has_room(const struct sim *sim, int groups);
/* A manager's applier has finished a step: sim->shape and the groups follow the furthest one. */
void sim_cluster_follow(struct sim *sim, const struct sim_node *manager);
/* Returns the index of that incarnation's group, or -1. */
int sim_group_find(const struct sim *sim, uint32_t partition, wire_incarnation incarnation);
/* Returns the partition's newest incarnation, which must exist. */
struct sim_cluster_group *sim_group_newest(struct sim *sim, uint32_t partition);

void sim_seat_place(struct wire_seat *seat, int host);
/* Returns where the managers send clients of that seat, or NULL. */
const char *sim_listed_address(const struct sim *sim, uint32_t group, wire_replica replica);
/* Writes the managers' addresses that a new process is given: those of the founding, unless the
 * operator replaces all machines. */
void sim_given_managers(const struct sim *sim, const char *addresses[SIM_REPLICAS_MAX]);
/* Returns -1 for NULL. */
int sim_host_of(const char *address);
/* Returns the node that serves at that host, or NULL. */
struct sim_node *sim_node_at(struct sim *sim, int host);

static inline bool sim_has_managers(const struct sim *sim)
{
    return sim->admin.managers > 0;
}

/* Returns true if the node is a server that has managers, and so a joiner. */
static inline bool sim_node_is_managed(const struct sim *sim, const struct sim_node *node)
{
    return sim_has_managers(sim) && node->group != WIRE_GROUP_MANAGERS;
}

static inline bool sim_group_is_in_use(const struct sim_cluster_group *group)
{
    return group->stage < WIRE_STAGE_RETIRING;
}

static inline bool sim_node_is_in_use(const struct sim *sim, const struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    return sim_group_is_in_use(group) && node->replica < group->plan.seats;
}

/* Returns true unless the managers allow to stop the node. */
static inline bool sim_node_is_needed(const struct sim *sim, const struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    return group->stage != WIRE_STAGE_ABSENT && node->replica < group->plan.seats;
}

/* --- sim_join.c ------------------------------------------------------------------------------- */

/* A server's process begins: it runs the joiner, and serves if that allows it. */
void sim_join_begin(struct sim *sim, struct sim_node *node);
/* An event of a node that joins. */
void sim_join_event(struct sim *sim, struct sim_node *node, const struct sim_event *event);
/* Ends the node's joiner, if it has one. */
void sim_join_free(struct sim_node *node);

/* --- sim_start.c ------------------------------------------------------------------------------ */

/* A manager's process begins: it runs the starter, and serves if that allows it. */
void sim_start_manager(struct sim *sim, struct sim_node *node);
/* In a healthy cluster: if the node is a manager with peers, its clone starts, and must end. */
void sim_start_clone(struct sim *sim, const struct sim_node *node);

/* --- sim_neighbour.c -------------------------------------------------------------------------- */

/* The second cluster gets a call that was meant for that endpoint. Returns true with its answer,
 * which the caller clears. */
bool sim_neighbour_answer(struct sim *sim, struct client_endpoint called,
                          const struct wire_message *call, struct wire_message *answer);

/* --- sim_electorates.c ------------------------------------------------------------------------ */

/* The first so many replicas vote in that round. */
int sim_voters(const struct sim *sim, const struct sim_cluster_group *group, uint64_t round);
/* The managers have that plan for the group now. */
void sim_electorates_take(struct sim *sim, struct sim_cluster_group *group,
                          const struct wire_plan *next);
/* That node was elected by these promises. */
void sim_electorates_check_elected(struct sim *sim, const struct sim_node *node,
                                   struct wire_ballot ballot, unsigned promises);
/* Returns the operator's wish, which the managers may not have yet. */
uint8_t sim_wish_for(const struct sim *sim, const struct sim_cluster_group *group);
/* Returns true if some disk of the group has that chosen slot, in its log or its state. */
bool sim_group_holds(const struct sim *sim, const struct sim_cluster_group *group, wire_slot slot);
/* Returns true if the group has the voters that the operator wants, and no other seats. */
bool sim_electorates_are_settled(const struct sim *sim, const struct sim_cluster_group *group);

/* --- sim_shares.c ----------------------------------------------------------------------------- */

/* The truth's machine of that group has applied a command. */
void sim_shares_applied(struct sim *sim, struct sim_cluster_group *group,
                        const struct smr_moment *moment, struct span body);
/* Fails if an absent partition owns hash slots, or another one holds a lock for it. */
void sim_shares_check_absent(const struct sim *sim);
/* Returns true if each partition owns what the managers' table says, and holds nothing else. */
bool sim_shares_are_settled(const struct sim *sim);
/* Fails if a backup's point, by group index, has slots twice, or in no partition's state. */
void sim_shares_check_point(const struct sim *sim, const wire_slot *point);

/* --- sim_health.c ----------------------------------------------------------------------------- */

/* Returns the figures of a node that serves; of NULL none. The caller frees them. */
struct client_status sim_health_status(const struct sim *sim, const struct sim_node *node);
/* Asks each leader for proof of health, as `status` does. */
void sim_health_ask(struct sim *sim);
/* Likewise, and orders the node to verify its saved pairs. */
void sim_health_verify(struct sim *sim, struct sim_node *node);
/* Returns what `status` sees now. The caller frees it. */
struct picture *sim_health_picture(struct sim *sim);
/* Returns NULL if `status` would call the cluster healthy. Else asks for proof, and returns the
 * reason, which is good until the next call. */
const char *sim_health_trouble(struct sim *sim);
/* Prints a line for each node that serves: its figures that are not zero. */
void sim_health_print(const struct sim *sim, FILE *file);

#endif
