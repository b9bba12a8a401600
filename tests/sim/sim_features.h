/* The faults and features that a life may have, by name.
 *
 * A life draws each from a hash of its seed and that name. So a new row in the table changes only the
 * lives that draw it. A run can leave any of them out, which is how tests/sim/shrink finds those
 * that a failure needs. */
#ifndef MADKV_TESTS_SIM_SIM_FEATURES_H
#define MADKV_TESTS_SIM_SIM_FEATURES_H

#include "tests/sim/sim.h"

/* What the command line asks for. Zero-initialised, it changes no life. */
struct sim_selection {
    uint64_t variant; /* not 0: the life begins as its seed says, and then draws other numbers */
    bool prints;      /* each life prints its faults and features before it begins */
};

extern struct sim_selection sim_selection;

/* Leaves out all but those in the list: names between commas, or "none". False: a name is unknown,
 * and *unknown points to it in the list. */
bool sim_features_keep_only(const char *list, struct span *unknown);
/* Likewise, for those that a life must have drawn, or it is skipped. */
bool sim_features_require(const char *list, struct span *unknown);
/* Likewise, for those that every life draws. Its scenario may still take them away. */
bool sim_features_force(const char *list, struct span *unknown);
bool sim_features_suffice(const struct sim *sim);
/* Draws all of them. The settings must have their shipped values before. */
void sim_features_draw(struct sim *sim);
/* Removes the drawn faults and features that the selection leaves out. */
void sim_features_restrict(struct sim *sim);
/* Notes what this life has, and turns to its variant. After all is drawn, before any node starts. */
void sim_features_begin(struct sim *sim);
/* That fault has struck, or the operator has done that. */
void sim_features_note(const char *name);
/* Counts the pairs that have met in this life. */
void sim_features_end(const struct sim *sim);

/* Pairs that have met in no life of this process. */
struct sim_unmet {
    int features;  /* of two features */
    int protocols; /* of a feature and a protocol that can have it */
};

/* Prints them, and returns their numbers. */
struct sim_unmet sim_features_print_pairs(void);

#endif
