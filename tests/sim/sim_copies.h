/* Disks that go back in time, wrong states, and what the replicas do about them: sim_copies.c and
 * sim_room.c. Part of sim.h. */
#ifndef MADKV_TESTS_SIM_SIM_COPIES_H
#define MADKV_TESTS_SIM_SIM_COPIES_H

#include "tests/sim/sim_directory.h"

/* Takes a copy of what is durable on the node's disk, as a snapshot of its virtual machine would. */
void sim_copy_take(struct sim *sim, struct sim_node *node);
/* In a healthy cluster: a clone of the copied node's present disk runs in its place, and the copy is the original. */
void sim_copy_clone(struct sim *sim);
/* Likewise: the copied node starts on the copy. Returns false if its group could not spare the disk. */
bool sim_copy_put_back(struct sim *sim);
/* Likewise: a follower's state goes wrong from now on. Returns false if no group could outvote one. */
bool sim_diverge(struct sim *sim);
/* Returns the batch that such a node's applier gets in place of this one. */
struct buf *sim_diverged_batch(struct span bytes);
/* Returns true if the node ends to repair itself, and may. It then starts again. */
bool sim_copy_is_found(struct sim *sim, struct sim_node *node, enum wire_error why);
struct sim_directory sim_copy_of(const struct sim_directory *dir);
/* The node crashes and starts on the copy, which it takes over. */
void sim_copy_start_on(struct sim *sim, struct sim_node *node, struct sim_directory *copy);
/* Of a node that is down. */
void sim_copy_drop_state(struct sim *sim, struct sim_node *node);

#endif
