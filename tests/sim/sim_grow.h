/* Lives in which an operator changes the number of replicas (sim_grow.c), and what must hold of
 * their electorates (sim_electorates.c). Each partition has five nodes there; those whose seats are
 * not in use are switched off. */
#ifndef MADKV_TESTS_SIM_SIM_GROW_H
#define MADKV_TESTS_SIM_SIM_GROW_H

#include "tests/sim/sim.h"

#define SIM_ELECTORATES_MAX 64 /* of a group in one life */

struct sim_grow {
    uint8_t founded; /* replicas of a partition at first */
    uint8_t wish;    /* the operator orders it, or has */
    int wishes_left; /* that it may still make */
    wire_time next_wish;
    unsigned strikes; /* of a step of a change to meet a fault, per thousand */
    bool is_ending;   /* all seats are to vote, so that their states can be compared */

    /* As the manager that is furthest has applied it. */
    wire_slot applied;
    uint64_t orders;
    struct wire_plan plans[SIM_GROUPS_MAX];              /* by group index */
    uint8_t voters[SIM_GROUPS_MAX][SIM_ELECTORATES_MAX]; /* likewise, and by number; 0: none */
    struct wire_birth registered[SIM_NODES_MAX];         /* by node */

    bool stays_on[SIM_NODES_MAX];   /* the operator does not switch it off */
    uint64_t joined[SIM_NODES_MAX]; /* so many of its disks were told the electorate */
    int struck[SIM_GROUPS_MAX];     /* a fault strikes there after so many looks; 0: none */
};

/* --- sim_grow.c ------------------------------------------------------------------------------- */

/* Whether that --fault is `grow` or `shrink`. */
bool sim_grow_is_lesson(const char *fault);
/* Sets sim->grow if this life is such a one. */
void sim_grow_draw(struct sim *sim);
/* After the weather was drawn, and before any node is started. */
void sim_grow_begin(struct sim *sim);
/* The operator looks at the cluster. */
void sim_grow_look(struct sim *sim);
/* What server/join.c does for the disk of a node that starts. */
void sim_grow_configure(struct sim *sim, struct sim_node *node, struct smr_config *config);
/* No group changes any more. True in other lives. */
bool sim_grow_is_done(const struct sim *sim);
/* From now on the operator wants all five. */
void sim_grow_end(struct sim *sim);

static inline bool sim_grow_has(const struct sim *sim, const struct sim_node *node)
{
    return sim->grow != NULL && node->group != WIRE_GROUP_MANAGERS;
}

/* --- sim_electorates.c ------------------------------------------------------------------------ */

/* The first so many replicas vote in that round; all of them in other lives. */
int sim_voters(const struct sim *sim, const struct sim_cluster_group *group, uint64_t round);
/* ... or are to be members of the chain. */
int sim_wished(const struct sim *sim, const struct sim_cluster_group *group);
/* The applier of a manager has finished a step. */
void sim_electorates_note(struct sim *sim, const struct sim_node *manager);
/* That node was elected by these promises. */
void sim_electorates_check_elected(struct sim *sim, const struct sim_node *node,
                                   struct wire_ballot ballot, unsigned promises);
/* Whether each electorate that may come keeps a majority without the node's disk. */
bool sim_electorates_spare(const struct sim *sim, const struct sim_node *node);

#endif
