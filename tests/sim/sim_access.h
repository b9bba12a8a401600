/* The operator adds and removes clients (wire/auth/access.h), often from an old file or an old
 * version. No removed key may return, and in the end every node has the managers' list. Part of sim.h. */
#ifndef MADKV_TESTS_SIM_SIM_ACCESS_H
#define MADKV_TESTS_SIM_SIM_ACCESS_H

#include "wire/auth/access.h"

struct sim;
struct sim_node;

enum { SIM_ACCESS_VERSIONS = 24 }; /* the operator orders fewer */

/* A set of clients has a bit for each. Zero-initialised: the managers keep no list. */
struct sim_access {
    uint64_t version;                      /* the managers' newest */
    uint64_t followed;                     /* as of the last slot that was followed */
    uint64_t listed[SIM_ACCESS_VERSIONS];  /* by version: its clients */
    uint64_t removed[SIM_ACCESS_VERSIONS]; /* by version: all that it or an earlier one removed */
    struct wire_writer lists[SIM_ACCESS_VERSIONS]; /* by version: encoded */
};

/* The operator may send an order. */
void sim_access_order(struct sim *sim);
/* That manager is the first to have applied its last slot. */
void sim_access_follow(struct sim *sim, const struct sim_node *manager);
/* Where that node's roles put the list. */
struct wire_access_store sim_access_store(struct sim *sim, struct sim_node *node);
/* Returns true if the node can have the newest list, and has not stored it. */
bool sim_access_is_behind(const struct sim *sim, const struct sim_node *node);
/* Returns the list in the node's directory; wire_access_free it. */
struct wire_access sim_access_stored(const struct sim *sim, const struct sim_node *node);
/* The managers were rebuilt with that version. Later ones had reached no server, and are lost. */
void sim_access_rebuild(struct sim *sim, uint64_t version);
void sim_access_free(struct sim *sim);

#endif
