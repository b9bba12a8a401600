/* Lives in which an operator changes the number of partitions (sim_move.c), and what must hold of
 * their hash slots (sim_shares.c). All partitions that such a life may come to have run from its
 * start; those that were not founded own nothing at first. */
#ifndef MADKV_TESTS_SIM_SIM_MOVE_H
#define MADKV_TESTS_SIM_SIM_MOVE_H

#include "server/store/kv_store.h"
#include "tests/sim/sim.h"

enum { SIM_PARTITIONS_MAX = SIM_GROUPS_MAX - 1, SIM_HAND_OVERS_MAX = 256 };

/* Hash slots that a source gave, and where that stands in the two logs. */
struct sim_hand_over {
    uint64_t id;      /* of the move */
    uint32_t source;  /* partition */
    uint32_t target;  /* likewise */
    wire_slot copied; /* of the target's last COPY */
    wire_slot given;  /* of GIVE */
    wire_slot owned;  /* of OWN; 0: not yet */
};

struct sim_moves {
    uint32_t founded;    /* partitions at first */
    uint32_t wish;       /* the operator orders so many, or has */
    wire_time next_wish; /* then it may want another number */
    wire_time next_look; /* at the managers */
    uint64_t orders;     /* as they had it at the last look */
    size_t page_bytes;   /* that movers have read at a time */
    bool is_done;        /* see sim_moves_are_done */
    unsigned strikes;    /* of a step of a move to meet a fault, per thousand */
    int struck;          /* index of the group whose leader one is about to strike; 0: none */

    bool has_lifecycles;                 /* the managers log stages (sim_lifecycle.c) */
    bool has_shrunk;                     /* the operator has wished fewer partitions */
    bool is_stopped[SIM_PARTITIONS_MAX]; /* it is absent */

    const struct kv_store *stores[SIM_PARTITIONS_MAX]; /* the truth's (sim_truth.h) */
    struct wire_share shares[SIM_PARTITIONS_MAX];      /* theirs before the command at hand */
    wire_slot copied[SIM_PARTITIONS_MAX];              /* of the last COPY that counted */
    struct sim_hand_over hand_overs[SIM_HAND_OVERS_MAX];
    size_t hand_over_count;
};

/* --- sim_move.c ------------------------------------------------------------------------------- */

/* Whether that --fault is `more_partitions` or `fewer_partitions`. */
bool sim_moves_is_lesson(const char *fault);
/* Sets sim->moves if this life is such a one. Returns how many partitions it needs, or 0. */
uint32_t sim_moves_draw(struct sim *sim);
/* After the weather was drawn, and before any client or node is made. */
void sim_moves_begin(struct sim *sim);
/* After every event: the operator looks at the cluster if it is time, and faults strike. */
void sim_moves_look(struct sim *sim);
/* That partition has applied a step of a move, or a COPY. */
void sim_moves_step(struct sim *sim, uint32_t partition, const struct wire_share *share);
/* The managers have the wish, and their table has reached it, as of the operator's last look. True in other lives. */
bool sim_moves_are_done(const struct sim *sim);
/* How a partition began, in any life. */
struct kv_founding sim_founding(const struct sim *sim, uint32_t partition);

/* --- sim_lifecycle.c -------------------------------------------------------------------------- */

/* Takes the feature LIFE_CYCLE from a manager's machine, in lives whose managers lack it. */
void sim_lifecycle_fit_managers(const struct sim *sim, struct smr_machine *machine);
/* Of a group, in any life. */
wire_incarnation sim_incarnation(const struct sim *sim, uint32_t group);
bool sim_is_stopped(const struct sim *sim, uint32_t group);
/* Returns true if nothing passes between these ends of the network, because one is stopped. */
bool sim_lifecycle_cuts(const struct sim *sim, int from, int to);
/* Fails if that partition holds a lock for one that is absent. */
void sim_lifecycle_check_locks(const struct sim *sim, uint32_t partition);
/* Stops the absent partitions. Returns true if none is retiring. */
bool sim_lifecycle_look(struct sim *sim, const struct wire_shape *shape);

/* --- sim_shares.c ----------------------------------------------------------------------------- */

/* The truth's machine of that partition has applied a command. */
void sim_shares_applied(struct sim *sim, uint32_t partition, const struct smr_moment *moment,
                        struct span body);
/* Each partition owns what that table says, and holds nothing else. */
bool sim_shares_are_settled(const struct sim *sim, const struct wire_table *table);
/* Fails if a backup's point, by group index, has slots twice, or in no partition's state. */
void sim_shares_check_point(const struct sim *sim, const wire_slot *point);

#endif
