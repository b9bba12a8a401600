/* The operator. It orders other numbers of replicas and partitions, often before the last change is
 * done. It replaces machines, turns tags on and restores a backup, and it makes people's mistakes.
 * After healing it mends those, and every order must end. Part of sim.h.
 *
 * `--fault grow`, `shrink`, `more_partitions` and `fewer_partitions` are quiet lives with one order. */
#ifndef MADKV_TESTS_SIM_SIM_OPERATOR_H
#define MADKV_TESTS_SIM_SIM_OPERATOR_H

#include "client/core/core.h"

struct sim;
struct sim_client;
struct sim_cluster_group;
struct sim_node;

struct sim_operator {
    /* What it does in this life: sim_features.c has the words. */
    bool changes_replicas, changes_partitions, replaces, wants_tags, restores;
    bool changes_managers, loses_managers, changes_access;
    bool stops_early, leaves_running, reuses_directories, forgets, omits_directory;
    bool has_neighbour; /* it runs a second cluster: sim_neighbour.c */
    unsigned strikes;   /* of a step of a change to meet a fault, per thousand */

    uint8_t managers;        /* at the founding; 0: one group of servers runs by itself */
    uint8_t wished_managers; /* it orders so many, or has */
    bool has_lost_managers;  /* and has not rebuilt them yet */
    bool rebuilds_first;     /* it changes no machine until it has lost and rebuilt the managers */
    bool replaces_all;       /* it replaces each machine in turn, and keeps all flags current */
    uint64_t replaced;       /* then a bit for each node that it has replaced, ... */
    int replacing;           /* ... the node whose turn it is, ... */
    int left_host;           /* ... and the host that this one leaves; -1: it is no node's turn */
    uint8_t replicas_max;    /* that it may order */
    uint32_t partitions_max; /* likewise */
    bool founds_with_tags;   /* else it orders them later, if it wants them */
    bool has_old_managers;   /* they log no life cycles: an emptied partition returns as it is */

    uint8_t replicas;            /* it orders so many, or has; at first it founds so many */
    uint32_t partitions;         /* likewise */
    int wishes_left;             /* that it may still make */
    wire_time next_wish;         /* not before then */
    struct sim_restore *restore; /* under way; clients wait for it */
};

/* --- sim_operator.c --------------------------------------------------------------------------- */

/* Returns true if that --fault is an order. */
bool sim_operator_has_lesson(const char *fault);
/* It changes no machine in this life. */
void sim_operator_rest(struct sim_operator *self);
/* Draws the size of the cluster, which depends on what the operator does. */
void sim_operator_draw(struct sim *sim);
/* Likewise, for a life with --fault. */
void sim_operator_draw_lesson(struct sim *sim);
/* After the weather and the workload were drawn: fits them and the operator to each other. */
void sim_operator_begin(struct sim *sim);
/* SIM_OPERATOR: it looks at the cluster. */
void sim_operator_look(struct sim *sim);
/* The managers have started that partition. */
void sim_operator_notice(struct sim *sim, struct sim_cluster_group *group);
/* It wants another size now, if it changes sizes at all. */
void sim_operator_wish(struct sim *sim);
/* Returns true if it will upgrade all servers: resizes and restores need this version. */
bool sim_operator_upgrades_all(const struct sim_operator *self);
/* Returns NULL if the cluster is as the operator wants it, else a text that names the difference. */
const char *sim_operator_awaits(const struct sim *sim);
/* The group has taken a step of a change. Returns true if a fault will strike it within that time. */
bool sim_operator_may_strike(struct sim *sim, const struct sim_cluster_group *group,
                             unsigned per_thousand, wire_time within);
/* SIM_STRIKE: that fault. */
void sim_operator_strike(struct sim *sim, const struct sim_cluster_group *group);

static inline bool sim_operator_has_work(const struct sim_operator *self)
{
    return self->changes_replicas || self->changes_partitions || self->replaces || self->restores ||
           self->changes_managers || self->loses_managers;
}

/* --- sim_managers.c --------------------------------------------------------------------------- */

/* Returns how many managers the life may come to have. */
uint8_t sim_managers_max(const struct sim *sim);
/* Returns true if a rebuild must succeed. */
bool sim_managers_can_be_rebuilt(struct sim *sim);
/* The operator looks at a founded cluster. */
void sim_managers_look(struct sim *sim);

/* --- sim_machines.c --------------------------------------------------------------------------- */

/* Starts, stops or moves the node, as the managers' state asks, or by mistake. */
void sim_machine_tend(struct sim *sim, struct sim_node *node);
/* It stays down until the operator starts it. */
void sim_machine_switch_off(struct sim *sim, struct sim_node *node, const char *why);
/* Gives the seat addresses: its last ones, or those of a free host that is not in *taken, a bit each. */
void sim_machine_choose(struct sim *sim, struct wire_seat *seat, uint64_t *taken);

/* --- sim_restore.c ---------------------------------------------------------------------------- */

struct sim_restore *sim_restore_new(struct sim *sim);
/* The client sends the restore's next call, unless one is under way. */
void sim_restore_go_on(struct sim *sim, const struct sim_client *client, struct client_out *out);
/* sim->shape now shows a state in which the restore holds the managers' lock. */
void sim_restore_note_lock(struct sim *sim);
/* That call has ended. */
void sim_restore_hear(struct sim *sim, const struct client_done *done);
/* Returns how long a restore has had no answer, counted from `since` at the earliest. */
wire_time sim_restore_wait(const struct sim *sim, wire_time since);

#endif
