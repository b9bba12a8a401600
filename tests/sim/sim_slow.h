/* Machines that are slow in one part (smr/lag/lag.h): a process or one role that pauses in a rhythm,
 * a disk, or a network card.
 *
 * In some lives nothing else goes wrong. There a replica that alone is slow has to name the right
 * part and give way within five seconds, or soon after the first sample that meets a role's pause;
 * but a chain keeps a member with a slow network. No other replica may call itself slow, and no
 * other change of leaders or members may happen, also if all replicas of the group are slow alike. */
#ifndef MADKV_TESTS_SIM_SIM_SLOW_H
#define MADKV_TESTS_SIM_SIM_SLOW_H

#include "wire/log/message.h"

struct sim;
struct sim_event;
struct sim_node;

enum sim_slow_kind {
    SIM_SLOW_PROCESS,
    SIM_SLOW_ROLE,
    SIM_SLOW_DISK,
    SIM_SLOW_LINK,
    SIM_SLOW_KINDS
};

/* Zero-initialised is a machine that is not slow. */
struct sim_slowness {
    enum sim_slow_kind kind; /* which part */
    enum wire_role role;     /* of SIM_SLOW_ROLE: which one */
    wire_time delay;         /* of each pause, commit or message that it sends */
    wire_time period;        /* from one pause to the next */
    wire_time from, until;   /* when */
};

/* Of a life in which nothing else goes wrong. */
struct sim_slow_scene {
    wire_time began;    /* 0: not yet */
    wire_time due;      /* from then on the victim must have given way */
    bool has_met_pause; /* a sample has waited for the victim's slow role */
    int victim;         /* the node that alone is slow, or -1 */
    uint64_t allowed;   /* changes of all groups so far, and those that the victim may cause */
};

/* Makes a part of the node slow until then. */
void sim_slow_strike(struct sim *sim, struct sim_node *node, wire_time until);
/* Begins the scene once all groups are led, and then judges it. Call it ten times a second, until
 * it returns false. */
bool sim_slow_look(struct sim *sim);
/* The node's proposer sends that role of its own a PING. */
void sim_slow_note_ping(struct sim *sim, const struct sim_node *node, enum wire_role to);
/* Returns true if each group has a leader, or a whole chain. */
bool sim_slow_is_settled(const struct sim *sim);
/* Returns the sum of all groups' elections and epochs. */
uint64_t sim_slow_count_changes(const struct sim *sim);

/* Returns the end of the pause that holds this event up, or 0. */
wire_time sim_slow_pause_end(const struct sim *sim, const struct sim_node *node,
                             const struct sim_event *event);
/* Returns how much longer a commit or a message of the node takes; kind: DISK or LINK. */
wire_time sim_slow_delay(const struct sim *sim, const struct sim_node *node,
                         enum sim_slow_kind kind);

#endif
